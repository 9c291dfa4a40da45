/* A worker does not fetch the remote files that the keys of a join exclude. It first runs the task
 * as a probe, without the files of its split. The executor only evaluates TableInput.join_keys, and
 * answers with one `partition_bytes` for each slice, which is 0 if the slice is not needed. The
 * worker drops those slices and all summaries, fetches the rest, and runs the task again. */
#ifndef EIDER_WIRE_PROBE_H
#define EIDER_WIRE_PROBE_H

#include "foundation/model/shelf.h"
#include "foundation/wire/messages.h"

static inline bool ei_split_has_summaries(const Eider__V1__Split *split) {
    return split != NULL && split->n_slices > 0 && split->slices[0]->summary.len > 0;
}

static inline bool ei_task_is_probe(const Eider__V1__StageSpec *spec,
                                    const Eider__V1__Split *split) {
    return spec->command == NULL && ei_split_has_summaries(split) &&
           ei_is_shelved(split->slices[0]->path);
}

#endif
