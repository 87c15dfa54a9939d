/* An allocator that serves small, short-lived buffers and arenas from a block that its user provides, usually on the
 * stack. A request that does not fit is passed to malloc, so the size of the block affects only speed.
 *
 *     GS_LOCAL_MEMORY(local, 1024);
 *     struct gs_buffer text = {.memory = &local.memory};
 *
 * Buffers and arenas must be closed as usual, and must not outlive the block. Not thread-safe. */
#ifndef GS_NODE_BASE_LOCAL_MEMORY_H
#define GS_NODE_BASE_LOCAL_MEMORY_H

#include <globalstate/memory.h>

#include <stdalign.h>

struct gs_local_memory {
    struct gs_memory memory;
    uint8_t *block;
    size_t size, used;
    size_t newest; /* the offset of the newest allocation, which can grow and be freed in place */
};

/* Initializes an allocator that borrows `block`, which must be aligned for any type. `local` must not be moved
 * afterward. */
void gs_local_memory_init(struct gs_local_memory *local, void *block, size_t size);

/* Declares and initializes an allocator with a block on the stack. */
#define GS_LOCAL_MEMORY(name, size)                  \
    alignas(max_align_t) uint8_t name##_block[size]; \
    struct gs_local_memory name;                     \
    gs_local_memory_init(&(name), name##_block, sizeof name##_block)

#endif
