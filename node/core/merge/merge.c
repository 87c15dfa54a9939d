#include "node/core/merge/merge.h"

#include "node/base/assertion.h"
#include "node/core/closing/lease.h"
#include "node/core/closing/suspension.h"
#include "node/core/cold/backpressure.h"
#include "node/core/cold/cold.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/forks/fork_import.h"
#include "node/core/identity/catch_up.h"
#include "node/core/identity/incarnation.h"
#include "node/core/merge/merge_plan.h"
#include "node/core/merge/private.h"
#include "node/core/origins/merged.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/clocks.h"
#include "node/core/receive/ack.h"
#include "node/core/receive/apply.h"
#include "node/core/replica.h"
#include "node/core/state/expiry.h"
#include "node/core/write/writers.h"

enum {
    POLL_MS = 5,
    IDLE_POLL_MS = 100,
    UNREACHABLE_MS = 5000, /* after so long without its peers, an attempt ends */
    PATIENCE_MS = 60000,   /* for peers that respond, but do not acknowledge */
    BACKOFF_MAX = 10,      /* doublings of the pause after such an attempt */
    KEY_WAIT_MS = 1000,
    KEY_WAITS_MAX = 60, /* the region is not ready meanwhile */
    COMMIT_BYTES = 256 * 1024
};

static bool responds(const struct gs_core *core, const gs_public_key *key) {
    return gs_peer_lease_responds(core, key);
}

static bool has_acknowledged(const struct gs_core *core, const gs_public_key *key) {
    bool has = false;
    for (uint32_t i = 0; !has && i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        has = memcmp(&origin->key, key, sizeof *key) == 0 &&
              gs_vector_seq(&origin->witnessed, &core->origins.self->origin) > 0;
    }
    return has;
}

/* True if `holds` is true of the members that may decide retries for this region (closing/failover.h). That is the
 * driver of its suspension, or any member once the driver's key has ended. If the log shows no suspension, one member
 * suffices, because its acknowledgment brings the hold, or precedes its confirmation. */
static bool ask_deciders(const struct gs_core *core, bool (*holds)(const struct gs_core *, const gs_public_key *)) {
    const struct gs_origin_state *driver = gs_suspension_find_own_driver(core);
    bool any = false;
    bool all = true;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *member = &core->config.trust->entries[i];
        if (gs_stable_counts(core, member)) {
            const bool is_true = holds(core, &member->key);
            if (driver != NULL && memcmp(&driver->key, &member->key, sizeof member->key) == 0) {
                return is_true;
            }
            any = any || is_true;
            all = all && is_true;
        }
    }
    return all || (any && driver == NULL);
}

static bool has_unstored_events(const struct gs_core *core) {
    return core->log.writer.count > 0 || core->log.open.own_count > 0 || core->log.flight.own_count > 0;
}

static void discard_plan(struct gs_core *core) {
    struct gs_merge *merge = core->merge;
    gs_merge_plan_close(core);
    gs_buffer_close(&merge->batches);
    merge->applied_bytes = 0;
    merge->is_acknowledged = false;
}

/* An origin whose declared copies are incomplete must write nothing else. Returns 0 or a failure of the core. */
static int end_incomplete_origin(struct gs_core *core) {
    struct gs_arena arena = {0};
    struct gs_merged_runs runs;
    gs_merged_read(core, &core->origins.self->origin, &arena, &runs);
    const struct gs_merged_run *last = runs.count > 0 ? &runs.items[runs.count - 1] : NULL;
    const bool is_incomplete = last != NULL && runs.applied_seq + 1 < last->copy_seq + last->count;
    gs_arena_close(&arena);
    return is_incomplete && !core->mode.retired ? gs_core_reincarnate(core) : 0;
}

static int begin(struct gs_core *core) {
    struct gs_merge *merge = core->merge;
    int error = end_incomplete_origin(core);
    error = error != 0 ? error : gs_merge_plan_begin(core, merge->only_lists || core->mode.retired);
    if (error == GS_EBUSY || (error == 0 && gs_merge_plan_writes(core) && !ask_deciders(core, responds))) {
        discard_plan(core);
        merge->is_paused = error == GS_EBUSY;
        merge->next_mono_ms = core->mono_ms + (merge->is_paused ? UNREACHABLE_MS : IDLE_POLL_MS);
        error = 0;
    } else if (error == 0 && gs_merge_plan_writes(core)) {
        error = gs_vector_seq(&core->origins.applied, &core->origins.self->origin) > 0 ? gs_core_reincarnate(core) : 0;
        error = error != 0 ? error : gs_merge_plan_announce(core, &merge->batches);
    } else {
        merge->is_acknowledged = true;
    }
    merge->origin = core->origins.self->origin;
    return error;
}

/* Returns 0, GS_EGAP while states are loaded, or the reason why peers would reject the batch. */
static int apply(struct gs_core *core, struct gs_slice bytes) {
    struct gs_arena arena = {0};
    struct gs_batch_head head;
    struct gs_event *events = NULL;
    int error = gs_backpressure_defers(core) ? GS_EGAP : gs_import_decode(bytes, &arena, &head, &events);
    if (error == 0 && !gs_cold_has_events(core, events, head.count)) {
        error = GS_EGAP;
    }
    error = error != 0 ? error : gs_events_check(core, core->origins.self, &head, events);
    if (error == 0 && (gs_events_apply(core, &head, events) != 0 || gs_group_add_signed(core, &head, bytes) != 0)) {
        error = GS_ENOMEM;
    }
    gs_arena_close(&arena);
    return error;
}

static int apply_some(struct gs_core *core) {
    struct gs_merge *merge = core->merge;
    int error = 0;
    while (error == 0 && merge->applied_bytes < merge->batches.length && core->log.open.records.length < COMMIT_BYTES) {
        const uint8_t *start = merge->batches.bytes + merge->applied_bytes;
        struct gs_reader reader;
        struct gs_record record;
        gs_reader_init(&reader, start, merge->batches.length - merge->applied_bytes);
        error = gs_record_read(&reader, &record);
        error = error != 0 ? error : apply(core, gs_slice_make(start, (size_t)(reader.at - start)));
        merge->applied_bytes += error == 0 ? (size_t)(reader.at - start) : 0;
    }
    if (merge->applied_bytes == merge->batches.length) {
        merge->applied_bytes = merge->batches.length = 0;
    }
    return error == GS_EGAP ? 0 : error;
}

static void finish(struct gs_core *core) {
    GS_ASSERT(core->merge->batches.length == 0 && !has_unstored_events(core));
    discard_plan(core);
    *core->merge = (struct gs_merge){0};
    gs_ack_schedule(core, 0);
    gs_expiry_list_review(core);
    gs_import_settle_merged(core);
}

/* Takes the next step of an attempt. After an error that is not fatal, the remaining events are only listed. */
static int advance(struct gs_core *core) {
    struct gs_merge *merge = core->merge;
    if (merge->plan == NULL) {
        return has_unstored_events(core) ? 0 : begin(core);
    }
    if (merge->batches.length > 0) {
        return apply_some(core);
    }
    merge->is_acknowledged = merge->is_acknowledged || ask_deciders(core, has_acknowledged);
    if (!merge->is_acknowledged && merge->failures == 0 && !has_unstored_events(core) &&
        gs_clocks_life_is_ahead(core)) { /* Peers quarantine a declaration that was written under a wrong clock. */
        merge->failures++;
        discard_plan(core);
        return gs_core_reincarnate(core);
    }
    const int error =
        merge->is_acknowledged ? gs_merge_plan_next(core, merge->key_waits < KEY_WAITS_MAX, &merge->batches) : 0;
    if (error == GS_EBUSY) { /* The attempt stays open, because validators would pass its events during a pause. */
        merge->key_waits++;
        merge->next_mono_ms = core->mono_ms + KEY_WAIT_MS;
        return 0;
    }
    if (error != GS_ENOTFOUND) {
        return error;
    }
    if (!has_unstored_events(core)) {
        finish(core);
    }
    return 0;
}

/* Lets the region accept writes while it is cut off again. */
static int end_if_overdue(struct gs_core *core) {
    struct gs_merge *merge = core->merge;
    const bool is_reachable = ask_deciders(core, responds);
    merge->reached_mono_ms = is_reachable ? core->mono_ms : merge->reached_mono_ms;
    if (merge->is_acknowledged || has_unstored_events(core) ||
        (core->mono_ms - merge->reached_mono_ms < UNREACHABLE_MS &&
         core->mono_ms - merge->began_mono_ms < PATIENCE_MS)) {
        return 0;
    }
    discard_plan(core);
    merge->is_paused = true;
    merge->next_mono_ms = core->mono_ms + (is_reachable ? (uint64_t)PATIENCE_MS << merge->failures : 0);
    merge->failures += is_reachable && merge->failures < BACKOFF_MAX;
    return end_incomplete_origin(core);
}

int gs_merge_tick(struct gs_core *core, struct gs_update *update) {
    struct gs_merge *merge = core->merge;
    (void)update;
    if (!merge->is_pending || core->mono_ms < merge->next_mono_ms) {
        return 0;
    }
    const unsigned obstacles = gs_writer_obstacles(core, GS_WRITER_MERGE);
    const bool is_fetching = (obstacles & (GS_OBSTACLE_STARTING | GS_OBSTACLE_LEFT_BEHIND | GS_OBSTACLE_FAILED)) != 0 ||
                             (core->mode.catching_up && !gs_catch_up_is_importing(core));
    const bool may_write = obstacles == 0 && !gs_fork_must_discard(core) && !gs_decisions_pending(core);
    if (merge->is_paused && !(may_write && (core->mode.retired || ask_deciders(core, responds)))) {
        return 0;
    }
    if (merge->is_paused || is_fetching || merge->began_mono_ms == 0) {
        merge->began_mono_ms = merge->reached_mono_ms = core->mono_ms;
        merge->is_paused = false;
    }
    if (merge->plan != NULL && (!gs_origin_equal(&merge->origin, &core->origins.self->origin) ||
                                (core->mode.retired && gs_merge_plan_writes(core)))) {
        discard_plan(core);
    }
    if (is_fetching || (obstacles & GS_OBSTACLE_ENDING) != 0) {
        return 0;
    }
    const int error = may_write ? advance(core) : 0;
    if (error != 0 && error != GS_ENOMEM && !merge->only_lists) {
        discard_plan(core);
        merge->only_lists = true;
        return 0;
    }
    const int failed = error == 0 && merge->is_pending ? end_if_overdue(core) : error;
    return failed != 0 ? failed : gs_expiry_declare_merge(core);
}

uint64_t gs_merge_deadline(const struct gs_core *core) {
    const struct gs_merge *merge = core->merge;
    const bool is_active = merge->plan != NULL || (!merge->is_paused && gs_catch_up_is_importing(core));
    return !merge->is_pending ? UINT64_MAX : core->mono_ms + (is_active ? POLL_MS : IDLE_POLL_MS);
}

void gs_merge_close(struct gs_core *core) {
    gs_merge_plan_close(core);
    gs_buffer_close(&core->merge->batches);
    gs_table_close(&core->lost_marks->table);
    gs_arena_close(&core->lost_marks->arena);
}
