#include "node/model/fed_commit.h"

#include <stdlib.h>
#include <string.h>

size_t gs_fed_commit_bytes(const struct gs_fed_commit *commit) {
    return sizeof *commit + commit->records.length + commit->priors.length;
}

static struct gs_slice copy_to(uint8_t *place, struct gs_slice bytes) {
    if (bytes.length > 0) {
        memcpy(place, bytes.bytes, bytes.length);
    }
    return gs_slice_make(place, bytes.length);
}

struct gs_fed_commit *gs_fed_commit_copy(const struct gs_fed_commit *commit) {
    struct gs_fed_commit *copy = malloc(gs_fed_commit_bytes(commit));
    uint8_t *bytes = (uint8_t *)(copy + 1);
    *copy = (struct gs_fed_commit){.references = 1,
                                   .position = commit->position,
                                   .count = commit->count,
                                   .records = copy_to(bytes, commit->records),
                                   .priors = copy_to(bytes + commit->records.length, commit->priors),
                                   .lacks_priors = commit->lacks_priors};
    return copy;
}

struct gs_fed_commit *gs_fed_commit_retain(struct gs_fed_commit *commit) {
    commit->references++;
    return commit;
}

void gs_fed_commit_release(struct gs_fed_commit *commit) {
    if (commit != NULL && --commit->references == 0) {
        free(commit);
    }
}
