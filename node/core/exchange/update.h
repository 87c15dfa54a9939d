/* Functions that append to struct gs_update (core.h), the list of actions that a step requests from the runtime. */
#ifndef GS_NODE_CORE_EXCHANGE_UPDATE_H
#define GS_NODE_CORE_EXCHANGE_UPDATE_H

#include "node/core/core.h"

struct gs_command;
struct gs_view;

/* Asks the runtime to deliver a finished command's response. */
void gs_update_answer(struct gs_update *update, struct gs_command *command);
void gs_update_wait(struct gs_update *update, struct gs_command *command);
void gs_update_publish(struct gs_update *update, struct gs_view *view, struct gs_slice key);
/* Moves `changes`, the encoded changes to which players may read which aggregates, into the update for live streams. It
 * also passes on `changes->failed`, which means that some changes are missing. */
void gs_update_take_reader_changes(struct gs_update *update, struct gs_buffer *changes);
/* These ask the runtime to send a message to a peer. `lane` is the priority of the message; gs_update_send uses the
 * highest, GS_LANE_CONTROL. Both take the buffer's contents, even on failure. */
void gs_update_send_in(struct gs_update *update, gs_peer peer, enum gs_lane lane, struct gs_buffer *message);
void gs_update_send(struct gs_update *update, gs_peer peer, struct gs_buffer *message);
/* Asks the runtime to save part of a received snapshot until the snapshot is installed. Takes the buffer's contents,
 * even on failure. */
void gs_update_stage(struct gs_update *update, struct gs_buffer *bytes);
/* Writes a note (metadata file), and takes the buffer's contents. An empty buffer deletes the note. */
void gs_update_note(struct gs_update *update, const char *name, struct gs_buffer *bytes);
void gs_update_log_read(struct gs_update *update, gs_peer peer, const struct gs_vector *have);
/* Asks for the records of one origin that follow its event `after`. `stored` must contain the origin. */
void gs_update_log_read_origin(struct gs_update *update, gs_peer peer, const struct gs_vector *stored,
                               const gs_origin *origin, uint64_t after);
void gs_update_load(struct gs_update *update, const struct gs_core_load *load);
/* Asks the runtime to rebuild an aggregate from the log. Copies the request, including its version vector. */
void gs_update_rebuild(struct gs_update *update, const struct gs_core_rebuild *rebuild);
/* Reports to the runtime that an aggregate was repaired from the log. `name` is its "type/id", of at most
 * GS_CORE_NAME_MAX bytes. */
void gs_update_repaired(struct gs_update *update, struct gs_slice name);
void gs_update_drop(struct gs_update *update, gs_peer peer);
void gs_update_dial(struct gs_update *update, const struct gs_core_dial *dial);
/* Makes space for one more item in an array of `size`-byte items, by doubling its capacity if it is full. */
void gs_array_reserve(void **items, uint32_t *capacity, uint32_t count, size_t size);

#endif
