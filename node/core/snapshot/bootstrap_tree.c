/* What a snapshot's answers are checked against, and what of them is new; see bootstrap.h. */
#include "node/core/compare/compare.h"
#include "node/core/core.h"
#include "node/core/digest/digest.h"
#include "node/core/digest/digest_tree.h"
#include "node/core/exchange/update.h"
#include "node/core/log/base.h"
#include "node/core/log/checkpoint.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/core/snapshot/giving.h"
#include "node/core/snapshot/private.h"
#include "node/core/snapshot/staged_state.h"
#include "node/core/state/cells.h"
#include "node/core/state/expiry.h"
#include "node/core/state/foreign.h"

#include <stdlib.h>
#include <string.h>

static struct gs_digest_entry staged_at(const struct gs_digest_tree *tree, const struct gs_digest_prefix *prefix) {
    if (prefix->depth == 0) {
        struct gs_digest_entry entry = {.kind = GS_DIGEST_INNER};
        gs_digest_tree_root(tree, &entry.hash, &entry.count);
        return entry;
    }
    struct gs_digest_entry entries[GS_DIGEST_FANOUT];
    struct gs_digest_prefix parent = *prefix;
    uint8_t nibble = gs_digest_nibble(&prefix->path, prefix->depth - 1U);
    parent.depth--;
    parent.path.bytes[parent.depth / 2] &= parent.depth % 2 == 0 ? 0 : 0xf0;
    gs_digest_tree_children(tree, &parent, entries);
    return entries[nibble];
}

void gs_bootstrap_push(struct gs_bootstrap *bootstrap, const struct gs_bootstrap_node *node) {
    struct gs_digest_entry staged = staged_at(&bootstrap->staged.tree, &node->prefix);
    if (staged.count == node->count && memcmp(&staged.hash, &node->hash, GS_HASH_SIZE) == 0 && node->count > 0) {
        bootstrap->done_leaves += node->count;
        return;
    }
    gs_array_reserve((void **)&bootstrap->nodes, &bootstrap->node_capacity, bootstrap->node_count,
                     sizeof *bootstrap->nodes);
    bootstrap->nodes[bootstrap->node_count++] = *node;
}

static int note_name(void *context, const struct gs_digest_leaf *leaf) {
    struct gs_buffer *names = context;
    gs_write_bin(names, leaf->name.bytes, leaf->name.length);
    return 0;
}

/* What the stage has below a prefix where there is nothing, or something else: taken out, also on the disk. */
static void clear_below(struct gs_bootstrap *bootstrap, const struct gs_digest_prefix *prefix,
                        const struct gs_digest_tree *keep, struct gs_buffer *stage, uint32_t *ret_count) {
    struct gs_buffer names = {0};
    (void)gs_digest_tree_visit(&bootstrap->staged.tree, prefix, note_name, &names);
    struct gs_reader reader;
    gs_reader_init(&reader, names.bytes, names.length);
    reader.nodes_left = UINT32_MAX;
    while (reader.error == 0 && reader.at < reader.end) {
        struct gs_slice name = gs_read_bin(&reader, GS_CORE_NAME_MAX);
        gs_digest_path path = gs_digest_path_of(bootstrap->staged.tree.key, name);
        struct gs_digest_leaf found;
        if (keep != NULL && gs_digest_tree_find(keep, &path, &found)) {
            continue;
        }
        gs_staged_remove(&bootstrap->staged, &path, name);
        gs_snapshot_write_leaf(name, 0, 0, (struct gs_slice){0}, stage);
        (*ret_count)++;
    }
    gs_buffer_close(&names);
}

int gs_bootstrap_take_nodes(struct gs_bootstrap *bootstrap, const struct gs_snapshot *nodes) {
    int error = nodes->count == bootstrap->asked_count ? 0 : GS_EFORMAT;
    for (uint32_t i = 0; error == 0 && i < nodes->count; i++) {
        const struct gs_bootstrap_node *parent = &bootstrap->asked_nodes[i];
        const struct gs_snapshot_children *children = &nodes->children[i];
        struct gs_digest_entry entries[GS_DIGEST_FANOUT] = {{.kind = GS_DIGEST_NONE}};
        gs_hash hash;
        uint64_t count = 0;
        for (uint32_t j = 0; j < GS_DIGEST_FANOUT; j++) {
            entries[j].kind = (children->inner >> j & 1) != 0  ? GS_DIGEST_INNER
                              : (children->leaf >> j & 1) != 0 ? GS_DIGEST_LEAF
                                                               : GS_DIGEST_NONE;
            entries[j].hash = children->hashes[j];
            entries[j].count = children->counts[j];
        }
        gs_digest_inner_hash(bootstrap->staged.tree.key, entries, &hash, &count);
        if (count != parent->count || memcmp(&hash, &parent->hash, GS_HASH_SIZE) != 0 ||
            parent->prefix.depth >= GS_DIGEST_DEPTH_MAX) {
            return GS_EFORMAT;
        }
        for (uint8_t j = 0; j < GS_DIGEST_FANOUT; j++) {
            struct gs_bootstrap_node child = {
                .prefix = gs_digest_child(&parent->prefix, j), .hash = entries[j].hash, .count = entries[j].count};
            if (entries[j].kind != GS_DIGEST_NONE) {
                gs_bootstrap_push(bootstrap, &child);
            }
        }
    }
    return error;
}

void gs_bootstrap_prefer_schemas(struct gs_bootstrap *bootstrap) {
    for (; bootstrap->schemas_requested < bootstrap->schema_count; bootstrap->schemas_requested++) {
        for (uint32_t i = 0; i < bootstrap->node_count; i++) {
            const struct gs_bootstrap_node node = bootstrap->nodes[i];
            if (gs_digest_has_prefix(&bootstrap->schemas[bootstrap->schemas_requested], &node.prefix)) {
                bootstrap->nodes[i] = bootstrap->nodes[bootstrap->node_count - 1];
                bootstrap->nodes[bootstrap->node_count - 1] = node;
                return;
            }
        }
    }
}

static void want_schema(struct gs_bootstrap *bootstrap, struct gs_slice type) {
    uint8_t key[GS_CELL_KEY_MAX];
    const gs_digest_path path = gs_digest_path_of(bootstrap->staged.tree.key, gs_staged_schema_name(type, key));
    uint32_t at = 0;
    while (at < bootstrap->schema_count && memcmp(&bootstrap->schemas[at], &path, sizeof path) != 0) {
        at++;
    }
    if (at == bootstrap->schema_count && at < GS_BOOTSTRAP_TYPES_MAX) {
        bootstrap->schemas[bootstrap->schema_count++] = path;
    }
}

/* One leaf: its state decoded, hashed, and put into `staged`. */
static int take_leaf(const struct gs_core *core, struct gs_reader *reader, const struct gs_digest_prefix *prefix,
                     struct gs_staged *staged) {
    struct gs_slice type, id;
    struct gs_slice name = gs_read_bin(reader, GS_CORE_NAME_MAX);
    uint64_t version = gs_read_uint(reader);
    gs_hlc updated = gs_read_uint(reader);
    struct gs_slice state = gs_read_bin(reader, GS_SNAPSHOT_LEAF_MAX);
    if (reader->error != 0 || !gs_name_split(name, &type, &id) || !gs_id_valid(type) || !gs_id_valid(id)) {
        return GS_EFORMAT;
    }
    gs_digest_path path = gs_digest_path_of(core->bootstrap->staged.tree.key, name);
    if (prefix == NULL && version == 0 && state.length == 0) {
        gs_staged_remove(staged, &path, name); /* a removal, of the stage */
        return 0;
    }
    if (version == 0 || gs_core_is_foreign(core, type, id) ||
        (prefix != NULL && !gs_digest_has_prefix(&path, prefix))) {
        return GS_EFORMAT;
    }
    const struct gs_keep_state leaf = {.type = type,
                                       .id = id,
                                       .version = version,
                                       .updated = updated,
                                       .state = {.bytes = (uint8_t *)(uintptr_t)state.bytes, .length = state.length}};
    want_schema(core->bootstrap, type);
    return gs_staged_add(core, staged, &path, &leaf);
}

static int read_leaves(const struct gs_core *core, struct gs_slice body, const struct gs_digest_prefix *prefix,
                       struct gs_staged *staged, uint32_t *ret_count) {
    struct gs_reader reader;
    gs_reader_init(&reader, body.bytes, body.length);
    reader.nodes_left = UINT32_MAX;
    uint32_t flat =
        gs_read_array(&reader, prefix != NULL ? 4 * GS_SNAPSHOT_CHUNK_LEAVES : 16 * GS_SNAPSHOT_CHUNK_LEAVES);
    int error = flat % 4 != 0 || reader.error != 0 ? GS_EFORMAT : 0;
    *ret_count = flat / 4;
    for (uint32_t i = 0; error == 0 && i < flat / 4; i++) {
        error = take_leaf(core, &reader, prefix, staged);
    }
    return error == 0 && gs_reader_finish(&reader) != 0 ? GS_EFORMAT : error;
}

/* The chunk's leaves as they came, and then the removals. */
static void write_stage(struct gs_bootstrap *bootstrap, const struct gs_digest_prefix *prefix,
                        const struct gs_digest_tree *tree, struct gs_slice body, uint32_t count,
                        struct gs_buffer *ret_stage) {
    struct gs_buffer removed = {0};
    struct gs_reader reader;
    uint32_t removals = 0;
    clear_below(bootstrap, prefix, tree, &removed, &removals);
    gs_reader_init(&reader, body.bytes, body.length);
    (void)gs_read_array(&reader, UINT32_MAX);
    gs_write_array(ret_stage, 4 * (count + removals));
    gs_buffer_append(ret_stage, reader.at, (size_t)(reader.end - reader.at));
    gs_buffer_append(ret_stage, removed.bytes, removed.length);
    gs_buffer_close(&removed);
}

int gs_bootstrap_take_chunk(struct gs_core *core, const struct gs_snapshot *chunk, struct gs_buffer *ret_stage) {
    struct gs_bootstrap *bootstrap = core->bootstrap;
    const struct gs_bootstrap_node *node = &bootstrap->asked_nodes[0];
    struct gs_staged fresh = gs_staged_like(&bootstrap->staged);
    uint32_t count = 0;
    int error = chunk->prefixes->depth == node->prefix.depth &&
                        memcmp(chunk->prefixes->path, node->prefix.path.bytes, GS_COMPARE_PATH_SIZE) == 0
                    ? read_leaves(core, chunk->body, &node->prefix, &fresh, &count)
                    : GS_EGAP;
    if (error == 0) {
        struct gs_digest_entry entry = staged_at(&fresh.tree, &node->prefix);
        bool fits =
            entry.count == node->count && count == node->count && memcmp(&entry.hash, &node->hash, GS_HASH_SIZE) == 0;
        error = fits ? 0 : GS_EFORMAT;
    }
    if (error == 0) {
        write_stage(bootstrap, &node->prefix, &fresh.tree, chunk->body, count, ret_stage);
        error = gs_staged_merge(&bootstrap->staged, &fresh);
        bootstrap->done_leaves += node->count;
        bootstrap->staged_leaves += count;
    }
    gs_staged_close(&fresh);
    return error;
}

int gs_bootstrap_staged(struct gs_core *core, struct gs_slice chunk) {
    uint32_t count = 0;
    core->bootstrap->staged_bytes += chunk.length;
    const int error = read_leaves(core, chunk, NULL, &core->bootstrap->staged, &count);
    core->bootstrap->staged_leaves += count;
    return error;
}

static int verify_tails(const struct gs_core *scratch) {
    for (uint32_t i = 0; i < scratch->origins.applied.count; i++) {
        const struct gs_head *head = &scratch->origins.applied.heads[i];
        const struct gs_origin_state *origin = gs_registry_find(scratch, &head->origin);
        if (origin == NULL || gs_batch_verify_hash(&origin->key, &head->hash, origin->tail_signature) != 0) {
            return GS_ESIGNATURE;
        }
    }
    return 0;
}

static int restore(struct gs_core *scratch, struct gs_slice bytes) {
    struct gs_besides besides;
    int error = gs_besides_read(bytes, &besides);
    error = error != 0 ? error : gs_expiry_list_recover(scratch, GS_NOTE_REMAINS, besides.remains);
    error = error != 0 ? error : gs_checkpoint_read(scratch, 0, 0, besides.checkpoint);
    for (int i = 0; error == 0 && i < GS_KEEP_JOURNALS; i++) {
        if (besides.journals[i].last >= besides.journals[i].first) {
            error = gs_checkpoint_read_journal(scratch, (enum gs_keep_journal)i, besides.journals[i].first,
                                               besides.journals[i].last, besides.journals[i].entries);
        }
    }
    return error;
}

int gs_bootstrap_try(struct gs_core *core, const struct gs_bootstrap *bootstrap, uint64_t *ret_clock) {
    struct gs_core *scratch = NULL;
    int error = gs_core_new(&core->config, &scratch);
    if (error == 0) {
        error = restore(scratch, gs_slice_make(bootstrap->besides.bytes, bootstrap->besides.length));
    }
    if (error == 0) {
        bool fits = gs_vector_equal(&scratch->origins.applied, &bootstrap->root.vector) &&
                    gs_base_attests(scratch, &bootstrap->root.root, bootstrap->root.leaves);
        error = fits ? verify_tails(scratch) : GS_EFORMAT;
        *ret_clock = gs_clocks_hlc(scratch);
    }
    gs_core_free(scratch);
    return error;
}
