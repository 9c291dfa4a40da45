/* Column names, types and values are those that Spark's Thrift server answers with. */
#include "sql/hive2/metadata.h"

#include "foundation/base/mem.h"
#include "sql/hive2/response.h"

#include <ctype.h>
#include <string.h>

#define COLUMNS_MAX 23
#define JDBC_CHAR 1
#define JDBC_OTHER 1111
#define UNKNOWN (-1)

/* A name may be followed by ':' and its type: i, s for smallint, y for tinyint, or b. */
static const char *const LAYOUTS[] = {
    [EI_HIVE_TYPE_INFO] =
        "TYPE_NAME DATA_TYPE:i PRECISION:i LITERAL_PREFIX LITERAL_SUFFIX CREATE_PARAMS NULLABLE:s "
        "CASE_SENSITIVE:b SEARCHABLE:s UNSIGNED_ATTRIBUTE:b FIXED_PREC_SCALE:b AUTO_INCREMENT:b "
        "LOCAL_TYPE_NAME MINIMUM_SCALE:s MAXIMUM_SCALE:s SQL_DATA_TYPE:i SQL_DATETIME_SUB:i "
        "NUM_PREC_RADIX:i",
    [EI_HIVE_CATALOGS] = "TABLE_CAT",
    [EI_HIVE_SCHEMAS] = "TABLE_SCHEM TABLE_CATALOG",
    [EI_HIVE_TABLES] = "TABLE_CAT TABLE_SCHEM TABLE_NAME TABLE_TYPE REMARKS TYPE_CAT TYPE_SCHEM "
                       "TYPE_NAME SELF_REFERENCING_COL_NAME REF_GENERATION",
    [EI_HIVE_TABLE_TYPES] = "TABLE_TYPE",
    [EI_HIVE_COLUMNS] =
        "TABLE_CAT TABLE_SCHEM TABLE_NAME COLUMN_NAME DATA_TYPE:i TYPE_NAME COLUMN_SIZE:i "
        "BUFFER_LENGTH:y DECIMAL_DIGITS:i NUM_PREC_RADIX:i NULLABLE:i REMARKS COLUMN_DEF "
        "SQL_DATA_TYPE:i SQL_DATETIME_SUB:i CHAR_OCTET_LENGTH:i ORDINAL_POSITION:i IS_NULLABLE "
        "SCOPE_CATALOG SCOPE_SCHEMA SCOPE_TABLE SOURCE_DATA_TYPE:s IS_AUTO_INCREMENT",
    [EI_HIVE_FUNCTIONS] =
        "FUNCTION_CAT FUNCTION_SCHEM FUNCTION_NAME REMARKS FUNCTION_TYPE:i SPECIFIC_NAME",
    /* KEQ_SEQ is Hive's spelling. */
    [EI_HIVE_PRIMARY_KEYS] = "TABLE_CAT TABLE_SCHEM TABLE_NAME COLUMN_NAME KEQ_SEQ:i PK_NAME",
    [EI_HIVE_CROSS_REFERENCE] =
        "PKTABLE_CAT PKTABLE_SCHEM PKTABLE_NAME PKCOLUMN_NAME FKTABLE_CAT FKTABLE_SCHEM "
        "FKTABLE_NAME FKCOLUMN_NAME KEQ_SEQ:i UPDATE_RULE:i DELETE_RULE:i FK_NAME PK_NAME "
        "DEFERRABILITY:i",
};

static const struct type_info {
    const char *name;
    enum ei_spark_kind kind;
    int jdbc, precision, bytes, digits; /* jdbc: of java.sql.Types */
} TYPES[] = {
    {"VOID", EI_SPARK_NULL, 0, UNKNOWN, 1, UNKNOWN},
    {"BOOLEAN", EI_SPARK_BOOLEAN, 16, UNKNOWN, 1, 0},
    {"STRING", EI_SPARK_STRING, 12, UNKNOWN, UNKNOWN, UNKNOWN},
    {"BINARY", EI_SPARK_BINARY, -2, UNKNOWN, UNKNOWN, UNKNOWN},
    {"TINYINT", EI_SPARK_BYTE, -6, 3, 1, UNKNOWN},
    {"SMALLINT", EI_SPARK_SHORT, 5, 5, 2, UNKNOWN},
    {"INT", EI_SPARK_INTEGER, 4, 10, 4, 0},
    {"BIGINT", EI_SPARK_LONG, -5, 19, 8, UNKNOWN},
    {"FLOAT", EI_SPARK_FLOAT, 6, 7, 4, 7},
    {"DOUBLE", EI_SPARK_DOUBLE, 8, 15, 8, 15},
    {"DECIMAL", EI_SPARK_DECIMAL, 3, 38, 8, 0},
    {"DATE", EI_SPARK_DATE, 91, UNKNOWN, 4, UNKNOWN},
    {"TIMESTAMP", EI_SPARK_TIMESTAMP, 93, UNKNOWN, 8, 6},
    {"ARRAY", EI_SPARK_ARRAY, 2003, UNKNOWN, UNKNOWN, UNKNOWN},
    {"MAP", EI_SPARK_MAP, 2000, UNKNOWN, UNKNOWN, UNKNOWN},
    {"STRUCT", EI_SPARK_STRUCT, 2002, UNKNOWN, 0, UNKNOWN},
    {"CHAR", EI_SPARK_UNKNOWN, JDBC_CHAR, UNKNOWN, UNKNOWN, UNKNOWN},
    {"VARCHAR", EI_SPARK_UNKNOWN, 12, UNKNOWN, UNKNOWN, UNKNOWN},
    {"INTERVAL_YEAR_MONTH", EI_SPARK_YEAR_MONTH, JDBC_OTHER, UNKNOWN, 4, UNKNOWN},
    {"INTERVAL_DAY_TIME", EI_SPARK_DAY_TIME, JDBC_OTHER, UNKNOWN, 8, UNKNOWN},
};

/* ---- patterns ---- */

static const char *next_character(const char *text) {
    for (text++; ((unsigned char)*text & 0xc0) == 0x80;)
        text++;
    return text;
}

/* Hive reads * as % and a dot as _, and impyla relies on that. */
bool ei_hive_pattern_matches(const char *pattern, const char *name) {
    const char *after_wildcard = NULL, *retry = NULL;
    while (pattern != NULL && *name != '\0') {
        bool escaped = pattern[0] == '\\' && pattern[1] != '\0';
        if (*pattern == '%' || *pattern == '*') {
            after_wildcard = ++pattern;
            retry = name;
        } else if (*pattern == '_' || *pattern == '.') {
            pattern++;
            name = next_character(name);
        } else if (tolower((unsigned char)pattern[escaped]) == tolower((unsigned char)*name)) {
            pattern += 1 + escaped;
            name++;
        } else if (after_wildcard != NULL) {
            pattern = after_wildcard;
            name = retry = next_character(retry);
        } else {
            return false;
        }
    }
    return pattern == NULL || pattern[strspn(pattern, "%*")] == '\0';
}

/* ---- rows ---- */

#define ADD_ROW(rows, ...)                                                                         \
    ei_hive_rows_add_cells((rows), (struct ei_hive_cell[COLUMNS_MAX]){__VA_ARGS__})

static struct ei_hive_cell number(int64_t value) {
    return (struct ei_hive_cell){"", value};
}

static struct ei_hive_cell if_known(int64_t value) {
    return (struct ei_hive_cell){value != UNKNOWN ? "" : NULL, value};
}

static void begin(struct ei_arena *a, const char *layout, struct ei_buf *schema,
                  struct ei_hive_rows *rows) {
    static const char LETTERS[] = "isyb";
    static const enum ei_spark_kind KINDS[] = {EI_SPARK_INTEGER, EI_SPARK_SHORT, EI_SPARK_BYTE,
                                               EI_SPARK_BOOLEAN};
    struct ei_spark_field fields[COLUMNS_MAX];
    size_t count = 0;
    for (const char *p = layout; *p != '\0'; p += strcspn(p, " "), p += *p == ' ') {
        size_t n = strcspn(p, " :");
        EI_ASSERT(count < COLUMNS_MAX);
        fields[count++] = (struct ei_spark_field){
            ei_arena_strndup(a, p, n),
            {p[n] == ':' ? KINDS[strchr(LETTERS, p[n + 1]) - LETTERS] : EI_SPARK_STRING}};
    }
    ei_hive_schema(schema, fields, count);
    ei_hive_rows_init(rows, fields, count);
}

static void add_types(struct ei_hive_rows *rows) {
    enum { NOT_SEARCHABLE, SEARCHABLE = 3 };
    for (const struct type_info *t = TYPES; t < TYPES + EI_ARRAY_LEN(TYPES); t++) {
        bool numeric = t->precision != UNKNOWN;
        bool nested = ei_type_is_nested(&(struct ei_spark_type){t->kind});
        ADD_ROW(rows, {t->name}, number(t->jdbc), if_known(t->precision), [6] = number(true),
                number(t->kind == EI_SPARK_STRING), number(nested ? NOT_SEARCHABLE : SEARCHABLE),
                number(!numeric), number(false), number(false), [13] = number(0),
                number(0), [17] = if_known(numeric ? 10 : UNKNOWN));
    }
}

static struct type_info info_of(const struct ei_spark_type *t) {
    struct type_info info = {"", t->kind, JDBC_OTHER, UNKNOWN, UNKNOWN, UNKNOWN};
    for (size_t i = 0; i < EI_ARRAY_LEN(TYPES); i++)
        if (TYPES[i].kind == (ei_type_is_timestamp(t) ? EI_SPARK_TIMESTAMP : t->kind))
            info = TYPES[i];
    if (t->kind == EI_SPARK_STRING && t->padded) {
        info.jdbc = JDBC_CHAR;
        info.bytes = (int)t->length;
    }
    if (t->kind == EI_SPARK_DECIMAL) {
        info.bytes = t->precision > 18 ? 16 : 8;
        info.digits = t->scale;
    }
    for (const struct ei_spark_type *m = t->child; m != NULL && info.bytes != UNKNOWN;
         m = m->next) {
        int bytes = info_of(m).bytes;
        info.bytes = bytes != UNKNOWN ? info.bytes + bytes : UNKNOWN;
    }
    return info;
}

static void add_column(struct ei_arena *a, const struct ei_spark_entry *e,
                       struct ei_hive_rows *rows) {
    const struct type_info info = info_of(e->type);
    ADD_ROW(rows, {NULL}, {e->database}, {e->name}, {e->column}, number(info.jdbc),
            {ei_type_sql_name(a, e->type)}, if_known(info.bytes), {NULL}, if_known(info.digits),
            if_known(info.precision != UNKNOWN ? 10 : UNKNOWN), number(e->nullable),
            {e->comment}, [16] = number((int64_t)e->position + 1),
            {e->nullable ? "YES" : "NO"}, [22] = {"NO"});
}

static void add_table(const struct ei_spark_entry *e, struct ei_strings wanted,
                      struct ei_hive_rows *rows) {
    const char *type = e->is_view ? "VIEW" : "TABLE";
    bool chosen = wanted.count == 0;
    for (size_t i = 0; i < wanted.count; i++)
        chosen |= strcmp(wanted.items[i], type) == 0;
    if (chosen)
        ADD_ROW(rows, {""}, {e->database}, {e->name}, {type}, {e->comment});
}

static int add_listed(const struct ei_hive_request *r, const struct ei_spark_ask *ask,
                      struct ei_hive_rows *rows, struct ei_spark_fail *f) {
    const struct ei_spark_listing listing = {
        r->call == EI_HIVE_SCHEMAS   ? EI_SPARK_LIST_DATABASES
        : r->call == EI_HIVE_TABLES  ? EI_SPARK_LIST_TABLES
        : r->call == EI_HIVE_COLUMNS ? EI_SPARK_LIST_COLUMNS
                                     : EI_SPARK_LIST_FUNCTIONS,
        ei_hive_pattern_matches, r->schema != NULL && r->schema[0] != '\0' ? r->schema : NULL,
        r->object, r->column};
    struct ei_spark_entries list;
    if (ei_spark_list(ask, &listing, &list, f) != 0)
        return -1;
    for (size_t i = 0; i < list.count; i++) {
        const struct ei_spark_entry *e = &list.items[i];
        if (r->call == EI_HIVE_SCHEMAS)
            ADD_ROW(rows, {e->database}, {""});
        else if (r->call == EI_HIVE_TABLES)
            add_table(e, r->table_types, rows);
        else if (r->call == EI_HIVE_COLUMNS)
            add_column(ask->arena, e, rows);
        else
            ADD_ROW(rows, {""}, {e->database}, {e->name}, {e->comment}, number(0), {e->name});
    }
    return 0;
}

int ei_hive_metadata(const struct ei_hive_request *r, const struct ei_spark_ask *ask,
                     struct ei_buf *schema, struct ei_hive_rows *rows, struct ei_spark_fail *f) {
    EI_ASSERT(r->call > EI_HIVE_EXECUTE && r->call < EI_ARRAY_LEN(LAYOUTS));
    begin(ask->arena, LAYOUTS[r->call], schema, rows);
    switch (r->call) {
    case EI_HIVE_TYPE_INFO:
        add_types(rows);
        return 0;
    case EI_HIVE_TABLE_TYPES:
        ADD_ROW(rows, {"TABLE"});
        ADD_ROW(rows, {"VIEW"});
        return 0;
    case EI_HIVE_SCHEMAS:
    case EI_HIVE_TABLES:
    case EI_HIVE_COLUMNS:
    case EI_HIVE_FUNCTIONS:
        return add_listed(r, ask, rows, f);
    default: /* Spark lists no catalogs, and tables have no keys */
        return 0;
    }
}
