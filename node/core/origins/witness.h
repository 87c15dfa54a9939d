/* The bounded dependency history of an origin: which events of other origins it had applied when it wrote each of its
 * own. */
#ifndef GS_NODE_CORE_ORIGINS_WITNESS_H
#define GS_NODE_CORE_ORIGINS_WITNESS_H

#include "gossip/batch.h"

struct gs_core;
struct gs_origin_state;
struct gs_reader;

enum {
    WITNESS_MAX = 8192 /* the limit of entries in one origin's dependency history */
};

struct gs_witness {
    struct gs_witness_step *steps; /* owned; one entry for each dependency of each batch, oldest first */
    uint32_t count, capacity;
    uint64_t known_from; /* the history before this sequence number was discarded; 0: it is complete */
};

/* Records the dependencies of an applied or locally written batch. */
void gs_witness_note(const struct gs_core *core, struct gs_origin_state *origin, const struct gs_batch_head *head);
/* Finds the last event of the origin `of` that `origin` had applied when it wrote its event `seq`. Returns false if the
 * dependencies of so old an event are no longer retained. */
bool gs_witness_at(const struct gs_core *core, const struct gs_origin_state *origin, uint64_t seq, const gs_origin *of,
                   uint64_t *ret_seq);
/* Gives each origin that has an applied batch the number by which a checkpoint refers to it, counting from 0. Returns
 * how many such origins there are. */
uint32_t gs_witness_number(struct gs_core *core);
/* These encode and decode an origin's dependency history for a checkpoint. Decoded entries refer to origins by number
 * (gs_witness_number) until gs_witness_resolve replaces the numbers with pointers. The node writes differences. It also
 * reads absolute numbers, which older checkpoints and the snapshots of release 0.8 have. */
void gs_witness_write(const struct gs_witness *witness, struct gs_buffer *out);
void gs_witness_read(struct gs_reader *reader, bool as_differences, struct gs_witness *witness);
int gs_witness_resolve(struct gs_core *core);
void gs_witness_close(struct gs_witness *witness);

#endif
