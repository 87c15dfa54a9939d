#include "node/core/index/external.h"

#include "node/core/index/private.h"
#include "node/core/replica.h"
#include "node/core/rules/rules.h"
#include "node/core/state/cells.h"

void gs_external_observe(struct gs_core *core, void (*changed)(void *context, struct gs_slice name), void *context) {
    core->indexes->observer = changed;
    core->indexes->observer_context = context;
}

void gs_external_notify(const struct gs_core *core, struct gs_slice name) {
    if (core->indexes->observer != NULL) {
        core->indexes->observer(core->indexes->observer_context, name);
    }
}

static uint64_t mix(uint64_t hash, uint64_t number) {
    hash = (hash ^ number) * UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ (hash >> 32);
}

static uint64_t mix_rename(uint64_t hash, const struct gs_rename *rename) {
    for (uint32_t i = 0; i < rename->count; i++) {
        hash = mix(mix(hash, i), rename->names[i].length);
        for (size_t at = 0; at < rename->names[i].length; at++) {
            hash = mix(hash, rename->names[i].bytes[at]);
        }
    }
    return hash;
}

uint64_t gs_external_stamp(const struct gs_core *core, struct gs_slice name) {
    const struct gs_cell *cell = (const struct gs_cell *)gs_table_find(&core->cells.table, name);
    const struct gs_rules *rules = cell != NULL ? gs_rules_find(core, gs_cell_type(cell)) : NULL;
    if (cell == NULL || !cell->listed || (rules != NULL && rules->volatile_ttl_ms > 0)) {
        return 0;
    }
    uint64_t hash = mix(mix(0, cell->version), cell->updated);
    for (uint32_t i = 0; rules != NULL && i < rules->schema.rename_count; i++) {
        hash = mix_rename(hash, &rules->schema.renames[i]);
    }
    return hash | 1;
}

struct gs_slice gs_external_next(const struct gs_core *core, struct gs_slice after) {
    struct gs_order_place place;
    const struct gs_table_entry *entry = gs_order_after(&core->cells.listed, after, &place);
    return entry != NULL ? entry->key : (struct gs_slice){0};
}
