/* What a stage's text says of the columns of one of its tables, by its words alone. A guess: it
 * decides what is kept in memory, never what is read. */
#include "base/mem.h"
#include "base/map.h"
#include "executor/internal.h"
#include "text/sql.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

static char *lower(char *text) {
    for (char *p = text; *p != '\0'; p++)
        *p = (char)tolower((unsigned char)*p);
    return text;
}

/* = 5, >= CAST('2026-01-01' AS DATE), BETWEEN 1 ..., IN ('a', ...: as DuckDB prints them. */
static bool compared_with_constant(const char *p) {
    p = ei_sql_space(p);
    size_t signs = strspn(p, "<=>");
    if (signs == 0 && !ei_sql_take(&p, "between") && !ei_sql_take(&p, "in"))
        return false;
    p += signs + strspn(p + signs, " (-");
    return isdigit((unsigned char)*p) || *p == '\'' || strncmp(p, "CAST('", 6) == 0;
}

void ei_mentions_find(const char *sql, const Eider__V1__TableInput *in, bool *named,
                      bool *compared) {
    struct ei_map columns = {0};
    for (size_t i = 0; i < in->n_columns; i++) {
        char *name = lower(ei_strdup(in->columns[i]->name));
        (void)ei_map_put(&columns, name, &named[i]);
        free(name);
    }
    for (const char *p = ei_sql_space(sql); *p != '\0'; p = ei_sql_space(p)) {
        bool text;
        const char *at = p;
        p = ei_sql_token(p, &text);
        char *name = text ? NULL : ei_sql_name(&at);
        bool *column = name == NULL ? NULL : ei_map_get(&columns, lower(name));
        free(name);
        if (column == NULL)
            continue;
        *column = true;
        compared[column - named] |= compared_with_constant(p);
    }
    ei_map_release(&columns);
}
