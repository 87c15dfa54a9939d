/* Moves encoded bytes into an arena. */
#ifndef GS_NODE_MODEL_ARENA_TAKE_H
#define GS_NODE_MODEL_ARENA_TAKE_H

#include <globalstate/memory.h>

/* Returns a copy of the buffer's contents in the arena, and closes the buffer. */
static inline struct gs_slice gs_arena_take(struct gs_arena *arena, struct gs_buffer *buffer) {
    const struct gs_slice copy = gs_slice_make(gs_arena_copy(arena, buffer->bytes, buffer->length), buffer->length);
    gs_buffer_close(buffer);
    return copy;
}

#endif
