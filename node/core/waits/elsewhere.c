/* Delays a response until other regions have stored the write. They must reach a version vector: the write's event or,
 * if nothing was written, everything that the response shows. A peer reveals what it has stored through its vectors,
 * the dependencies of its batches and, if its version can, explicit confirmations. This node sends one request for each
 * commit, and the peer one confirmation for each of its own commits. */
#include "node/core/closing/lease.h"
#include "node/core/closing/suspension.h"
#include "node/core/cold/cold.h"
#include "node/core/exchange/update.h"
#include "node/core/log/group.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/peer.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/waits/confirmations.h"
#include "node/core/waits/private.h"
#include "node/core/waits/waits.h"
#include "node/model/commands/call.h"

enum { DECLARED_WAIT_MS = 1000 /* remains for the `storedIn` of an action, even if its homes were slow to arrive */ };

static int need(struct gs_vector *needed, const gs_origin *origin, uint64_t seq) {
    return gs_vector_raise(needed, &(struct gs_head){.origin = *origin, .seq = seq});
}

static int need_shown(struct gs_core *core, const struct gs_write *write, struct gs_vector *needed) {
    int error = 0;
    for (uint32_t i = 0; i < write->change_count; i++) {
        struct gs_cell *cell = gs_cell_find(core, write->changes[i].aggregate_type, write->changes[i].aggregate_id);
        if (cell != NULL && gs_cold_fetch(core, cell) != 0) {
            gs_vector_copy(needed, &core->log.stored);
            return 0; /* this covers everything that the response shows */
        }
        const struct gs_context *context = cell != NULL ? gs_aggregate_context(cell->aggregate) : NULL;
        for (uint32_t j = 0; context != NULL && error == 0 && j < context->count; j++) {
            const gs_origin *origin = &context->entries[j].origin;
            error = need(needed, origin, gs_context_seq(context, origin));
        }
    }
    return error;
}

static int list_needed(struct gs_core *core, const struct gs_command *command, struct gs_vector *needed) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < command->request.write.count; i++) {
        const struct gs_write_result *result = &command->result.write.items[i];
        if (result->error == 0) {
            error = result->unchanged ? need_shown(core, &command->request.write.writes[i], needed)
                                      : need(needed, &result->origin, result->seq);
        }
    }
    return error;
}

static bool link_reports_all(const struct gs_peer_state *peer, const struct gs_vector *needed) {
    bool all = true;
    for (uint32_t i = 0; all && i < needed->count; i++) {
        const struct gs_head *head = &needed->heads[i];
        all = gs_vector_seq(&peer->told, &head->origin) >= head->seq ||
              (peer->stored.seq >= head->seq && gs_origin_equal(&peer->stored.origin, &head->origin));
    }
    return all;
}

static bool log_shows_all(const struct gs_core *core, const gs_public_key *key, const struct gs_vector *needed) {
    struct gs_vector shown = {0};
    const bool all = gs_stable_shown_by(core, key, &shown) == 0 && gs_vector_covers(&shown, needed);
    gs_vector_close(&shown);
    return all;
}

/* A region may have lost its disk since it wrote a batch. So its batches count only while no link brings its vector,
 * and only those of its latest incarnation. */
static bool has_all(const struct gs_core *core, const gs_public_key *key, const struct gs_vector *needed) {
    const struct gs_peer_state *peer = gs_relay_peer(core, key);
    if (gs_suspension_excludes(core, key)) {
        return false; /* a closing would not ask it */
    }
    return (peer != NULL && link_reports_all(peer, needed)) ||
           ((peer == NULL || !peer->heard) && log_shows_all(core, key, needed));
}

static uint32_t count_regions(const struct gs_core *core, const struct gs_vector *needed) {
    uint32_t count = 1;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        count += gs_stable_counts(core, trusted) && (needed == NULL || has_all(core, &trusted->key, needed)) ? 1 : 0;
    }
    return count;
}

uint32_t gs_elsewhere_regions(const struct gs_core *core) {
    return count_regions(core, NULL);
}

void gs_elsewhere_ask(struct gs_core *core, struct gs_update *update) {
    const gs_origin *self = &core->origins.self->origin;
    struct gs_stored_word word = {.asks = true, .origin = *self, .seq = gs_vector_seq(&core->log.stored, self)};
    for (uint32_t i = 0; i < gs_relay_peer_count(core); i++) {
        struct gs_peer_state *peer = gs_relay_peer_at(core, i);
        if (peer->asked_seq < word.seq) {
            struct gs_buffer message = {0};
            gs_message_write_stored(&word, &message);
            peer->asked_seq = word.seq;
            gs_relay_ask(core, peer, GS_LANE_CONTROL, &message, update);
        }
    }
}

/* Returns NULL if enough regions have each of the events, although too few have all of them. */
static const struct gs_head *find_awaited(const struct gs_core *core, const struct gs_command *command) {
    const struct gs_vector *needed = &command->wait.needed;
    for (uint32_t i = 0; i < needed->count; i++) {
        const struct gs_vector one = {.heads = &needed->heads[i], .count = 1};
        if (needed->count == 1 || count_regions(core, &one) < command->request.write.stored_in) {
            return one.heads;
        }
    }
    return NULL;
}

static void note_lacking_regions(const struct gs_core *core, struct gs_command *command) {
    struct gs_awaited *awaited = gs_waits_awaited(command);
    uint32_t count = 1;
    for (uint32_t i = 0; awaited != NULL && i < core->config.trust->count && count < GS_AWAITED_REGIONS_MAX; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (gs_stable_counts(core, trusted) && !has_all(core, &trusted->key, &command->wait.needed)) {
            memcpy(awaited->regions[count++], trusted->region, sizeof trusted->region);
        }
    }
    while (awaited != NULL && count < GS_AWAITED_REGIONS_MAX) {
        awaited->regions[count++][0] = '\0';
    }
}

/* Takes the command, and responds to it or makes it wait. */
static void retry(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT(command->kind == GS_COMMAND_WRITE && command->request.write.stored_in > 1);
    uint32_t count = count_regions(core, &command->wait.needed);
    if (count < command->request.write.stored_in) {
        note_lacking_regions(core, command);
    }
    if (count < command->request.write.stored_in && core->mono_ms < command->progress.write.until_mono_ms &&
        gs_confirmations_add(core, command, find_awaited(core, command), update)) {
        const bool needs_own = gs_vector_find(&command->wait.needed, &core->origins.self->origin) != NULL;
        if (needs_own) {
            gs_elsewhere_ask(core, update);
        }
        return;
    }
    if (count >= command->request.write.stored_in) {
        gs_peer_lease_check_response(core, command);
    } else {
        command->error = GS_ENOTSTORED;
        command->result.write.stored_count = count;
        gs_problem_set(&command->problem, GS_ENOTSTORED, "Stored-In",
                       "%u %s on disk, not yet %u; its outcome is uncertain, because it can be lost if this region "
                       "fails or is suspended: retry here with the same Idempotency-Key",
                       (unsigned)count, count == 1 ? "region has the write" : "regions have the write",
                       (unsigned)command->request.write.stored_in);
    }
    gs_update_answer(update, command);
}

void gs_elsewhere_respond(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    if (command->kind == GS_COMMAND_WRITE) {
        uint32_t *wanted = &command->request.write.stored_in;
        const uint32_t regions = *wanted > 1 ? gs_elsewhere_regions(core) : 1;
        *wanted = *wanted < regions ? *wanted : regions;
        gs_peer_lease_check_response(core, command);
    }
    if (command->kind != GS_COMMAND_WRITE || command->request.write.stored_in < 2 || command->error != 0) {
        gs_update_answer(update, command);
        return;
    }
    if (command->request.write.call != NULL && command->request.write.call->progress.declares_stored_in) {
        const uint64_t least =
            core->mono_ms + (command->wait_ms < DECLARED_WAIT_MS ? command->wait_ms : DECLARED_WAIT_MS);
        uint64_t *until = &command->progress.write.until_mono_ms;
        *until = *until > least ? *until : least;
    }
    if (command->deadline_mono_ms != 0 && command->deadline_mono_ms < command->progress.write.until_mono_ms) {
        command->progress.write.until_mono_ms = command->deadline_mono_ms;
    }
    struct gs_vector needed = {0};
    const int error = list_needed(core, command, &needed);
    struct gs_head *heads = error == 0 && needed.count > 0
                                ? gs_arena_copy(&command->arena, needed.heads, needed.count * sizeof *heads)
                                : NULL;
    command->error = error != 0 ? GS_ENOTSTORED : 0;
    command->wait.needed = (struct gs_vector){.heads = heads, .count = needed.count};
    command->wait.confirmation = NULL;
    gs_vector_close(&needed);
    if (heads != NULL) {
        retry(core, command, update);
        return;
    }
    gs_update_answer(update, command);
}

void gs_elsewhere_step(struct gs_core *core, struct gs_update *update) {
    const bool has_news = core->waits->news || core->waits->stored.news;
    core->waits->stored.news = false;
    gs_confirmations_retry(core, has_news, retry, update);
}

void gs_elsewhere_end_waits(struct gs_core *core, struct gs_update *update) {
    core->waits->shut = core->waits->shut || gs_waits_count(core, GS_LINE_STORED) > 0;
    gs_confirmations_retry(core, false, retry, update);
}

static void send_confirmation(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update) {
    struct gs_stored_word word = {.origin = peer->wants.origin,
                                  .seq = gs_vector_seq(&core->log.stored, &peer->wants.origin)};
    if (peer->wants.seq == 0 || word.seq <= peer->wants.told) {
        return;
    }
    struct gs_buffer message = {0};
    gs_message_write_stored(&word, &message);
    peer->wants.told = word.seq;
    peer->wants.seq = word.seq >= peer->wants.seq ? 0 : peer->wants.seq;
    gs_relay_send(core, peer, GS_LANE_CONTROL, &message, update);
}

void gs_elsewhere_message(struct gs_core *core, struct gs_peer_state *peer, const struct gs_stored_word *word,
                          struct gs_update *update) {
    if (!word->asks) {
        peer->stored.origin = word->origin;
        peer->stored.seq = word->seq;
        core->waits->stored.news = true;
        return;
    }
    peer->wants.origin = word->origin;
    peer->wants.seq = word->seq;
    peer->wants.told = 0;
    send_confirmation(core, peer, update);
}

void gs_elsewhere_confirm(struct gs_core *core, struct gs_update *update) {
    for (uint32_t i = 0; i < gs_relay_peer_count(core); i++) {
        send_confirmation(core, gs_relay_peer_at(core, i), update);
    }
}
