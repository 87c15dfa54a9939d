#include "node/core/check.h"
#include "node/core/closing/suspension.h"
#include "node/core/receive/causal.h"
#include "node/core/state/foreign.h"
#include "node/core/state/foreign_record.h"
#include "node/core/storage.h"
#include "node/core/timers/attempt.h"

#include <string.h>

static bool commits_follow(const struct gs_core *core) {
    uint64_t next = core->log.stored_group + 1;
    return core->log.open.number == next + (core->log.in_flight ? 1 : 0) &&
           (!core->log.in_flight || core->log.flight.number == next);
}

static bool numbers_follow(const struct gs_core *core) {
    return core->origins.self == NULL ||
           core->log.writer.first_seq == gs_vector_seq(&core->origins.applied, &core->origins.self->origin) + 1;
}

static bool history_goes_on(const struct gs_core *core) {
    bool ours = core->log.in_flight && core->log.flight.own_count > 0 && core->origins.self != NULL;
    return !ours || core->log.flight.own_first_seq == gs_vector_seq(&core->log.stored, &core->origins.self->origin) + 1;
}

static bool waits_in_silence(const struct gs_core *core) {
    return !core->mode.waiting_for_peers || (core->log.writer.count == 0 && core->log.open.own_count == 0 &&
                                             (!core->log.in_flight || core->log.flight.own_count == 0));
}

static bool is_bounded(const struct gs_core *core) {
    return core->waits->lines[GS_LINE_REGIONS].count <= GS_WAITS_MAX && core->peers.count <= GS_CORE_PEERS_MAX &&
           core->instances->count <= INSTANCES_MAX && core->stats.held <= GS_CORE_HELD_MAX &&
           core->stats.causal_bytes <= GS_CORE_CAUSAL_BYTES_MAX && core->ledger->count <= GS_LEDGER_ENTRIES_MAX &&
           core->idempotency->table.count <= gs_idempotency_most(core) &&
           core->volatiles->cells.count <= 2 * GS_VOLATILE_AGGREGATES_MAX;
}

static bool stored_is_applied(const struct gs_core *core) {
    return gs_vector_covers(&core->origins.applied, &core->log.stored);
}

static bool origins_in_order(const struct gs_core *core) {
    bool ours = core->origins.self == NULL;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        if (i > 0 && gs_origin_compare(&core->origins.list[i - 1]->origin, &core->origins.list[i]->origin) >= 0) {
            return false;
        }
        ours = ours || core->origins.list[i] == core->origins.self;
    }
    return ours;
}

static bool deps_are_applied(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->origins.count; i++) {
        if (!gs_vector_covers(&core->origins.applied, &core->origins.list[i]->witnessed)) {
            return false;
        }
    }
    return true;
}

static bool queues_in_order(const struct gs_core *core) {
    size_t bytes = 0;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        for (const struct gs_waiting *it = core->origins.list[i]->waiting; it != NULL; it = it->next) {
            bytes += sizeof *it + it->length;
            if (it->next != NULL && it->next->first_seq <= it->first_seq) {
                return false;
            }
        }
    }
    return bytes == core->stats.causal_bytes;
}

static bool held_are_counted(const struct gs_core *core) {
    uint64_t count = 0;
    size_t bytes = 0;
    for (const struct gs_held *it = core->quarantine->oldest; it != NULL; it = it->next) {
        count++;
        bytes += sizeof *it + it->length;
        for (const struct gs_held *other = core->quarantine->oldest; other != it; other = other->next) {
            if (gs_origin_equal(&other->origin, &it->origin) && other->first_seq == it->first_seq) {
                return false;
            }
        }
    }
    return count == core->stats.held && bytes == core->quarantine->bytes;
}

static bool cells_are_counted(const struct gs_core *core) {
    uint64_t count = 0;
    uint64_t bytes = 0;
    uint64_t unclean = 0;
    uint64_t cold = 0;
    uint64_t dirty = 0;
    uint64_t listed = 0;
    for (struct gs_table_entry *it = gs_table_next(&core->cells.table, NULL); it != NULL;
         it = gs_table_next(&core->cells.table, it)) {
        const struct gs_cell *cell = (const struct gs_cell *)it;
        count++;
        bytes += cell->aggregate != NULL ? cell->warm->counted_bytes : 0;
        cold += cell->aggregate == NULL ? 1 : 0;
        unclean += cell->unclean ? 1 : 0;
        dirty += cell->dirty ? 1 : 0;
        listed += cell->listed ? 1 : 0;
        if (cell->last_group > core->log.open.number ||
            (cell->aggregate != NULL && cell->listed != gs_cell_is_visible(core, cell))) {
            return false;
        }
    }
    return count == core->stats.aggregates && bytes == core->stats.aggregate_bytes && unclean == core->stats.unclean &&
           cold == core->stats.cold && dirty == core->digest->dirty_count && listed == core->cells.listed.count;
}

static bool cells_are_owned(const struct gs_core *core) {
    for (struct gs_table_entry *it = gs_table_next(&core->cells.table, NULL); core->config.is_successor && it != NULL;
         it = gs_table_next(&core->cells.table, it)) {
        const struct gs_cell *cell = (const struct gs_cell *)it;
        if (gs_core_is_foreign(core, gs_cell_type(cell), gs_cell_id(cell))) {
            return false;
        }
    }
    return true;
}

static bool requests_are_chained(const struct gs_core *core) {
    uint64_t count = 0;
    uint64_t number = 0;
    for (const struct gs_idempotency_entry *it = core->idempotency->oldest; it != NULL; it = it->newer) {
        count++;
        if (it->number <= number) {
            return false;
        }
        number = it->number;
    }
    return count == core->idempotency->table.count;
}

static bool commands_have_one_holder(const struct gs_core *core) {
    uint32_t by_reason[GS_WAIT_REASON_COUNT] = {0};
    uint32_t unanswered = core->waits->unanswered + (core->import->command != NULL ? 1 : 0);
    for (const struct gs_timer_attempt *it = core->timers->oldest; it != NULL; it = it->next) {
        unanswered += it->command_count;
    }
    for (const struct gs_wait_line *line = core->waits->lines; line < core->waits->lines + GS_LINE_COUNT; line++) {
        const struct gs_command *older = NULL;
        uint32_t count = 0;
        for (const struct gs_command *it = line->oldest; it != NULL && it->wait.is_queued && it->wait.older == older;
             older = it, it = it->wait.newer) {
            by_reason[it->wait.reason]++;
            count++;
        }
        if (older != line->newest || count != line->count) {
            return false;
        }
        unanswered -= count;
    }
    return unanswered == 0 && memcmp(by_reason, core->stats.waiting, sizeof by_reason) == 0;
}

/* Unlike the others, it also applies to a step that has failed, or that ends with a reload. */
static const struct gs_invariant fields_unpack = {
    "fields-unpack", "there is enough memory to unpack a field of an aggregate, and its bytes are intact"};

static const struct {
    struct gs_invariant invariant;
    enum gs_check depth;
    bool (*holds)(const struct gs_core *core);
} invariants[] = {
    {{"commits-follow", "commits are numbered consecutively: at most one is being stored, and one is open"},
     GS_CHECK_STEP,
     commits_follow},
    {{"numbers-follow", "the next local event has the sequence number after the last applied local event"},
     GS_CHECK_STEP,
     numbers_follow},
    {{"history-goes-on", "the local events being stored begin after the last stored local event"},
     GS_CHECK_STEP,
     history_goes_on},
    {{"waits-in-silence",
      "no local event gets a sequence number while the node waits for peers to report which of its events they have"},
     GS_CHECK_STEP,
     waits_in_silence},
    {{"bounded", "no queue or list exceeds its limit"}, GS_CHECK_STEP, is_bounded},
    {{"stored-is-applied", "every stored event is applied"}, GS_CHECK_ALL, stored_is_applied},
    {{"origins-in-order", "each origin is registered once, in order, and the local origin is one of them"},
     GS_CHECK_ALL,
     origins_in_order},
    {{"deps-are-applied", "every dependency of an origin's last applied batch is applied"},
     GS_CHECK_ALL,
     deps_are_applied},
    {{"queues-in-order", "queued batches are in sequence order, and their bytes are counted"},
     GS_CHECK_ALL,
     queues_in_order},
    {{"held-are-counted", "a batch is in quarantine at most once, and its bytes are counted"},
     GS_CHECK_ALL,
     held_are_counted},
    {{"cells-are-counted", "the counts of aggregates, of their bytes and of their pending work are correct; existing "
                           "aggregates are listed, and none has changed after the open commit"},
     GS_CHECK_ALL,
     cells_are_counted},
    {{"cells-are-owned", "no aggregate of another shard is in memory"}, GS_CHECK_ALL, cells_are_owned},
    {{"rules-are-current", "the active rules are those of the newest schemas"}, GS_CHECK_ALL, gs_rules_are_current},
    {{"indexes-are-current", "each index contains the existing aggregates, under their current values"},
     GS_CHECK_ALL,
     gs_indexes_are_current},
    {{"volatiles-are-counted", "volatile aggregates are ordered by last change and by expiry time, and are counted"},
     GS_CHECK_ALL,
     gs_volatile_is_counted},
    {{"requests-are-chained", "each idempotency record can be found by its key and by its age"},
     GS_CHECK_ALL,
     requests_are_chained},
    {{"commands-have-one-holder", "each command without a response is in the wait queue exactly once, and is counted"},
     GS_CHECK_ALL,
     commands_have_one_holder},
    {{"suspensions-are-counted", "the steps of each suspension are applied, only an ended one is over, and the counts "
                                 "of open and held ones are correct"},
     GS_CHECK_ALL,
     gs_suspensions_are_counted},
    {{"one-open-vote", "all open votes of this incarnation are against the same key"},
     GS_CHECK_ALL,
     gs_suspensions_have_one_vote},
    {{"suspension-is-obeyed", "no write that follows the hold of this region's suspension uses a home or rights"},
     GS_CHECK_ALL,
     gs_suspension_is_obeyed},
};

const struct gs_invariant *gs_core_check(const struct gs_core *core, enum gs_check depth) {
    if (core->cells.packer.error != 0) {
        return &fields_unpack;
    }
    if (core->mode.recovering || core->mode.must_reload) {
        return NULL; /* the state is still incomplete, or is about to be discarded with this core */
    }
    for (size_t i = 0; i < sizeof invariants / sizeof invariants[0]; i++) {
        if (invariants[i].depth <= depth && !invariants[i].holds(core)) {
            return &invariants[i].invariant;
        }
    }
    return NULL;
}
