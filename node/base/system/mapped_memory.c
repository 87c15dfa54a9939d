#define _DEFAULT_SOURCE /* MAP_ANONYMOUS */
#include "node/base/system/mapped_memory.h"

#include "node/base/system/crash.h"

#include <stdalign.h>
#include <string.h>
#include <sys/mman.h>

struct block {
    size_t size; /* of `bytes` */
    alignas(max_align_t) uint8_t bytes[];
};

static void *resize(void *context, void *pointer, size_t size) {
    struct block *block = NULL;
    (void)context;
    if (size > SIZE_MAX - sizeof *block) {
        return NULL;
    }
    if (size > 0) {
        block = mmap(NULL, sizeof *block + size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        if (block == MAP_FAILED) {
            gs_crash_out_of_memory(size);
        }
        block->size = size;
    }
    if (pointer != NULL) {
        struct block *old = (struct block *)((uint8_t *)pointer - offsetof(struct block, bytes));
        if (block != NULL) {
            memcpy(block->bytes, old->bytes, old->size < size ? old->size : size);
        }
        (void)munmap(old, sizeof *old + old->size);
    }
    return block != NULL ? block->bytes : NULL;
}

struct gs_memory gs_mapped_memory(void) {
    return (struct gs_memory){.resize = resize};
}
