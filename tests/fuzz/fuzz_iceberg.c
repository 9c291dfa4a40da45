/* Iceberg's metadata. The first byte says what the rest is: a metadata file, a commit, the request
 * for a new table, an Avro file, or the records of a manifest or a manifest list. */
#include "storage/table/iceberg/commit.h"

#include "foundation/base/mem.h"
#include "storage/source/avro/writer.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char TABLE[] =
    "{'format-version':3,'table-uuid':'u','location':'/"
    "t','last-sequence-number':1,'schema':{'fields':["
    "{'id':1,'name':'a','type':'long'},{'id':2,'name':'b','type':'decimal(9,2)'},{'id':3,'name':'c'"
    ",'type':'string'}]},"
    "'partition-spec':[{'name':'a','source-id':1,'transform':'identity'},{'name':'b','source-id':2,"
    "'transform':'identity'},"
    "{'name':'t','source-id':3,'transform':'truncate[2]'}],'current-snapshot-id':1,'snapshots':[{'"
    "snapshot-id':1,'timestamp-ms':1,"
    "'manifest-list':'/l'}],'snapshot-log':[{'snapshot-id':1,'timestamp-ms':1}]}";

struct run {
    struct ei_iceberg_metadata table;
    struct ei_iceberg_entries entries;
    struct ei_buf room;
    struct ei_arena memory;
    struct ei_error e;
};

/* Takes the request over. What a commit has made can be opened. */
static void commit(struct run *r, const struct ei_iceberg_metadata *base, json_object *request) {
    struct ei_iceberg_metadata next, again = {0};
    if (ei_iceberg_apply(base, "/m", request, 5, &next, &r->e) == 0) {
        json_object_put(ei_iceberg_type_json(&next.schema->root));
        int rc = ei_iceberg_metadata_init(&again, ei_doc_copy(next.json), &r->e);
        EI_ASSERT(rc == 0);
    }
    ei_iceberg_metadata_release(&next);
    ei_iceberg_metadata_release(&again);
    json_object_put(request);
}

static void take_json(struct run *r, int kind, json_object *json) {
    struct ei_iceberg_metadata m = {0};
    json_object *request = ei_iceberg_request(&m);
    if (kind == 0 && ei_iceberg_metadata_init(&m, json_object_get(json), &r->e) == 0)
        commit(r, &m, ei_iceberg_request(&m));
    if (kind == 1)
        commit(r, &r->table, json_object_get(json));
    if (kind == 2 && ei_iceberg_define_new(json, "/t", "u", request, &r->e) == 0)
        commit(r, &m, json_object_get(request));
    ei_iceberg_metadata_release(&m);
    json_object_put(request);
    json_object_put(json);
}

static int keep(void *data, const struct ei_iceberg_entry *f, struct ei_error *e) {
    struct run *r = data;
    for (int32_t id = 1; id <= 3; id++)
        (void)ei_iceberg_value_decode(ei_iceberg_field(&r->table, id),
                                      ei_iceberg_bound_of(f->lower, id));
    (void)ei_iceberg_delete_target(f, &r->room);
    (void)ei_iceberg_partition_key(&f->spec->fields, f->partition, &r->room);
    EI_LIST_ADD(&r->memory, &r->entries, ei_iceberg_entry_copy(&r->memory, f));
    return r->entries.count < 1000 ? 0 : -1;
}

/* Entries that were read can be written and read again. */
static void take_avro(struct run *r, const struct ei_buf *file, bool deletes) {
    struct ei_iceberg_manifest m = ei_iceberg_blank_manifest();
    struct ei_buf again = {0};
    m.content = deletes;
    m.first_row_id = 0;
    (void)ei_iceberg_manifest_spec_id(file);
    (void)ei_iceberg_list_decode(&r->memory, file, &(struct ei_iceberg_manifests){0}, &r->e);
    (void)ei_iceberg_manifest_decode(file, &m, r->table.spec, keep, r, &r->e);
    if (r->entries.count > 0 &&
        ei_iceberg_manifest_encode(&r->memory, &r->table, r->entries, &m, &again, &r->e) == 0) {
        int rc = ei_iceberg_manifest_decode(&again, &m, r->table.spec, keep, r, &r->e);
        EI_ASSERT(rc >= 0);
    }
    ei_buf_release(&again);
}

static void take_records(struct run *r, int kind, const struct ei_buf *records) {
    const struct ei_value nulls[3] = {0};
    struct ei_iceberg_entry f = {
        .path = "", .format = "", .spec = r->table.spec, .partition = nulls};
    struct ei_avro_header h;
    struct ei_avro_writer w;
    struct ei_buf model = {0};
    int rc =
        kind == 0
            ? ei_iceberg_list_encode(&r->table, r->table.snapshots.items[0].json,
                                     (struct ei_iceberg_manifests){0}, &model, &r->e)
            : ei_iceberg_manifest_encode(&r->memory, &r->table, (struct ei_iceberg_entries){&f, 1},
                                         &(struct ei_iceberg_manifest){0}, &model, &r->e);
    rc |= ei_avro_header_parse((const uint8_t *)model.data, model.len, &h, &r->e);
    rc |= ei_avro_writer_init(
        &w, ei_arena_strndup(&r->memory, (const char *)h.schema.at, ei_avro_left(&h.schema)),
        "null", (struct ei_options){0}, 0, &r->e);
    EI_ASSERT(rc == 0);
    ei_buf_append(&w.block, records->data, records->len);
    w.records = 4;
    ei_avro_writer_flush(&w);
    take_avro(r, &w.file, kind == 2);
    ei_avro_writer_release(&w);
    ei_buf_release(&model);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct run r = {0};
    if (size < 2)
        return 0;
    const struct ei_buf rest = {(char *)(uintptr_t)data + 1, size - 1};
    int kind = data[0] % 7,
        rc = ei_iceberg_metadata_init(&r.table, json_tokener_parse(TABLE), &r.e);
    EI_ASSERT(rc == 0);
    if (kind < 3)
        take_json(&r, kind, ei_doc_parse(rest.data, rest.len));
    else if (kind == 3)
        take_avro(&r, &rest, false);
    else
        take_records(&r, kind - 4, &rest);
    ei_iceberg_metadata_release(&r.table);
    ei_buf_release(&r.room);
    ei_arena_release(&r.memory);
    return 0;
}
