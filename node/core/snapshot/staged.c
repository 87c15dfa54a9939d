#include "node/core/snapshot/staged.h"

#include "node/base/table.h"
#include "node/core/digest/digest.h"
#include "node/core/digest/digest_tree.h"
#include "node/core/log/keeping.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/expiry.h"
#include "node/core/write/spend.h"

#include <stdlib.h>
#include <string.h>

struct gs_staged gs_staged_like(const struct gs_staged *like) {
    struct gs_staged staged = {.tree = {.root = NULL}};
    memcpy(staged.tree.key, like->tree.key, sizeof staged.tree.key);
    memcpy(staged.cells.secret, like->cells.secret, sizeof staged.cells.secret);
    return staged;
}

void gs_staged_close(struct gs_staged *staged) {
    gs_digest_tree_close(&staged->tree);
    staged->tree.root = NULL;
    gs_cells_free(&staged->cells);
}

static void forget(struct gs_staged *staged, struct gs_slice name) {
    struct gs_table_entry *entry = gs_table_find(&staged->cells, name);
    if (entry != NULL) {
        gs_table_remove(&staged->cells, entry);
        gs_cell_free((struct gs_cell *)entry);
    }
}

/* Leaves borrow their names from cells: one goes before the other. */
int gs_staged_set(struct gs_staged *staged, const gs_digest_path *path, struct gs_cell *cell, const gs_hash *hash) {
    int error = gs_staged_remove(staged, path, cell->entry.key);
    error = error != 0 ? error : gs_table_insert(&staged->cells, &cell->entry);
    if (error != 0) {
        gs_cell_free(cell);
        return error;
    }
    return gs_digest_tree_set(&staged->tree, path, cell->entry.key, hash);
}

int gs_staged_remove(struct gs_staged *staged, const gs_digest_path *path, struct gs_slice name) {
    int error = gs_digest_tree_remove(&staged->tree, path);
    if (error == 0) {
        forget(staged, name);
    }
    return error;
}

struct merging {
    struct gs_staged *to, *from;
};

static int move_one(void *context, const struct gs_digest_leaf *leaf) {
    const struct merging *merging = context;
    struct gs_table_entry *entry = gs_table_find(&merging->from->cells, leaf->name);
    if (entry == NULL) {
        return GS_EINVAL; /* cannot be */
    }
    gs_table_remove(&merging->from->cells, entry);
    return gs_staged_set(merging->to, &leaf->path, (struct gs_cell *)entry, &leaf->hash);
}

int gs_staged_merge(struct gs_staged *staged, struct gs_staged *from) {
    const struct gs_digest_prefix all = {.depth = 0};
    struct merging merging = {.to = staged, .from = from};
    int error = gs_digest_tree_visit(&from->tree, &all, move_one, &merging);
    gs_staged_close(from);
    return error;
}

int gs_staged_restore(struct gs_core *core, struct gs_staged *staged, uint64_t position) {
    if (core->cells.table.count > 0) {
        return GS_EINVAL;
    }
    gs_cells_adopt(core, &staged->cells);
    for (struct gs_table_entry *entry = gs_table_next(&core->cells.table, NULL); entry != NULL;
         entry = gs_table_next(&core->cells.table, entry)) {
        struct gs_cell *cell = (struct gs_cell *)entry;
        cell->warm->kept_version = cell->version;
        cell->kept_position = position;
        gs_keep_note_snapshot_state(core,
                                    gs_manifest_term(gs_cell_type(cell), gs_cell_id(cell), cell->version, position));
        core->stats.aggregates++;
        gs_cell_account(core, cell);
        if (gs_cell_changed(core, cell) != 0 || gs_spend_restored(core, cell) != 0 ||
            (gs_expiry_list_find(core, cell, true) == 0 && gs_expiry_hide_rights(core, cell) != 0)) {
            return GS_ENOMEM;
        }
    }
    gs_digest_take_tree(core, &staged->tree);
    return 0;
}
