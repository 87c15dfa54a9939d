#include "node/core/index/find.h"

#include "node/core/index/key.h"

#include <globalstate/error.h>

#include <stdlib.h>
#include <string.h>

enum { RESTARTS_MAX = 3 /* then the rest is found at once, however long it takes */ };

/* Where an aggregate stands in the order that was asked for. */
struct standing {
    struct gs_slice value; /* empty in the order of ids */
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

/* The aggregate's item in the range, or NULL. Of elements there may be many: it is looked for in the list of all. */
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

static bool fits(const struct gs_finding *finding, const struct gs_indexed *indexed) {
    const struct gs_index_question *question = &finding->question;
    bool all = begins_with(indexed->entry.key, question->prefix);
    for (uint32_t i = 0; all && i < question->range_count; i++) {
        all = item_in(finding->index, &question->ranges[i], indexed) != NULL;
    }
    return all;
}

static struct standing stand(const struct gs_index_question *question, const struct gs_indexed *indexed) {
    struct standing standing = {.id = indexed->entry.key};
    if (question->by_field) {
        standing.value = gs_index_item_value(gs_indexed_item(indexed, question->field));
    }
    return standing;
}

static int compare(const struct gs_index_question *question, const struct standing *a, const struct standing *b) {
    if (is_none(a->value) != is_none(b->value)) {
        return is_none(a->value) ? 1 : -1;
    }
    int values = gs_slice_compare(a->value, b->value);
    if (values != 0) {
        return question->descending ? -values : values;
    }
    return gs_slice_compare(a->id, b->id);
}

static bool is_behind_cursor(const struct gs_index_question *question, const struct standing *standing) {
    const struct standing after = {question->after_value, question->after_id};
    return !question->goes_on || compare(question, standing, &after) > 0;
}

/* Among those found, in their place; one that there is no room for is dropped. */
static void put_in(struct gs_finding *finding, struct gs_indexed *indexed, const struct standing *standing) {
    uint32_t low = 0;
    uint32_t high = finding->found_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        const struct standing other = stand(&finding->question, finding->found[middle]);
        if (compare(&finding->question, &other, standing) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    if (finding->found_count > finding->question.limit) {
        finding->has_dropped = true;
        finding->found_count--;
    }
    if (low <= finding->found_count) {
        memmove(&finding->found[low + 1], &finding->found[low],
                (finding->found_count - low) * sizeof finding->found[0]);
        finding->found[low] = indexed;
        finding->found_count++;
    } else {
        finding->found_count++; /* it would be behind the last one, which stays */
    }
}

static void remember(struct gs_finding *finding, struct gs_slice value, struct gs_slice id) {
    if (value.length > 0) {
        memcpy(finding->at, value.bytes, value.length);
    }
    memcpy(finding->at + value.length, id.bytes, id.length);
    finding->at_value = value.length;
    finding->at_length = value.length + id.length;
    finding->has_begun = true;
}

/* --- the order is walked --- */

struct walk {
    const struct gs_order *list;
    struct gs_order_place place;
    struct gs_slice from, last; /* keys */
};

static struct walk make_walk(const struct gs_finding *finding) {
    const struct gs_index_question *question = &finding->question;
    struct walk walk = {.list = &finding->index->ids, .from = question->prefix};
    if (question->by_field) {
        walk = (struct walk){.list = &finding->index->fields[question->field], .last = places_end};
    }
    for (uint32_t i = 0; question->by_field && i < question->range_count; i++) {
        const struct gs_index_range *range = &question->ranges[i];
        if (range->place == question->field) {
            walk.from = gs_slice_compare(range->from, walk.from) > 0 ? range->from : walk.from;
            walk.last = gs_slice_compare(range->last, walk.last) < 0 ? range->last : walk.last;
        }
    }
    return walk;
}

static struct gs_slice value_of(const struct gs_table_entry *entry) {
    return gs_index_item_value((const struct gs_index_item *)entry);
}

/* The first of those that have the greatest value up to `top`; then those that have none. */
static const struct gs_table_entry *begin_below(struct walk *walk, struct gs_slice top) {
    const struct gs_table_entry *greatest = gs_order_until(walk->list, top, &walk->place);
    if (greatest == NULL || gs_slice_compare(greatest->key, walk->from) < 0) {
        return gs_order_from(walk->list, none, &walk->place);
    }
    struct gs_slice value = value_of(greatest);
    return gs_order_from(walk->list, gs_slice_compare(value, walk->from) > 0 ? value : walk->from, &walk->place);
}

static const struct gs_table_entry *walk_on(const struct gs_finding *finding, struct walk *walk,
                                            const struct gs_table_entry *entry) {
    const struct gs_table_entry *next = gs_order_next(walk->list, &walk->place);
    if (!finding->question.by_field || !finding->question.descending || is_none(entry->key)) {
        return next;
    }
    struct gs_slice value = value_of(entry);
    return next != NULL && gs_slice_compare(value_of(next), value) == 0 ? next : begin_below(walk, value);
}

static const struct gs_table_entry *walk_from(const struct gs_finding *finding, struct walk *walk) {
    const struct gs_index_question *question = &finding->question;
    struct gs_slice at = gs_slice_make(finding->at, finding->at_length);
    struct gs_slice value = gs_slice_make(finding->at, finding->at_value);
    bool down = question->by_field && question->descending;
    if (!finding->has_begun && down) {
        return begin_below(walk, gs_slice_compare(walk->last, values_end) < 0 ? walk->last : values_end);
    }
    if (!finding->has_begun || (!down && gs_slice_compare(at, walk->from) < 0)) {
        return gs_order_from(walk->list, walk->from, &walk->place);
    }
    const struct gs_table_entry *next = gs_order_after(walk->list, at, &walk->place);
    bool same = next != NULL && down && gs_slice_compare(value_of(next), value) == 0;
    return !down || same || is_none(value) ? next : begin_below(walk, value);
}

static bool is_end(const struct gs_finding *finding, const struct walk *walk, const struct gs_table_entry *entry) {
    if (!finding->question.by_field) {
        return !begins_with(entry->key, walk->from);
    }
    return finding->question.descending ? gs_slice_compare(entry->key, places_end) > 0 ||
                                              (is_none(entry->key) && gs_slice_compare(walk->last, none) < 0)
                                        : gs_slice_compare(entry->key, walk->last) > 0;
}

static void walk(struct gs_finding *finding, uint32_t *steps) {
    const bool by_field = finding->question.by_field;
    struct walk walk = make_walk(finding);
    const struct gs_table_entry *last = NULL;
    const struct gs_table_entry *entry =
        finding->found_count > finding->question.limit ? NULL : walk_from(finding, &walk);
    for (; entry != NULL && !is_end(finding, &walk, entry); entry = walk_on(finding, &walk, entry)) {
        struct gs_indexed *indexed = by_field ? ((const struct gs_index_item *)entry)->of : (struct gs_indexed *)entry;
        if (finding->steps_left == 0) {
            finding->phase = GS_FIND_PICKS;
            finding->has_begun = false;
            finding->found_count = 0;
            return;
        }
        if (*steps == 0) {
            if (last != NULL) {
                remember(finding, by_field ? value_of(last) : (struct gs_slice){0},
                         by_field ? ((const struct gs_index_item *)last)->of->entry.key : last->key);
            }
            return;
        }
        --*steps;
        finding->steps_left--;
        last = entry;
        if (fits(finding, indexed)) {
            finding->found[finding->found_count++] = indexed;
        }
        if (finding->found_count > finding->question.limit) {
            break;
        }
    }
    finding->phase = GS_FIND_DONE;
}

/* --- everything in one range is looked at --- */

static const struct gs_order *source_list(const struct gs_finding *finding, struct gs_slice *ret_from) {
    const struct gs_index_question *question = &finding->question;
    if (finding->source == question->range_count) {
        *ret_from = question->prefix;
        return &finding->index->ids;
    }
    const struct gs_index_range *range = &question->ranges[finding->source];
    *ret_from = range->from;
    return &finding->index->fields[range->place & ~GS_INDEX_ELEMENTS];
}

static bool is_in_source(const struct gs_finding *finding, struct gs_slice key) {
    const struct gs_index_question *question = &finding->question;
    return finding->source == question->range_count
               ? begins_with(key, question->prefix)
               : gs_slice_compare(key, question->ranges[finding->source].last) <= 0;
}

static void consider(struct gs_finding *finding, struct gs_indexed *indexed) {
    if (!fits(finding, indexed)) {
        return;
    }
    finding->count++;
    if (!finding->question.counts) {
        const struct standing standing = stand(&finding->question, indexed);
        if (is_behind_cursor(&finding->question, &standing)) {
            put_in(finding, indexed, &standing);
        }
    }
}

static void pick(struct gs_finding *finding, uint32_t *steps) {
    const bool of_ids = finding->source == finding->question.range_count;
    struct gs_order_place place;
    struct gs_slice from = {0};
    const struct gs_order *list = source_list(finding, &from);
    const struct gs_table_entry *last = NULL;
    const struct gs_table_entry *entry =
        finding->has_begun ? gs_order_after(list, gs_slice_make(finding->at, finding->at_length), &place)
                           : gs_order_from(list, from, &place);
    for (; entry != NULL && is_in_source(finding, entry->key); entry = gs_order_next(list, &place)) {
        if (*steps == 0) {
            if (last != NULL) {
                remember(finding, (struct gs_slice){0}, last->key);
            }
            return;
        }
        --*steps;
        last = entry;
        consider(finding, of_ids ? (struct gs_indexed *)entry : ((const struct gs_index_item *)entry)->of);
    }
    finding->phase = GS_FIND_DONE;
}

/* --- the index changes meanwhile --- */

static bool was_looked_at(const struct gs_finding *finding, const struct gs_indexed *indexed) {
    const struct gs_index_question *question = &finding->question;
    struct gs_slice at = gs_slice_make(finding->at, finding->at_length);
    if (!finding->has_begun) {
        return false;
    }
    if (finding->phase == GS_FIND_WALKS) {
        const struct standing passed = {
            gs_slice_make(finding->at, finding->at_value),
            gs_slice_make(finding->at + finding->at_value, finding->at_length - finding->at_value)};
        const struct standing standing = stand(question, indexed);
        return compare(question, &standing, &passed) <= 0 && is_behind_cursor(question, &standing);
    }
    struct gs_slice key = finding->source == question->range_count
                              ? indexed->entry.key
                              : item_in(finding->index, &question->ranges[finding->source], indexed)->entry.key;
    return gs_slice_compare(key, at) <= 0;
}

void gs_findings_forget(struct gs_index *index, const struct gs_indexed *indexed) {
    for (struct gs_finding *it = index->findings; it != NULL; it = it->next) {
        if (!fits(it, indexed) || !was_looked_at(it, indexed)) {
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
        if (it->has_dropped && it->found_count <= it->question.limit) { /* one that was dropped is missing now */
            it->has_dropped = it->has_begun = false;
            it->found_count = 0;
            it->count = 0;
            it->restarts++;
            if (it->phase == GS_FIND_WALKS && it->question.goes_on) {
                remember(it, it->question.after_value, it->question.after_id);
            }
        }
    }
}

void gs_findings_notice(struct gs_index *index, struct gs_indexed *indexed) {
    for (struct gs_finding *it = index->findings; it != NULL; it = it->next) {
        if (fits(it, indexed) && was_looked_at(it, indexed)) {
            consider(it, indexed);
        }
    }
}

/* --- its life --- */

static size_t guess_range(const struct gs_index *index, const struct gs_index_range *range) {
    return gs_order_guess(&index->fields[range->place & ~GS_INDEX_ELEMENTS], range->from, range->last);
}

/* Ids that begin with `prefix`; no id has a byte of 255. */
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

/* What holds the fewest, and how many. */
static size_t choose_source(struct gs_finding *finding) {
    const struct gs_index_question *question = &finding->question;
    finding->source = question->range_count;
    size_t fewest = count_prefix(finding->index, question->prefix);
    for (uint32_t i = 0; i < question->range_count; i++) {
        size_t guess = guess_range(finding->index, &question->ranges[i]);
        if (guess < fewest) {
            fewest = guess;
            finding->source = i;
        }
    }
    return fewest;
}

/* The number of what one list alone can tell. */
static bool count_at_once(struct gs_finding *finding) {
    const struct gs_index_question *question = &finding->question;
    const struct gs_index_range *range = question->ranges;
    if (!question->counts || question->range_count > 1 || (question->range_count == 1 && question->prefix.length > 0)) {
        return false;
    }
    finding->count =
        question->range_count == 0
            ? count_prefix(finding->index, question->prefix)
            : gs_order_count(&finding->index->fields[range->place & ~GS_INDEX_ELEMENTS], range->from, range->last);
    return true;
}

int gs_finding_open(struct gs_finding *finding, struct gs_index *index, const struct gs_index_question *question) {
    *finding = (struct gs_finding){.index = index, .question = *question};
    finding->found = calloc(question->counts ? 1 : question->limit + 2, sizeof(struct gs_indexed *));
    if (finding->found == NULL) {
        return GS_ENOMEM;
    }
    finding->next = index->findings;
    index->findings = finding;
    finding->steps_left = choose_source(finding);
    finding->phase = count_at_once(finding) ? GS_FIND_DONE : question->counts ? GS_FIND_PICKS : GS_FIND_WALKS;
    if (!question->counts && question->goes_on) {
        remember(finding, question->after_value, question->after_id);
    }
    return 0;
}

bool gs_finding_run(struct gs_finding *finding, uint32_t steps) {
    steps = finding->restarts < RESTARTS_MAX ? steps : UINT32_MAX;
    while (finding->phase != GS_FIND_DONE && steps > 0) {
        if (finding->phase == GS_FIND_WALKS) {
            walk(finding, &steps);
        } else {
            pick(finding, &steps);
        }
    }
    return finding->phase == GS_FIND_DONE;
}

void gs_finding_close(struct gs_finding *finding) {
    if (finding->index == NULL) {
        return;
    }
    struct gs_finding **at = &finding->index->findings;
    while (*at != finding) {
        at = &(*at)->next;
    }
    *at = finding->next;
    free(finding->found);
    *finding = (struct gs_finding){0};
}
