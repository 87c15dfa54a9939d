/* The format of the erasable data of sealed events (sealed.h). Each piece of that data is a *part*, and starts with a
 * *slot* number that says what it holds. This header is private to gossip/. */
#ifndef GS_GOSSIP_SEALED_IMPL_H
#define GS_GOSSIP_SEALED_IMPL_H

#include "gossip/batch_impl.h"
#include "gossip/joint.h"
#include "gossip/sealed.h"

enum {
    GS_PART_SLOT_SIZE = 2,
    GS_PART_SALT_SIZE = 16,
    GS_PART_HEAD_SIZE = GS_PART_SLOT_SIZE + GS_PART_SALT_SIZE,
    GS_PART_PROOF_SIZE = GS_PART_SLOT_SIZE + GS_PUBLIC_KEY_SIZE + GS_SIGNATURE_SIZE,
    GS_PART_BYTES_MAX = 64 + GS_DETACHED_BYTES_MAX + GS_EVENT_BYTES_MAX, /* a joint part with its framing */
    GS_SLOT_DATA = 0,
    GS_SLOT_REQUEST = 1,
    GS_SLOT_CHANGE = 2,    /* Change i of an event has the slot number GS_SLOT_CHANGE + i. */
    GS_SLOT_PROOF = 0x8000 /* This flag is set in the slot number if a removal proof has replaced the change. */
};

/* Returns the slot number at the start of a piece of erasable event data, or UINT32_MAX if `part` is too short. The
 * number says whether `part` holds client data, the request hash or a change. */
static inline uint32_t gs_part_slot(struct gs_slice part) {
    return part.length < GS_PART_HEAD_SIZE ? UINT32_MAX : (uint32_t)part.bytes[0] << 8 | part.bytes[1];
}

static inline void gs_part_hash(struct gs_slice part, gs_hash *ret_hash) {
    gs_hash_bytes("gs-sealed-v1", part.bytes, part.length, ret_hash);
}

/* The context for decoding a batch's sealed (erasable) changes after the batch itself has been decoded. It is allocated
 * in the batch's arena. */
struct gs_sealed_source {
    struct gs_origin_table table;
    struct gs_arena *arena;
    bool is_joint; /* The event's only change has a joint part. */
};

static inline bool gs_event_is_joint(const struct gs_event *event) {
    return event->sealed != NULL && event->sealed->is_joint;
}

/* Adds an event with a sealed (erasable) change to the batch that `writer` builds. The erasable bytes go to the
 * writer's detached data, outside the signed batch. Returns 0, GS_ETOOBIG or an error of gs_delta_encode. After an
 * error, the caller must roll the writer back. */
int gs_sealed_append(struct gs_batch_writer *writer, const struct gs_event *event, gs_hlc clock_first);

/* The progress through the parts of one event. Zero it for each event. */
struct gs_attaching {
    uint32_t next_slot; /* the lowest slot number that the next part may have */
    bool has_request;
};

/* Verifies `part`, one piece of an event's erasable data, and attaches it to `event`. Parts must come in order of their
 * slot numbers. Returns 0, GS_EFORMAT or GS_ESIGNATURE. */
int gs_sealed_attach(struct gs_event *event, struct gs_slice part, struct gs_attaching *at);
/* Checks that an event is complete after its last gs_sealed_attach. Returns 0, or GS_ESIGNATURE if a change or the
 * request hash is missing without a proof of erasure. */
int gs_sealed_finish(struct gs_event *event, const struct gs_attaching *at);

#endif
