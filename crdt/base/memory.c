#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <stdlib.h>
#include <string.h>

static void *resize(struct gs_memory *memory, void *pointer, size_t size) {
    if (memory != NULL && memory->resize != NULL) {
        return memory->resize(memory->context, pointer, size);
    }
    if (size == 0) {
        free(pointer); /* realloc(p, 0) means different things in different libcs */
        return NULL;
    }
    return pointer != NULL ? realloc(pointer, size) : malloc(size);
}

void *gs_memory_alloc(struct gs_memory *memory, size_t size) {
    return gs_memory_resize(memory, NULL, 0, size);
}

void *gs_memory_zalloc(struct gs_memory *memory, size_t size) {
    void *block = gs_memory_alloc(memory, size);
    if (block != NULL) {
        memset(block, 0, size);
    }
    return block;
}

void *gs_memory_resize(struct gs_memory *memory, void *pointer, size_t old_size, size_t size) {
    void *block = resize(memory, pointer, size);
    if (block != NULL && memory != NULL) {
        memory->used = memory->used - old_size + size;
    }
    return block;
}

void gs_memory_free(struct gs_memory *memory, void *pointer, size_t size) {
    if (pointer == NULL) {
        return;
    }
    (void)resize(memory, pointer, 0);
    if (memory != NULL) {
        memory->used -= size;
    }
}

/* The capacity of an array that is full; 0 if there is none. */
static uint32_t next_capacity(uint32_t capacity, uint32_t first) {
    return capacity == 0 ? first : capacity <= UINT32_MAX / 2 ? capacity * 2 : 0;
}

int gs_array_grow(struct gs_memory *memory, void *array, uint32_t count, uint32_t *capacity, uint32_t first,
                  size_t size) {
    void *items = NULL;
    if (count < *capacity) {
        return 0;
    }
    uint32_t more = next_capacity(*capacity, first);
    memcpy(&items, array, sizeof(items)); /* a pointer to any type of item */
    items = more > 0 ? gs_memory_resize(memory, items, *capacity * size, more * size) : NULL;
    if (items == NULL) {
        return GS_ENOMEM;
    }
    memcpy(array, &items, sizeof(items));
    *capacity = more;
    return 0;
}

int gs_arena_grow(struct gs_arena *arena, void *array, uint32_t count, uint32_t *capacity, uint32_t first,
                  size_t size) {
    void *old = NULL;
    if (count < *capacity) {
        return 0;
    }
    uint32_t more = next_capacity(*capacity, first);
    void *items = more > 0 ? gs_arena_alloc(arena, more * size) : NULL;
    if (items == NULL) {
        return GS_ENOMEM;
    }
    memcpy(&old, array, sizeof(old));
    if (count > 0) {
        memcpy(items, old, count * size);
    }
    memcpy(array, &items, sizeof(items));
    *capacity = more;
    return 0;
}

static int compare_lengths(struct gs_slice a, struct gs_slice b) {
    return (a.length > b.length) - (a.length < b.length);
}

/* It is a separate function, so that the comparison of short names needs no stack frame. */
__attribute__((noinline)) static int compare_long(struct gs_slice a, struct gs_slice b, size_t shared) {
    const int order = memcmp(a.bytes, b.bytes, shared);
    return order != 0 ? order : compare_lengths(a, b);
}

int gs_slice_compare(struct gs_slice a, struct gs_slice b) {
    enum { SHORT_MAX = 6 };
    size_t shared = a.length < b.length ? a.length : b.length;
    if (a.bytes == b.bytes) {
        return compare_lengths(a, b);
    }
    if (shared > SHORT_MAX && a.bytes[0] == b.bytes[0]) {
        return compare_long(a, b, shared);
    }
    for (size_t i = 0; i < shared; i++) {
        if (a.bytes[i] != b.bytes[i]) {
            return a.bytes[i] - b.bytes[i];
        }
    }
    return compare_lengths(a, b);
}

bool gs_slice_is(struct gs_slice slice, const char *text) {
    size_t same = 0; /* The texts are short names, for which a loop costs less than strlen and memcmp. */
    while (same < slice.length && text[same] != '\0' && slice.bytes[same] == (uint8_t)text[same]) {
        same++;
    }
    return same == slice.length && text[same] == '\0';
}
