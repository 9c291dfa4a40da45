/* The current catalog and database of a session. */
#ifndef EIDER_SPARK_COMMANDS_CURRENT_H
#define EIDER_SPARK_COMMANDS_CURRENT_H

struct ei_compiler;

/* What USE has chosen, as the session keeps it: "shop", or "lake:shop" in another catalog. */
const char *ei_current_place(struct ei_compiler *c);
const char *ei_current_catalog(struct ei_compiler *c);
const char *ei_current_database(struct ei_compiler *c); /* "" if there is none */

#endif
