/* Parts of the log that a peer asks for by origin and numbers (gossip/snapshot.h, RANGE): to put them in the place of
 * damaged ones, or to verify what lies behind a snapshot. The answer is what our log has, as records; they speak for
 * themselves. One question a peer at a time; one that comes too early is dropped, and asked again. */
#include "node/core/snapshot/ranges.h"
#include "gossip/snapshot.h"
#include "node/core/exchange/update.h"
#include "node/core/jobs/jobs.h"
#include "node/core/peers/peer.h"
#include "node/core/replica.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/core/snapshot/giving.h"
#include "node/core/snapshot/private.h"

#include <stdlib.h>
#include <string.h>

void gs_snapshot_send(gs_peer peer, const struct gs_snapshot *snapshot, struct gs_update *update) {
    struct gs_buffer body = {0};
    struct gs_buffer message = {0};
    gs_snapshot_write(snapshot, &body);
    gs_message_write_snapshot(gs_slice_make(body.bytes, body.length), &message);
    gs_buffer_close(&body);
    /* The rejection of a chunk that is too large must not overtake the chunks that were requested before it. */
    bool bulk = snapshot->op == GS_SNAPSHOT_RECORDS || snapshot->op == GS_SNAPSHOT_CHUNK ||
                snapshot->op == GS_SNAPSHOT_CORE || snapshot->end == GS_SNAPSHOT_LARGE;
    gs_update_send_in(update, peer, bulk ? GS_LANE_BULK : GS_LANE_CONTROL, &message);
}

static void send_records(const struct gs_peer_state *peer, struct gs_slice *records, uint32_t count,
                         struct gs_update *update) {
    const struct gs_snapshot answer = {.op = GS_SNAPSHOT_RECORDS,
                                       .session = peer->range.session,
                                       .origin = peer->range.origin,
                                       .after = peer->range.after,
                                       .count = count,
                                       .records = records};
    gs_snapshot_send(peer->id, &answer, update);
}

void gs_ranges_ask(struct gs_core *core, struct gs_peer_state *peer, const struct gs_snapshot *ask,
                   struct gs_update *update) {
    if (peer->range.reading) {
        return;
    }
    peer->range.session = ask->session;
    peer->range.origin = ask->origin;
    peer->range.after = ask->after;
    peer->range.until = ask->until != 0 ? ask->until : UINT64_MAX;
    if (gs_vector_seq(&core->log.stored, &ask->origin) <= ask->after) {
        send_records(peer, NULL, 0, update);
        return;
    }
    peer->range.reading = true;
    gs_update_log_read_origin(update, peer->id | GS_CORE_RANGE_READ, &core->log.stored, &ask->origin, ask->after);
}

/* Records of the origin that lie within the range and follow each other from its beginning. */
static uint32_t collect(const struct gs_peer_state *peer, const struct gs_core_event *event, struct gs_slice *records) {
    struct gs_reader reader;
    uint64_t seq = peer->range.after;
    uint32_t count = 0;
    gs_reader_init(&reader, event->log_read.records.bytes, event->log_read.records.length);
    reader.nodes_left = UINT32_MAX;
    for (uint32_t i = 0; i < event->log_read.count && count < GS_SNAPSHOT_RECORDS_MAX; i++) {
        const uint8_t *start = reader.at;
        struct gs_record record;
        struct gs_batch_head head;
        if (gs_record_read(&reader, &record) != 0 ||
            gs_batch_parse_head(record.batch.bytes, record.batch.length, &head) != 0 ||
            !gs_origin_equal(&head.origin, &peer->range.origin) || head.first_seq != seq + 1 ||
            gs_batch_last_seq(&head) > peer->range.until) {
            break;
        }
        seq = gs_batch_last_seq(&head);
        records[count++] = gs_slice_make(start, (size_t)(reader.at - start));
    }
    return count;
}

void gs_ranges_log_read(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update) {
    struct gs_peer_state *peer = gs_peer_find(core, event->log_read.peer & ~GS_CORE_RANGE_READ);
    if (peer == NULL || !peer->range.reading) {
        return;
    }
    peer->range.reading = false;
    struct gs_slice *records = calloc(GS_SNAPSHOT_RECORDS_MAX, sizeof *records);
    uint32_t count = event->log_read.error == 0 ? collect(peer, event, records) : 0;
    send_records(peer, records, count, update);
    free(records);
}

int gs_snapshot_message(struct gs_core *core, struct gs_peer_state *peer, struct gs_slice body,
                        struct gs_update *update) {
    struct gs_snapshot snapshot;
    int error = gs_snapshot_decode(body, &snapshot);
    if (error != 0) {
        core->stats.batches_refused++;
        gs_update_drop(update, peer->id);
        return 0;
    }
    switch (snapshot.op) {
    case GS_SNAPSHOT_ASK:
        error = gs_giving_ask(core, peer, &snapshot, update);
        break;
    case GS_SNAPSHOT_OPEN:
    case GS_SNAPSHOT_WANT:
    case GS_SNAPSHOT_PART:
    case GS_SNAPSHOT_PAGE:
        error = gs_giving_question(core, peer, &snapshot, update);
        break;
    case GS_SNAPSHOT_END:
        error = gs_giving_question(core, peer, &snapshot, update);
        error = error != 0 ? error : gs_bootstrap_answer(core, peer, &snapshot, update);
        break;
    case GS_SNAPSHOT_RANGE:
        gs_ranges_ask(core, peer, &snapshot, update);
        break;
    case GS_SNAPSHOT_ROOT:
    case GS_SNAPSHOT_NODES:
    case GS_SNAPSHOT_CHUNK:
    case GS_SNAPSHOT_CORE:
    case GS_SNAPSHOT_KEYS:
        core->bootstrap->bytes += core->bootstrap->active ? body.length : 0;
        error = gs_bootstrap_answer(core, peer, &snapshot, update);
        break;
    case GS_SNAPSHOT_RECORDS:
        gs_jobs_records(core, peer, &snapshot);
        break;
    }
    gs_snapshot_close(&snapshot);
    return error;
}
