/* The metastore's structs, by the field ids of hive_metastore.thrift. */
#include "sql/catalog/hive_wire.h"

#define OTHERS "OtherFields" /* a struct in Thrift's encoding */

/* clang-format off */
static const struct ei_hive_field COLUMN[] = {
    {1, "Name", EI_TBINARY_STRING}, {2, "Type", EI_TBINARY_STRING}, {3, "Comment", EI_TBINARY_STRING}, {0}};
static const struct ei_hive_field SERDE[] = {
    {2, "SerializationLibrary", EI_TBINARY_STRING}, {3, "Parameters", EI_TBINARY_MAP}, {0}};
static const struct ei_hive_field ORDER[] = {
    {1, "Column", EI_TBINARY_STRING}, {2, "SortOrder", EI_TBINARY_I32}, {0}};
static const struct ei_hive_field STORAGE[] = {
    {1, "Columns", EI_TBINARY_LIST, COLUMN}, {2, "Location", EI_TBINARY_STRING},
    {3, "InputFormat", EI_TBINARY_STRING}, {4, "OutputFormat", EI_TBINARY_STRING},
    {6, "NumberOfBuckets", EI_TBINARY_I32}, {7, "SerdeInfo", EI_TBINARY_STRUCT, SERDE},
    {8, "BucketColumns", EI_TBINARY_LIST}, {9, "SortColumns", EI_TBINARY_LIST, ORDER},
    {10, "Parameters", EI_TBINARY_MAP}, {0}};

const struct ei_hive_field EI_HIVE_DATABASE[] = {
    {1, "Name", EI_TBINARY_STRING}, {2, "Description", EI_TBINARY_STRING},
    {3, "LocationUri", EI_TBINARY_STRING}, {4, "Parameters", EI_TBINARY_MAP}, {0}};
const struct ei_hive_field EI_HIVE_TABLE[] = {
    {1, "Name", EI_TBINARY_STRING}, {2, "DatabaseName", EI_TBINARY_STRING}, {3, "Owner", EI_TBINARY_STRING},
    {7, "StorageDescriptor", EI_TBINARY_STRUCT, STORAGE}, {8, "PartitionKeys", EI_TBINARY_LIST, COLUMN},
    {9, "Parameters", EI_TBINARY_MAP}, {10, "ViewOriginalText", EI_TBINARY_STRING},
    {11, "ViewExpandedText", EI_TBINARY_STRING}, {12, "TableType", EI_TBINARY_STRING}, {0}};
const struct ei_hive_field EI_HIVE_PARTITION[] = {
    {1, "Values", EI_TBINARY_LIST}, {2, "DatabaseName", EI_TBINARY_STRING}, {3, "TableName", EI_TBINARY_STRING},
    {6, "StorageDescriptor", EI_TBINARY_STRUCT, STORAGE}, {7, "Parameters", EI_TBINARY_MAP}, {0}};
/* clang-format on */

/* ---- reading ---- */

static json_object *json_of(const struct ei_hive_field *fields, const struct ei_tbinary *v) {
    if (v->type == EI_TBINARY_STRUCT && fields != NULL)
        return ei_hive_from_thrift(fields, v);
    if (v->type != EI_TBINARY_LIST && v->type != EI_TBINARY_MAP)
        return v->text != NULL ? json_object_new_string(v->text) : json_object_new_int64(v->number);
    json_object *out =
        v->type == EI_TBINARY_LIST ? json_object_new_array() : json_object_new_object();
    for (size_t i = 0; i < v->count; i++)
        if (v->type == EI_TBINARY_LIST)
            (void)json_object_array_add(out, json_of(fields, &v->items[i]));
        else if (i % 2 == 1 && v->key_type == EI_TBINARY_STRING)
            (void)json_object_object_add(out, v->items[i - 1].text, json_of(NULL, &v->items[i]));
    return out;
}

static void add_members(const struct ei_hive_field *fields, const struct ei_tbinary *value,
                        json_object *out) {
    struct ei_tbinary others = {EI_TBINARY_STRUCT};
    struct ei_arena arena = {0};
    struct ei_buf bytes = {0};
    for (size_t i = 0; i < value->count; i++) {
        const struct ei_tbinary *v = &value->items[i];
        const struct ei_hive_field *f = fields;
        while (f->name != NULL && (f->id != v->id || f->type != v->type))
            f++;
        if (f->name == NULL)
            EI_LIST_ADD(&arena, &others, *v);
        else if (f->name[0] == '\0')
            add_members(f->fields, v, out);
        else
            ei_doc_set(out, f->name, json_of(f->fields, v));
    }
    ei_tbinary_write(&others, &bytes);
    if (others.count > 0)
        ei_doc_set(out, OTHERS, json_object_new_string_len(bytes.data, (int)bytes.len));
    ei_buf_release(&bytes);
    ei_arena_release(&arena);
}

json_object *ei_hive_from_thrift(const struct ei_hive_field *fields,
                                 const struct ei_tbinary *value) {
    json_object *out = json_object_new_object();
    add_members(fields, value, out);
    return out;
}

/* ---- writing ---- */

static struct ei_tbinary thrift_of(struct ei_arena *a, enum ei_tbinary_type type,
                                   const struct ei_hive_field *fields, json_object *doc) {
    struct ei_tbinary v = {(uint8_t)type, EI_TBINARY_STRING,
                           fields != NULL ? EI_TBINARY_STRUCT : EI_TBINARY_STRING};
    if (type == EI_TBINARY_STRUCT && fields != NULL)
        return ei_hive_to_thrift(a, fields, doc);
    if (type == EI_TBINARY_STRING)
        return ei_tbinary_text(0, ei_doc_text(doc, ""));
    v.number = json_object_get_int64(doc);
    EI_DOC_EACH(item, type == EI_TBINARY_LIST ? doc : NULL, "")
        EI_LIST_ADD(a, &v, thrift_of(a, (enum ei_tbinary_type)v.item_type, fields, item));
    EI_DOC_MEMBERS(member, type == EI_TBINARY_MAP ? doc : NULL, "") {
        EI_LIST_ADD(a, &v, ei_tbinary_text(0, member.key));
        EI_LIST_ADD(a, &v, ei_tbinary_text(0, ei_doc_text(member.val, "")));
    }
    return v;
}

struct ei_tbinary ei_hive_to_thrift(struct ei_arena *a, const struct ei_hive_field *fields,
                                    json_object *object) {
    json_object *others = ei_doc_get(object, OTHERS);
    struct ei_tbinary_input kept = {{.data = (char *)(uintptr_t)ei_doc_text(others, ""),
                                     .len = (size_t)json_object_get_string_len(others)}};
    struct ei_tbinary out;
    if (ei_tbinary_read_struct(a, &kept, &out, &(struct ei_error){0}) != 1)
        out = (struct ei_tbinary){EI_TBINARY_STRUCT};
    for (const struct ei_hive_field *f = fields; f->name != NULL; f++) {
        json_object *member = ei_doc_get(object, f->name);
        if (member == NULL)
            continue;
        EI_LIST_ADD(a, &out, thrift_of(a, f->type, f->fields, member));
        out.items[out.count - 1].id = f->id;
    }
    return out;
}
