#include "node/runtime/gateway/action_list.h"

#include "node/base/table.h"
#include "node/core/actions/definitions.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

struct entry {
    struct gs_table_entry link; /* key: the name */
    struct gs_action_summary summary;
    uint8_t bytes[]; /* what the summary borrows */
};

struct gs_action_list {
    pthread_mutex_t lock;
    struct gs_table entries;
};

struct gs_action_list *gs_action_list_new(void) {
    struct gs_action_list *list = calloc(1, sizeof *list);
    pthread_mutex_init(&list->lock, NULL);
    return list;
}

static void clear(struct gs_action_list *list) {
    pthread_mutex_lock(&list->lock);
    for (struct gs_table_entry *link = gs_table_next(&list->entries, NULL); link != NULL;) {
        struct gs_table_entry *next = gs_table_next(&list->entries, link);
        free(link);
        link = next;
    }
    gs_table_close(&list->entries);
    list->entries = (struct gs_table){0};
    pthread_mutex_unlock(&list->lock);
}

void gs_action_list_free(struct gs_action_list *list) {
    if (list != NULL) {
        clear(list);
        pthread_mutex_destroy(&list->lock);
        free(list);
    }
}

static size_t count_bytes(const struct gs_action_summary *summary) {
    return summary->name.length + summary->args.length + summary->result.length;
}

/* `bytes` has room for count_bytes(summary). */
static void copy_summary(const struct gs_action_summary *summary, uint8_t *bytes, struct gs_action_summary *ret_copy) {
    struct gs_slice *const parts[] = {&ret_copy->name, &ret_copy->args, &ret_copy->result};
    *ret_copy = *summary;
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        if (parts[i]->length > 0) {
            parts[i]->bytes = memcpy(bytes, parts[i]->bytes, parts[i]->length);
            bytes += parts[i]->length;
        }
    }
}

static void add(struct gs_action_list *list, const struct gs_action_summary *summary) {
    struct entry *entry = malloc(sizeof *entry + count_bytes(summary));
    copy_summary(summary, entry->bytes, &entry->summary);
    entry->link = (struct gs_table_entry){.key = entry->summary.name};
    gs_table_insert(&list->entries, &entry->link);
}

static int update(void *context, enum gs_action_change change, const struct gs_action_summary *summary) {
    struct gs_action_list *list = context;
    pthread_mutex_lock(&list->lock);
    struct entry *old = (struct entry *)gs_table_find(&list->entries, summary->name);
    if (old != NULL && change == GS_ACTION_CALLED) {
        old->summary.stats = summary->stats;
    } else {
        if (old != NULL) {
            gs_table_remove(&list->entries, &old->link);
            free(old);
        }
        if (change != GS_ACTION_DELETED) {
            add(list, summary);
        }
    }
    pthread_mutex_unlock(&list->lock);
    return 0;
}

void gs_action_list_follow(struct gs_action_list *list, struct gs_core *core, bool starts) {
    if (starts) {
        clear(list);
    }
    gs_actions_report(core, starts, update, list);
}

uint32_t gs_action_list_count(struct gs_action_list *list) {
    pthread_mutex_lock(&list->lock);
    const uint32_t count = (uint32_t)list->entries.count;
    pthread_mutex_unlock(&list->lock);
    return count;
}

bool gs_action_list_has(struct gs_action_list *list, struct gs_slice name) {
    pthread_mutex_lock(&list->lock);
    const bool found = gs_table_find(&list->entries, name) != NULL;
    pthread_mutex_unlock(&list->lock);
    return found;
}

static int compare_names(const void *a, const void *b) {
    return gs_slice_compare(((const struct gs_action_summary *)a)->name, ((const struct gs_action_summary *)b)->name);
}

void gs_action_list_copy(struct gs_action_list *list, struct gs_arena *arena, struct gs_action_summary **ret_items,
                         uint32_t *ret_count) {
    uint32_t count = 0;
    pthread_mutex_lock(&list->lock);
    struct gs_action_summary *items = gs_arena_alloc(arena, (list->entries.count + 1) * sizeof *items);
    for (const struct gs_table_entry *link = gs_table_next(&list->entries, NULL); link != NULL;
         link = gs_table_next(&list->entries, link)) {
        const struct gs_action_summary *summary = &((const struct entry *)link)->summary;
        uint8_t *bytes = gs_arena_alloc(arena, count_bytes(summary));
        copy_summary(summary, bytes, &items[count++]);
    }
    pthread_mutex_unlock(&list->lock);
    qsort(items, count, sizeof *items, compare_names);
    *ret_items = items;
    *ret_count = count;
}
