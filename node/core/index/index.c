#include "node/core/index/index.h"

#include "node/core/index/find.h"

#include <globalstate/error.h>

#include <stdlib.h>
#include <string.h>

enum { OVERHEAD = 24 /* of an allocation, and of its place in a list */ };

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
    if (indexed == NULL) {
        return NULL;
    }
    memcpy(indexed->id, id.bytes, id.length);
    indexed->entry.key = gs_slice_make(indexed->id, id.length);
    if (gs_order_insert(&index->ids, &indexed->entry) != 0) {
        free(indexed);
        return NULL;
    }
    index->bytes += sizeof *indexed + id.length + OVERHEAD;
    return indexed;
}

/* Behind `before`. */
static int add_item(struct gs_index *index, struct gs_indexed *indexed, struct gs_table_entry *before,
                    const struct gs_index_value *value) {
    struct gs_slice id = indexed->entry.key;
    size_t length = value->key.length + id.length;
    struct gs_index_item *item = malloc(sizeof *item + length);
    if (item == NULL) {
        return GS_ENOMEM;
    }
    memcpy(item->bytes, value->key.bytes, value->key.length);
    memcpy(item->bytes + value->key.length, id.bytes, id.length);
    item->of = indexed;
    item->entry =
        (struct gs_table_entry){.next = before->next, .hash = value->place, .key = gs_slice_make(item->bytes, length)};
    if (gs_order_insert(list_of(index, value->place), &item->entry) != 0) {
        free(item);
        return GS_ENOMEM;
    }
    before->next = &item->entry;
    index->bytes += sizeof *item + length + OVERHEAD;
    return 0;
}

static void drop_item(struct gs_index *index, struct gs_table_entry *before) {
    struct gs_index_item *item = next_item(before);
    gs_order_remove(list_of(index, item->entry.hash), item->entry.key);
    before->next = item->entry.next;
    index->bytes -= sizeof *item + item->entry.key.length + OVERHEAD;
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

/* Both are sorted: what is there and what is to be are walked side by side. */
static int change(struct gs_index *index, struct gs_indexed *indexed, const struct gs_index_value *values,
                  uint32_t count) {
    struct gs_table_entry *at = &indexed->entry;
    int error = 0;
    for (uint32_t i = 0; i < count && error == 0; i++) {
        while (next_item(at) != NULL && compare(next_item(at), &values[i]) < 0) {
            drop_item(index, at);
        }
        if (next_item(at) == NULL || compare(next_item(at), &values[i]) > 0) {
            bool again = i > 0 && at != &indexed->entry && compare((struct gs_index_item *)at, &values[i]) == 0;
            error = again ? 0 : add_item(index, indexed, at, &values[i]);
            at = again || error != 0 ? at : at->next;
        } else {
            at = at->next;
        }
    }
    while (error == 0 && next_item(at) != NULL) {
        drop_item(index, at);
    }
    return error;
}

int gs_index_put(struct gs_index *index, struct gs_slice id, const struct gs_index_value *values, uint32_t count,
                 bool *ret_changed) {
    struct gs_indexed *indexed = gs_index_get(index, id);
    *ret_changed = indexed == NULL || !has_exactly(indexed, values, count);
    if (!*ret_changed) {
        return 0;
    }
    if (indexed != NULL) {
        gs_findings_forget(index, indexed);
    } else {
        indexed = add_aggregate(index, id);
    }
    int error = indexed != NULL ? change(index, indexed, values, count) : GS_ENOMEM;
    if (error == 0) {
        gs_findings_notice(index, indexed);
    }
    return error;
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
        gs_findings_forget(index, indexed);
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
