#include "node/core/index/private.h"
#include "node/core/index/version.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/volatile/volatile.h"

#include <string.h>

static const struct gs_aggregate *state_in_memory(const struct gs_index_version *version,
                                                  const struct gs_table_entry *entry) {
    return version->is_volatile ? ((const struct gs_volatile_cell *)entry)->aggregate
                                : ((const struct gs_cell *)entry)->aggregate;
}

/* Indexing an aggregate again must change nothing. Unless the index is still being built, it must have exactly these
 * aggregates. */
static bool is_current(struct gs_core *core, const struct gs_type_index *all, struct gs_index_version *version) {
    const struct gs_order *listed = version->is_volatile ? gs_volatile_listed(core) : &core->cells.listed;
    struct gs_slice type = all->entry.key;
    struct gs_order_place place;
    size_t found = 0;
    const struct gs_table_entry *entry = gs_order_after(listed, type, &place);
    for (; entry != NULL && entry->key.length > type.length && memcmp(entry->key.bytes, type.bytes, type.length) == 0;
         entry = gs_order_next(listed, &place)) {
        struct gs_slice id = gs_slice_make(entry->key.bytes + type.length + 1, entry->key.length - type.length - 1);
        const struct gs_aggregate *state = state_in_memory(version, entry);
        bool changed = false;
        if (entry->key.bytes[type.length] != '/') {
            continue;
        }
        bool there = gs_index_get(&version->index, id) != NULL;
        found += there ? 1 : 0;
        if (there && state != NULL) {
            gs_index_version_put(core->indexes, version, id, state, &changed);
            if (changed) {
                return false;
            }
        }
        bool unreadable = !version->is_volatile && ((const struct gs_cell *)entry)->unreadable;
        if (!there && version == all->ready && !unreadable) {
            return false;
        }
    }
    return found == version->index.ids.count;
}

bool gs_indexes_are_current(const struct gs_core *core) {
    struct gs_core *ours = (struct gs_core *)(uintptr_t)core; /* only its scratch space is modified */
    for (struct gs_table_entry *it = gs_table_next(&core->indexes->types, NULL); it != NULL;
         it = gs_table_next(&core->indexes->types, it)) {
        const struct gs_type_index *all = (const struct gs_type_index *)it;
        if ((all->ready != NULL && !is_current(ours, all, all->ready)) ||
            (all->next != NULL && !is_current(ours, all, all->next))) {
            return false;
        }
    }
    return true;
}
