#include "node/runtime/repair/graft.h"

#include "gossip/message.h"
#include "gossip/sealed.h"
#include "node/base/system/log.h"
#include "node/runtime/snapshot/stage.h"
#include "node/store/reason.h"

#include <stdlib.h>

struct records {
    struct gs_buffer bytes;
    uint32_t count;
};

struct gs_graft {
    struct gs_core_install *install;
    const char *stage_path;
    const struct gs_staged *staged;
    struct gs_transport *transport;
    struct gs_store_thread *store;
    uint64_t link;          /* the peer that is asked, or 0 */
    struct gs_vector heads; /* of the log, including `waiting` and `storing`; scanned on the store's thread first */
    uint64_t position;      /* of the log's last record; this member and the next belong to the store's thread */
    struct records storing;
    struct records waiting;
    bool is_scanned, is_busy, is_kept;
    int error;
};

struct gs_graft *gs_graft_new(struct gs_core_install *install, const char *stage_path, const struct gs_staged *staged,
                              struct gs_transport *transport) {
    struct gs_graft *graft = calloc(1, sizeof *graft);
    *graft = (struct gs_graft){.install = install, .stage_path = stage_path, .staged = staged, .transport = transport};
    return graft;
}

void gs_graft_free(struct gs_graft *graft) {
    if (graft != NULL) {
        gs_core_install_free(graft->install);
        gs_vector_close(&graft->heads);
        gs_buffer_close(&graft->storing.bytes);
        gs_buffer_close(&graft->waiting.bytes);
        free(graft);
    }
}

static int advance(struct gs_graft *graft, const struct gs_batch_head *head) {
    return gs_vector_set(&graft->heads,
                         &(struct gs_head){.origin = head->origin, .seq = gs_batch_last_seq(head), .hash = head->hash});
}

static int on_stored_record(void *context, uint64_t position, struct gs_slice bytes) {
    struct gs_record record;
    struct gs_batch_head head;
    ((struct gs_graft *)context)->position = position;
    const int error = gs_record_parse_head(bytes, &record, &head);
    return error != 0 ? error : advance(context, &head);
}

static int scan(struct gs_store *store, void *context) {
    struct gs_graft *graft = context;
    graft->position = store->log_base.position;
    gs_vector_copy(&graft->heads, &store->log_base.heads);
    return store->methods->replay_after(store, graft->position, on_stored_record, graft);
}

static int append(struct gs_store *store, void *context) {
    struct gs_graft *graft = context;
    const struct gs_buffer *bytes = &graft->storing.bytes;
    graft->position += graft->storing.count;
    return store->methods->append(store, gs_slice_make(bytes->bytes, bytes->length), graft->storing.count);
}

static int keep(struct gs_store *store, void *context) {
    const struct gs_graft *graft = context;
    const int error = gs_stage_keep(graft->stage_path, store, graft->position, graft->install, graft->staged);
    if (error != 0) {
        gs_log(GS_LOG_ERROR, "snapshot_failed", "cannot install the snapshot in %s: %s", graft->stage_path,
               gs_store_reason(store, error));
    }
    return error;
}

static void on_called(void *context, int error);

static void call(struct gs_graft *graft, int (*function)(struct gs_store *store, void *context)) {
    graft->error = gs_store_thread_call(graft->store, function, on_called, graft);
    graft->is_busy = graft->error == 0;
}

/* The peers take a version vector as a statement about the disk, so it is sent only when all is stored. */
static void proceed(struct gs_graft *graft) {
    if (graft->is_busy || graft->is_kept || graft->error != 0) {
        return;
    }
    gs_buffer_close(&graft->storing.bytes);
    graft->storing = graft->waiting;
    graft->waiting = (struct records){0};
    if (graft->storing.count > 0) {
        call(graft, append);
    } else if (gs_vector_equal(&graft->heads, &graft->install->heads)) {
        graft->is_kept = true;
        call(graft, keep);
    } else if (gs_vector_covers(&graft->heads, &graft->install->heads) ||
               !gs_vector_covers(&graft->install->heads, &graft->heads)) {
        graft->error = GS_ECHAIN;
    } else if (graft->link != 0) {
        struct gs_buffer message = {0};
        gs_message_write_vector(&graft->heads, GS_VECTOR_URGENT, &message);
        (void)gs_transport_send(graft->transport, graft->link, GS_LANE_CONTROL, message.bytes, message.length);
        gs_buffer_close(&message);
    }
}

static void on_called(void *context, int error) {
    struct gs_graft *graft = context;
    graft->is_busy = false;
    graft->is_scanned = true;
    graft->error = graft->error != 0 ? graft->error : error;
    proceed(graft);
}

void gs_graft_begin(struct gs_graft *graft, struct gs_store_thread *store) {
    graft->store = store;
    call(graft, scan);
}

static bool is_next(const struct gs_graft *graft, const struct gs_batch_head *head) {
    bool is_next = head->first_seq == gs_vector_seq(&graft->heads, &head->origin) + 1 &&
                   gs_batch_last_seq(head) <= gs_vector_seq(&graft->install->heads, &head->origin);
    for (uint32_t i = 0; is_next && i < head->dep_count; i++) {
        struct gs_head dep;
        gs_batch_dep(head, i, &dep);
        is_next = dep.seq <= gs_vector_seq(&graft->heads, &dep.origin);
    }
    return is_next;
}

/* The store checks the hash chain. */
static int take(struct gs_graft *graft, const struct gs_trust *trust, struct gs_slice bytes) {
    struct gs_record record;
    struct gs_batch_head head;
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    int error = gs_record_parse_head(bytes, &record, &head);
    if (error != 0 || !is_next(graft, &head)) {
        return error;
    }
    const struct gs_trust_entry *signer = gs_trust_find_origin(trust, &head.origin, &head.incarnation);
    error = signer != NULL ? gs_batch_verify(&head, &signer->key) : GS_EUNTRUSTED;
    error = error != 0 ? error : gs_batch_decode(&head, &arena, &events);
    error = error != 0 ? error : gs_record_attach(&record, events, head.count);
    error = error != 0 ? error : gs_removals_verify(trust, &head, events);
    gs_arena_close(&arena);
    if (error == 0) {
        gs_buffer_append(&graft->waiting.bytes, bytes.bytes, bytes.length);
        graft->waiting.count++;
    }
    return error != 0 ? error : advance(graft, &head);
}

void gs_graft_message(struct gs_graft *graft, const struct gs_trust *trust, uint64_t link, struct gs_slice bytes) {
    struct gs_message message = {0};
    if (graft->store == NULL || graft->is_kept || gs_message_decode(bytes.bytes, bytes.length, &message) != 0) {
        return;
    }
    if (message.kind == GS_MESSAGE_VECTOR && gs_vector_covers(&message.vector, &graft->install->heads)) {
        graft->link = link;
        proceed(graft);
    } else if (message.kind == GS_MESSAGE_BATCHES && graft->is_scanned) {
        graft->error = message.answer == GS_BATCHES_GONE ? GS_EGONE : graft->error;
        for (uint32_t i = 0; graft->error == 0 && i < message.record_count; i++) {
            graft->error = take(graft, trust, message.records[i]);
        }
        if (graft->waiting.count > 0) {
            proceed(graft);
        }
    }
    gs_message_close(&message);
}

bool gs_graft_is_done(const struct gs_graft *graft, int *ret_error) {
    const bool is_temporary = graft->error == GS_EIO || graft->error == GS_EOVERLOADED;
    *ret_error = is_temporary ? GS_ESTORE : graft->error;
    return !graft->is_busy && (graft->is_kept || graft->error != 0);
}
