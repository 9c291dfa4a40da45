/* The executor's DuckDB, and those that single tasks have for themselves. */
#include "foundation/base/mem.h"
#include "sql/duck/errors.h"
#include "sql/duck/packed_scan.h"
#include "sql/duck/functions/ranges.h"
#include "sql/duck/functions/sieve.h"
#include "sql/duck/views.h"
#include "sql/executor/internal.h"
#include "storage/source/file_writer.h"

#include <inttypes.h>
#include <malloc.h>
#include <stdlib.h>

/* The rest is for what DuckDB does not count: the sinks, our readers, fragmentation. */
static uint64_t database_limit(uint64_t memory_bytes) {
    return memory_bytes / 4 * 3;
}

static int open_database(uint64_t memory_bytes, const char *spill_directory, uint32_t threads,
                         struct ei_duck_engine **out, struct ei_error *e) {
    static const ei_duck_register_fn registrations[] = {
        ei_duck_register_sources, ei_duck_register_packed, ei_duck_register_sieve,
        ei_duck_register_ranges, ei_duck_register_file_writer};
    struct ei_duck_engine_options o = {
        .memory_limit_bytes = database_limit(memory_bytes),
        .temp_directory = spill_directory,
        .registrations = registrations,
        .registration_count = EI_ARRAY_LEN(registrations),
        .threads = threads,
    };
    ei_duck_link_sources();
    if (ei_duck_engine_open(&o, out, e) != 0)
        return -1;
    ei_views_register(*out);
    return 0;
}

int ei_engine_open_own(const struct engine *engine, const struct run *r, uint64_t memory_bytes,
                       uint32_t threads, struct ei_duck_engine **out, struct ei_error *e) {
    char *name = ei_asprintf("task-%p", (const void *)r); /* two databases cannot share a folder */
    char *spill = ei_path_join(engine->spill_directory, name);
    int rc = open_database(memory_bytes, spill, threads, out, e);
    free(name);
    free(spill);
    return rc;
}

void ei_engine_reopen(struct engine *engine, struct run *r) {
    ei_duck_engine_close(engine->duck);
    engine->duck = NULL;
    duckdb_connection c;
    if (ei_duck_load(&r->error) != 0 ||
        open_database(engine->memory_bytes, engine->spill_directory, 1, &engine->duck, &r->error) !=
            0 ||
        ei_duck_connect(engine->duck, &c, &r->error) != 0)
        return;
    if (ei_cache_open(engine->cache, c, &r->error) == 0)
        r->error.code = EI_OK;
    duckdb_disconnect(&c);
}

void ei_engine_sweep(struct engine *engine) {
    duckdb_connection c;
    if (ei_duck_connect(engine->duck, &c, NULL) != 0)
        return;
    ei_cache_sweep(engine->cache, c);
    duckdb_disconnect(&c);
}

/* DuckDB gives all its free memory back when its number of threads changes, and only then. */
void ei_engine_trim(struct engine *engine) {
    duckdb_connection c;
    if (ei_duck_connect(engine->duck, &c, NULL) == 0) {
        ei_duck_run(c, "SET threads=2; SET threads=1", NULL);
        duckdb_disconnect(&c);
    }
    malloc_trim(0);
}

int ei_database_limit(struct ei_duck_engine *duck, uint64_t memory_bytes, struct ei_error *e) {
    duckdb_connection c;
    if (ei_duck_connect(duck, &c, e) != 0)
        return -1;
    char *set = ei_asprintf("SET memory_limit='%" PRIu64 "B'", database_limit(memory_bytes));
    int rc = ei_duck_run(c, set, e);
    free(set);
    duckdb_disconnect(&c);
    return rc;
}
