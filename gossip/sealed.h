/* Sealed events: events whose personal data can be removed from the signed log (gossip/FORMAT.md, "Sealed events").
 *
 * The signed batch contains only salted hashes of a sealed change, of its event's data and of its request hash. The
 * bytes and their salts are *parts* of the record. An erasure replaces the part of a change with a *removal proof*, a
 * region's signature on the aggregate's name. Such a change is decoded as the erasure of its aggregate.
 *
 * gs_batch_writer_add writes sealed events and gs_record_attach reads them. This header declares the removal. */
#ifndef GS_GOSSIP_SEALED_H
#define GS_GOSSIP_SEALED_H

#include "gossip/batch.h"
#include "gossip/trust.h"

struct gs_removal_proof {
    gs_public_key key;
    uint8_t signature[GS_SIGNATURE_SIZE];
};

/* An erased aggregate, and the proof that replaces its sealed changes. The names are borrowed. */
struct gs_removal {
    struct gs_slice type;
    struct gs_slice id;
    struct gs_removal_proof proof;
};

/* Signs the erasure of an aggregate whose names are valid (gs_id_valid). */
struct gs_removal gs_removal_sign(const struct gs_key_pair *keys, const gs_cluster *cluster, struct gs_slice type,
                                  struct gs_slice id);

/* Verifies the proofs of all removed changes in attached events. A revoked key still counts, because its proofs stay in
 * the log. 0, GS_ESIGNATURE, or GS_EUNTRUSTED if a signer is not in `trust`. Without `trust`, any signer counts. */
int gs_removals_verify(const struct gs_trust *trust, const struct gs_batch_head *head, const struct gs_event *events);

/* Returns the removal that applies to a change, or NULL if its aggregate is not erased. The result must stay valid
 * until the next call. */
typedef const struct gs_removal *(*gs_removal_fn)(void *context, const struct gs_event_change *change);

/* What gs_record_strip removes. Both members are optional. */
struct gs_strip {
    gs_removal_fn find; /* the sealed changes of these aggregates, and the data and request hashes of their events */
    void *context;
    const struct gs_slice *actor; /* the data of this actor's events */
};

/* Appends the record to `out` without the selected parts. If it has none of them, nothing is appended and
 * `*ret_changed` is false. The batch and its signature are unchanged. GS_EFORMAT or another error of gs_batch_decode,
 * GS_ETOOBIG, GS_ENOMEM. */
int gs_record_strip(struct gs_slice record, const struct gs_strip *strip, struct gs_buffer *out, bool *ret_changed);

/* True if `after` is `before` with the same batch, fewer or the same parts, and proofs in place of sealed changes. */
bool gs_record_is_stripped_from(struct gs_slice before, struct gs_slice after);

#endif
