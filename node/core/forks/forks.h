/* Forks are noticed, proved, told and left alone; see fork.h. */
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

/* A verified record contradicts what is applied of its origin. `update` NULL: our side is read later, and what waits of
 * the origin is the caller's to drop. */
int gs_forks_found(struct gs_core *core, struct gs_origin_state *origin, const struct gs_record *record,
                   struct gs_update *update);
/* Reads our side of forks that were found, as far as it is stored. */
int gs_forks_read(struct gs_core *core, struct gs_update *update);
int gs_forks_log_read(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update);
int gs_forks_message(struct gs_core *core, struct gs_peer_state *peer, const struct gs_message *message,
                     struct gs_update *update);
int gs_forks_recover(struct gs_core *core, const char *name, struct gs_slice bytes);
/* Two verified records that prove the fork better than what there is. */
int gs_forks_prove(struct gs_core *core, struct gs_origin_state *origin, const struct gs_record *a,
                   const struct gs_record *b, struct gs_update *update);
/* The record without what travels beside the batch: it proves nothing. */
void gs_forks_write_bare(const struct gs_record *record, struct gs_buffer *out);
void gs_forks_freeze(struct gs_core *core, struct gs_origin_state *origin);
void gs_forks_thaw(struct gs_core *core, struct gs_origin_state *origin);
/* True if the vector is known to have another history of an origin than is applied here, or may have one. */
bool gs_forks_part(const struct gs_core *core, const struct gs_vector *vector);
/* True if the peer says that it takes nothing of the origin for its fork. */
bool gs_forks_known_by(const struct gs_peer_state *peer, const gs_origin *origin);
/* Sends a peer the proofs that it does not know of. */
int gs_forks_tell(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update);
int gs_forks_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* The two batches of its proof, with a message for the caller to close; false: there is none. `origin` may be NULL. */
bool gs_forks_read_proof(const struct gs_origin_state *origin, struct gs_message *message,
                         struct gs_batch_head heads[2]);

#endif
