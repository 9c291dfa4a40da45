/* The catalogue's messages: each becomes a command of the cluster state. */
#include "foundation/base/mem.h"
#include "cluster/master/tables/internal.h"
#include "foundation/os/os.h"
#include "cluster/master/tables/use.h"
#include "foundation/model/shelf.h"

#include <json-c/json.h>

#include <stdlib.h>
#include <string.h>

/* ---- tables that executors keep in memory (CACHE TABLE): workers are told which ---- */

/* CACHE TABLE has put "cached" among what is known of the table. */
static bool is_cached(const struct ei_state_table *t) {
    if (t == NULL || strstr(t->stats, "\"cached\"") == NULL)
        return false;
    struct json_object *stats = json_tokener_parse(t->stats), *flag = NULL;
    bool cached =
        json_object_object_get_ex(stats, "cached", &flag) && json_object_get_boolean(flag);
    json_object_put(stats);
    return cached;
}

static void send_cached(const struct ei_peer *p, char **names, size_t n) {
    Eider__V1__KeepCached m = EIDER__V1__KEEP_CACHED__INIT;
    m.tables = names;
    m.n_tables = n;
    if (p->role == EI_ROLE_WORKER && p->link != NULL)
        ei_conn_send(p->link->conn, &m.base);
}

/* One worker, or with NULL all. */
static void tell_cached(struct ei_master *m, const struct ei_peer *only) {
    char **names = ei_calloc(m->state.table_count + 1, sizeof *names);
    size_t n = 0;
    for (size_t i = 0; i < m->state.table_count; i++)
        if (is_cached(&m->state.tables[i]))
            names[n++] = m->state.tables[i].name;
    for (size_t i = 0; only == NULL && i < ei_nodes_count(m); i++)
        send_cached(ei_node_at(m, i), names, n);
    if (only != NULL)
        send_cached(only, names, n);
    free(names);
}

/* ---- changes ---- */

static void commit(struct ei_session *l, const struct ei_message *msg,
                   const struct ei_state_command *c) {
    struct ei_master *m = l->master;
    struct ei_error e = {0};
    const struct ei_state_table *before = ei_state_find(&m->state, c->name);
    bool cached = is_cached(before);
    if (before != NULL && c->type == EI_STATE_TABLE_CREATE)
        ei_table_versions_keep(m, before);
    (void)ei_journal_commit(m->journal, &m->state, c, &e);
    if (e.code == EI_OK && cached != is_cached(ei_state_find(&m->state, c->name)))
        tell_cached(m, NULL);
    ei_session_reply(l, msg, &e);
}

/* INSERT leaves the time of creation, and ANALYZE and CACHE the rows. */
static int may_create(const struct ei_master *m, const struct ei_asker *who,
                      const struct ei_state_command *c, struct ei_error *e) {
    const struct ei_state_table *there = c->name != NULL ? ei_state_find(&m->state, c->name) : NULL;
    struct ei_thing what = {EI_THING_TABLE, c->name != NULL ? c->name : "", NULL};
    enum ei_action action = EI_MAY_CHANGE;
    if (there != NULL && strcmp(there->sql, c->sql != NULL ? c->sql : "") == 0)
        action = EI_MAY_SELECT;
    else if (there != NULL && there->created_ms == c->created_ms)
        action = EI_MAY_INSERT;
    return ei_may(m, who, &what, action, e);
}

static void create(struct ei_session *l, const struct ei_message *msg,
                   const struct ei_state_command *c, const struct ei_asker *who, bool allowed) {
    struct ei_master *m = l->master;
    bool there = c->name != NULL && ei_state_find(&m->state, c->name) != NULL;
    struct ei_error e = {0};
    if ((!allowed && may_create(m, who, c, &e) != 0) || ei_disk_may_keep(m, who, c, &e) != 0) {
        ei_session_reply(l, msg, &e);
        return;
    }
    commit(l, msg, c);
    if (!there && c->name != NULL && ei_state_find(&m->state, c->name) != NULL &&
        who->user[0] != '\0')
        (void)ei_rights_own(m, EI_THING_TABLE, c->name, who->user, "", NULL);
}

/* The privileges go first, so that the table is never without them. */
static void rename_table(struct ei_session *l, const struct ei_message *msg,
                         const Eider__V1__CatalogCreate *c, const struct ei_asker *who) {
    struct ei_master *m = l->master;
    const struct ei_state_command command = {.type = EI_STATE_TABLE_RENAME,
                                             .name = c->old_name,
                                             .sql = c->entry->name,
                                             .expected_revision = c->expected_revision};
    struct ei_thing to = {EI_THING_TABLE, command.sql, NULL};
    struct ei_error e = {0};
    if (ei_may(m, who, &to, EI_MAY_CHANGE, &e) != 0 ||
        ei_state_check(&m->state, &command, &e) < 0 ||
        ei_rights_copy(m, EI_THING_TABLE, command.name, command.sql, &e) != 0) {
        ei_session_reply(l, msg, &e);
        return;
    }
    commit(l, msg, &command);
    ei_rights_forget(m, EI_THING_TABLE,
                     ei_state_find(&m->state, command.name) == NULL ? command.name : command.sql);
}

static void on_create(struct ei_session *l, const struct ei_message *msg) {
    const Eider__V1__CatalogCreate *c = (const Eider__V1__CatalogCreate *)msg->body;
    struct ei_state_command command = {.type = EI_STATE_TABLE_CREATE,
                                       .or_replace = c->or_replace,
                                       .if_not_exists = c->if_not_exists,
                                       .expected_revision = c->expected_revision};
    if (c->entry != NULL) {
        command.name = c->entry->name;
        command.sql = c->entry->sql;
        command.comment = c->entry->comment;
        command.stats = c->entry->stats;
        command.bytes = c->entry->definition.data;
        command.bytes_len = c->entry->definition.len;
        command.table_kind =
            (enum ei_table_kind)EI_MIN((unsigned)c->entry->kind, (unsigned)EI_TABLE_KIND_COUNT - 1);
        command.created_ms = c->expected_revision != 0 ? c->entry->created_ms : ei_unix_ms();
    }
    const struct ei_job *job = c->job != 0 ? ei_job_find(l->master, c->job) : NULL;
    if (c->job != 0 && (job == NULL || ei_job_finished(job))) {
        struct ei_error e;
        (void)ei_fail(&e, EI_CANCELLED, "job %llu is over: another gateway has finished it",
                      (unsigned long long)c->job);
        ei_session_reply(l, msg, &e);
        return;
    }
    struct ei_asker who = ei_asker_read(c->asker);
    if (job != NULL) /* she asked for it when she submitted the job */
        who.user = job->user;
    bool renames = c->old_name[0] != '\0' && c->entry != NULL;
    struct ei_thing what = {EI_THING_TABLE, renames ? c->old_name : command.name, NULL};
    struct ei_error refused = {0};
    if ((c->alters || renames) && what.name != NULL &&
        ei_may(l->master, &who, &what, EI_MAY_CHANGE, &refused) != 0)
        ei_session_reply(l, msg, &refused);
    else if (renames)
        rename_table(l, msg, c, &who);
    else
        create(l, msg, &command, &who, c->alters);
}

static void on_drop(struct ei_session *l, const struct ei_message *msg) {
    const Eider__V1__CatalogDrop *d = (const Eider__V1__CatalogDrop *)msg->body;
    struct ei_state_command command = {.type = EI_STATE_TABLE_DROP,
                                       .name = d->name,
                                       .if_exists = d->if_exists,
                                       .expected_revision = d->expected_revision};
    struct ei_asker who = ei_asker_read(d->asker);
    struct ei_thing what = {EI_THING_TABLE, d->name, NULL};
    struct ei_error e = {0};
    if (ei_may(l->master, &who, &what, EI_MAY_CHANGE, &e) != 0) {
        ei_session_reply(l, msg, &e);
        return;
    }
    commit(l, msg, &command);
    if (ei_state_find(&l->master->state, d->name) == NULL)
        ei_rights_forget(l->master, EI_THING_TABLE, d->name);
}

/* ---- directories that are to go: of tables that were dropped, of files that were written ---- */

static void add_reads(struct ei_path_uses *u, Eider__V1__Split *const *splits, size_t count) {
    for (size_t k = 0; k < count; k++) {
        for (size_t i = 0; i < splits[k]->n_slices; i++) {
            char *path = ei_strdup(ei_unshelved(splits[k]->slices[i]->path)), *slash;
            while (ei_map_put(&u->read, path, u) == NULL && (slash = strrchr(path, '/')) != NULL)
                *slash = '\0';
            free(path);
        }
    }
}

/* Also a job that has ended reads, as long as its result may have to be made again. */
static void add_uses(struct ei_path_uses *u, struct ei_job *job) {
    if (job->staging != NULL)
        (void)ei_map_put(&u->staging, job->staging, job);
    if (job->spec == NULL || (job->detached && ei_job_finished(job)))
        return;
    for (size_t i = 0; i < job->spec->n_stages; i++) {
        const Eider__V1__StageSpec *s = job->spec->stages[i];
        if (s->files != NULL && ei_is_far(s->files->directory))
            (void)ei_map_put(&u->written, s->files->directory, u);
        add_reads(u, s->splits, s->n_splits);
        add_reads(u, s->whole_splits, s->n_whole_splits);
    }
}

bool ei_path_is_used(struct ei_path_uses *u, const char *path, bool *over) {
    const struct ei_master *m = u->master;
    for (size_t i = 0; !u->indexed && i < ei_jobs_count(m); i++)
        add_uses(u, ei_job_at(m, i));
    u->indexed = true;
    const struct ei_job *writer = ei_map_get(&u->staging, path);
    /* Until its end is in the log another leader may have it done again. */
    *over = writer != NULL && ei_job_finished(writer) &&
            ei_state_job(ei_journal_committed(m->journal), writer->id) == NULL;
    return (writer != NULL && !*over) || ei_map_get(&u->read, path) != NULL ||
           ei_map_get(&u->written, path) != NULL;
}

void ei_path_uses_release(struct ei_path_uses *u) {
    ei_map_release(&u->read);
    ei_map_release(&u->written);
    ei_map_release(&u->staging);
}

int64_t ei_last_backup_ms(const struct ei_master *m) {
    const struct ei_state_setting *last =
        ei_state_setting(&m->state, EI_STATE_CHOICE, EI_CHOICE_LAST_BACKUP);
    return last != NULL ? strtoll(last->text[EI_CHOICE_VALUE], NULL, 10) : 0;
}

static void on_paths_in_use(struct ei_session *l, const struct ei_message *msg) {
    const Eider__V1__PathsInUse *m = (const Eider__V1__PathsInUse *)msg->body;
    struct ei_path_uses uses = {l->master};
    Eider__V1__PathsInUseReply reply = EIDER__V1__PATHS_IN_USE_REPLY__INIT;
    reply.backup_ms = ei_last_backup_ms(l->master);
    reply.n_used = m->n_paths;
    reply.used = ei_calloc(m->n_paths, sizeof *reply.used);
    reply.n_over = m->n_paths;
    reply.over = ei_calloc(m->n_paths, sizeof *reply.over);
    for (size_t i = 0; i < m->n_paths; i++) {
        bool over = false;
        reply.used[i] = ei_path_is_used(&uses, m->paths[i], &over);
        reply.over[i] = over;
    }
    ei_conn_reply(l->conn, msg->request, &reply.base);
    ei_path_uses_release(&uses);
    free(reply.used);
    free(reply.over);
}

/* ---- the part ---- */

static void rest_tables(struct ei_http_request *r, void *data) {
    const struct ei_master *m = data;
    struct ei_asker who = ei_asker_of(r);
    struct ei_json j = {0};
    ei_json_open(&j, NULL, '{');
    ei_json_uint(&j, "version", m->state.version);
    ei_json_open(&j, "tables", '[');
    for (size_t i = 0; i < m->state.table_count; i++) {
        const struct ei_state_table *t = &m->state.tables[i];
        if (t->kind > EI_TABLE_VIEW ||
            ei_may(m, &who, &(struct ei_thing){EI_THING_TABLE, t->name, NULL}, EI_MAY_READ, NULL))
            continue;
        ei_json_open(&j, NULL, '{');
        ei_json_text(&j, "name", t->name);
        ei_json_text(&j, "sql", t->sql);
        ei_json_text(&j, "comment", t->comment);
        ei_json_text(&j, "kind", ei_table_kind_name(t->kind));
        ei_json_uint(&j, "revision", t->revision);
        ei_json_text(&j, "stats", t->stats);
        ei_json_int(&j, "created_ms", t->created_ms);
        ei_json_close(&j, '}');
    }
    ei_json_close(&j, ']');
    ei_json_close(&j, '}');
    ei_rest_json(r, &j);
}

static const struct ei_http_route table[] = {
    {"GET", "/v1/tables", EI_ACCESS_READ, 0, rest_tables, "Lists the tables in the catalog."},
};

static const struct ei_master_message messages[] = {
    {EI_MSG_CATALOG_CREATE, on_create},       {EI_MSG_CATALOG_DROP, on_drop},
    {EI_MSG_CATALOG_LIST, ei_tables_on_list}, {EI_MSG_TABLE_TURN, ei_table_turns_on_request},
    {EI_MSG_PATHS_IN_USE, on_paths_in_use},
};

static void peer_up(struct ei_session *l, const Eider__V1__Register *r) {
    (void)r;
    tell_cached(l->master, l->peer);
}

static void open_part(struct ei_master *m) {
    m->tables = ei_calloc(1, sizeof *m->tables);
    ei_table_versions_open(m);
}

static void release_part(struct ei_master *m) {
    ei_table_versions_release(m);
    free(m->tables);
    m->tables = NULL;
}

const struct ei_part ei_part_tables = {.routes = table,
                                       .route_count = EI_ARRAY_LEN(table),
                                       .messages = messages,
                                       .message_count = EI_ARRAY_LEN(messages),
                                       .open = open_part,
                                       .lead = ei_table_versions_clear,
                                       .release = release_part,
                                       .session_closed = ei_table_turns_on_closed,
                                       .peer_up = peer_up};
