/* Detects forks, and stops accepting batches from a forked origin. It also builds a proof of each fork from two
 * conflicting signed batches, and sends it to the peers; see fork.h. */
#ifndef GS_NODE_CORE_FORKS_FORKS_H
#define GS_NODE_CORE_FORKS_FORKS_H

#include "gossip/message.h"
#include "node/core/forks/fork.h"

struct gs_command;
struct gs_core;
struct gs_core_event;
struct gs_origin_state;
struct gs_peer_state;
struct gs_update;

/* Handles a verified log record that contradicts the applied history of its origin. If the fork is new, it stops
 * accepting the origin's batches, and reads the conflicting local batch to prove the fork. If `update` is NULL, that
 * read happens later, and the caller must drop the origin's batches that wait to be applied. */
void gs_forks_found(struct gs_core *core, struct gs_origin_state *origin, const struct gs_record *record,
                    struct gs_update *update);
/* Starts reading this node's conflicting batch from the log, in order to prove a detected fork. It handles one fork at
 * a time, and can read only batches that are already stored. */
void gs_forks_read(struct gs_core *core, struct gs_update *update);
void gs_forks_log_read(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update);
int gs_forks_message(struct gs_core *core, struct gs_peer_state *peer, const struct gs_message *message,
                     struct gs_update *update);
/* Acts on `error`, the result of taking a peer's proof or decision. Returns 0 or a failure of the core. */
int gs_forks_end_message(struct gs_core *core, const struct gs_peer_state *peer, int error, struct gs_update *update);
int gs_forks_recover(struct gs_core *core, const char *name, struct gs_slice bytes);
/* Replaces the proof that the origin has forked. The new proof consists of the verified, conflicting log records `a`
 * and `b`. */
void gs_forks_prove(struct gs_core *core, struct gs_origin_state *origin, const struct gs_record *a,
                    const struct gs_record *b, struct gs_update *update);
/* Appends a log record to `out` with only its signed batch. It omits the data stored beside the batch, which the proof
 * of a fork does not need. */
void gs_forks_write_bare(const struct gs_record *record, struct gs_buffer *out);
void gs_forks_freeze(struct gs_core *core, struct gs_origin_state *origin);
void gs_forks_thaw(struct gs_core *core, struct gs_origin_state *origin);
/* True if the vector has, or may have, a different history of some origin than this node has applied. */
bool gs_forks_part(const struct gs_core *core, const struct gs_vector *vector);
/* True if the peer has reported that it rejects the origin's batches because of a fork. */
bool gs_forks_known_by(const struct gs_peer_state *peer, const gs_origin *origin);
/* Sends a peer the fork proofs that it lacks. */
void gs_forks_tell(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update);
void gs_forks_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Decodes the headers of the two conflicting batches that prove the origin's fork. The caller closes `message`. Returns
 * false if there is no proof. `origin` may be NULL. */
bool gs_forks_read_proof(const struct gs_origin_state *origin, struct gs_message *message,
                         struct gs_batch_head heads[2]);

#endif
