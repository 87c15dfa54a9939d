/* The sandbox's allocator. Lua's state is inconsistent while it allocates, for example when it moves its stack, so no
 * function here may call Lua. */
#include "node/script/literal.h"
#include "node/script/room.h"

#include <string.h>

enum { ALIGNMENT = 16 };

static size_t aligned(size_t size) {
    return (size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
}

static size_t limit_of(const struct gs_scripts *scripts) {
    return scripts->is_action ? (size_t)GS_ROOM_BLOCK_BYTES : (size_t)GS_SCRIPT_MEMORY;
}

static void *reject(struct gs_scripts *scripts) {
    scripts->full = true;
    return NULL;
}

static void *take(struct gs_scripts *scripts, size_t size) {
    if (scripts->full || size > GS_SCRIPT_MEMORY || aligned(size) > limit_of(scripts) - scripts->used) {
        return reject(scripts);
    }
    uint8_t *bytes = scripts->block + scripts->used;
    scripts->used += aligned(size);
    return bytes;
}

/* Records a string that is longer than all earlier ones. Returns false if it is too long. */
static bool admit_text(struct gs_scripts *scripts, size_t size) {
    scripts->text_longest = size;
    return !scripts->is_action || size <= GS_SCRIPT_STRING_MAX;
}

/* Resizes an array outside the block. The size of the source, or the limit of steps, bounds these arrays. */
static void *resize_code(struct gs_scripts *scripts, void *pointer, size_t old_size, size_t size) {
    if (size <= old_size) {
        return size == 0 ? NULL : pointer;
    }
    void *bigger = scripts->code != NULL ? gs_arena_alloc(scripts->code, size) : take(scripts, size);
    if (bigger == NULL && scripts->code != NULL) {
        scripts->error = GS_ENOMEM;
        scripts->full = true;
    } else if (bigger != NULL && pointer != NULL) {
        memcpy(bigger, pointer, old_size);
    }
    return bigger;
}

/* Only the newest allocation can grow or be freed in place. The others remain until the sandbox is restored. */
void *gs_room_resize(void *context, void *pointer, size_t old_size, size_t size) {
    struct gs_scripts *scripts = context;
    if (pointer == NULL) {
        /* For a new object, Lua passes its type as the old size. */
        if (old_size == LUA_TSTRING && size > scripts->text_longest && !admit_text(scripts, size)) {
            return reject(scripts);
        }
        if (scripts->code != NULL && old_size == 0) {
            return resize_code(scripts, NULL, 0, size);
        }
        uint8_t *bytes = size == 0 ? NULL : take(scripts, size);
        if (bytes != NULL && old_size == LUA_TTABLE) {
            gs_literal_note_table(scripts, bytes, size);
        } else if (bytes != NULL && old_size == 0 && bytes == scripts->table_end) {
            gs_literal_note_block(scripts, bytes, size);
        }
        return bytes;
    }
    size_t start = (uintptr_t)pointer - (uintptr_t)scripts->block;
    if (start >= GS_ROOM_BLOCK_BYTES) {
        return resize_code(scripts, pointer, old_size, size);
    }
    if (start + aligned(old_size) == scripts->used && aligned(size) <= limit_of(scripts) - start) {
        scripts->used = start + aligned(size);
        return size == 0 ? NULL : pointer;
    }
    if (size <= old_size) {
        return size == 0 ? NULL : pointer;
    }
    void *bigger = take(scripts, size);
    if (bigger != NULL) {
        memcpy(bigger, pointer, old_size);
    }
    return bigger;
}
