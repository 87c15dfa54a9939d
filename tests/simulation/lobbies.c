#include "tests/simulation/lobbies.h"

#include "node/core/merge/merge.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/history/past.h"
#include "node/model/event_types.h"
#include "node/model/render/event_changes.h"
#include "tests/simulation/expiry_observers.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/log_reader.h"
#include "tests/simulation/old_expiries.h"
#include "tests/simulation/return_history.h"
#include "tests/simulation/sessions.h"
#include "tests/simulation/verdicts.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>
#include <globalstate/seasons.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define REPORTED_TYPE SIM_BAG
#define TWIN_TYPE SIM_PILE
#define EVENT_TYPE "deed"

#define OP(name, path, rest) "{'op':'" name "','path':'/" path "'" rest "}"
#define SET(path) OP("set", path, ",'value':1")
#define HAS(path) OP("require", path, ",'exists':true")
#define LACKS(path) OP("require", path, ",'exists':false")
#define GOLD(amount) OP("create", "b", ",'type':'bounded_counter'") "," OP("increment", "b", ",'by':" amount)

enum { LOBBIES = 8, REQUESTS_MAX = 4096, BRIEF_MS = 2000, LASTING_MS = 86400000 };
#define NEVER INT64_C(4000000000000)

/* How a lobby can end, apart from its expiry. The last two get no renewals and no further gold, because those rightly
 * survive a concurrent removal. */
enum ending { ONLY_EXPIRES, IS_REUSED, IS_DELETED, IS_UNSET };

struct lobby {
    char id[2];
    enum ending ending;
    bool is_reported_early, has_gold, spends, wants_successor;
    uint32_t players;   /* the set of regions that write to it */
    uint32_t successor; /* the only region that creates its successor */
    uint32_t edits_left;
    bool is_created, is_removed, has_rejection, has_fragment;
    uint32_t reuses; /* the attempts to create the successor that were not rejected */
};

enum purpose { READ, EDIT, INVALID, REMOVAL, SUCCESSION };

struct request {
    struct gs_command *command; /* owned; NULL after the response or a crash */
    struct lobby *lobby;
    enum purpose purpose;
    uint32_t node;
    uint64_t epoch;
    int64_t sent_ms;      /* by the node's clock */
    struct gs_head event; /* its seq is 0 unless the write was accepted */
};

struct sim_lobbies {
    struct sim_world *world;
    struct sim_rng rng;
    bool is_verbose;
    uint64_t *seen;
    int64_t latest_ms; /* the latest time that any clock has shown */
    int64_t due_ms;    /* the latest expiry time that the run must reach */
    struct lobby lobbies[LOBBIES];
    struct request requests[REQUESTS_MAX];
    uint32_t first_open, count;
};

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static struct gs_slice type_of(const struct lobby *lobby) {
    return text(lobby->is_reported_early ? REPORTED_TYPE : SIM_THING);
}

static uint32_t below(struct sim_lobbies *all, uint32_t bound) {
    return (uint32_t)sim_below(&all->rng, bound);
}

/* --- requests --- */

static struct request *submit(struct sim_lobbies *all, struct lobby *lobby, uint32_t index, enum purpose purpose,
                              struct gs_command *command) {
    const struct sim_node *node = &all->world->nodes[index];
    const struct gs_cell *cell = gs_cell_find(node->core, type_of(lobby), text(lobby->id));
    const bool is_hidden = cell != NULL && cell->expired;
    assert_true(all->count < REQUESTS_MAX);
    struct request *request = &all->requests[all->count++];
    *request = (struct request){.command = command,
                                .lobby = lobby,
                                .purpose = purpose,
                                .node = index,
                                .epoch = node->epoch,
                                .sent_ms = (int64_t)sim_node_wall_ms(all->world, node)};
    all->seen[SIM_SAW_EVICTION] += is_hidden && cell->aggregate == NULL;
    lobby->has_rejection |= is_hidden && purpose == INVALID;
    lobby->reuses += purpose == SUCCESSION;
    sim_session_submit(all->world, index, command);
    return request;
}

static struct request *send_read(struct sim_lobbies *all, struct lobby *lobby, uint32_t node) {
    struct gs_command *command = gs_command_new(GS_COMMAND_READ);
    struct gs_read_key *keys = gs_arena_alloc(&command->arena, 2 * sizeof *keys);
    keys[0] = (struct gs_read_key){.aggregate_type = type_of(lobby), .aggregate_id = text(lobby->id)};
    keys[1] = (struct gs_read_key){.aggregate_type = text(TWIN_TYPE), .aggregate_id = text(lobby->id)};
    command->request.read.keys = keys;
    command->request.read.count = 2;
    return submit(all, lobby, node, READ, command);
}

/* `ops` is NULL for a DELETE. */
static struct gs_write_change make_change(struct gs_arena *arena, struct gs_slice type, const char *id,
                                          const char *ops) {
    struct gs_write_change change = {.aggregate_type = type,
                                     .aggregate_id = text(id),
                                     .prefix = "",
                                     .kind = ops != NULL ? GS_WRITE_OPS : GS_WRITE_DELETE};
    char array[4 * SIM_STEP_TEXT_MAX];
    struct gs_op *parsed = NULL;
    if (ops != NULL) {
        (void)snprintf(array, sizeof array, "[%s]", ops);
        assert_int_equal(gs_ops_parse(sim_session_parse(arena, array), "", arena, &parsed, &change.op_count, NULL), 0);
    }
    change.ops = parsed;
    return change;
}

/* The twin also records the request's number. Half of the invalid writes are atomic batches of two events. */
static void send_write(struct sim_lobbies *all, struct lobby *lobby, uint32_t node, enum purpose purpose,
                       const char *ops, const char *twin_ops) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_write_change *changes = gs_arena_alloc(&command->arena, 2 * sizeof *changes);
    struct gs_write *writes = gs_arena_alloc(&command->arena, 2 * sizeof *writes);
    const uint32_t count = purpose == INVALID ? 1 + below(all, 2) : 1;
    char numbered[3 * SIM_STEP_TEXT_MAX];
    (void)snprintf(numbered, sizeof numbered, "%s," SET("oracle/%u"), twin_ops, all->count);
    changes[0] = make_change(&command->arena, type_of(lobby), lobby->id, ops);
    changes[1] = make_change(&command->arena, text(TWIN_TYPE), lobby->id, numbered);
    (void)snprintf(numbered, sizeof numbered, "%u", all->count);
    for (uint32_t i = 0; i < count; i++) {
        writes[i] = (struct gs_write){.event_type = text(EVENT_TYPE),
                                      .actor = sim_copy_text(&command->arena, numbered),
                                      .change_count = 2 / count,
                                      .changes = &changes[i]};
    }
    command->request.write = (struct gs_write_request){.writes = writes, .count = count, .atomic = count > 1};
    if (all->is_verbose) {
        printf("%6llu lobby %s: request %u at node %u: %s\n", (unsigned long long)all->world->now_ms, lobby->id,
               all->count, node, ops != NULL ? ops : "DELETE");
    }
    (void)submit(all, lobby, node, purpose, command);
}

/* `until_ms` is the new expiry time, NEVER for a cancellation, or 0. */
static void send_edit(struct sim_lobbies *all, struct lobby *lobby, uint32_t node, const char *edit, int64_t until_ms) {
    struct gs_buffer ops = {0};
    struct gs_buffer twin_ops = {0};
    gs_buffer_printf(&ops, "%s%s", lobby->is_created ? HAS("old") "," : "", edit);
    gs_buffer_text(&twin_ops, edit);
    if (until_ms == NEVER) {
        gs_buffer_text(&ops, ",{'op':'expire','at':null}");
    } else if (until_ms != 0) {
        gs_buffer_text(&ops, ",{'op':'expire',");
        gs_json_time(&ops, "at", (uint64_t)until_ms);
        gs_buffer_byte(&ops, '}');
    }
    if (until_ms != 0) {
        gs_buffer_printf(&twin_ops, "," OP("set", "oracle/until", ",'value':%lld"), (long long)until_ms);
    }
    gs_buffer_byte(&ops, 0);
    gs_buffer_byte(&twin_ops, 0);
    lobby->is_created = true;
    send_write(all, lobby, node, EDIT, (const char *)ops.bytes, (const char *)twin_ops.bytes);
    gs_buffer_close(&ops);
    gs_buffer_close(&twin_ops);
}

static int64_t draw_time(struct sim_lobbies *all, uint32_t within_ms) {
    const int64_t ms = (int64_t)sim_wall_ms(all->world) + within_ms / 2 + below(all, within_ms / 2);
    all->due_ms = within_ms < LASTING_MS && ms > all->due_ms ? ms : all->due_ms;
    return ms;
}

static void create(struct sim_lobbies *all, struct lobby *lobby, uint32_t node) {
    const uint32_t within_ms = lobby->ending == IS_DELETED ? 2 * BRIEF_MS : BRIEF_MS;
    send_edit(all, lobby, node, SET("old") "," OP("score", "k", ",'member':'a','by':1"),
              lobby->ending == IS_UNSET ? NEVER : draw_time(all, within_ms));
}

static void edit(struct sim_lobbies *all, struct lobby *lobby, uint32_t node) {
    char ops[SIM_STEP_TEXT_MAX] = "";
    int64_t until_ms = 0;
    if (lobby->spends && below(all, 4) == 0) {
        (void)snprintf(ops, sizeof ops, OP("increment", "b", ",'by':-%u"), 1 + below(all, 120));
    } else if (below(all, 6) == 0) {
        (void)snprintf(ops, sizeof ops, HAS("old")); /* a bare heartbeat */
    } else {
        sim_edit_append(&all->rng, lobby->has_gold, all->count, ops);
    }
    if (sim_chance(&all->rng, --lobby->edits_left == 0 ? 70 : 15)) {
        until_ms = below(all, 2) == 0 ? NEVER : draw_time(all, LASTING_MS);
    } else if (below(all, 4) > 0) {
        until_ms = draw_time(all, BRIEF_MS);
    }
    send_edit(all, lobby, node, ops, until_ms);
}

/* Each of these writes would reuse the id if it were accepted. */
static void send_invalid(struct sim_lobbies *all, struct lobby *lobby, uint32_t node) {
    static const char *const writes[][2] = {{SET("wrong") "," HAS("absent"), SET("wrong")},
                                            {SET("wrong"), HAS("absent")},
                                            {GOLD("-100000"), SET("wrong")},
                                            {SET("wrong"), GOLD("-100000")}};
    const uint32_t choice = below(all, sizeof writes / sizeof writes[0]);
    send_write(all, lobby, node, INVALID, writes[choice][0], writes[choice][1]);
}

static void send_removal(struct sim_lobbies *all, struct lobby *lobby, uint32_t node) {
    static const char unset[] = OP("unset", "b", ",'force':true") "," OP("unset", "old", "");
    lobby->edits_left = 0;
    send_write(all, lobby, node, REMOVAL, lobby->ending == IS_UNSET ? unset : NULL, SET("oracle/removed"));
}

static void send_successor(struct sim_lobbies *all, struct lobby *lobby) {
    char ops[SIM_STEP_TEXT_MAX];
    (void)snprintf(ops, sizeof ops, LACKS("old") "," LACKS("late") "," SET("new") "%s",
                   lobby->has_gold ? "," GOLD("1") : "");
    send_write(all, lobby, lobby->successor, SUCCESSION, ops, HAS("old") "," SET("oracle/succeeded"));
}

static bool is_running(const struct sim_lobbies *all, uint32_t index) {
    const struct sim_node *node = &all->world->nodes[index];
    return node->core != NULL && node->paused_until_ms <= all->world->now_ms && !all->world->failed;
}

static bool is_player(const struct lobby *lobby, uint32_t node) {
    return (lobby->players >> node & 1U) != 0 && lobby->edits_left > 0;
}

static void send_something(struct sim_lobbies *all, uint32_t node) {
    struct lobby *lobby = &all->lobbies[below(all, LOBBIES)];
    lobby = is_player(lobby, node) ? lobby : &all->lobbies[below(all, LOBBIES)];
    const bool is_returning = gs_merge_is_pending(all->world->nodes[node].core) && lobby->ending == ONLY_EXPIRES;
    const bool plays = is_player(lobby, node) || is_returning;
    lobby->edits_left += is_returning;
    const bool may_succeed = lobby->wants_successor && node == lobby->successor && lobby->reuses == 0 &&
                             (lobby->ending < IS_DELETED || lobby->is_removed); /* a DELETE has no guard */
    if (!lobby->is_created) {
        create(all, lobby, node);
    } else if (may_succeed && below(all, 2) == 0) {
        send_successor(all, lobby);
    } else if (plays && lobby->ending >= IS_DELETED) {
        send_removal(all, lobby, node);
    } else if (plays) {
        edit(all, lobby, node);
    } else if (lobby->ending == IS_DELETED && below(all, 2) == 0) {
        send_edit(all, lobby, node, SET("late"), 0);
    } else if (below(all, 6) == 0) {
        send_invalid(all, lobby, node);
    } else {
        (void)send_read(all, lobby, node);
    }
}

void sim_lobbies_play(struct sim_lobbies *all) {
    for (uint32_t node = 0; node < all->world->plan.nodes && all->count < REQUESTS_MAX / 2; node++) {
        if (is_running(all, node)) {
            send_something(all, node);
        }
    }
}

/* --- the oracle --- */

/* A lobby and its twin, as one read has returned them. The slices are in the command's arena. */
struct pair {
    const struct gs_view *view;
    struct gs_slice state, twin, oracle;
    int64_t until_ms;
};

static bool has(struct gs_slice map, const char *name) {
    return gs_map_get(map, name).length > 0;
}

static int64_t number_of(struct gs_slice map, const char *name) {
    const struct gs_slice value = gs_map_get(map, name);
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return value.length > 0 ? gs_read_int(&reader) : 0;
}

static struct gs_slice parse_state(struct gs_arena *arena, const struct gs_view *view) {
    struct gs_buffer value = {0};
    if (!view->exists) {
        return text("\x80"); /* an empty map */
    }
    assert_int_equal(gs_json_parse((const char *)view->json.bytes, view->json.length, GS_VALUE_DEPTH_MAX, &value, NULL),
                     0);
    return gs_map_get(sim_copy_value(arena, &value), "state");
}

static struct pair read_pair(struct gs_command *command) {
    struct pair pair = {.view = command->result.read.views[0],
                        .state = parse_state(&command->arena, command->result.read.views[0]),
                        .twin = parse_state(&command->arena, command->result.read.views[1])};
    pair.oracle = gs_map_get(pair.twin, "oracle");
    pair.until_ms = number_of(pair.oracle, "until");
    return pair;
}

static uint32_t count_members(struct gs_slice map) {
    struct gs_reader reader;
    gs_reader_init(&reader, map.bytes, map.length);
    return gs_read_map(&reader, UINT32_MAX);
}

static bool equals_twin(const struct pair *pair) {
    struct gs_reader reader;
    bool is_equal = count_members(pair->state) + 1 == count_members(pair->twin);
    gs_reader_init(&reader, pair->state.bytes, pair->state.length);
    for (uint32_t left = gs_read_map(&reader, UINT32_MAX); left > 0 && is_equal; left--) {
        const struct gs_slice key = gs_read_str(&reader, SIZE_MAX);
        char name[16];
        (void)snprintf(name, sizeof name, "%.*s", (int)key.length, (const char *)key.bytes);
        is_equal = gs_slice_compare(gs_skip_value(&reader), gs_map_get(pair->twin, name)) == 0;
    }
    return is_equal && (int64_t)pair->view->expires_ms == (pair->until_ms == NEVER ? 0 : pair->until_ms);
}

static void report(struct sim_lobbies *all, const struct request *request, const struct pair *pair, const char *fault) {
    struct gs_buffer states = {0};
    if (fault != NULL) {
        gs_json_write(pair->state, &states);
        gs_buffer_text(&states, ", and its twin is ");
        gs_json_write(pair->twin, &states);
        sim_fail(all->world, "lobby %s at node %u %s: it is %.*s", request->lobby->id, request->node, fault,
                 (int)states.length, (const char *)states.bytes);
    }
    gs_buffer_close(&states);
}

/* Returns what is wrong with a read at any time, or NULL. */
static const char *find_fault(const struct sim_lobbies *all, const struct request *request, const struct pair *pair) {
    const struct lobby *lobby = request->lobby;
    if (has(pair->state, "new") && has(pair->oracle, "removed") && number_of(pair->state, "b") != lobby->has_gold) {
        return "shows removed gold";
    }
    if (has(pair->oracle, "removed") || has(pair->oracle, "succeeded")) {
        return NULL;
    }
    if (!pair->view->exists) {
        return pair->until_ms > all->latest_ms ? "is absent before its time" : NULL;
    }
    if (pair->until_ms <= request->sent_ms && !all->world->plan.wrong_clocks) {
        return "is visible after its time";
    }
    return equals_twin(pair) ? NULL : "differs from its twin";
}

static void check_response(struct sim_lobbies *all, struct request *request) {
    struct gs_command *command = request->command;
    struct lobby *lobby = request->lobby;
    if (request->purpose == READ) {
        if (command->error == 0) {
            const struct pair pair = read_pair(command);
            lobby->has_fragment |= has(pair.state, "late") && !has(pair.state, "old");
            report(all, request, &pair, find_fault(all, request, &pair));
        }
        return;
    }
    const struct gs_core *core = all->world->nodes[request->node].core;
    int error = command->error;
    for (uint32_t i = 0; i < command->request.write.count && error == 0; i++) {
        error = command->result.write.items[i].error;
    }
    if (error == 0) {
        const struct gs_write_result *result = command->result.write.items;
        request->event = (struct gs_head){.origin = result->origin, .seq = result->seq};
    }
    lobby->is_removed |= request->purpose == REMOVAL && error == 0;
    const bool is_uncertain = error == GS_ENOTSTORED || error == GS_ESTORE;
    lobby->reuses -= request->purpose == SUCCESSION && error != 0 && !is_uncertain;
    all->seen[SIM_SAW_PAUSED_MERGE] += error == 0 && core != NULL && gs_merge_is_pending(core);
    if (all->is_verbose) {
        printf("%6llu lobby %s: request %td: %s\n", (unsigned long long)all->world->now_ms, lobby->id,
               request - all->requests, error == 0 ? "accepted" : gs_error_name(error));
    }
    if (error == 0 && request->purpose == INVALID) {
        sim_fail(all->world, "lobby %s accepts an invalid write", lobby->id);
    }
}

void sim_lobbies_poll(struct sim_lobbies *all) {
    for (uint32_t i = 0; i < all->world->plan.nodes; i++) {
        const int64_t ms = (int64_t)sim_node_wall_ms(all->world, &all->world->nodes[i]);
        all->latest_ms = ms > all->latest_ms ? ms : all->latest_ms;
    }
    for (uint32_t i = all->first_open; i < all->count; i++) {
        struct request *request = &all->requests[i];
        const bool is_answered = request->command != NULL && request->command->owner == NULL;
        if (is_answered) {
            check_response(all, request);
        }
        if (is_answered || request->epoch != all->world->nodes[request->node].epoch) {
            gs_command_free(request->command);
            request->command = NULL;
        }
        all->first_open += i == all->first_open && request->command == NULL;
    }
}

void sim_lobbies_forgive(struct sim_lobbies *all, uint32_t node) {
    for (uint32_t i = 0; i < all->count; i++) {
        all->requests[i].event.seq = all->requests[i].node == node ? 0 : all->requests[i].event.seq;
    }
}

uint32_t sim_lobbies_count_hidden(const struct sim_lobbies *all, uint32_t node, bool with_rights) {
    uint32_t count = 0;
    for (const struct lobby *lobby = all->lobbies; lobby < all->lobbies + LOBBIES; lobby++) {
        const struct gs_cell *cell = gs_cell_find(all->world->nodes[node].core, type_of(lobby), text(lobby->id));
        count += cell != NULL && cell->expired && (with_rights || cell->expiry != 0);
    }
    return count;
}

bool sim_lobbies_are_settled(struct sim_lobbies *all) {
    bool is_settled = all->first_open == all->count;
    for (const struct sim_node *node = all->world->nodes; node < all->world->nodes + all->world->plan.nodes; node++) {
        is_settled = is_settled && node->core != NULL && (int64_t)sim_node_wall_ms(all->world, node) > all->due_ms &&
                     sim_lobbies_count_hidden(all, node->index, true) == 0;
    }
    return is_settled;
}

/* What one node's log has about a lobby. */
struct story {
    bool is_announced, is_reported;
    uint32_t deletions;
    bool has_missed_write; /* an edit follows a deletion that claims to have all of them */
};

struct stories {
    struct sim_lobbies *all;
    struct story of[LOBBIES];
};

static struct lobby *find_lobby(struct sim_lobbies *all, const struct gs_event *event) {
    for (struct lobby *lobby = all->lobbies; lobby < all->lobbies + LOBBIES && event->change_count > 0; lobby++) {
        if (gs_slice_is(event->changes->aggregate_id, lobby->id) &&
            gs_slice_compare(event->changes->aggregate_type, type_of(lobby)) == 0) {
            return lobby;
        }
    }
    return NULL;
}

static void note_event(void *context, const gs_origin *origin, const struct gs_event *event) {
    struct stories *stories = context;
    const struct lobby *lobby = find_lobby(stories->all, event);
    char actor[16];
    (void)origin;
    if (lobby == NULL) {
        return;
    }
    struct story *story = &stories->of[lobby - stories->all->lobbies];
    const struct gs_slice type = event->event_type;
    story->is_announced |= gs_event_announces_expiry(event);
    story->deletions += gs_event_type_has(type, GS_EVENTS_EXPIRE) && !gs_event_announces_expiry(event);
    story->is_reported |= gs_slice_is(type, GS_EXPIRED_EVENT_TYPE);
    if (story->deletions > 0 && gs_slice_is(type, EVENT_TYPE)) {
        (void)snprintf(actor, sizeof actor, "%.*s", (int)event->actor.length, (const char *)event->actor.bytes);
        story->has_missed_write |= stories->all->requests[strtoul(actor, NULL, 10)].purpose == EDIT;
    }
}

static bool is_listed(const struct sim_lobbies *all, const struct request *request) {
    struct gs_command *forks = sim_session_submit(all->world, request->node, gs_command_new(GS_COMMAND_FORKS));
    bool found = false;
    assert_null(forks->owner);
    for (uint32_t i = 0; i < forks->result.forks.rejection_count; i++) {
        const struct gs_import_rejection *it = &forks->result.forks.rejections[i];
        found |= it->seq == request->event.seq && gs_origin_equal(&it->origin, &request->event.origin);
    }
    gs_command_free(forks);
    return found;
}

/* A return omits a whole event, so the twin alone would not reveal its loss. */
static bool lacks_accepted_write(const struct sim_lobbies *all, const struct lobby *lobby, const struct pair *pair,
                                 bool may_be_listed) {
    bool lacks = false;
    for (uint32_t i = 0; i < all->count && !lacks; i++) {
        char number[16];
        (void)snprintf(number, sizeof number, "%u", i);
        if (all->requests[i].lobby == lobby && all->requests[i].event.seq > 0 && !has(pair->oracle, number)) {
            lacks = !may_be_listed || !is_listed(all, &all->requests[i]);
            all->seen[SIM_SAW_LISTED] += !lobby->has_gold;
        }
    }
    return lacks;
}

static const char *find_successor_fault(const struct lobby *lobby, const struct pair *pair) {
    const uint32_t others = lobby->ending == IS_UNSET ? has(pair->state, "k") : has(pair->state, "late");
    return !has(pair->state, "new")                                     ? "has lost its successor"
           : pair->view->expires_ms != 0                                ? "has passed on its expiry time"
           : number_of(pair->state, "b") != lobby->has_gold             ? "has passed on its gold"
           : count_members(pair->state) != 1 + others + lobby->has_gold ? "has passed on a field"
                                                                        : NULL;
}

/* Returns what is wrong after the convergence, in addition to find_fault, or NULL. */
static const char *find_final_fault(const struct sim_lobbies *all, const struct lobby *lobby, const struct pair *pair,
                                    const struct story *story) {
    const bool is_renewed = pair->until_ms > all->due_ms;
    /* A return lists what spends rights, and the writes to a lobby whose expiry was announced or completed. After
     * a snapshot, it lists those to any lobby whose time may have changed. */
    const bool may_be_listed = lobby->spends || (lobby->has_gold && lobby->ending != ONLY_EXPIRES) ||
                               story->is_announced || story->deletions > 0 || all->world->plan.retention_ms > 0;
    if (pair->view->is_expired) {
        return "is still hidden";
    }
    if (story->has_missed_write || (story->deletions > 0 && is_renewed)) {
        return "was deleted too early";
    }
    if (story->deletions > 1) {
        return "was deleted twice";
    }
    if (lacks_accepted_write(all, lobby, pair, may_be_listed)) {
        return "lacks an accepted write";
    }
    if (has(pair->oracle, "succeeded")) {
        const bool is_removal_listed = lobby->is_removed && !has(pair->oracle, "removed");
        return is_removal_listed ? NULL : find_successor_fault(lobby, pair);
    }
    if (!is_renewed && pair->view->exists) {
        return "has outlived its time";
    }
    if (has(pair->oracle, "removed") || pair->until_ms == 0) {
        return NULL;
    }
    return is_renewed ? (equals_twin(pair) ? NULL : "was renewed, but is damaged")
                      : (story->is_reported ? NULL : "has expired silently");
}

/* Returns the leaderboard as its first season has left it, or nothing if that has not ended. */
static struct gs_slice read_first_season(const struct gs_past *past, struct gs_slice type, const char *id,
                                         struct gs_arena *arena) {
    const struct gs_slice name = text("k");
    const struct gs_season season = {.path = {1, &name}};
    const struct gs_past_point point = {.kind = GS_POINT_TIME, .ms = NEVER, .season = &season};
    struct gs_past_state state = {0};
    struct gs_buffer value = {0};
    assert_int_equal(gs_past_rebuild(past, type, text(id), &point, &state, &(struct gs_problem){0}), 0);
    assert_int_equal(gs_aggregate_write_value(state.aggregate, &value), 0);
    const struct gs_slice board = gs_map_get(sim_copy_value(arena, &value), "k");
    const bool has_ended = state.later.count > 0;
    gs_past_state_close(&state);
    return has_ended ? board : text("");
}

static void check_season(struct sim_lobbies *all, const struct lobby *lobby) {
    struct gs_command *origins = sim_session_submit(all->world, 0, gs_command_new(GS_COMMAND_ORIGINS));
    const struct gs_past past = {.reader = sim_log_reader_new(&all->world->nodes[0].disk),
                                 .defers_versions = true,
                                 .origins = origins->result.origins.names,
                                 .origin_count = origins->result.origins.count};
    assert_int_equal(past.reader->methods->begin(past.reader), 0);
    const struct gs_slice board = read_first_season(&past, text(TWIN_TYPE), lobby->id, &origins->arena);
    if (gs_slice_compare(board, read_first_season(&past, type_of(lobby), lobby->id, &origins->arena)) != 0) {
        sim_fail(all->world, "lobby %s has lost its ended season", lobby->id);
    }
    all->seen[SIM_SAW_SEASON] += board.length > 0;
    past.reader->methods->close(past.reader);
    gs_command_free(origins);
}

static bool is_revived(const struct pair *pair, const struct story *story) {
    return story->is_announced && has(pair->state, "old");
}

static void count_situations(struct sim_lobbies *all, const struct lobby *lobby, const struct pair *pair,
                             const struct story *story) {
    if (is_revived(pair, story)) {
        all->seen[lobby->is_reported_early ? SIM_SAW_REPORTED_REVIVAL : SIM_SAW_REVIVAL]++;
        all->seen[SIM_SAW_CANCELED_REVIVAL] += pair->until_ms == NEVER;
        all->seen[SIM_SAW_REJECTION] += lobby->has_rejection;
    }
    all->seen[SIM_SAW_DELETION] += story->deletions;
    all->seen[SIM_SAW_NEW_GOLD] += lobby->has_gold && has(pair->state, "new");
    all->seen[SIM_SAW_FRAGMENT] += lobby->has_fragment;
}

static void check_lobby(struct sim_lobbies *all, struct lobby *lobby, uint32_t node, const struct story *story) {
    const struct request *request = send_read(all, lobby, node);
    for (int ms = 0; ms < SIM_SESSION_WAIT_MS && request->command->owner != NULL; ms++) {
        sim_run(all->world, 1);
    }
    if (request->command->owner != NULL || request->command->error != 0) {
        sim_fail(all->world, "lobby %s at node %u cannot be read", lobby->id, node);
        return;
    }
    const struct pair pair = read_pair(request->command);
    report(all, request, &pair, find_final_fault(all, lobby, &pair, story));
    const bool has_all_writes = lobby->ending < IS_DELETED;
    sim_observe_expiries(all->world, node, type_of(lobby), lobby->id, has_all_writes ? pair.twin : text(""), all->seen);
    if (node == 0 && !all->world->failed) {
        count_situations(all, lobby, &pair, story);
        if (is_revived(&pair, story) && all->world->plan.retention_ms == 0) {
            check_season(all, lobby);
        }
    }
    sim_lobbies_poll(all);
}

void sim_lobbies_check(struct sim_lobbies *all) {
    for (uint32_t node = 0; node < all->world->plan.nodes; node++) {
        struct stories stories = {.all = all};
        sim_disk_visit(all->world, &all->world->nodes[node].disk, note_event, &stories);
        for (uint32_t i = 0; i < LOBBIES && !all->world->failed; i++) {
            check_lobby(all, &all->lobbies[i], node, &stories.of[i]);
        }
    }
}

static void print_event(void *context, const gs_origin *origin, const struct gs_event *event) {
    struct sim_lobbies *all = context;
    const struct lobby *lobby = find_lobby(all, event);
    const struct gs_core *core = all->world->nodes[0].core;
    const struct gs_origin_state *writer = core != NULL ? gs_registry_find(core, origin) : NULL;
    if (lobby != NULL) {
        printf("%6lld lobby %s: event of %s (%02x): %.*s %.*s\n",
               (long long)(gs_hlc_ms(event->clock) + all->world->now_ms - sim_wall_ms(all->world)), lobby->id,
               writer != NULL ? writer->region : "a region", origin->bytes[0], (int)event->event_type.length,
               (const char *)event->event_type.bytes, (int)event->actor.length, (const char *)event->actor.bytes);
    }
}

void sim_lobbies_print(struct sim_lobbies *all) {
    sim_disk_visit(all->world, &all->world->nodes[0].disk, print_event, all);
}

/* --- setup --- */

static void draw_lobby(struct sim_lobbies *all, uint32_t number) {
    static const enum ending endings[LOBBIES] = {IS_REUSED, IS_REUSED, IS_DELETED, IS_UNSET};
    const uint32_t nodes = all->world->plan.nodes;
    struct lobby *lobby = &all->lobbies[number];
    *lobby = (struct lobby){.id = {(char)('a' + number)}, .ending = endings[number]};
    lobby->is_reported_early = below(all, 4) == 0;
    lobby->has_gold = lobby->ending == IS_UNSET || below(all, 2) == 0;
    lobby->spends = lobby->has_gold && below(all, 2) == 0;
    lobby->wants_successor = lobby->ending == IS_DELETED ? below(all, 2) == 0 : lobby->ending != ONLY_EXPIRES;
    lobby->players = below(all, 2) == 0 ? 1U << below(all, nodes) : 1 + below(all, (1U << nodes) - 1);
    lobby->successor = below(all, nodes);
    lobby->edits_left = 1 + below(all, 8);
}

struct sim_lobbies *sim_lobbies_open(struct sim_world *world, bool is_verbose, uint64_t seen[SIM_SITUATIONS]) {
    enum { SPREAD_MS = 100 };
    struct sim_lobbies *all = calloc(1, sizeof *all);
    assert_non_null(all);
    all->world = world;
    all->rng.state = ~world->plan.seed;
    all->is_verbose = is_verbose;
    all->seen = seen;
    sim_old_expiries_report(REPORTED_TYPE);
    const uint32_t nodes = world->plan.nodes - (world->nodes[world->plan.nodes - 1].core == NULL);
    for (uint32_t i = 0; i < LOBBIES; i++) {
        draw_lobby(all, i);
        if (all->lobbies[i].ending >= IS_DELETED || below(all, 5) > 0) { /* the others begin during the faults */
            create(all, &all->lobbies[i], below(all, nodes));
        }
    }
    sim_run(world, SPREAD_MS);
    for (struct lobby *lobby = all->lobbies; lobby < all->lobbies + LOBBIES; lobby++) {
        for (uint32_t left = lobby->is_created && lobby->has_gold ? 1 + below(all, 2) : 0; left > 0; left--) {
            const uint32_t node = below(all, nodes);
            send_edit(all, lobby, node, below(all, 4) == 0 ? GOLD("100,'once':'welcome'") : GOLD("100"), 0);
        }
    }
    sim_run(world, SPREAD_MS);
    return all;
}

void sim_lobbies_free(struct sim_lobbies *all) {
    for (uint32_t i = 0; all != NULL && i < all->count; i++) {
        gs_command_free(all->requests[i].command);
    }
    free(all);
}
