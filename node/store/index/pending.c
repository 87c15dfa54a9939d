#include "node/store/index/pending.h"

#include "node/base/table.h"
#include "node/store/cache_budget.h"

#include <globalstate/aggregate.h>
#include <globalstate/heap.h>

#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { SKIP = 256 /* versions between the targets of two skip links */ };

/* A merge writes about one page for each aggregate, so a generation with few aggregates gains little by growing. */
enum { ENOUGH_BYTES = 1024 * 1024, ENOUGH_BYTES_EACH = 1024 };

/* The entries of an aggregate form a list from the newest to the oldest. */
struct entry {
    struct entry *previous;
    struct entry *skip; /* the nearest earlier entry whose version is a multiple of SKIP */
    uint64_t version, position;
    gs_hlc clock;
    uint32_t event;
    uint32_t vector_at; /* an offset in the generation's `vectors`; set only in the last entry of each slice */
};

struct aggregate {
    struct gs_table_entry link; /* key: "type/id" */
    struct entry *last;         /* NULL after a failed slice */
    uint64_t first_version;
    uint64_t number;
    uint32_t type_length;
    uint8_t key[];
};

/* An element of the heap that orders a merge. */
struct turn {
    uint64_t order; /* the number of the row; UINT64_MAX if it is unknown */
    const struct aggregate *aggregate;
};

struct gs_generation {
    uint32_t references;
    uint64_t sealed_at; /* UINT64_MAX while the generation is filling */
    struct gs_table aggregates;
    struct gs_arena arena;    /* holds aggregates and entries */
    struct gs_buffer vectors; /* each is preceded by its length, as a uint32_t */
    size_t bytes;
};

struct gs_pending {
    /* Views read everything under this lock. The writer takes it only to change something that views read. */
    pthread_mutex_t lock;
    uint32_t references;
    uint64_t epoch; /* changes whenever `filling` is replaced */
    uint64_t complete;
    struct gs_generation *filling;
    struct gs_generation *sealed; /* NULL: no merge is in progress */

    /* The writer's own. */
    struct aggregate **touched; /* in this slice, by handle */
    uint32_t touched_count, touched_capacity;
    struct turn *turns; /* NULL: the merge has not started */
    uint32_t turn_count;
    const struct aggregate *merging; /* NULL: the next part starts an aggregate */
    uint64_t next_version;           /* of `merging` */
};

static struct gs_generation *generation_new(void) {
    struct gs_generation *generation = calloc(1, sizeof *generation);
    generation->references = 1;
    generation->sealed_at = UINT64_MAX;
    randombytes_buf(generation->aggregates.secret, sizeof generation->aggregates.secret);
    return generation;
}

static void generation_release(struct gs_pending *pending, struct gs_generation *generation) {
    if (generation == NULL) {
        return;
    }
    pthread_mutex_lock(&pending->lock);
    const bool unused = --generation->references == 0;
    pthread_mutex_unlock(&pending->lock);
    if (unused) {
        gs_table_close(&generation->aggregates);
        gs_arena_close(&generation->arena);
        gs_buffer_close(&generation->vectors);
        free(generation);
    }
}

struct gs_pending *gs_pending_new(void) {
    struct gs_pending *pending = calloc(1, sizeof *pending);
    struct gs_generation *generation = generation_new();
    pthread_mutex_init(&pending->lock, NULL);
    pending->references = 1;
    pending->filling = generation;
    return pending;
}

struct gs_pending *gs_pending_hold(struct gs_pending *pending) {
    pthread_mutex_lock(&pending->lock);
    pending->references++;
    pthread_mutex_unlock(&pending->lock);
    return pending;
}

void gs_pending_release(struct gs_pending *pending) {
    if (pending == NULL) {
        return;
    }
    pthread_mutex_lock(&pending->lock);
    const bool unused = --pending->references == 0;
    pthread_mutex_unlock(&pending->lock);
    if (unused) {
        generation_release(pending, pending->filling);
        generation_release(pending, pending->sealed);
        pthread_mutex_destroy(&pending->lock);
        free((void *)pending->touched);
        free(pending->turns);
        free(pending);
    }
}

/* Returns an empty key if the names are too long for an event. */
static struct gs_slice make_key(struct gs_slice type, struct gs_slice id, uint8_t bytes[GS_HISTORY_NAME_BYTES_MAX]) {
    if (type.length == 0 || type.length > GS_ID_BYTES_MAX || id.length == 0 || id.length > GS_ID_BYTES_MAX) {
        return gs_slice_make(bytes, 0);
    }
    return gs_history_name(type, id, bytes);
}

static struct aggregate *find(const struct gs_generation *generation, struct gs_slice key) {
    return generation != NULL ? (struct aggregate *)gs_table_find(&generation->aggregates, key) : NULL;
}

static struct gs_pending_row row_of(const struct gs_generation *generation, const struct aggregate *aggregate) {
    const uint8_t *at = generation->vectors.bytes + aggregate->last->vector_at;
    uint32_t length = 0;
    memcpy(&length, at, sizeof length);
    return (struct gs_pending_row){.number = aggregate->number,
                                   .version = aggregate->last->version,
                                   .vector = gs_slice_make(at + sizeof length, length)};
}

/* Copies the entries of the range that the list has to their places in `ret_entries`, and returns their count. */
static uint64_t copy_entries(const struct entry *entry, const struct gs_history_range *range,
                             struct gs_history_entry *ret_entries) {
    uint64_t count = 0;
    while (entry != NULL && entry->version >= range->first) {
        if (entry->version <= range->last) {
            ret_entries[range->descending ? range->last - entry->version : entry->version - range->first] =
                (struct gs_history_entry){entry->version, entry->position, entry->event, entry->clock};
            count++;
        }
        const bool skips = entry->version > range->last && entry->skip != NULL && entry->skip->version >= range->last;
        entry = skips ? entry->skip : entry->previous;
    }
    return count;
}

/* --- adding --- */

static struct aggregate *add_aggregate(struct gs_pending *pending, struct gs_slice key, size_t type_length) {
    struct gs_generation *filling = pending->filling;
    struct aggregate *aggregate = gs_arena_alloc(&filling->arena, sizeof *aggregate + key.length);
    filling->bytes += sizeof *aggregate + key.length + sizeof(struct turn) + sizeof(void *);
    *aggregate = (struct aggregate){.type_length = (uint32_t)type_length};
    memcpy(aggregate->key, key.bytes, key.length);
    aggregate->link.key = gs_slice_make(aggregate->key, key.length);
    pthread_mutex_lock(&pending->lock);
    gs_table_insert(&filling->aggregates, &aggregate->link);
    pthread_mutex_unlock(&pending->lock);
    return aggregate;
}

void gs_pending_touch(struct gs_pending *pending, struct gs_slice type, struct gs_slice id, uint64_t *ret_handle,
                      struct gs_pending_row *ret_row) {
    uint8_t bytes[GS_HISTORY_NAME_BYTES_MAX];
    const struct gs_slice key = make_key(type, id, bytes);
    struct aggregate *aggregate = find(pending->filling, key);
    aggregate = aggregate != NULL ? aggregate : add_aggregate(pending, key, type.length);
    gs_array_grow(NULL, (void *)&pending->touched, pending->touched_count, &pending->touched_capacity, 256,
                  sizeof(struct aggregate *));
    *ret_handle = pending->touched_count;
    pending->touched[pending->touched_count++] = aggregate;
    if (aggregate->last != NULL) {
        *ret_row = row_of(pending->filling, aggregate);
        return;
    }
    const struct aggregate *older = find(pending->sealed, key);
    *ret_row = older != NULL && older->last != NULL ? row_of(pending->sealed, older) : (struct gs_pending_row){0};
    aggregate->number = ret_row->number;
}

void gs_pending_set_number(struct gs_pending *pending, uint64_t handle, uint64_t number) {
    pending->touched[handle]->number = number;
}

void gs_pending_add(struct gs_pending *pending, uint64_t handle, const struct gs_history_entry *entry) {
    struct aggregate *aggregate = pending->touched[handle];
    struct entry *previous = aggregate->last;
    struct entry *added = gs_arena_alloc(&pending->filling->arena, sizeof *added);
    pending->filling->bytes += sizeof *added;
    *added = (struct entry){.previous = previous,
                            .skip = previous == NULL || previous->version % SKIP == 0 ? previous : previous->skip,
                            .version = entry->version,
                            .position = entry->position,
                            .clock = entry->clock,
                            .event = entry->event};
    pthread_mutex_lock(&pending->lock);
    if (previous == NULL) {
        aggregate->first_version = entry->version;
    }
    aggregate->last = added;
    pthread_mutex_unlock(&pending->lock);
}

int gs_pending_set_vector(struct gs_pending *pending, uint64_t handle, const struct gs_version_vector *vector) {
    struct gs_buffer *vectors = &pending->filling->vectors;
    const size_t at = vectors->length;
    uint32_t length = 0;
    gs_buffer_append(vectors, &length, sizeof length);
    gs_version_vector_write(vector, vectors);
    if (vectors->length > UINT32_MAX) {
        vectors->length = at;
        return GS_ENOMEM;
    }
    length = (uint32_t)(vectors->length - at - sizeof length);
    memcpy(vectors->bytes + at, &length, sizeof length);
    pending->touched[handle]->last->vector_at = (uint32_t)at;
    return 0;
}

void gs_pending_end_slice(struct gs_pending *pending, uint64_t indexed) {
    pthread_mutex_lock(&pending->lock);
    for (uint32_t i = 0; i < pending->touched_count; i++) {
        struct aggregate *aggregate = pending->touched[i];
        while (aggregate->last != NULL && aggregate->last->position > indexed) {
            aggregate->last = aggregate->last->previous;
        }
    }
    pthread_mutex_unlock(&pending->lock);
    pending->touched_count = 0;
}

void gs_pending_set_complete(struct gs_pending *pending, uint64_t position) {
    pthread_mutex_lock(&pending->lock);
    pending->complete = position;
    pthread_mutex_unlock(&pending->lock);
}

/* Empties the filling generation in place, so that it cannot fail. */
void gs_pending_clear(struct gs_pending *pending) {
    struct gs_generation *filling = pending->filling;
    gs_pending_end_merge(pending);
    pthread_mutex_lock(&pending->lock);
    gs_table_close(&filling->aggregates);
    gs_arena_close(&filling->arena);
    filling->vectors.length = filling->bytes = 0;
    pending->complete = 0;
    pending->epoch++;
    pthread_mutex_unlock(&pending->lock);
}

/* --- merging --- */

bool gs_pending_is_full(const struct gs_pending *pending) {
    const size_t bytes = pending->filling->bytes + pending->filling->vectors.length;
    return bytes >= gs_cache_budget_share(GS_PENDING_BYTES) ||
           (bytes >= ENOUGH_BYTES && bytes >= pending->filling->aggregates.count * ENOUGH_BYTES_EACH);
}

bool gs_pending_is_merging(const struct gs_pending *pending) {
    return pending->sealed != NULL;
}

void gs_pending_seal(struct gs_pending *pending, uint64_t indexed) {
    struct gs_generation *next = generation_new();
    pthread_mutex_lock(&pending->lock);
    pending->sealed = pending->filling;
    pending->sealed->sealed_at = indexed;
    pending->filling = next;
    pending->epoch++;
    pthread_mutex_unlock(&pending->lock);
}

static bool precedes(const struct gs_pending *pending, const struct turn *a, const struct turn *b) {
    (void)pending;
    return a->order != b->order ? a->order < b->order
                                : gs_slice_compare(a->aggregate->link.key, b->aggregate->link.key) < 0;
}

static void store_turn(struct gs_pending *pending, uint32_t index, struct turn turn) {
    pending->turns[index] = turn;
}

GS_HEAP_DEFINE(struct gs_pending, struct turn, turns, precedes, store_turn)

/* A heap spreads the cost of sorting over the steps of the merge. */
static void start_merge(struct gs_pending *pending) {
    const struct gs_table *aggregates = &pending->sealed->aggregates;
    struct turn *turns = malloc((aggregates->count + 1) * sizeof *turns);
    uint32_t count = 0;
    for (size_t bucket = 0; bucket < aggregates->bucket_count; bucket++) {
        for (const struct gs_table_entry *link = gs_table_bucket(aggregates, bucket); link != NULL; link = link->next) {
            const struct aggregate *aggregate = (const struct aggregate *)link;
            turns[count] = (struct turn){aggregate->number != 0 ? aggregate->number : UINT64_MAX, aggregate};
            count += aggregate->last != NULL ? 1 : 0;
        }
    }
    pending->turns = turns;
    pending->turn_count = count;
    for (uint32_t at = count / 2; at-- > 0;) {
        heap_sift_down(pending, count, at, turns[at]);
    }
}

int gs_pending_next_part(struct gs_pending *pending, struct gs_pending_part *ret_part) {
    if (pending->turns == NULL) {
        start_merge(pending);
    }
    if (pending->merging == NULL && pending->turn_count == 0) {
        return GS_ENOTFOUND;
    }
    ret_part->is_first = pending->merging == NULL;
    if (pending->merging == NULL) {
        pending->merging = pending->turns[0].aggregate;
        pending->next_version = pending->merging->first_version;
        pending->turn_count--;
        heap_sift_down(pending, pending->turn_count, 0, pending->turns[pending->turn_count]);
    }
    const struct aggregate *aggregate = pending->merging;
    const uint64_t after_first = aggregate->last->version - pending->next_version;
    const size_t id_at = aggregate->type_length + 1;
    ret_part->type = gs_slice_make(aggregate->key, aggregate->type_length);
    ret_part->id = gs_slice_make(aggregate->key + id_at, aggregate->link.key.length - id_at);
    ret_part->row = row_of(pending->sealed, aggregate);
    ret_part->count = after_first < GS_PENDING_PART ? (uint32_t)after_first + 1 : GS_PENDING_PART;
    const struct gs_history_range range = {pending->next_version, pending->next_version + ret_part->count - 1, false};
    pending->next_version += ret_part->count;
    pending->merging = after_first < GS_PENDING_PART ? NULL : aggregate;
    return copy_entries(aggregate->last, &range, ret_part->entries) == ret_part->count ? 0 : GS_ECORRUPT;
}

uint64_t gs_pending_sealed_at(const struct gs_pending *pending) {
    return pending->sealed->sealed_at;
}

void gs_pending_rewind(struct gs_pending *pending) {
    free(pending->turns);
    pending->turns = NULL;
    pending->merging = NULL;
}

void gs_pending_end_merge(struct gs_pending *pending) {
    struct gs_generation *sealed = pending->sealed;
    gs_pending_rewind(pending);
    pthread_mutex_lock(&pending->lock);
    pending->sealed = NULL;
    pthread_mutex_unlock(&pending->lock);
    generation_release(pending, sealed);
}

/* --- reading --- */

void gs_pending_view_open(struct gs_pending *pending, struct gs_pending_view *ret_view) {
    pthread_mutex_lock(&pending->lock);
    *ret_view = (struct gs_pending_view){
        .pending = pending, .generations = {pending->sealed, pending->filling}, .epoch = pending->epoch};
    pending->filling->references++;
    if (pending->sealed != NULL) {
        pending->sealed->references++;
    }
    pthread_mutex_unlock(&pending->lock);
}

bool gs_pending_view_fit(struct gs_pending_view *view, uint64_t merged, uint64_t listed) {
    struct gs_pending *pending = view->pending;
    pthread_mutex_lock(&pending->lock);
    const bool fits = pending->epoch == view->epoch;
    const uint64_t complete = pending->complete > merged ? pending->complete : merged;
    pthread_mutex_unlock(&pending->lock);
    view->indexed = complete < listed ? complete : listed;
    /* Retention may already have removed the events of a merged generation. */
    if (view->generations[0] != NULL && view->generations[0]->sealed_at <= merged) {
        generation_release(pending, view->generations[0]);
        view->generations[0] = NULL;
    }
    return fits;
}

void gs_pending_view_close(struct gs_pending_view *view) {
    generation_release(view->pending, view->generations[0]);
    generation_release(view->pending, view->generations[1]);
    *view = (struct gs_pending_view){0};
}

/* With the lock. */
static const struct entry *newest_visible(const struct gs_pending_view *view, const struct aggregate *aggregate) {
    const struct entry *entry = aggregate != NULL ? aggregate->last : NULL;
    while (entry != NULL && entry->position > view->indexed) {
        entry = entry->skip != NULL && entry->skip->position > view->indexed ? entry->skip : entry->previous;
    }
    return entry;
}

bool gs_pending_versions(const struct gs_pending_view *view, struct gs_slice type, struct gs_slice id,
                         struct gs_history_range *ret_range) {
    uint8_t bytes[GS_HISTORY_NAME_BYTES_MAX];
    const struct gs_slice key = make_key(type, id, bytes);
    bool found = false;
    if (view->pending == NULL) {
        return false;
    }
    pthread_mutex_lock(&view->pending->lock);
    for (int i = 0; i < 2; i++) {
        const struct aggregate *aggregate = find(view->generations[i], key);
        const struct entry *newest = newest_visible(view, aggregate);
        if (newest != NULL) {
            *ret_range = (struct gs_history_range){.first = found ? ret_range->first : aggregate->first_version,
                                                   .last = newest->version};
            found = true;
        }
    }
    pthread_mutex_unlock(&view->pending->lock);
    return found;
}

int gs_pending_read(const struct gs_pending_view *view, struct gs_slice type, struct gs_slice id,
                    const struct gs_history_range *range, struct gs_history_entry *ret_entries) {
    uint8_t bytes[GS_HISTORY_NAME_BYTES_MAX];
    const struct gs_slice key = make_key(type, id, bytes);
    uint64_t count = 0;
    pthread_mutex_lock(&view->pending->lock);
    for (int i = 0; i < 2; i++) {
        const struct aggregate *aggregate = find(view->generations[i], key);
        if (aggregate != NULL && aggregate->first_version <= range->last) {
            count += copy_entries(aggregate->last, range, ret_entries);
        }
    }
    pthread_mutex_unlock(&view->pending->lock);
    return count == range->last - range->first + 1 ? 0 : GS_ECORRUPT;
}
