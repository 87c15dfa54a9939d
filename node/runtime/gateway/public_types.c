#include "node/runtime/gateway/public_types.h"

#include "node/core/rules/rules.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

struct entry {
    uint32_t seconds;
    uint32_t length;
    uint8_t name[GS_ID_BYTES_MAX];
};

struct gs_public_types {
    pthread_mutex_t lock;  /* only the loop writes, so it reads without the lock */
    struct entry *entries; /* sorted by name */
    uint32_t count;
};

struct gs_public_types *gs_public_types_new(void) {
    struct gs_public_types *types = calloc(1, sizeof *types);
    pthread_mutex_init(&types->lock, NULL);
    return types;
}

void gs_public_types_free(struct gs_public_types *types) {
    if (types != NULL) {
        pthread_mutex_destroy(&types->lock);
        free(types->entries);
        free(types);
    }
}

static struct gs_slice name_of(const struct entry *entry) {
    return gs_slice_make(entry->name, entry->length);
}

static int order(const void *a, const void *b) {
    return gs_slice_compare(name_of(a), name_of(b));
}

static int compare(const void *type, const void *entry) {
    return gs_slice_compare(*(const struct gs_slice *)type, name_of(entry));
}

static uint32_t find(const struct gs_public_types *types, struct gs_slice type) {
    const struct entry *entry =
        types->count > 0 ? bsearch(&type, types->entries, types->count, sizeof *types->entries, compare) : NULL;
    return entry != NULL ? entry->seconds : 0;
}

uint32_t gs_public_types_seconds(struct gs_public_types *types, struct gs_slice type) {
    pthread_mutex_lock(&types->lock);
    uint32_t seconds = find(types, type);
    pthread_mutex_unlock(&types->lock);
    return seconds;
}

struct list {
    struct entry *entries;
    uint32_t count, capacity;
};

static void add(void *context, struct gs_slice type, const struct gs_rules *rules) {
    struct list *list = context;
    if (rules->public_s == 0) {
        return;
    }
    if (type.length <= GS_ID_BYTES_MAX) {
        gs_array_grow(NULL, &list->entries, list->count, &list->capacity, 8, sizeof *list->entries);
        struct entry *entry = &list->entries[list->count++];
        entry->seconds = rules->public_s;
        entry->length = (uint32_t)type.length;
        memcpy(entry->name, type.bytes, type.length);
    }
}

static void read_all(struct gs_public_types *types, const struct gs_core *core) {
    struct list list = {0};
    gs_rules_visit_readable(core, add, &list);
    if (list.count > 0) {
        qsort(list.entries, list.count, sizeof *list.entries, order);
    }
    pthread_mutex_lock(&types->lock);
    struct entry *old = types->entries;
    types->entries = list.entries;
    types->count = list.count;
    pthread_mutex_unlock(&types->lock);
    free(old);
}

/* `key` is TYPE or TYPE/ID. */
static bool is_public(const struct gs_public_types *types, struct gs_slice key) {
    const uint8_t *slash = types->count > 0 ? memchr(key.bytes, '/', key.length) : NULL;
    return find(types, gs_slice_make(key.bytes, slash != NULL ? (size_t)(slash - key.bytes) : key.length)) > 0;
}

void gs_public_types_follow(struct gs_public_types *types, const struct gs_core *core, enum gs_core_event_type event,
                            const struct gs_update *update, gs_public_changed_fn changed, void *context) {
    static const char schemas[] = GS_SCHEMA_TYPE "/";
    const size_t length = sizeof schemas - 1;
    bool read_again = event == GS_CORE_START;
    /* The previous core may have served other states, and did not report its last commit. */
    for (uint32_t i = 0; event == GS_CORE_START && changed != NULL && i < types->count; i++) {
        changed(context, name_of(&types->entries[i]));
    }
    for (uint32_t i = 0; i < update->publish_count; i++) {
        struct gs_slice key = update->publishes[i].key;
        if (event != GS_CORE_STORED && update->publishes[i].view != NULL) {
            continue; /* the aggregate was only read */
        }
        if (key.length > length && memcmp(key.bytes, schemas, length) == 0) {
            read_again = true;
            key = gs_slice_make(key.bytes + length, key.length - length);
        }
        if (changed != NULL && is_public(types, key)) {
            changed(context, key);
        }
    }
    if (read_again) {
        read_all(types, core);
    }
}
