#include "node/base/recycler.h"

#include <stdlib.h>
#include <string.h>

/* The header of each block. */
struct gs_recycled {
    size_t size;
    _Alignas(max_align_t) uint8_t bytes[];
};

static struct gs_recycled *of(void *pointer) {
    return (struct gs_recycled *)((uint8_t *)pointer - offsetof(struct gs_recycled, bytes));
}

static void *take(struct gs_recycler *recycler, size_t size) {
    struct gs_recycled **best = NULL;
    for (int i = 0; i < GS_RECYCLER_BLOCKS; i++) {
        struct gs_recycled **spare = &recycler->spare[i];
        if (*spare != NULL && (*spare)->size >= size && (best == NULL || (*spare)->size < (*best)->size)) {
            best = spare;
        }
    }
    struct gs_recycled *block = best != NULL ? *best : malloc(sizeof *block + size);
    if (best != NULL) {
        *best = NULL;
    } else {
        block->size = size;
    }
    return block->bytes;
}

/* Retains the block for reuse. If all slots are used, the smallest block is freed. */
static void give_back(struct gs_recycler *recycler, struct gs_recycled *block) {
    struct gs_recycled **least = &recycler->spare[0];
    for (int i = 0; i < GS_RECYCLER_BLOCKS && *least != NULL; i++) {
        struct gs_recycled **spare = &recycler->spare[i];
        least = *spare == NULL || (*spare)->size < (*least)->size ? spare : least;
    }
    if (block->size > GS_RECYCLER_BYTES_MAX || (*least != NULL && (*least)->size >= block->size)) {
        free(block);
        return;
    }
    free(*least);
    *least = block;
}

static void *resize(void *context, void *pointer, size_t size) {
    struct gs_recycler *recycler = context;
    struct gs_recycled *block = pointer != NULL ? of(pointer) : NULL;
    if (block != NULL && size > 0 && size <= block->size) {
        return pointer;
    }
    void *fresh = size > 0 ? take(recycler, size) : NULL;
    if (block != NULL && fresh != NULL) {
        memcpy(fresh, block->bytes, block->size);
    }
    if (block != NULL) {
        give_back(recycler, block);
    }
    return fresh;
}

struct gs_memory *gs_recycler_memory(struct gs_recycler *recycler) {
    recycler->memory.resize = resize;
    recycler->memory.context = recycler;
    return &recycler->memory;
}

void gs_recycler_close(struct gs_recycler *recycler) {
    for (int i = 0; i < GS_RECYCLER_BLOCKS; i++) {
        free(recycler->spare[i]);
        recycler->spare[i] = NULL;
    }
}
