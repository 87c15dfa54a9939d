/* A region that was away for so long that it was taken out of the trust file, and is back: events that it lacks are in
 * nobody's log any more (truncate.c waits only for those who are trusted). No exchange will ever make it whole; a
 * snapshot would, but takes the place of a log.
 *
 * So, where the others have all of ours, the shell empties the log, and the region begins anew: empty, and
 * with a new incarnation, as after the loss of its disk, and an empty region is given a snapshot (bootstrap.h). Nothing
 * is lost by it that anybody has acknowledged. Where one of them lacks some of ours, writes might go that are nowhere
 * else: that is an operator's to decide.
 *
 * The others never have all of a log that keeps growing, so the region stops writing first. */
#include "node/core/snapshot/left_behind.h"
#include "node/core/closing/closing.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/jobs/jobs.h"
#include "node/core/log/base.h"
#include "node/core/log/group.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/snapshot/private.h"
#include "node/core/waits/waits.h"

#include <string.h>

enum {
    LEFT_BEHIND_MS = 15000, /* others may be linked meanwhile that can still help */
    CONFIRM_MS = 1000 /* one answer may refer to an outdated vector of ours; one that comes so much later counts */
};

/* Under the same number it may have something else: a fork that nobody has found yet. */
static bool has_all_of_ours(const struct gs_core *core, const struct gs_peer_state *peer) {
    if (!gs_vector_covers(&peer->told, &core->log.stored)) {
        return false;
    }
    for (uint32_t i = 0; i < core->log.stored.count; i++) {
        const struct gs_head *ours = &core->log.stored.heads[i];
        const struct gs_head *told = gs_vector_find(&peer->told, &ours->origin);
        if (told->seq == ours->seq && memcmp(&told->hash, &ours->hash, sizeof ours->hash) != 0) {
            return false;
        }
    }
    return true;
}

/* Somebody has more than we do, nobody who has more can give it, and all who are linked have all that we have: one that
 * only says so would not be believed by itself. Ignores ended keys, and links that are younger than `age_ms`. */
static bool is_left_behind(const struct gs_core *core, uint64_t age_ms) {
    bool found = false;
    for (uint32_t i = 0; i < core->peers.count; i++) {
        const struct gs_peer_state *peer = &core->peers.list[i];
        bool has_more = gs_vector_lacking(&core->log.stored, &peer->told) > 0;
        if (!peer->heard || core->mono_ms - peer->up_mono_ms < age_ms || gs_closing_is_ended(core, &peer->key)) {
            continue;
        }
        if (!has_all_of_ours(core, peer) || (has_more && !peer->has_lost)) {
            return false;
        }
        found = found || has_more;
    }
    return found;
}

/* Nothing is under way that somebody waits for, or that may change what this is about. */
static bool is_at_rest(const struct gs_core *core) {
    return !core->log.in_flight && gs_group_is_empty(core) && core->log.writer.count == 0 &&
           gs_waits_count(core, GS_LINE_BACKLOG) == 0 && core->stats.forks == 0 && core->stats.held == 0;
}

/* True if the peer is a member whose log has lost events that we lack, while our log can still give it all that it
 * lacks. The second condition is the negation of the first as the peer sees it, so two regions never stop each other.
 */
static bool supersedes_us(const struct gs_core *core, const struct gs_peer_state *peer) {
    return peer->heard && peer->has_lost && gs_vector_lacking(&core->log.stored, &peer->told) > 0 &&
           gs_vector_covers(&peer->told, gs_base_heads(core)) && !gs_closing_is_ended(core, &peer->key);
}

/* A responsive peer that may still have the events in its log keeps the region from becoming stale. It does not end
 * that state: the region is stale until the events have arrived, or no linked member reports them as gone. */
static bool is_superseded(struct gs_core *core) {
    bool superseded = false;
    bool confirmed = false;
    bool may_catch_up = false;
    uint64_t since_ms = core->left_behind->gone_mono_ms != 0 ? core->left_behind->gone_mono_ms : core->mono_ms;
    for (uint32_t i = 0; i < core->peers.count; i++) {
        const struct gs_peer_state *peer = &core->peers.list[i];
        if (supersedes_us(core, peer)) {
            superseded = true;
            confirmed = confirmed || (!peer->pulling && peer->pull_mono_ms >= since_ms + CONFIRM_MS);
        } else if (peer->heard && !peer->has_lost && gs_relay_works(core, peer) &&
                   gs_vector_lacking(&core->log.stored, &peer->told) > 0) {
            may_catch_up = true;
        }
    }
    core->left_behind->gone_mono_ms = superseded ? since_ms : 0;
    return superseded && (core->left_behind->is_stale || (confirmed && !may_catch_up));
}

/* A write before the region has caught up would prevent the snapshot, or repeat a request whose key was in the old log.
 * After LEFT_BEHIND_MS without progress the region stops waiting: its peers are unreachable, or cannot help. An empty
 * region has nothing to serve, so it waits until a peer connects. */
static bool is_rejoining(struct gs_core *core) {
    struct gs_rejoin *rejoin = &core->left_behind->rejoin;
    bool awaits_peer = core->mode.catching_up && core->log.stored.count == 0 && core->peers.count == 0;
    if (awaits_peer || rejoin->progress_mono_ms == 0 || rejoin->position != core->log.position ||
        core->bootstrap->active) {
        rejoin->position = core->log.position;
        rejoin->progress_mono_ms = core->mono_ms;
    }
    bool caught_up = false;
    for (uint32_t i = 0; i < core->peers.count; i++) {
        const struct gs_peer_state *peer = &core->peers.list[i];
        caught_up = caught_up || (peer->told.count > 0 && gs_vector_covers(&core->log.stored, &peer->told));
    }
    return !caught_up && core->mono_ms - rejoin->progress_mono_ms < LEFT_BEHIND_MS;
}

static void update_staleness(struct gs_core *core, bool possible) {
    core->left_behind->rejoin.active = core->left_behind->rejoin.active && is_rejoining(core);
    core->left_behind->gone_mono_ms = possible ? core->left_behind->gone_mono_ms : 0;
    bool stale = (possible && is_superseded(core)) || core->left_behind->rejoin.active;
    if (stale == core->left_behind->is_stale) {
        return;
    }
    struct gs_buffer note = {0};
    if (stale) {
        gs_buffer_byte(&note, 1);
    }
    core->left_behind->is_stale = stale;
    gs_update_note(&core->later, GS_NOTE_STALE, &note);
}

const struct gs_peer_state *gs_left_behind_awaited(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->peers.count; i++) {
        if (core->peers.list[i].heard && !has_all_of_ours(core, &core->peers.list[i])) {
            return &core->peers.list[i];
        }
    }
    return NULL;
}

/* A peer's vector can be older than the batches that it has sent, so the origins that have advanced since a link came
 * up count as replicated. */
void gs_left_behind_find_unreplicated(const struct gs_core *core, struct gs_vector *ret_heads) {
    gs_vector_close(ret_heads);
    for (uint32_t i = 0; i < core->log.stored.count; i++) {
        const struct gs_head *ours = &core->log.stored.heads[i];
        const struct gs_origin_state *origin = gs_registry_find(core, &ours->origin);
        uint64_t seq = gs_vector_seq(gs_base_heads(core), &ours->origin);
        for (const struct gs_peer_state *peer = core->peers.list; peer < core->peers.list + core->peers.count; peer++) {
            const bool has_arrived = origin != core->origins.self && origin->moved_mono_ms > peer->up_mono_ms;
            const uint64_t told = has_arrived ? ours->seq : gs_vector_seq(&peer->told, &ours->origin);
            seq = told > seq ? told : seq;
        }
        if (seq < ours->seq) {
            (void)gs_vector_set(ret_heads, &(struct gs_head){.origin = ours->origin, .seq = seq});
        }
    }
}

int gs_left_behind_refuse(struct gs_command *command) {
    return gs_problem_set(&command->problem, GS_EBUSY, NULL,
                          "this region is missing events that are no longer in any log, and does not accept writes "
                          "until it has installed a snapshot: use another region, or retry later");
}

int gs_left_behind_consider(struct gs_core *core, struct gs_update *update) {
    (void)update;
    bool possible = core->config.sets_log_aside && core->log.stored.count > 0 && !core->mode.recovering &&
                    !core->mode.store_away && !core->mode.waiting_for_peers && !core->bootstrap->active &&
                    !core->mode.retired && !gs_fork_must_discard(core);
    /* A retired region links again and again for a moment, which must not restart the wait. */
    if (!possible || !(is_left_behind(core, 0) || is_left_behind(core, CONFIRM_MS))) {
        core->left_behind->since_mono_ms = 0;
    } else if (core->left_behind->since_mono_ms == 0) {
        core->left_behind->since_mono_ms = core->mono_ms;
    } else if (core->mono_ms - core->left_behind->since_mono_ms >= LEFT_BEHIND_MS && is_at_rest(core) &&
               is_left_behind(core, 0)) {
        core->left_behind->must_set_aside = true;
    }
    update_staleness(core, possible);
    return 0;
}
