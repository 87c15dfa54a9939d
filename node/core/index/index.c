#include "node/core/index/index.h"

#include "node/core/index/edit.h"
#include "node/core/index/find.h"

#include <stdlib.h>
#include <string.h>

enum { OVERHEAD = 24 /* the bytes that an allocation and its list slot add */ };

/* `entry.hash` of an aggregate has a bit for each field of which it may have elements, and this one while its items of
 * elements are in no order. Its other items are always sorted, and come first. */
static const uint64_t unsorted = UINT64_C(1) << GS_INDEX_FIELDS_MAX;

static uint64_t element_bit(uint64_t place) {
    return (place & GS_INDEX_ELEMENTS) != 0 ? UINT64_C(1) << (place & ~GS_INDEX_ELEMENTS) : 0;
}

/* Behind its key, the item of an element has the address of the entry before it, so that it can be unlinked alone. */
static size_t item_size(uint64_t place, size_t key_length) {
    return sizeof(struct gs_index_item) + key_length + (element_bit(place) != 0 ? sizeof(void *) : 0);
}

static void link_behind(struct gs_table_entry *before, struct gs_table_entry *entry) {
    const void *address = before;
    before->next = entry;
    if (entry != NULL && element_bit(entry->hash) != 0) {
        memcpy(((struct gs_index_item *)entry)->bytes + entry->key.length, (const void *)&address, sizeof address);
    }
}

static struct gs_table_entry *entry_before(const struct gs_index_item *element) {
    void *address = NULL;
    memcpy((void *)&address, element->bytes + element->entry.key.length, sizeof address);
    return address;
}

static struct gs_index_item *next_item(const struct gs_table_entry *entry) {
    return (struct gs_index_item *)entry->next;
}

static struct gs_order *list_of(struct gs_index *index, uint64_t place) {
    return &index->fields[place & ~GS_INDEX_ELEMENTS];
}

struct gs_indexed *gs_index_get(const struct gs_index *index, struct gs_slice id) {
    struct gs_order_place place;
    struct gs_table_entry *entry = gs_order_until(&index->ids, id, &place);
    return entry != NULL && gs_slice_compare(entry->key, id) == 0 ? (struct gs_indexed *)entry : NULL;
}

static struct gs_indexed *add_aggregate(struct gs_index *index, struct gs_slice id) {
    struct gs_indexed *indexed = calloc(1, sizeof *indexed + id.length);
    memcpy(indexed->id, id.bytes, id.length);
    indexed->entry.key = gs_slice_make(indexed->id, id.length);
    gs_order_insert(&index->ids, &indexed->entry);
    index->bytes += sizeof *indexed + id.length + OVERHEAD;
    return indexed;
}

/* Inserts an item after `before`. */
static void add_item(struct gs_index *index, struct gs_indexed *indexed, struct gs_table_entry *before,
                     const struct gs_index_value *value) {
    struct gs_slice id = indexed->entry.key;
    size_t length = value->key.length + id.length;
    struct gs_index_item *item = malloc(item_size(value->place, length));
    memcpy(item->bytes, value->key.bytes, value->key.length);
    memcpy(item->bytes + value->key.length, id.bytes, id.length);
    item->of = indexed;
    item->entry = (struct gs_table_entry){.hash = value->place, .key = gs_slice_make(item->bytes, length)};
    gs_order_insert(list_of(index, value->place), &item->entry);
    link_behind(&item->entry, before->next);
    link_behind(before, &item->entry);
    indexed->entry.hash |= element_bit(value->place);
    index->bytes += item_size(value->place, length) + OVERHEAD;
}

static void drop_item(struct gs_index *index, struct gs_table_entry *before) {
    struct gs_index_item *item = next_item(before);
    gs_order_remove(list_of(index, item->entry.hash), item->entry.key);
    link_behind(before, item->entry.next);
    index->bytes -= item_size(item->entry.hash, item->entry.key.length) + OVERHEAD;
    free(item);
}

static int compare(const struct gs_index_item *item, const struct gs_index_value *value) {
    return item->entry.hash != value->place ? (item->entry.hash < value->place ? -1 : 1)
                                            : gs_slice_compare(gs_index_item_value(item), value->key);
}

static bool has_exactly(const struct gs_indexed *indexed, const struct gs_index_value *values, uint32_t count) {
    const struct gs_index_item *item = next_item(&indexed->entry);
    uint32_t i = 0;
    while (i < count && item != NULL && compare(item, &values[i]) == 0) {
        while (++i < count && compare(item, &values[i]) == 0) {
        }
        item = next_item(&item->entry);
    }
    return i == count && item == NULL;
}

/* Merges the existing items with the new values. Both are sorted. */
static void change(struct gs_index *index, struct gs_indexed *indexed, const struct gs_index_value *values,
                   uint32_t count) {
    struct gs_table_entry *at = &indexed->entry;
    for (uint32_t i = 0; i < count; i++) {
        while (next_item(at) != NULL && compare(next_item(at), &values[i]) < 0) {
            drop_item(index, at);
        }
        if (next_item(at) == NULL || compare(next_item(at), &values[i]) > 0) {
            bool again = i > 0 && at != &indexed->entry && compare((struct gs_index_item *)at, &values[i]) == 0;
            if (!again) {
                add_item(index, indexed, at, &values[i]);
            }
            at = again ? at : at->next;
        } else {
            at = at->next;
        }
    }
    while (next_item(at) != NULL) {
        drop_item(index, at);
    }
}

static int compare_items(const void *a, const void *b) {
    const struct gs_index_item *other = *(const struct gs_index_item *const *)b;
    return compare(*(const struct gs_index_item *const *)a,
                   &(struct gs_index_value){.place = other->entry.hash, .key = gs_index_item_value(other)});
}

static void sort_items(struct gs_indexed *indexed) {
    size_t count = 0;
    for (const struct gs_table_entry *it = indexed->entry.next; it != NULL; it = it->next) {
        count++;
    }
    struct gs_index_item **items = (struct gs_index_item **)calloc(count + 1, sizeof(struct gs_index_item *));
    for (size_t i = 0; i < count; i++) {
        items[i] = next_item(i > 0 ? &items[i - 1]->entry : &indexed->entry);
    }
    qsort((void *)items, count, sizeof(struct gs_index_item *), compare_items);
    for (size_t i = 0; i <= count; i++) {
        link_behind(i > 0 ? &items[i - 1]->entry : &indexed->entry, i < count ? &items[i]->entry : NULL);
    }
    free((void *)items);
    indexed->entry.hash &= ~unsorted;
}

void gs_index_put(struct gs_index *index, struct gs_slice id, const struct gs_index_value *values, uint32_t count,
                  bool *ret_changed) {
    struct gs_indexed *indexed = gs_index_get(index, id);
    if (indexed != NULL && (indexed->entry.hash & unsorted) != 0) {
        sort_items(indexed);
    }
    *ret_changed = indexed == NULL || !has_exactly(indexed, values, count);
    if (!*ret_changed) {
        return;
    }
    if (indexed != NULL) {
        gs_index_scans_remove(index, indexed);
    } else {
        indexed = add_aggregate(index, id);
    }
    change(index, indexed, values, count);
    indexed->entry.hash = 0;
    for (uint32_t i = 0; i < count; i++) {
        indexed->entry.hash |= element_bit(values[i].place);
    }
    gs_index_scans_add(index, indexed);
}

bool gs_indexed_may_have_elements(const struct gs_indexed *indexed, uint32_t field) {
    return (indexed->entry.hash & element_bit(field | GS_INDEX_ELEMENTS)) != 0;
}

/* The last entry of the aggregate that comes before all items of the place. */
static struct gs_table_entry *find_before(struct gs_indexed *indexed, uint64_t place) {
    struct gs_table_entry *at = &indexed->entry;
    while (at->next != NULL && at->next->hash < place) {
        at = at->next;
    }
    return at;
}

void gs_index_set_value(struct gs_index *index, struct gs_indexed *indexed, const struct gs_index_value *value,
                        bool *changed) {
    struct gs_table_entry *before = find_before(indexed, value->place);
    bool has_one = before->next != NULL && before->next->hash == value->place;
    if (has_one && compare(next_item(before), value) == 0) {
        return;
    }
    *changed = true;
    gs_index_scans_remove(index, indexed);
    add_item(index, indexed, before, value);
    if (has_one) {
        drop_item(index, before->next);
    }
    gs_index_scans_add(index, indexed);
}

void gs_index_set_element(struct gs_index *index, struct gs_indexed *indexed, const struct gs_index_value *element,
                          bool is_member, bool *changed) {
    uint8_t bytes[GS_INDEX_KEY_MAX];
    struct gs_order_place place;
    memcpy(bytes, element->key.bytes, element->key.length);
    memcpy(bytes + element->key.length, indexed->id, indexed->entry.key.length);
    struct gs_slice key = gs_slice_make(bytes, element->key.length + indexed->entry.key.length);
    const struct gs_table_entry *entry = gs_order_until(list_of(index, element->place), key, &place);
    bool was_member = entry != NULL && gs_slice_compare(entry->key, key) == 0;
    if (was_member == is_member) {
        return;
    }
    *changed = true;
    gs_index_scans_remove(index, indexed);
    if (was_member) {
        drop_item(index, entry_before((const struct gs_index_item *)entry));
    } else {
        add_item(index, indexed, find_before(indexed, GS_INDEX_ELEMENTS), element);
        indexed->entry.hash |= unsorted;
    }
    gs_index_scans_add(index, indexed);
}

static void take_out(struct gs_index *index, struct gs_indexed *indexed) {
    while (next_item(&indexed->entry) != NULL) {
        drop_item(index, &indexed->entry);
    }
    gs_order_remove(&index->ids, indexed->entry.key);
    index->bytes -= sizeof *indexed + indexed->entry.key.length + OVERHEAD;
    free(indexed);
}

bool gs_index_remove(struct gs_index *index, struct gs_slice id) {
    struct gs_indexed *indexed = gs_index_get(index, id);
    if (indexed != NULL) {
        gs_index_scans_remove(index, indexed);
        take_out(index, indexed);
    }
    return indexed != NULL;
}

bool gs_index_clear(struct gs_index *index, uint32_t aggregates) {
    struct gs_order_place place;
    for (int i = 0; i < GS_INDEX_FIELDS_MAX; i++) { /* the items are freed by their aggregates */
        gs_order_close(&index->fields[i]);
    }
    while (aggregates-- > 0 && index->ids.count > 0) {
        struct gs_indexed *last = (struct gs_indexed *)gs_order_until(&index->ids, gs_slice_make("\xff", 1), &place);
        for (struct gs_index_item *item = next_item(&last->entry); item != NULL;) {
            struct gs_index_item *next = next_item(&item->entry);
            free(item);
            item = next;
        }
        gs_order_remove(&index->ids, last->entry.key);
        free(last);
    }
    return index->ids.count > 0;
}
