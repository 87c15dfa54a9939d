#include "node/core/peers/push.h"

#include "node/base/assertion.h"
#include "node/core/exchange/update.h"
#include "node/core/log/beat.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/sync.h"
#include "node/core/replica.h"

static bool spares(const struct gs_peer_state *peer, const gs_origin *origin) {
    for (uint32_t i = 0; i < peer->spared_count; i++) {
        if (gs_origin_equal(&peer->spared[i].origin, origin)) {
            return true;
        }
    }
    return false;
}

/* A fresh batch passes the history that waits on the link, except for this node's, which it continues. */
static enum gs_lane push_lane(const struct gs_core *core, struct gs_peer_state *peer, uint64_t seq) {
    if (gs_vector_seq(&peer->told, &core->origins.self->origin) >= peer->bulk_own_seq) {
        return GS_LANE_FRESH;
    }
    peer->bulk_own_seq = seq;
    return GS_LANE_BULK;
}

static int push_to(struct gs_core *core, struct gs_peer_state *peer, const struct gs_unpushed *run,
                   struct gs_update *update) {
    if (!peer->heard || spares(peer, &run->last.origin) ||
        gs_vector_seq(&peer->known, &run->last.origin) + 1 != run->first_seq) {
        return 0;
    }
    struct gs_buffer message = {0};
    gs_message_write_batches(GS_BATCHES_PUSH, run->count, gs_slice_make(run->records.bytes, run->records.length),
                             &message);
    core->stats.push_bytes += message.length;
    peer->traffic.events_out += run->last.seq - run->first_seq + 1;
    gs_update_send_in(update, peer->id, push_lane(core, peer, run->last.seq), &message);
    return gs_vector_set(&peer->known, &run->last);
}

int gs_push_flush(struct gs_core *core, struct gs_update *update) {
    struct gs_unpushed *run = &core->log.unpushed;
    int error = 0;
    if (run->count == 0) {
        return 0;
    }
    /* Several batches can be more than a message holds. The peers then ask for them. */
    for (uint32_t i = 0; error == 0 && run->records.length <= GS_RECORD_BYTES_MAX && i < core->peers.count; i++) {
        error = push_to(core, &core->peers.list[i], run, update);
    }
    gs_buffer_close(&run->records);
    *run = (struct gs_unpushed){.pushed_mono_ms = core->mono_ms};
    return error;
}

int gs_push_add(struct gs_core *core, const struct gs_group *group, struct gs_update *update) {
    GS_ASSERT(group->own_count > 0);
    struct gs_unpushed *run = &core->log.unpushed;
    const struct gs_head *last = gs_vector_find(&group->heads, &core->origins.self->origin);
    if (core->peers.count == 0 || last == nullptr) {
        return gs_push_flush(core, update);
    }
    const bool continues = gs_origin_equal(&run->last.origin, &last->origin) &&
                           run->records.length + group->own_records.length <= GS_BEAT_BYTES_MAX;
    const int error = continues ? 0 : gs_push_flush(core, update);
    run->first_seq = run->count > 0 ? run->first_seq : group->own_first_seq;
    run->last = *last;
    run->count += group->own_count;
    gs_buffer_append(&run->records, group->own_records.bytes, group->own_records.length);
    return error != 0 || (!group->is_urgent && gs_beat_delays_push(core)) ? error : gs_push_flush(core, update);
}

/* A peer pushes before it handles a version vector. */
int gs_push_step(struct gs_core *core, struct gs_update *update) {
    int error = core->log.unpushed.count == 0 || gs_beat_delays_push(core) ? 0 : gs_push_flush(core, update);
    for (uint32_t i = 0; error == 0 && core->log.beat.must_ask_peers && i < core->peers.count; i++) {
        struct gs_peer_state *peer = &core->peers.list[i];
        error = peer->heard ? gs_sync_send_vector(core, peer, GS_VECTOR_TELL, update) : 0;
    }
    core->log.beat.must_ask_peers = false;
    return error;
}
