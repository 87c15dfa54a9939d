/* Snapshots from peers that lie: every lie is noticed by a hash or a signature, names the peer, is bounded, and leaves
 * nothing behind; another peer is asked, and in the end the log will do. */
#include "gossip/attestation.h"
#include "gossip/snapshot.h"
#include "node/core/digest/digest.h"
#include "node/core/digest/digest_tree.h"
#include "node/core/snapshot/giving.h"
#include "node/core/storage.h"
#include "tests/unit/core_fixture.h"

#include <stdio.h>

enum { LIAR = 0, OTHER = 1, EVENTS = 50000, LEAVES = 40 };

struct world {
    struct core_fixture fixture;
    struct gs_head head; /* that both peers tell of */
    struct gs_digest_tree tree;
    char names[LEAVES][16];  /* of what the liar signs */
    struct gs_buffer chunk;  /* all of it, as it should be */
    struct gs_snapshot root; /* borrowed vector */
    gs_hash root_hash;
    uint64_t session;
};

/* What the last step asked of a peer. */
static enum gs_snapshot_op asked(struct world *world, uint32_t author) {
    const struct gs_update *update = &world->fixture.update;
    enum gs_snapshot_op op = GS_SNAPSHOT_END;
    for (uint32_t i = 0; i < update->send_count; i++) {
        struct gs_slice body;
        struct gs_snapshot snapshot;
        const struct gs_core_send *send = &update->sends[i];
        struct gs_slice message = gs_slice_make(send->message.bytes, send->message.length);
        if (send->peer == author + 1 && gs_message_read_snapshot(message, &body)) {
            assert_int_equal(gs_snapshot_decode(body, &snapshot), 0);
            op = snapshot.op;
            world->session = snapshot.session;
            gs_snapshot_close(&snapshot);
        }
    }
    return op;
}

static void say(struct world *world, uint32_t author, struct gs_snapshot *snapshot) {
    struct gs_buffer body = {0};
    struct gs_buffer message = {0};
    snapshot->session = world->session;
    gs_snapshot_write(snapshot, &body);
    gs_message_write_snapshot(gs_slice_make(body.bytes, body.length), &message);
    core_step(
        &world->fixture,
        (struct gs_core_event){.type = GS_CORE_MESSAGE,
                               .peer = {.peer = author + 1, .message = gs_slice_make(message.bytes, message.length)}});
    gs_buffer_close(&body);
    gs_buffer_close(&message);
}

/* So many aggregates, and a root over them that the liar has signed. */
static void make_snapshot(struct world *world, uint32_t leaves) {
    const struct test_author *liar = &world->fixture.authors[LIAR];
    memcpy(world->tree.key, world->fixture.core->digest->tree.key, sizeof world->tree.key);
    gs_write_array(&world->chunk, 4 * leaves);
    for (uint32_t i = 0; i < leaves; i++) {
        char *name = world->names[i];
        struct gs_buffer full = {0};
        gs_hash hash;
        int length = snprintf(name, sizeof world->names[i], "t/%u", i);
        struct gs_slice text = gs_slice_make(name, (size_t)length);
        assert_int_equal(gs_aggregate_encode(world->fixture.core->cells.empty, GS_ENCODE_FULL, &full), 0);
        gs_digest_leaf_of(&world->tree, text, world->fixture.core->cells.empty, &hash);
        gs_digest_path path = gs_digest_path_of(world->tree.key, text);
        gs_digest_tree_set(&world->tree, &path, text, &hash);
        gs_snapshot_write_leaf(text, 1, 7, gs_slice_make(full.bytes, full.length), &world->chunk);
        gs_buffer_close(&full);
    }
    world->root = (struct gs_snapshot){
        .op = GS_SNAPSHOT_ROOT, .vector = {.heads = &world->head, .count = 1}, .bytes = 1000, .part_count = 1};
    gs_snapshot_parts_add(&world->root.parts, gs_slice_make("nothing that a start knows", 26));
    gs_digest_tree_root(&world->tree, &world->root.root, &world->root.leaves);
    gs_snapshot_sign(&world->root, &world->fixture.config.cluster, &liar->keys, &world->root_hash);
}

static int open_world(void **state) {
    struct world *world = calloc(1, sizeof *world);
    core_open(&world->fixture, 0);
    assert_int_equal(core_start(&world->fixture), 0);
    world->fixture.core->config.bootstrap_events = 100;
    world->head = (struct gs_head){.origin = world->fixture.authors[2].origin, .seq = EVENTS, .hash = {{1}}};
    make_snapshot(world, LEAVES);
    core_link(&world->fixture, LIAR, &world->head, 1);
    core_tell(&world->fixture, LIAR, GS_VECTOR_TELL, &world->head, 1);
    core_link(&world->fixture, OTHER, &world->head, 1);
    core_tell(&world->fixture, OTHER, GS_VECTOR_TELL, &world->head, 1);
    assert_true(world->fixture.core->bootstrap->active);
    world->session = world->fixture.core->bootstrap->session;
    *state = world;
    return 0;
}

static int close_world(void **state) {
    struct world *world = *state;
    gs_digest_tree_close(&world->tree);
    gs_buffer_close(&world->chunk);
    core_close(&world->fixture);
    free(world);
    return 0;
}

/* The liar is dropped and named, nothing is installed, and the other one is asked. */
static void assert_caught(struct world *world, const char *why) {
    const struct gs_bootstrap *bootstrap = world->fixture.core->bootstrap;
    assert_true(core_dropped(&world->fixture, LIAR));
    assert_null(world->fixture.update.install);
    if (strstr(bootstrap->trouble, why) == NULL || strstr(bootstrap->trouble, "region-0") == NULL) {
        fail_msg("it says: %s", bootstrap->trouble);
    }
    assert_int_equal(core_stats(&world->fixture).snapshots_refused, 1);
    assert_false(core_stats(&world->fixture).started);
    core_tick(&world->fixture, 1);
    assert_int_equal(world->fixture.core->bootstrap->link, OTHER + 1);
    assert_int_equal(core_stats(&world->fixture).aggregates, 0);
}

static void test_forged_root(void **state) {
    struct world *world = *state;
    struct gs_snapshot root = world->root;
    root.leaves++;
    say(world, LIAR, &root);
    assert_caught(world, "signature");
}

static void begin(struct world *world) {
    struct gs_snapshot root = world->root;
    say(world, LIAR, &root);
    assert_int_equal(asked(world, LIAR), GS_SNAPSHOT_WANT);
}

static void give(struct world *world, struct gs_slice body, bool is_signed) {
    struct gs_compare_prefix prefix = {.depth = 0};
    struct gs_snapshot chunk = {.op = GS_SNAPSHOT_CHUNK, .count = 1, .prefixes = &prefix, .body = body};
    gs_snapshot_sign_chunk(&chunk, &world->root_hash, &world->fixture.authors[is_signed ? LIAR : OTHER].keys);
    say(world, LIAR, &chunk);
}

static void test_forged_chunk(void **state) {
    struct world *world = *state;
    begin(world);
    struct gs_buffer forged = {0};
    gs_buffer_append(&forged, world->chunk.bytes, world->chunk.length);
    for (size_t i = 0; i + 3 < forged.length; i++) { /* t/17 becomes t/1x, which is another aggregate */
        if (memcmp(forged.bytes + i, "t/17", 4) == 0) {
            forged.bytes[i + 3] = 'x';
        }
    }
    give(world, gs_slice_make(forged.bytes, forged.length), true);
    gs_buffer_close(&forged);
    assert_caught(world, "snapshot does not match the signed root hash");
}

static void test_chunk_of_somebody_else(void **state) {
    struct world *world = *state;
    begin(world);
    give(world, gs_slice_make(world->chunk.bytes, world->chunk.length), false);
    assert_caught(world, "snapshot does not match the signed root hash");
}

static void test_chunk_cut_short(void **state) {
    struct world *world = *state;
    begin(world);
    give(world, gs_slice_make("\x90", 1), true);
    assert_caught(world, "snapshot does not match the signed root hash");
}

/* Describes a snapshot of several chunks. Returns how many of them the node then requests at once. */
static uint32_t begin_with_chunks(struct world *world) {
    struct gs_snapshot root = world->root;
    struct gs_snapshot_children children = {0};
    struct gs_digest_entry entries[GS_DIGEST_FANOUT];
    root.bytes = 3 * GS_BOOTSTRAP_CHUNK_BYTES;
    gs_snapshot_sign(&root, &world->fixture.config.cluster, &world->fixture.authors[LIAR].keys, &world->root_hash);
    say(world, LIAR, &root);
    assert_int_equal(asked(world, LIAR), GS_SNAPSHOT_OPEN);
    gs_digest_tree_children(&world->tree, &(struct gs_digest_prefix){0}, entries);
    for (uint32_t i = 0; i < GS_DIGEST_FANOUT; i++) {
        children.inner |= (uint16_t)(entries[i].kind == GS_DIGEST_INNER ? 1U << i : 0);
        children.leaf |= (uint16_t)(entries[i].kind == GS_DIGEST_LEAF ? 1U << i : 0);
        children.hashes[i] = entries[i].hash;
        children.counts[i] = entries[i].count;
    }
    say(world, LIAR, &(struct gs_snapshot){.op = GS_SNAPSHOT_NODES, .count = 1, .children = &children});
    assert_int_equal(asked(world, LIAR), GS_SNAPSHOT_WANT);
    return 1 + world->fixture.core->bootstrap->ahead_count;
}

static void test_a_chunk_out_of_order_restarts_the_transfer(void **state) {
    struct world *world = *state;
    assert_int_equal(begin_with_chunks(world), 1 + GS_SNAPSHOT_AHEAD);
    give(world, gs_slice_make(world->chunk.bytes, world->chunk.length), true);
    assert_false(core_dropped(&world->fixture, LIAR));
    assert_int_equal(asked(world, OTHER), GS_SNAPSHOT_ASK);
}

/* Asks for parts of the one aggregate that there is: it is too large for a chunk. */
static void begin_with_parts(struct world *world) {
    struct gs_snapshot large = {.op = GS_SNAPSHOT_END, .end = GS_SNAPSHOT_LARGE};
    gs_digest_tree_close(&world->tree);
    world->tree.root = NULL;
    gs_buffer_close(&world->chunk);
    make_snapshot(world, 1);
    begin(world);
    say(world, LIAR, &large);
    assert_int_equal(asked(world, LIAR), GS_SNAPSHOT_PART);
}

/* The aggregate and the signature behind it, without so many bytes at the end, as part `part`. */
static void give_leaf(struct world *world, uint32_t part, size_t without) {
    struct gs_compare_prefix prefix = {.depth = 0};
    struct gs_snapshot chunk = {.count = 1, .prefixes = &prefix};
    struct gs_buffer leaf = {0};
    chunk.body = gs_slice_make(world->chunk.bytes, world->chunk.length);
    gs_snapshot_sign_chunk(&chunk, &world->root_hash, &world->fixture.authors[LIAR].keys);
    gs_buffer_append(&leaf, world->chunk.bytes, world->chunk.length);
    gs_buffer_append(&leaf, chunk.signature, sizeof chunk.signature);
    struct gs_snapshot core = {
        .op = GS_SNAPSHOT_CORE, .part = part, .body = gs_slice_make(leaf.bytes, leaf.length - without)};
    say(world, LIAR, &core);
    gs_buffer_close(&leaf);
}

static void test_aggregate_in_parts(void **state) {
    struct world *world = *state;
    begin_with_parts(world);
    give_leaf(world, world->root.part_count, 0);
    assert_int_equal(world->fixture.update.stage_count, 1);
    assert_int_equal(asked(world, LIAR), GS_SNAPSHOT_PART); /* of what a start needs */
    assert_int_equal(world->fixture.core->bootstrap->phase, GS_BOOTSTRAP_BESIDES);
}

static void test_aggregate_in_forged_parts(void **state) {
    struct world *world = *state;
    begin_with_parts(world);
    give_leaf(world, world->root.part_count, 1);
    assert_caught(world, "snapshot does not match the signed root hash");
}

static void test_aggregate_in_other_parts(void **state) {
    struct world *world = *state;
    begin_with_parts(world);
    give_leaf(world, world->root.part_count + 1, 0);
    assert_caught(world, "was not requested");
}

static void test_aggregate_without_signature(void **state) {
    struct world *world = *state;
    begin_with_parts(world);
    give_leaf(world, world->root.part_count, world->chunk.length + 1);
    assert_caught(world, "without a signature");
}

/* A sender whose session ends amid the parts is no reason to give the snapshot up. */
static void test_sender_is_busy_amid_the_parts(void **state) {
    struct world *world = *state;
    struct gs_snapshot busy = {.op = GS_SNAPSHOT_END, .end = GS_SNAPSHOT_BUSY};
    begin_with_parts(world);
    say(world, LIAR, &busy);
    assert_false(core_stats(&world->fixture).started);
    core_tick(&world->fixture, 2000);
    assert_true(asked(world, LIAR) == GS_SNAPSHOT_ASK || asked(world, OTHER) == GS_SNAPSHOT_ASK);
}

/* What hashes up to the root is staged; what a start needs besides does not let one begin. */
static void test_besides_are_tried(void **state) {
    struct world *world = *state;
    begin(world);
    give(world, gs_slice_make(world->chunk.bytes, world->chunk.length), true);
    assert_int_equal(world->fixture.update.stage_count, 1);
    assert_int_equal(asked(world, LIAR), GS_SNAPSHOT_PART);
    struct gs_snapshot part = {.op = GS_SNAPSHOT_CORE, .body = gs_slice_make("nothing that a start knows", 26)};
    say(world, LIAR, &part);
    assert_int_equal(world->fixture.core->bootstrap->phase,
                     GS_BOOTSTRAP_CONFIRMING); /* the other one's word is missing */
    assert_null(world->fixture.update.install);
    core_step(&world->fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = OTHER + 1}});
    core_tick(&world->fixture, 2000); /* nobody who could give it */
    assert_true(core_dropped(&world->fixture, LIAR));
    assert_null(world->fixture.update.install);
    assert_int_equal(core_stats(&world->fixture).snapshots_refused, 1);
    assert_int_equal(core_stats(&world->fixture).aggregates, 0);
}

static void test_other_parts(void **state) {
    struct world *world = *state;
    begin(world);
    give(world, gs_slice_make(world->chunk.bytes, world->chunk.length), true);
    struct gs_snapshot part = {.op = GS_SNAPSHOT_CORE, .body = gs_slice_make("something else", 14)};
    say(world, LIAR, &part);
    assert_caught(world, "parts of the peer's snapshot do not match");
}

/* Nodes that do not hash to what is known of them, however many the liar has. */
static void test_endless_nodes(void **state) {
    struct world *world = *state;
    const struct test_author *liar = &world->fixture.authors[LIAR];
    struct gs_snapshot root = world->root;
    root.leaves = 1000000;
    root.bytes = 50;
    gs_snapshot_sign(&root, &world->fixture.config.cluster, &liar->keys, NULL);
    say(world, LIAR, &root);
    assert_int_equal(asked(world, LIAR), GS_SNAPSHOT_OPEN);
    struct gs_snapshot_children children = {.inner = UINT16_MAX};
    for (int i = 0; i < GS_COMPARE_FANOUT; i++) {
        children.counts[i] = 1000000 / GS_COMPARE_FANOUT;
    }
    struct gs_snapshot nodes = {.op = GS_SNAPSHOT_NODES, .count = 1, .children = &children};
    say(world, LIAR, &nodes);
    assert_caught(world, "nodes do not match");
}

static void test_too_many_leaves(void **state) {
    struct world *world = *state;
    struct gs_snapshot root = world->root;
    root.leaves = UINT64_C(1) << 40;
    gs_snapshot_sign(&root, &world->fixture.config.cluster, &world->fixture.authors[LIAR].keys, NULL);
    say(world, LIAR, &root);
    assert_caught(world, "snapshot is malformed");
}

static void second_says(struct world *world, const struct gs_compare *word) {
    struct gs_buffer body = {0};
    struct gs_buffer message = {0};
    gs_compare_write(word, &body);
    gs_message_write_compare(gs_slice_make(body.bytes, body.length), &message);
    core_step(
        &world->fixture,
        (struct gs_core_event){.type = GS_CORE_MESSAGE,
                               .peer = {.peer = OTHER + 1, .message = gs_slice_make(message.bytes, message.length)}});
    gs_buffer_close(&body);
    gs_buffer_close(&message);
}

/* Its root at the cut may take the other member long: it is not asked again while it works on it. */
static void test_second_is_given_time(void **state) {
    struct world *world = *state;
    struct gs_bootstrap *bootstrap = world->fixture.core->bootstrap;
    core_tick(&world->fixture, 2000);
    begin(world);
    uint64_t first = bootstrap->second_session;
    assert_int_equal(bootstrap->second_link, OTHER + 1);
    core_tick(&world->fixture, GS_COMPARE_ANSWER_MS / 2);
    struct gs_compare again = {0};
    assert_false(core_compared(&world->fixture, GS_COMPARE_ASK, &again));
    assert_int_equal(bootstrap->second_session, first);
    const struct gs_compare busy = {.op = GS_COMPARE_END, .session = first, .end = GS_COMPARE_BUSY};
    second_says(world, &busy);
    core_tick(&world->fixture, GS_BOOTSTRAP_SECOND_MS - 1);
    assert_int_equal(bootstrap->second_session, first);
    core_tick(&world->fixture, 1);
    assert_int_not_equal(bootstrap->second_session, first);
    uint64_t second = bootstrap->second_session; /* to which there is no answer at all */
    give(world, gs_slice_make(world->chunk.bytes, world->chunk.length), true);
    struct gs_snapshot part = {.op = GS_SNAPSHOT_CORE, .body = gs_slice_make("nothing that a start knows", 26)};
    say(world, LIAR, &part);
    core_tick(&world->fixture, GS_COMPARE_ANSWER_MS);
    assert_true(core_compared(&world->fixture, GS_COMPARE_ASK, &again));
    assert_int_equal(again.session, second); /* so that a late response still counts */
    gs_compare_close(&again);
}

/* A sender that has just started has few states in memory, and estimates their size far too low. */
static void test_the_first_chunk_is_small(void **state) {
    struct world *world = *state;
    struct gs_snapshot root = world->root;
    root.leaves = 1000;
    gs_snapshot_sign(&root, &world->fixture.config.cluster, &world->fixture.authors[LIAR].keys, NULL);
    say(world, LIAR, &root);
    assert_int_equal(asked(world, LIAR), GS_SNAPSHOT_OPEN);
}

static void test_a_sender_with_a_long_log_gets_more_time(void **state) {
    struct world *world = *state;
    core_tick(&world->fixture, GS_BOOTSTRAP_ANSWER_MS);
    assert_int_equal(world->fixture.core->bootstrap->failures, 0);
    core_tick(&world->fixture, 1000);
    assert_int_equal(world->fixture.core->bootstrap->failures, 1);
}

/* The other member has a different state for the same events: the snapshot is not taken, whole as it is. */
static void test_contradicted(void **state) {
    struct world *world = *state;
    core_tick(&world->fixture, 2000);
    begin(world);
    uint64_t session = world->fixture.core->bootstrap->second_session;
    assert_int_equal(world->fixture.core->bootstrap->second_link, OTHER + 1);
    struct gs_compare word = {.op = GS_COMPARE_ROOT,
                              .session = session,
                              .vector = {.heads = &world->head, .count = 1},
                              .root = {{9}},
                              .leaves = LEAVES};
    const struct test_author *other = &world->fixture.authors[OTHER];
    struct gs_attestation attestation = {
        .key = other->keys.public_key, .vector = &word.vector, .root = word.root, .count = LEAVES};
    gs_attestation_sign(&attestation, &world->fixture.config.cluster, &other->keys);
    memcpy(word.signature, attestation.signature, sizeof word.signature);
    second_says(world, &word);
    assert_caught(world, "a different state for the same events");
}

/* With nobody left, it is done by the log, and writes are taken again. */
static void test_nobody_left(void **state) {
    struct world *world = *state;
    struct gs_snapshot root = world->root;
    root.leaves++;
    core_step(&world->fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = OTHER + 1}});
    say(world, LIAR, &root);
    core_tick(&world->fixture, 10);
    assert_true(core_stats(&world->fixture).started);
    assert_false(world->fixture.core->bootstrap->active);
}

/* The request that opens every link has made the peer send its log. Credit would make it send the rest. */
static void test_no_credit_for_the_log(void **state) {
    struct core_fixture *fixture = &((struct world *)*state)->fixture;
    struct gs_buffer record = author_write(fixture, OTHER, "a", "[{'op':'increment','path':'/n','by':1}]", NULL);
    core_deliver(fixture, OTHER, GS_BATCHES_MORE, &record, 1);
    for (int step = 0; step < 3; step++) {
        for (uint32_t i = 0; i < fixture->update.send_count; i++) {
            const struct gs_buffer *sent = &fixture->update.sends[i].message;
            struct gs_message message = {0};
            (void)gs_message_decode(sent->bytes, sent->length, &message); /* it fails for a snapshot's message */
            assert_int_not_equal(message.kind, GS_MESSAGE_CREDIT);
            gs_message_close(&message);
        }
        core_tick(fixture, 100);
    }
    gs_buffer_close(&record);
}

static void interrupt(struct world *world) {
    const uint32_t sender = (uint32_t)world->fixture.core->bootstrap->link - 1;
    say(world, sender, &(struct gs_snapshot){.op = GS_SNAPSHOT_END, .end = GS_SNAPSHOT_BUSY});
    core_tell_time(&world->fixture, LIAR, world->fixture.now_ms);
    core_tell_time(&world->fixture, OTHER, world->fixture.now_ms);
    core_tick(&world->fixture, 2000);
    world->session = world->fixture.core->bootstrap->session;
}

static void test_only_failures_without_progress_end_it(void **state) {
    struct world *world = *state;
    for (int i = 2; i < GS_BOOTSTRAP_FAILURES; i++) { /* an even number, because the two peers take turns */
        interrupt(world);
    }
    begin(world);
    give(world, gs_slice_make(world->chunk.bytes, world->chunk.length), true);
    for (int i = 0; i < GS_BOOTSTRAP_FAILURES; i++) {
        assert_true(world->fixture.core->bootstrap->active);
        interrupt(world);
    }
    assert_false(world->fixture.core->bootstrap->active);
}

static void test_failures_do_not_end_it_if_no_peer_has_the_log(void **state) {
    struct world *world = *state;
    core_deliver(&world->fixture, LIAR, GS_BATCHES_GONE, NULL, 0);
    core_deliver(&world->fixture, OTHER, GS_BATCHES_GONE, NULL, 0);
    for (int i = 0; i < 2 * GS_BOOTSTRAP_FAILURES; i++) {
        interrupt(world);
        assert_true(world->fixture.core->bootstrap->active);
    }
    begin(world);
}

/* The installation may have been committed, and the core must not serve its empty state. */
static void test_a_failed_installation_leads_to_a_reload(void **state) {
    struct core_fixture *fixture = &((struct world *)*state)->fixture;
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_INSTALLED, .installed = GS_EIO});
    assert_true(fixture->update.reload);
    assert_false(core_stats(fixture).started);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_forged_root),
        TEST(test_forged_chunk),
        TEST(test_chunk_of_somebody_else),
        TEST(test_chunk_cut_short),
        TEST(test_a_chunk_out_of_order_restarts_the_transfer),
        TEST(test_besides_are_tried),
        TEST(test_other_parts),
        TEST(test_endless_nodes),
        TEST(test_too_many_leaves),
        TEST(test_contradicted),
        TEST(test_nobody_left),
        TEST(test_no_credit_for_the_log),
        TEST(test_only_failures_without_progress_end_it),
        TEST(test_failures_do_not_end_it_if_no_peer_has_the_log),
        TEST(test_a_failed_installation_leads_to_a_reload),
        TEST(test_second_is_given_time),
        TEST(test_the_first_chunk_is_small),
        TEST(test_a_sender_with_a_long_log_gets_more_time),
        TEST(test_aggregate_in_parts),
        TEST(test_aggregate_in_forged_parts),
        TEST(test_aggregate_in_other_parts),
        TEST(test_aggregate_without_signature),
        TEST(test_sender_is_busy_amid_the_parts),
    };
    return cmocka_run_group_tests_name("core_bootstrap", tests, NULL, NULL);
}
