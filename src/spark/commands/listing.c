/* Walks the lists that SHOW has, one database after the other. */
#include "spark/listing.h"

#include "spark/commands/commands.h"

#include <string.h>

struct walk {
    struct ei_compiler *c;
    const struct ei_spark_listing *listing;
    struct ei_spark_entries *out;
};

/* Each table gets a compiler of its own, whose limits and failures concern only that table. */
static void add_columns(const struct walk *w, struct ei_strings database,
                        const struct ei_spark_entry *table) {
    struct ei_compiler c;
    struct ei_spark_answer unused;
    struct ei_spark_fail ignored;
    ei_compiler_init(&c, w->c->ask, &unused, &ignored);
    struct ei_strings name = ei_strings_copy(c.arena, database);
    EI_APPEND(&c, &name, table->name);
    struct ei_object *o = ei_need_table(&c, name);
    const struct ei_rel *rows = o != NULL ? ei_read_object(&c, o) : NULL;
    for (size_t i = 0; rows != NULL && i < o->columns.count; i++) {
        const struct ei_column_definition *d = &o->columns.items[i];
        struct ei_spark_entry e = *table;
        e.column = d->name;
        e.comment = d->comment != NULL ? d->comment : "";
        e.type = d->type;
        e.position = i;
        e.nullable = rows->columns.items[i].nullable && !d->not_null;
        if (w->listing->matches(w->listing->column, d->name))
            EI_APPEND(&c, w->out, e);
    }
}

static void add_object(const struct walk *w, struct ei_strings path, const char *database,
                       const struct ei_object *o) {
    const struct ei_spark_entry e = {database, o->name, o->comment != NULL ? o->comment : "",
                                     o->kind == EI_OBJECT_VIEW || o->view != NULL};
    if (!w->listing->matches(w->listing->name, o->name))
        return;
    if (w->listing->kind == EI_SPARK_LIST_COLUMNS)
        add_columns(w, path, &e);
    else
        EI_APPEND(w->c, w->out, e);
}

static int add_database(const struct walk *w, const char *database) {
    struct ei_compiler *c = w->c;
    bool global = strcmp(database, EI_GLOBAL_TEMP) == 0;
    bool functions = w->listing->kind == EI_SPARK_LIST_FUNCTIONS;
    struct ei_strings path = ei_strings_of(c, global ? database : ei_current_catalog(c));
    struct ei_objects list = {0};
    if (!w->listing->matches(w->listing->database, database) || (global && functions))
        return 0;
    if (w->listing->kind == EI_SPARK_LIST_DATABASES) {
        EI_APPEND(c, w->out, ((struct ei_spark_entry){database}));
        return 0;
    }
    if (!global)
        EI_APPEND(c, &path, database);
    if ((functions ? ei_list_functions(c, path, NULL, NULL, &list)
                   : ei_list_tables(c, path, NULL, &list)) != 0)
        return -1;
    for (size_t i = 0; i < list.count; i++)
        if (functions || list.items[i].view == NULL || list.items[i].database[0] != '\0')
            add_object(w, path, database, &list.items[i]);
    return 0;
}

static int add_temporary_views(const struct walk *w) {
    struct ei_objects list = {0};
    if (ei_list_tables(w->c, ei_strings_of(w->c, EI_GLOBAL_TEMP), NULL, &list) != 0)
        return -1;
    for (size_t i = 0; i < list.count; i++)
        if (list.items[i].database[0] == '\0')
            add_object(w, (struct ei_strings){0}, NULL, &list.items[i]);
    return 0;
}

int ei_spark_list(const struct ei_spark_ask *ask, const struct ei_spark_listing *listing,
                  struct ei_spark_entries *out, struct ei_spark_fail *f) {
    struct ei_compiler c;
    struct ei_spark_answer unused;
    struct ei_objects databases = {0};
    const struct walk w = {&c, listing, out};
    *out = (struct ei_spark_entries){0};
    ei_compiler_init(&c, ask, &unused, f);
    if (ei_list_databases(&c, NULL, &databases) != 0)
        return -1;
    for (size_t i = 0; i < databases.count; i++)
        if (add_database(&w, databases.items[i].name) != 0)
            return -1;
    if (add_database(&w, EI_GLOBAL_TEMP) != 0)
        return -1;
    return listing->kind == EI_SPARK_LIST_TABLES || listing->kind == EI_SPARK_LIST_COLUMNS
               ? add_temporary_views(&w)
               : 0;
}
