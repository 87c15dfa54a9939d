/* Determines which rights a rejected write lacks, and requests them from their holders.
 *
 * The writes are first rehearsed as if this region held all rights. If that fails, no other region can help. Otherwise
 * the rehearsal's deltas show what is taken from each counter, including counters that the writes create.
 *
 * A grant that the writes make themselves exists in no other region, so no rights transfer can deliver it. To spend it,
 * this region must become the one that draws the aggregate's grants (node/core/home/follow.h). */
#include "node/base/assertion.h"
#include "node/core/closing/failover.h"
#include "node/core/drain/drain.h"
#include "node/core/exchange/update.h"
#include "node/core/home/follow.h"
#include "node/core/home/home.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/members.h"
#include "node/core/peers/peer.h"
#include "node/core/peers/relay.h"
#include "node/core/receive/ack.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/waits/waits.h"
#include "node/core/write/prepare.h"
#include "node/core/write/spend.h"
#include "node/model/op_properties.h"

#include <globalstate/rights.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct source {
    const struct gs_origin_state *origin;
    int64_t rights;
};

/* A bounded counter that the writes change. */
struct counter {
    struct gs_table_entry entry; /* key: lacking.counter */
    struct counter *next;        /* in the order of first use */
    struct gs_lacking lacking;
    struct gs_slice type, id;
    struct gs_path path;
    int64_t taken;           /* the amount that the changes so far spend, minus the rights that they create */
    int64_t granted;         /* the amount that the changes so far grant */
    int64_t needed_drawing;  /* lacking.needed for a region that may draw those grants */
    bool needs_decision;     /* this region must become the one that may draw the grants */
    int64_t held;            /* this region's rights, including what it may draw */
    int64_t pool;            /* the granted amount that no region has drawn yet */
    struct gs_keeper keeper; /* the region that draws the pool; set only if there is a pool or a new grant */
    struct source *others;   /* the other holders, largest share first; in the arena */
    uint32_t other_count;
};

struct search {
    struct gs_core *core;
    struct gs_arena *arena;
    struct gs_table counters; /* the entries are in the arena */
    struct counter *first, *last;
};

void gs_rights_name(struct gs_slice type, struct gs_slice id, const struct gs_path *path, uint8_t ret_counter[16]) {
    struct gs_buffer name = {0};
    gs_buffer_append(&name, type.bytes, type.length);
    gs_buffer_byte(&name, '/');
    gs_buffer_append(&name, id.bytes, id.length);
    gs_path_write(path, &name);
    gs_hash16("gs-rights-v1", name.bytes, name.length, "", 0, ret_counter);
    gs_buffer_close(&name);
}

static int64_t add(int64_t a, int64_t b) {
    int64_t sum = 0;
    return !__builtin_add_overflow(a, b, &sum) ? sum : b > 0 ? INT64_MAX : -INT64_MAX;
}

static int compare_sources(const void *a, const void *b) {
    const struct source *x = a;
    const struct source *y = b;
    return x->rights != y->rights ? (x->rights > y->rights ? -1 : 1)
                                  : gs_origin_compare(&x->origin->origin, &y->origin->origin);
}

/* The pool counts as rights of the region that may draw it, which does so when it transfers them. */
static void add_pool(struct search *search, struct counter *counter) {
    struct gs_keeper *keeper = &counter->keeper;
    gs_keeper_find(search->core, counter->type, counter->id, keeper);
    if (keeper->origin == search->core->origins.self) {
        counter->held = add(counter->held, keeper->draws ? counter->pool : 0);
    }
    if (keeper->origin == NULL || keeper->origin == search->core->origins.self || !(keeper->draws || keeper->soon)) {
        return;
    }
    for (uint32_t i = 0; i < counter->other_count; i++) {
        if (counter->others[i].origin == keeper->origin) {
            counter->others[i].rights = add(counter->others[i].rights, counter->pool);
            return;
        }
    }
    counter->others[counter->other_count++] = (struct source){.origin = keeper->origin, .rights = counter->pool};
}

static void add_sources(struct search *search, const struct gs_rights *rights, struct counter *counter) {
    counter->others = gs_arena_alloc(search->arena, (rights->count + 2) * sizeof *counter->others);
    for (uint32_t i = 0; i < rights->count; i++) {
        const struct gs_rights_holder *holder = &rights->holders[i];
        const struct gs_origin_state *origin =
            gs_drain_actor(search->core, gs_registry_find(search->core, &holder->origin));
        uint32_t known = 0;
        while (known < counter->other_count && counter->others[known].origin != origin) {
            known++;
        }
        if (origin == search->core->origins.self) {
            counter->held = add(counter->held, holder->rights);
        } else if (known < counter->other_count) {
            counter->others[known].rights = add(counter->others[known].rights, holder->rights);
        } else if (origin != NULL && holder->rights > 0) {
            counter->others[counter->other_count++] = (struct source){.origin = origin, .rights = holder->rights};
        }
    }
    counter->pool = rights->pool > 0 ? rights->pool : 0;
    if (counter->pool > 0) {
        add_pool(search, counter);
    }
    qsort(counter->others, counter->other_count, sizeof *counter->others, compare_sources);
}

/* The counter as it is known from an earlier change, or new. */
static struct counter *obtain(struct search *search, struct gs_slice type, struct gs_slice id,
                              const struct gs_path *path) {
    uint8_t name[16];
    gs_rights_name(type, id, path, name);
    struct counter *counter = (struct counter *)gs_table_find(&search->counters, gs_slice_make(name, sizeof name));
    if (counter != NULL) {
        return counter;
    }
    counter = gs_arena_alloc(search->arena, sizeof *counter);
    *counter = (struct counter){.type = type, .id = id, .path = *path};
    memcpy(counter->lacking.counter, name, sizeof name);
    counter->entry.key = gs_slice_make(counter->lacking.counter, sizeof name);
    gs_table_insert(&search->counters, &counter->entry);
    *(search->last != NULL ? &search->last->next : &search->first) = counter;
    search->last = counter;
    return counter;
}

static void add_change(struct search *search, const struct gs_event_change *on, const struct gs_change *change) {
    bool makes = gs_op_has(change->kind, GS_OPS_CHANGES_SHARE);
    if (!makes && !gs_op_has(change->kind, GS_OPS_OFFERS_RIGHTS)) {
        return;
    }
    struct counter *counter = obtain(search, on->aggregate_type, on->aggregate_id, &change->path);
    if (change->kind == GS_OP_GRANT_ONCE) {
        counter->granted = add(counter->granted, gs_change_gain(change));
        return;
    }
    counter->taken = add(counter->taken, makes ? -change->by : change->by);
    int64_t drawing = add(counter->taken, -counter->granted);
    counter->lacking.needed = counter->taken > counter->lacking.needed ? counter->taken : counter->lacking.needed;
    counter->needed_drawing = drawing > counter->needed_drawing ? drawing : counter->needed_drawing;
}

struct visit {
    struct search *search;
    struct counter *counter;
};

/* The counter at the path itself comes first, if there is one. */
static int visit_rights(void *context, const struct gs_rights *rights) {
    const struct visit *visit = context;
    if (rights->path.depth == visit->counter->path.depth) {
        add_sources(visit->search, rights, visit->counter);
    }
    return 1;
}

/* Finds the current holders of the counter's rights. A new counter has none. */
static void find_sources(struct search *search, struct counter *counter) {
    const struct gs_cell *cell = gs_cell_find(search->core, counter->type, counter->id);
    struct visit visit = {.search = search, .counter = counter};
    if (cell != NULL && cell->aggregate != NULL) {
        (void)gs_aggregate_visit_rights_below(cell->aggregate, &counter->path, visit_rights, &visit);
    }
}

/* The peer of a region that can be asked, or NULL. */
static struct gs_peer_state *find_peer(const struct gs_core *core, const struct gs_origin_state *origin) {
    struct gs_peer_state *peer = origin->is_latest ? gs_relay_peer(core, &origin->key) : NULL;
    return gs_detector_hears(core, peer) ? peer : NULL;
}

/* True also while a path to the region is being searched for. */
static bool may_be_asked(const struct gs_core *core, const struct gs_origin_state *origin) {
    return find_peer(core, origin) != NULL ||
           (origin->is_latest && core->mono_ms < gs_relay_search_end(core, &origin->key));
}

/* True if the members are about to agree on who draws, and it may be this region. */
static bool is_agreeing(const struct gs_core *core, const struct gs_keeper *keeper) {
    return (keeper->origin == NULL || keeper->origin == core->origins.self) && !keeper->draws && keeper->soon;
}

/* True if reachable regions hold the missing rights. */
static bool can_come(const struct gs_core *core, const struct counter *counter) {
    int64_t missing = counter->lacking.needed - counter->held;
    missing -= missing > 0 && is_agreeing(core, &counter->keeper) ? counter->pool : 0;
    for (uint32_t i = 0; missing > 0 && i < counter->other_count; i++) {
        if (may_be_asked(core, counter->others[i].origin)) {
            missing -= counter->others[i].rights < missing ? counter->others[i].rights : missing;
        }
    }
    return missing <= 0;
}

static bool can_decide_soon(const struct gs_core *core, const struct gs_keeper *keeper) {
    if (keeper->origin == NULL || keeper->origin == core->origins.self) {
        return is_agreeing(core, keeper);
    }
    return (keeper->draws || keeper->soon) && keeper->follows && may_be_asked(core, keeper->origin);
}

/* The writes' own grants count where this region may draw them, or where the existing rights cannot be enough. */
static void count_own_grants(const struct gs_core *core, struct counter *counter) {
    if (counter->needed_drawing == counter->lacking.needed) {
        return;
    }
    bool decides = gs_keeper_is_self(core, counter->type, counter->id);
    counter->needs_decision = !decides && !can_come(core, counter);
    if (counter->needs_decision) {
        gs_keeper_find(core, counter->type, counter->id, &counter->keeper);
    }
    counter->lacking.needed = decides || counter->needs_decision ? counter->needed_drawing : counter->lacking.needed;
}

/* What the events take from each counter, and who holds it. */
static void find_counters(struct search *search, const struct gs_event *events, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t j = 0; j < events[i].change_count; j++) {
            const struct gs_event_change *on = &events[i].changes[j];
            for (uint32_t k = 0; k < on->delta.count; k++) {
                add_change(search, on, &on->delta.changes[k]);
            }
        }
    }
    for (struct counter *counter = search->first; counter != NULL; counter = counter->next) {
        if (counter->lacking.needed > 0) {
            find_sources(search, counter);
        }
        count_own_grants(search->core, counter);
    }
}

static bool lacks(const struct counter *counter) {
    return counter->needs_decision || counter->lacking.needed > counter->held;
}

static bool is_reachable(const struct gs_core *core, const struct counter *counter) {
    return can_come(core, counter) && (!counter->needs_decision || can_decide_soon(core, &counter->keeper));
}

/* The first counter whose rights cannot come, or else the first that lacks any; or NULL. */
static const struct counter *find_worst(const struct search *search) {
    const struct counter *worst = NULL;
    for (const struct counter *counter = search->first; counter != NULL; counter = counter->next) {
        if (!is_reachable(search->core, counter)) {
            return counter;
        }
        worst = worst == NULL && lacks(counter) ? counter : worst;
    }
    return worst;
}

/* Returns the rights that this command and the waiting commands before it lack in total. */
static int64_t count_missing(const struct gs_core *core, const struct counter *counter) {
    int64_t missing = counter->lacking.needed - counter->held;
    for (const struct gs_command *it = gs_waits_first(core, GS_LINE_REGIONS); it != NULL; it = it->wait.newer) {
        for (uint32_t j = 0; it->wait.reason == GS_WAIT_RIGHTS && j < it->wait.lacking_count; j++) {
            const struct gs_lacking *other = &it->progress.write.lacking[j];
            bool same = memcmp(other->counter, counter->lacking.counter, sizeof other->counter) == 0;
            if (same && __builtin_add_overflow(missing, other->needed, &missing)) {
                return INT64_MAX;
            }
        }
    }
    return missing;
}

static void ask(struct gs_core *core, struct gs_command *command, const struct counter *counter,
                struct gs_update *update) {
    struct gs_rights_question question = {.asker = core->origins.self->origin,
                                          .type = counter->type,
                                          .id = counter->id,
                                          .depth = counter->path.depth,
                                          .since_ms = command->progress.write.since_ms};
    const struct gs_cell *cell =
        gs_cell_find(core, counter->type, counter->id); /* there is one if others hold rights */
    int64_t missing = count_missing(core, counter);
    memcpy(question.names, counter->path.names, counter->path.depth * sizeof *question.names);
    for (uint32_t i = 0; missing > 0 && i < counter->other_count; i++) {
        const struct source *source = &counter->others[i];
        struct gs_peer_state *peer = find_peer(core, source->origin);
        if (peer == NULL) {
            continue;
        }
        struct gs_buffer message = {0};
        question.by = source->rights < missing ? source->rights : missing;
        question.given =
            gs_aggregate_rights_given(cell->aggregate, &counter->path, &source->origin->origin, &question.asker);
        missing -= question.by;
        gs_waits_note_holder(command, counter->type, counter->id, source->origin->region);
        gs_message_write_rights(&question, &message);
        gs_relay_ask(core, peer, GS_LANE_CONTROL, &message, update);
    }
}

/* Schedules a first event if this origin has none, because peers transfer rights only to known origins. */
static void announce_origin(struct gs_core *core) {
    if (gs_vector_seq(&core->log.stored, &core->origins.self->origin) == 0 && core->log.writer.count == 0 &&
        !core->log.in_flight) {
        gs_ack_schedule(core, 0);
    }
}

static void ask_for_decision(struct gs_core *core, struct gs_command *command, const struct counter *counter,
                             struct gs_update *update) {
    if (!counter->keeper.draws) {
        gs_keepers_want(core);
    } else {
        gs_waits_note_holder(command, counter->type, counter->id, counter->keeper.origin->region);
    }
    if (!is_agreeing(core, &counter->keeper)) {
        gs_follow_ask(core, counter->type, counter->id, &counter->keeper, command->progress.write.since_ms, update);
    }
}

/* Lists the counters that lack rights, and then those whose rights are here and must stay. */
static void list_lacking(const struct search *search, struct gs_command *command) {
    struct gs_wait *wait = &command->wait;
    wait->lacking_count = 0;
    for (int is_here = 0; is_here <= 1; is_here++) {
        for (const struct counter *at = search->first; at != NULL && wait->lacking_count < GS_LACKING_MAX;
             at = at->next) {
            if (at->lacking.needed > 0 && lacks(at) != is_here) {
                command->progress.write.lacking[wait->lacking_count++] = at->lacking;
            }
        }
    }
}

static bool lacks_pool(const struct search *search) {
    const struct counter *at = search->first;
    while (at != NULL && !(at->pool > 0 && at->keeper.origin != search->core->origins.self)) {
        at = at->next;
    }
    return at != NULL;
}

/* A removal can succeed without the shares of other regions (node/core/write/spend.h). It waits for them for a quarter
 * of the timeout plus two round trips, so that a stalled peer delays it little and later steps still have time. A
 * DELETE waits for undrawn grants for the whole timeout. Returns the end of that wait, or UINT64_MAX. */
static uint64_t find_shares_deadline(const struct search *search, const struct gs_command *command, uint32_t first,
                                     uint32_t end) {
    bool removes = false;
    bool deletes = false;
    uint64_t round_trip_ms = 0;
    for (uint32_t i = first; i < end; i++) {
        const struct gs_write *write = &command->request.write.writes[i];
        for (uint32_t j = 0; j < write->change_count; j++) {
            removes = removes || gs_spend_is_asking(&write->changes[j]);
            deletes = deletes || write->changes[j].kind == GS_WRITE_DELETE;
        }
    }
    if (!removes || (deletes && lacks_pool(search))) {
        return UINT64_MAX;
    }
    for (uint32_t i = 0; i < gs_relay_peer_count(search->core); i++) {
        const struct gs_peer_state *peer = gs_relay_peer_at(search->core, i);
        round_trip_ms = peer->round_trip_ms > round_trip_ms ? peer->round_trip_ms : round_trip_ms;
    }
    return command->progress.write.until_mono_ms - command->wait_ms + command->wait_ms / 4 + 2 * round_trip_ms;
}

/* Asks for what is missing of each counter. */
static void gather(const struct search *search, struct gs_command *command, struct gs_update *update) {
    struct gs_core *core = search->core;
    bool asks = core->mono_ms >= command->progress.write.ask_mono_ms;
    for (const struct counter *at = search->first; asks && at != NULL; at = at->next) {
        if (at->lacking.needed > at->held) {
            ask(core, command, at, update);
        }
        if (at->needs_decision) {
            ask_for_decision(core, command, at, update);
        }
        if (lacks(at) && !is_agreeing(core, &at->keeper)) { /* otherwise it asks as soon as the members agree */
            command->progress.write.ask_mono_ms = core->mono_ms + GS_WAIT_RETRY_MS;
        }
    }
    announce_origin(core);
    list_lacking(search, command);
}

static void show(const struct gs_core *core, const struct counter *counter, struct gs_rights_shown *ret_shown) {
    *ret_shown = (struct gs_rights_shown){0};
    for (uint32_t i = 0; i < counter->other_count && i < GS_RIGHTS_REGIONS_MAX; i++) {
        struct gs_buffer name = {0};
        gs_registry_write_name(core, &counter->others[i].origin->origin, &name);
        snprintf(ret_shown->regions[i].region, sizeof ret_shown->regions[i].region, "%.*s", (int)name.length,
                 (const char *)name.bytes);
        ret_shown->regions[i].rights = counter->others[i].rights;
        ret_shown->count++;
        gs_buffer_close(&name);
    }
}

/* Why grants cannot be spent here. */
static void add_pool_detail(const struct counter *counter, struct gs_problem *problem) {
    const struct gs_keeper *keeper = &counter->keeper;
    size_t length = strlen(problem->detail);
    long long amount = add(counter->pool, counter->needs_decision ? counter->granted : 0);
    if (amount > 0 && !keeper->draws && keeper->why[0] != '\0') {
        snprintf(problem->detail + length, sizeof problem->detail - length,
                 "; %lld from grants cannot be spent yet: %s", amount, keeper->why);
    } else if (counter->needs_decision && keeper->origin != NULL) {
        snprintf(problem->detail + length, sizeof problem->detail - length,
                 "; region %s decides about this aggregate's grants", keeper->origin->region);
    }
}

static void add_detail(const struct gs_rights_shown *shown, struct gs_problem *problem) {
    size_t length = strlen(problem->detail);
    for (uint32_t i = 0; i < shown->count && length < sizeof problem->detail; i++) {
        int more = snprintf(problem->detail + length, sizeof problem->detail - length, "%s %s holds %lld",
                            i == 0 ? ";" : ",", shown->regions[i].region, (long long)shown->regions[i].rights);
        length += more > 0 ? (size_t)more : 0;
    }
}

/* Adds to the error who holds how many of the counter's rights. */
static void explain(const struct gs_core *core, const struct counter *counter, struct gs_write_result *result) {
    add_pool_detail(counter, &result->problem);
    if (counter->other_count == 0) {
        return;
    }
    result->others = gs_arena_alloc(result->arena, sizeof *result->others);
    show(core, counter, result->others);
    add_detail(result->others, &result->problem);
}

/* The rehearsal's error replaces that of `rejected`. If both are the same, the text with this region's rights stays. */
static void adopt_error(struct search *search, struct gs_command *command, struct gs_write_result *rejected,
                        const struct gs_write_trial *trial) {
    struct gs_write_result *result = &command->result.write.items[trial->failed];
    if (result != rejected || trial->result.error != GS_EBOUND ||
        strcmp(result->problem.field, trial->result.problem.field) != 0) {
        rejected->error = 0;
        rejected->problem = (struct gs_problem){0};
        *result = trial->result;
    }
    if (result->error != GS_EBOUND) {
        return;
    }
    struct counter *counter = obtain(search, trial->change->aggregate_type, trial->change->aggregate_id, &trial->path);
    find_sources(search, counter);
    explain(search->core, counter, result);
}

/* Returns GS_GATE_WAIT or GS_GATE_DONE. */
static int request_rights(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end,
                          struct gs_update *update) {
    struct gs_arena arena = {0};
    struct search search = {.core = core, .arena = &arena};
    struct gs_write_trial trial = {0};
    struct gs_write_result *rejected = &command->result.write.items[first];
    while (rejected->error != GS_EBOUND) {
        rejected++;
    }
    int outcome = GS_GATE_DONE;
    memcpy(search.counters.secret, core->cells.table.secret, sizeof search.counters.secret);
    gs_write_try(core, command, first, end, &arena, &trial);
    if (trial.result.error != 0) {
        adopt_error(&search, command, rejected, &trial);
    } else {
        find_counters(&search, trial.events, end - first);
        const struct counter *worst = find_worst(&search);
        const uint64_t until_mono_ms = find_shares_deadline(&search, command, first, end);
        if (worst != NULL && is_reachable(core, worst) && command->progress.write.before != NULL &&
            command->progress.write.lacking != NULL && gs_waits_may(core, command) && core->mono_ms < until_mono_ms) {
            gather(&search, command, update);
            const uint64_t ask_mono_ms = command->progress.write.ask_mono_ms;
            const bool asks_first = ask_mono_ms > core->mono_ms && ask_mono_ms < until_mono_ms;
            outcome = gs_gate_wait(command, GS_WAIT_RIGHTS, asks_first ? ask_mono_ms : until_mono_ms);
        } else {
            rejected->is_unreachable = true;
            rejected->awaits_failover = command->wait_ms > 0 && gs_failover_is_expected(core);
            if (worst != NULL) {
                explain(core, worst, rejected);
            }
        }
    }
    gs_table_close(&search.counters);
    gs_arena_close(&arena);
    return outcome;
}

static bool has_homes(const struct gs_command *command, uint32_t first, uint32_t end) {
    while (first < end && !command->result.write.items[first].at_home) {
        first++;
    }
    return first < end;
}

/* Writes that drop bounded counters ask for the shares of other regions, and do without those that do not come
 * (spend.h). True if one of the writes from `first` to `end` had asked: they are then to be tried again. */
static bool stops_asking(struct gs_command *command, uint32_t first, uint32_t end) {
    bool asked = false;
    for (uint32_t i = first; i < end; i++) {
        const struct gs_write *write = &command->request.write.writes[i];
        for (uint32_t j = 0; j < write->change_count; j++) {
            asked = gs_spend_stop_asking((struct gs_write_change *)&write->changes[j]) || asked;
        }
    }
    for (uint32_t i = first; asked && i < end; i++) {
        struct gs_write_result *result = &command->result.write.items[i];
        *result =
            (struct gs_write_result){.changes = result->changes, .arena = &command->arena, .at_home = result->at_home};
    }
    return asked;
}

int gs_rights_await(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end,
                    struct gs_update *update) {
    GS_ASSERT(command->kind == GS_COMMAND_WRITE && first < end && end <= command->request.write.count);
    struct gs_write_progress *progress = &command->progress.write;
    if (gs_waits_are_shut(core) && core->config.has_standbys && core->mono_ms < progress->until_mono_ms) {
        return gs_gate_reject(command, GS_ESHUTDOWN); /* the successor can obtain the rights */
    }
    if (progress->before == NULL && gs_waits_may(core, command)) {
        size_t changes = 0;
        for (uint32_t i = 0; i < command->request.write.count; i++) {
            changes += command->request.write.writes[i].change_count;
        }
        progress->before = gs_arena_alloc(&command->arena, (changes + 1) * sizeof *progress->before);
    }
    if (progress->lacking == NULL) {
        progress->lacking = gs_arena_alloc(&command->arena, GS_LACKING_MAX * sizeof *progress->lacking);
    }
    if (command->request.write.call != NULL && has_homes(command, first, end) && command->wait_ms > 0) {
        /* Older calls may take the homes and the rights first, so both waits have the longer deadline. */
        progress->until_mono_ms = progress->home_until_mono_ms;
    }
    const int outcome = request_rights(core, command, first, end, update);
    if (outcome == GS_GATE_WAIT && has_homes(command, first, end)) {
        /* Without priority, contending regions would take the homes away each time before the rights arrive. */
        gs_homes_stand_in_line(core, command);
    }
    return outcome == GS_GATE_DONE && stops_asking(command, first, end) ? GS_GATE_PASS : outcome;
}
