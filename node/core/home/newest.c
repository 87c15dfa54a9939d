/* Reads of the newest state. The home reports its last event, and the read waits until that event is applied here. If
 * the queried region has transferred the home, the read continues with the new holder. */
#include "node/base/assertion.h"
#include "node/core/closing/lease.h"
#include "node/core/exchange/update.h"
#include "node/core/home/home.h"
#include "node/core/home/private.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/members.h"
#include "node/core/peers/peer.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/waits/waits.h"
#include "node/core/write/writers.h"

#include <stdio.h>
#include <string.h>

bool gs_homes_may_decide(const struct gs_core *core) {
    return (gs_writer_obstacles(core, GS_WRITER_HOMES) & ~(unsigned)GS_OBSTACLE_STORE_AWAY) == 0;
}

/* A peer's query that waits for the home record to load. */
struct gs_home_deferred {
    gs_peer peer;
    uint64_t number;
    uint8_t type_length, id_length;
    uint8_t names[2 * GS_ID_BYTES_MAX];
};

/* True if the event that the queried region reported is applied here. */
static bool has_arrived(const struct gs_core *core, const struct gs_command *command) {
    const struct gs_read_progress *newest = &command->progress.read;
    return newest->said.seq > 0 && gs_vector_seq(&core->origins.applied, &newest->said.origin) >= newest->said.seq;
}

/* Returns the home's holder, or the origin that would create the home. Returns NULL if it is unknown. */
static const struct gs_origin_state *find_home(struct gs_core *core, const struct gs_read_key *key) {
    const struct gs_origin_state *home = NULL;
    struct gs_keeper keeper = {0};
    if (gs_home_step_of(core, key->aggregate_type) == GS_HOME_OWNED &&
        gs_home_holder(core, key->aggregate_type, key->aggregate_id, &home) == 0 && home == NULL) {
        gs_keeper_find(core, key->aggregate_type, key->aggregate_id, &keeper);
        home = keeper.draws ? keeper.origin : NULL;
    }
    return home;
}

/* The holder's own events are not enough: it may have regained the home since its last event, together with other
 * regions' writes. This node has those writes if its log shows that origin as the holder, or has an event that the
 * origin wrote after its response. */
static bool is_newest(const struct gs_core *core, const struct gs_command *command,
                      const struct gs_origin_state *home) {
    const struct gs_head *said = &command->progress.read.said;
    if (home == core->origins.self) {
        return gs_homes_may_decide(core);
    }
    bool is_known = home != NULL && gs_origin_equal(&home->origin, &said->origin);
    return command->progress.read.is_home && has_arrived(core, command) &&
           (is_known || gs_vector_seq(&core->origins.applied, &said->origin) > said->seq);
}

static void reject(struct gs_core *core, struct gs_command *command, const struct gs_origin_state *home,
                   struct gs_update *update) {
    core->homes->refused++;
    command->error = GS_EHOME;
    command->home = home != NULL ? gs_home_show_unreachable(core, home) : (struct gs_home_shown){0};
    const char *why = "does not respond";
    if (home != NULL && (home == core->origins.self || !gs_registry_is_present(core, home))) {
        why = "is retired or has a new incarnation, and has not transferred ownership yet";
    } else if (!gs_homes_may_wait(core, command)) {
        why = "was not contacted, because too many requests are already waiting for homes";
    }
    gs_problem_set(&command->problem, GS_EHOME, "newest",
                   "the aggregate's home %s %s; omit newest to read the local replica",
                   home != NULL ? home->region : "(not yet assigned)", why);
    gs_update_answer(update, command);
}

/* Retries use the same query number, so a delayed response still counts. */
static void ask(struct gs_core *core, struct gs_command *command, struct gs_peer_state *peer,
                struct gs_update *update) {
    struct gs_buffer message = {0};
    struct gs_read_progress *newest = &command->progress.read;
    newest->ask_mono_ms = core->mono_ms + GS_WAIT_RETRY_MS;
    const struct gs_head_word word = {.asks = true,
                                      .number = newest->number,
                                      .type = command->request.read.keys[0].aggregate_type,
                                      .id = command->request.read.keys[0].aggregate_id};
    gs_message_write_head(&word, &message);
    gs_relay_ask(core, peer, GS_LANE_CONTROL, &message, update);
}

/* Returns true if it has taken the command. */
bool gs_home_holds_read(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_READ);
    struct gs_read_progress *newest = &command->progress.read;
    if (!command->request.read.newest || newest->is_over ||
        gs_home_step_of(core, command->request.read.keys[0].aggregate_type) < GS_HOME_STOPS) {
        return false;
    }
    if (gs_peer_lease_has_lapsed(core)) {
        command->error = gs_peer_lease_refuse(core, &command->problem);
        gs_update_answer(update, command);
        return true;
    }
    const struct gs_origin_state *home = find_home(core, &command->request.read.keys[0]);
    if (is_newest(core, command, home)) {
        newest->is_over = true; /* the command may pass here again after its state is loaded */
        return false;
    }
    if (newest->number == 0) {
        newest->number = ++core->homes->questions;
        newest->since_mono_ms = core->mono_ms;
        newest->until_mono_ms =
            core->mono_ms + (command->wait_ms > GS_HOME_WAIT_MS ? command->wait_ms : GS_HOME_WAIT_MS);
    }
    struct gs_peer_state *peer = home != NULL ? gs_relay_peer(core, &home->key) : NULL;
    bool able = peer != NULL && gs_registry_is_present(core, home);
    if (able && !gs_origin_equal(&home->origin, &newest->asked)) {
        newest->asked = home->origin;
        newest->since_mono_ms = newest->ask_mono_ms = core->mono_ms;
    }
    uint64_t heard = able && peer->heard_mono_ms > newest->since_mono_ms ? peer->heard_mono_ms : newest->since_mono_ms;
    const uint64_t search_end = home != NULL ? gs_relay_search_end(core, &home->key) : 0;
    const uint64_t silent_mono_ms = search_end > heard + GS_HOME_SILENCE_MS ? search_end : heard + GS_HOME_SILENCE_MS;
    bool gone =
        home != NULL && home != core->origins.self && !gs_detector_hears(core, peer) && gs_home_is_down(core, home);
    if (gone || core->mono_ms >= newest->until_mono_ms || core->mono_ms >= silent_mono_ms ||
        !gs_homes_may_wait(core, command)) {
        reject(core, command, home, update);
        return true;
    }
    if (able && core->mono_ms >= newest->ask_mono_ms) {
        ask(core, command, peer, update);
    }
    if (home != NULL) {
        const struct gs_read_key *key = command->request.read.keys;
        gs_waits_note_holder(command, key->aggregate_type, key->aggregate_id, home->region);
    }
    gs_gate_wait(command, GS_WAIT_NEWEST, silent_mono_ms);
    gs_waits_add(core, command, update);
    return true;
}

/* Includes the events that are not sealed yet, because one of them may have created the home. */
static uint64_t last_written(const struct gs_core *core) {
    return core->log.writer.first_seq + core->log.writer.count - 1;
}

/* A query that finds no room is dropped: the peer repeats it. */
static void defer(struct gs_homes *homes, const struct gs_peer_state *peer, const struct gs_head_word *question) {
    if (homes->deferred_count == GS_HOME_DEFERRED_MAX) {
        return;
    }
    gs_array_reserve((void **)&homes->deferred, &homes->deferred_capacity, homes->deferred_count,
                     sizeof *homes->deferred);
    struct gs_home_deferred *deferred = &homes->deferred[homes->deferred_count++];
    *deferred = (struct gs_home_deferred){.peer = peer->id,
                                          .number = question->number,
                                          .type_length = (uint8_t)question->type.length,
                                          .id_length = (uint8_t)question->id.length};
    memcpy(deferred->names, question->type.bytes, question->type.length);
    memcpy(deferred->names + question->type.length, question->id.bytes, question->id.length);
}

static int respond(struct gs_core *core, struct gs_peer_state *peer, const struct gs_head_word *question,
                   struct gs_update *update) {
    struct gs_buffer message = {0};
    int error = gs_home_load(core, question->type, question->id);
    if (error == GS_EBUSY) {
        defer(core->homes, peer, question);
    }
    if (error != 0) {
        return error == GS_EBUSY ? 0 : error;
    }
    const struct gs_head_word word = {.number = question->number,
                                      .is_home = gs_home_step_of(core, question->type) == GS_HOME_OWNED &&
                                                 gs_home_is_here(core, question->type, question->id),
                                      .origin = core->origins.self->origin,
                                      .seq = last_written(core)};
    gs_message_write_head(&word, &message);
    gs_relay_send(core, peer, GS_LANE_CONTROL, &message, update);
    return 0;
}

int gs_home_head_word(struct gs_core *core, struct gs_peer_state *peer, const struct gs_head_word *word,
                      struct gs_update *update) {
    if (word->asks) {
        bool responds = gs_homes_may_decide(core) && last_written(core) > 0 && !gs_peer_lease_has_lapsed(core);
        return responds ? respond(core, peer, word, update) : 0;
    }
    for (struct gs_command *command = gs_waits_first(core, GS_LINE_REGIONS); command != NULL;
         command = command->wait.newer) {
        if (command->wait.reason == GS_WAIT_NEWEST && command->progress.read.number == word->number &&
            !command->progress.read.is_home) {
            command->progress.read.said = (struct gs_head){.origin = word->origin, .seq = word->seq};
            command->progress.read.is_home = word->is_home;
            gs_waits_wake(core);
        }
    }
    return 0;
}

int gs_homes_loaded(struct gs_core *core, struct gs_update *update) {
    struct gs_homes *homes = core->homes;
    uint32_t count = homes->deferred_count;
    int error = 0;
    homes->look = homes->look || homes->ended_count > 0; /* ended.c may wait for a record, too */
    homes->deferred_count = 0; /* queries that still wait are added again, at or before their old position */
    for (uint32_t i = 0; i < count && error == 0; i++) {
        const struct gs_home_deferred deferred = homes->deferred[i];
        const struct gs_head_word word = {.asks = true,
                                          .number = deferred.number,
                                          .type = gs_slice_make(deferred.names, deferred.type_length),
                                          .id =
                                              gs_slice_make(deferred.names + deferred.type_length, deferred.id_length)};
        const struct gs_cell *record = gs_home_record(core, word.type, word.id);
        struct gs_peer_state *peer = gs_relay_find(core, deferred.peer);
        bool load_failed = record != NULL && record->aggregate == NULL && !record->asked;
        error = peer != NULL && !load_failed ? gs_home_head_word(core, peer, &word, update) : 0;
    }
    return error;
}
