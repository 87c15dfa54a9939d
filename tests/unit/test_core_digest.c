/* The digest of a core: it says what memory holds at a vector, is never ahead of the disk, and cuts find what lies
 * beyond them. */
#include "gossip/attestation.h"
#include "node/core/check.h"
#include "node/core/core.h"
#include "node/core/digest/digest.h"
#include "node/core/digest/digest_tree.h"
#include "node/core/storage.h"
#include "node/model/command.h"
#include "tests/unit/core_fixture.h"

#include <stdio.h>

static gs_hash root_of(const struct gs_digest_tree *tree) {
    gs_hash root;
    uint64_t count;
    gs_digest_tree_root(tree, &root, &count);
    return root;
}

struct fresh {
    struct gs_digest_tree tree;
    struct gs_arena names;
};

static int add_leaf(void *context, struct gs_slice type, struct gs_slice id, uint64_t version,
                    const struct gs_aggregate *aggregate) {
    struct fresh *fresh = context;
    struct gs_digest_tree *tree = &fresh->tree;
    struct gs_buffer name = {0};
    struct gs_buffer bytes = {0};
    gs_hash hash;
    assert_true(version > 0);
    gs_buffer_append(&name, type.bytes, type.length);
    gs_buffer_byte(&name, '/');
    gs_buffer_append(&name, id.bytes, id.length);
    assert_int_equal(gs_aggregate_encode(aggregate, GS_ENCODE_CANONICAL, &bytes), 0);
    struct gs_slice slice = gs_slice_make(gs_arena_copy(&fresh->names, name.bytes, name.length), name.length);
    gs_digest_path path = gs_digest_path_of(tree->key, slice);
    gs_digest_leaf_hash(tree->key, slice, gs_slice_make(bytes.bytes, bytes.length), &hash);
    gs_digest_tree_set(tree, &path, slice, &hash);
    gs_buffer_close(&name);
    gs_buffer_close(&bytes);
    return 0;
}

/* The tree that the core has, against one made of what is in memory now. */
static void assert_digest_is_memory(struct core_fixture *fixture, const struct gs_digest_tree *tree) {
    struct fresh fresh = {0};
    memcpy(fresh.tree.key, tree->key, sizeof fresh.tree.key);
    assert_int_equal(gs_core_visit(fixture->core, add_leaf, &fresh), 0);
    gs_hash expected = root_of(&fresh.tree);
    gs_hash root = root_of(tree);
    assert_memory_equal(root.bytes, expected.bytes, GS_HASH_SIZE);
    gs_digest_tree_close(&fresh.tree);
    gs_arena_close(&fresh.names);
}

static void test_follows_writes_of_all_regions(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_digest_tree tree;
    for (int i = 0; i < 5; i++) {
        core_write(fixture, i % 2 == 0 ? "a" : "b", "[{'op':'increment','path':'/n','by':3}]");
        struct gs_buffer record = author_write(fixture, 0, "c", "[{'op':'add','path':'/s','value':'x'}]", NULL);
        core_push(fixture, 0, &record);
        gs_buffer_close(&record);
        core_settle(fixture);
        core_take_tree(fixture, &tree);
        assert_digest_is_memory(fixture, &tree);
        gs_digest_tree_close(&tree);
        core_tick(fixture, 10);
    }
    core_restart(fixture);
    core_settle(fixture);
    core_take_tree(fixture, &tree);
    assert_digest_is_memory(fixture, &tree);
    gs_digest_tree_close(&tree);
}

static struct gs_command *ask_digest(struct core_fixture *fixture, int *answered) {
    struct gs_command *command = gs_command_new(GS_COMMAND_DIGEST);
    assert_non_null(command);
    command->owner = answered;
    core_ask(fixture, command);
    return command;
}

static char *text_of(struct gs_command *command) {
    char *text = strdup(core_json(command));
    assert_non_null(text);
    return text;
}

static void test_speaks_only_of_what_is_stored(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    int written = 0;
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    struct gs_command *at_rest = ask_digest(fixture, &answered);
    assert_int_equal(answered, 1);
    struct gs_command *write = core_write_new(1, &written);
    core_write_set(write, 0, "a", "[{'op':'increment','path':'/n','by':1}]");
    core_ask(fixture, write);
    struct gs_command *behind = ask_digest(fixture, &answered);
    assert_int_equal(answered, 1); /* a commit is in flight */
    core_store(fixture, 0);
    assert_int_equal(answered, 2);
    char *before = text_of(at_rest);
    char *after = text_of(behind);
    assert_string_not_equal(before, after);
    assert_non_null(strstr(before, "\"vector\":{\"home\":1}"));
    assert_non_null(strstr(after, "\"vector\":{\"home\":2}"));
    free(before);
    free(after);
    gs_command_free(at_rest);
    gs_command_free(behind);
    gs_command_free(write);
}

/* Between two commits under way the digest is that of the first one, though memory is further. */
static void test_is_that_of_the_sealed_group(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    int written = 0;
    struct gs_command *writes[3];
    struct gs_command *digest = NULL;
    for (int i = 0; i < 3; i++) {
        writes[i] = core_write_new(1, &written);
        core_write_set(writes[i], 0, "a", "[{'op':'increment','path':'/n','by':1}]");
    }
    core_ask(fixture, writes[0]);
    digest = ask_digest(fixture, &answered);
    core_ask(fixture, writes[1]);
    core_store(fixture, 0); /* the first; the second is sealed, and the digest with it */
    assert_int_equal(answered, 0);
    core_ask(fixture, writes[2]);
    core_store(fixture, 0);
    assert_int_equal(answered, 1);
    char *text = text_of(digest);
    assert_non_null(strstr(text, "\"vector\":{\"home\":2}"));
    free(text);
    core_settle(fixture);
    gs_command_free(digest);
    for (int i = 0; i < 3; i++) {
        gs_command_free(writes[i]);
    }
}

static void test_failed_commit_answers_the_digest(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    int written = 0;
    struct gs_command *write = core_write_new(1, &written);
    core_write_set(write, 0, "a", "[{'op':'increment','path':'/n','by':1}]");
    core_ask(fixture, write);
    struct gs_command *digest = ask_digest(fixture, &answered);
    core_store(fixture, GS_ESTORE);
    assert_int_equal(answered, 1);
    assert_int_equal(digest->error, GS_ESTORE);
    gs_command_free(write);
    gs_command_free(digest);
}

struct found {
    char ids[64];
};

static int note_cell(void *context, struct gs_cell *cell) {
    struct found *found = context;
    strncat(found->ids, (const char *)gs_cell_id(cell).bytes, gs_cell_id(cell).length);
    return 0;
}

static void test_cut_finds_what_lies_beyond(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_vector cut = {0};
    struct found found = {0};
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    core_write(fixture, "b", "[{'op':'increment','path':'/n','by':1}]");
    gs_vector_copy(&cut, gs_core_stored(fixture->core));
    assert_int_equal(gs_digest_visit_beyond(fixture->core, &cut, note_cell, &found), 0);
    assert_string_equal(found.ids, "");
    struct gs_buffer record = author_write(fixture, 0, "c", "[{'op':'increment','path':'/n','by':1}]", NULL);
    core_push(fixture, 0, &record);
    gs_buffer_close(&record);
    core_settle(fixture);
    core_write(fixture, "b", "[{'op':'increment','path':'/n','by':1}]");
    assert_int_equal(gs_digest_visit_beyond(fixture->core, &cut, note_cell, &found), 0);
    assert_string_equal(found.ids, "bc");
    /* What the other region has not got of us alone. */
    found = (struct found){0};
    gs_vector_close(&cut);
    gs_vector_copy(&cut, gs_core_stored(fixture->core));
    for (uint32_t i = 0; i < cut.count; i++) {
        if (!gs_origin_equal(&cut.heads[i].origin, &fixture->authors[0].origin)) {
            cut.heads[i].seq = 1;
        }
    }
    assert_int_equal(gs_digest_visit_beyond(fixture->core, &cut, note_cell, &found), 0);
    assert_string_equal(found.ids, "b");
    gs_vector_close(&cut);
}

/* An event of ours that waits for its batch is older than the batches that are applied meanwhile. */
static void test_cut_finds_what_waited_for_its_batch(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_vector cut = {0};
    struct found found = {0};
    int written = 0;
    struct gs_command *writes[2];
    for (int i = 0; i < 2; i++) {
        writes[i] = core_write_new(1, &written);
        core_write_set(writes[i], 0, i == 0 ? "a" : "b", "[{'op':'increment','path':'/n','by':1}]");
        core_ask(fixture, writes[i]);
    }
    struct gs_buffer record = author_write(fixture, 0, "c", "[{'op':'increment','path':'/n','by':1}]", NULL);
    core_push(fixture, 0, &record);
    gs_buffer_close(&record);
    core_settle(fixture);
    gs_vector_copy(&cut, gs_core_stored(fixture->core));
    struct gs_head *own = (struct gs_head *)gs_vector_find(&cut, &fixture->core->origins.self->origin);
    assert_int_equal(own->seq, 2);
    own->seq = 1;
    assert_int_equal(gs_digest_visit_beyond(fixture->core, &cut, note_cell, &found), 0);
    assert_string_equal(found.ids, "b");
    gs_vector_close(&cut);
    gs_command_free(writes[0]);
    gs_command_free(writes[1]);
}

/* Also when the batches beyond the cut are more than are remembered. */
static void test_cut_of_long_ago(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_vector none = {0};
    struct found found = {0};
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    struct gs_head head = *gs_vector_find(gs_core_stored(fixture->core), &fixture->core->origins.self->origin);
    for (uint32_t i = 0; i < GS_DIGEST_BATCHES + 2; i++) {
        fixture->core->mono_ms += 1000;
        assert_int_equal(gs_digest_advanced(fixture->core, &head, false), 0);
    }
    assert_int_equal(fixture->core->digest->forgot.count, 1);
    assert_int_equal(gs_digest_visit_beyond(fixture->core, &none, note_cell, &found), 0);
    assert_string_equal(found.ids, "a");
}

/* With so many evicted states, a search of all aggregates is no alternative. */
static void test_cut_before_a_minute_of_small_commits(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_core *core = fixture->core;
    struct gs_vector cut = {0};
    struct found found = {0};
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    core->digest->forgot_change = core->digest->changes;
    core_tick(fixture, 1000);
    core_write(fixture, "b", "[{'op':'increment','path':'/n','by':1}]");
    gs_vector_copy(&cut, gs_core_stored(core));
    core_write(fixture, "c", "[{'op':'increment','path':'/n','by':1}]");
    for (uint64_t seq = 1; seq <= 60000; seq++) {
        const struct gs_head head = {.origin = fixture->authors[seq % 3].origin, .seq = seq};
        core->mono_ms++;
        assert_int_equal(gs_digest_advanced(core, &head, false), 0);
    }
    core->stats.cold = GS_DIGEST_GONE + 1;
    assert_int_equal(gs_digest_visit_beyond(core, &cut, note_cell, &found), 0);
    core->stats.cold = 0;
    assert_string_equal(found.ids, "c");
    gs_vector_close(&cut);
}

static void test_statement_is_signed(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_digest_tree tree;
    struct gs_attestation attestation;
    struct gs_vector vector = {0};
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    gs_vector_copy(&vector, gs_core_stored(fixture->core));
    core_take_tree(fixture, &tree);
    gs_digest_attest(fixture->core, &tree, &vector, &attestation);
    const gs_cluster *cluster = &fixture->config.cluster;
    gs_cluster other = gs_cluster_from_name("other");
    assert_int_equal(gs_attestation_verify(&attestation, cluster), 0);
    assert_int_equal(gs_attestation_verify(&attestation, &other), GS_ESIGNATURE);
    attestation.root.bytes[31] ^= 1;
    assert_int_equal(gs_attestation_verify(&attestation, cluster), GS_ESIGNATURE);
    attestation.root.bytes[31] ^= 1;
    attestation.count++;
    assert_int_equal(gs_attestation_verify(&attestation, cluster), GS_ESIGNATURE);
    attestation.count--;
    vector.heads[0].seq++;
    assert_int_equal(gs_attestation_verify(&attestation, cluster), GS_ESIGNATURE);
    vector.heads[0].seq--;
    vector.heads[0].hash.bytes[0] ^= 1;
    assert_int_equal(gs_attestation_verify(&attestation, cluster), GS_ESIGNATURE);
    vector.heads[0].hash.bytes[0] ^= 1;
    attestation.key = fixture->authors[0].keys.public_key;
    assert_int_equal(gs_attestation_verify(&attestation, cluster), GS_ESIGNATURE);
    gs_digest_tree_close(&tree);
    gs_vector_close(&vector);
}

/* Only what was not hashed for minutes is hashed again. */
static void test_scrubbing_is_for_what_is_old(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_digest *digest = fixture->core->digest;
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    assert_int_equal(gs_scrub_begin(fixture->core), 0);
    for (uint32_t ms = 0; ms < GS_SCRUB_FRESH_MS; ms += GS_SCRUB_FRESH_MS / 2) {
        core_tick(fixture, GS_SCRUB_FRESH_MS / 2);
        core_settle(fixture);
    }
    core_write(fixture, "b", "[{'op':'increment','path':'/n','by':1}]");
    assert_int_equal(gs_scrub_begin(fixture->core), 1);
    assert_true(gs_scrub_busy(fixture->core));
    assert_true(digest->scrub_last < digest->changes);
    gs_scrub_step(fixture->core);
    assert_int_equal(digest->scrub_passes, 1);
    assert_int_equal(gs_scrub_begin(fixture->core), 1); /* that will do */
    core_tick(fixture, GS_SCRUB_FRESH_MS);
    assert_int_equal(gs_scrub_begin(fixture->core), 2);
}

enum { PLAYERS = 40, PLAYERS_PER_STEP_MAX = 16 };

/* Each has about 40 KB when it is packed. */
static void write_players(struct core_fixture *fixture) {
    struct gs_buffer ops = {0};
    for (int i = 0; i < 500; i++) {
        gs_buffer_printf(&ops, "%c{'op':'set','path':'/bag/i%d','value':'%050d'}", i == 0 ? '[' : ',', i, i);
    }
    gs_buffer_append(&ops, "]", 2);
    fixture->core->config.keep.behind_ms = UINT32_MAX; /* a checkpoint would hash them */
    for (int i = 0; i < PLAYERS; i++) {
        char id[16];
        snprintf(id, sizeof id, "p%d", i);
        core_write(fixture, id, (const char *)ops.bytes);
    }
    gs_buffer_close(&ops);
}

static void test_players_are_hashed_on_demand_in_steps(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_digest *digest = fixture->core->digest;
    int answered = 0;
    write_players(fixture);
    core_tick(fixture, 1);
    core_settle(fixture);
    struct gs_command *command = ask_digest(fixture, &answered);
    assert_in_range(digest->dirty_count, PLAYERS, PLAYERS + 1);
    while (answered == 0) {
        uint64_t before = digest->dirty_count;
        assert_int_equal(fixture->update.next_mono_ms, fixture->mono_ms + 1);
        core_tick(fixture, 1);
        assert_in_range(before - digest->dirty_count, 1, (1 + answered) * PLAYERS_PER_STEP_MAX);
    }
    assert_int_equal(command->error, 0);
    assert_digest_is_memory(fixture, &digest->tree);
    gs_command_free(command);
}

static void test_a_digest_is_answered_although_the_backlog_stays(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    write_players(fixture);
    struct gs_command *command = ask_digest(fixture, &answered);
    for (int tick = 0; tick < PLAYERS && answered == 0; tick++) {
        for (int i = 0; i < PLAYERS + 1; i++) {
            gs_digest_changed(fixture->core, fixture->core->digest->oldest);
        }
        core_tick(fixture, 1);
        core_settle(fixture);
    }
    assert_int_equal(answered, 1);
    gs_command_free(command);
}

static void test_players_are_scrubbed_in_steps(void **state) {
    struct core_fixture *fixture = *state;
    int steps = 0;
    write_players(fixture);
    for (int i = 0; i < 2; i++) {
        core_tick(fixture, GS_SCRUB_FRESH_MS / 2);
        core_settle(fixture);
    }
    gs_digest_flush(fixture->core);
    assert_int_equal(gs_scrub_begin(fixture->core), 1);
    for (; gs_scrub_busy(fixture->core); steps++) {
        gs_scrub_step(fixture->core);
    }
    assert_in_range(steps, PLAYERS / PLAYERS_PER_STEP_MAX + 1, PLAYERS);
}

/* Such a step may have computed its response from a state with missing fields. */
static void test_a_failure_to_unpack_withholds_the_step(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_update update = {0};
    int answered = 0;
    struct gs_command *write = core_write_new(1, &answered);
    core_write_set(write, 0, "a", "[{'op':'increment','path':'/n','by':1}]");
    fixture->core->cells.packer.error = GS_ENOMEM;
    const struct gs_core_event event = {
        .type = GS_CORE_COMMAND, .command = write, .now_ms = fixture->now_ms, .mono_ms = fixture->mono_ms};
    assert_int_equal(gs_core_step(fixture->core, &event, &update), GS_ENOMEM);
    assert_string_equal(update.broken->name, "fields-unpack");
    assert_true(update.halt && !update.has_commit);
    assert_int_equal(write->error, GS_ESHUTDOWN);
    gs_update_clear(&update);
    gs_command_free(write);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_follows_writes_of_all_regions, core_setup_one_linked, core_teardown),
        cmocka_unit_test_setup_teardown(test_speaks_only_of_what_is_stored, core_setup_one_linked, core_teardown),
        cmocka_unit_test_setup_teardown(test_is_that_of_the_sealed_group, core_setup_one_linked, core_teardown),
        cmocka_unit_test_setup_teardown(test_failed_commit_answers_the_digest, core_setup_one_linked, core_teardown),
        cmocka_unit_test_setup_teardown(test_cut_finds_what_lies_beyond, core_setup_one_linked, core_teardown),
        cmocka_unit_test_setup_teardown(test_cut_finds_what_waited_for_its_batch, core_setup_one_linked, core_teardown),
        cmocka_unit_test_setup_teardown(test_cut_before_a_minute_of_small_commits, core_setup_one_linked,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_cut_of_long_ago, core_setup_one_linked, core_teardown),
        cmocka_unit_test_setup_teardown(test_statement_is_signed, core_setup_one_linked, core_teardown),
        cmocka_unit_test_setup_teardown(test_scrubbing_is_for_what_is_old, core_setup_one_linked, core_teardown),
        cmocka_unit_test_setup_teardown(test_players_are_hashed_on_demand_in_steps, core_setup_one_linked,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_a_digest_is_answered_although_the_backlog_stays, core_setup_one_linked,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_players_are_scrubbed_in_steps, core_setup_one_linked, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_failure_to_unpack_withholds_the_step, core_setup_one_linked,
                                        core_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
