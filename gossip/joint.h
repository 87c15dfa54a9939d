/* The *joint part* of a sealed event with one change (gossip/FORMAT.md). It holds the event's delta, data and request
 * hash under one salt and one signed hash, so that sealing adds about 20 bytes to an event with data. */
#ifndef GS_GOSSIP_JOINT_H
#define GS_GOSSIP_JOINT_H

#include "gossip/identity.h"

#include <globalstate/codec.h>

enum { GS_JOINT_SALT_SIZE = 16, GS_JOINT_REQUEST_SIZE = 16 };

/* All slices are borrowed. At most one of `data` and `data_hash` is not empty. */
struct gs_joint {
    struct gs_slice salt;
    struct gs_slice request;   /* empty if the event has no idempotency key */
    struct gs_slice data;      /* the event's detached data */
    struct gs_slice data_hash; /* the salted hash of data that was erased */
    struct gs_slice delta;
};

/* Splits a joint part. Returns false if `part` is none. */
bool gs_joint_parse(struct gs_slice part, struct gs_joint *ret_joint);

/* Appends the part. */
void gs_joint_write(const struct gs_joint *joint, struct gs_buffer *out);

/* Appends the part without its data. The result has the same hash, and is at most GS_HASH_SIZE bytes longer. */
void gs_joint_write_without_data(const struct gs_joint *joint, struct gs_buffer *out);

/* Computes the hash that the signed event has in place of its delta. */
void gs_joint_hash(const struct gs_joint *joint, gs_hash *ret_hash);

#endif
