/* The functions through which other folders read and change the state of digest/. They only look up and record, so
 * every layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/base/assertion.h"
#include "node/core/digest/digest.h"
#include "node/core/digest/private.h"
#include "node/core/replica.h"

const struct gs_digest_tree *gs_digest_flushed_tree(const struct gs_core *core) {
    return &core->digest->tree;
}

uint64_t gs_digest_scrub_passes(const struct gs_core *core) {
    return core->digest->scrub_passes;
}

void gs_digest_note_comparisons_served(struct gs_core *core) {
    core->digest->wanted = core->stats.waiting[GS_WAIT_DIGEST] > 0;
}

void gs_digest_note_heads_restored(struct gs_core *core) {
    GS_ASSERT(core->mode.recovering);
    gs_vector_copy(&core->digest->forgot, &core->origins.applied);
}

void gs_digest_note_states_restored(struct gs_core *core) {
    GS_ASSERT(core->mode.recovering);
    core->digest->changes_batch = core->digest->changes_own = core->digest->changes;
}

bool gs_digest_delays_flush(const struct gs_core *core) {
    return core->digest->hurries && core->digest->hurry_kib > 0;
}

uint64_t gs_digest_change_count(const struct gs_core *core) {
    return core->digest->changes;
}
