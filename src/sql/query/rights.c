/* Planning opens files, too. A gateway that is root does that with the rights of who asks: DuckDB
 * has no threads of its own here, so it is enough that the thread of a work lane takes them on. */
#include "sql/query/rights.h"

#include "foundation/base/condition.h"
#include "foundation/base/mem.h"
#include "sql/query/catalog/kinds.h"
#include "sql/query/remote/remote.h"
#include "storage/files/shelf_fill.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LOOKED_AT_MAX 64

/* Where workers have it: beside their directories. One that joined has its own deeper. */
char *ei_rights_accounts(const struct ei_query_host *h) {
    char *table = ei_path_join(h->data_dir, "../accounts"),
         *joined = ei_path_join(h->data_dir, "../../accounts");
    bool deeper = access(table, F_OK) != 0 && access(joined, F_OK) == 0;
    free(deeper ? table : joined);
    return deeper ? joined : table;
}

struct ei_agent_user ei_rights_in_store(const struct ei_prepare_input *in) {
    return (struct ei_agent_user){
        in->user,
        in->who.access == EI_ACCESS_ADMIN &&
            (in->user == NULL || in->who.user == NULL || strcmp(in->user, in->who.user) == 0),
        ei_storage_session(in)};
}

int ei_rights_find(const struct ei_query_host *h, const char *user, struct ei_rights *out,
                   struct ei_error *e) {
    out->others = false;
    if (geteuid() != 0 || user == NULL)
        return 0;
    char *table = ei_rights_accounts(h);
    int rc = ei_account_map(access(table, F_OK) == 0 ? table : NULL, NULL, user, &out->account, e);
    free(table);
    out->others = rc == 0 && out->account.uid != 0;
    return rc;
}

/* What is known of files may come from somebody else's question: may she read the first of them? */
static int check(const struct ei_rights *r, const Eider__V1__Split *files, struct ei_error *e) {
    size_t n = r->others && files != NULL ? EI_MIN(files->n_slices, LOOKED_AT_MAX) : 0;
    for (size_t i = 0; i < n; i++) {
        int fd = open(files->slices[i]->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
        if (fd < 0)
            return ei_fail_errno(e, EI_INPUT_MISSING, errno, "cannot read the file %s",
                                 files->slices[i]->path),
                   ei_error_classify(e, EI_CONDITION_FILE);
        (void)close(fd);
    }
    return 0;
}

struct shelving {
    struct ei_shelf *shelf;
    struct ei_agent_user who;
    const struct ei_rights *rights;
    struct ei_buf paths; /* that are held */
};

/* The store has owners of its own, and the shelf is ours. */
static int shelve(void *data, const char *pattern, const struct ei_find_rules *rules,
                  struct ei_found *out, struct ei_error *e) {
    struct shelving *s = data;
    ei_rights_return(s->rights);
    int rc = ei_shelf_find(s->shelf, s->who, pattern, *rules, out, &s->paths, e);
    ei_rights_take(s->rights);
    return rc;
}

static int fetch(void *data, bool footers, struct ei_error *e) {
    const struct shelving *s = data;
    struct ei_shelf_want *wants = NULL;
    size_t count = 0, capacity = 0;
    for (size_t at = 0; at < s->paths.len; at += strlen(s->paths.data + at) + 1) {
        EI_GROW(wants, count, capacity);
        wants[count++] = (struct ei_shelf_want){
            s->paths.data + at, footers ? EI_SHELF_FOOTER : EI_SHELF_BYTES, .held = true};
    }
    ei_rights_return(s->rights);
    int rc = ei_shelf_fill(s->shelf, s->who, wants, count, e);
    ei_rights_take(s->rights);
    free(wants);
    return rc;
}

static int fetch_head(void *data, const char *path, uint64_t bytes, struct ei_error *e) {
    const struct shelving *s = data;
    struct ei_shelf_want want = {path, EI_SHELF_BYTES, 0, bytes, .held = true};
    ei_rights_return(s->rights);
    int rc = ei_shelf_fill(s->shelf, s->who, &want, 1, e);
    ei_rights_take(s->rights);
    return rc;
}

static void let_go(struct shelving *s) {
    for (size_t at = 0; at < s->paths.len; at += strlen(s->paths.data + at) + 1)
        ei_shelf_let_go(s->shelf, s->paths.data + at);
    ei_buf_release(&s->paths);
}

static void place_splits(struct ei_shelf *shelf, const struct ei_table_facts *facts) {
    for (size_t i = 0; i < facts->split_count; i++) {
        Eider__V1__Split *split = facts->splits[i];
        char *holder =
            split->n_slices > 0 && ei_is_shelved(split->slices[0]->path) && split->host[0] == '\0'
                ? ei_shelf_holder(shelf, split->slices[0]->path, i)
                : NULL;
        if (holder != NULL && split->host != protobuf_c_empty_string)
            free(split->host);
        if (holder != NULL)
            split->host = holder;
    }
}

int ei_rights_load(const struct ei_prepare_input *in, bool hers, duckdb_connection *files,
                   const struct ei_table_call *call, uint32_t slots, struct ei_table_facts **out,
                   struct ei_error *e) {
    const struct ei_query_host *h = in->host;
    uint64_t bytes = h->test.split_bytes;
    const struct ei_table_limits small = {bytes, UINT32_MAX, bytes, UINT32_MAX, EI_TABLE_SETTLE_NS};
    struct ei_rights r;
    slots = EI_MAX(slots, 1u);
    if ((*files == NULL && ei_host_connect(h, files, e) != 0) ||
        ei_rights_find(h, hers ? in->user : NULL, &r, e) != 0)
        return -1;
    struct shelving shelving = {h->shelf, hers ? ei_rights_in_store(in) : EI_AGENT_ITSELF, &r};
    struct ei_table_call whole = *call;
    whole.shelve = h->shelf != NULL ? shelve : NULL;
    whole.fetch = h->shelf != NULL ? fetch : NULL;
    whole.fetch_head = h->shelf != NULL ? fetch_head : NULL;
    whole.surveys = in->surveys;
    whole.shelve_data = &shelving;
    const struct ei_remote_context remote = ei_remote_context_of(in, &r);
    whole.remote = &remote;
    ei_rights_take(&r);
    int rc = bytes == 0
                 ? ei_table_facts_load(*files, &whole, slots, h->memo, out, e)
                 : ei_table_facts_load_limited(*files, &whole, slots, &small, h->memo, out, e);
    if (rc == 0)
        place_splits(h->shelf, *out);
    if (rc == 0 && check(&r, (*out)->whole, e) != 0) {
        ei_table_facts_destroy(*out);
        *out = NULL;
        rc = -1;
    }
    ei_rights_return(&r);
    let_go(&shelving);
    return rc;
}

int ei_rights_describe(const struct ei_prepare_input *in, bool looks, duckdb_connection c,
                       const char *sql, const char *written, bool typeless,
                       struct ei_plan_schema *out, struct ei_error *e) {
    struct ei_rights r = {0};
    if (looks && ei_rights_find(in->host, in->user, &r, e) != 0)
        return -1;
    ei_rights_take(&r);
    int rc = ei_describe(in, c, sql, written, typeless, out, e);
    ei_rights_return(&r);
    return rc;
}
