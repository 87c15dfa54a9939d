/* The digest tree: its root depends on what is in it and on nothing else, copies do not change, children tell where two
 * trees differ. */
#include "node/core/digest/digest_tree.h"
#include "node/core/digest/private.h"
#include "tests/unit/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { NAMES = 700 };

static uint8_t key[GS_DIGEST_KEY_SIZE];

static struct gs_digest_tree new_tree(void) {
    struct gs_digest_tree tree = {0};
    gs_cluster cluster = gs_cluster_from_name("digests");
    gs_digest_key(&cluster, key);
    memcpy(tree.key, key, sizeof key);
    return tree;
}

/* Trees borrow names. */
static struct gs_slice name_of(uint32_t name) {
    static char names[NAMES][16];
    (void)snprintf(names[name], sizeof names[name], "t/%u", name);
    return gs_slice_make(names[name], strlen(names[name]));
}

static void set(struct gs_digest_tree *tree, uint32_t name, uint32_t value) {
    struct gs_slice slice = name_of(name);
    gs_digest_path path = gs_digest_path_of(key, slice);
    gs_hash hash;
    gs_digest_leaf_hash(key, slice, gs_slice_make(&value, sizeof value), &hash);
    gs_digest_tree_set(tree, &path, slice, &hash);
}

static void take_out(struct gs_digest_tree *tree, uint32_t name) {
    char text[32];
    snprintf(text, sizeof text, "t/%u", name);
    gs_digest_path path = gs_digest_path_of(key, gs_slice_make(text, strlen(text)));
    gs_digest_tree_remove(tree, &path);
}

static gs_hash root_of(const struct gs_digest_tree *tree, uint64_t *ret_count) {
    gs_hash root;
    gs_digest_tree_root(tree, &root, ret_count);
    return root;
}

static void assert_same(const struct gs_digest_tree *a, const struct gs_digest_tree *b, bool same) {
    uint64_t count_a, count_b;
    gs_hash root_a = root_of(a, &count_a);
    gs_hash root_b = root_of(b, &count_b);
    assert_int_equal(memcmp(root_a.bytes, root_b.bytes, GS_HASH_SIZE) == 0, same);
    if (same) {
        assert_int_equal(count_a, count_b);
    }
}

/* A tree of values, 0: absent, made in ascending order. */
static struct gs_digest_tree build(const uint32_t values[NAMES]) {
    struct gs_digest_tree tree = new_tree();
    for (uint32_t i = 0; i < NAMES; i++) {
        if (values[i] != 0) {
            set(&tree, i, values[i]);
        }
    }
    return tree;
}

static void test_root_is_a_function_of_contents(void **state) {
    (void)state;
    struct random random = {.state = 11};
    uint32_t values[NAMES] = {0};
    struct gs_digest_tree tree = new_tree();
    for (uint32_t step = 1; step <= 6000; step++) {
        uint32_t name = random_below(&random, NAMES);
        /* Now and then nearly empty: single leaves and chains are where shapes go wrong. */
        bool thin = step % 3000 > 2000;
        values[name] = random_below(&random, 100) < (thin ? 10 : 60) ? step : 0;
        if (values[name] != 0) {
            set(&tree, name, step);
        } else {
            take_out(&tree, name);
        }
        if (step % 250 == 0 || (thin && step % 50 == 0)) {
            struct gs_digest_tree fresh = build(values);
            assert_same(&tree, &fresh, true);
            gs_digest_tree_close(&fresh);
        }
    }
    gs_digest_tree_close(&tree);
}

/* Regions compare their roots, whatever version each of them runs. */
static void test_root_is_that_of_other_versions(void **state) {
    (void)state;
    static const uint8_t expected[] = {0x52, 0x36, 0x43, 0x99, 0x92, 0x58, 0xb5, 0xe6, 0xeb, 0x2b, 0xb6,
                                       0x3d, 0x3b, 0xb4, 0x67, 0x44, 0xe4, 0xd7, 0x2a, 0x2e, 0x9b, 0x64,
                                       0xcc, 0xa6, 0xad, 0x4e, 0x40, 0xf7, 0x59, 0x4e, 0x9a, 0x44};
    uint32_t values[NAMES];
    uint64_t count;
    for (uint32_t i = 0; i < NAMES; i++) {
        values[i] = i + 1;
    }
    struct gs_digest_tree tree = build(values);
    gs_hash root = root_of(&tree, &count);
    assert_memory_equal(root.bytes, expected, sizeof expected);
    gs_digest_tree_close(&tree);
}

static void test_empty_and_single(void **state) {
    (void)state;
    struct gs_digest_tree a = new_tree();
    struct gs_digest_tree b = new_tree();
    uint64_t count = 1;
    (void)root_of(&a, &count);
    assert_int_equal(count, 0);
    set(&b, 1, 1);
    assert_same(&a, &b, false);
    take_out(&b, 2); /* not there */
    take_out(&b, 1);
    assert_same(&a, &b, true);
    assert_null(b.root);
}

static void test_emptied_one_by_one(void **state) {
    (void)state;
    uint32_t values[NAMES];
    for (uint32_t i = 0; i < NAMES; i++) {
        values[i] = i + 1;
    }
    struct gs_digest_tree tree = build(values);
    for (uint32_t i = 0; i < NAMES; i++) {
        take_out(&tree, i);
        values[i] = 0;
        if (i % 50 == 0 || i >= NAMES - 50) {
            struct gs_digest_tree fresh = build(values);
            assert_same(&tree, &fresh, true);
            gs_digest_tree_close(&fresh);
        }
    }
    assert_null(tree.root);
}

static void test_copies_stay_as_they_were(void **state) {
    (void)state;
    uint32_t values[NAMES];
    for (uint32_t i = 0; i < NAMES; i++) {
        values[i] = i + 1;
    }
    struct gs_digest_tree tree = build(values);
    struct gs_digest_tree copy;
    gs_digest_tree_share(&copy, &tree);
    for (uint32_t i = 0; i < NAMES; i += 3) {
        set(&tree, i, 9999);
        take_out(&tree, i + 1);
    }
    struct gs_digest_tree fresh = build(values);
    assert_same(&copy, &fresh, true);
    assert_same(&tree, &fresh, false);
    gs_digest_tree_close(&tree);
    assert_same(&copy, &fresh, true);
    gs_digest_tree_close(&copy);
    gs_digest_tree_close(&fresh);
}

/* At once, in any order, or one after the other: the same tree, which changes in the same way afterwards. */
static void test_built_at_once(void **state) {
    (void)state;
    static const uint32_t counts[] = {0, 1, 2, 16, 17, NAMES};
    static struct gs_digest_leaf leaves[NAMES];
    for (size_t round = 0; round < sizeof counts / sizeof counts[0]; round++) {
        struct gs_digest_tree one_by_one = new_tree();
        struct gs_digest_tree at_once = new_tree();
        for (uint32_t i = 0; i < counts[round]; i++) {
            uint32_t name = (i * 293 + 5) % NAMES;
            struct gs_digest_leaf *leaf = &leaves[i];
            leaf->name = name_of(name);
            leaf->path = gs_digest_path_of(key, leaf->name);
            gs_digest_leaf_hash(key, leaf->name, gs_slice_make(&name, sizeof name), &leaf->hash);
            set(&one_by_one, name, name);
        }
        gs_digest_tree_build(&at_once, leaves, counts[round]);
        assert_same(&at_once, &one_by_one, true);
        for (uint32_t i = 0; i < NAMES; i += 3) {
            set(&at_once, i, 9999);
            set(&one_by_one, i, 9999);
            take_out(&at_once, i + 1);
            take_out(&one_by_one, i + 1);
        }
        assert_same(&at_once, &one_by_one, true);
        gs_digest_tree_close(&at_once);
        gs_digest_tree_close(&one_by_one);
    }
}

static int count_leaf(void *context, const struct gs_digest_leaf *leaf) {
    (void)leaf;
    ++*(uint32_t *)context;
    return 0;
}

/* Walks both trees where they differ; counts the leaves of `a` that `b` has not. */
static uint32_t differing(const struct gs_digest_tree *a, const struct gs_digest_tree *b,
                          struct gs_digest_prefix prefix) {
    struct gs_digest_entry left[GS_DIGEST_FANOUT], right[GS_DIGEST_FANOUT];
    uint32_t count = 0;
    gs_digest_tree_children(a, &prefix, left);
    gs_digest_tree_children(b, &prefix, right);
    for (uint8_t i = 0; i < GS_DIGEST_FANOUT; i++) {
        struct gs_digest_prefix child = gs_digest_child(&prefix, i);
        bool same = left[i].kind == right[i].kind && memcmp(&left[i].hash, &right[i].hash, GS_HASH_SIZE) == 0;
        if (same || left[i].kind == GS_DIGEST_NONE) {
            continue;
        }
        if (left[i].kind == GS_DIGEST_INNER) {
            uint32_t below = 0;
            assert_int_equal(gs_digest_tree_visit(a, &child, count_leaf, &below), 0);
            assert_int_equal(below, left[i].count);
            count += differing(a, b, child);
        } else {
            struct gs_digest_entry beside[GS_DIGEST_FANOUT];
            bool found = false;
            gs_digest_tree_children(b, &child, beside); /* the leaf may stand deeper there */
            for (int j = 0; right[i].kind == GS_DIGEST_INNER && j < GS_DIGEST_FANOUT; j++) {
                found = found || memcmp(&beside[j].hash, &left[i].hash, GS_HASH_SIZE) == 0;
            }
            count += found ? 0 : 1;
        }
    }
    return count;
}

static void test_children_lead_to_the_difference(void **state) {
    (void)state;
    uint32_t values[NAMES];
    for (uint32_t i = 0; i < NAMES; i++) {
        values[i] = i + 1;
    }
    struct gs_digest_tree a = build(values);
    struct gs_digest_tree b = build(values);
    assert_int_equal(differing(&a, &b, (struct gs_digest_prefix){0}), 0);
    set(&b, 17, 9999);
    set(&b, 400, 9999);
    assert_int_equal(differing(&a, &b, (struct gs_digest_prefix){0}), 2);
    gs_digest_path path = gs_digest_path_of(key, gs_slice_make("t/17", 4));
    struct gs_digest_leaf leaf;
    assert_true(gs_digest_tree_find(&a, &path, &leaf));
    assert_int_equal(leaf.name.length, 4);
    assert_memory_equal(leaf.name.bytes, "t/17", 4);
    path.bytes[15] ^= 1;
    assert_false(gs_digest_tree_find(&a, &path, &leaf));
    gs_digest_tree_close(&a);
    gs_digest_tree_close(&b);
}

static void test_the_start_of_a_path_suffices_to_replace_a_leaf(void **state) {
    (void)state;
    struct gs_digest_tree a = new_tree();
    struct gs_digest_tree b = new_tree();
    for (uint32_t i = 0; i < NAMES; i++) {
        set(&a, i, 1);
        set(&b, i, 2);
    }
    for (uint32_t i = 0; i < NAMES; i++) {
        const gs_digest_path path = gs_digest_path_of(key, name_of(i));
        const uint16_t start = (uint16_t)(path.bytes[0] << 8 | path.bytes[1]);
        struct gs_digest_leaf leaf;
        assert_false(gs_digest_tree_find_named(&b, (uint16_t)~start, name_of(i), &leaf));
        assert_true(gs_digest_tree_find_named(&b, start, name_of(i), &leaf));
        gs_digest_tree_set(&a, &leaf.path, leaf.name, &leaf.hash);
    }
    assert_same(&a, &b, true);
    gs_digest_tree_close(&a);
    gs_digest_tree_close(&b);
}

static void test_clusters_do_not_compare(void **state) {
    (void)state;
    struct gs_digest_tree a = new_tree();
    gs_hash one, other;
    gs_cluster cluster = gs_cluster_from_name("another");
    uint8_t foreign[GS_DIGEST_KEY_SIZE];
    gs_digest_key(&cluster, foreign);
    struct gs_slice name = gs_slice_make("t/1", 3);
    gs_digest_leaf_hash(a.key, name, name, &one);
    gs_digest_leaf_hash(foreign, name, name, &other);
    assert_memory_not_equal(one.bytes, other.bytes, GS_HASH_SIZE);
    /* Where the name ends and the state begins is part of what is hashed. */
    gs_digest_leaf_hash(a.key, gs_slice_make("t/1x", 4), gs_slice_make("y", 1), &one);
    gs_digest_leaf_hash(a.key, gs_slice_make("t/1", 3), gs_slice_make("xy", 2), &other);
    assert_memory_not_equal(one.bytes, other.bytes, GS_HASH_SIZE);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_root_is_a_function_of_contents),
        cmocka_unit_test(test_root_is_that_of_other_versions),
        cmocka_unit_test(test_empty_and_single),
        cmocka_unit_test(test_emptied_one_by_one),
        cmocka_unit_test(test_copies_stay_as_they_were),
        cmocka_unit_test(test_children_lead_to_the_difference),
        cmocka_unit_test(test_the_start_of_a_path_suffices_to_replace_a_leaf),
        cmocka_unit_test(test_clusters_do_not_compare),
        cmocka_unit_test(test_built_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
