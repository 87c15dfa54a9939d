#include "node/core/digest/whole.h"

#include "node/core/cold/cold.h"
#include "node/core/digest/private.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"

static int hash_whole(const struct gs_core *core, const struct gs_digest_tree *tree, const struct gs_cell *cell,
                      gs_hash *ret_hash) {
    struct gs_aggregate *read = NULL;
    int error = cell->aggregate == NULL ? gs_cold_read(core, cell, &read) : 0;
    if (error == 0) {
        gs_digest_leaf_of(tree, cell->entry.key, read != NULL ? read : cell->aggregate, ret_hash);
    }
    gs_aggregate_free(read);
    return error;
}

static int replace_leaf(const struct gs_core *core, const struct gs_cell *cell, struct gs_digest_tree *tree) {
    gs_digest_path path = gs_digest_path_of(tree->key, cell->entry.key);
    struct gs_digest_leaf leaf;
    gs_hash whole;
    if (!gs_digest_tree_find(tree, &path, &leaf)) {
        return 0;
    }
    const int error = hash_whole(core, tree, cell, &whole);
    if (error == 0) {
        gs_digest_tree_set(tree, &path, leaf.name, &whole);
    }
    return error;
}

int gs_whole_tree(struct gs_core *core, struct gs_digest_tree *ret_tree) {
    const struct gs_fingerprinted *fingerprinted = &core->digest->fingerprinted;
    struct gs_digest_tree tree;
    int error = 0;
    gs_digest_tree_share(&tree, &core->digest->tree);
    tree.is_whole = true;
    for (uint32_t i = 0; error == 0 && i < fingerprinted->count; i++) {
        error = replace_leaf(core, fingerprinted->cells[i], &tree);
    }
    if (error != 0) {
        gs_digest_tree_close(&tree);
        return error;
    }
    *ret_tree = tree;
    return 0;
}
