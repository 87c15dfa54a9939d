#include "node/core/digest/digest_tree.h"

#include "gossip/bytes.h"
#include "node/core/digest/private.h"

#include <sodium.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

/* First byte of what is hashed: kinds never pass for one another. */
enum { TAG_LEAF = 0, TAG_INNER = 1, TAG_PATH = 2 };

enum {
    BUCKET_MAX = 32, /* leaves; more are parted by their next nibble */
    HEAD_NIBBLES = 8
};

struct leaf {
    gs_hash hash;
    uint32_t head; /* the first HEAD_NIBBLES of the path; the name tells the rest */
    uint32_t name_length;
    const uint8_t *name;
};

/* Most of a tree is leaves, and there may be many millions of them: those that are near each other share one piece of
 * memory, and what the tree has between them is made when it is asked for. */
struct gs_digest_node {
    uint32_t references;
    bool is_bucket;
    bool hashed; /* `hash` is up to date: that of the subtree that begins here */
    gs_hash hash;
    uint64_t count;                    /* leaves below; of a bucket at least one, else at least BUCKET_MAX / 2 */
    struct gs_digest_node *children[]; /* GS_DIGEST_FANOUT of them. A bucket has `count` leaves in their place, in the
                                          order of their paths */
};

static struct leaf *leaves_of(const struct gs_digest_node *bucket) {
    return (struct leaf *)(uintptr_t)bucket->children;
}

void gs_digest_key(const gs_cluster *cluster, uint8_t ret_key[GS_DIGEST_KEY_SIZE]) {
    gs_hash hash;
    gs_hash_bytes("gs-digest-key-v1", cluster->bytes, sizeof cluster->bytes, &hash);
    memcpy(ret_key, hash.bytes, GS_DIGEST_KEY_SIZE);
}

gs_digest_path gs_digest_path_of(const uint8_t key[GS_DIGEST_KEY_SIZE], struct gs_slice name) {
    crypto_generichash_state state;
    static const uint8_t tag = TAG_PATH;
    gs_digest_path path;
    crypto_generichash_init(&state, key, GS_DIGEST_KEY_SIZE, sizeof path.bytes);
    crypto_generichash_update(&state, &tag, 1);
    crypto_generichash_update(&state, name.bytes, name.length);
    crypto_generichash_final(&state, path.bytes, sizeof path.bytes);
    return path;
}

void gs_digest_leaf_hash(const uint8_t key[GS_DIGEST_KEY_SIZE], struct gs_slice name, struct gs_slice canonical,
                         gs_hash *ret_hash) {
    crypto_generichash_state state;
    uint8_t head[5] = {TAG_LEAF};
    gs_put_be(head + 1, name.length, 4);
    crypto_generichash_init(&state, key, GS_DIGEST_KEY_SIZE, GS_HASH_SIZE);
    crypto_generichash_update(&state, head, sizeof head);
    crypto_generichash_update(&state, name.bytes, name.length);
    crypto_generichash_update(&state, canonical.bytes, canonical.length);
    crypto_generichash_final(&state, ret_hash->bytes, GS_HASH_SIZE);
}

uint8_t gs_digest_nibble(const gs_digest_path *path, uint32_t depth) {
    uint8_t byte = path->bytes[depth / 2];
    return depth % 2 == 0 ? (uint8_t)(byte >> 4) : (uint8_t)(byte & 15);
}

bool gs_digest_has_prefix(const gs_digest_path *path, const struct gs_digest_prefix *prefix) {
    for (uint32_t i = 0; i < prefix->depth; i++) {
        if (gs_digest_nibble(path, i) != gs_digest_nibble(&prefix->path, i)) {
            return false;
        }
    }
    return true;
}

struct gs_digest_prefix gs_digest_child(const struct gs_digest_prefix *prefix, uint8_t nibble) {
    struct gs_digest_prefix child = *prefix;
    child.path.bytes[prefix->depth / 2] |= (uint8_t)(prefix->depth % 2 == 0 ? nibble << 4 : nibble);
    child.depth++;
    return child;
}

static size_t size_of(const struct gs_digest_node *node) {
    return sizeof *node +
           (node->is_bucket ? node->count * sizeof(struct leaf) : GS_DIGEST_FANOUT * sizeof(struct gs_digest_node *));
}

static void release(struct gs_digest_node *node) {
    if (node == NULL || --node->references > 0) {
        return;
    }
    for (int i = 0; !node->is_bucket && i < GS_DIGEST_FANOUT; i++) {
        release(node->children[i]); /* as deep as the tree at most */
    }
    free(node);
}

static struct gs_digest_node *retain(struct gs_digest_node *node) {
    if (node != NULL) {
        node->references++;
    }
    return node;
}

void gs_digest_tree_close(struct gs_digest_tree *tree) {
    release(tree->root);
    tree->root = NULL;
}

void gs_digest_tree_share(struct gs_digest_tree *tree, const struct gs_digest_tree *from) {
    *tree = *from;
    retain(tree->root);
}

/* Makes the node at `*at` one that nobody else refers to. */
static void own(struct gs_digest_node **at) {
    struct gs_digest_node *node = *at;
    if (node->references == 1) {
        return;
    }
    struct gs_digest_node *copy = malloc(size_of(node));
    memcpy(copy, node, size_of(node));
    copy->references = 1;
    for (int i = 0; !copy->is_bucket && i < GS_DIGEST_FANOUT; i++) {
        retain(copy->children[i]);
    }
    node->references--;
    *at = copy;
}

static uint32_t head_of(const gs_digest_path *path) {
    return (uint32_t)gs_get_be(path->bytes, HEAD_NIBBLES / 2);
}

static struct gs_slice name_at(const struct gs_digest_node *bucket, uint64_t at) {
    const struct leaf *leaf = &leaves_of(bucket)[at];
    return gs_slice_make(leaf->name, leaf->name_length);
}

static struct gs_digest_leaf show_leaf(const uint8_t *key, const struct gs_digest_node *bucket, uint64_t at) {
    struct gs_slice name = name_at(bucket, at);
    return (struct gs_digest_leaf){
        .path = gs_digest_path_of(key, name), .hash = leaves_of(bucket)[at].hash, .name = name};
}

static uint8_t nibble_at(const uint8_t *key, const struct gs_digest_node *bucket, uint64_t at, uint32_t depth) {
    if (depth < HEAD_NIBBLES) {
        return leaves_of(bucket)[at].head >> 4 * (HEAD_NIBBLES - 1 - depth) & 15;
    }
    gs_digest_path path = gs_digest_path_of(key, name_at(bucket, at));
    return gs_digest_nibble(&path, depth);
}

/* The place of a path in a bucket, or where it would be. */
static uint64_t place_of(const uint8_t *key, const struct gs_digest_node *bucket, const gs_digest_path *path,
                         bool *ret_found) {
    uint32_t head = head_of(path);
    uint64_t at = 0;
    int order = 1;
    while (at < bucket->count && leaves_of(bucket)[at].head < head) {
        at++;
    }
    for (; at < bucket->count && leaves_of(bucket)[at].head == head; at++) {
        gs_digest_path other = gs_digest_path_of(key, name_at(bucket, at));
        order = memcmp(other.bytes, path->bytes, GS_DIGEST_PATH_SIZE);
        if (order >= 0) {
            break;
        }
    }
    *ret_found = at < bucket->count && order == 0;
    return at;
}

static struct gs_digest_node *new_bucket(uint64_t count) {
    struct gs_digest_node *node = malloc(sizeof *node + count * sizeof(struct leaf));
    node->references = 1;
    node->is_bucket = true;
    node->hashed = false;
    node->count = count;
    return node;
}

static struct leaf make_leaf(const struct gs_digest_leaf *leaf) {
    return (struct leaf){.hash = leaf->hash,
                         .head = head_of(&leaf->path),
                         .name_length = (uint32_t)leaf->name.length,
                         .name = leaf->name.bytes};
}

/* A leaf among others, in the order of paths. */
struct ordered {
    uint32_t head;
    uint32_t at;
};

/* As deep as the tree at most. */
static struct gs_digest_node *build(const struct gs_digest_leaf *leaves, const struct ordered *order, size_t count,
                                    uint32_t depth) {
    if (count <= BUCKET_MAX) {
        struct gs_digest_node *bucket = new_bucket(count);
        for (size_t i = 0; i < count; i++) {
            leaves_of(bucket)[i] = make_leaf(&leaves[order[i].at]);
        }
        return bucket;
    }
    struct gs_digest_node *node =
        calloc(1, sizeof(struct gs_digest_node) + GS_DIGEST_FANOUT * sizeof node->children[0]);
    node->references = 1;
    node->count = count;
    for (size_t begin = 0, end = 0; begin < count; begin = end) {
        uint8_t nibble = gs_digest_nibble(&leaves[order[begin].at].path, depth);
        while (end < count && gs_digest_nibble(&leaves[order[end].at].path, depth) == nibble) {
            end++;
        }
        node->children[nibble] = build(leaves, order + begin, end - begin, depth + 1);
    }
    return node;
}

/* Those that are in order by their heads alone, fully. */
static void settle(const struct gs_digest_leaf *leaves, struct ordered *order, size_t count) {
    for (size_t i = 1; i < count; i++) {
        struct ordered moved = order[i];
        size_t at = i;
        for (; at > 0 && order[at - 1].head == moved.head &&
               memcmp(leaves[order[at - 1].at].path.bytes, leaves[moved.at].path.bytes, GS_DIGEST_PATH_SIZE) > 0;
             at--) {
            order[at] = order[at - 1];
        }
        order[at] = moved;
    }
}

/* By heads, byte by byte from the last one (a radix sort); `room` is as large as `order`. */
static void sort(struct ordered *order, size_t count, struct ordered *room) {
    for (uint32_t shift = 0; shift < 32; shift += 8) {
        size_t ends[257] = {0};
        for (size_t i = 0; i < count; i++) {
            ends[(order[i].head >> shift & 255) + 1]++;
        }
        for (int i = 0; i < 256; i++) {
            ends[i + 1] += ends[i];
        }
        for (size_t i = 0; i < count; i++) {
            room[ends[order[i].head >> shift & 255]++] = order[i];
        }
        struct ordered *sorted = room; /* after four rounds each is where it was */
        room = order;
        order = sorted;
    }
}

void gs_digest_tree_build(struct gs_digest_tree *tree, const struct gs_digest_leaf *leaves, size_t count) {
    GS_ASSERT(count < UINT32_MAX);
    struct ordered *order = malloc((2 * count + 1) * sizeof *order);
    for (size_t i = 0; i < count; i++) {
        order[i] = (struct ordered){.head = head_of(&leaves[i].path), .at = (uint32_t)i};
    }
    sort(order, count, order + count);
    settle(leaves, order, count);
    tree->root = count > 0 ? build(leaves, order, count, 0) : NULL;
    free(order);
}

/* A node that stands at `depth` and has these few leaves, which are in order. */
static struct gs_digest_node *build_few(const struct gs_digest_leaf *leaves, uint32_t count, uint32_t depth) {
    struct ordered order[BUCKET_MAX + 1];
    for (uint32_t i = 0; i < count; i++) {
        order[i] = (struct ordered){.head = head_of(&leaves[i].path), .at = i};
    }
    return build(leaves, order, count, depth);
}

/* A full bucket with one leaf more. */
static struct gs_digest_node *part(const uint8_t *key, const struct gs_digest_node *bucket, uint64_t at,
                                   const struct gs_digest_leaf *leaf, uint32_t depth) {
    struct gs_digest_leaf leaves[BUCKET_MAX + 1];
    for (uint64_t i = 0; i < bucket->count; i++) {
        leaves[i < at ? i : i + 1] = show_leaf(key, bucket, i);
    }
    leaves[at] = *leaf;
    return build_few(leaves, BUCKET_MAX + 1, depth);
}

static struct gs_digest_node *with_leaf(const struct gs_digest_node *bucket, uint64_t at,
                                        const struct gs_digest_leaf *leaf) {
    struct gs_digest_node *wider = new_bucket(bucket->count + 1);
    struct leaf *leaves = leaves_of(wider);
    memcpy(leaves, leaves_of(bucket), at * sizeof *leaves);
    leaves[at] = make_leaf(leaf);
    memcpy(leaves + at + 1, leaves_of(bucket) + at, (bucket->count - at) * sizeof *leaves);
    return wider;
}

/* Finds an existing leaf without computing its path again. Returns the bucket's count if there is none. */
static uint64_t place_of_name(const struct gs_digest_node *bucket, const struct gs_digest_leaf *leaf) {
    uint32_t head = head_of(&leaf->path);
    uint64_t at = 0;
    while (at < bucket->count &&
           (leaves_of(bucket)[at].head != head || gs_slice_compare(name_at(bucket, at), leaf->name) != 0)) {
        at++;
    }
    return at;
}

static void set_in_bucket(const uint8_t *key, struct gs_digest_node **node, const struct gs_digest_leaf *leaf,
                          uint32_t depth) {
    bool found = true;
    uint64_t at = place_of_name(*node, leaf);
    at = at < (*node)->count ? at : place_of(key, *node, &leaf->path, &found);
    if (found) {
        own(node);
        leaves_of(*node)[at].hash = leaf->hash;
        (*node)->hashed = false;
        return;
    }
    struct gs_digest_node *wider =
        (*node)->count < BUCKET_MAX ? with_leaf(*node, at, leaf) : part(key, *node, at, leaf, depth);
    release(*node);
    *node = wider;
}

/* Puts a leaf below `*node`. */
static void insert(const uint8_t *key, struct gs_digest_node **node, const struct gs_digest_leaf *leaf,
                   uint32_t depth) {
    if (*node == NULL) {
        *node = build_few(leaf, 1, depth);
        return;
    }
    if ((*node)->is_bucket) {
        set_in_bucket(key, node, leaf, depth);
        return;
    }
    own(node);
    struct gs_digest_node **child = &(*node)->children[gs_digest_nibble(&leaf->path, depth)];
    uint64_t before = *child != NULL ? (*child)->count : 0;
    insert(key, child, leaf, depth + 1);
    (*node)->count += (*child)->count - before;
    (*node)->hashed = false;
}

void gs_digest_tree_set(struct gs_digest_tree *tree, const gs_digest_path *path, struct gs_slice name,
                        const gs_hash *leaf) {
    const struct gs_digest_leaf added = {.path = *path, .hash = *leaf, .name = name};
    insert(tree->key, &tree->root, &added, 0);
}

struct rest {
    const gs_digest_path *without;
    struct gs_digest_leaf leaves[BUCKET_MAX];
    uint32_t count;
};

static int take_rest(void *context, const struct gs_digest_leaf *leaf) {
    struct rest *rest = context;
    if (memcmp(leaf->path.bytes, rest->without->bytes, GS_DIGEST_PATH_SIZE) != 0) {
        rest->leaves[rest->count++] = *leaf;
    }
    return 0;
}

static int visit_node(const uint8_t *key, const struct gs_digest_node *node, gs_digest_leaf_fn visit, void *context);

/* The leaf is there. */
static void take_out(const uint8_t *key, struct gs_digest_node **node, const gs_digest_path *path, uint32_t depth) {
    if ((*node)->is_bucket || (*node)->count <= BUCKET_MAX / 2) {
        struct rest rest = {.without = path};
        (void)visit_node(key, *node, take_rest, &rest);
        struct gs_digest_node *left = rest.count > 0 ? build_few(rest.leaves, rest.count, depth) : NULL;
        release(*node);
        *node = left;
        return;
    }
    own(node);
    take_out(key, &(*node)->children[gs_digest_nibble(path, depth)], path, depth + 1);
    (*node)->count--;
    (*node)->hashed = false;
}

void gs_digest_tree_remove(struct gs_digest_tree *tree, const gs_digest_path *path) {
    struct gs_digest_leaf leaf;
    if (gs_digest_tree_find(tree, path, &leaf)) {
        take_out(tree->key, &tree->root, path, 0);
    }
}

void gs_digest_inner_hash(const uint8_t key[GS_DIGEST_KEY_SIZE], const struct gs_digest_entry *children,
                          gs_hash *ret_hash, uint64_t *ret_count) {
    uint8_t head[1 + 8 + 2] = {TAG_INNER};
    uint32_t set = 0;
    uint64_t count = 0;
    crypto_generichash_state state;
    for (uint32_t i = 0; i < GS_DIGEST_FANOUT; i++) {
        set |= children[i].kind != GS_DIGEST_NONE ? 1U << i : 0;
        count += children[i].kind != GS_DIGEST_NONE ? children[i].count : 0;
    }
    gs_put_be(head + 1, count, 8);
    gs_put_be(head + 9, set, 2);
    crypto_generichash_init(&state, key, GS_DIGEST_KEY_SIZE, GS_HASH_SIZE);
    crypto_generichash_update(&state, head, sizeof head);
    for (int i = 0; i < GS_DIGEST_FANOUT; i++) {
        if (children[i].kind != GS_DIGEST_NONE) {
            crypto_generichash_update(&state, children[i].hash.bytes, GS_HASH_SIZE);
        }
    }
    crypto_generichash_final(&state, ret_hash->bytes, GS_HASH_SIZE);
    *ret_count = count;
}

/* What leaves `begin` to `end` of a bucket are as a subtree at `depth`. As deep as the tree at most. */
static struct gs_digest_entry entry_of_some(const uint8_t *key, const struct gs_digest_node *bucket, uint64_t begin,
                                            uint64_t end, uint32_t depth) {
    struct gs_digest_entry children[GS_DIGEST_FANOUT] = {{.kind = GS_DIGEST_NONE}};
    struct gs_digest_entry entry = {.kind = GS_DIGEST_NONE};
    if (end - begin <= 1) {
        return end == begin ? entry
                            : (struct gs_digest_entry){
                                  .kind = GS_DIGEST_LEAF, .hash = leaves_of(bucket)[begin].hash, .count = 1};
    }
    for (uint64_t i = begin; i < end; begin = i) {
        uint8_t nibble = nibble_at(key, bucket, begin, depth);
        while (i < end && nibble_at(key, bucket, i, depth) == nibble) {
            i++;
        }
        children[nibble] = entry_of_some(key, bucket, begin, i, depth + 1);
    }
    entry.kind = GS_DIGEST_INNER;
    gs_digest_inner_hash(key, children, &entry.hash, &entry.count);
    return entry;
}

static struct gs_digest_entry entry_of(const uint8_t *key, struct gs_digest_node *node, uint32_t depth) {
    struct gs_digest_entry children[GS_DIGEST_FANOUT];
    if (node == NULL) {
        return (struct gs_digest_entry){.kind = GS_DIGEST_NONE};
    }
    if (!node->hashed && node->is_bucket) {
        node->hash = entry_of_some(key, node, 0, node->count, depth).hash;
    } else if (!node->hashed) {
        uint64_t count;
        for (int i = 0; i < GS_DIGEST_FANOUT; i++) {
            children[i] = entry_of(key, node->children[i], depth + 1);
        }
        gs_digest_inner_hash(key, children, &node->hash, &count);
    }
    node->hashed = true;
    return (struct gs_digest_entry){
        .kind = node->count == 1 ? GS_DIGEST_LEAF : GS_DIGEST_INNER, .hash = node->hash, .count = node->count};
}

void gs_digest_tree_root(const struct gs_digest_tree *tree, gs_hash *ret_root, uint64_t *ret_count) {
    static const struct gs_digest_entry nothing[GS_DIGEST_FANOUT];
    if (tree->root == NULL) {
        gs_digest_inner_hash(tree->key, nothing, ret_root, ret_count);
        return;
    }
    struct gs_digest_entry root = entry_of(tree->key, tree->root, 0);
    *ret_root = root.hash;
    *ret_count = root.count;
}

bool gs_digest_tree_find_named(const struct gs_digest_tree *tree, uint16_t path_start, struct gs_slice name,
                               struct gs_digest_leaf *ret_leaf) {
    const struct gs_digest_node *node = tree->root;
    for (int shift = 12; node != NULL && !node->is_bucket; shift -= 4) {
        node = shift >= 0 ? node->children[path_start >> shift & 15] : NULL;
    }
    for (uint64_t at = 0; node != NULL && at < node->count; at++) {
        const struct leaf *leaf = &leaves_of(node)[at];
        if (leaf->name == name.bytes && leaf->name_length == name.length) {
            *ret_leaf = (struct gs_digest_leaf){.hash = leaf->hash, .name = name};
            gs_put_be(ret_leaf->path.bytes, leaf->head, HEAD_NIBBLES / 2);
            return true;
        }
    }
    return false;
}

bool gs_digest_tree_find(const struct gs_digest_tree *tree, const gs_digest_path *path,
                         struct gs_digest_leaf *ret_leaf) {
    const struct gs_digest_node *node = tree->root;
    bool found = false;
    for (uint32_t depth = 0; node != NULL && !node->is_bucket; depth++) {
        node = node->children[gs_digest_nibble(path, depth)];
    }
    uint64_t at = node != NULL ? place_of(tree->key, node, path, &found) : 0;
    if (found) {
        *ret_leaf = (struct gs_digest_leaf){.path = *path, .hash = leaves_of(node)[at].hash, .name = name_at(node, at)};
    }
    return found;
}

static bool has_prefix(const uint8_t *key, const struct gs_digest_node *bucket, uint64_t at,
                       const struct gs_digest_prefix *prefix) {
    for (uint32_t i = 0; i < prefix->depth; i++) {
        if (nibble_at(key, bucket, at, i) != gs_digest_nibble(&prefix->path, i)) {
            return false;
        }
    }
    return true;
}

/* What lies below a prefix: a node that stands there, or some leaves of a bucket that stands there or higher up. */
struct below {
    struct gs_digest_node *node; /* NULL: nothing */
    uint64_t begin, end;
};

static struct below find_below(const struct gs_digest_tree *tree, const struct gs_digest_prefix *prefix) {
    struct below below = {.node = tree->root};
    for (uint32_t depth = 0; below.node != NULL && !below.node->is_bucket && depth < prefix->depth; depth++) {
        below.node = below.node->children[gs_digest_nibble(&prefix->path, depth)];
    }
    if (below.node == NULL || !below.node->is_bucket) {
        return below;
    }
    for (uint64_t i = 0; i < below.node->count; i++) {
        if (has_prefix(tree->key, below.node, i, prefix)) {
            below.begin = below.end == 0 ? i : below.begin;
            below.end = i + 1;
        }
    }
    return below;
}

void gs_digest_tree_children(const struct gs_digest_tree *tree, const struct gs_digest_prefix *prefix,
                             struct gs_digest_entry ret_children[GS_DIGEST_FANOUT]) {
    struct below below = find_below(tree, prefix);
    for (uint8_t i = 0; i < GS_DIGEST_FANOUT; i++) {
        ret_children[i] = below.node != NULL && !below.node->is_bucket
                              ? entry_of(tree->key, below.node->children[i], prefix->depth + 1U)
                              : (struct gs_digest_entry){.kind = GS_DIGEST_NONE};
    }
    for (uint64_t i = below.begin; i < below.end; below.begin = i) {
        uint8_t nibble = nibble_at(tree->key, below.node, below.begin, prefix->depth);
        while (i < below.end && nibble_at(tree->key, below.node, i, prefix->depth) == nibble) {
            i++;
        }
        ret_children[nibble] = entry_of_some(tree->key, below.node, below.begin, i, prefix->depth + 1U);
    }
}

static int visit_some(const uint8_t *key, const struct gs_digest_node *bucket, uint64_t begin, uint64_t end,
                      gs_digest_leaf_fn visit, void *context) {
    int result = 0;
    for (uint64_t i = begin; result == 0 && i < end; i++) {
        struct gs_digest_leaf leaf = show_leaf(key, bucket, i);
        result = visit(context, &leaf);
    }
    return result;
}

static int visit_node(const uint8_t *key, const struct gs_digest_node *node, gs_digest_leaf_fn visit, void *context) {
    int result = 0;
    if (node == NULL || node->is_bucket) {
        return node == NULL ? 0 : visit_some(key, node, 0, node->count, visit, context);
    }
    for (int i = 0; result == 0 && i < GS_DIGEST_FANOUT; i++) {
        result = visit_node(key, node->children[i], visit, context);
    }
    return result;
}

int gs_digest_tree_visit(const struct gs_digest_tree *tree, const struct gs_digest_prefix *prefix,
                         gs_digest_leaf_fn visit, void *context) {
    struct below below = find_below(tree, prefix);
    return below.node != NULL && below.node->is_bucket
               ? visit_some(tree->key, below.node, below.begin, below.end, visit, context)
               : visit_node(tree->key, below.node, visit, context);
}
