#include "node/runtime/gateway/followed.h"

#include "node/base/assertion.h"
#include "node/base/table.h"
#include "node/core/core.h"
#include "node/core/show/commit_views.h"

#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum {
    KEY_MAX = (2 * GS_ID_BYTES_MAX) + 1,
    STATE_BYTES_MAX = 1024 * 1024,     /* in memory; a larger state is rendered only as often as it is sent */
    COMMIT_BYTES_MAX = 8 * 1024 * 1024 /* of the views of one commit, which bounds the loop's work */
};

struct gs_follow {
    struct gs_table_entry entry; /* key: "type/id", or its prefix */
    uint32_t references, needing_all;
    bool is_prefix;
    uint8_t key[];
};

struct gs_followed {
    pthread_mutex_t lock;
    struct gs_table names, prefixes;
    uint32_t prefix_counts[KEY_MAX + 1]; /* the references to the prefixes of each length */

    /* Only the loop uses the views of the commit that is being stored. */
    struct gs_view **views;
    uint32_t view_count, view_capacity;
};

struct gs_followed *gs_followed_new(void) {
    struct gs_followed *followed = calloc(1, sizeof *followed);
    pthread_mutex_init(&followed->lock, NULL);
    randombytes_buf(followed->names.secret, sizeof followed->names.secret);
    randombytes_buf(followed->prefixes.secret, sizeof followed->prefixes.secret);
    return followed;
}

static void drop_views(struct gs_followed *followed) {
    while (followed->view_count > 0) {
        gs_view_release(followed->views[--followed->view_count]);
    }
}

void gs_followed_free(struct gs_followed *followed) {
    if (followed != NULL) {
        GS_ASSERT(followed->names.count + followed->prefixes.count == 0);
        drop_views(followed);
        free((void *)followed->views);
        gs_table_close(&followed->names);
        gs_table_close(&followed->prefixes);
        pthread_mutex_destroy(&followed->lock);
        free(followed);
    }
}

struct gs_follow *gs_followed_add(struct gs_followed *followed, struct gs_slice type, struct gs_slice id,
                                  bool is_prefix, bool needs_all) {
    const size_t length = type.length + 1 + id.length;
    GS_ASSERT(length <= KEY_MAX);
    struct gs_table_entry *existing = NULL;
    struct gs_follow *follow = calloc(1, sizeof *follow + length);
    follow->entry.key = gs_slice_make(memcpy(follow->key, type.bytes, type.length), length);
    follow->key[type.length] = '/';
    memcpy(follow->key + type.length + 1, id.bytes, id.length);
    follow->is_prefix = is_prefix;
    pthread_mutex_lock(&followed->lock);
    gs_table_insert_new(is_prefix ? &followed->prefixes : &followed->names, &follow->entry, &existing);
    if (existing != NULL) {
        free(follow);
        follow = (struct gs_follow *)existing;
    }
    follow->references++;
    follow->needing_all += needs_all ? 1 : 0;
    followed->prefix_counts[length] += is_prefix ? 1 : 0;
    pthread_mutex_unlock(&followed->lock);
    return follow;
}

void gs_followed_remove(struct gs_followed *followed, struct gs_follow *follow, bool needs_all) {
    pthread_mutex_lock(&followed->lock);
    follow->needing_all -= needs_all ? 1 : 0;
    followed->prefix_counts[follow->entry.key.length] -= follow->is_prefix ? 1 : 0;
    if (--follow->references == 0) {
        gs_table_remove(follow->is_prefix ? &followed->prefixes : &followed->names, &follow->entry);
        free(follow);
    }
    pthread_mutex_unlock(&followed->lock);
}

static size_t raise_limit(size_t limit, const struct gs_table *table, struct gs_slice key) {
    const struct gs_follow *follow = (const struct gs_follow *)gs_table_find(table, key);
    if (follow == NULL || limit == STATE_BYTES_MAX) {
        return limit;
    }
    return follow->needing_all > 0 ? STATE_BYTES_MAX : GS_VIEW_LARGE;
}

/* Returns the size below which the aggregate is rendered, or 0 if nobody follows it. */
static size_t find_limit(struct gs_followed *followed, struct gs_slice key) {
    pthread_mutex_lock(&followed->lock);
    size_t limit = raise_limit(0, &followed->names, key);
    for (size_t length = 1; followed->prefixes.count > 0 && length <= key.length && length <= KEY_MAX; length++) {
        if (followed->prefix_counts[length] > 0) {
            limit = raise_limit(limit, &followed->prefixes, gs_slice_make(key.bytes, length));
        }
    }
    pthread_mutex_unlock(&followed->lock);
    return limit;
}

void gs_followed_render(struct gs_followed *followed, struct gs_core *core) {
    size_t bytes = 0;
    drop_views(followed);
    for (uint32_t i = 0; bytes < COMMIT_BYTES_MAX; i++) {
        const struct gs_slice key = gs_core_commit_key(core, i);
        if (key.length == 0) {
            return;
        }
        gs_array_grow(NULL, (void *)&followed->views, followed->view_count, &followed->view_capacity, 16,
                      sizeof(struct gs_view *));
        const size_t limit = find_limit(followed, key);
        struct gs_view *view = limit > 0 ? gs_core_commit_view(core, i, limit) : NULL;
        if (view != NULL) {
            followed->views[followed->view_count++] = view;
            bytes += gs_view_size(view);
        }
    }
}

/* Whatever would remove a view from the cache without a commit, such as a repair, also drops the waiting views. */
void gs_followed_supply(struct gs_followed *followed, struct gs_update *update, bool is_stored) {
    bool are_outdated = update->forget_views || update->reload || update->erased_count > 0;
    for (uint32_t i = 0, next = 0; i < update->publish_count && next < followed->view_count && !are_outdated; i++) {
        struct gs_core_publish *publish = &update->publishes[i];
        if (!is_stored) {
            are_outdated = publish->view == NULL && !publish->is_volatile;
        } else if (!publish->is_volatile && gs_slice_compare(publish->key, followed->views[next]->key) == 0) {
            publish->view = publish->view != NULL ? publish->view : gs_view_retain(followed->views[next]);
            next++;
        }
    }
    if (is_stored || are_outdated) {
        drop_views(followed);
    }
}
