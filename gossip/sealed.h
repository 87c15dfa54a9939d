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

/* An erased aggregate, and the signed proof that replaces its personal data in the log. `type` and `id` are
 * borrowed. */
struct gs_removal {
    struct gs_slice type;
    struct gs_slice id;
    struct gs_removal_proof proof;
};

/* True if the change has its values in the signed batch, where no erasure can remove them. */
static inline bool gs_change_is_unsealed(const struct gs_event_change *change) {
    return change->seal == GS_SEAL_NONE && !change->delta.erases;
}

/* Signs the erasure of an aggregate. `type` and `id` must be valid (gs_id_valid). */
struct gs_removal gs_removal_sign(const struct gs_key_pair *keys, const gs_cluster *cluster, struct gs_slice type,
                                  struct gs_slice id);

/* Verifies the signed proofs that replace erased changes in a batch's events. Call gs_record_attach on the events
 * first. Revoked keys are accepted, because their proofs stay in the log. Returns 0, GS_ESIGNATURE, or GS_EUNTRUSTED if
 * a signer is not in `trust`. If `trust` is NULL, any signer is accepted. */
int gs_removals_verify(const struct gs_trust *trust, const struct gs_batch_head *head, const struct gs_event *events);

/* Returns the signed erasure of the change's aggregate, or NULL if the aggregate is not erased. The result must stay
 * valid until the next call. */
typedef const struct gs_removal *(*gs_removal_fn)(void *context, const struct gs_event_change *change);

/* Selects the personal data that gs_record_strip removes from a stored batch. `find` and `events` may each be NULL. */
struct gs_strip {
    /* Identifies erased aggregates. Their sealed (erasable) changes are removed, as are the client data and request
     * hashes of the events with those changes. */
    gs_removal_fn find;
    void *context;
    const bool *events; /* For each event of the batch, whether its client data is removed. */
};

/* Appends a copy of `record`, a stored batch, to `out` without the personal data that `strip` selects. If there is no
 * such data, appends nothing and sets `*ret_changed` to false. The signed bytes and their signature do not change.
 * Returns 0, GS_ETOOBIG, or an error of gs_batch_decode such as GS_EFORMAT. */
int gs_record_strip(struct gs_slice record, const struct gs_strip *strip, struct gs_buffer *out, bool *ret_changed);

/* Returns true if the log record `after` differs from `before` at most by erasures: it has the same signed batch, but
 * erasable data may be missing, and erased changes are replaced with removal proofs. */
bool gs_record_is_stripped_from(struct gs_slice before, struct gs_slice after);

#endif
