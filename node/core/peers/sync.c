/* Dissemination, pull-shaped: a peer's version vector says what it lacks, and the log is the buffer. Our own new
 * batches are pushed to every peer that has what comes before them (push.h); everything else (third-party origins,
 * gaps, long absence) is pulled. A peer that is slow or gone costs no memory. */
#include "node/core/peers/sync.h"
#include "gossip/snapshot.h"
#include "node/base/rng.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/dismissal.h"
#include "node/core/closing/failure.h"
#include "node/core/closing/isolation.h"
#include "node/core/compare/compare.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/forks/fork_point.h"
#include "node/core/forks/forks.h"
#include "node/core/forks/old_deps.h"
#include "node/core/home/home.h"
#include "node/core/home/laggards.h"
#include "node/core/identity/catch_up.h"
#include "node/core/identity/instances.h"
#include "node/core/identity/start.h"
#include "node/core/jobs/jobs.h"
#include "node/core/log/base.h"
#include "node/core/log/group.h"
#include "node/core/lost/lost_copies.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/credit.h"
#include "node/core/peers/forward.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/links.h"
#include "node/core/peers/members.h"
#include "node/core/peers/paths.h"
#include "node/core/peers/peer.h"
#include "node/core/peers/private.h"
#include "node/core/peers/push.h"
#include "node/core/peers/relay.h"
#include "node/core/receive/causal.h"
#include "node/core/receive/remote.h"
#include "node/core/receive/untrusted.h"
#include "node/core/receive/vouch.h"
#include "node/core/replica.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/core/snapshot/ranges.h"
#include "node/core/volatile/volatile.h"
#include "node/core/waits/waits.h"

#include "gossip/compress.h"
#include "node/core/closing/lease.h"

#include <stdlib.h>
#include <string.h>

enum { PEERS_PER_EXCHANGE = 8 /* one exchange an interval for so many peers */ };

static void end_transfers(struct gs_core *core, gs_peer id) {
    gs_compares_peer_down(core, id);
    gs_bootstrap_peer_down(core, id);
}

void gs_sync_peer_down(struct gs_core *core, gs_peer id, bool replaced) {
    end_transfers(core, id);
    gs_links_down(core, id, replaced);
}

/* Time enough for anything that was on its way to have arrived. */
static bool base_is_old(const struct gs_core *core, const struct gs_peer_state *peer) {
    uint64_t age = core->mono_ms - peer->base_mono_ms;
    return peer->heard && age >= core->config.sync_interval_ms / 2 && age >= 2 * peer->round_trip_ms;
}

/* What the peer says it has, merged with what is on its way to it. What was on its way when the base was taken and has
 * not moved is lost. Our first push after a rest is younger than the base: were it taken for lost because a vector has
 * crossed it that asks for nothing, no push would follow until the next exchange. */
static int update_known(const struct gs_core *core, struct gs_peer_state *peer, const struct gs_vector *told,
                        bool asks) {
    struct gs_vector known = {0};
    bool old = base_is_old(core, peer);
    gs_vector_copy(&known, told);
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < peer->known.count; i++) {
        const struct gs_head *head = &peer->known.heads[i];
        uint64_t now = gs_vector_seq(told, &head->origin);
        bool stalled = old && now == gs_vector_seq(&peer->base_told, &head->origin);
        bool young = !asks && gs_origin_equal(&head->origin, &core->origins.self->origin) &&
                     now >= gs_vector_seq(&peer->base_stored, &head->origin);
        if (head->seq > now && (!stalled || young)) {
            error = gs_vector_set(&known, head);
        }
    }
    if (error != 0) {
        gs_vector_close(&known);
        return error;
    }
    gs_vector_copy(&peer->told, told);
    gs_vector_close(&peer->known);
    peer->known = known;
    return 0;
}

static void renew_base(const struct gs_core *core, struct gs_peer_state *peer) {
    if (peer->heard && !base_is_old(core, peer)) {
        return;
    }
    peer->heard = true;
    peer->base_mono_ms = core->mono_ms;
    gs_vector_copy(&peer->base_told, &peer->told);
    gs_vector_copy(&peer->base_stored, &core->log.stored);
}

static bool is_fed(const struct gs_core *core, const struct gs_peer_state *peer, const gs_origin *origin) {
    return core->mono_ms < peer->feed.until_mono_ms &&
           gs_forward_feeds(core, peer, &gs_registry_find(core, origin)->key);
}

/* What to leave out of an answer: what the peer has, what is on its way to it, and, in a routine answer, third-party
 * batches that have not been missing for long: their origins push them. */
static int leave_out(const struct gs_core *core, const struct gs_peer_state *peer, bool urgent,
                     struct gs_vector *ret_have) {
    uint64_t interval = core->config.sync_interval_ms;
    gs_vector_copy(ret_have, &peer->known);
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < peer->spared_count; i++) {
        const struct gs_head *head = gs_vector_find(&core->log.stored, &peer->spared[i].origin);
        error = head != NULL ? gs_vector_set(ret_have, head) : 0;
    }
    for (uint32_t i = 0; error == 0 && !urgent && i < core->log.stored.count; i++) {
        const struct gs_head *head = &core->log.stored.heads[i];
        uint64_t told = gs_vector_seq(&peer->told, &head->origin);
        bool long_missing =
            (told < gs_vector_seq(&core->sync->aged, &head->origin) && 2 * peer->round_trip_ms < interval / 2) ||
            (told < gs_vector_seq(&peer->base_stored, &head->origin) && base_is_old(core, peer));
        if (!long_missing && !is_fed(core, peer, &head->origin) &&
            !gs_origin_equal(&head->origin, &core->origins.self->origin)) {
            error = gs_vector_set(ret_have, head);
        }
    }
    return error;
}

/* Reads the log for a peer, unless a read is under way or there is nothing to send. */
static int read_log_for(struct gs_core *core, struct gs_peer_state *peer, bool urgent, bool *ret_reading,
                        struct gs_update *update) {
    struct gs_vector have = {0};
    int error = leave_out(core, peer, urgent, &have);
    if (error == 0 && !peer->reading && !gs_vector_covers(&have, &core->log.stored)) {
        peer->reading = true;
        peer->reading_urgent = urgent;
        gs_update_log_read(update, peer->id, &have);
    }
    gs_vector_close(&have);
    *ret_reading = peer->reading;
    return error;
}

/* Does the peer lack what is gone here? Of origins that it spares it would take nothing anyway. */
static int lacks_what_is_gone(const struct gs_core *core, const struct gs_peer_state *peer, bool *ret_lacks) {
    struct gs_vector have = {0};
    int error = gs_base_position(core) > 0 ? leave_out(core, peer, true, &have) : 0;
    *ret_lacks = gs_base_position(core) > 0 && error == 0 && !gs_vector_covers(&have, gs_base_heads(core));
    gs_vector_close(&have);
    return error;
}

static int answer_pull(struct gs_core *core, struct gs_peer_state *peer, bool urgent, struct gs_update *update) {
    bool reading = false;
    bool lacks = false;
    int error = lacks_what_is_gone(core, peer, &lacks);
    if (error == 0 && !lacks) {
        error = read_log_for(core, peer, urgent, &reading, update);
    }
    if (error != 0 || reading) {
        return error;
    }
    struct gs_buffer message = {0};
    gs_message_write_batches(lacks ? GS_BATCHES_GONE : GS_BATCHES_LAST, 0, (struct gs_slice){0}, &message);
    gs_update_send_in(update, peer->id, GS_LANE_BULK, &message);
    return 0;
}

/* A peer that is empty, far behind or out of credit sets its own pace by pulling. */
int gs_sync_feed(struct gs_core *core, struct gs_update *update) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < core->peers.count; i++) {
        struct gs_peer_state *peer = &core->peers.list[i];
        if (core->mono_ms >= peer->feed.until_mono_ms || peer->feed.group == core->log.stored_group || peer->reading ||
            peer->out_of_credit || peer->told.count == 0) {
            continue;
        }
        bool lacks = false;
        bool reading = false;
        peer->feed.group = core->log.stored_group;
        error = lacks_what_is_gone(core, peer, &lacks);
        error = error == 0 && !lacks ? read_log_for(core, peer, false, &reading, update) : error;
    }
    return error;
}

/* True if a peer has something that we would take. */
static bool has_news(const struct gs_core *core, const struct gs_vector *told) {
    for (uint32_t i = 0; i < told->count; i++) {
        if (told->heads[i].seq > gs_vector_seq(&core->origins.applied, &told->heads[i].origin) &&
            !gs_sync_is_spared(core, gs_registry_find(core, &told->heads[i].origin))) {
            return true;
        }
    }
    return false;
}

/* The peer's end of an origin is none of ours, and it will not ask for what proves that: it has as many events, or
 * takes no more of them. */
static bool ends_elsewhere(const struct gs_core *core, const struct gs_peer_state *peer, const struct gs_head *told) {
    const struct gs_head *ours = gs_vector_find(&core->log.stored, &told->origin);
    const struct gs_origin_state *origin = gs_registry_find(core, &told->origin);
    if (ours == NULL || origin->forked || ours->seq < told->seq) {
        return false;
    }
    if (ours->seq == told->seq) {
        return memcmp(&ours->hash, &told->hash, sizeof ours->hash) != 0;
    }
    for (uint32_t i = 0; i < peer->spared_count; i++) {
        if (gs_origin_equal(&peer->spared[i].origin, &told->origin)) {
            return !peer->spared[i].forked && gs_registry_check_end(origin, told->seq, &told->hash) != 0;
        }
    }
    return false;
}

/* One of the two has not yet met the batch that proves a fork. Ours goes to the peer. */
static int show_other_end(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update) {
    for (uint32_t i = 0; i < peer->told.count && !peer->reading; i++) {
        const struct gs_head *told = &peer->told.heads[i];
        if (!ends_elsewhere(core, peer, told)) {
            continue;
        }
        struct gs_vector have = {0};
        struct gs_head before = {.origin = told->origin, .seq = told->seq - 1};
        gs_vector_copy(&have, &core->log.stored);
        int error = 0;
        if (before.seq > 0) {
            error = gs_vector_set(&have, &before);
        } else {
            gs_vector_remove(&have, &told->origin);
        }
        if (error == 0) {
            peer->reading = true;
            peer->reading_urgent = false;
            gs_update_log_read(update, peer->id, &have);
        }
        gs_vector_close(&have);
        if (error != 0) {
            return error;
        }
    }
    return 0;
}

static int receive_vector(struct gs_core *core, struct gs_peer_state *peer, struct gs_message *message,
                          struct gs_update *update) {
    free(peer->spared);
    peer->spared = message->spared;
    peer->spared_count = message->spared_count;
    message->spared = NULL;
    int error = update_known(core, peer, &message->vector, message->want != GS_VECTOR_TELL);
    if (error == 0) {
        gs_bootstrap_consider(core, peer, update);
        gs_catch_up_note_vector(core, peer);
    }
    if (error == 0 && message->want != GS_VECTOR_TELL) {
        gs_credit_begin(peer);
        error = answer_pull(core, peer, message->want == GS_VECTOR_URGENT, update);
    }
    gs_joining_note_vector(core, peer);
    gs_waits_wake(core);
    if (error == 0) {
        renew_base(core, peer);
    }
    /* This vector vouches for the batches of the answer, which follow when the log has been read. */
    if (error == 0 && message->want != GS_VECTOR_TELL && gs_untrusted_is_any_owed(core, peer)) {
        error = gs_sync_send_vector(core, peer, GS_VECTOR_TELL, update);
    }
    if (error == 0) {
        error = show_other_end(core, peer, update);
    }
    if (error == 0) {
        gs_forks_tell(core, peer, update);
    }
    if (error == 0 && has_news(core, &message->vector)) {
        error = gs_sync_pull(core, peer, false, update);
    }
    return error;
}

void gs_sync_count_sends(struct gs_core *core, const struct gs_update *update) {
    for (uint32_t i = 0; i < update->send_count; i++) {
        struct gs_peer_state *peer = gs_peer_find(core, update->sends[i].peer);
        if (peer != NULL) {
            peer->traffic.bytes_out += update->sends[i].message.length;
        }
    }
}

/* Whoever sends a batch has it. `*events` counts those in it. */
static int note_sender(struct gs_peer_state *peer, const struct gs_batch_head *head, uint64_t *events) {
    struct gs_head has = {.origin = head->origin, .seq = gs_batch_last_seq(head), .hash = head->hash};
    *events += head->count;
    return gs_vector_raise(&peer->known, &has);
}

static void note_delivery(const struct gs_core *core, struct gs_peer_state *peer, const struct gs_batch_head *head) {
    const struct gs_origin_state *origin = gs_registry_find(core, &head->origin);
    const bool is_repeated =
        gs_origin_equal(&peer->delivered.origin, &head->origin) && gs_batch_last_seq(head) <= peer->delivered.seq;
    if (origin != NULL && origin->is_latest && memcmp(&origin->key, &peer->key, sizeof peer->key) == 0 &&
        !is_repeated) {
        peer->delivered.origin = head->origin;
        peer->delivered.seq = gs_batch_last_seq(head);
    }
}

/* With a rate cap, what an answer has taken is paid for in time before the next question, or the next credit. */
static void pace(struct gs_core *core, const struct gs_message *message) {
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < message->record_count; i++) {
        bytes += message->records[i].length;
    }
    if (gs_jobs_rate_limit(core) > 0) {
        uint64_t from =
            core->sync->pull_not_before_mono_ms > core->mono_ms ? core->sync->pull_not_before_mono_ms : core->mono_ms;
        core->sync->pull_not_before_mono_ms = from + bytes * 1000 / gs_jobs_rate_limit(core);
    }
}

static int receive_batches(struct gs_core *core, struct gs_peer_state *peer, const struct gs_message *message,
                           struct gs_update *update) {
    struct gs_arrival *arrivals = NULL;
    if (message->answer != GS_BATCHES_PUSH) {
        peer->has_lost = message->answer == GS_BATCHES_GONE;
        peer->pulling = message->answer == GS_BATCHES_MORE;
        peer->owed += peer->pulling && peer->owed < GS_CREDIT_PARTS ? 1 : 0;
        peer->pull_mono_ms = core->mono_ms;
    }
    if (peer->has_lost) {
        gs_bootstrap_consider(core, peer, update);
    }
    if (gs_bootstrap_is_active(core)) {
        /* They come with the log, after the snapshot. Credit for them would make the peer send all of it now. */
        peer->pulling = false;
        peer->owed = 0;
        return 0;
    }
    pace(core, message);
    gs_vouch(core, message->records, message->record_count, &arrivals);
    int error = 0;
    for (uint32_t i = 0; error == 0 && update->drop_count == 0 && i < message->record_count; i++) {
        error = gs_remote_record(core, peer, &arrivals[i], update);
        if (error == 0 && update->drop_count == 0) {
            error = note_sender(peer, &arrivals[i].head, &peer->traffic.events_in);
            note_delivery(core, peer, &arrivals[i].head);
        }
    }
    free(arrivals);
    bool stored = gs_group_is_empty(core) && !core->log.in_flight; /* there was nothing new in it */
    if (error == 0 && stored) {
        gs_credit_pay(core, update);
    }
    return error;
}

/* A peer sends its levels or a ping before any version vector, so a rejected one exchanges no events. */
static void receive_heartbeat(struct gs_core *core, struct gs_peer_state *peer, const struct gs_message *message,
                              struct gs_update *update) {
    gs_links_hear(core, peer, message, update);
    if (gs_admission_rejects(core, peer)) {
        end_transfers(core, peer->id);
        gs_links_reject(core, peer);
    }
}

static int take(struct gs_core *core, struct gs_peer_state *peer, struct gs_message *message,
                struct gs_update *update) {
    switch (message->kind) {
    case GS_MESSAGE_VECTOR:
        return receive_vector(core, peer, message, update);
    case GS_MESSAGE_BATCHES:
        return receive_batches(core, peer, message, update);
    case GS_MESSAGE_LEVELS:
    case GS_MESSAGE_PING:
        receive_heartbeat(core, peer, message, update);
        return 0;
    case GS_MESSAGE_STATEMENT:
        gs_instances_statement(core, peer, &message->statement, update);
        return 0;
    case GS_MESSAGE_FORK:
        return gs_forks_message(core, peer, message, update);
    case GS_MESSAGE_FORK_ASK:
        gs_fork_asked(core, peer, message, update);
        return 0;
    case GS_MESSAGE_FORK_SAY:
        gs_fork_told(core, peer, message, update);
        return 0;
    case GS_MESSAGE_DECISION:
        return gs_decision_message(core, peer, message, update);
    case GS_MESSAGE_COMPARE:
        return gs_compares_message(core, peer, message, update);
    case GS_MESSAGE_HOLDINGS:
        return gs_start_holdings(core, peer, message, update);
    case GS_MESSAGE_MEMBERS:
        return gs_members_message(core, peer, message, update);
    case GS_MESSAGE_PROBE:
        return gs_probes_asked(core, peer, message, update);
    case GS_MESSAGE_PACKET: /* receive_packet has taken it */
    case GS_MESSAGE_REPORT: /* the runtime takes it */
    case GS_MESSAGE_PACKED: /* decoded as batches */
        break;
    case GS_MESSAGE_CREDIT:
        return gs_credit_granted(peer, message->credit) ? answer_pull(core, peer, true, update) : 0;
    case GS_MESSAGE_RIGHTS:
        return gs_rights_asked(core, peer, &message->ask.rights);
    case GS_MESSAGE_STORED:
        gs_elsewhere_message(core, peer, &message->ask.stored, update);
        return 0;
    case GS_MESSAGE_HOME:
        gs_home_asked(core, peer, &message->ask.home);
        return 0;
    case GS_MESSAGE_DECLINED:
        gs_laggard_note_declined(core, &message->ask.home);
        break;
    case GS_MESSAGE_OWNED:
        gs_homes_told(core, &message->ask.owned);
        return 0;
    case GS_MESSAGE_HEAD:
        return gs_home_head_word(core, peer, &message->ask.head, update);
    case GS_MESSAGE_VOLATILE:
        gs_volatile_message(core, peer, message, update);
        return 0;
    case GS_MESSAGE_PROBE_ANSWER:
        return gs_probes_answered(core, peer, message, update);
    case GS_MESSAGE_LEASE:
        if (!gs_failure_take_notice(core, peer, &message->ask.lease)) {
            gs_peer_lease_message(core, peer, &message->ask.lease, update);
        }
        return 0;
    case GS_MESSAGE_LOST:
        return gs_lost_copies_receive(core, peer->id, message->lost, update);
    case GS_MESSAGE_DISMISSAL:
        gs_dismissal_receive(core, peer, message, update);
        return 0;
    case GS_MESSAGE_PONG:
        peer->acked_mono_ms = core->mono_ms;
        peer->round_trip_ms = gs_clocks_round_trip(core, message->time_ms);
        gs_isolation_note_pong(core, peer);
        gs_paths_note_pong(core, peer);
        break;
    }
    return 0;
}

/* A relayed peer does not pull, so it receives this node's version vector with each pong. */
static void receive_relayed_ping(struct gs_core *core, struct gs_peer_state *peer, uint64_t time_ms,
                                 struct gs_update *update) {
    struct gs_buffer vector = {0};
    struct gs_buffer pong = {0};
    gs_message_write_vector(&core->log.stored, GS_VECTOR_TELL, &vector);
    gs_relay_send(core, peer, GS_LANE_CONTROL, &vector, update);
    gs_message_write_ping(true, time_ms, &pong);
    gs_relay_send(core, peer, GS_LANE_CONTROL, &pong, update);
}

static int take_relayed(struct gs_core *core, struct gs_peer_state *peer, struct gs_message *message,
                        struct gs_update *update) {
    switch (message->kind) {
    case GS_MESSAGE_PING:
        receive_relayed_ping(core, peer, message->time_ms, update);
        return 0;
    case GS_MESSAGE_VECTOR:
        peer->heard = true;
        gs_waits_wake(core);
        gs_vector_copy(&peer->told, &message->vector);
        return 0;
    case GS_MESSAGE_PONG:
    case GS_MESSAGE_RIGHTS:
    case GS_MESSAGE_STORED:
    case GS_MESSAGE_HOME:
    case GS_MESSAGE_DECLINED:
    case GS_MESSAGE_HEAD:
    case GS_MESSAGE_LEASE:
        return take(core, peer, message, update);
    default:
        return 0;
    }
}

static int receive_packet(struct gs_core *core, struct gs_peer_state *link, const struct gs_packet *packet,
                          struct gs_update *update) {
    struct gs_peer_state *sender = NULL;
    struct gs_reader reader;
    gs_paths_receive(core, link, packet, &sender, update);
    int error = 0;
    gs_reader_init(&reader, packet->messages.bytes, packet->messages.length);
    reader.nodes_left = GS_PACKET_MESSAGES_MAX;
    while (error == 0 && sender != NULL && reader.error == 0 && reader.at < reader.end) {
        const struct gs_slice bytes = gs_read_bin(&reader, GS_PACKET_MESSAGES_MAX);
        struct gs_message message = {0};
        if (reader.error == 0 && gs_message_decode(bytes.bytes, bytes.length, &message) == 0) {
            error = take_relayed(core, sender, &message, update);
        }
        gs_message_close(&message);
    }
    return error;
}

static bool may_ask_for_events(enum gs_message_kind kind) {
    return kind != GS_MESSAGE_BATCHES && kind != GS_MESSAGE_PING && kind != GS_MESSAGE_PONG &&
           kind != GS_MESSAGE_VOLATILE;
}

int gs_sync_message(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update) {
    struct gs_peer_state *peer = gs_peer_find(core, event->peer.peer);
    if (peer == NULL) {
        return gs_links_hear_rejected(core, event, update);
    }
    struct gs_slice body;
    if (gs_message_read_snapshot(event->peer.message, &body)) {
        peer->heard_mono_ms = core->mono_ms;
        peer->traffic.bytes_in += event->peer.message.length;
        return gs_snapshot_message(core, peer, body, update);
    }
    struct gs_message message = {0};
    int error = gs_message_decode(event->peer.message.bytes, event->peer.message.length, &message);
    if (error != 0 && error != GS_EVERSION) {
        core->stats.batches_refused++;
        gs_update_drop(update, peer->id);
        return 0;
    }
    peer->heard_mono_ms = core->mono_ms;
    core->members->look_mono_ms = peer->doubted ? 0 : core->members->look_mono_ms;
    peer->traffic.bytes_in += event->peer.message.length;
    if (message.kind == GS_MESSAGE_PACKET) {
        return receive_packet(core, peer, &message.packet, update); /* a packet owns no memory */
    }
    const bool is_known = error == 0; /* a newer version's does not count on an answer */
    error = is_known && may_ask_for_events(message.kind) ? gs_push_flush(core, update) : 0;
    error = is_known && error == 0 ? take(core, peer, &message, update) : error;
    gs_message_close(&message);
    return error;
}

int gs_sync_log_read(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update) {
    if (event->log_read.peer == GS_CORE_OWN_READ) {
        gs_forks_log_read(core, event, update);
        return 0;
    }
    if (event->log_read.peer == GS_CORE_FORK_READ) {
        if (gs_old_deps_is_reading(core)) {
            gs_old_deps_read(core, event);
            return gs_causal_drain(core);
        }
        gs_fork_read_done(core, event, update);
        return 0;
    }
    if (event->log_read.peer == GS_DISMISSAL_READ) {
        return gs_dismissal_log_read(core, event);
    }
    if ((event->log_read.peer & GS_CORE_RANGE_READ) != 0) {
        gs_ranges_log_read(core, event, update);
        return 0;
    }
    struct gs_peer_state *peer = gs_peer_find(core, event->log_read.peer);
    if (peer == NULL) {
        return 0;
    }
    peer->reading = false;
    if (event->log_read.error != 0) {
        return 0; /* it will ask again */
    }
    struct gs_buffer records = {0};
    struct gs_buffer message = {0};
    struct gs_arrival *sent = NULL;
    uint32_t count = 0;
    uint64_t own = 0;
    int error = gs_push_flush(core, update); /* a run must not begin before the end of what the peer gets here */
    error = error != 0 ? error
                       : gs_vouch_cut(core, event->log_read.records, event->log_read.count, &records, &sent, &count);
    bool more = event->log_read.more && count > 0; /* what may not be sent is no reason to ask again */
    gs_message_write_batches(more ? GS_BATCHES_MORE : GS_BATCHES_LAST, count,
                             gs_slice_make(records.bytes, records.length), &message);
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        error = note_sender(peer, &sent[i].head, &peer->traffic.events_out);
        own =
            gs_origin_equal(&sent[i].head.origin, &core->origins.self->origin) ? gs_batch_last_seq(&sent[i].head) : own;
    }
    free(sent);
    gs_buffer_close(&records);
    gs_compress(&message);
    core->stats.pull_bytes += message.length;
    if (error != 0) {
        gs_buffer_close(&message);
        return error;
    }
    gs_update_send_in(update, peer->id, GS_LANE_BULK, &message);
    peer->bulk_own_seq = own > peer->bulk_own_seq ? own : peer->bulk_own_seq;
    /* What was committed meanwhile follows at once, until pushes can take over where the log ends. */
    bool behind = gs_vector_seq(&peer->known, &core->origins.self->origin) <
                  gs_vector_seq(&core->log.stored, &core->origins.self->origin);
    if (more) {
        return gs_credit_spend(peer) ? answer_pull(core, peer, true, update) : 0;
    }
    if (!event->log_read.more && behind) {
        bool reading = false;
        error = read_log_for(core, peer, peer->reading_urgent, &reading, update);
    }
    return error;
}

static void age_vectors(struct gs_core *core) {
    struct gs_vector oldest = core->sync->aged;
    core->sync->aged = core->sync->young;
    core->sync->young = oldest;
    gs_vector_copy(&core->sync->young, &core->log.stored);
}

int gs_sync_tick(struct gs_core *core, struct gs_update *update) {
    core->sync->ping_mono_ms = core->mono_ms + GS_PING_INTERVAL_MS;
    gs_links_tick(core, update);
    int error = gs_late_tick(core, update);
    if (error != 0 || core->mono_ms < core->sync->exchange_mono_ms) {
        return error;
    }
    /* Jitter, so that nodes started together do not keep in step. */
    uint64_t interval = core->config.sync_interval_ms;
    core->sync->exchange_mono_ms = core->mono_ms + interval - interval / 4 + gs_rng_below(&core->rng, interval / 2 + 1);
    if (core->peers.count == 0) {
        return 0;
    }
    age_vectors(core);
    /* The more peers there are, the more of them are asked: any two meet every few intervals. */
    for (uint32_t i = 0; error == 0 && i <= core->peers.count / PEERS_PER_EXCHANGE; i++) {
        error = gs_sync_pull(core, &core->peers.list[gs_rng_below(&core->rng, core->peers.count)], false, update);
    }
    /* The others hear what we have, if it is news: that is what their view of our lag rests on. */
    for (uint32_t i = 0; error == 0 && i < core->peers.count && core->peers.count <= TELL_PEERS_MAX; i++) {
        if (core->peers.list[i].vector_group != core->log.stored_group) {
            error = gs_sync_send_vector(core, &core->peers.list[i], GS_VECTOR_TELL, update);
        }
    }
    return error;
}

uint64_t gs_sync_deadline(const struct gs_core *core) {
    const struct gs_sync *sync = core->sync;
    return core->peers.count > 0 && sync->ping_mono_ms < sync->exchange_mono_ms ? sync->ping_mono_ms
                                                                                : sync->exchange_mono_ms;
}

void gs_sync_close(struct gs_core *core) {
    while (core->peers.count > 0) {
        gs_sync_peer_down(core, core->peers.list[0].id, false);
    }
    gs_vector_close(&core->sync->young);
    gs_vector_close(&core->sync->aged);
}
