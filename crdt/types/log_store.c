#include "crdt/types/log_store.h"

#include "crdt/base/ordered.h"

#include <globalstate/error.h>

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

struct gs_log_store {
    struct gs_ordered by_place; /* owns the entries */
    struct gs_ordered by_dot;
    uint32_t own; /* entries in each of the two */
    uint32_t hidden;
    uint32_t least_keep;             /* no entry has a smaller limit; UINT32_MAX: none has a limit */
    uint32_t borrowed;               /* the last so many entries of `base` precede the own ones */
    const struct gs_log_store *base; /* only used while `borrowed` > 0 */
};

int gs_log_place_compare(const struct gs_log_place *a, const struct gs_log_place *b) {
    if (a->clock != b->clock) {
        return a->clock < b->clock ? -1 : 1;
    }
    return gs_dot_compare(&a->dot, &b->dot);
}

static int compare_place(const void *key, const void *item) {
    return gs_log_place_compare(key, &((const struct gs_log_entry *)item)->place);
}

static int compare_dot(const void *key, const void *item) {
    return gs_dot_compare(key, &((const struct gs_log_entry *)item)->place.dot);
}

static int compare_dots(const void *a, const void *b) {
    return gs_dot_compare(a, b);
}

static size_t entry_size(size_t length) {
    return offsetof(struct gs_log_entry, bytes) + length;
}

struct gs_log_store *gs_log_store_new(struct gs_memory *memory) {
    struct gs_log_store *log = gs_memory_zalloc(memory, sizeof(*log));
    if (log) {
        log->least_keep = UINT32_MAX;
    }
    return log;
}

struct gs_log_store *gs_log_store_borrow(const struct gs_log_store *base, struct gs_memory *memory) {
    struct gs_log_store *log = gs_log_store_new(memory);
    if (log && base) {
        *log = (struct gs_log_store){
            .hidden = base->hidden, .least_keep = base->least_keep, .borrowed = base->own, .base = base};
    }
    return log;
}

void gs_log_store_free(struct gs_log_store *log, struct gs_memory *memory) {
    if (!log) {
        return;
    }
    struct gs_ordered_cursor cursor = {.ordered = &log->by_place};
    for (struct gs_log_entry *entry = NULL; (entry = gs_ordered_next(&cursor));) {
        gs_memory_free(memory, entry, entry_size(entry->length));
    }
    gs_ordered_close(&log->by_place, memory);
    gs_ordered_close(&log->by_dot, memory);
    gs_memory_free(memory, log, sizeof(*log));
}

uint32_t gs_log_store_count(const struct gs_log_store *log) {
    return log ? log->borrowed + log->own : 0;
}

uint32_t gs_log_store_hidden(const struct gs_log_store *log) {
    return log ? log->hidden : 0;
}

static const struct gs_ordered_chunk *chunk_at(const struct gs_ordered *ordered, uint32_t number) {
    return ordered->chunks ? &ordered->chunks[number] : &ordered->one;
}

static uint32_t count_chunks(const struct gs_ordered *ordered) {
    return ordered->chunks ? ordered->chunk_count : 1;
}

/* The cursor before an own entry of `owner`. It is found from the nearer end, so that both ends cost O(1). */
static struct gs_log_cursor cursor_in(const struct gs_log_store *log, const struct gs_log_store *owner,
                                      uint32_t index) {
    const struct gs_ordered *ordered = &owner->by_place;
    if (index <= owner->own / 2) {
        const struct gs_ordered_cursor at = gs_ordered_cursor_at(ordered, index);
        return (struct gs_log_cursor){.log = log, .ordered = ordered, .chunk = at.chunk, .index = at.index};
    }
    uint32_t chunk = count_chunks(ordered) - 1;
    uint32_t after = owner->own - index;
    for (; after > chunk_at(ordered, chunk)->count; chunk--) {
        after -= chunk_at(ordered, chunk)->count;
    }
    return (struct gs_log_cursor){
        .log = log, .ordered = ordered, .chunk = chunk, .index = chunk_at(ordered, chunk)->count - after};
}

struct gs_log_cursor gs_log_cursor_at(const struct gs_log_store *log, uint32_t index) {
    if (!log) {
        return (struct gs_log_cursor){.log = NULL};
    }
    return index < log->borrowed ? cursor_in(log, log->base, log->base->own - log->borrowed + index)
                                 : cursor_in(log, log, index - log->borrowed);
}

const struct gs_log_entry *gs_log_cursor_next(struct gs_log_cursor *cursor) {
    while (cursor->log) {
        struct gs_ordered_cursor at = {.ordered = cursor->ordered, .chunk = cursor->chunk, .index = cursor->index};
        const struct gs_log_entry *entry = gs_ordered_next(&at);
        cursor->chunk = at.chunk;
        cursor->index = at.index;
        if (entry || cursor->ordered == &cursor->log->by_place) {
            return entry;
        }
        *cursor = (struct gs_log_cursor){.log = cursor->log, .ordered = &cursor->log->by_place};
    }
    return NULL;
}

/* NULL if `index` is the count. */
static const struct gs_log_entry *entry_at(const struct gs_log_store *log, uint32_t index) {
    struct gs_log_cursor cursor = gs_log_cursor_at(log, index);
    return gs_log_cursor_next(&cursor);
}

uint32_t gs_log_store_before(const struct gs_log_store *log, const struct gs_log_place *place) {
    uint32_t before = log ? gs_ordered_before(&log->by_place, compare_place, place) : 0;
    if (log && log->borrowed > 0) {
        uint32_t removed = log->base->own - log->borrowed;
        uint32_t in_base = gs_ordered_before(&log->base->by_place, compare_place, place);
        before += in_base > removed ? in_base - removed : 0;
    }
    return before;
}

bool gs_log_store_contains(const struct gs_log_store *log, const gs_dot *dot) {
    if (!log) {
        return false;
    }
    const struct gs_log_entry *lent = log->borrowed > 0 ? gs_ordered_find(&log->base->by_dot, compare_dot, dot) : NULL;
    return lent ? compare_place(&lent->place, entry_at(log, 0)) >= 0
                : gs_ordered_find(&log->by_dot, compare_dot, dot) != NULL;
}

/* The new entry, or NULL when out of memory. `hidden` is not updated. */
static const struct gs_log_entry *insert(struct gs_log_store *log, struct gs_memory *memory,
                                         const struct gs_log_place *place, uint32_t keep, struct gs_slice value) {
    struct gs_log_entry *entry = gs_memory_alloc(memory, entry_size(value.length));
    if (!entry) {
        return NULL;
    }
    entry->place = *place;
    entry->keep = keep;
    entry->length = (uint32_t)value.length;
    memcpy(entry->bytes, value.bytes, value.length);
    if (gs_ordered_insert(&log->by_place, memory, compare_place, place, entry) != 0 ||
        gs_ordered_insert(&log->by_dot, memory, compare_dot, &place->dot, entry) != 0) {
        (void)gs_ordered_remove(&log->by_place, memory, compare_place, place);
        gs_memory_free(memory, entry, entry_size(value.length));
        return NULL;
    }
    log->own++;
    log->least_keep = keep > 0 && keep < log->least_keep ? keep : log->least_keep;
    return entry;
}

/* Frees the own entry with this dot. False if there is none. `hidden` is not updated. */
static bool erase(struct gs_log_store *log, struct gs_memory *memory, gs_dot dot) {
    struct gs_log_entry *entry = gs_ordered_remove(&log->by_dot, memory, compare_dot, &dot);
    if (entry) {
        (void)gs_ordered_remove(&log->by_place, memory, compare_place, &entry->place);
        gs_memory_free(memory, entry, entry_size(entry->length));
        log->own--;
    }
    return entry != NULL;
}

/* Copies the borrowed entries. 0, or GS_ENOMEM and no change. */
static int stop_borrowing(struct gs_log_store *log, struct gs_memory *memory) {
    if (log->borrowed == 0) {
        return 0;
    }
    struct gs_log_store *copy = gs_log_store_new(memory);
    struct gs_log_cursor cursor = gs_log_cursor_at(log, 0);
    for (const struct gs_log_entry *entry = NULL; copy && (entry = gs_log_cursor_next(&cursor));) {
        if (!insert(copy, memory, &entry->place, entry->keep, gs_log_entry_value(entry))) {
            gs_log_store_free(copy, memory);
            copy = NULL;
        }
    }
    if (!copy) {
        return GS_ENOMEM;
    }
    const struct gs_log_store old = *log;
    *log = *copy;
    log->hidden = old.hidden;
    *copy = old;
    gs_log_store_free(copy, memory);
    return 0;
}

/* Raises `hidden` to what the own entries from `oldest` on require; NULL stands for all. The scan starts with the
 * newest entry, and ends where not even the smallest limit could hide more. */
static void raise_hidden(struct gs_log_store *log, const struct gs_log_entry *oldest) {
    uint32_t position = gs_log_store_count(log); /* of the entry, from 1 */
    for (uint32_t number = count_chunks(&log->by_place); number > 0; number--) {
        const struct gs_ordered_chunk *chunk = chunk_at(&log->by_place, number - 1);
        for (uint32_t i = chunk->count; i > 0; i--, position--) {
            const struct gs_log_entry *entry = chunk->items[i - 1];
            if (entry->keep > 0 && position > (uint64_t)log->hidden + entry->keep) {
                log->hidden = position - entry->keep;
            }
            if (entry == oldest || position <= (uint64_t)log->hidden + log->least_keep) {
                return;
            }
        }
    }
}

static void recount_hidden(struct gs_log_store *log) {
    log->hidden = 0;
    raise_hidden(log, NULL);
}

int gs_log_store_add(struct gs_log_store *log, struct gs_memory *memory, const struct gs_log_place *place,
                     uint32_t keep, struct gs_slice value) {
    if (gs_log_store_contains(log, &place->dot)) {
        return 0;
    }
    bool is_late = log->borrowed > 0 && compare_place(place, entry_at(log, log->borrowed - 1)) < 0;
    const struct gs_log_entry *entry =
        !is_late || stop_borrowing(log, memory) == 0 ? insert(log, memory, place, keep, value) : NULL;
    if (!entry) {
        return GS_ENOMEM;
    }
    raise_hidden(log, entry);
    return 0;
}

static void remove_oldest(struct gs_log_store *log, struct gs_memory *memory) {
    if (log->borrowed > 0) {
        log->borrowed--;
    } else {
        (void)erase(log, memory, entry_at(log, 0)->place.dot);
    }
    log->hidden -= log->hidden > 0;
}

int gs_log_store_remove(struct gs_log_store *log, struct gs_memory *memory, const gs_dot *dots, uint32_t count) {
    uint32_t left = count;
    for (; left > 0 && gs_log_store_count(log) > 0; left--) {
        if (!bsearch(&entry_at(log, 0)->place.dot, dots, count, sizeof(*dots), compare_dots)) {
            break;
        }
        remove_oldest(log, memory);
    }
    bool has_gaps = false;
    for (uint32_t i = 0; left > 0 && i < count; i++) {
        if (gs_log_store_contains(log, &dots[i])) {
            if (stop_borrowing(log, memory) != 0) {
                return GS_ENOMEM;
            }
            has_gaps = erase(log, memory, dots[i]);
        }
    }
    if (has_gaps) {
        recount_hidden(log);
    }
    return 0;
}

void gs_log_store_remove_hidden(struct gs_log_store *log, struct gs_memory *memory) {
    while (log->hidden > 0) {
        remove_oldest(log, memory);
    }
}

/* The own entry after `*dot` in the order of dots, which then has its dot. Safe while entries are removed. */
static bool step(const struct gs_log_store *log, gs_dot *dot) {
    const struct gs_log_entry *entry = gs_ordered_after(&log->by_dot, compare_dot, dot);
    *dot = entry ? entry->place.dot : *dot;
    return entry != NULL;
}

int gs_log_store_join(struct gs_log_store *log, const struct gs_log_store *other, const struct gs_joining *joining) {
    for (gs_dot dot = {.at.seq = 0}; step(log, &dot);) {
        if (gs_context_contains(joining->theirs, &dot) && !gs_log_store_contains(other, &dot)) {
            (void)erase(log, joining->memory, dot);
        }
    }
    struct gs_log_cursor cursor = gs_log_cursor_at(other, 0);
    int error = 0;
    for (const struct gs_log_entry *entry = NULL; error == 0 && (entry = gs_log_cursor_next(&cursor));) {
        const gs_dot *dot = &entry->place.dot;
        if (!gs_context_contains(joining->mine, dot) && !gs_log_store_contains(log, dot) &&
            !insert(log, joining->memory, &entry->place, entry->keep, gs_log_entry_value(entry))) {
            error = GS_ENOMEM;
        }
    }
    recount_hidden(log);
    return error;
}

void gs_log_store_retain(struct gs_log_store *log, struct gs_memory *memory, const struct gs_context *seen) {
    for (gs_dot dot = {.at.seq = 0}; step(log, &dot);) {
        if (!gs_context_contains(seen, &dot)) {
            (void)erase(log, memory, dot);
        }
    }
    recount_hidden(log);
}
