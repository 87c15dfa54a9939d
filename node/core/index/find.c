#include "node/core/index/find.h"

#include "node/core/index/key.h"

#include <stdlib.h>
#include <string.h>

enum { RESTARTS_MAX = 3 /* after this many restarts, the scan finishes in one step */ };

/* An aggregate's position in the requested order. */
struct standing {
    struct gs_slice value; /* empty when sorting by id */
    struct gs_slice id;
};

static const struct gs_slice values_end = {(const uint8_t[]){GS_INDEX_NONE - 1, 0xff}, 2};
static const struct gs_slice none = {(const uint8_t[]){GS_INDEX_NONE}, 1};
static const struct gs_slice places_end = {(const uint8_t[]){GS_INDEX_ELEMENT - 1}, 1};

static bool begins_with(struct gs_slice text, struct gs_slice prefix) {
    return text.length >= prefix.length && (prefix.length == 0 || memcmp(text.bytes, prefix.bytes, prefix.length) == 0);
}

static bool is_none(struct gs_slice value) {
    return value.length > 0 && value.bytes[0] == GS_INDEX_NONE;
}

const struct gs_index_item *gs_indexed_item(const struct gs_indexed *indexed, uint64_t place) {
    const struct gs_table_entry *item = indexed->entry.next;
    while (item != NULL && item->hash < place) {
        item = item->next;
    }
    return item != NULL && item->hash == place ? (const struct gs_index_item *)item : NULL;
}

/* Returns the aggregate's item in the range, or NULL. An aggregate may have many elements, so an element is looked up
 * in the field's sorted list. */
static const struct gs_index_item *item_in(const struct gs_index *index, const struct gs_index_range *range,
                                           const struct gs_indexed *indexed) {
    uint8_t key[GS_INDEX_KEY_MAX];
    struct gs_order_place place;
    struct gs_slice id = indexed->entry.key;
    const struct gs_table_entry *entry = NULL;
    if ((range->place & GS_INDEX_ELEMENTS) == 0) {
        entry = (const struct gs_table_entry *)gs_indexed_item(indexed, range->place);
    } else {
        memcpy(key, range->value.bytes, range->value.length);
        memcpy(key + range->value.length, id.bytes, id.length);
        struct gs_slice wanted = gs_slice_make(key, range->value.length + id.length);
        entry = gs_order_until(&index->fields[range->place & ~GS_INDEX_ELEMENTS], wanted, &place);
        entry = entry != NULL && gs_slice_compare(entry->key, wanted) == 0 ? entry : NULL;
    }
    bool fits = entry != NULL && gs_slice_compare(entry->key, range->from) >= 0 &&
                gs_slice_compare(entry->key, range->last) <= 0;
    return fits ? (const struct gs_index_item *)entry : NULL;
}

static bool fits(const struct gs_index_scan *scan, const struct gs_indexed *indexed) {
    const struct gs_index_query *query = &scan->query;
    bool all = begins_with(indexed->entry.key, query->prefix);
    for (uint32_t i = 0; all && i < query->range_count; i++) {
        all = item_in(scan->index, &query->ranges[i], indexed) != NULL;
    }
    return all;
}

static struct standing stand(const struct gs_index_query *query, const struct gs_indexed *indexed) {
    struct standing standing = {.id = indexed->entry.key};
    if (query->by_field) {
        standing.value = gs_index_item_value(gs_indexed_item(indexed, query->field));
    }
    return standing;
}

static int compare(const struct gs_index_query *query, const struct standing *a, const struct standing *b) {
    if (is_none(a->value) != is_none(b->value)) {
        return is_none(a->value) ? 1 : -1;
    }
    int values = gs_slice_compare(a->value, b->value);
    if (values != 0) {
        return query->descending ? -values : values;
    }
    return gs_slice_compare(a->id, b->id);
}

static bool is_behind_cursor(const struct gs_index_query *query, const struct standing *standing) {
    const struct standing after = {query->after_value, query->after_id};
    return !query->goes_on || compare(query, standing, &after) > 0;
}

/* Inserts a match in sorted order, and drops the one that exceeds the limit. */
static void put_in(struct gs_index_scan *scan, struct gs_indexed *indexed, const struct standing *standing) {
    uint32_t low = 0;
    uint32_t high = scan->found_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        const struct standing other = stand(&scan->query, scan->found[middle]);
        if (compare(&scan->query, &other, standing) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    if (scan->found_count > scan->query.limit) {
        scan->has_dropped = true;
        scan->found_count--;
    }
    if (low <= scan->found_count) {
        memmove(&scan->found[low + 1], &scan->found[low], (scan->found_count - low) * sizeof scan->found[0]);
        scan->found[low] = indexed;
        scan->found_count++;
    } else {
        scan->found_count++; /* it would be behind the last one, which stays */
    }
}

static void remember(struct gs_index_scan *scan, struct gs_slice value, struct gs_slice id) {
    if (value.length > 0) {
        memcpy(scan->at, value.bytes, value.length);
    }
    memcpy(scan->at + value.length, id.bytes, id.length);
    scan->at_value = value.length;
    scan->at_length = value.length + id.length;
    scan->has_begun = true;
}

/* --- Scanning in the requested order --- */

struct walk {
    const struct gs_order *list;
    struct gs_order_place place;
    struct gs_slice from, last; /* the first and the last key of the scan */
};

static struct walk make_walk(const struct gs_index_scan *scan) {
    const struct gs_index_query *query = &scan->query;
    struct walk walk = {.list = &scan->index->ids, .from = query->prefix};
    if (query->by_field) {
        walk = (struct walk){.list = &scan->index->fields[query->field], .last = places_end};
    }
    for (uint32_t i = 0; query->by_field && i < query->range_count; i++) {
        const struct gs_index_range *range = &query->ranges[i];
        if (range->place == query->field) {
            walk.from = gs_slice_compare(range->from, walk.from) > 0 ? range->from : walk.from;
            walk.last = gs_slice_compare(range->last, walk.last) < 0 ? range->last : walk.last;
        }
    }
    return walk;
}

static struct gs_slice value_of(const struct gs_table_entry *entry) {
    return gs_index_item_value((const struct gs_index_item *)entry);
}

/* Returns the first item with the greatest value up to `top`. Items without a value follow all others. */
static const struct gs_table_entry *begin_below(struct walk *walk, struct gs_slice top) {
    const struct gs_table_entry *greatest = gs_order_until(walk->list, top, &walk->place);
    if (greatest == NULL || gs_slice_compare(greatest->key, walk->from) < 0) {
        return gs_order_from(walk->list, none, &walk->place);
    }
    struct gs_slice value = value_of(greatest);
    return gs_order_from(walk->list, gs_slice_compare(value, walk->from) > 0 ? value : walk->from, &walk->place);
}

static const struct gs_table_entry *walk_on(const struct gs_index_scan *scan, struct walk *walk,
                                            const struct gs_table_entry *entry) {
    const struct gs_table_entry *next = gs_order_next(walk->list, &walk->place);
    if (!scan->query.by_field || !scan->query.descending || is_none(entry->key)) {
        return next;
    }
    struct gs_slice value = value_of(entry);
    return next != NULL && gs_slice_compare(value_of(next), value) == 0 ? next : begin_below(walk, value);
}

static const struct gs_table_entry *walk_from(const struct gs_index_scan *scan, struct walk *walk) {
    const struct gs_index_query *query = &scan->query;
    struct gs_slice at = gs_slice_make(scan->at, scan->at_length);
    struct gs_slice value = gs_slice_make(scan->at, scan->at_value);
    bool down = query->by_field && query->descending;
    if (!scan->has_begun && down) {
        return begin_below(walk, gs_slice_compare(walk->last, values_end) < 0 ? walk->last : values_end);
    }
    if (!scan->has_begun || (!down && gs_slice_compare(at, walk->from) < 0)) {
        return gs_order_from(walk->list, walk->from, &walk->place);
    }
    const struct gs_table_entry *next = gs_order_after(walk->list, at, &walk->place);
    bool same = next != NULL && down && gs_slice_compare(value_of(next), value) == 0;
    return !down || same || is_none(value) ? next : begin_below(walk, value);
}

static bool is_end(const struct gs_index_scan *scan, const struct walk *walk, const struct gs_table_entry *entry) {
    if (!scan->query.by_field) {
        return !begins_with(entry->key, walk->from);
    }
    return scan->query.descending ? gs_slice_compare(entry->key, places_end) > 0 ||
                                        (is_none(entry->key) && gs_slice_compare(walk->last, none) < 0)
                                  : gs_slice_compare(entry->key, walk->last) > 0;
}

static void walk(struct gs_index_scan *scan, uint32_t *steps) {
    const bool by_field = scan->query.by_field;
    struct walk walk = make_walk(scan);
    const struct gs_table_entry *last = NULL;
    const struct gs_table_entry *entry = scan->found_count > scan->query.limit ? NULL : walk_from(scan, &walk);
    for (; entry != NULL && !is_end(scan, &walk, entry); entry = walk_on(scan, &walk, entry)) {
        struct gs_indexed *indexed = by_field ? ((const struct gs_index_item *)entry)->of : (struct gs_indexed *)entry;
        if (scan->steps_left == 0) {
            scan->phase = GS_FIND_PICKS;
            scan->has_begun = false;
            scan->found_count = 0;
            return;
        }
        if (*steps == 0) {
            if (last != NULL) {
                remember(scan, by_field ? value_of(last) : (struct gs_slice){0},
                         by_field ? ((const struct gs_index_item *)last)->of->entry.key : last->key);
            }
            return;
        }
        --*steps;
        scan->steps_left--;
        last = entry;
        if (fits(scan, indexed)) {
            scan->found[scan->found_count++] = indexed;
        }
        if (scan->found_count > scan->query.limit) {
            break;
        }
    }
    scan->phase = GS_FIND_DONE;
}

/* --- Scanning one whole range --- */

static const struct gs_order *source_list(const struct gs_index_scan *scan, struct gs_slice *ret_from) {
    const struct gs_index_query *query = &scan->query;
    if (scan->source == query->range_count) {
        *ret_from = query->prefix;
        return &scan->index->ids;
    }
    const struct gs_index_range *range = &query->ranges[scan->source];
    *ret_from = range->from;
    return &scan->index->fields[range->place & ~GS_INDEX_ELEMENTS];
}

static bool is_in_source(const struct gs_index_scan *scan, struct gs_slice key) {
    const struct gs_index_query *query = &scan->query;
    return scan->source == query->range_count ? begins_with(key, query->prefix)
                                              : gs_slice_compare(key, query->ranges[scan->source].last) <= 0;
}

static void consider(struct gs_index_scan *scan, struct gs_indexed *indexed) {
    if (!fits(scan, indexed)) {
        return;
    }
    scan->count++;
    if (!scan->query.counts) {
        const struct standing standing = stand(&scan->query, indexed);
        if (is_behind_cursor(&scan->query, &standing)) {
            put_in(scan, indexed, &standing);
        }
    }
}

static void pick(struct gs_index_scan *scan, uint32_t *steps) {
    const bool of_ids = scan->source == scan->query.range_count;
    struct gs_order_place place;
    struct gs_slice from = {0};
    const struct gs_order *list = source_list(scan, &from);
    const struct gs_table_entry *last = NULL;
    const struct gs_table_entry *entry = scan->has_begun
                                             ? gs_order_after(list, gs_slice_make(scan->at, scan->at_length), &place)
                                             : gs_order_from(list, from, &place);
    for (; entry != NULL && is_in_source(scan, entry->key); entry = gs_order_next(list, &place)) {
        if (*steps == 0) {
            if (last != NULL) {
                remember(scan, (struct gs_slice){0}, last->key);
            }
            return;
        }
        --*steps;
        last = entry;
        consider(scan, of_ids ? (struct gs_indexed *)entry : ((const struct gs_index_item *)entry)->of);
    }
    scan->phase = GS_FIND_DONE;
}

/* --- Changes of the index during a scan --- */

static bool was_scanned(const struct gs_index_scan *scan, const struct gs_indexed *indexed) {
    const struct gs_index_query *query = &scan->query;
    struct gs_slice at = gs_slice_make(scan->at, scan->at_length);
    if (!scan->has_begun) {
        return false;
    }
    if (scan->phase == GS_FIND_WALKS) {
        const struct standing passed = {gs_slice_make(scan->at, scan->at_value),
                                        gs_slice_make(scan->at + scan->at_value, scan->at_length - scan->at_value)};
        const struct standing standing = stand(query, indexed);
        return compare(query, &standing, &passed) <= 0 && is_behind_cursor(query, &standing);
    }
    struct gs_slice key = scan->source == query->range_count
                              ? indexed->entry.key
                              : item_in(scan->index, &query->ranges[scan->source], indexed)->entry.key;
    return gs_slice_compare(key, at) <= 0;
}

void gs_index_scans_remove(struct gs_index *index, const struct gs_indexed *indexed) {
    for (struct gs_index_scan *it = index->scans; it != NULL; it = it->next) {
        if (!fits(it, indexed) || !was_scanned(it, indexed)) {
            continue;
        }
        it->count--;
        uint32_t i = 0;
        while (i < it->found_count && it->found[i] != indexed) {
            i++;
        }
        if (i < it->found_count) {
            it->found_count--;
            memmove(&it->found[i], &it->found[i + 1], (it->found_count - i) * sizeof it->found[0]);
        }
        if (it->has_dropped && it->found_count <= it->query.limit) { /* the page now needs a dropped match */
            it->has_dropped = it->has_begun = false;
            it->found_count = 0;
            it->count = 0;
            it->restarts++;
            if (it->phase == GS_FIND_WALKS && it->query.goes_on) {
                remember(it, it->query.after_value, it->query.after_id);
            }
        }
    }
}

void gs_index_scans_add(struct gs_index *index, struct gs_indexed *indexed) {
    for (struct gs_index_scan *it = index->scans; it != NULL; it = it->next) {
        if (fits(it, indexed) && was_scanned(it, indexed)) {
            consider(it, indexed);
        }
    }
}

/* --- Opening, running and closing a scan --- */

static size_t guess_range(const struct gs_index *index, const struct gs_index_range *range) {
    return gs_order_estimate(&index->fields[range->place & ~GS_INDEX_ELEMENTS], range->from, range->last);
}

/* Counts the ids that begin with `prefix`. No id contains the byte 255. */
static size_t count_prefix(const struct gs_index *index, struct gs_slice prefix) {
    uint8_t last[GS_INDEX_KEY_MAX] = {0xff};
    struct gs_order_place place;
    if (prefix.length > 0) {
        memcpy(last, prefix.bytes, prefix.length);
        last[prefix.length] = 0xff;
    }
    const struct gs_table_entry *first = gs_order_from(&index->ids, prefix, &place);
    bool itself = first != NULL && gs_slice_compare(first->key, prefix) == 0;
    return gs_order_count(&index->ids, prefix, gs_slice_make(last, prefix.length + 1)) + (itself ? 1 : 0);
}

/* Chooses the most selective range, and returns its size. */
static size_t choose_source(struct gs_index_scan *scan) {
    const struct gs_index_query *query = &scan->query;
    scan->source = query->range_count;
    size_t fewest = count_prefix(scan->index, query->prefix);
    for (uint32_t i = 0; i < query->range_count; i++) {
        size_t guess = guess_range(scan->index, &query->ranges[i]);
        if (guess < fewest) {
            fewest = guess;
            scan->source = i;
        }
    }
    return fewest;
}

/* Counts the matches without a scan, if a single list determines their number. */
static bool count_at_once(struct gs_index_scan *scan) {
    const struct gs_index_query *query = &scan->query;
    const struct gs_index_range *range = query->ranges;
    if (!query->counts || query->range_count > 1 || (query->range_count == 1 && query->prefix.length > 0)) {
        return false;
    }
    scan->count = query->range_count == 0 ? count_prefix(scan->index, query->prefix)
                                          : gs_order_count(&scan->index->fields[range->place & ~GS_INDEX_ELEMENTS],
                                                           range->from, range->last);
    return true;
}

void gs_index_scan_open(struct gs_index_scan *scan, struct gs_index *index, const struct gs_index_query *query) {
    *scan = (struct gs_index_scan){.index = index, .query = *query};
    scan->found = calloc(query->counts ? 1 : query->limit + 2, sizeof(struct gs_indexed *));
    scan->next = index->scans;
    index->scans = scan;
    scan->steps_left = choose_source(scan);
    scan->phase = count_at_once(scan) ? GS_FIND_DONE : query->counts ? GS_FIND_PICKS : GS_FIND_WALKS;
    if (!query->counts && query->goes_on) {
        remember(scan, query->after_value, query->after_id);
    }
}

bool gs_index_scan_run(struct gs_index_scan *scan, uint32_t steps) {
    steps = scan->restarts < RESTARTS_MAX ? steps : UINT32_MAX;
    while (scan->phase != GS_FIND_DONE && steps > 0) {
        if (scan->phase == GS_FIND_WALKS) {
            walk(scan, &steps);
        } else {
            pick(scan, &steps);
        }
    }
    return scan->phase == GS_FIND_DONE;
}

void gs_index_scan_close(struct gs_index_scan *scan) {
    if (scan->index == NULL) {
        return;
    }
    struct gs_index_scan **at = &scan->index->scans;
    while (*at != scan) {
        at = &(*at)->next;
    }
    *at = scan->next;
    free(scan->found);
    *scan = (struct gs_index_scan){0};
}
