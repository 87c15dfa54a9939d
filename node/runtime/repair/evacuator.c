#include "node/runtime/repair/evacuator.h"

#include "gossip/message.h"
#include "node/core/core.h"

#include <stdlib.h>
#include <string.h>

enum progress { LACKS_RECORDS, HAS_LOG, NEEDS_SNAPSHOT };

struct peer {
    struct gs_transport *transport;
    uint64_t link; /* 0: the link is down */
    enum progress progress;
    bool is_reading; /* the store's thread owns the following members */
    struct gs_vector have;
    struct gs_buffer records;
    uint32_t count;
};

struct gs_evacuator {
    struct gs_store_thread *store;
    struct peer peers[GS_CORE_PEERS_MAX];
};

struct gs_evacuator *gs_evacuator_new(struct gs_store_thread *store, struct gs_transport *transport) {
    struct gs_evacuator *evacuator = calloc(1, sizeof *evacuator);
    evacuator->store = store;
    for (size_t i = 0; i < GS_CORE_PEERS_MAX; i++) {
        evacuator->peers[i].transport = transport;
    }
    return evacuator;
}

void gs_evacuator_free(struct gs_evacuator *evacuator) {
    for (size_t i = 0; evacuator != NULL && i < GS_CORE_PEERS_MAX; i++) {
        gs_vector_close(&evacuator->peers[i].have);
        gs_buffer_close(&evacuator->peers[i].records);
    }
    free(evacuator);
}

/* GS_ECHAIN if the log has another batch at the peer's head. */
static int check_head(struct gs_store *store, const struct gs_head *theirs) {
    struct gs_buffer bytes = {0};
    struct gs_batch_head ours;
    int error = store->methods->read_event(store, &theirs->origin, theirs->seq, &bytes);
    error = error != 0 ? error : gs_record_parse_head(gs_slice_make(bytes.bytes, bytes.length), NULL, &ours);
    if (error == 0 && memcmp(&ours.hash, &theirs->hash, sizeof ours.hash) != 0) {
        error = GS_ECHAIN;
    }
    gs_buffer_close(&bytes);
    return error == GS_ENOTFOUND ? 0 : error;
}

/* On the store's thread. */
static int read_lacking(struct gs_store *store, void *context) {
    struct peer *peer = context;
    bool more = false;
    peer->count = 0;
    int error =
        store->methods->read_lacking(store, &peer->have, GS_CORE_PULL_BYTES, &peer->records, &peer->count, &more);
    for (uint32_t i = 0; error == 0 && peer->count == 0 && i < peer->have.count; i++) {
        error = check_head(store, &peer->have.heads[i]);
    }
    return error;
}

/* The peer sends its next vector when it has stored these batches, or at its next exchange if they get lost. */
static void on_read(void *context, int error) {
    struct peer *peer = context;
    struct gs_buffer message = {0};
    peer->is_reading = false;
    peer->progress = error == GS_EGONE ? NEEDS_SNAPSHOT : LACKS_RECORDS;
    if (error == 0 && peer->link != 0) {
        peer->progress = peer->count == 0 ? HAS_LOG : LACKS_RECORDS;
        gs_message_write_batches(GS_BATCHES_LAST, peer->count, gs_slice_make(peer->records.bytes, peer->records.length),
                                 &message);
        (void)gs_transport_send(peer->transport, peer->link, GS_LANE_BULK, message.bytes, message.length);
    }
    gs_buffer_close(&message);
    gs_buffer_close(&peer->records);
}

static struct peer *find_or_add(struct gs_evacuator *evacuator, uint64_t link) {
    struct peer *unused = NULL;
    for (size_t i = 0; i < GS_CORE_PEERS_MAX; i++) {
        struct peer *peer = &evacuator->peers[i];
        if (peer->link == link) {
            return peer;
        }
        unused = peer->link == 0 && !peer->is_reading ? peer : unused;
    }
    if (unused != NULL) {
        unused->link = link;
        unused->progress = LACKS_RECORDS;
    }
    return unused;
}

static bool reports_fork(const struct gs_message *message) {
    for (uint32_t i = 0; i < message->spared_count; i++) {
        if (message->spared[i].forked) {
            return true;
        }
    }
    return false;
}

void gs_evacuator_message(struct gs_evacuator *evacuator, uint64_t link, struct gs_slice bytes) {
    struct gs_message message = {0};
    if (gs_message_decode(bytes.bytes, bytes.length, &message) != 0) {
        return;
    }
    struct peer *peer = message.kind == GS_MESSAGE_VECTOR ? find_or_add(evacuator, link) : NULL;
    if (peer != NULL && reports_fork(&message)) {
        peer->progress = LACKS_RECORDS;
    } else if (peer != NULL && !peer->is_reading) {
        gs_vector_copy(&peer->have, &message.vector);
        peer->is_reading = gs_store_thread_call(evacuator->store, read_lacking, on_read, peer) == 0;
    }
    gs_message_close(&message);
}

void gs_evacuator_link_down(struct gs_evacuator *evacuator, uint64_t link) {
    for (size_t i = 0; i < GS_CORE_PEERS_MAX; i++) {
        if (evacuator->peers[i].link == link) {
            evacuator->peers[i].link = 0;
        }
    }
}

bool gs_evacuator_is_done(const struct gs_evacuator *evacuator) {
    bool is_replicated = false;
    for (size_t i = 0; i < GS_CORE_PEERS_MAX; i++) {
        const struct peer *peer = &evacuator->peers[i];
        if (peer->link != 0 && peer->progress == LACKS_RECORDS) {
            return false;
        }
        is_replicated = is_replicated || (peer->link != 0 && peer->progress == HAS_LOG);
    }
    return is_replicated;
}
