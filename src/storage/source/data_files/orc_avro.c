/* Data files in ORC and Avro, which Iceberg allows. Their schema is described as a Parquet footer
 * would be, so that select.c matches and converts their fields by the same rules. */
#include "storage/source/data_files/layout.h"

#include "foundation/base/condition.h"
#include "foundation/base/mem.h"
#include "foundation/model/shelf.h"
#include "foundation/os/mapped.h"
#include "sql/duck/file_columns.h"
#include "sql/duck/zones.h"
#include "storage/source/avro/container.h"
#include "storage/source/orc/reader.h"

#include <inttypes.h>
#include <stdlib.h>

#define ORC_MEMORY_BYTES (1u << 30)
#define AVRO_CHUNK_VALUES (1u << 20)
#define AVRO_CHUNK_BYTES (16u << 20)

/* The columns of a scan. Those of the file follow. */
enum { FILE_INDEX, ROW_NUMBER, FIRST_STORED };

static const struct ei_file_options ORC_OPTIONS = {.format = EI_FILE_ORC, .from_sql = true};

/* ---- an open file ---- */

struct stored {
    enum ei_data_format format;
    struct ei_mapped map;
    struct ei_orc_file orc;
    struct ei_spark_type orc_schema;
    struct ei_avro_header header;
    struct ei_avro_node avro_schema;
    struct ei_avro_bytes blocks; /* that are left */
    struct ei_arena arena;
};

static bool read_at(void *data, uint64_t offset, void *to, size_t len) {
    const struct ei_mapped *map = data;
    if (offset > map->len || len > map->len - offset)
        return false;
    memcpy(to, (const char *)map->data + offset, len);
    return true;
}

static int unreadable(const char *path, struct ei_error *e) {
    (void)ei_wrap(e, "cannot read %s", ei_unshelved(path));
    e->condition = e->code == EI_INVALID ? EI_CONDITION_FILE_DAMAGED : EI_CONDITION_FILE;
    return -1;
}

static int open_orc(struct stored *s, struct ei_error *e) {
    if (ei_orc_file_open((struct ei_orc_input){read_at, &s->map, s->map.len}, &s->orc, e) != 0)
        return -1;
    s->format = EI_DATA_ORC;
    /* Iceberg stores its days unconverted, although the footer then names the Julian calendar. */
    if (s->orc.type_count > 1 && s->orc.types[1].field_id >= 0)
        s->orc.calendar = EI_ORC_GREGORIAN;
    if (s->orc.types->kind != EI_ORC_STRUCT)
        return ei_fail(e, EI_INVALID, "its rows are no structs");
    return ei_orc_schema(&s->orc, &ORC_OPTIONS, &s->arena, &s->orc_schema, e);
}

static int open_avro(struct stored *s, struct ei_error *e) {
    const uint8_t *data = s->map.data;
    s->format = EI_DATA_AVRO;
    if (ei_avro_header_parse(data, s->map.len, &s->header, e) != 0)
        return -1;
    s->blocks = (struct ei_avro_bytes){s->header.sync + EI_AVRO_SYNC_BYTES, data + s->map.len};
    return ei_avro_schema_parse((const char *)s->header.schema.at, ei_avro_left(&s->header.schema),
                                false, &s->avro_schema, e);
}

/* Close it in any case. Its format stays Parquet if it is neither of the two. */
static int open_stored(const char *path, struct stored *s, struct ei_error *e) {
    *s = (struct stored){0};
    if (ei_mapped_open_path(path, &s->map, e) != 0)
        return -1;
    bool avro = s->map.len >= 4 && memcmp(s->map.data, "Obj\1", 4) == 0;
    return (avro ? open_avro : open_orc)(s, e) == 0 ? 0 : unreadable(path, e);
}

static void close_stored(struct stored *s) {
    ei_orc_file_release(&s->orc);
    ei_avro_schema_release(&s->avro_schema);
    ei_mapped_release(&s->map);
    ei_arena_release(&s->arena);
    *s = (struct stored){0};
}

static int next_block(struct stored *s, struct ei_avro_block *out, struct ei_error *e) {
    return ei_avro_block_next(&s->header, &s->blocks, out) && out->records <= EI_AVRO_BLOCK_MAX
               ? 0
               : ei_fail(e, EI_INVALID, "a block is cut off or damaged");
}

/* DuckDB's types of the file's columns. */
static struct ei_strings column_types(struct ei_arena *a, const struct stored *s) {
    struct ei_strings types = {0};
    for (const struct ei_spark_type *t = s->orc_schema.child; t != NULL; t = t->next)
        EI_LIST_ADD(a, &types, ei_spark_type_text(a, t));
    for (size_t i = 0; i < s->avro_schema.count; i++) {
        struct ei_buf type = {0};
        ei_avro_type_print(&s->avro_schema.children[i], &type);
        EI_LIST_ADD(a, &types, ei_arena_adopt(a, ei_buf_steal(&type)));
    }
    return types;
}

/* ---- its schema as a footer ---- */

struct outline {
    struct ei_pq_footer *footer;
    size_t capacity;
};

/* Lists and maps get the repeated group that they have in Parquet. */
static void add_node(struct outline *o, const char *name, struct ei_pq_node n) {
    struct ei_pq_footer *f = o->footer;
    size_t members = n.children;
    n.name = (struct ei_pq_bytes){(const uint8_t *)name, name != NULL ? strlen(name) : 0};
    n.children = n.collection ? 1 : members;
    f->has_ids |= n.field_id >= 0;
    EI_GROW(f->nodes, f->node_count, o->capacity);
    f->nodes[f->node_count++] = n;
    if (n.collection)
        add_node(o, NULL,
                 (struct ei_pq_node){.children = members, .repeated = true, .field_id = -1});
}

static void outline_orc(struct outline *o, const struct ei_orc_file *f, size_t id) {
    const struct ei_orc_type *t = &f->types[id];
    const struct ei_pq_node n = {.children = t->kind == EI_ORC_UNION ? 0 : t->children,
                                 .collection = t->kind == EI_ORC_LIST || t->kind == EI_ORC_MAP,
                                 .in_utc = t->kind == EI_ORC_INSTANT ||
                                           (t->kind == EI_ORC_TIMESTAMP && t->spark_type != NULL),
                                 .date = t->kind == EI_ORC_DATE,
                                 .text = t->kind == EI_ORC_STRING || t->kind == EI_ORC_VARCHAR ||
                                         t->kind == EI_ORC_CHAR,
                                 .binary = t->kind == EI_ORC_BINARY,
                                 .field_id = t->field_id};
    add_node(o, t->name, n);
    for (size_t child = id + 1; n.children > 0 && child < t->end; child = f->types[child].end)
        outline_orc(o, f, child);
}

static void outline_avro(struct outline *o, const struct ei_avro_node *field) {
    const struct ei_avro_node *t = ei_avro_essence(field);
    bool collection = t->kind == EI_AVRO_ARRAY || t->kind == EI_AVRO_MAP;
    const struct ei_pq_node n = {.children = collection || t->kind == EI_AVRO_RECORD ? t->count : 0,
                                 .collection = collection,
                                 .in_utc = t->meaning == EI_AVRO_INSTANT,
                                 .date = t->meaning == EI_AVRO_DATE,
                                 .text = t->kind == EI_AVRO_STRING,
                                 .binary = t->kind == EI_AVRO_BYTES && t->meaning == EI_AVRO_PLAIN,
                                 .field_id = field->name != NULL ? field->field_id : -1};
    add_node(o, field->name, n);
    for (size_t i = 0; i < n.children; i++)
        outline_avro(o, &t->children[i]);
}

/* The footer gets its own copy of the names, in a text that is equal for equal schemas. */
static void outline(struct stored *s, struct ei_pq_footer *f) {
    struct outline o = {f};
    struct ei_buf text = {0};
    const struct ei_strings types = column_types(&s->arena, s);
    if (s->format == EI_DATA_ORC)
        outline_orc(&o, &s->orc, 0);
    else
        outline_avro(&o, &s->avro_schema);
    for (size_t i = 0; i < f->node_count; i++)
        if (f->nodes[i].name.len > 0)
            ei_buf_append(&text, f->nodes[i].name.data, f->nodes[i].name.len);
    ei_buf_printf(&text, " %d", (int)s->format);
    for (size_t i = 0; i < f->node_count; i++)
        ei_buf_printf(&text, " %zu:%" PRId64, f->nodes[i].name.len, f->nodes[i].field_id);
    for (size_t i = 0; i < types.count; i++)
        ei_buf_printf(&text, " %s", types.items[i]);
    f->schema.len = text.len;
    f->schema.data = f->owned = (uint8_t *)ei_buf_steal(&text);
    for (size_t i = 0, at = 0; i < f->node_count; at += f->nodes[i++].name.len)
        f->nodes[i].name.data = f->owned + at;
    f->field_count = types.count;
}

/* A slice has the stripes or blocks that begin in it. */
static void take_rows(struct ei_data_file *f, uint64_t first, uint64_t count) {
    if (count == 0)
        return;
    if (first < f->begin || (f->end > 0 && first >= f->end)) {
        f->whole = false;
        return;
    }
    f->first_row = f->end_row == 0 ? first : f->first_row;
    f->end_row = first + count;
}

static int find_rows(struct stored *s, struct ei_data_file *f, struct ei_error *e) {
    uint64_t rows = s->orc.rows;
    f->first_row = f->end_row = 0;
    f->whole = true;
    for (size_t i = 0; i < s->orc.stripe_count; i++)
        take_rows(f, s->orc.stripes[i].first_row, s->orc.stripes[i].rows);
    for (struct ei_avro_block block; ei_avro_left(&s->blocks) > 0; rows += block.records) {
        if (next_block(s, &block, e) != 0)
            return -1;
        take_rows(f, rows, block.records);
    }
    /* Nothing in an Avro file shows that whole blocks are missing at its end. */
    return rows >= f->rows
               ? 0
               : ei_fail(e, EI_INVALID, "it has only %" PRIu64 " of its %" PRIu64 " rows", rows,
                         f->rows);
}

int ei_data_other_footer(struct ei_data_file *f, struct ei_pq_footer *out, struct ei_error *e) {
    struct stored s;
    int rc = open_stored(f->path, &s, e);
    if (rc == 0 && find_rows(&s, f, e) != 0)
        rc = unreadable(f->path, e);
    f->format = s.format;
    if (rc == 0) {
        outline(&s, out);
        out->groups = ei_calloc(1, sizeof *out->groups);
        *out->groups = (struct ei_pq_group){f->first_row, f->end_row - f->first_row};
        out->group_count = f->end_row > 0;
    }
    close_stored(&s);
    return rc;
}

/* ---- its rows ---- */

/* Files with one schema, as a table of eider_scan. */
struct ei_data_reader {
    struct ei_duck_table table; /* must be first */
    Eider__V1__TableInput input;
    const struct ei_data_file *files;
    size_t count;
    struct ei_file_clock clock;
    struct ei_data_reader *next;
};

struct reading {
    const struct ei_data_reader *of;
    const size_t *columns;
    size_t column_count, file_index;
    uint64_t row; /* the next one of the file */
    struct stored file;
    struct ei_file_column orc_rows;
    struct ei_orc_reader *orc;
    struct ei_avro_decoder avro;
    struct ei_avro_block block;
    struct ei_buf room;
};

static int start_orc(struct reading *r, const struct ei_data_file *f, struct ei_error *e) {
    struct ei_arena *a = &r->file.arena;
    struct ei_spark_type *wanted = ei_arena_calloc(a, r->column_count + 1, sizeof *wanted);
    size_t *places = ei_arena_calloc(a, r->column_count + 1, sizeof *places), count = 0;
    const struct ei_spark_type **link = &wanted->child;
    wanted->kind = EI_SPARK_STRUCT;
    for (size_t i = 0; i < r->column_count; i++) {
        if (r->columns[i] < FIRST_STORED)
            continue;
        places[count++] = r->columns[i] - FIRST_STORED;
        wanted[count] = *ei_type_member(&r->file.orc_schema, r->columns[i] - FIRST_STORED);
        *link = &wanted[count];
        link = &wanted[count].next;
    }
    *link = NULL;
    ei_file_column_init(&r->orc_rows, wanted);
    r->row = f->first_row;
    const struct ei_orc_request request = {&r->file.orc, f->first_row,  f->end_row,
                                           &ORC_OPTIONS, &r->of->clock, &r->orc_rows,
                                           places,       NULL,          ORC_MEMORY_BYTES};
    return ei_orc_reader_create(&request, &r->orc, e);
}

static int start_avro(struct reading *r, const struct ei_data_file *f, struct ei_error *e) {
    ei_avro_decoder_init(&r->avro, &r->file.avro_schema);
    memset(r->avro.wanted, 0, r->avro.root.count * sizeof *r->avro.wanted);
    for (size_t i = 0; i < r->column_count; i++)
        if (r->columns[i] >= FIRST_STORED)
            r->avro.wanted[r->columns[i] - FIRST_STORED] = true;
    for (r->row = 0; r->row < f->first_row; r->row += r->block.records)
        if (next_block(&r->file, &r->block, e) != 0)
            return -1;
    r->block.records = 0;
    return ei_avro_resolve(&r->avro, &r->file.avro_schema, e);
}

/* The vectors have the types that the file had when the statement was made. */
static int start_file(struct reading *r, const struct ei_data_file *f, struct ei_error *e) {
    if (open_stored(f->path, &r->file, e) != 0)
        return -1;
    const struct ei_strings now = column_types(&r->file.arena, &r->file),
                            *planned = r->of->table.state;
    bool same = now.count == planned->count;
    for (size_t i = 0; same && i < now.count; i++)
        same = strcmp(now.items[i], planned->items[i]) == 0;
    if (!same)
        return ei_fail_changed(e, ei_unshelved(f->path));
    return (r->file.format == EI_DATA_ORC ? start_orc : start_avro)(r, f, e) == 0
               ? 0
               : unreadable(f->path, e);
}

static void finish_file(struct reading *r) {
    ei_orc_reader_destroy(r->orc);
    ei_file_column_release(&r->orc_rows);
    ei_avro_decoder_release(&r->avro);
    close_stored(&r->file);
    *r = (struct reading){r->of, r->columns, r->column_count, r->file_index + 1, .room = r->room};
}

static int decode_avro(struct reading *r, uint64_t wanted, struct ei_error *e) {
    struct ei_avro_decoder *d = &r->avro;
    ei_avro_decoder_clear(d);
    while (d->root.rows < wanted && d->values < AVRO_CHUNK_VALUES && d->bytes < AVRO_CHUNK_BYTES) {
        while (r->block.records == 0)
            if (next_block(&r->file, &r->block, e) != 0 ||
                ei_avro_block_unpack(&r->file.header, &r->block, &r->room, e) != 0)
                return -1;
        if (ei_avro_decode(d, &r->file.avro_schema, &r->block.data, e) != 0)
            return -1;
        if (--r->block.records == 0 && ei_avro_left(&r->block.data) > 0)
            return ei_fail(e, EI_INVALID, "a block is longer than its records");
    }
    return (int)d->root.rows;
}

static bool put_columns(const struct reading *r, duckdb_data_chunk chunk, size_t rows) {
    const struct ei_file_column *orc = r->orc_rows.children;
    for (size_t i = 0; i < r->column_count; i++) {
        duckdb_vector v = duckdb_data_chunk_get_vector(chunk, i);
        size_t column = r->columns[i];
        if (column < FIRST_STORED) {
            uint64_t *numbers = duckdb_vector_get_data(v);
            for (size_t k = 0; k < rows; k++)
                numbers[k] = column == FILE_INDEX ? r->file_index : r->row + k;
        } else if ((r->orc != NULL ? ei_duck_put_file_column(orc++, 0, rows, v)
                                   : ei_duck_put_avro_column(
                                         &r->avro.root.children[column - FIRST_STORED], v)) != 0) {
            return false;
        }
    }
    return true;
}

static int next_chunk(void *reading, duckdb_data_chunk chunk, struct ei_error *e) {
    struct reading *r = reading;
    for (; r->file_index < r->of->count; finish_file(r)) {
        const struct ei_data_file *f = &r->of->files[r->file_index];
        if (r->file.format == EI_DATA_PARQUET && start_file(r, f, e) != 0)
            return -1;
        uint64_t wanted = EI_MIN(f->end_row - EI_MIN(r->row, f->end_row), duckdb_vector_size());
        int rows = wanted == 0      ? 0
                   : r->orc != NULL ? ei_orc_reader_next(r->orc, wanted, e)
                                    : decode_avro(r, wanted, e);
        if (ei_mapped_check(&r->file.map, e) != 0)
            return -1;
        if (rows < 0)
            return unreadable(f->path, e);
        if (rows == 0)
            continue;
        if (!put_columns(r, chunk, (size_t)rows))
            return ei_fail(e, EI_OUT_OF_MEMORY, "no memory for the values of %s",
                           ei_unshelved(f->path));
        r->row += (uint64_t)rows;
        return rows;
    }
    return 0;
}

static void *begin_reading(struct ei_duck_table *t, const size_t *columns, size_t count,
                           bool first) {
    struct reading *r = ei_malloc(sizeof *r);
    *r = (struct reading){(const struct ei_data_reader *)(const void *)t, columns, count};
    return r;
}

static void end_reading(void *reading) {
    struct reading *r = reading;
    finish_file(r);
    ei_buf_release(&r->room);
    free(r);
}

static int open_scan(struct ei_arena *a, struct ei_data_reader *d, struct ei_error *e) {
    static const struct ei_scan_reader READER = {begin_reading, next_chunk, NULL, end_reading};
    const struct ei_strings *types = d->table.state;
    struct ei_scan_column *columns =
        ei_arena_calloc(a, FIRST_STORED + types->count, sizeof *columns);
    uint64_t rows = 0;
    columns[FILE_INDEX] = (struct ei_scan_column){"file_index", "BIGINT"};
    columns[ROW_NUMBER] = (struct ei_scan_column){"file_row_number", "BIGINT"};
    for (size_t i = 0; i < types->count; i++)
        columns[FIRST_STORED + i] =
            (struct ei_scan_column){ei_arena_printf(a, "f%zu", i), types->items[i]};
    for (size_t i = 0; i < d->count; i++)
        rows += d->files[i].end_row - d->files[i].first_row;
    return ei_scan_open(&d->table, &READER, columns, FIRST_STORED + types->count, rows, e);
}

int ei_data_other_call(const struct ei_data_scan *s, size_t first, size_t count, struct ei_buf *sql,
                       struct ei_error *e) {
    struct ei_data_reader *d = ei_arena_alloc(s->arena, sizeof *d);
    struct ei_strings *types = ei_arena_alloc(s->arena, sizeof *types);
    struct stored file;
    *d = (struct ei_data_reader){{.c = s->readers->c, .in = &d->input, .state = types},
                                 .files = &s->items[first],
                                 .count = count,
                                 .next = s->readers->first};
    (void)pthread_mutex_init(&d->table.lock, NULL);
    s->readers->first = d;
    int rc = open_stored(d->files->path, &file, e);
    if (rc == 0)
        *types = column_types(s->arena, &file);
    close_stored(&file);
    if (rc != 0 || ei_zones_clock("UTC", &d->clock, e) != 0 || open_scan(s->arena, d, e) != 0)
        return -1;
    ei_buf_puts(sql, strrchr(d->table.sql.data, ' ') + 1); /* the call, without its SELECT */
    return 0;
}

void ei_data_readers_release(struct ei_data_readers *all) {
    for (struct ei_data_reader *d = all->first; d != NULL; d = d->next) {
        ei_scan_destroy(d->table.scan);
        ei_buf_release(&d->table.sql);
        (void)pthread_mutex_destroy(&d->table.lock);
    }
    all->first = NULL;
}
