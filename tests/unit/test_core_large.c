/* Large aggregates: they are hashed by their parts, and whole for versions that know none. What looks at all of them
 * waits its turn behind the writes, and nothing that is asked for does. */
#include "node/core/digest/digest.h"
#include "node/core/log/checkpoint.h"
#include "node/core/log/keeping.h"
#include "node/core/state/cells.h"
#include "node/core/storage.h"
#include "tests/unit/core_fixture.h"

#include <stdio.h>

enum { EVENTS = 12, AN_EVENT = 900, KEEP_MS = 100, OP_BYTES = 300 };

/* t/large, a board. */
static int open_large(void **state) {
    struct core_fixture *fixture = calloc(1, sizeof *fixture);
    char *ops = malloc(AN_EVENT * OP_BYTES);
    assert_non_null(fixture);
    assert_non_null(ops);
    core_open(fixture, 0);
    assert_int_equal(core_start(fixture), 0);
    fixture->core->config.keep.behind_ms = KEEP_MS;
    for (int event = 0; event < EVENTS; event++) {
        size_t length = 0;
        for (int i = 0; i < AN_EVENT; i++) {
            int number = event * AN_EVENT + i;
            length += (size_t)snprintf(ops + length, OP_BYTES, "%s{'op':'score','path':'/b','member':'m%0*d','to':%d}",
                                       i > 0 ? "," : "[", number < 10 ? 1 : 150, number, i);
        }
        snprintf(ops + length, 64, "]");
        core_write(fixture, "large", ops);
    }
    free(ops);
    const struct gs_cell *cell = gs_cell_find(fixture->core, gs_slice_make("t", 1), gs_slice_make("large", 5));
    assert_true(gs_aggregate_bytes(cell->aggregate) >= GS_LARGE_BYTES);
    *state = fixture;
    return 0;
}

static int close_large(void **state) {
    core_close(*state);
    free(*state);
    return 0;
}

static void change_both(struct core_fixture *fixture) {
    core_write(fixture, "large", "[{'op':'score','path':'/b','member':'m7','by':1}]");
    core_write(fixture, "small", "[{'op':'increment','path':'/n','by':1}]");
}

static gs_hash take_root(struct core_fixture *fixture) {
    struct gs_digest_tree tree;
    gs_hash root;
    uint64_t count = 0;
    core_take_tree(fixture, &tree);
    gs_digest_tree_root(&tree, &root, &count);
    gs_digest_tree_close(&tree);
    return root;
}

static int hash_by_ticks(struct core_fixture *fixture) {
    int ticks = 0;
    for (; fixture->core->digest->dirty_count > 0; ticks++) {
        assert_in_range(ticks, 0, 100);
        core_tick(fixture, 20);
    }
    return ticks;
}

static void test_hashed_in_steps_then_by_what_has_changed(void **state) {
    struct core_fixture *fixture = *state;
    fixture->core->config.keep.behind_ms = 60000;
    assert_in_range(hash_by_ticks(fixture), 5, 100);
    change_both(fixture);
    assert_int_equal(hash_by_ticks(fixture), 1);
    gs_hash by_parts = take_root(fixture);
    core_restart(fixture);
    core_settle(fixture);
    gs_hash anew = take_root(fixture);
    assert_memory_equal(by_parts.bytes, anew.bytes, GS_HASH_SIZE);
}

/* Of few entries. */
static void write_texts(struct core_fixture *fixture, int first, int count) {
    for (int i = first; i < first + count; i++) {
        struct gs_buffer ops = {0};
        gs_buffer_printf(&ops, "[{'op':'set','path':'/t%d','value':'%0*d'}]%c", i, GS_LARGE_BYTES / 2, 0, 0);
        core_write(fixture, "texts", (const char *)ops.bytes);
        gs_buffer_close(&ops);
    }
}

static void test_digests_wait_but_for_who_asks(void **state) {
    struct core_fixture *fixture = *state;
    take_root(fixture);
    write_texts(fixture, 0, 2);
    core_tick(fixture, 1);
    assert_int_equal(fixture->core->digest->dirty_count, 0);
    write_texts(fixture, 2, 1);
    change_both(fixture);
    core_tick(fixture, 10);
    assert_int_equal(fixture->core->digest->dirty_count, 1);
    gs_hash asked = take_root(fixture);
    assert_int_equal(fixture->core->digest->dirty_count, 0);
    core_restart(fixture);
    core_settle(fixture);
    gs_hash anew = take_root(fixture);
    assert_memory_equal(asked.bytes, anew.bytes, GS_HASH_SIZE);
    write_texts(fixture, 3, 1);
    core_tick(fixture, 60000);
    core_tick(fixture, 60000);
    assert_int_equal(fixture->core->digest->dirty_count, 0);
}

static bool is_kept(const struct core_fixture *fixture, const char *id) {
    const struct gs_keep *keep = fixture->update.keep;
    bool found = false;
    for (uint32_t i = 0; keep != NULL && i < keep->count; i++) {
        found = found || gs_slice_is(keep->states[i].id, id);
    }
    return found;
}

/* What is not kept yet is in the log from `low` on: a start makes the same of it. */
static void test_kept_states_wait(void **state) {
    struct core_fixture *fixture = *state;
    core_tick(fixture, KEEP_MS + 1);
    assert_true(is_kept(fixture, "large"));
    core_keep(fixture);
    change_both(fixture);
    core_tick(fixture, KEEP_MS + 1);
    assert_true(is_kept(fixture, "small"));
    assert_false(is_kept(fixture, "large"));
    core_keep(fixture);
    gs_hash before = take_root(fixture);
    core_restart(fixture);
    core_settle(fixture);
    gs_hash after = take_root(fixture);
    assert_memory_equal(before.bytes, after.bytes, GS_HASH_SIZE);
    fixture->core->config.keep.behind_ms = KEEP_MS;
    core_write(fixture, "large", "[{'op':'score','path':'/b','member':'m7','by':1}]");
    fixture->core->digest->large_mono_ms = UINT64_MAX;
    core_tick(fixture, 60000);
    assert_true(is_kept(fixture, "large"));
    assert_int_equal(fixture->core->digest->dirty_count, 0); /* it was hashed for that */
    core_keep(fixture);
    before = take_root(fixture);
    core_restart(fixture);
    core_settle(fixture);
    after = take_root(fixture);
    assert_memory_equal(before.bytes, after.bytes, GS_HASH_SIZE);
}

/* Memory is short all the while in a region that has more state than that. */
static void test_kept_states_wait_without_room(void **state) {
    struct core_fixture *fixture = *state;
    core_tick(fixture, KEEP_MS + 1);
    core_keep(fixture);
    change_both(fixture);
    fixture->core->mono_ms += KEEP_MS;
    fixture->core->cold->is_pressed = true;
    assert_int_equal(gs_keep_consider(fixture->core, &fixture->update), 0);
    assert_true(is_kept(fixture, "small"));
    assert_false(is_kept(fixture, "large"));
}

/* The tree of a version without fingerprints, when there is t/large alone. */
static struct gs_digest_tree make_older_tree(const struct core_fixture *fixture) {
    const struct gs_cell *cell = gs_cell_find(fixture->core, gs_slice_make("t", 1), gs_slice_make("large", 5));
    struct gs_buffer canonical = encode_of(cell->aggregate, GS_ENCODE_CANONICAL);
    struct gs_digest_tree tree = {.root = NULL};
    gs_hash leaf;
    gs_digest_key(&fixture->config.cluster, tree.key);
    gs_digest_path path = gs_digest_path_of(tree.key, cell->entry.key);
    gs_digest_leaf_hash(tree.key, cell->entry.key, gs_slice_make(canonical.bytes, canonical.length), &leaf);
    gs_digest_tree_set(&tree, &path, cell->entry.key, &leaf);
    gs_buffer_close(&canonical);
    return tree;
}

static void test_what_an_older_version_attested_opens(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_digest_tree tree = make_older_tree(fixture);
    core_tick(fixture, KEEP_MS + 1);
    gs_buffer_close(&fixture->update.keep->core);
    gs_checkpoint_write(fixture->core, &tree, fixture->update.keep);
    gs_digest_tree_close(&tree);
    core_keep(fixture);
    core_restart(fixture);
    assert_true(fixture->core->base->attested);
}

/* A board that is emptied by more than one event can hold lets others write in between. */
static void test_others_write_while_a_board_is_emptied(void **state) {
    struct core_fixture *fixture = *state;
    int emptied = 0;
    int written = 0;
    struct gs_command *empty = core_write_new(1, &emptied);
    core_write_set(empty, 0, "large", "[{'op':'unset','path':'/b'}]");
    core_ask(fixture, empty);
    struct gs_command *other = core_write_new(1, &written);
    core_write_set(other, 0, "small", "[{'op':'increment','path':'/n','by':1}]");
    core_ask(fixture, other);
    for (int groups = 0; written == 0; groups++) {
        assert_in_range(groups, 0, 2);
        core_store(fixture, 0);
    }
    assert_int_equal(emptied, 0);
    core_settle(fixture);
    assert_int_equal(emptied, 1);
    assert_int_equal(empty->result.write.items[0].error, 0);
    const struct gs_cell *cell = gs_cell_find(fixture->core, gs_slice_make("t", 1), gs_slice_make("large", 5));
    assert_false(gs_aggregate_exists(cell->aggregate));
    gs_command_free(empty);
    gs_command_free(other);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_digests_wait_but_for_who_asks, open_large, close_large),
        cmocka_unit_test_setup_teardown(test_kept_states_wait, open_large, close_large),
        cmocka_unit_test_setup_teardown(test_kept_states_wait_without_room, open_large, close_large),
        cmocka_unit_test_setup_teardown(test_hashed_in_steps_then_by_what_has_changed, open_large, close_large),
        cmocka_unit_test_setup_teardown(test_what_an_older_version_attested_opens, open_large, close_large),
        cmocka_unit_test_setup_teardown(test_others_write_while_a_board_is_emptied, open_large, close_large),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
