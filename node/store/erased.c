#include "node/store/erased.h"

#include "gossip/batch.h"
#include "node/base/table.h"

#include <globalstate/error.h>

#include <pthread.h>
#include <sodium.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

struct gs_erased {
    pthread_mutex_t lock; /* of `table` and `arena` */
    struct gs_table table;
    struct gs_arena arena; /* the entries and their keys */
    atomic_uint_least64_t generation;
};

struct gs_erased *gs_erased_new(void) {
    struct gs_erased *erased = calloc(1, sizeof *erased);
    if (erased != NULL) {
        pthread_mutex_init(&erased->lock, NULL);
        randombytes_buf(erased->table.secret, sizeof erased->table.secret);
    }
    return erased;
}

static void clear(struct gs_erased *erased) {
    gs_table_close(&erased->table);
    gs_arena_close(&erased->arena);
}

void gs_erased_free(struct gs_erased *erased) {
    if (erased != NULL) {
        clear(erased);
        pthread_mutex_destroy(&erased->lock);
        free(erased);
    }
}

static int insert(struct gs_erased *erased, struct gs_slice name) {
    if (gs_table_find(&erased->table, name) != NULL) {
        return 0;
    }
    struct gs_table_entry *entry = gs_arena_alloc(&erased->arena, sizeof *entry + name.length);
    if (entry == NULL) {
        return GS_ENOMEM;
    }
    *entry = (struct gs_table_entry){.key = gs_slice_make(memcpy(entry + 1, name.bytes, name.length), name.length)};
    return gs_table_insert(&erased->table, entry);
}

int gs_erased_add(struct gs_erased *erased, const struct gs_slice *names, uint32_t count, bool replaces) {
    if (count == 0 && (!replaces || atomic_load(&erased->generation) == 0)) {
        return 0;
    }
    int error = 0;
    pthread_mutex_lock(&erased->lock);
    if (replaces) {
        clear(erased);
    }
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        error = insert(erased, names[i]);
    }
    atomic_fetch_add(&erased->generation, 1);
    pthread_mutex_unlock(&erased->lock);
    return error;
}

uint64_t gs_erased_generation(struct gs_erased *erased) {
    return erased != NULL ? atomic_load(&erased->generation) : 0;
}

bool gs_erased_has(struct gs_erased *erased, struct gs_slice type, struct gs_slice id) {
    uint8_t name[2 * GS_ID_BYTES_MAX + 1];
    if (gs_erased_generation(erased) == 0 || type.length == 0 || type.length > GS_ID_BYTES_MAX || id.length == 0 ||
        id.length > GS_ID_BYTES_MAX) {
        return false;
    }
    memcpy(name, type.bytes, type.length);
    name[type.length] = '/';
    memcpy(name + type.length + 1, id.bytes, id.length);
    pthread_mutex_lock(&erased->lock);
    bool found = gs_table_find(&erased->table, gs_slice_make(name, type.length + 1 + id.length)) != NULL;
    pthread_mutex_unlock(&erased->lock);
    return found;
}
