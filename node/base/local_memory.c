#include "node/base/local_memory.h"

#include <stdlib.h>
#include <string.h>

enum { ALIGNMENT = alignof(max_align_t) };

static void *allocate(struct gs_local_memory *local, size_t size) {
    size_t start = (local->used + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    if (start > local->size || size > local->size - start) {
        return malloc(size);
    }
    local->newest = start;
    local->used = start + size;
    return local->block + start;
}

static void *resize_in_block(struct gs_local_memory *local, size_t offset, size_t size) {
    if (offset == local->newest && size <= local->size - offset) {
        local->used = offset + size;
        return size > 0 ? local->block + offset : NULL;
    }
    size_t old_size_max = local->used - offset; /* sizes are not recorded, so this may include later allocations */
    void *moved = size > 0 ? allocate(local, size) : NULL;
    if (moved != NULL) {
        memcpy(moved, local->block + offset, size < old_size_max ? size : old_size_max);
    }
    return moved;
}

static void *resize(void *context, void *pointer, size_t size) {
    struct gs_local_memory *local = context;
    if (pointer == NULL) {
        return size > 0 ? allocate(local, size) : NULL;
    }
    uintptr_t offset = (uintptr_t)pointer - (uintptr_t)local->block;
    if (offset < local->size) {
        return resize_in_block(local, offset, size);
    }
    if (size == 0) {
        free(pointer);
        return NULL;
    }
    return realloc(pointer, size);
}

void gs_local_memory_init(struct gs_local_memory *local, void *block, size_t size) {
    *local = (struct gs_local_memory){.memory = {.resize = resize, .context = local}, .block = block, .size = size};
}
