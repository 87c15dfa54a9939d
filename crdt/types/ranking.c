#include "crdt/types/ranking.h"

#include <globalstate/error.h>

#include <string.h>

enum {
    FANOUT = 64,    /* entries of a leaf, children of an inner node */
    PACKED = 48,    /* The fill of a new tree's nodes, which leaves space for insertions. */
    LEVELS_MAX = 12 /* each takes 32 times as many insertions as the one below */
};

/* An inner node's summary of one child. */
struct branch {
    struct gs_ranked last;
    uint32_t size; /* entries below */
    struct node *node;
};

struct node {
    uint32_t count;
    union {
        struct gs_ranked entries[FANOUT]; /* on level 0 */
        struct branch branches[FANOUT];
    } of;
};

struct gs_ranking {
    struct branch root;
    uint32_t level; /* The level of the root. */
};

/* Leaves are smaller than what the union takes. */
static size_t node_bytes(uint32_t level) {
    return offsetof(struct node, of) + FANOUT * (level > 0 ? sizeof(struct branch) : sizeof(struct gs_ranked));
}

int gs_ranked_compare(const struct gs_ranked *a, const struct gs_standing *member) {
    if (a->score != member->score) {
        return a->score > member->score ? -1 : 1;
    }
    if (a->reached != member->reached) {
        return a->reached < member->reached ? -1 : 1;
    }
    return gs_slice_compare(gs_field_name(a->field), member->name);
}

/* Returns the summary of a nonempty node for its parent. */
static struct branch describe(struct node *node, uint32_t level) {
    struct branch branch = {.size = node->count, .node = node};
    if (level == 0) {
        branch.last = node->of.entries[node->count - 1];
        return branch;
    }
    branch.last = node->of.branches[node->count - 1].last;
    branch.size = 0;
    for (uint32_t i = 0; i < node->count; i++) {
        branch.size += node->of.branches[i].size;
    }
    return branch;
}

static void free_node(struct node *node, uint32_t level, struct gs_memory *memory) {
    for (uint32_t i = 0; level > 0 && i < node->count; i++) {
        free_node(node->of.branches[i].node, level - 1, memory);
    }
    gs_memory_free(memory, node, node_bytes(level));
}

void gs_ranking_free(struct gs_ranking *ranking, struct gs_memory *memory) {
    if (ranking) {
        free_node(ranking->root.node, ranking->level, memory);
        gs_memory_free(memory, ranking, sizeof(*ranking));
    }
}

/* Builds one level of nodes, each with a branch, that take ownership of `count` items of `size` bytes. Returns the
 * number of nodes. When out of memory, it frees the new nodes, leaves the items to the caller, and returns 0. */
static uint32_t pack(struct gs_memory *memory, uint32_t level, const void *items, uint32_t count, size_t size,
                     struct branch *ret_branches) {
    uint32_t made = 0;
    for (uint32_t at = 0; at < count; at += PACKED) {
        struct node *node = gs_memory_alloc(memory, node_bytes(level));
        if (!node) {
            while (made > 0) {
                gs_memory_free(memory, ret_branches[--made].node, node_bytes(level));
            }
            return 0;
        }
        node->count = count - at < PACKED ? count - at : PACKED;
        memcpy(&node->of, (const uint8_t *)items + at * size, node->count * size);
        ret_branches[made++] = describe(node, level);
    }
    return made;
}

/* Levels over the leaves, until one node holds all. */
static int build(struct gs_ranking *ranking, struct gs_memory *memory, struct branch *branches, uint32_t count) {
    while (count > 1) {
        struct branch above[FANOUT];
        struct branch *next =
            count <= (uint32_t)FANOUT * PACKED ? above : gs_memory_alloc(memory, (count / PACKED + 1) * sizeof(*next));
        uint32_t made = next ? pack(memory, ranking->level + 1, branches, count, sizeof(*branches), next) : 0;
        for (uint32_t i = 0; i < (made > 0 ? made : count); i++) {
            if (made == 0) {
                free_node(branches[i].node, ranking->level, memory);
            } else {
                branches[i] = next[i];
            }
        }
        if (next != above) {
            gs_memory_free(memory, next, (count / PACKED + 1) * sizeof(*next));
        }
        if (made == 0) {
            return GS_ENOMEM;
        }
        count = made;
        ranking->level++;
    }
    ranking->root = branches[0];
    return 0;
}

struct gs_ranking *gs_ranking_new(struct gs_memory *memory, const struct gs_ranked *entries, uint32_t count) {
    static const struct gs_ranked none;
    struct gs_ranking *ranking = gs_memory_zalloc(memory, sizeof(*ranking));
    size_t size = (count / PACKED + 1) * sizeof(struct branch);
    struct branch *leaves = ranking ? gs_memory_alloc(memory, size) : NULL;
    uint32_t made = leaves && count > 0 ? pack(memory, 0, entries, count, sizeof(*entries), leaves) : 0;
    if (leaves && count == 0) { /* one leaf without entries */
        struct node *leaf = gs_memory_zalloc(memory, node_bytes(0));
        leaves[0] = (struct branch){.last = none, .node = leaf};
        made = leaf != NULL;
    }
    if (made == 0 || build(ranking, memory, leaves, made) != 0) {
        gs_memory_free(memory, ranking, sizeof(*ranking));
        ranking = NULL;
    }
    gs_memory_free(memory, leaves, size);
    return ranking;
}

uint32_t gs_ranking_count(const struct gs_ranking *ranking) {
    return ranking->root.size;
}

/* Returns the first entry that does not rank before the member. For an inner node, returns the child that has it, or
 * else the last child. */
static uint32_t find(const struct node *node, uint32_t level, const struct gs_standing *member) {
    uint32_t low = 0;
    uint32_t high = level > 0 ? node->count - 1 : node->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        const struct gs_ranked *entry = level > 0 ? &node->of.branches[middle].last : &node->of.entries[middle];
        if (gs_ranked_compare(entry, member) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static void open_gap(struct node *node, uint32_t level, uint32_t at) {
    if (level > 0) {
        memmove(&node->of.branches[at + 1], &node->of.branches[at], (node->count - at) * sizeof(struct branch));
    } else {
        memmove(&node->of.entries[at + 1], &node->of.entries[at], (node->count - at) * sizeof(struct gs_ranked));
    }
    node->count++;
}

static void close_gap(struct node *node, uint32_t level, uint32_t at) {
    node->count--;
    if (level > 0) {
        memmove(&node->of.branches[at], &node->of.branches[at + 1], (node->count - at) * sizeof(struct branch));
    } else {
        memmove(&node->of.entries[at], &node->of.entries[at + 1], (node->count - at) * sizeof(struct gs_ranked));
    }
}

/* Moves what is in `from` from place `keep` on to the end of `to`. */
static void move(struct node *from, uint32_t keep, struct node *to, uint32_t level) {
    uint32_t count = from->count - keep;
    if (level > 0) {
        memcpy(&to->of.branches[to->count], &from->of.branches[keep], count * sizeof(struct branch));
    } else {
        memcpy(&to->of.entries[to->count], &from->of.entries[keep], count * sizeof(struct gs_ranked));
    }
    to->count += count;
    from->count = keep;
}

/* Halves the full child `at`, on `level`, of a parent that has room. */
static int split(struct node *parent, uint32_t at, uint32_t level, struct gs_memory *memory) {
    struct node *right = gs_memory_alloc(memory, node_bytes(level));
    struct node *left = parent->of.branches[at].node;
    if (!right) {
        return GS_ENOMEM;
    }
    right->count = 0;
    move(left, FANOUT / 2, right, level);
    open_gap(parent, level + 1, at + 1);
    parent->of.branches[at] = describe(left, level);
    parent->of.branches[at + 1] = describe(right, level);
    return 0;
}

/* A full root gets one above it, so that every node on the way down has a parent with room. */
static int grow(struct gs_ranking *ranking, struct gs_memory *memory) {
    struct node *root =
        ranking->level + 1 < LEVELS_MAX ? gs_memory_alloc(memory, node_bytes(ranking->level + 1)) : NULL;
    if (!root) {
        return GS_ENOMEM;
    }
    root->count = 1;
    root->of.branches[0] = ranking->root;
    if (split(root, 0, ranking->level, memory) != 0) {
        gs_memory_free(memory, root, node_bytes(ranking->level + 1));
        return GS_ENOMEM;
    }
    ranking->level++;
    ranking->root = describe(root, ranking->level);
    return 0;
}

int gs_ranking_insert(struct gs_ranking *ranking, struct gs_memory *memory, const struct gs_ranked *entry) {
    struct branch *way[LEVELS_MAX];
    const struct gs_standing member = gs_ranked_standing(entry);
    struct branch *branch = &ranking->root;
    if (branch->node->count == FANOUT && grow(ranking, memory) != 0) {
        return GS_ENOMEM;
    }
    for (uint32_t level = ranking->level; level > 0; level--) {
        uint32_t at = find(branch->node, level, &member);
        if (branch->node->of.branches[at].node->count == FANOUT) {
            if (split(branch->node, at, level - 1, memory) != 0) {
                return GS_ENOMEM;
            }
            at = find(branch->node, level, &member);
        }
        way[level] = branch;
        branch = &branch->node->of.branches[at];
    }
    way[0] = branch;
    struct node *leaf = branch->node;
    uint32_t at = find(leaf, 0, &member);
    if (at < leaf->count && gs_ranked_compare(&leaf->of.entries[at], &member) == 0) {
        return 0;
    }
    bool is_last = at == leaf->count;
    open_gap(leaf, 0, at);
    leaf->of.entries[at] = *entry;
    for (uint32_t level = 0; level <= ranking->level; level++) {
        way[level]->size++;
        if (is_last && (way[level]->size == 1 || gs_ranked_compare(&way[level]->last, &member) < 0)) {
            way[level]->last = *entry;
        }
    }
    return 0;
}

/* Takes out the child `at`, on `level`, if it is empty, or joins it with a neighbour if both are half empty. */
static void tidy(struct node *parent, uint32_t at, uint32_t level, struct gs_memory *memory) {
    struct branch *branches = parent->of.branches;
    if (branches[at].size == 0 && parent->count > 1) {
        free_node(branches[at].node, level, memory);
        close_gap(parent, level + 1, at);
        return;
    }
    uint32_t left = at + 1 < parent->count ? at : at - 1;
    if (parent->count > 1 && branches[left].node->count + branches[left + 1].node->count <= FANOUT / 2) {
        move(branches[left + 1].node, 0, branches[left].node, level);
        gs_memory_free(memory, branches[left + 1].node, node_bytes(level));
        close_gap(parent, level + 1, left + 1);
        branches[left] = describe(branches[left].node, level);
    }
}

/* Removes the member from the subtree, and returns true if it was present. */
static bool take(struct branch *branch, uint32_t level, struct gs_memory *memory, const struct gs_standing *member) {
    struct node *node = branch->node;
    uint32_t at = find(node, level, member);
    if (level > 0) {
        if (!take(&node->of.branches[at], level - 1, memory, member)) {
            return false;
        }
        tidy(node, at, level - 1, memory);
    } else if (at == node->count || gs_ranked_compare(&node->of.entries[at], member) != 0) {
        return false;
    } else {
        close_gap(node, 0, at);
    }
    branch->size--;
    if (branch->size > 0) {
        branch->last = level > 0 ? node->of.branches[node->count - 1].last : node->of.entries[node->count - 1];
    }
    return true;
}

void gs_ranking_remove(struct gs_ranking *ranking, struct gs_memory *memory, const struct gs_standing *member) {
    if (!take(&ranking->root, ranking->level, memory, member)) {
        return;
    }
    while (ranking->level > 0 && ranking->root.node->count == 1) {
        struct node *root = ranking->root.node;
        ranking->root = root->of.branches[0];
        gs_memory_free(memory, root, node_bytes(ranking->level));
        ranking->level--;
    }
}

uint32_t gs_ranking_before(const struct gs_ranking *ranking, const struct gs_standing *member) {
    const struct node *node = ranking->root.node;
    uint32_t before = 0;
    for (uint32_t level = ranking->level; level > 0; level--) {
        uint32_t at = find(node, level, member);
        for (uint32_t i = 0; i < at; i++) {
            before += node->of.branches[i].size;
        }
        node = node->of.branches[at].node;
    }
    return before + find(node, 0, member);
}

/* Reads entries from the subtree. `*from` counts down the entries that remain to be skipped. */
static uint32_t read_below(const struct node *node, uint32_t level, uint32_t *from, uint32_t count,
                           struct gs_ranked *ret_entries) {
    uint32_t got = 0;
    if (level == 0) {
        uint32_t skipped = *from < node->count ? *from : node->count;
        got = node->count - skipped < count ? node->count - skipped : count;
        memcpy(ret_entries, node->of.entries + skipped, got * sizeof(*ret_entries));
        *from -= skipped;
        return got;
    }
    for (uint32_t i = 0; i < node->count && got < count; i++) {
        if (*from >= node->of.branches[i].size) {
            *from -= node->of.branches[i].size;
        } else {
            got += read_below(node->of.branches[i].node, level - 1, from, count - got, ret_entries + got);
        }
    }
    return got;
}

uint32_t gs_ranking_read(const struct gs_ranking *ranking, uint32_t from, uint32_t count,
                         struct gs_ranked *ret_entries) {
    return count > 0 ? read_below(ranking->root.node, ranking->level, &from, count, ret_entries) : 0;
}
