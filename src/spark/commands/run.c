/* The table of commands, and those that only concern the session. */
#include "spark/commands/open.h"
#include "spark/commands/remote.h"

#include "foundation/base/map.h"
#include "spark/delta/delta.h"
#include "spark/emit/emit.h"
#include "spark/commands/metastore.h"
#include "spark/settings/hadoop.h"
#include "sql/catalog/settings.h"

#include <strings.h>
#include <string.h>

#define HIVE_VARIABLE "hivevar:" /* SET hivevar:day = ... sets day */

static int use(struct ei_compiler *c, const struct ei_spark_command *command,
               struct ei_spark_deed *deed) {
    const struct ei_object *o =
        ei_find_database(c, command->key != NULL ? ei_strings_of(c, command->key) : command->name);
    if (o == NULL)
        return -1;
    const char *catalog = ei_object_catalog(o);
    bool whole = o->database[0] == '\0';
    if (command->key != NULL && !whole)
        return EI_REJECT(c, "CATALOG_NOT_FOUND",
                         "The catalog `%s` was not found: SHOW CATALOGS lists them.", command->key);
    if (whole && strcasecmp(catalog, ei_current_catalog(c)) == 0)
        return 0;
    deed->setting = EI_SPARK_DATABASE;
    deed->value = strcmp(catalog, EI_SPARK_CATALOG) != 0
                      ? ei_format(c, "%s:%s", catalog, o->database)
                  : whole ? "default"
                          : o->name;
    return whole || ei_need_database(c, command->name) != NULL ? 0 : -1;
}

/* In hexadecimal digits, so that none of its characters means anything to the parser. */
const char *ei_string_sql(struct ei_compiler *c, const char *text) {
    struct ei_buf hex = {0};
    for (; *text != '\0'; text++)
        ei_buf_printf(&hex, "%02X", (unsigned char)*text);
    return ei_format(c, "CAST(X'%s' AS STRING)", ei_keep_text(c, &hex));
}

static const char *after_prefix(const char *name, const char *prefix) {
    return name != NULL && strncasecmp(name, prefix, strlen(prefix)) == 0 ? name + strlen(prefix)
                                                                          : name;
}

static int set(struct ei_compiler *c, const struct ei_spark_command *command,
               struct ei_spark_deed *deed) {
    const char *variable = after_prefix(after_prefix(command->key, "system."), "session.");
    if (variable != NULL && ei_session_object(c, "variable", variable) != NULL)
        return EI_REJECT(c, "UNSUPPORTED_FEATURE.SET_VARIABLE_USING_SET",
                         "`%s` is a variable: use SET VAR %s = ...", command->key, command->key);
    deed->resets_settings = command->key == NULL;
    deed->setting = after_prefix(command->key, HIVE_VARIABLE);
    deed->value = command->text;
    /* The answer is a query, and the history keeps its text. */
    bool secret =
        command->key != NULL &&
        (ei_hadoop_is_secret(command->key) ||
         (ei_catalog_is_spark_setting(command->key) && ei_catalog_setting_is_secret(command->key)));
    if (command->text != NULL)
        deed->rows = ei_format(
            c, "SELECT %s AS key, %s AS value", ei_string_sql(c, command->key),
            ei_string_sql(c, secret ? ei_property_value(c, &(struct ei_option){command->key, ""})
                                    : command->text));
    return 0;
}

static const struct ei_rel *show_settings(struct ei_compiler *c,
                                          const struct ei_spark_command *command) {
    const struct ei_map *settings = c->ask->settings;
    struct ei_report r = {c, "key value"};
    struct ei_options all = {0};
    const char *value = command->key != NULL
                            ? ei_compiler_setting(c, after_prefix(command->key, HIVE_VARIABLE))
                            : NULL;
    if (command->key != NULL)
        EI_APPEND(c, &all,
                  ((struct ei_option){command->key, value != NULL ? value : "<undefined>"}));
    for (size_t i = 0; command->key == NULL && settings != NULL && i < settings->count; i++)
        EI_APPEND(c, &all,
                  ((struct ei_option){settings->entries[i].name, settings->entries[i].value}));
    all = ei_sorted_options(c, all);
    for (size_t i = 0; i < all.count; i++)
        EI_ROW(&r, all.items[i].key, ei_property_value(c, &all.items[i]));
    return ei_report_rel(&r);
}

static int drop_temporary(struct ei_compiler *c, const struct ei_spark_command *command,
                          struct ei_spark_deed *deed) {
    const struct ei_spark_view *view = ei_find_view(c, command->key);
    deed->view = view != NULL ? view->name : NULL;
    deed->rows = ei_format(c, "SELECT %s AS value", ei_flag(view != NULL));
    return 0;
}

static int clear_cache(struct ei_compiler *c, const struct ei_spark_command *command,
                       struct ei_spark_deed *deed) {
    (void)c;
    (void)command;
    deed->all = true;
    return 0;
}

/* Only caches need this, since files are listed anew for each query. */
static int refresh(struct ei_compiler *c, const struct ei_spark_command *command,
                   struct ei_spark_deed *deed) {
    if (command->location != NULL)
        ei_source_add(c, &deed->outdates, EI_SPARK_SOURCE_PATH, command->location);
    if (command->name.count == 0)
        return 0;
    const struct ei_object *o = ei_need_table(c, command->name);
    /* An external table without declared columns may have partitions that were not recorded. */
    if (o != NULL && command->needs_partitions && o->partition_by.count == 0 &&
        o->kind != EI_OBJECT_EXTERNAL)
        return EI_REJECT(c, "NOT_A_PARTITIONED_TABLE",
                         "REPAIR TABLE needs a partitioned table, and %s is none.",
                         ei_object_title(c, o));
    return o != NULL ? 0 : -1;
}

static int analyze(struct ei_compiler *c, const struct ei_spark_command *command,
                   struct ei_spark_deed *deed) {
    const struct ei_object *o = ei_need_stored_table(c, command->name, "ANALYZE TABLE");
    if (o != NULL)
        (void)ei_deed_add_for(c, deed, EI_STATEMENT_ANALYZE, o);
    return o != NULL ? 0 : -1;
}

/* The stages of a query, or the statements that a command would run. */
static const struct ei_rel *explain(struct ei_compiler *c, const struct ei_spark_command *command) {
    const struct ei_rel *rows = command->query;
    const struct ei_spark_deed *deed = NULL;
    const struct ei_spark_scan *stages = NULL;
    struct ei_report r = {c, "plan"};
    struct ei_buf text = {0};
    if (rows->kind == EI_REL_COMMAND && ei_run_command(c, rows->command, &deed, &rows) != 0)
        return NULL;
    if (deed == NULL) {
        const char *sql =
            (rows = ei_analyze(c, rows)) != NULL ? ei_emit_query(c, rows, false) : NULL;
        if (sql == NULL || (stages = ei_need_plan(c, sql)) == NULL)
            return NULL;
    }
    ei_buf_puts(&text, "== Physical Plan ==\n");
    for (size_t i = 0; i < (deed != NULL ? deed->count : stages->count); i++)
        ei_buf_printf(&text, "%s\n",
                      deed != NULL ? ei_statement_show(c->arena, &deed->statements[i])
                                   : stages->names[i]);
    EI_ROW(&r, ei_keep_text(c, &text));
    return ei_report_rel(&r);
}

static const struct {
    ei_action_command *act;
    ei_query_command *ask;
} COMMANDS[EI_COMMAND_KIND_COUNT] = {
    [EI_COMMAND_CREATE_TABLE] = {ei_create_table},
    [EI_COMMAND_CREATE_VIEW] = {ei_create_view},
    [EI_COMMAND_CREATE_DATABASE] = {ei_create_database},
    [EI_COMMAND_CREATE_FUNCTION] = {ei_create_function},
    [EI_COMMAND_DROP_TABLE] = {ei_drop_table},
    [EI_COMMAND_DROP_VIEW] = {ei_drop_table},
    [EI_COMMAND_DROP_TEMPORARY] = {drop_temporary},
    [EI_COMMAND_DROP_DATABASE] = {ei_drop_database},
    [EI_COMMAND_DROP_FUNCTION] = {ei_drop_function},
    [EI_COMMAND_DROP_VARIABLE] = {ei_drop_variable},
    [EI_COMMAND_INSERT] = {ei_insert},
    [EI_COMMAND_UPDATE] = {ei_update},
    [EI_COMMAND_DELETE] = {ei_delete},
    [EI_COMMAND_MERGE] = {ei_merge_into},
    [EI_COMMAND_TRUNCATE] = {ei_truncate},
    [EI_COMMAND_CALL] = {ei_call_procedure},
    [EI_COMMAND_CHANGE_TABLE] = {ei_change_table},
    [EI_COMMAND_ADD_COLUMNS] = {ei_alter_columns},
    [EI_COMMAND_DROP_COLUMNS] = {ei_alter_columns},
    [EI_COMMAND_RENAME_COLUMN] = {ei_alter_columns},
    [EI_COMMAND_ALTER_COLUMNS] = {ei_alter_columns},
    [EI_COMMAND_RENAME_TABLE] = {ei_rename_table},
    [EI_COMMAND_ALTER_TABLE] = {ei_alter_table},
    [EI_COMMAND_ALTER_DATABASE] = {ei_alter_database},
    [EI_COMMAND_CLONE] = {ei_delta_clone_table},
    [EI_COMMAND_CONVERT] = {ei_delta_convert_table},
    [EI_COMMAND_USE] = {use},
    [EI_COMMAND_SET] = {set, show_settings},
    [EI_COMMAND_RESET] = {set},
    [EI_COMMAND_DECLARE] = {ei_declare},
    [EI_COMMAND_SET_VARIABLES] = {ei_assign_variables},
    [EI_COMMAND_CACHE] = {ei_cache_table},
    [EI_COMMAND_UNCACHE] = {ei_cache_table},
    [EI_COMMAND_CLEAR_CACHE] = {clear_cache},
    [EI_COMMAND_REFRESH] = {refresh},
    [EI_COMMAND_ANALYZE] = {analyze},
    [EI_COMMAND_EXPLAIN] = {NULL, explain},
    [EI_COMMAND_DESCRIBE_TABLE] = {NULL, ei_describe_table},
    [EI_COMMAND_DESCRIBE_DELTA] = {NULL, ei_delta_describe},
    [EI_COMMAND_DESCRIBE_QUERY] = {NULL, ei_describe_query},
    [EI_COMMAND_DESCRIBE_DATABASE] = {NULL, ei_describe_database},
    [EI_COMMAND_DESCRIBE_FUNCTION] = {NULL, ei_describe_function},
    [EI_COMMAND_SHOW_CATALOGS] = {NULL, ei_show_names},
    [EI_COMMAND_SHOW_CURRENT] = {NULL, ei_show_names},
    [EI_COMMAND_SHOW_DATABASES] = {NULL, ei_show_names},
    [EI_COMMAND_SHOW_TABLES] = {NULL, ei_show_names},
    [EI_COMMAND_SHOW_DETAILS] = {NULL, ei_show_details},
    [EI_COMMAND_SHOW_VIEWS] = {NULL, ei_show_names},
    [EI_COMMAND_SHOW_FUNCTIONS] = {NULL, ei_show_names},
    [EI_COMMAND_SHOW_COLUMNS] = {NULL, ei_show_of_table},
    [EI_COMMAND_SHOW_PARTITIONS] = {NULL, ei_show_of_table},
    [EI_COMMAND_SHOW_PROPERTIES] = {NULL, ei_show_of_table},
    [EI_COMMAND_SHOW_CREATE] = {NULL, ei_show_create},
    [EI_COMMAND_CATALOG_CALL] = {NULL, ei_answer_call},
};

static bool changes_rows(enum ei_command_kind kind) {
    return kind == EI_COMMAND_CREATE_TABLE || kind == EI_COMMAND_DROP_TABLE ||
           kind == EI_COMMAND_REFRESH ||
           (kind >= EI_COMMAND_INSERT && kind <= EI_COMMAND_RENAME_TABLE);
}

int ei_run_command(struct ei_compiler *c, const struct ei_spark_command *command,
                   const struct ei_spark_deed **deed, const struct ei_rel **rows) {
    if (COMMANDS[command->kind].act == NULL ||
        (command->kind == EI_COMMAND_SET && command->text == NULL)) {
        *rows = COMMANDS[command->kind].ask(c, command);
        return *rows != NULL ? 0 : -1;
    }
    struct ei_spark_deed *made = ei_arena_calloc(c->arena, 1, sizeof *made);
    int rc = ei_run_remote(c, command, made);
    if (rc == 1)
        rc = ei_run_in_metastore(c, command, made);
    if ((rc == 1 ? COMMANDS[command->kind].act(c, command, made) : rc) != 0)
        return -1;
    for (; command != NULL && changes_rows(command->kind); command = command->next)
        if (command->name.count > 0 &&
            ei_outdate_table(c, ei_without_branch(c, command->name), made) != 0)
            return -1;
    *deed = made;
    return 0;
}
