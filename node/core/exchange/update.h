/* Functions that append to struct gs_update (core.h), the list of actions that a step requests from the runtime. */
#ifndef GS_NODE_CORE_EXCHANGE_UPDATE_H
#define GS_NODE_CORE_EXCHANGE_UPDATE_H

#include "node/core/core.h"

struct gs_command;
struct gs_view;

/* The functions that return an int return 0 or GS_ENOMEM. */
int gs_update_answer(struct gs_update *update, struct gs_command *command);
int gs_update_wait(struct gs_update *update, struct gs_command *command);
int gs_update_publish(struct gs_update *update, struct gs_view *view, struct gs_slice key);
/* Moves `changes` to the update, including the buffer's `failed` status. */
void gs_update_take_reader_changes(struct gs_update *update, struct gs_buffer *changes);
/* Both take the buffer's contents, even on failure. gs_update_send uses the control lane. */
int gs_update_send_in(struct gs_update *update, gs_peer peer, enum gs_lane lane, struct gs_buffer *message);
int gs_update_send(struct gs_update *update, gs_peer peer, struct gs_buffer *message);
/* Takes the buffer's contents. */
int gs_update_stage(struct gs_update *update, struct gs_buffer *bytes);
/* Writes a note (metadata file), and takes the buffer's contents. An empty buffer deletes the note. */
int gs_update_note(struct gs_update *update, const char *name, struct gs_buffer *bytes);
int gs_update_log_read(struct gs_update *update, gs_peer peer, const struct gs_vector *have);
int gs_update_load(struct gs_update *update, const struct gs_core_load *load);
/* Copies the request, including its version vector. */
int gs_update_rebuild(struct gs_update *update, const struct gs_core_rebuild *rebuild);
/* `name`: at most GS_CORE_NAME_MAX bytes. */
int gs_update_repaired(struct gs_update *update, struct gs_slice name);
int gs_update_drop(struct gs_update *update, gs_peer peer);
int gs_update_dial(struct gs_update *update, const struct gs_core_dial *dial);
/* Doubles an array of `size`-byte items when it is full. 0 or GS_ENOMEM. */
int gs_array_reserve(void **items, uint32_t *capacity, uint32_t count, size_t size);

#endif
