/* A gateway or worker reads and writes files that lie elsewhere, for people. From any thread. */
#ifndef EIDER_FILES_AGENT_H
#define EIDER_FILES_AGENT_H

#include "storage/files/far.h"

struct ei_agent_user {
    const char *name;
    bool super;       /* in the store */
    uint64_t session; /* as struct ei_far has it */
};
#define EI_AGENT_ITSELF ((struct ei_agent_user){EI_NAMES_ITSELF, true})

struct ei_agent;
struct ei_agent *ei_agent_create(const char *ca_path, const char *accounts); /* both may be NULL */
void ei_agent_destroy(struct ei_agent *a);                                   /* NULL-safe */
/* There is a store, and this master leads. */
void ei_agent_know(struct ei_agent *a, const char *key, const char *master);
bool ei_agent_has_store(struct ei_agent *a);
/* For this thread until it is given back; its connections are kept. Returns rc. */
struct ei_far *ei_agent_take(struct ei_agent *a, struct ei_agent_user who);
int ei_agent_give(struct ei_far *f, int rc);

#endif
