/* Where the histories of a forked origin part. Two nodes that hold different ones compare the batches that hold the
 * same event, one after another: equal batches have equal pasts, so the first difference lies behind; different ones
 * have it in them or before. Each step reads one record at both ends, and halves what is left. What a peer says steers
 * the search alone: what it ends with is checked like every proof (gossip/fork.h). */
#include "node/core/forks/fork_point.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/forks/forks.h"
#include "node/core/forks/private.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/members.h"
#include "node/core/peers/peer.h"
#include "node/core/replica.h"

#include "gossip/fork.h"

#include <string.h>

enum { ANSWER_TIMEOUT_MS = 3000 };

static bool holds(const struct gs_batch_head *head, const gs_origin *origin, uint64_t seq) {
    return gs_origin_equal(&head->origin, origin) && head->first_seq <= seq && seq <= gs_batch_last_seq(head);
}

bool gs_fork_read_begin(struct gs_core *core, enum gs_fork_reader reader, const gs_origin *origin, uint64_t seq,
                        gs_peer peer, struct gs_update *update) {
    struct gs_fork_read *read = &core->forks->log_read;
    bool busy = read->reader != GS_FORK_READS_NOT && core->mono_ms < read->until_mono_ms;
    if (busy || seq < 1 || seq > gs_vector_seq(&core->log.stored, origin)) {
        return false;
    }
    gs_update_log_read_origin(update, GS_CORE_FORK_READ, &core->log.stored, origin, seq - 1);
    *read = (struct gs_fork_read){.reader = reader,
                                  .origin = *origin,
                                  .seq = seq,
                                  .peer = peer,
                                  .until_mono_ms = core->mono_ms + ANSWER_TIMEOUT_MS};
    return true;
}

static void end_search(struct gs_core *core) {
    gs_buffer_close(&core->forks->search.theirs);
    core->forks->search.active = false;
}

static void ask(struct gs_core *core, uint64_t seq, struct gs_update *update) {
    struct gs_fork_search *search = &core->forks->search;
    struct gs_buffer message = {0};
    gs_buffer_close(&search->theirs);
    search->asked = seq;
    search->until_mono_ms = core->mono_ms + ANSWER_TIMEOUT_MS;
    gs_message_write_fork_ask(&search->origin, seq, &message);
    gs_update_send(update, search->peer, &message);
}

/* Half of what is left. Nothing left: the peer has the history that we have, as far as both go. */
static void ask_next(struct gs_core *core, struct gs_update *update) {
    struct gs_fork_search *search = &core->forks->search;
    if (search->low >= search->high) {
        struct gs_peer_state *peer = gs_peer_find(core, search->peer);
        if (peer != NULL) {
            peer->compared = search->origin;
            peer->same_seq = search->low;
        }
        end_search(core);
        return;
    }
    ask(core, search->low + (search->high - search->low + 1) / 2, update);
}

static void found(struct gs_core *core, const struct gs_record *ours, const struct gs_record *theirs,
                  struct gs_update *update) {
    struct gs_origin_state *origin = gs_registry_find(core, &core->forks->search.origin);
    const struct gs_peer_state *peer = gs_peer_find(core, core->forks->search.peer);
    struct gs_batch_head a, b;
    bool proves = origin != NULL && gs_batch_parse_head(ours->batch.bytes, ours->batch.length, &a) == 0 &&
                  gs_batch_parse_head(theirs->batch.bytes, theirs->batch.length, &b) == 0 &&
                  gs_fork_check(&a, &b, &origin->key) == 0;
    if (proves && peer != NULL) {
        memcpy(origin->other_holder, peer->region, sizeof origin->other_holder);
    }
    if (proves) {
        gs_forks_prove(core, origin, ours, theirs, update);
    }
    end_search(core);
}

/* Both records hold the event that was asked for. */
static void compare(struct gs_core *core, struct gs_slice bytes, struct gs_update *update) {
    struct gs_fork_search *search = &core->forks->search;
    struct gs_record ours, theirs;
    struct gs_batch_head a, b;
    if (gs_record_parse_head(bytes, &ours, &a) != 0 || !holds(&a, &search->origin, search->asked) ||
        gs_record_parse_head(gs_slice_make(search->theirs.bytes, search->theirs.length), &theirs, &b) != 0) {
        end_search(core);
        return;
    }
    if (memcmp(a.hash.bytes, b.hash.bytes, GS_HASH_SIZE) == 0) {
        search->low = gs_batch_last_seq(&a);
        ask_next(core, update);
        return;
    }
    if (a.first_seq == b.first_seq && memcmp(a.prev_hash.bytes, b.prev_hash.bytes, GS_HASH_SIZE) == 0) {
        found(core, &ours, &theirs, update);
        return;
    }
    if (a.first_seq == b.first_seq) {
        search->high = a.first_seq - 1;
        ask_next(core, update);
        return;
    }
    /* They begin apart: somewhere at or before the earlier one's first event. */
    search->high = a.first_seq < b.first_seq ? a.first_seq : b.first_seq;
    if (search->high <= search->low) {
        end_search(core);
        return;
    }
    ask(core, search->high, update);
}

static void answer_peer(struct gs_core *core, const struct gs_fork_read *read, struct gs_slice bytes,
                        struct gs_update *update) {
    struct gs_record record;
    struct gs_batch_head head;
    struct gs_buffer bare = {0};
    struct gs_buffer message = {0};
    if (gs_peer_find(core, read->peer) == NULL) {
        return;
    }
    if (bytes.length > 0 && gs_record_parse_head(bytes, &record, &head) == 0 &&
        holds(&head, &read->origin, read->seq)) {
        gs_forks_write_bare(&record, &bare);
    }
    gs_message_write_fork_say(&read->origin, read->seq, gs_slice_make(bare.bytes, bare.length), &message);
    gs_buffer_close(&bare);
    gs_update_send(update, read->peer, &message);
}

/* The event of ours whose batch is one of the proof's, or names one as the one before it; 0: there is none. */
static uint64_t telling_seq(const struct gs_core *core, const struct gs_origin_state *origin) {
    struct gs_message message;
    struct gs_batch_head heads[2];
    if (!gs_forks_read_proof(origin, &message, heads)) {
        return 0;
    }
    gs_message_close(&message);
    uint64_t stored = gs_vector_seq(&core->log.stored, &origin->origin);
    int later = heads[1].first_seq > heads[0].first_seq ? 1 : 0;
    uint64_t seq = heads[later].first_seq < stored ? heads[later].first_seq : stored;
    return seq >= heads[1 - later].first_seq ? seq : 0;
}

/* Which branch is ours. */
static void note_branch(struct gs_core *core, const struct gs_fork_read *read, struct gs_slice bytes) {
    struct gs_origin_state *origin = gs_registry_find(core, &read->origin);
    struct gs_message message;
    struct gs_batch_head head, heads[2];
    if (origin == NULL || bytes.length == 0 || gs_record_parse_head(bytes, NULL, &head) != 0 ||
        !holds(&head, &read->origin, telling_seq(core, origin)) || !gs_forks_read_proof(origin, &message, heads)) {
        return;
    }
    bool follows = memcmp(&head.prev_hash, &heads[0].hash, GS_HASH_SIZE) == 0 ||
                   memcmp(&head.prev_hash, &heads[1].hash, GS_HASH_SIZE) == 0;
    origin->has_here = true;
    origin->here = follows ? head.prev_hash : head.hash;
    gs_message_close(&message);
}

static void learn_branches(struct gs_core *core, struct gs_update *update) {
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (origin->has_here || !origin->forked) {
            continue;
        }
        uint64_t seq = telling_seq(core, origin);
        if (seq > 0) {
            (void)gs_fork_read_begin(core, GS_FORK_READS_FOR_BRANCH, &origin->origin, seq, 0, update);
        }
    }
}

void gs_fork_read_done(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update) {
    struct gs_fork_read read = core->forks->log_read;
    struct gs_reader reader;
    struct gs_record record;
    struct gs_slice bytes = {0};
    core->forks->log_read.reader = GS_FORK_READS_NOT;
    gs_reader_init(&reader, event->log_read.records.bytes, event->log_read.records.length);
    const uint8_t *start = reader.at;
    if (event->log_read.error == 0 && event->log_read.count > 0 && gs_record_read(&reader, &record) == 0) {
        bytes = gs_slice_make(start, (size_t)(reader.at - start));
    }
    switch (read.reader) {
    case GS_FORK_READS_FOR_PEER:
        answer_peer(core, &read, bytes, update);
        break;
    case GS_FORK_READS_FOR_SEARCH:
        if (core->forks->search.active && gs_origin_equal(&core->forks->search.origin, &read.origin) &&
            core->forks->search.asked == read.seq && core->forks->search.theirs.length > 0) {
            compare(core, bytes, update);
        }
        break;
    case GS_FORK_READS_FOR_BRANCH:
        note_branch(core, &read, bytes);
        break;
    case GS_FORK_READS_FOR_DECISION:
        gs_decision_read(core, &read.origin, read.seq, bytes);
        break;
    case GS_FORK_READS_FOR_DEPENDENCY: /* gs_old_deps_read gets that result */
    case GS_FORK_READS_NOT:
        break;
    }
}

/* A peer asks for our batch: read from the log, one at a time; who gets no answer asks again. */
void gs_fork_asked(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_message *message,
                   struct gs_update *update) {
    uint64_t stored = gs_vector_seq(&core->log.stored, &message->origin);
    if (message->seq > stored) {
        struct gs_buffer none = {0};
        gs_message_write_fork_say(&message->origin, message->seq, (struct gs_slice){0}, &none);
        gs_update_send(update, peer->id, &none);
        return;
    }
    (void)gs_fork_read_begin(core, GS_FORK_READS_FOR_PEER, &message->origin, message->seq, peer->id, update);
}

void gs_fork_told(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_message *message,
                  struct gs_update *update) {
    struct gs_fork_search *search = &core->forks->search;
    struct gs_record record;
    struct gs_batch_head head;
    if (!search->active || search->peer != peer->id || !gs_origin_equal(&search->origin, &message->origin) ||
        search->asked != message->seq || search->theirs.length > 0) {
        return;
    }
    if (message->record_count == 0) { /* its history ends before that */
        search->high = search->asked - 1;
        ask_next(core, update);
        return;
    }
    if (gs_record_parse_head(message->records[0], &record, &head) != 0 ||
        !holds(&head, &search->origin, search->asked)) {
        end_search(core);
        core->stats.batches_refused++;
        gs_update_drop(update, peer->id);
        return;
    }
    gs_forks_write_bare(&record, &search->theirs);
    if (!gs_fork_read_begin(core, GS_FORK_READS_FOR_SEARCH, &search->origin, search->asked, peer->id, update)) {
        end_search(core); /* begun again with the next tick */
    }
}

/* It has told of the origin, and does not say that it has what we have. */
static bool may_differ(const struct gs_peer_state *peer, const struct gs_head *ours) {
    const struct gs_head *told = gs_vector_find(&peer->told, &ours->origin);
    return told != NULL && (told->seq != ours->seq || memcmp(&told->hash, &ours->hash, GS_HASH_SIZE) != 0);
}

static const struct gs_peer_state *choose_peer(struct gs_core *core, const struct gs_head *ours) {
    for (uint32_t i = 0; i < core->peers.count; i++) {
        const struct gs_peer_state *peer = &core->peers.list[core->forks->search.turn++ % core->peers.count];
        if (may_differ(peer, ours)) {
            return peer;
        }
    }
    return NULL;
}

static bool has_our_history(const struct gs_peer_state *peer, const struct gs_head *ours) {
    bool compared = gs_origin_equal(&peer->compared, &ours->origin) &&
                    (peer->same_seq >= ours->seq || peer->same_seq >= gs_vector_seq(&peer->told, &ours->origin));
    return gs_forks_known_by(peer, &ours->origin) && (compared || !may_differ(peer, ours));
}

bool gs_fork_has_one_history(const struct gs_core *core, const struct gs_origin_state *origin) {
    const struct gs_head *ours = gs_vector_find(&core->log.stored, &origin->origin);
    bool one = ours != NULL && origin->forked && !origin->located;
    for (uint32_t i = 0; one && i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        const struct gs_peer_state *peer = gs_members_link(core, &trusted->key);
        one = !gs_stable_counts(core, trusted) || (peer != NULL && has_our_history(peer, ours));
    }
    return one;
}

static void search_tick(struct gs_core *core, struct gs_update *update) {
    struct gs_fork_search *search = &core->forks->search;
    learn_branches(core, update);
    if (search->active && core->mono_ms >= search->until_mono_ms) {
        end_search(core);
    }
    for (uint32_t i = 0; i < core->origins.count && !search->active; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        const struct gs_head *ours = gs_vector_find(&core->log.stored, &origin->origin);
        if (!origin->forked || origin->located || origin->evidence.length > 0 || ours == NULL ||
            gs_decision_find(core, &origin->origin) != NULL) {
            continue;
        }
        const struct gs_peer_state *peer = choose_peer(core, ours);
        if (peer == NULL) {
            continue;
        }
        uint64_t theirs = gs_vector_seq(&peer->told, &ours->origin);
        uint32_t turn = search->turn;
        *search = (struct gs_fork_search){.active = true,
                                          .origin = ours->origin,
                                          .peer = peer->id,
                                          .high = ours->seq < theirs ? ours->seq : theirs,
                                          .turn = turn};
        ask(core, search->high, update);
    }
}

void gs_fork_search_close(struct gs_core *core) {
    end_search(core);
}

int gs_forks_tick(struct gs_core *core, struct gs_update *update) {
    if (core->stats.forks > 0) {
        gs_forks_read(core, update);
        search_tick(core, update);
    }
    return 0;
}
