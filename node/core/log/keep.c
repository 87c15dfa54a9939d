/* The core's side of keep.h: which aggregates are ahead of their kept state, and what goes into the next keep. */
#include "node/model/keep.h"
#include "node/base/assertion.h"
#include "node/core/cold/cold.h"
#include "node/core/cold/redo.h"
#include "node/core/digest/digest.h"
#include "node/core/home/home.h"
#include "node/core/home/loans.h"
#include "node/core/index/stored.h"
#include "node/core/log/base.h"
#include "node/core/log/checkpoint.h"
#include "node/core/log/group.h"
#include "node/core/log/keeping.h"
#include "node/core/log/private.h"
#include "node/core/receive/vouch.h"
#include "node/core/replica.h"
#include "node/core/state/erasure.h"
#include "node/core/state/foreign_erasure.h"
#include "node/core/state/idempotency.h"

#include <globalstate/parts.h>

#include <stdlib.h>
#include <string.h>

enum {
    RETRY_MS = 1000,       /* after a keep that failed */
    PRESSED = 5,           /* so many times as often where there is no room in memory */
    FULL_SPEED = 10,       /* checkpoints that reach bytes_at_once are so many times as frequent */
    NEIGHBOR_BYTES = 8192, /* the state of an aggregate that takes more memory shares no database page with others */
    NEIGHBOR_DENSITY = 64, /* with more aggregates than this for each pending change, few pages are shared */
    NEIGHBOR_AGE = 16,     /* a neighbor's first pending change is at least this fraction as old as the due cell's */
    NEIGHBOR_SPEED = 2     /* checkpoints that consist mostly of neighbors are so many times as frequent */
};

/* A checkpoint has a large fixed cost, so it also takes the states that would be due within this time. */
enum { AHEAD_MS = 2000 };

enum { PACED_RATE = 500 }; /* changes per second; see speed_of_full */

enum { FIXED_BYTES_PER_SCALE = 12 * 1024, SCALE_MAX = 8 }; /* see scale_of */

enum { RECOVERY_BYTES = 1024 * 1024 /* of states in one transaction, while no request can be delayed */ };

void gs_keep_policy_fill(struct gs_keep_policy *policy) {
    policy->spacing = policy->spacing != 0 ? policy->spacing : GS_KEEP_SPACING;
    uint64_t busy_events = policy->behind_events != 0 ? policy->behind_events : GS_KEEP_BUSY_EVENTS;
    policy->busy_events = policy->busy_events != 0 ? policy->busy_events : busy_events;
    policy->behind_events = policy->behind_events != 0 ? policy->behind_events : GS_KEEP_BEHIND_EVENTS;
    policy->behind_ms = policy->behind_ms != 0 ? policy->behind_ms : GS_KEEP_BEHIND_MS;
    policy->interval_ms = policy->interval_ms != 0 ? policy->interval_ms : GS_KEEP_INTERVAL_MS;
}

static void measure_rate(struct gs_core *core) {
    struct gs_keeping *keep = core->keep;
    uint64_t elapsed_ms = core->mono_ms - keep->window_mono_ms;
    if (elapsed_ms >= 1000) {
        bool is_first = keep->window_mono_ms == 0; /* its changes are those of the recovery */
        keep->rate = is_first ? 0 : (keep->changes - keep->window_changes) * 1000 / elapsed_ms;
        keep->window_mono_ms = core->mono_ms;
        keep->window_changes = keep->changes;
    }
}

/* How many changes a start may have to replay. A takeover is a start, so that bound is not stretched for standbys. */
static uint64_t behind_max(const struct gs_core *core, const struct gs_cell *first) {
    const uint64_t slack = gs_keep_slack(core);
    const uint64_t usual =
        core->config.keep.behind_events * (core->config.has_standbys ? 1 : gs_keep_stretch(core, first));
    return slack > usual ? slack : usual;
}

static uint64_t behind_max_ms(const struct gs_core *core, const struct gs_cell *first) {
    return core->config.keep.behind_ms * gs_keep_stretch(core, first);
}

/* Every checkpoint repeats the dependency histories of all origins, which reach 80 KB each. Checkpoints are therefore
 * so many times as large and as rare, which bounds the share of those repeated bytes. */
static uint32_t scale_of(const struct gs_core *core) {
    const size_t scale = core->keep->fixed_bytes / FIXED_BYTES_PER_SCALE;
    return scale < 1 ? 1 : scale < SCALE_MAX ? (uint32_t)scale : SCALE_MAX;
}

static size_t bytes_at_once(const struct gs_core *core) {
    return (size_t)GS_KEEP_BYTES_MAX * scale_of(core);
}

static void unlink_cell(struct gs_core *core, struct gs_cell *cell) {
    if (!cell->behind) {
        return;
    }
    *(cell->warm->behind_older != NULL ? &cell->warm->behind_older->warm->behind_newer : &core->keep->behind_oldest) =
        cell->warm->behind_newer;
    *(cell->warm->behind_newer != NULL ? &cell->warm->behind_newer->warm->behind_older : &core->keep->behind_newest) =
        cell->warm->behind_older;
    cell->behind = false;
    core->keep->behind_count--;
}

/* Would looking back from here take long? */
static bool is_far(const struct gs_core *core, const struct gs_cell *cell) {
    uint64_t events = cell->version - cell->warm->kept_version;
    return (events >= core->config.keep.spacing && events * GS_KEEP_BYTES_AN_EVENT >= cell->warm->kept_bytes) ||
           events >= GS_KEEP_SPACING_MAX;
}

/* Large ones are kept rarely. Where there is no room in memory each has a turn of its own: one that goes on to change
 * would not leave, however often it were kept. */
static bool waits(const struct gs_core *core, const struct gs_cell *cell) {
    uint64_t own_ms = cell->warm->behind_mono_ms + gs_aggregate_bytes(cell->aggregate) / GS_LARGE_BYTES_A_MS / PRESSED;
    bool is_sooner = gs_cold_is_under_pressure(core) && own_ms < core->keep->next_large_mono_ms;
    return gs_cell_waits(core, cell, is_sooner ? own_ms : core->keep->next_large_mono_ms);
}

/* The first of those that are behind and do not wait. */
static struct gs_cell *first_behind(const struct gs_core *core) {
    struct gs_cell *cell = core->keep->behind_oldest;
    while (cell != NULL && waits(core, cell)) {
        cell = cell->warm->behind_newer;
    }
    return cell;
}

/* True if a state is due, or will be due by its age within `ahead_ms`. */
static bool is_late(const struct gs_core *core, uint64_t ahead_ms) {
    const struct gs_cell *first = first_behind(core);
    return first != NULL &&
           (gs_cold_is_under_pressure(core) || first->warm->behind_changes < core->keep->flush_changes ||
            core->keep->changes - first->warm->behind_changes >= behind_max(core, first) ||
            core->mono_ms + ahead_ms - first->warm->behind_mono_ms >= behind_max_ms(core, first));
}

/* How many states go into the next keep. */
static uint32_t states_at_once(const struct gs_core *core) {
    const struct gs_cell *first = first_behind(core);
    uint64_t count =
        first != NULL ? GS_KEEP_STATES * (core->keep->changes - first->warm->behind_changes) / behind_max(core, first)
                      : 0;
    return count < GS_KEEP_STATES ? GS_KEEP_STATES : count < GS_KEEP_STATES_MAX ? (uint32_t)count : GS_KEEP_STATES_MAX;
}

/* If the keep fails, the cell is behind again, as far as it was. */
static void note_undo(struct gs_core *core, struct gs_cell *cell) {
    struct gs_keep_undo *undo = &core->keep->undo;
    uint64_t position = cell->behind ? cell->warm->behind_position : core->log.position;
    undo->position = undo->count == 0 || position < undo->position ? position : undo->position;
    undo->cells[undo->count++] = cell;
}

static void name_state(struct gs_keep *keep, const struct gs_cell *cell, uint64_t position,
                       struct gs_keep_state *state) {
    *state = (struct gs_keep_state){
        .type = gs_slice_make(gs_arena_copy(&keep->arena, gs_cell_type(cell).bytes, gs_cell_type(cell).length),
                              gs_cell_type(cell).length),
        .id = gs_slice_make(gs_arena_copy(&keep->arena, gs_cell_id(cell).bytes, gs_cell_id(cell).length),
                            gs_cell_id(cell).length),
        .version = cell->version,
        .position = position,
        .updated = cell->updated,
    };
}

static void add_state(struct gs_core *core, struct gs_keep *keep, struct gs_cell *cell, size_t *bytes) {
    struct gs_keep_state *state = &keep->states[keep->count];
    name_state(keep, cell, core->log.position, state);
    keep->count++;
    state->keeps_previous = cell->kept_position > 0 && cell->kept_position <= core->keep->pinned_position &&
                            core->keep->pinned_position < state->position;
    state->keeps_previous = state->keeps_previous || cell->erased || gs_rewinding_pins(core, cell);
    /* The last size saves growing the buffer step by step. */
    (void)gs_buffer_reserve(&state->state, cell->warm->kept_bytes + cell->warm->kept_bytes / 16);
    state->state.length = 0;
    (void)gs_cell_refresh(core, cell, SIZE_MAX, &(size_t){0});
    gs_aggregate_encode_parts(cell->aggregate, &state->state);
    *bytes += state->state.length;
    if (cell->kept_position > 0) {
        core->keep->sum_change -=
            gs_manifest_term(state->type, state->id, cell->warm->kept_version, cell->kept_position);
    }
    core->keep->sum_change += gs_manifest_term(state->type, state->id, state->version, state->position);
    cell->warm->kept_version = cell->version;
    cell->kept_position = core->log.position;
    cell->warm->kept_in = gs_cold_next_checkpoint(core);
    note_undo(core, cell);
    cell->warm->kept_bytes = (uint32_t)state->state.length;
    if (state->state.length < GS_KEEP_LARGE && gs_cold_needs_hashes(core)) {
        gs_keep_state_hash(state);
    }
    memcpy(cell->kept_hash, state->hash, sizeof cell->kept_hash);
    unlink_cell(core, cell);
    if (!gs_aggregate_has_parts(cell->aggregate)) {
        gs_cell_looked(core, cell, &core->keep->next_large_mono_ms);
    } else if (gs_aggregate_bytes(cell->aggregate) >= GS_LARGE_BYTES) { /* its bytes were only copied */
        core->keep->next_large_mono_ms = core->mono_ms + state->state.length / GS_LARGE_BYTES_A_MS;
    }
    gs_cold_mark(core, cell, &state->marks);
    gs_stored_values_encode(core, cell, &keep->arena, &state->marks.indexed);
    struct gs_slice type;
    if (gs_home_names(gs_cell_type(cell), &type) && gs_loan_lender(core, type, gs_cell_id(cell)) != NULL) {
        state->marks.known = false; /* only the state of a home record shows its loan, so a start must read it */
    }
}

/* How many changes the core has applied since the cell's first change that is in no checkpoint. */
static uint64_t age_of(const struct gs_core *core, const struct gs_cell *cell) {
    return core->keep->changes - cell->warm->behind_changes;
}

/* Adds the changed aggregates whose names are in the same block of the order as the cell's, even if they are not due.
 * The store sorts states by name, so they share pages, and writing a page costs more than writing a state. Young
 * neighbors are skipped, so that a block that does not fit into one checkpoint is continued instead of repeated. */
static void add_neighbors(struct gs_core *core, struct gs_keep *keep, const struct gs_cell *cell, uint32_t most,
                          size_t *bytes) {
    const struct gs_order *order = &core->cells.listed;
    const uint64_t age = age_of(core, cell);
    /* Under memory pressure, the oldest changes come first, because their states are the next to be evicted. */
    if (!cell->listed || gs_cold_is_under_pressure(core) || age < order->count / NEIGHBOR_DENSITY ||
        gs_aggregate_bytes(cell->aggregate) >= NEIGHBOR_BYTES) {
        return;
    }
    struct gs_order_place place;
    struct gs_table_entry *entry = gs_order_from(order, cell->entry.key, &place);
    while (entry != NULL && place.index > 0) {
        entry = gs_order_previous(order, &place);
    }
    for (const uint32_t block = place.block;
         entry != NULL && place.block == block && keep->count < most && *bytes < bytes_at_once(core);
         entry = gs_order_next(order, &place)) {
        struct gs_cell *neighbor = (struct gs_cell *)entry;
        if (neighbor->behind && age_of(core, neighbor) >= age / NEIGHBOR_AGE &&
            gs_aggregate_bytes(neighbor->aggregate) < NEIGHBOR_BYTES) {
            add_state(core, keep, neighbor, bytes);
        }
    }
}

/* Cells that do not fit stay in the list for the next checkpoint. */
static void add_far(struct gs_core *core, struct gs_keep *keep, size_t *bytes) {
    struct gs_cell **far = core->keep->far;
    uint32_t taken = 0;
    for (; taken < core->keep->far_count && *bytes < bytes_at_once(core); taken++) {
        if (far[taken]->behind && is_far(core, far[taken])) {
            add_state(core, keep, far[taken], bytes);
        }
    }
    core->keep->far_count -= taken;
    memmove(far, far + taken, core->keep->far_count * sizeof(struct gs_cell *));
}

/* Returns how many times as frequent full checkpoints are. Players who began to play together become due together, and
 * storing them at full speed would delay their requests. Under moderate traffic, the speed therefore rises with the
 * lag, and is full at twice the usual bound. Heavy traffic has its own bound (gs_keep_slack). */
static uint64_t speed_of_full(const struct gs_core *core) {
    const struct gs_cell *first = first_behind(core);
    if (first == NULL || core->keep->rate < PACED_RATE || gs_keep_slack(core) > 0 || gs_cold_is_under_pressure(core) ||
        first->warm->behind_changes < core->keep->flush_changes || gs_erasures_need_checkpoint(core)) {
        return FULL_SPEED;
    }
    const uint64_t by_changes = FULL_SPEED * age_of(core, first) / behind_max(core, first);
    const uint64_t by_time = FULL_SPEED * (core->mono_ms - first->warm->behind_mono_ms) / behind_max_ms(core, first);
    const uint64_t lag = by_changes > by_time ? by_changes : by_time;
    return lag <= FULL_SPEED ? 1 : lag - FULL_SPEED < FULL_SPEED ? lag - FULL_SPEED + 1 : FULL_SPEED;
}

/* `ret_speed`: how many times sooner than usual the next checkpoint may follow. */
static void add_states(struct gs_core *core, struct gs_keep *keep, uint32_t most, uint64_t *ret_speed) {
    size_t bytes = 0;
    uint32_t neighbors = 0;
    add_far(core, keep, &bytes);
    while (gs_erasures_need_checkpoint(core) && keep->count < most) {
        struct gs_cell *cell = gs_erasures_take_for_checkpoint(core);
        if (cell->behind) {
            add_state(core, keep, cell, &bytes);
        }
    }
    const uint64_t ahead_ms = core->config.keep.behind_ms > AHEAD_MS ? AHEAD_MS : 0;
    while (is_late(core, ahead_ms) && keep->count < most && bytes < bytes_at_once(core)) {
        struct gs_cell *cell = first_behind(core);
        add_state(core, keep, cell, &bytes);
        const uint32_t count = keep->count;
        add_neighbors(core, keep, cell, most, &bytes);
        neighbors += keep->count - count;
    }
    /* Nothing leaves memory before it is kept: that is worth more of the store's time. Neighbors are cheap to write,
     * but they take the place of the states that move `low` forward. */
    *ret_speed = gs_cold_is_under_pressure(core) ? PRESSED : neighbors > most / 2 ? NEIGHBOR_SPEED : 1;
    if (bytes > 0 && bytes >= bytes_at_once(core)) { /* a large state that overshoots the limit gets a longer pause */
        *ret_speed *= (speed_of_full(core) * bytes_at_once(core) + bytes - 1) / bytes;
    }
}

/* A renewal is not repeated if its checkpoint fails. The next start then loads that state for its index. */
static void add_renewed_marks(struct gs_core *core, struct gs_keep *keep) {
    const uint32_t count = core->keep->renewed_count < GS_KEEP_STATES ? core->keep->renewed_count : GS_KEEP_STATES;
    keep->renewed = count > 0 ? gs_arena_alloc(&keep->arena, count * sizeof *keep->renewed) : NULL;
    for (uint32_t i = 0; i < count; i++) {
        struct gs_cell *cell = core->keep->renewed[--core->keep->renewed_count];
        struct gs_keep_state *state = &keep->renewed[keep->renewed_count];
        if (cell->behind || !cell->listed) {
            continue;
        }
        name_state(keep, cell, cell->kept_position, state);
        gs_cold_mark(core, cell, &state->marks);
        gs_stored_values_encode(core, cell, &keep->arena, &state->marks.indexed);
        memcpy(state->hash, cell->kept_hash, sizeof state->hash);
        keep->renewed_count += state->marks.indexed.length > 0 ? 1 : 0;
    }
}

void gs_keep_note_far(struct gs_core *core, struct gs_cell *cell) {
    /* A group touches one that is out of memory, too, when its home moves. */
    if (cell->warm != NULL && is_far(core, cell) && !waits(core, cell) && core->keep->far_count < GS_KEEP_STATES) {
        for (uint32_t i = core->keep->far_count; i-- > 0;) {
            if (core->keep->far[i] == cell) {
                return;
            }
        }
        core->keep->far[core->keep->far_count++] = cell;
    }
}

/* A checkpoint must include all new idempotency keys, so only frequent checkpoints keep its size bounded. */
static bool has_work(const struct gs_core *core) {
    return core->keep->far_count > 0 || gs_erasures_need_checkpoint(core) || is_late(core, 0) ||
           gs_idempotency_last_number(core) >= core->keep->idempotency + GS_KEEP_KEYS || core->keep->is_inherited ||
           core->keep->changed_bytes >= GS_KEEP_CHANGED_BYTES || core->keep->renewed_count > 0 ||
           gs_rewinding_needs_checkpoint(core);
}

static bool is_blocked(const struct gs_core *core) {
    return core->keep->under_way || core->mode.waiting_for_peers || gs_redo_count(core) > 0;
}

/* Something to keep, and neither an earlier keep under way nor one a moment ago? */
static bool is_due(const struct gs_core *core) {
    return !is_blocked(core) && core->mono_ms >= core->keep->next_mono_ms && has_work(core);
}

uint64_t gs_keep_deadline(const struct gs_core *core) {
    const bool is_idle = core->keep->behind_oldest == NULL && !core->keep->is_inherited &&
                         core->keep->renewed_count == 0 && !gs_rewinding_needs_checkpoint(core);
    if (is_blocked(core) || is_idle || !gs_group_is_empty(core)) {
        return UINT64_MAX;
    }
    if (gs_base_matters(core) && gs_digest_delays_flush(core)) {
        return gs_digest_deadline(core); /* each of its ticks may end the wait */
    }
    const struct gs_cell *first = first_behind(core);
    uint64_t late =
        first != NULL ? first->warm->behind_mono_ms + behind_max_ms(core, first) : core->keep->next_large_mono_ms;
    return has_work(core) || late < core->keep->next_mono_ms ? core->keep->next_mono_ms : late;
}

/* A checkpoint that failed may be in the store nonetheless. Until its cells, which `undo` puts first in the queue, are
 * stored again, the core cannot tell which rows the store has. */
static void add_manifest(const struct gs_core *core, struct gs_keep *keep) {
    const struct gs_cell *oldest = core->keep->behind_oldest;
    const bool is_uncertain = oldest != NULL && oldest->warm->behind_changes == 0;
    if (!is_uncertain) {
        gs_manifest_prepend(keep, core->keep->restored.found_sum + core->keep->sum_change);
    }
}

int gs_keep_consider(struct gs_core *core, struct gs_update *update) {
    measure_rate(core);
    gs_rewinding_review(core);
    if (!is_due(core) || !gs_group_is_empty(core) || core->mode.recovering || !gs_vouch_whole(core)) {
        return 0;
    }
    if (gs_base_matters(core) && !gs_digest_prepare_flush(core)) { /* the attestation needs the digest of all changes */
        return 0;
    }
    struct gs_keep *keep = calloc(1, sizeof *keep);
    core->keep->undo = (struct gs_keep_undo){.idempotency = core->keep->idempotency, .ledger = core->keep->ledger};
    uint32_t most = states_at_once(core);
    uint64_t speed = 1;
    keep->states = gs_arena_alloc(&keep->arena, most * sizeof *keep->states);
    add_states(core, keep, most, &speed);
    add_renewed_marks(core, keep);
    core->keep->stored_group = core->log.open.number - 1;
    core->keep->changed_bytes = 0;
    keep->position = core->log.position;
    keep->low =
        core->keep->behind_oldest != NULL ? core->keep->behind_oldest->warm->behind_position : core->log.position;
    const struct gs_digest_tree *attested = gs_base_matters(core) ? gs_digest_flushed_tree(core) : NULL;
    if (attested != NULL) {
        gs_digest_flush(core);
    }
    gs_checkpoint_write(core, attested, keep);
    int error = gs_rewinding_add(core, keep, attested != NULL);
    if (error != 0) {
        gs_keep_free(keep);
        return error;
    }
    add_manifest(core, keep);
    core->keep->under_way = true;
    gs_cold_note_checkpoint_begun(core);
    core->keep->low = gs_base_matters(core) ? keep->low : 0;
    const uint32_t scale = keep->count < most ? scale_of(core) : 1; /* the number of states is not scaled */
    core->keep->next_mono_ms = core->mono_ms + core->config.keep.interval_ms * scale / speed;
    core->keep->fixed_bytes = keep->core.length;
    update->keep = keep;
    return 0;
}

int gs_keep_take_states(struct gs_core *core, struct gs_keep **ret_keep) {
    GS_ASSERT(core->mode.recovering && !core->keep->under_way);
    if (core->keep->behind_oldest == NULL) {
        return GS_ENOTFOUND;
    }
    struct gs_keep *keep = calloc(1, sizeof *keep);
    keep->position = core->log.position;
    for (int i = 0; i < GS_KEEP_JOURNALS; i++) {
        keep->journals[i].first = 1; /* no entries */
    }
    core->keep->undo = (struct gs_keep_undo){.idempotency = core->keep->idempotency, .ledger = core->keep->ledger};
    keep->states = gs_arena_alloc(&keep->arena, GS_KEEP_STATES * sizeof *keep->states);
    size_t bytes = 0;
    while (core->keep->behind_oldest != NULL && keep->count < GS_KEEP_STATES && bytes < RECOVERY_BYTES) {
        add_state(core, keep, core->keep->behind_oldest, &bytes);
    }
    core->keep->under_way = true;
    gs_cold_note_checkpoint_begun(core);
    *ret_keep = keep;
    return 0;
}

/* Puts the cells of a failed checkpoint first in the queue. The queue is ordered by position, because its first cell
 * decides where a start begins to replay. A checkpoint can skip older cells, so these get the oldest position of all.
 */
static void undo(struct gs_core *core) {
    const struct gs_keep_undo *undo = &core->keep->undo;
    const struct gs_cell *oldest = core->keep->behind_oldest;
    const uint64_t skipped = oldest != NULL ? oldest->warm->behind_position : UINT64_MAX;
    for (uint32_t i = 0; i < undo->count; i++) {
        struct gs_cell *cell = undo->cells[i];
        unlink_cell(core, cell);
        cell->behind = true;
        core->keep->behind_count++;
        cell->warm->behind_position = skipped < undo->position ? skipped : undo->position;
        cell->warm->behind_changes = cell->warm->behind_mono_ms = 0;
        cell->warm->behind_older = NULL;
        cell->warm->behind_newer = core->keep->behind_oldest;
        *(core->keep->behind_oldest != NULL ? &core->keep->behind_oldest->warm->behind_older
                                            : &core->keep->behind_newest) = cell;
        core->keep->behind_oldest = cell;
    }
    core->keep->idempotency = undo->idempotency;
    core->keep->ledger = undo->ledger;
    gs_idempotency_undo_checkpoint(core, undo->idempotency);
    core->keep->next_mono_ms = core->mono_ms + RETRY_MS;
}

void gs_keep_done(struct gs_core *core, int error) {
    core->keep->under_way = false;
    gs_rewinding_done(core, error);
    if (error != 0) {
        undo(core);
    } else {
        gs_cold_note_checkpoint_stored(core);
        core->keep->is_inherited = false;
    }
    core->truncation->low = error == 0 && core->keep->low > 0 ? core->keep->low : core->truncation->low;
    gs_foreign_erasures_note_checkpoint(core);
    for (uint32_t i = 0; gs_erasures_exist(core) && i < core->keep->undo.count; i++) {
        if (core->keep->undo.cells[i]->erased) {
            gs_erasure_kept(core, core->keep->undo.cells[i]);
        }
    }
}
