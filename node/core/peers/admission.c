#include "node/core/peers/admission.h"

#include "node/base/assertion.h"
#include "node/core/exchange/update.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/forms.h"
#include "node/core/peers/peer.h"
#include "node/core/replica.h"

#include <string.h>

_Static_assert(GS_FORM_OLDEST_PEER == 33,
               "Later peers announce their level: reject the others, and delete the search.");

static bool has_all_events(const struct gs_core *core, const struct gs_peer_state *peer) {
    bool has_all = peer->heard;
    for (uint32_t i = 0; has_all && i < peer->told.count; i++) {
        const struct gs_head *head = &peer->told.heads[i];
        const struct gs_origin_state *origin = gs_registry_find(core, &head->origin);
        has_all = (origin != NULL && memcmp(&origin->key, &peer->key, sizeof peer->key) != 0) ||
                  gs_vector_seq(&core->origins.applied, &head->origin) >= head->seq;
    }
    return has_all;
}

bool gs_admission_rejects(const struct gs_core *core, const struct gs_peer_state *peer) {
    const struct gs_admission *admission = &peer->admission;
    if (admission->level > 0) {
        return admission->level < GS_FORM_OLDEST_PEER || admission->oldest > core->config.reads;
    }
    /* Release 0.1 declares nothing, but it alone sends pings without a clock. */
    return peer->clock.untold ||
           (gs_forms_is_outdated(core, &peer->key) && (!admission->may_be_upgraded || has_all_events(core, peer)));
}

int gs_admission_announce(const struct gs_core *core, const struct gs_peer_state *peer, struct gs_update *update) {
    struct gs_buffer message = {0};
    if (core->config.version == NULL) {
        return 0;
    }
    gs_message_write_levels(core->config.reads, GS_FORM_OLDEST_PEER, &message);
    return gs_update_send(update, peer->id, &message);
}

/* The request names only events that both sides have. The peer would wait for the others, or rely on them. */
static int request_batches(const struct gs_core *core, const struct gs_peer_state *peer, const struct gs_vector *told,
                           struct gs_update *update) {
    struct gs_vector common = {0};
    struct gs_buffer message = {0};
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < told->count; i++) {
        const struct gs_head *ours = gs_vector_find(&core->log.stored, &told->heads[i].origin);
        error = ours == NULL ? 0 : gs_vector_set(&common, ours->seq < told->heads[i].seq ? ours : &told->heads[i]);
    }
    if (error == 0) {
        gs_message_write_vector(&common, GS_VECTOR_URGENT, &message);
        error = gs_update_send(update, peer->id, &message);
    }
    gs_vector_close(&common);
    return error;
}

/* The link has authenticated the peer, so the signature would prove nothing more about its version. */
static int search_record(struct gs_peer_state *peer, struct gs_slice bytes) {
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    struct gs_reader reader;
    struct gs_record record;
    struct gs_batch_head head;
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    int error = gs_record_read(&reader, &record);
    error = error != 0 ? error : gs_batch_parse_head(record.batch.bytes, record.batch.length, &head);
    error = error != 0 ? error : gs_batch_decode(&head, &arena, &events);
    for (uint32_t i = 0; error == 0 && i < head.count; i++) {
        peer->admission.may_be_upgraded |= gs_forms_is_upgrade(&events[i], &peer->key);
    }
    gs_arena_close(&arena);
    return error == GS_ENOMEM ? error : 0;
}

int gs_admission_search(const struct gs_core *core, struct gs_peer_state *peer, const struct gs_message *message,
                        struct gs_update *update) {
    GS_ASSERT(message->kind == GS_MESSAGE_VECTOR || message->kind == GS_MESSAGE_BATCHES);
    struct gs_admission *admission = &peer->admission;
    if (admission->level > 0 || peer->clock.untold || (message->kind == GS_MESSAGE_VECTOR && admission->is_searching)) {
        return 0;
    }
    if (message->kind == GS_MESSAGE_VECTOR) {
        admission->is_searching = true;
        return request_batches(core, peer, &message->vector, update);
    }
    /* If the peer has removed the batches, only its snapshot can show its version. */
    admission->may_be_upgraded |= message->answer == GS_BATCHES_GONE;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < message->record_count; i++) {
        error = search_record(peer, message->records[i]);
    }
    if (error != 0 || message->answer != GS_BATCHES_MORE) {
        return error;
    }
    struct gs_buffer credit = {0};
    gs_message_write_credit(1, &credit);
    return gs_update_send(update, peer->id, &credit);
}
