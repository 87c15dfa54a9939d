/* The parts of sealed events, as the writer and the readers share them. Private to gossip. */
#ifndef GS_GOSSIP_SEALED_IMPL_H
#define GS_GOSSIP_SEALED_IMPL_H

#include "gossip/batch_impl.h"
#include "gossip/sealed.h"

enum {
    GS_PART_SLOT_SIZE = 2,
    GS_PART_SALT_SIZE = 16,
    GS_PART_HEAD_SIZE = GS_PART_SLOT_SIZE + GS_PART_SALT_SIZE,
    GS_PART_PROOF_SIZE = GS_PART_SLOT_SIZE + GS_PUBLIC_KEY_SIZE + GS_SIGNATURE_SIZE,
    GS_PART_BYTES_MAX = GS_PART_HEAD_SIZE + GS_DETACHED_BYTES_MAX,
    GS_SLOT_DATA = 0,
    GS_SLOT_REQUEST = 1,
    GS_SLOT_CHANGE = 2,    /* plus the position of the change in its event */
    GS_SLOT_PROOF = 0x8000 /* added to the slot of a change that was removed */
};

/* The slot that a part begins with, or UINT32_MAX if the part is too short. */
static inline uint32_t gs_part_slot(struct gs_slice part) {
    return part.length < GS_PART_HEAD_SIZE ? UINT32_MAX : (uint32_t)part.bytes[0] << 8 | part.bytes[1];
}

static inline void gs_part_hash(struct gs_slice part, gs_hash *ret_hash) {
    gs_hash_bytes("gs-sealed-v1", part.bytes, part.length, ret_hash);
}

/* What the sealed events of one batch need in order to be decoded later. It is in the batch's arena. */
struct gs_sealed_source {
    struct gs_origin_table table;
    struct gs_arena *arena;
};

/* Appends an event that has a sealed change to the writer's events, and its parts to the writer's detached data.
 * GS_ETOOBIG, GS_ENOMEM or an error of gs_delta_encode; the caller then rolls the writer back. */
int gs_sealed_append(struct gs_batch_writer *writer, const struct gs_event *event, gs_hlc clock_first);

/* Verifies one part and attaches it to its event. `*next_slot` is the least slot that the part may have. GS_EFORMAT,
 * GS_ESIGNATURE, GS_ENOMEM. */
int gs_sealed_attach(struct gs_event *event, struct gs_slice part, uint32_t *next_slot);
/* To be called after the event's last part. GS_ESIGNATURE: a part is missing without a proof. */
int gs_sealed_finish(struct gs_event *event, bool has_request);

#endif
