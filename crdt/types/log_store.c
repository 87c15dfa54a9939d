#include "crdt/types/log_store.h"

#include "crdt/base/ordered.h"

#include <globalstate/error.h>

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

enum { LENGTH_MAX = (1 << 30) - 1 };

struct gs_log_store {
    struct gs_ordered by_place;  /* one record for each entry */
    struct gs_ordered by_dot;    /* owns all records */
    struct gs_ordered revisions; /* those that restore or update, by (place.dot, dot); empty while the log borrows */
    uint32_t revision_count;
    uint32_t own; /* entries in `by_place` */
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
    return gs_dot_compare(key, gs_log_record_dot(item));
}

static int compare_revisions(const void *key, const void *item) {
    const struct gs_log_entry *a = key;
    const struct gs_log_entry *b = item;
    int order = gs_dot_compare(&a->place.dot, &b->place.dot);
    return order != 0 ? order : gs_dot_compare(gs_log_record_dot(a), gs_log_record_dot(b));
}

/* A dot comes before all revisions that refer to it. */
static int compare_target(const void *key, const void *item) {
    return gs_dot_compare(key, &((const struct gs_log_entry *)item)->place.dot) <= 0 ? -1 : 1;
}

static size_t record_size(unsigned role, size_t length) {
    return sizeof(struct gs_log_entry) + (role != GS_LOG_APPENDED ? sizeof(gs_dot) : 0) + length;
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
    struct gs_ordered_cursor cursor = {.ordered = &log->by_dot};
    for (struct gs_log_entry *entry = NULL; (entry = gs_ordered_next(&cursor));) {
        gs_memory_free(memory, entry, record_size(entry->role, entry->length));
    }
    gs_ordered_close(&log->by_place, memory);
    gs_ordered_close(&log->by_dot, memory);
    gs_ordered_close(&log->revisions, memory);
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

static const struct gs_log_store *revision_owner(const struct gs_log_store *log) {
    return log->borrowed > 0 ? log->base : log;
}

uint32_t gs_log_store_count_revisions(const struct gs_log_store *log) {
    return log ? revision_owner(log)->revision_count : 0;
}

uint32_t gs_log_store_count_records(const struct gs_log_store *log) {
    return log ? gs_ordered_count(&log->by_dot) : 0;
}

const struct gs_log_entry *gs_log_store_next_revision(const struct gs_log_store *log,
                                                      const struct gs_log_entry *after) {
    static const struct gs_log_entry least;
    return log ? gs_ordered_after(&log->revisions, compare_revisions, after ? after : &least) : NULL;
}

/* The next record with this role that refers to `target`; `after` is NULL for the first. */
static const struct gs_log_entry *next_revision(const struct gs_log_store *log, const gs_dot *target,
                                                enum gs_log_role role, const struct gs_log_entry *after) {
    if (gs_log_store_count_revisions(log) == 0) {
        return NULL;
    }
    const struct gs_ordered *revisions = &revision_owner(log)->revisions;
    do {
        after = after ? gs_ordered_after(revisions, compare_revisions, after)
                      : gs_ordered_after(revisions, compare_target, target);
        after = after && gs_dot_compare(&after->place.dot, target) == 0 ? after : NULL;
    } while (after && after->role != role);
    return after;
}

/* False for a record of the base whose entry has been removed from the copy. */
static bool is_borrowed(const struct gs_log_store *log, const struct gs_log_entry *record) {
    if (record->role == GS_LOG_UPDATED) {
        record = gs_ordered_find(&log->base->by_dot, compare_dot, &record->place.dot);
    }
    return record && compare_place(&record->place, entry_at(log, 0)) >= 0;
}

static const struct gs_log_entry *find_record(const struct gs_log_store *log, const gs_dot *dot) {
    if (!log) {
        return NULL;
    }
    const struct gs_log_entry *lent = log->borrowed > 0 ? gs_ordered_find(&log->base->by_dot, compare_dot, dot) : NULL;
    return lent && is_borrowed(log, lent) ? lent : gs_ordered_find(&log->by_dot, compare_dot, dot);
}

bool gs_log_store_contains(const struct gs_log_store *log, const gs_dot *dot) {
    return find_record(log, dot) != NULL;
}

const struct gs_log_entry *gs_log_store_record_after(const struct gs_log_store *log, const gs_dot *dot) {
    return log ? gs_ordered_after(&log->by_dot, compare_dot, dot) : NULL;
}

const gs_dot *gs_log_store_last_dot(const struct gs_log_store *log, const gs_origin *origin) {
    const gs_dot end = {.origin = *origin, .at = gs_point_end(UINT64_MAX)};
    return gs_log_record_dot(gs_ordered_last(&log->by_dot, compare_dot, &end, true));
}

const struct gs_log_entry *gs_log_store_appended(const struct gs_log_store *log, const struct gs_log_entry *entry) {
    const struct gs_log_entry *record = entry->role == GS_LOG_APPENDED ? entry : find_record(log, &entry->place.dot);
    return record && record->role == GS_LOG_APPENDED && record->place.clock == entry->place.clock ? record : NULL;
}

/* Iterates over the records that appended or restored the entry; `after` is NULL for the first. */
static const struct gs_log_entry *next_copy(const struct gs_log_store *log, const struct gs_log_entry *entry,
                                            const struct gs_log_entry *after) {
    const struct gs_log_entry *appended = after ? NULL : gs_log_store_appended(log, entry);
    if (appended) {
        return appended;
    }
    after = after && after->role == GS_LOG_RESTORED ? after : NULL;
    do {
        after = next_revision(log, &entry->place.dot, GS_LOG_RESTORED, after);
    } while (after && after->place.clock != entry->place.clock);
    return after;
}

/* Iterates over the updates of an entry. */
struct updates {
    const struct gs_log_entry *entry, *copy, *update;
};

static bool next_update(const struct gs_log_store *log, struct updates *at) {
    while (at->update || (at->copy = next_copy(log, at->entry, at->copy))) {
        at->update = next_revision(log, gs_log_record_dot(at->copy), GS_LOG_UPDATED, at->update);
        if (at->update) {
            return true;
        }
    }
    return false;
}

static bool is_later(const struct gs_log_entry *a, const struct gs_log_entry *b) {
    return a->place.clock != b->place.clock ? a->place.clock > b->place.clock
                                            : compare_dot(gs_log_record_dot(a), b) > 0;
}

const struct gs_log_entry *gs_log_store_shown(const struct gs_log_store *log, const struct gs_log_entry *entry) {
    const struct gs_log_entry *shown = entry;
    for (struct updates at = {.entry = entry}; gs_log_store_count_revisions(log) > 0 && next_update(log, &at);) {
        shown = shown == entry || is_later(at.update, shown) ? at.update : shown;
    }
    return shown;
}

struct gs_slice gs_log_store_value(const struct gs_log_store *log, const struct gs_log_entry *entry) {
    return gs_log_record_value(gs_log_store_count_revisions(log) > 0 ? gs_log_store_shown(log, entry) : entry);
}

/* The entry that `copy` appended or restored, if it is visible. `copy` may be NULL. */
static const struct gs_log_entry *find_visible(const struct gs_log_store *log, const struct gs_log_entry *copy,
                                               uint32_t *ret_index) {
    if (!copy || copy->role == GS_LOG_UPDATED) {
        return NULL;
    }
    const uint32_t before = gs_log_store_before(log, &copy->place);
    const struct gs_log_entry *entry = entry_at(log, before);
    if (before < log->hidden || !entry || compare_place(&copy->place, entry) != 0) {
        return NULL;
    }
    *ret_index = before - log->hidden;
    return entry;
}

const struct gs_log_entry *gs_log_store_find(const struct gs_log_store *log, const gs_dot *id, uint32_t *ret_index) {
    const struct gs_log_entry *copy = find_record(log, id);
    copy = copy && copy->role == GS_LOG_APPENDED ? copy : next_revision(log, id, GS_LOG_RESTORED, NULL);
    return find_visible(log, copy, ret_index);
}

bool gs_log_store_shows(const struct gs_log_store *log, const struct gs_log_entry *record, uint32_t *ret_index) {
    const struct gs_log_entry *copy = record->role == GS_LOG_UPDATED ? find_record(log, &record->place.dot) : record;
    const struct gs_log_entry *entry = find_visible(log, copy, ret_index);
    return entry && gs_log_store_shown(log, entry) == record;
}

/* Dots in an arena. `dots` is NULL after an allocation has failed. */
struct dot_list {
    struct gs_arena *arena;
    gs_dot *dots;
    uint32_t count, capacity;
};

static struct dot_list open_dots(struct gs_arena *arena, uint32_t capacity) {
    return (struct dot_list){
        .arena = arena, .dots = gs_arena_alloc(arena, capacity * sizeof(gs_dot)), .capacity = capacity};
}

static void push_dot(struct dot_list *list, const struct gs_log_entry *record) {
    if (list->dots && gs_arena_grow(list->arena, &list->dots, list->count, &list->capacity, 1, sizeof(gs_dot)) == 0) {
        list->dots[list->count++] = *gs_log_record_dot(record);
    } else {
        list->dots = NULL;
    }
}

static const gs_dot *sort_dots(struct dot_list *list, uint32_t *ret_count) {
    if (list->dots) {
        qsort(list->dots, list->count, sizeof(gs_dot), gs_dot_order);
        *ret_count = list->count;
    }
    return list->dots;
}

const gs_dot *gs_log_store_dots(const struct gs_log_store *log, uint32_t oldest, uint32_t from, uint32_t count,
                                struct gs_arena *arena, uint32_t *ret_count) {
    struct dot_list list = open_dots(arena, oldest + count + 1);
    struct gs_log_cursor cursor = gs_log_cursor_at(log, 0);
    for (uint32_t i = 0; i < oldest + count; i++) {
        cursor = i == oldest ? gs_log_cursor_at(log, from) : cursor;
        const struct gs_log_entry *entry = gs_log_cursor_next(&cursor);
        for (const struct gs_log_entry *copy = NULL; entry && (copy = next_copy(log, entry, copy));) {
            push_dot(&list, copy);
        }
    }
    return sort_dots(&list, ret_count);
}

const gs_dot *gs_log_store_updates(const struct gs_log_store *log, const struct gs_log_entry *entry,
                                   struct gs_arena *arena, uint32_t *ret_count) {
    struct dot_list list = open_dots(arena, 1);
    for (struct updates at = {.entry = entry}; next_update(log, &at);) {
        push_dot(&list, at.update);
    }
    return sort_dots(&list, ret_count);
}

/* Lets the greatest record other than `leaving` stand for the entry of `record`. False if there is none. */
static bool elect(struct gs_log_store *log, const struct gs_log_entry *record, const struct gs_log_entry *leaving) {
    const struct gs_log_entry *greatest = NULL;
    for (const struct gs_log_entry *copy = NULL; (copy = next_copy(log, record, copy));) {
        greatest = copy != leaving && (!greatest || is_later(copy, greatest)) ? copy : greatest;
    }
    if (greatest) {
        struct gs_ordered_cursor at = gs_ordered_seek(&log->by_place, compare_place, &record->place);
        (void)gs_ordered_next(&at);
        chunk_at(&log->by_place, at.chunk)->items[at.index - 1] =
            gs_ordered_find(&log->by_dot, compare_dot, gs_log_record_dot(greatest));
    }
    return greatest != NULL;
}

/* The new record, or NULL when out of memory. `hidden` is not updated. */
static const struct gs_log_entry *insert(struct gs_log_store *log, struct gs_memory *memory,
                                         const struct gs_log_record *made) {
    const bool is_revision = made->role != GS_LOG_APPENDED;
    const size_t size = record_size(made->role, made->value.length);
    struct gs_log_entry *record = made->value.length <= LENGTH_MAX ? gs_memory_alloc(memory, size) : NULL;
    if (!record) {
        return NULL;
    }
    *record = (struct gs_log_entry){
        .place = made->place, .keep = made->keep, .length = made->value.length & LENGTH_MAX, .role = made->role & 3U};
    if (is_revision) {
        record->rest[0] = made->dot;
    }
    memcpy(record->rest + is_revision, made->value.bytes, made->value.length);
    const bool is_copy = made->role != GS_LOG_UPDATED && (is_revision || log->revision_count > 0) &&
                         gs_ordered_find(&log->by_place, compare_place, &made->place);
    const bool is_entry = made->role != GS_LOG_UPDATED && !is_copy;
    if (gs_ordered_insert(&log->by_dot, memory, compare_dot, &made->dot, record) != 0 ||
        (is_revision && gs_ordered_insert(&log->revisions, memory, compare_revisions, record, record) != 0) ||
        (is_entry && gs_ordered_insert(&log->by_place, memory, compare_place, &made->place, record) != 0)) {
        (void)gs_ordered_remove(&log->by_dot, memory, compare_dot, &made->dot);
        (void)gs_ordered_remove(&log->revisions, memory, compare_revisions, record);
        gs_memory_free(memory, record, size);
        return NULL;
    }
    log->own += is_entry;
    log->revision_count += is_revision;
    log->least_keep = made->keep > 0 && made->keep < log->least_keep ? made->keep : log->least_keep;
    if (is_copy) {
        (void)elect(log, record, NULL);
    }
    return record;
}

static bool insert_copy(struct gs_log_store *log, struct gs_memory *memory, const struct gs_log_entry *record) {
    const struct gs_log_record made = {.role = (enum gs_log_role)record->role,
                                       .keep = record->keep,
                                       .dot = *gs_log_record_dot(record),
                                       .place = record->place,
                                       .value = gs_log_record_value(record)};
    return insert(log, memory, &made) != NULL;
}

/* Frees the own record with this dot, if there is one. True if it appended or restored. `hidden` is not updated. */
static bool erase(struct gs_log_store *log, struct gs_memory *memory, gs_dot dot) {
    struct gs_log_entry *record = gs_ordered_remove(&log->by_dot, memory, compare_dot, &dot);
    if (!record) {
        return false;
    }
    const bool is_copy = record->role != GS_LOG_UPDATED;
    if (is_copy && (log->revision_count == 0 || !elect(log, record, record))) {
        (void)gs_ordered_remove(&log->by_place, memory, compare_place, &record->place);
        log->own--;
    }
    if (record->role != GS_LOG_APPENDED) {
        (void)gs_ordered_remove(&log->revisions, memory, compare_revisions, record);
        log->revision_count--;
    }
    gs_memory_free(memory, record, record_size(record->role, record->length));
    return is_copy;
}

/* The same with the record's updates, which may have arrived before it. The log must not borrow. */
static bool erase_with_updates(struct gs_log_store *log, struct gs_memory *memory, gs_dot dot) {
    for (const struct gs_log_entry *update = NULL; (update = next_revision(log, &dot, GS_LOG_UPDATED, NULL));) {
        (void)erase(log, memory, *gs_log_record_dot(update));
    }
    return erase(log, memory, dot);
}

/* Copies the borrowed entries. 0, or GS_ENOMEM and no change. */
static int stop_borrowing(struct gs_log_store *log, struct gs_memory *memory) {
    if (log->borrowed == 0) {
        return 0;
    }
    struct gs_log_store *copy = gs_log_store_new(memory);
    struct gs_ordered_cursor lent = {.ordered = &log->base->by_dot};
    struct gs_ordered_cursor own = {.ordered = &log->by_dot};
    bool is_copied = copy != NULL;
    for (const struct gs_log_entry *record = NULL; is_copied && (record = gs_ordered_next(&lent));) {
        is_copied = !is_borrowed(log, record) || insert_copy(copy, memory, record);
    }
    for (const struct gs_log_entry *record = NULL; is_copied && (record = gs_ordered_next(&own));) {
        is_copied = insert_copy(copy, memory, record);
    }
    if (!is_copied) {
        gs_log_store_free(copy, memory);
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

int gs_log_store_add(struct gs_log_store *log, struct gs_memory *memory, const struct gs_log_record *record) {
    if (gs_log_store_contains(log, &record->dot)) {
        return 0;
    }
    const uint32_t count = gs_log_store_count(log);
    const bool needs_all = log->borrowed > 0 && (record->role != GS_LOG_APPENDED ||
                                                 compare_place(&record->place, entry_at(log, log->borrowed - 1)) <= 0);
    const struct gs_log_entry *entry =
        !needs_all || stop_borrowing(log, memory) == 0 ? insert(log, memory, record) : NULL;
    if (!entry) {
        return GS_ENOMEM;
    }
    if (gs_log_store_count(log) > count) {
        raise_hidden(log, entry);
    } else if (record->role != GS_LOG_UPDATED && log->least_keep < UINT32_MAX) { /* the copy may have another limit */
        recount_hidden(log);
    }
    return 0;
}

static void remove_oldest(struct gs_log_store *log, struct gs_memory *memory) {
    if (log->borrowed > 0) {
        log->borrowed--;
    } else {
        for (const uint32_t count = log->own; log->own == count;) {
            (void)erase_with_updates(log, memory, *gs_log_record_dot(entry_at(log, 0)));
        }
    }
    log->hidden -= log->hidden > 0;
}

/* True if the dots include all that keep the oldest entry alive. */
static bool covers_oldest(const struct gs_log_store *log, const gs_dot *dots, uint32_t count) {
    const struct gs_log_entry *entry = entry_at(log, 0);
    bool covers = entry != NULL;
    for (const struct gs_log_entry *copy = NULL; covers && (copy = next_copy(log, entry, copy));) {
        covers = bsearch(gs_log_record_dot(copy), dots, count, sizeof(*dots), gs_dot_order) != NULL;
    }
    return covers;
}

int gs_log_store_remove(struct gs_log_store *log, struct gs_memory *memory, const gs_dot *dots, uint32_t count) {
    uint32_t left = count;
    for (; left > 0 && covers_oldest(log, dots, count); left--) {
        remove_oldest(log, memory);
    }
    bool has_gaps = false;
    for (uint32_t i = 0; left > 0 && i < count; i++) {
        if (log->borrowed == 0 || gs_log_store_contains(log, &dots[i])) {
            if (stop_borrowing(log, memory) != 0) {
                return GS_ENOMEM;
            }
            has_gaps = erase_with_updates(log, memory, dots[i]) || has_gaps;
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

/* The own record after `*dot` in the order of dots, which then has its dot. Safe while records are removed. */
static const struct gs_log_entry *step(const struct gs_log_store *log, gs_dot *dot) {
    const struct gs_log_entry *record = gs_log_store_record_after(log, dot);
    *dot = record ? *gs_log_record_dot(record) : *dot;
    return record;
}

/* True if a log with the context `seen`, which lacks the record, has removed it or the record that it updates. */
static bool has_removed(const struct gs_log_store *log, const struct gs_context *seen,
                        const struct gs_log_entry *record) {
    return gs_context_contains(seen, gs_log_record_dot(record)) ||
           (record->role == GS_LOG_UPDATED && gs_context_contains(seen, &record->place.dot) &&
            !gs_log_store_contains(log, &record->place.dot));
}

int gs_log_store_join(struct gs_log_store *log, const struct gs_log_store *other, const struct gs_joining *joining) {
    const struct gs_log_entry *record = NULL;
    for (gs_dot dot = {.at.seq = 0}; (record = step(log, &dot));) {
        if (has_removed(other, joining->theirs, record) && !gs_log_store_contains(other, &dot)) {
            (void)erase(log, joining->memory, dot);
        }
    }
    struct gs_ordered_cursor cursor = {.ordered = other ? &other->by_dot : NULL};
    int error = 0;
    while (other && error == 0 && (record = gs_ordered_next(&cursor))) {
        if (!has_removed(log, joining->mine, record) && !gs_log_store_contains(log, gs_log_record_dot(record)) &&
            !insert_copy(log, joining->memory, record)) {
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
