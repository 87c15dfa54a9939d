/* Acquires the homes that a write needs: sends the requests, bounds the wait, and rejects the write if a home is
 * unavailable. */
#include "node/core/closing/failover.h"
#include "node/core/closing/failure.h"
#include "node/core/closing/lease.h"
#include "node/core/drain/drain.h"
#include "node/core/exchange/update.h"
#include "node/core/home/home.h"
#include "node/core/home/laggards.h"
#include "node/core/home/loans.h"
#include "node/core/home/private.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/members.h"
#include "node/core/peers/paths.h"
#include "node/core/peers/peer.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/erasure.h"
#include "node/core/timers/timers.h"
#include "node/core/waits/deadlines.h"
#include "node/core/waits/waits.h"

#include <stdio.h>
#include <string.h>

enum { HLC_TEXT_SIZE = 25, NAME_SHOWN = 40, NEXT_GROUP_MS = 1, BACKLOG_RETRY_MS = 10 };

/* The home of one aggregate that a write changes. */
struct home {
    struct gs_slice type, id;
    const struct gs_write_change *change;
    const struct gs_origin_state *holder; /* the origin to request it from; NULL: no request is needed */
    bool here;
    bool is_declined; /* the home is in use, and this region lags far behind (laggards.h) */
    bool is_failing;  /* the holder is reachable, but cannot write */
    bool away;        /* the home is unavailable now */
    bool gone;        /* the home is not expected to become available soon */
    char why[160];    /* why the home is missing, for the error message */
    struct gs_home_shown shown;
    uint64_t patience_mono_ms; /* the end of the wait for a silent or unreachable holder */
};

/* The homes of some writes. */
struct gathering {
    struct gs_core *core;
    struct gs_command *command;
    uint32_t missing;               /* the number of missing homes that may still arrive */
    struct gs_wait_watched watched; /* the missing home with the greatest hash */
    uint64_t watched_name;          /* the hash of `watched` */
    uint64_t look_mono_ms;          /* the time of the next retry */
    bool refused;                   /* a write was rejected because a home is unavailable */
    struct gs_keeper keeper;        /* the designated owner that was looked up last */
};

struct gs_home_shown gs_home_show_unreachable(const struct gs_core *core, const struct gs_origin_state *holder) {
    const struct gs_member_entry *member = gs_members_find(core, &holder->key);
    struct gs_home_shown shown = {0};
    if (member != NULL && member->news_mono_ms != 0) {
        shown.heard_ms = core->now_ms - (core->mono_ms - member->news_mono_ms);
    }
    snprintf(shown.region, sizeof shown.region, "%s", holder->region);
    return shown;
}

bool gs_home_is_down(const struct gs_core *core, const struct gs_origin_state *holder) {
    uint64_t heard_ms = gs_home_show_unreachable(core, holder).heard_ms;
    return heard_ms != 0 && core->now_ms - heard_ms >= GS_HOME_DOWN_MS;
}

static void mark_unreachable(const struct gs_core *core, const struct gs_origin_state *holder, struct home *home) {
    char since[HLC_TEXT_SIZE] = "this region was started";
    home->away = true;
    home->shown = gs_home_show_unreachable(core, holder);
    home->gone = gs_home_is_down(core, holder);
    if (home->shown.heard_ms != 0) {
        gs_hlc_format(gs_hlc_from_ms(home->shown.heard_ms), since);
    }
    const struct gs_trust_entry *trusted = gs_trust_find_key(core->config.trust, &holder->key);
    if (trusted != NULL && trusted->revoked) {
        snprintf(home->why, sizeof home->why, "the key of its home %s is revoked, and the region is not retired yet",
                 holder->region);
    } else {
        snprintf(home->why, sizeof home->why, "its home %s has been unreachable since %s", holder->region, since);
    }
}

static bool is_large(const struct gs_command *command) {
    return command->progress.write.need_count > GS_HOME_FEW;
}

/* The holder has a short time to respond, which restarts with each message from it. Large requests can keep a healthy
 * region busy for longer, so they wait while its link is up, until it has been silent for GS_HOME_DOWN_MS. */
static void check_holder(const struct gathering *gathering, const struct gs_origin_state *holder, struct home *home) {
    const struct gs_core *core = gathering->core;
    const struct gs_peer_state *peer = gs_relay_peer(core, &holder->key);
    bool large = is_large(gathering->command);
    bool linked = peer != NULL && (large ? !gs_home_is_down(core, holder) : gs_detector_hears(core, peer));
    uint64_t silence_ms = large ? GS_HOME_DOWN_MS : GS_HOME_SILENCE_MS;
    const uint64_t search_end = gs_relay_search_end(core, &holder->key);
    home->holder = holder;
    home->patience_mono_ms = search_end > home->patience_mono_ms ? search_end : home->patience_mono_ms;
    if (linked && peer->heard_mono_ms + silence_ms > home->patience_mono_ms) {
        home->patience_mono_ms = peer->heard_mono_ms + silence_ms;
    }
    const char *failure = gs_failure_reason(core, &holder->key);
    if (!linked || core->mono_ms >= home->patience_mono_ms) {
        mark_unreachable(core, holder, home);
    } else if (failure != NULL) { /* the request still waits, because the failure may be brief */
        home->is_failing = true;
        home->shown = gs_home_show_unreachable(core, holder);
        snprintf(home->why, sizeof home->why, "its home %s cannot write, because %s", holder->region, failure);
    }
}

/* Handles a home that no origin holds, which the designated owner must create. */
static int check_unheld(struct gathering *gathering, struct home *home) {
    struct gs_core *core = gathering->core;
    gs_keeper_find_designated(core, home->type, home->id, &gathering->keeper);
    const struct gs_keeper keeper = gathering->keeper;
    if (!keeper.draws) {
        home->away = !keeper.soon;
        snprintf(home->why, sizeof home->why, "%s", keeper.why);
    } else if (keeper.origin != core->origins.self) {
        check_holder(gathering, keeper.origin, home);
    } else if (core->log.writer.count + gathering->command->request.write.count >= GS_BATCH_EVENTS_MAX) {
        /* Creating the home takes an event, and the group's remaining space is reserved for the command. */
        home->patience_mono_ms = core->mono_ms + NEXT_GROUP_MS;
    } else {
        int error = gs_home_begin(core, home->type, home->id);
        home->here = error == 0;
        return error == GS_EBUSY || error == GS_EINVAL ? 0 : error;
    }
    return 0;
}

/* Makes the record of a home that is here say whether it stays after the write. */
static int settle(const struct gathering *gathering, struct home *home) {
    struct gs_core *core = gathering->core;
    const bool is_lent = gs_loan_lender(core, home->type, home->id) != NULL;
    if ((!is_lent && gs_drains_open_count(core) == 0) || gs_loan_is_wanted(core, gathering->command, home->change)) {
        return 0;
    }
    const bool has_room = core->log.writer.count + gathering->command->request.write.count + 1 < GS_BATCH_EVENTS_MAX;
    int error = 0;
    if (has_room) {
        error = gs_home_keep(core, home->type, home->id);
    } else if (is_lent) {
        home->here = false;
        home->patience_mono_ms = core->mono_ms + NEXT_GROUP_MS;
    }
    return error == GS_EBUSY || error == GS_EINVAL ? 0 : error;
}

static bool is_operators_move(const struct home *home) {
    struct gs_slice type;
    return gs_home_names(home->change->aggregate_type, &type);
}

static void check_lag(const struct gathering *gathering, struct home *home) {
    home->is_declined = !home->away && home->why[0] == '\0' && !is_operators_move(home) &&
                        gs_laggard_is_declined(gathering->core, gathering->command, gs_home_name(home->type, home->id));
    if (home->is_declined) {
        home->shown = gs_home_show_unreachable(gathering->core, home->holder);
        snprintf(home->why, sizeof home->why, "it is in use in its home %s, and this region lags far behind that one",
                 home->holder->region);
    }
}

static int locate_home(struct gathering *gathering, struct home *home) {
    struct gs_core *core = gathering->core;
    uint64_t since = gathering->command->progress.write.home_mono_ms;
    home->patience_mono_ms = (since != 0 ? since : core->mono_ms) + GS_HOME_SILENCE_MS;
    if (gs_home_step_of(core, home->type) == GS_HOME_STOPS) {
        const char *region = "";
        if (gs_home_is_only_told(gs_home_type_find(core, home->type))) {
            snprintf(home->why, sizeof home->why, "this region has not yet caught up with the other regions");
        } else if (gs_homes_missing(core, home->type, 1, &region) > 0) {
            snprintf(home->why, sizeof home->why, "region %s has not yet confirmed that the type has homes", region);
            const char *why = NULL;
            home->away = gs_homes_find_absent(core, &why) != NULL;
        }
        return 0;
    }
    const struct gs_origin_state *holder = NULL;
    int error = gs_home_holder(core, home->type, home->id, &holder);
    if (error == GS_EBUSY) {
        snprintf(home->why, sizeof home->why, "no events from its home region have arrived yet");
        return 0;
    }
    if (error != 0) {
        home->away = home->gone = true;
        snprintf(home->why, sizeof home->why, "this region cannot read the record of its home");
        return 0;
    }
    home->here = holder != NULL && holder == core->origins.self;
    if (holder == NULL) {
        return check_unheld(gathering, home);
    }
    if (home->here) {
        return settle(gathering, home);
    }
    gs_loan_note_missed(core, home->type, home->id);
    if (gs_registry_is_present(core, holder)) {
        check_holder(gathering, holder, home);
        check_lag(gathering, home);
    } else {
        home->away = holder->closed == 0;
        if (home->away) {
            home->shown = gs_home_show_unreachable(core, holder);
        }
        snprintf(home->why, sizeof home->why,
                 "ownership is transferred only after an earlier incarnation of its home %s is closed", holder->region);
    }
    return 0;
}

/* An unreachable holder may return shortly, because a broken link is reconnected at once. A client that has asked
 * for a long wait gives this region the time to catch up. The wait for a failing holder ends before the deadline,
 * whose rejection would blame this region's load. */
static bool may_come(const struct gathering *gathering, const struct home *home) {
    if (home->is_failing &&
        gs_deadlines_is_missed(gathering->core, gathering->command, 2 * (uint64_t)GS_WAIT_RETRY_MS)) {
        return false;
    }
    if (home->is_declined) {
        return gathering->command->wait_ms > GS_HOME_WAIT_MS;
    }
    return !home->away || (!home->gone && gathering->core->mono_ms < home->patience_mono_ms);
}

bool gs_homes_may_wait(const struct gs_core *core, const struct gs_command *command) {
    uint32_t most = command->waits_max > 0 ? command->waits_max * GS_HOME_WAITS_SHARE : GS_HOME_WAITS_OWN;
    most += gs_timers_waiting_count(core); /* timers have their own limit */
    return !gs_waits_are_shut(core) && gs_waits_count(core, GS_LINE_REGIONS) < GS_WAITS_MAX &&
           gs_waits_count(core, GS_LINE_REGIONS) < most;
}

static bool may_wait(const struct gs_core *core, const struct gs_command *command) {
    return gs_homes_may_wait(core, command) && core->mono_ms < command->progress.write.home_until_mono_ms;
}

static void reject(struct gathering *gathering, uint32_t index, const struct home *home) {
    struct gs_write_result *result = &gathering->command->result.write.items[index];
    const char *busy = "the request timed out while other regions were using the aggregate";
    if (!gs_homes_may_wait(gathering->core, gathering->command)) {
        busy = "too many requests are already waiting for homes in this region";
    } else if (is_large(gathering->command)) {
        busy = "the ownership transfers for this large request did not all finish in time; send a longer Wait, or "
               "fewer aggregates";
    }
    gathering->refused = true;
    gathering->core->homes->refused += home->is_declined ? 0 : 1;
    gathering->command->is_shed = gathering->command->is_shed || home->is_declined;
    result->error = home->is_declined ? GS_EOVERLOADED : GS_EHOME;
    result->home = home->shown;
    result->awaits_failover = !home->is_declined && gs_failover_is_expected(gathering->core);
    gs_problem_set(&result->problem, result->error, "", "%.*s/%.*s was not changed: %s",
                   home->type.length < NAME_SHOWN ? (int)home->type.length : NAME_SHOWN, (const char *)home->type.bytes,
                   home->id.length < NAME_SHOWN ? (int)home->id.length : NAME_SHOWN, (const char *)home->id.bytes,
                   home->why[0] != '\0' ? home->why : busy);
}

bool gs_home_is_needed(const struct gs_core *core, const struct gs_write *write, uint32_t index,
                       struct gs_slice *ret_type) {
    *ret_type = write->changes[index].aggregate_type;
    /* An erasure commutes with every write, and a write to an erased aggregate is rejected in every region. */
    if (write->changes[index].kind == GS_WRITE_ERASE ||
        gs_erasure_has(core, *ret_type, write->changes[index].aggregate_id)) {
        return false;
    }
    if (write->internal) { /* a client's write to a home record is rejected, and must not move the home */
        (void)gs_home_names(write->changes[index].aggregate_type, ret_type);
    }
    return gs_home_step_of(core, *ret_type) >= GS_HOME_STOPS;
}

static bool is_concerned(const struct gs_core *core, const struct gs_write *write, uint32_t index,
                         struct home *ret_home) {
    *ret_home = (struct home){.id = write->changes[index].aggregate_id, .change = &write->changes[index]};
    return gs_home_is_needed(core, write, index, &ret_home->type);
}

/* Returns a nonzero number that changes with each move. It changes again when an outgoing transfer is stored, because
 * peers treat a request as outdated until that transfer is sent. */
static uint64_t mark_of(const struct gs_core *core, const struct home *home) {
    const struct gs_cell *record = gs_home_record(core, home->type, home->id);
    bool leaving = record != NULL && record->aggregate != NULL &&
                   record->warm->last_own_seq > gs_vector_seq(&core->log.stored, &core->origins.self->origin);
    return (record != NULL ? record->version : 0) << 2 | (leaving ? 2 : 1);
}

/* The hashes are effectively random, so about log n of n homes get watched, in whatever order they arrive. */
static void count_missing(struct gathering *gathering, const struct home *home, uint32_t write, uint32_t change) {
    uint64_t name = gs_home_name(home->type, home->id);
    if (name >= gathering->watched_name) {
        gathering->watched_name = name;
        gathering->watched = (struct gs_wait_watched){write, change, mark_of(gathering->core, home)};
    }
    if (home->holder != NULL && gathering->missing == 0) {
        gs_waits_note_holder(gathering->command, home->type, home->id, home->holder->region);
    }
    gathering->missing++;
    if (home->patience_mono_ms > gathering->core->mono_ms && home->patience_mono_ms < gathering->look_mono_ms) {
        gathering->look_mono_ms = home->patience_mono_ms;
    }
}

static int locate_homes(struct gathering *gathering, uint32_t index) {
    const struct gs_write *write = &gathering->command->request.write.writes[index];
    int error = 0;
    for (uint32_t i = 0; i < write->change_count && error == 0 && !gathering->refused; i++) {
        struct home home;
        if (!is_concerned(gathering->core, write, i, &home)) {
            continue;
        }
        struct gs_write_result *result = &gathering->command->result.write.items[index];
        result->at_home = true;
        if (gs_peer_lease_is_fenced(gathering->core)) {
            result->error = gs_peer_lease_refuse(gathering->core, &result->problem);
            gathering->refused = true;
            break;
        }
        error = locate_home(gathering, &home);
        if (error == 0 && !home.here &&
            !(may_come(gathering, &home) && may_wait(gathering->core, gathering->command))) {
            reject(gathering, index, &home);
        } else if (error == 0 && !home.here) {
            count_missing(gathering, &home, index, i);
        }
    }
    return error;
}

/* A home that moves often could always leave before the request arrives. The request then goes to all peers, so that
 * the next holder already has it. */
static void ask(struct gathering *gathering, const struct home *home, struct gs_update *update) {
    struct gs_core *core = gathering->core;
    struct gs_peer_state *holder = gs_relay_peer(core, &home->holder->key); /* NULL while the link reconnects */
    uint64_t name = gs_home_name(home->type, home->id);
    struct gs_home_need *need = gs_home_need_find(gathering->command, name);
    uint64_t mark = mark_of(core, home);
    if (need->asked == mark && gs_origin_equal(&need->asked_of, &home->holder->origin)) {
        return;
    }
    if (is_large(gathering->command) &&
        gs_homes_comes_first(core, name, &core->origins.self->origin, gathering->command->progress.write.since_ms)) {
        return; /* an older local write requests it; duplicates from many batches would fill the links */
    }
    const bool is_move = is_operators_move(home);
    if (!is_move && gs_laggard_defers(core, home->type, home->id, need)) {
        const uint64_t retry_mono_ms =
            core->mono_ms + (is_large(gathering->command) ? GS_WAIT_RETRY_MS : BACKLOG_RETRY_MS);
        gathering->look_mono_ms = retry_mono_ms < gathering->look_mono_ms ? retry_mono_ms : gathering->look_mono_ms;
        return;
    }
    need->asked = mark;
    need->asked_of = home->holder->origin;
    const bool borrows = gs_loan_is_wanted(core, gathering->command, home->change);
    bool all = gs_home_is_on_the_move(core, name);
    const struct gs_home_question question = {.asker = core->origins.self->origin,
                                              .since_ms = is_move ? GS_HOME_OPERATOR_SINCE_MS
                                                                  : gathering->command->progress.write.since_ms,
                                              .type = home->type,
                                              .id = home->id,
                                              .borrows = borrows};
    if (holder != NULL) {
        gs_laggard_confirm(core, holder, &home->holder->origin, update);
    }
    for (uint32_t i = 0; i < gs_relay_peer_count(core); i++) {
        struct gs_peer_state *peer = gs_relay_peer_at(core, i);
        if (peer == holder || all) {
            struct gs_buffer message = {0};
            gs_message_write_home(&question, &message);
            gs_relay_ask(core, peer, GS_LANE_FRESH, &message, update); /* must not overtake a transfer */
        }
    }
}

static int ask_for_write(struct gathering *gathering, uint32_t index, struct gs_update *update) {
    const struct gs_write *write = &gathering->command->request.write.writes[index];
    int error = 0;
    for (uint32_t i = 0; i < write->change_count && error == 0; i++) {
        struct home home;
        if (is_concerned(gathering->core, write, i, &home)) {
            error = locate_home(gathering, &home);
            if (error == 0 && !home.here && !home.away && home.holder != NULL) {
                ask(gathering, &home, update);
            }
        }
    }
    return error;
}

/* The pings reveal an unresponsive holder even while its link is still open. */
static void ping_all(struct gs_core *core, struct gs_update *update) {
    for (uint32_t i = 0; i < gs_relay_peer_count(core); i++) {
        gs_paths_ping(core, gs_relay_peer_at(core, i), update);
    }
}

/* Requests a home at once if it has moved or is newly missing. Periodically requests all missing homes, including those
 * of later writes. */
static int ask_for_all(struct gathering *gathering, uint32_t first, uint32_t end, struct gs_update *update) {
    struct gs_core *core = gathering->core;
    struct gs_command *command = gathering->command;
    bool again = core->mono_ms >= command->progress.write.home_ask_mono_ms;
    int error = 0;
    for (uint32_t i = 0; again && i < command->progress.write.need_count; i++) {
        command->progress.write.needs[i].asked = 0;
    }
    for (uint32_t i = first; i < (again ? command->request.write.count : end) && error == 0; i++) {
        error = ask_for_write(gathering, i, update);
    }
    if (again) {
        command->progress.write.home_ask_mono_ms = core->mono_ms + GS_WAIT_RETRY_MS;
        if (error == 0) {
            ping_all(core, update);
        }
    }
    return error;
}

bool gs_homes_are_as_before(const struct gs_core *core, const struct gs_command *command) {
    const struct gs_wait *wait = &command->wait;
    GS_ASSERT(wait->reason == GS_WAIT_HOMES);
    struct home home;
    return is_large(command) && core->mono_ms < wait->deadline_mono_ms && may_wait(core, command) &&
           is_concerned(core, &command->request.write.writes[wait->watched.write], wait->watched.change, &home) &&
           mark_of(core, &home) == wait->watched.mark;
}

int gs_homes_gather(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end,
                    struct gs_update *update) {
    struct gathering gathering = {.core = core, .command = command, .look_mono_ms = UINT64_MAX};
    int error = 0;
    if (command->progress.write.home_counted_mono_ms != 0) {
        core->homes->waited_ms += core->mono_ms - command->progress.write.home_counted_mono_ms;
        command->progress.write.home_counted_mono_ms = 0;
    }
    for (uint32_t i = first; i < end && error == 0 && !gathering.refused; i++) {
        error = core->homes->types.count > 0 ? locate_homes(&gathering, i) : 0;
    }
    if (error != 0 || gathering.refused || gathering.missing == 0) {
        return gs_gate_unless(error, gathering.refused ? GS_GATE_DONE : GS_GATE_PASS);
    }
    gs_homes_stand_in_line(core, command);
    error = ask_for_all(&gathering, first, end, update);
    if (command->progress.write.home_mono_ms == 0) {
        command->progress.write.home_mono_ms = core->mono_ms;
        core->homes->waits++;
    }
    command->progress.write.home_counted_mono_ms = core->mono_ms;
    command->wait.watched = gathering.watched;
    const uint64_t ask_mono_ms = command->progress.write.home_ask_mono_ms;
    const uint64_t retry_mono_ms = gathering.look_mono_ms < ask_mono_ms ? gathering.look_mono_ms : ask_mono_ms;
    return gs_gate_unless(error, gs_gate_wait(command, GS_WAIT_HOMES, retry_mono_ms));
}
