#include "node/core/snapshot/staged.h"

#include "node/core/cold/cold.h"
#include "node/core/digest/digest.h"
#include "node/core/home/loans.h"
#include "node/core/index/stored.h"
#include "node/core/log/checkpoint.h"
#include "node/core/replica.h"
#include "node/core/snapshot/private.h"
#include "node/core/snapshot/staged_state.h"
#include "node/core/state/cells.h"
#include "node/model/internal_types.h"

#include <stdlib.h>
#include <string.h>

struct gs_staged gs_staged_like(const struct gs_staged *like) {
    struct gs_staged staged = {.tree = {.root = NULL}};
    memcpy(staged.tree.key, like->tree.key, sizeof staged.tree.key);
    memcpy(staged.states.secret, like->states.secret, sizeof staged.states.secret);
    return staged;
}

static void free_state(struct gs_staged_state *state) {
    if (state != NULL) {
        gs_buffer_close(&state->kept.state);
        gs_stored_fields_free(state->fields);
        free(state->indexed);
        free(state);
    }
}

void gs_staged_close(struct gs_staged *staged) {
    gs_digest_tree_close(&staged->tree);
    staged->tree.root = NULL;
    struct gs_table_entry *next = gs_table_next(&staged->states, NULL);
    while (next != NULL) {
        struct gs_staged_state *state = (struct gs_staged_state *)next;
        next = gs_table_next(&staged->states, next);
        free_state(state);
    }
    gs_table_close(&staged->states);
}

static void forget(struct gs_staged *staged, struct gs_slice name) {
    struct gs_table_entry *entry = gs_table_find(&staged->states, name);
    if (entry != NULL) {
        gs_table_remove(&staged->states, entry);
        free_state((struct gs_staged_state *)entry);
    }
}

/* Takes `state`. A leaf borrows its name from the state, so it is removed first. */
static void set(struct gs_staged *staged, const gs_digest_path *path, struct gs_staged_state *state,
                const gs_hash *hash) {
    gs_staged_remove(staged, path, state->entry.key);
    gs_table_insert(&staged->states, &state->entry);
    gs_digest_tree_set(&staged->tree, path, state->entry.key, hash);
}

struct gs_slice gs_staged_schema_name(struct gs_slice type, uint8_t *key) {
    return gs_cell_key(gs_slice_make(GS_SCHEMA_TYPE, strlen(GS_SCHEMA_TYPE)), type, key);
}

/* The staged schema may be missing or outdated. The index build then loads the state. */
static void extract_indexed(const struct gs_core *core, const struct gs_aggregate *aggregate,
                            struct gs_staged_state *added) {
    uint8_t key[GS_CELL_KEY_MAX];
    if (gs_slice_is(added->kept.type, GS_SCHEMA_TYPE)) {
        gs_stored_fields_new(aggregate, &added->fields);
        return;
    }
    const struct gs_staged_state *schema = (const struct gs_staged_state *)gs_table_find(
        &core->bootstrap->staged.states, gs_staged_schema_name(added->kept.type, key));
    struct gs_slice *values = &added->kept.marks.indexed;
    if (schema != NULL && schema->fields != NULL) {
        gs_stored_values_extract(core, schema->fields, aggregate, &added->indexed, &values->length);
    }
    values->bytes = added->indexed;
}

static int summarize(const struct gs_core *core, const struct gs_keep_state *state, struct gs_staged_state *added) {
    struct gs_keep_marks *marks = &added->kept.marks;
    struct gs_aggregate *aggregate = NULL;
    int error = gs_aggregate_decode(state->state.bytes, state->state.length, NULL, &aggregate);
    struct gs_cell *cell = error == 0 ? gs_cell_new(state->type, state->id, aggregate) : NULL;
    if (cell == NULL) {
        return GS_EFORMAT;
    }
    cell->updated = state->updated;
    gs_cold_mark_unattached(core, cell, marks);
    marks->known = marks->known && !gs_loan_is_recorded(cell); /* only the state shows a loan */
    if (marks->exists) {
        extract_indexed(core, cell->aggregate, added);
    }
    gs_cell_free(cell);
    return 0;
}

static void compute_checksum(struct gs_slice state, uint8_t ret_checksum[16]) {
    gs_hash16("gs-staged-v1", state.bytes, state.length, NULL, 0, ret_checksum);
}

int gs_staged_add(const struct gs_core *core, struct gs_staged *staged, const gs_digest_path *path,
                  const struct gs_keep_state *state) {
    struct gs_staged_state *added = calloc(1, sizeof *added + state->type.length + 1 + state->id.length);
    added->entry.key = gs_cell_key(state->type, state->id, added->name);
    added->kept = (struct gs_keep_state){.type = gs_slice_make(added->name, state->type.length),
                                         .id = gs_slice_make(added->name + state->type.length + 1, state->id.length),
                                         .version = state->version,
                                         .updated = state->updated};
    compute_checksum(gs_slice_make(state->state.bytes, state->state.length), added->checksum);
    int error = summarize(core, state, added);
    if (error != 0) {
        free_state(added);
        return error;
    }
    if (!gs_cold_may_begin(core, &added->kept)) {
        gs_buffer_append(&added->kept.state, state->state.bytes, state->state.length);
    }
    set(staged, path, added, &added->kept.marks.leaf);
    return 0;
}

bool gs_staged_has(const struct gs_staged *staged, struct gs_slice name, uint64_t version, gs_hlc updated,
                   struct gs_slice state) {
    const struct gs_staged_state *found = (const struct gs_staged_state *)gs_table_find(&staged->states, name);
    uint8_t checksum[sizeof found->checksum];
    compute_checksum(state, checksum);
    return found != NULL && found->kept.version == version && found->kept.updated == updated &&
           memcmp(found->checksum, checksum, sizeof checksum) == 0;
}

void gs_staged_mark(const struct gs_staged *staged, struct gs_keep_state *state) {
    uint8_t key[GS_CELL_KEY_MAX];
    if (!gs_id_valid(state->type) || !gs_id_valid(state->id)) {
        return;
    }
    const struct gs_staged_state *found =
        (const struct gs_staged_state *)gs_table_find(&staged->states, gs_cell_key(state->type, state->id, key));
    if (found != NULL && found->kept.version == state->version && found->kept.updated == state->updated) {
        state->marks = found->kept.marks;
    }
}

void gs_staged_remove(struct gs_staged *staged, const gs_digest_path *path, struct gs_slice name) {
    gs_digest_tree_remove(&staged->tree, path);
    forget(staged, name);
}

struct merging {
    struct gs_staged *to, *from;
};

static int move_one(void *context, const struct gs_digest_leaf *leaf) {
    const struct merging *merging = context;
    struct gs_table_entry *entry = gs_table_find(&merging->from->states, leaf->name);
    if (entry == NULL) {
        return GS_EINVAL; /* cannot be */
    }
    gs_table_remove(&merging->from->states, entry);
    set(merging->to, &leaf->path, (struct gs_staged_state *)entry, &leaf->hash);
    return 0;
}

int gs_staged_merge(struct gs_staged *staged, struct gs_staged *from) {
    const struct gs_digest_prefix all = {.depth = 0};
    struct merging merging = {.to = staged, .from = from};
    int error = gs_digest_tree_visit(&from->tree, &all, move_one, &merging);
    gs_staged_close(from);
    return error;
}

static int restore_some(struct gs_core *core, const struct gs_staged *staged, uint64_t position, bool with_bytes) {
    int error = 0;
    for (const struct gs_table_entry *entry = gs_table_next(&staged->states, NULL); error == 0 && entry != NULL;
         entry = gs_table_next(&staged->states, entry)) {
        struct gs_keep_state state = ((const struct gs_staged_state *)entry)->kept;
        state.position = position;
        error = (state.state.length > 0) == with_bytes ? gs_checkpoint_read_states(core, &state, 1) : 0;
    }
    return error;
}

/* The store may not have the states yet. The evicted ones therefore come last, when nothing can try to load them. */
int gs_staged_restore(struct gs_core *core, const struct gs_staged *staged, uint64_t position) {
    const int error = core->cells.table.count > 0 ? GS_EINVAL : restore_some(core, staged, position, true);
    return error != 0 ? error : restore_some(core, staged, position, false);
}
