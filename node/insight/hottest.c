#include "node/insight/hottest.h"

#include <globalstate/error.h>
#include <globalstate/heap.h>

#include <stdlib.h>
#include <string.h>

enum { CAPACITY_FIRST = 8, NAME_STEP = 16 };

static uint16_t *bucket_of(const struct gs_hottest *hottest, uint64_t hash) {
    return &hottest->buckets[hash & (hottest->capacity - 1)];
}

static struct gs_hot *find(const struct gs_hottest *hottest, uint64_t hash) {
    uint16_t at = hottest->capacity > 0 ? *bucket_of(hottest, hash) : 0;
    while (at != 0 && hottest->items[at - 1].hash != hash) {
        at = hottest->items[at - 1].next;
    }
    return at != 0 ? &hottest->items[at - 1] : NULL;
}

const struct gs_hot *gs_hottest_find(const struct gs_hottest *hottest, uint64_t hash) {
    return find(hottest, hash);
}

static void link_item(struct gs_hottest *hottest, uint16_t index) {
    uint16_t *bucket = bucket_of(hottest, hottest->items[index].hash);
    hottest->items[index].next = *bucket;
    *bucket = index + 1;
}

static void unlink_item(struct gs_hottest *hottest, uint16_t index) {
    uint16_t *at = bucket_of(hottest, hottest->items[index].hash);
    while (*at != index + 1) {
        at = &hottest->items[*at - 1].next;
    }
    *at = hottest->items[index].next;
}

static bool precedes(const struct gs_hottest *hottest, const uint16_t *left, const uint16_t *right) {
    return hottest->items[*left].count < hottest->items[*right].count;
}

static void put(struct gs_hottest *hottest, uint32_t place, uint16_t index) {
    hottest->heap[place] = index;
    hottest->items[index].place = (uint16_t)place;
}

GS_HEAP_DEFINE(struct gs_hottest, uint16_t, heap, precedes, put)

static void free_arrays(struct gs_hottest *hottest, struct gs_memory *memory) {
    gs_memory_free(memory, hottest->items, hottest->capacity * sizeof *hottest->items);
    gs_memory_free(memory, hottest->buckets, hottest->capacity * sizeof *hottest->buckets);
    gs_memory_free(memory, hottest->heap, hottest->capacity * sizeof *hottest->heap);
}

static int grow(struct gs_hottest *hottest, struct gs_memory *memory) {
    uint32_t capacity = hottest->capacity == 0 ? CAPACITY_FIRST : 2 * hottest->capacity;
    struct gs_hottest more = {.items = gs_memory_zalloc(memory, capacity * sizeof *more.items),
                              .buckets = gs_memory_zalloc(memory, capacity * sizeof *more.buckets),
                              .heap = gs_memory_zalloc(memory, capacity * sizeof *more.heap),
                              .count = hottest->count,
                              .capacity = capacity,
                              .others = hottest->others,
                              .total = hottest->total,
                              .lost = hottest->lost};
    if (more.items == NULL || more.buckets == NULL || more.heap == NULL) {
        free_arrays(&more, memory);
        return GS_ENOMEM;
    }
    if (hottest->count > 0) {
        memcpy(more.items, hottest->items, hottest->count * sizeof *more.items);
        memcpy(more.heap, hottest->heap, hottest->count * sizeof *more.heap);
    }
    free_arrays(hottest, memory);
    *hottest = more;
    for (uint32_t i = 0; i < hottest->count; i++) {
        link_item(hottest, (uint16_t)i);
    }
    return 0;
}

static int rename_item(struct gs_hot *item, struct gs_memory *memory, struct gs_slice name) {
    uint16_t length = (uint16_t)(name.length < UINT16_MAX - NAME_STEP ? name.length : UINT16_MAX - NAME_STEP);
    if (length > item->room || item->name == NULL) {
        uint16_t room = (uint16_t)(length / NAME_STEP * NAME_STEP + NAME_STEP);
        char *copy = gs_memory_resize(memory, item->name, item->room, room);
        if (copy == NULL) {
            return GS_ENOMEM;
        }
        item->name = copy;
        item->room = room;
    }
    if (length > 0) {
        memcpy(item->name, name.bytes, length);
    }
    item->length = length;
    return 0;
}

/* Begins to track a name. There must be fewer than GS_HOTTEST_KEPT. */
static int insert(struct gs_hottest *hottest, struct gs_memory *memory, const struct gs_hot *wanted) {
    struct gs_slice name = gs_slice_make(wanted->name, wanted->length);
    if (hottest->count == hottest->capacity && grow(hottest, memory) != 0) {
        return GS_ENOMEM;
    }
    uint16_t index = (uint16_t)hottest->count;
    struct gs_hot *item = &hottest->items[index];
    *item = *wanted;
    item->name = NULL;
    item->room = 0;
    if (rename_item(item, memory, name) != 0) {
        return GS_ENOMEM;
    }
    link_item(hottest, index);
    hottest->count++;
    heap_sift_up(hottest, index, index);
    return 0;
}

/* Tracks a name instead of the one with the smallest count, whose occurrences move into the sketch. */
static int replace(struct gs_hottest *hottest, struct gs_memory *memory, const struct gs_hot *wanted) {
    uint16_t index = hottest->heap[0];
    struct gs_hot *item = &hottest->items[index];
    if (rename_item(item, memory, gs_slice_make(wanted->name, wanted->length)) != 0) {
        return GS_ENOMEM;
    }
    unlink_item(hottest, index);
    gs_count_sketch_add(hottest->others, item->hash, item->seen);
    item->hash = wanted->hash;
    item->count = wanted->count;
    item->seen = wanted->seen;
    item->bytes = wanted->bytes;
    item->is_exact = false;
    link_item(hottest, index);
    heap_sift_down(hottest, hottest->count, 0, index);
    return 0;
}

static int open_sketch(struct gs_hottest *hottest, struct gs_memory *memory) {
    if (hottest->others == NULL) {
        hottest->others = gs_memory_zalloc(memory, sizeof *hottest->others);
    }
    return hottest->others != NULL ? 0 : GS_ENOMEM;
}

/* Counts a name that is not tracked in the sketch, or as lost if there is no memory for one. */
static int count_untracked(struct gs_hottest *hottest, struct gs_memory *memory, const struct gs_hot *item) {
    if (open_sketch(hottest, memory) != 0) {
        hottest->lost += item->seen;
        return GS_ENOMEM;
    }
    gs_count_sketch_add(hottest->others, item->hash, item->seen);
    return 0;
}

static uint64_t estimate(const struct gs_count_sketch *others, uint64_t hash) {
    return others != NULL ? gs_count_sketch_estimate(others, hash) : 0;
}

int gs_hottest_add(struct gs_hottest *hottest, struct gs_memory *memory, uint64_t hash, struct gs_slice name,
                   uint64_t count, uint64_t bytes) {
    struct gs_hot *item = find(hottest, hash);
    hottest->total += count;
    if (item != NULL) {
        item->count += count;
        item->seen += count;
        item->bytes += bytes;
        heap_sift_down(hottest, hottest->count, item->place, (uint16_t)(item - hottest->items));
        return 0;
    }
    union {
        const uint8_t *bytes;
        char *name;
    } text = {.bytes = name.bytes}; /* it is only read */
    const struct gs_hot wanted = {.hash = hash,
                                  .count = count + estimate(hottest->others, hash),
                                  .seen = count,
                                  .bytes = bytes,
                                  .name = text.name,
                                  .length = (uint16_t)(name.length < UINT16_MAX ? name.length : UINT16_MAX),
                                  .is_exact = hottest->others == NULL};
    if (hottest->count < GS_HOTTEST_KEPT && insert(hottest, memory, &wanted) == 0) {
        return 0;
    }
    bool displaces = hottest->count > 0 && wanted.count > hottest->items[hottest->heap[0]].count;
    if (displaces && open_sketch(hottest, memory) == 0 && replace(hottest, memory, &wanted) == 0) {
        return 0;
    }
    return count_untracked(hottest, memory, &wanted);
}

uint64_t gs_hottest_margin(const struct gs_hottest *hottest) {
    return hottest->others != NULL ? gs_count_sketch_error(hottest->others) : 0;
}

static int compare_counts(const void *a, const void *b) {
    const struct gs_hot *const *left = a;
    const struct gs_hot *const *right = b;
    if ((*left)->count != (*right)->count) {
        return (*left)->count > (*right)->count ? -1 : 1;
    }
    return gs_slice_compare(gs_slice_make((*left)->name, (*left)->length),
                            gs_slice_make((*right)->name, (*right)->length));
}

/* The tracked names of both, with the occurrences that either has counted exactly. The names are borrowed. */
static uint32_t join(const struct gs_hottest *a, const struct gs_hottest *b, struct gs_hot *ret_items) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < a->count; i++) {
        struct gs_hot *item = &ret_items[count++];
        const struct gs_hot *same = find(b, a->items[i].hash);
        *item = a->items[i];
        item->seen += same != NULL ? same->seen : 0;
        item->bytes += same != NULL ? same->bytes : 0;
        item->is_exact = item->is_exact && (same != NULL ? same->is_exact : b->others == NULL);
    }
    for (uint32_t i = 0; i < b->count; i++) {
        if (find(a, b->items[i].hash) == NULL) {
            struct gs_hot *item = &ret_items[count++];
            *item = b->items[i];
            item->is_exact = item->is_exact && a->others == NULL;
        }
    }
    return count;
}

/* Adds the sketches, estimates all tracked names again, and keeps the largest. Changes nothing if it fails. */
static int merge(struct gs_hottest *hottest, struct gs_memory *memory, const struct gs_hottest *other,
                 struct gs_hot *items, const struct gs_hot **order) {
    struct gs_hottest merged = {.total = hottest->total, .lost = hottest->lost + other->lost};
    uint32_t count = join(hottest, other, items);
    bool needs_sketch = hottest->others != NULL || other->others != NULL || count > GS_HOTTEST_KEPT;
    if (needs_sketch && open_sketch(&merged, memory) != 0) {
        return GS_ENOMEM;
    }
    if (hottest->others != NULL) {
        *merged.others = *hottest->others;
    }
    if (other->others != NULL) {
        gs_count_sketch_merge(merged.others, other->others);
    }
    for (uint32_t i = 0; i < count; i++) {
        items[i].count = items[i].seen + (items[i].is_exact ? 0 : estimate(merged.others, items[i].hash));
        order[i] = &items[i];
    }
    qsort(order, count, sizeof(*order), compare_counts);
    int error = 0;
    for (uint32_t i = 0; i < count && error == 0; i++) {
        error = i < GS_HOTTEST_KEPT ? insert(&merged, memory, order[i]) : count_untracked(&merged, memory, order[i]);
    }
    if (error != 0) {
        gs_hottest_close(&merged, memory);
        return error;
    }
    gs_hottest_close(hottest, memory);
    *hottest = merged;
    return 0;
}

int gs_hottest_merge(struct gs_hottest *hottest, struct gs_memory *memory, const struct gs_hottest *other) {
    if (other->total == other->lost) {
        hottest->total += other->total;
        hottest->lost += other->lost;
        return 0;
    }
    size_t most = hottest->count + other->count + 1;
    struct gs_hot *items = gs_memory_alloc(memory, most * sizeof *items);
    const struct gs_hot **order = gs_memory_alloc(memory, most * sizeof *order);
    int error = items == NULL || order == NULL ? GS_ENOMEM : merge(hottest, memory, other, items, order);
    hottest->total += other->total;
    hottest->lost += error != 0 ? other->total : 0;
    gs_memory_free(memory, items, most * sizeof *items);
    gs_memory_free(memory, order, most * sizeof *order);
    return error;
}

uint32_t gs_hottest_list(const struct gs_hottest *hottest, const struct gs_hot **ret_items, uint32_t max) {
    const struct gs_hot *items[GS_HOTTEST_KEPT];
    for (uint32_t i = 0; i < hottest->count; i++) {
        items[i] = &hottest->items[i];
    }
    qsort(items, hottest->count, sizeof items[0], compare_counts);
    uint32_t count = hottest->count < max ? hottest->count : max;
    memcpy(ret_items, items, count * sizeof items[0]);
    return count;
}

void gs_hottest_close(struct gs_hottest *hottest, struct gs_memory *memory) {
    for (uint32_t i = 0; i < hottest->count; i++) {
        gs_memory_free(memory, hottest->items[i].name, hottest->items[i].room);
    }
    free_arrays(hottest, memory);
    gs_memory_free(memory, hottest->others, sizeof *hottest->others);
    *hottest = (struct gs_hottest){0};
}
