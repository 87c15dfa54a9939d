#include "node/core/home/laggards.h"

#include "node/core/drain/drain.h"
#include "node/core/home/asked.h"
#include "node/core/home/loans.h"
#include "node/core/log/lag.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/waits/waits.h"

#include <string.h>

enum {
    COMMITS_MS = 100,          /* allows for an ordinary commit in each of the two regions */
    BACKLOG_BYTES = 128 * 1024 /* even a slow store commits less than this in time */
};

static bool is_protected(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    const struct gs_cell *cell = gs_cell_find(core, type, id);
    const struct gs_origin_state *holder = NULL;
    const char *lender = gs_loan_lender(core, type, id);
    return cell != NULL && gs_hlc_ms(cell->updated) + GS_HOME_IN_USE_MS > core->now_ms &&
           gs_home_step_of(core, type) == GS_HOME_OWNED && gs_home_recorded_holder(core, type, id, &holder) == 0 &&
           holder != NULL && gs_drain_of_region(core, holder->region) == NULL &&
           (lender == NULL || strcmp(lender, core->origins.self->region) != 0);
}

static void send_stored(struct gs_core *core, struct gs_peer_state *peer, const struct gs_stored_word *word,
                        struct gs_update *update) {
    struct gs_buffer message = {0};
    gs_message_write_stored(word, &message);
    gs_relay_ask(core, peer, GS_LANE_CONTROL, &message, update);
}

/* Returns the last event of this node that the peer is known to have stored. */
static uint64_t find_confirmed(const struct gs_peer_state *peer, const gs_origin *self) {
    const uint64_t told = gs_vector_seq(&peer->told, self);
    return gs_origin_equal(&peer->stored.origin, self) && peer->stored.seq > told ? peer->stored.seq : told;
}

/* One confirmation serves all requests of a peer, so that they are declined at once while it is overdue. */
static int check_peer(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update) {
    const gs_origin *self = &core->origins.self->origin;
    const uint64_t confirmed = find_confirmed(peer, self);
    const uint64_t stored = gs_vector_seq(&core->log.stored, self);
    const uint64_t patience_ms = peer->round_trip_ms + GS_HOME_LAG_MS;
    uint64_t bytes = 0;
    uint64_t age_ms = 0;
    gs_lag_own(core, confirmed, &bytes, &age_ms);
    if (confirmed >= stored || age_ms <= (bytes < BACKLOG_BYTES ? patience_ms : peer->round_trip_ms + COMMITS_MS)) {
        return 0;
    }
    const bool is_asked = gs_origin_equal(&peer->awaited.origin, self);
    const bool is_recent = is_asked && core->mono_ms - peer->awaited_mono_ms <= patience_ms;
    if (is_asked && confirmed < peer->awaited.seq) {
        return is_recent ? GS_EBUSY : GS_EOVERLOADED;
    }
    if (is_recent) {
        return 0;
    }
    peer->awaited = (struct gs_stored_word){.asks = true, .origin = *self, .seq = stored};
    peer->awaited_mono_ms = core->mono_ms;
    send_stored(core, peer, &peer->awaited, update);
    return GS_EBUSY;
}

int gs_laggard_admit(struct gs_core *core, struct gs_slice type, struct gs_slice id, const struct gs_home_ask *ask,
                     struct gs_update *update) {
    if (ask->since_ms == GS_HOME_OPERATOR_SINCE_MS || !is_protected(core, type, id)) {
        return 0;
    }
    struct gs_peer_state *peer = gs_relay_peer(core, &gs_registry_find(core, &ask->asker)->key);
    GS_ASSERT(peer != NULL);
    const int error = check_peer(core, peer, update);
    if (error != GS_EOVERLOADED) {
        return error;
    }
    struct gs_buffer message = {0};
    gs_message_write_declined(
        &(struct gs_home_question){.asker = ask->asker, .since_ms = ask->since_ms, .type = type, .id = id}, &message);
    gs_relay_send(core, peer, GS_LANE_CONTROL, &message, update);
    return error;
}

/* A fast store may always have many bytes pending, so a request waits only for those that were there before it. */
bool gs_laggard_defers(const struct gs_core *core, struct gs_slice type, struct gs_slice id,
                       struct gs_home_need *need) {
    const struct gs_groups *log = &core->log;
    const uint64_t commit_ms = log->in_flight ? core->mono_ms - log->sealed_mono_ms : 0;
    const bool has_backlog = log->in_flight && (commit_ms > GS_HOME_LAG_MS / 2 ||
                                                log->sealed_bytes + log->open.records.length >= BACKLOG_BYTES);
    if (!has_backlog || (need->backlog_group != 0 && log->stored_group >= need->backlog_group) ||
        !is_protected(core, type, id)) {
        return false;
    }
    if (need->backlog_group == 0) {
        need->backlog_group = log->open.number;
        need->backlog_mono_ms = core->mono_ms;
    }
    if (commit_ms > GS_HOME_LAG_MS || core->mono_ms - need->backlog_mono_ms > GS_HOME_LAG_MS) {
        need->declined_until_mono_ms = core->mono_ms + GS_HOME_ASK_MS;
    }
    return true;
}

void gs_laggard_confirm(struct gs_core *core, struct gs_peer_state *peer, const gs_origin *holder,
                        struct gs_update *update) {
    const struct gs_stored_word word = {.origin = *holder, .seq = gs_vector_seq(&core->log.stored, holder)};
    if (word.seq == 0 || word.seq == peer->volunteered_seq) {
        return;
    }
    peer->volunteered_seq = word.seq;
    send_stored(core, peer, &word, update);
}

void gs_laggard_note_declined(struct gs_core *core, const struct gs_home_question *question) {
    const uint64_t name = gs_home_name(question->type, question->id);
    for (struct gs_command *it = gs_waits_first(core, GS_LINE_REGIONS); it != NULL; it = it->wait.newer) {
        struct gs_home_need *need = it->wait.reason == GS_WAIT_HOMES ? gs_home_need_find(it, name) : NULL;
        if (need != NULL) {
            need->declined_until_mono_ms = core->mono_ms + GS_HOME_ASK_MS;
            gs_waits_wake(core);
        }
    }
}

bool gs_laggard_is_declined(const struct gs_core *core, const struct gs_command *command, uint64_t name) {
    const struct gs_home_need *need = command->progress.write.needs != NULL ? gs_home_need_find(command, name) : NULL;
    return need != NULL && core->mono_ms < need->declined_until_mono_ms;
}
