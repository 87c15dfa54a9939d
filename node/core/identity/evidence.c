#include "node/core/identity/evidence.h"

#include "node/base/assertion.h"
#include "node/core/identity/private.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"

#include <string.h>

static int compare_with_self(const struct gs_core *core, const gs_incarnation *incarnation) {
    return core->origins.self != NULL ? memcmp(incarnation, &core->origins.self->incarnation, sizeof *incarnation) : 1;
}

/* The record of an earlier incarnation shows nothing, because another process may have cut that one from the log. */
static bool lacks_batch(const struct gs_core *core, const gs_incarnation *incarnation, uint64_t seq,
                        const gs_hash *hash) {
    const gs_origin origin = gs_origin_derive(&core->config.keys.public_key, incarnation);
    const struct gs_head *last = gs_vector_find(&core->origins.applied, &origin);
    return seq > 0 && compare_with_self(core, incarnation) >= 0 &&
           (last == NULL || last->seq < seq || (last->seq == seq && memcmp(&last->hash, hash, sizeof *hash) != 0));
}

static bool is_noted(const struct gs_core *core, const gs_incarnation *incarnation) {
    return core->incarnation->has_noted && memcmp(&core->incarnation->noted, incarnation, sizeof *incarnation) == 0;
}

const gs_incarnation *gs_evidence_find_loss(const struct gs_core *core) {
    const struct gs_numbered *numbered = &core->config.numbered;
    const struct gs_last_write *last = &core->config.last_write;
    if (lacks_batch(core, &last->incarnation, last->seq, &last->hash)) {
        return &last->incarnation;
    }
    if (!core->config.has_numbered) {
        return NULL;
    }
    /* Another data directory has run on this machine meanwhile, for example to test a backup. */
    const struct gs_displaced *displaced = &numbered->displaced;
    if (displaced->seq > 0 && is_noted(core, &displaced->incarnation) &&
        compare_with_self(core, &displaced->incarnation) == 0) {
        return lacks_batch(core, &displaced->incarnation, displaced->seq, &displaced->hash) ? &displaced->incarnation
                                                                                            : NULL;
    }
    return lacks_batch(core, &numbered->incarnation, numbered->stored.seq, &numbered->stored.hash)
               ? &numbered->incarnation
               : NULL;
}

/* A disk that does not remember beginning the incarnation on this machine may be a clone, and the original may have
 * written more. The same holds if another data directory has served the database since then. */
static bool has_begun_here(const struct gs_core *core) {
    static const gs_instance nameless;
    const struct gs_own_incarnation *own = core->incarnation;
    const struct gs_store_witness *witness = &core->config.witness;
    const bool is_moved = !gs_instance_equal(&own->noted_machine, &nameless) &&
                          !gs_instance_equal(&core->config.machine, &nameless) &&
                          !gs_instance_equal(&own->noted_machine, &core->config.machine);
    const bool is_replaced = witness->state != GS_STORE_WITNESS_NONE && !witness->is_revoked &&
                             witness->directory != core->config.last_write.directory;
    return own->has_noted && compare_with_self(core, &own->noted) == 0 && !is_moved && !is_replaced;
}

/* True if the directory has last served a log that began after this one, and thus is no copy of it. */
static bool has_served_unrelated_log(const struct gs_core *core, const gs_incarnation *lost) {
    const struct gs_last_write *last = &core->config.last_write;
    return last->seq > 0 && memcmp(lost, &last->incarnation, sizeof *lost) == 0 &&
           compare_with_self(core, &last->first) > 0;
}

/* A procedure that shortens the log on purpose also ends the incarnation, and so does a start that has noticed a loss.
 * It removes or replaces the note `self`, or with standbys revokes the witness. */
static bool is_unexpected(const struct gs_core *core, const gs_incarnation *lost) {
    const struct gs_store_witness *witness = &core->config.witness;
    const bool had_standbys = witness->state != GS_STORE_WITNESS_NONE && witness->directory == 0;
    return had_standbys ? !witness->is_revoked && !core->start->is_restored : is_noted(core, lost);
}

enum gs_verdict gs_evidence_weigh(const struct gs_core *core) {
    GS_ASSERT(!core->mode.recovering);
    if (core->origins.self == NULL) {
        return GS_VERDICT_UNPROVEN;
    }
    const struct gs_store_witness *witness = &core->config.witness;
    const bool has_witness = witness->state != GS_STORE_WITNESS_NONE;
    const bool names_self = has_witness && gs_origin_equal(&witness->origin, &core->origins.self->origin);
    const bool database_vouches = names_self && witness->state == GS_STORE_WITNESS_VALID;
    const bool machine_vouches = core->config.has_numbered && gs_numbered_vouches(core, &core->config.numbered);
    const gs_incarnation *lost = gs_evidence_find_loss(core);
    if (lost != NULL && has_served_unrelated_log(core, lost)) {
        return database_vouches ? GS_VERDICT_ASK_ALL : GS_VERDICT_UNPROVEN;
    }
    if (lost != NULL) { /* an intact database has lost nothing, but a copy of it may have continued the incarnation */
        const bool is_intact = database_vouches && compare_with_self(core, lost) != 0;
        return !is_intact && is_unexpected(core, lost) ? GS_VERDICT_WENT_BACK : GS_VERDICT_UNPROVEN;
    }
    if (has_witness && witness->directory == 0) { /* any standby may have continued the incarnation */
        return database_vouches || machine_vouches                          ? GS_VERDICT_COMPLETE
               : names_self && witness->state == GS_STORE_WITNESS_RESTARTED ? GS_VERDICT_CONFIRMABLE
                                                                            : GS_VERDICT_UNPROVEN;
    }
    /* Either source lets the incarnation continue where the other one cannot see it, on another machine or in a copy of
     * the database. One of them alone can therefore be outdated, and the machine's is not trusted for an obvious copy.
     */
    if (database_vouches || (machine_vouches && witness->state != GS_STORE_WITNESS_VOID)) {
        return machine_vouches && (database_vouches || !has_witness) ? GS_VERDICT_COMPLETE : GS_VERDICT_LIKELY;
    }
    return has_begun_here(core) ? GS_VERDICT_ASK_ALL : GS_VERDICT_UNPROVEN;
}
