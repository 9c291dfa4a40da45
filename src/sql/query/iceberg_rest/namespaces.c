/* Databases as namespaces. Their comment and location are properties here. */
#include "sql/query/iceberg_rest/internal.h"

#include "sql/statement/entry.h"

#include <strings.h>

static json_object *levels_of(const char *database) {
    json_object *levels = json_object_new_array();
    (void)json_object_array_add(levels, json_object_new_string(database));
    return levels;
}

static struct ei_options properties_of(struct ei_arena *a, const struct ei_table_definition *d) {
    struct ei_options all = d->properties;
    ei_property_set(a, &all, "comment", d->comment);
    ei_property_set(a, &all, "location", d->location);
    return all;
}

static int store(struct ei_served *r, enum ei_statement_kind kind, struct ei_options properties) {
    struct ei_statement s = {.kind = kind, .name = r->name.database};
    const char *comment = ei_property(properties, "comment");
    s.definition.comment = comment != NULL ? comment : "";
    s.definition.location = ei_property(properties, "location");
    s.definition.spark.declared = true;
    ei_property_set(r->arena, &properties, "comment", NULL);
    ei_property_set(r->arena, &properties, "location", NULL);
    s.definition.properties = properties;
    return ei_served_run(r, &s);
}

static int describe(struct ei_served *r, struct ei_options properties) {
    json_object *all = ei_doc_object(r->answer, "properties");
    ei_doc_set(r->answer, "namespace", levels_of(r->name.database));
    for (size_t i = 0; i < properties.count; i++)
        (void)json_object_object_add(all, properties.items[i].key,
                                     json_object_new_string(properties.items[i].value));
    return 0;
}

int ei_served_list_namespaces(struct ei_served *r) {
    struct ei_catalog_page all = {0};
    r->name.database = ei_property(r->query, "parent");
    ei_doc_set(r->answer, "namespaces", json_object_new_array());
    if (r->name.database != NULL && r->name.database[0] != '\0')
        return ei_served_find_database(r);
    int rc = ei_table_catalog_list(ei_masters_catalog(r->in),
                                   (struct ei_catalog_listing){EI_CATALOG_DATABASES}, &all, r->e);
    for (size_t i = 0; i < all.count; i++)
        ei_doc_append(r->answer, "namespaces", levels_of(all.items[i]->name.name));
    return rc;
}

int ei_served_create_namespace(struct ei_served *r) {
    struct ei_options properties = {0};
    r->name.database = ei_served_namespace(ei_doc_get(r->body, "namespace"));
    if (!ei_served_name_is_valid(r->name.database))
        return ei_fail(r->e, EI_INVALID,
                       "a namespace has one level, and none of . / : * ( ) in its name");
    EI_DOC_MEMBERS(member, r->body, "properties") {
        ei_property_set(r->arena, &properties, member.key, json_object_get_string(member.val));
    }
    return store(r, EI_STATEMENT_CREATE_DATABASE, properties) == 0 ? describe(r, properties) : -1;
}

int ei_served_load_namespace(struct ei_served *r) {
    return describe(r, properties_of(r->arena, r->database));
}

int ei_served_update_namespace(struct ei_served *r) {
    struct ei_options properties = properties_of(r->arena, r->database);
    ei_doc_set(r->answer, "updated", json_object_new_array());
    ei_doc_set(r->answer, "removed", json_object_new_array());
    ei_doc_set(r->answer, "missing", json_object_new_array());
    EI_DOC_EACH(removal, r->body, "removals") {
        const char *key = ei_doc_text(removal, "");
        if (ei_doc_member(ei_doc_get(r->body, "updates"), key) != NULL)
            return ei_fail(r->e, EI_INVALID, "the property %s is both updated and removed", key);
        ei_doc_append(r->answer, ei_property(properties, key) != NULL ? "removed" : "missing",
                      json_object_new_string(key));
        ei_property_set(r->arena, &properties, key, NULL);
    }
    EI_DOC_MEMBERS(member, r->body, "updates") {
        ei_doc_append(r->answer, "updated", json_object_new_string(member.key));
        ei_property_set(r->arena, &properties, member.key, json_object_get_string(member.val));
    }
    return store(r, EI_STATEMENT_ALTER_DATABASE, properties);
}

int ei_served_drop_namespace(struct ei_served *r) {
    const struct ei_catalog_listing listing = {EI_CATALOG_TABLES, r->name.database};
    struct ei_catalog_page tables;
    if (ei_table_catalog_list(ei_masters_catalog(r->in), listing, &tables, r->e) != 0)
        return -1;
    if (tables.count > 0)
        return ei_fail_as(r->e, EI_EXISTS, EI_CONDITION_NOT_EMPTY,
                          "Namespace %s is not empty: it has %s", r->name.database,
                          tables.items[0]->key);
    return ei_served_run(
        r, &(struct ei_statement){.kind = EI_STATEMENT_DROP_DATABASE, .name = r->name.database});
}

static bool add_table(void *data, const Eider__V1__CatalogEntry *entry) {
    struct ei_served *r = data;
    struct ei_arena a = {0};
    const struct ei_table_definition *d = ei_definition_from_entry(&a, entry);
    if (d->kind <= EI_DEFINITION_MANAGED && d->format != NULL &&
        strcasecmp(d->format, "iceberg") == 0 &&
        (strchr(entry->name, '.') == NULL) == ei_database_is_default(r->name.database)) {
        json_object *identifier = json_object_new_object();
        ei_doc_set(identifier, "namespace", levels_of(r->name.database));
        ei_doc_set_text(identifier, "name", d->name.name);
        ei_doc_append(r->answer, "identifiers", identifier);
    }
    ei_arena_release(&a);
    return true;
}

/* A page of the catalog interface would not tell the formats. */
int ei_served_list_tables(struct ei_served *r) {
    const char *prefix =
        ei_table_name_key(r->arena, (struct ei_table_name){NULL, r->name.database, ""});
    ei_doc_set(r->answer, "identifiers", json_object_new_array());
    ei_catalog_list(r->in->catalog, prefix, true, add_table, r);
    return ei_catalog_failure(r->in->catalog, r->e);
}
