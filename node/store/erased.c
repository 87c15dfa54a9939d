#include "node/store/erased.h"

#include "gossip/batch.h"
#include "node/base/table.h"

#include <globalstate/error.h>

#include <pthread.h>
#include <sodium.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

struct set {
    struct gs_erased readers;
    pthread_mutex_t lock; /* of `table` and `arena` */
    struct gs_table table;
    struct gs_arena arena; /* the entries and their keys */
    atomic_uint_least64_t generation;
};

static uint64_t generation(struct gs_erased *erased) {
    return atomic_load(&((struct set *)erased)->generation);
}

static bool has(struct gs_erased *erased, struct gs_slice type, struct gs_slice id) {
    struct set *set = (struct set *)erased;
    uint8_t name[2 * GS_ID_BYTES_MAX + 1];
    if (generation(erased) == 0 || type.length == 0 || type.length > GS_ID_BYTES_MAX || id.length == 0 ||
        id.length > GS_ID_BYTES_MAX) {
        return false;
    }
    memcpy(name, type.bytes, type.length);
    name[type.length] = '/';
    memcpy(name + type.length + 1, id.bytes, id.length);
    pthread_mutex_lock(&set->lock);
    bool found = gs_table_find(&set->table, gs_slice_make(name, type.length + 1 + id.length)) != NULL;
    pthread_mutex_unlock(&set->lock);
    return found;
}

struct gs_erased *gs_erased_new(void) {
    struct set *set = calloc(1, sizeof *set);
    if (set == NULL) {
        return NULL;
    }
    set->readers = (struct gs_erased){.has = has, .generation = generation};
    pthread_mutex_init(&set->lock, NULL);
    randombytes_buf(set->table.secret, sizeof set->table.secret);
    return &set->readers;
}

static void clear(struct set *set) {
    gs_table_close(&set->table);
    gs_arena_close(&set->arena);
}

void gs_erased_free(struct gs_erased *erased) {
    struct set *set = (struct set *)erased;
    if (set != NULL) {
        clear(set);
        pthread_mutex_destroy(&set->lock);
        free(set);
    }
}

static int insert(struct set *set, struct gs_slice name) {
    if (gs_table_find(&set->table, name) != NULL) {
        return 0;
    }
    struct gs_table_entry *entry = gs_arena_alloc(&set->arena, sizeof *entry + name.length);
    if (entry == NULL) {
        return GS_ENOMEM;
    }
    *entry = (struct gs_table_entry){.key = gs_slice_make(memcpy(entry + 1, name.bytes, name.length), name.length)};
    return gs_table_insert(&set->table, entry);
}

int gs_erased_add(struct gs_erased *erased, const struct gs_slice *names, uint32_t count, bool replaces) {
    struct set *set = (struct set *)erased;
    if (count == 0 && (!replaces || generation(erased) == 0)) {
        return 0;
    }
    int error = 0;
    pthread_mutex_lock(&set->lock);
    if (replaces) {
        clear(set);
    }
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        error = insert(set, names[i]);
    }
    atomic_fetch_add(&set->generation, 1);
    pthread_mutex_unlock(&set->lock);
    return error;
}
