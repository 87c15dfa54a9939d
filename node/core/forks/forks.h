/* Detects forks, builds and distributes their proofs, and freezes the forked origins; see fork.h. */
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

/* Handles a verified record that contradicts the applied history of its origin. If `update` is NULL, the local branch
 * is read later, and the caller must drop the origin's waiting batches. */
int gs_forks_found(struct gs_core *core, struct gs_origin_state *origin, const struct gs_record *record,
                   struct gs_update *update);
/* Reads the local branch of each detected fork, as far as it is stored. */
int gs_forks_read(struct gs_core *core, struct gs_update *update);
int gs_forks_log_read(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update);
int gs_forks_message(struct gs_core *core, struct gs_peer_state *peer, const struct gs_message *message,
                     struct gs_update *update);
int gs_forks_recover(struct gs_core *core, const char *name, struct gs_slice bytes);
/* Replaces the fork's proof with a better one, made of two verified records. */
int gs_forks_prove(struct gs_core *core, struct gs_origin_state *origin, const struct gs_record *a,
                   const struct gs_record *b, struct gs_update *update);
/* Appends the record without its detached data, which a proof does not need. */
void gs_forks_write_bare(const struct gs_record *record, struct gs_buffer *out);
void gs_forks_freeze(struct gs_core *core, struct gs_origin_state *origin);
void gs_forks_thaw(struct gs_core *core, struct gs_origin_state *origin);
/* True if the vector has, or may have, a different history of some origin than this node has applied. */
bool gs_forks_part(const struct gs_core *core, const struct gs_vector *vector);
/* True if the peer has reported that it rejects the origin's batches because of a fork. */
bool gs_forks_known_by(const struct gs_peer_state *peer, const gs_origin *origin);
/* Sends a peer the fork proofs that it lacks. */
int gs_forks_tell(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update);
int gs_forks_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Decodes the two batch heads of the origin's fork proof. The caller closes `message`. Returns false if there is no
 * proof. `origin` may be NULL. */
bool gs_forks_read_proof(const struct gs_origin_state *origin, struct gs_message *message,
                         struct gs_batch_head heads[2]);

#endif
