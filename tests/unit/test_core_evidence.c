/* Which evidence lets a start continue its incarnation (node/core/identity/evidence.h). */
#include "tests/unit/core_fixture.h"

enum { THIS_DIRECTORY = 7, OTHER_DIRECTORY = 9, STANDBY = 0 };

/* What a record of this node says, compared with its log. */
enum record { MISSING, BEHIND, EQUAL, DIFFERENT, AHEAD, RECORDS };

static const char increment[] = "[{'op':'increment','path':'/n','by':1}]";

struct scene {
    struct core_fixture fixture;
    gs_origin origin;
    struct gs_numbered numbered[RECORDS];
};

/* The log has two of the three batches that the node wrote. The caller restarts it. */
static struct scene *open_scene(uint32_t peers) {
    struct scene *scene = calloc(1, sizeof *scene);
    assert_non_null(scene);
    struct core_fixture *fixture = &scene->fixture;
    core_open(fixture, peers);
    fixture->config.machine.bytes[0] = 1;
    core_restart(fixture); /* this core knows the name of its machine */
    const enum record records[] = {BEHIND, EQUAL, AHEAD};
    for (size_t i = 0; i < 3; i++) {
        core_write(fixture, "a", increment);
        assert_true(gs_core_get_numbered(fixture->core, &scene->numbered[records[i]]));
    }
    scene->numbered[DIFFERENT] = scene->numbered[EQUAL];
    scene->numbered[DIFFERENT].stored.hash.bytes[0] ^= 1;
    scene->numbered[DIFFERENT].sealed.hash.bytes[0] ^= 1;
    scene->origin = gs_core_origin(fixture->core);
    gs_buffer_close(&fixture->disk[--fixture->disk_count]);
    return scene;
}

static void close_scene(struct scene *scene) {
    core_close(&scene->fixture);
    free(scene);
}

static void set_records(struct scene *scene, enum record on_tmpfs, enum record on_disk) {
    struct gs_core_config *config = &scene->fixture.config;
    const struct gs_numbered *last = &scene->numbered[on_disk];
    config->has_numbered = on_tmpfs != MISSING;
    config->numbered = scene->numbered[on_tmpfs];
    config->last_write =
        (struct gs_last_write){THIS_DIRECTORY, last->first, last->incarnation, last->stored.seq, last->stored.hash};
}

static void set_witness(struct scene *scene, enum gs_store_witness_state state, uint64_t directory) {
    scene->fixture.config.witness =
        (struct gs_store_witness){.state = state, .origin = scene->origin, .directory = directory};
}

static bool continues(const struct scene *scene) {
    const gs_origin origin = gs_core_origin(scene->fixture.core);
    assert_true(core_stats(&scene->fixture).started);
    return gs_origin_equal(&origin, &scene->origin);
}

static void check_single_region(enum record on_tmpfs, enum record on_disk, enum gs_store_witness_state state,
                                uint64_t directory, bool is_moved) {
    struct scene *scene = open_scene(0);
    set_records(scene, on_tmpfs, on_disk);
    set_witness(scene, state, directory);
    scene->fixture.config.machine.bytes[1] = is_moved;
    core_restart(&scene->fixture);
    const bool shows_loss = on_tmpfs >= DIFFERENT || on_disk >= DIFFERENT;
    const bool is_copy = state == GS_STORE_WITNESS_VOID && directory != STANDBY;
    const bool is_proven = (on_tmpfs == EQUAL && !is_copy) || state == GS_STORE_WITNESS_VALID;
    const bool was_last_here = !is_moved && (state == GS_STORE_WITNESS_NONE || directory == THIS_DIRECTORY);
    if (continues(scene) != (!shows_loss && (is_proven || was_last_here)) ||
        core_stats(&scene->fixture).store_went_back != shows_loss) {
        fail_msg("tmpfs %d, disk %d, witness %d of directory %d, moved %d", on_tmpfs, on_disk, state, (int)directory,
                 is_moved);
    }
    close_scene(scene);
}

static void test_every_combination_in_a_single_region(void **state) {
    const uint64_t directories[] = {THIS_DIRECTORY, OTHER_DIRECTORY, STANDBY};
    (void)state;
    for (int records = 0; records < RECORDS * RECORDS; records++) {
        for (int witness = GS_STORE_WITNESS_NONE; witness <= GS_STORE_WITNESS_RESTARTED; witness++) {
            for (int place = 0; place < 6; place++) {
                check_single_region(records / RECORDS, records % RECORDS, witness, directories[place / 2], place % 2);
            }
        }
    }
}

/* A new machine, with two peers, of which the second is unreachable. */
static struct scene *open_new_machine(void) {
    struct scene *scene = open_scene(2);
    set_records(scene, MISSING, MISSING);
    set_witness(scene, GS_STORE_WITNESS_VALID, OTHER_DIRECTORY);
    scene->fixture.config.machine.bytes[1] = 1;
    core_restart(&scene->fixture);
    core_link(&scene->fixture, 0, NULL, 0);
    core_tell_time(&scene->fixture, 0, scene->fixture.now_ms);
    core_tick(&scene->fixture, 10);
    return scene;
}

static void test_a_new_machine_does_not_need_an_unreachable_peer(void **state) {
    struct scene *scene = open_new_machine();
    (void)state;
    core_vouch(&scene->fixture, 0, NULL, 0, true); /* the peer has not noticed yet that the old machine is gone */
    core_tick(&scene->fixture, 1000);
    assert_true(continues(scene));
    close_scene(scene);
}

static void test_a_new_machine_listens_to_a_linked_peer(void **state) {
    struct scene *scene = open_new_machine();
    const struct gs_numbered *ahead = &scene->numbered[AHEAD];
    const struct gs_holding holding = {
        .incarnation = ahead->incarnation, .seq = ahead->stored.seq, .hash = ahead->stored.hash};
    (void)state;
    core_link(&scene->fixture, 1, NULL, 0);
    core_vouch(&scene->fixture, 1, NULL, 0, false);
    assert_false(core_stats(&scene->fixture).started);
    core_vouch(&scene->fixture, 0, &holding, 1, false);
    assert_false(continues(scene));
    close_scene(scene);
}

static void test_a_loss_outweighs_peers_that_have_nothing_more(void **state) {
    struct scene *scene = open_scene(2);
    (void)state;
    set_records(scene, AHEAD, MISSING);
    core_restart(&scene->fixture);
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_link(&scene->fixture, i, NULL, 0);
        core_vouch(&scene->fixture, i, NULL, 0, false);
    }
    core_tick(&scene->fixture, 1000);
    assert_false(continues(scene));
    close_scene(scene);
}

/* Another process may have cut that incarnation from the log, and begun the current one. */
static void test_the_record_of_an_earlier_incarnation_shows_no_loss(void **state) {
    struct scene *scene = open_scene(0);
    (void)state;
    set_records(scene, MISSING, AHEAD);
    core_restart(&scene->fixture);
    assert_false(continues(scene));
    core_write(&scene->fixture, "a", increment);
    scene->origin = gs_core_origin(scene->fixture.core);
    core_restart(&scene->fixture);
    assert_true(continues(scene));
    assert_false(core_stats(&scene->fixture).store_went_back);
    close_scene(scene);
}

/* The node has written to another database meanwhile, in which it began a later incarnation. */
static void test_a_return_to_an_intact_database(void **state) {
    (void)state;
    enum { UNRELATED, COPY, UNRELATED_AND_RESTARTED, CASES };
    for (int kind = 0; kind < CASES; kind++) {
        struct scene *scene = open_scene(0);
        struct gs_numbered *other = &scene->numbered[AHEAD];
        other->incarnation = gs_incarnation_make(CORE_NOW_MS + 500, (const uint8_t[6]){0});
        other->first = kind == COPY ? other->first : other->incarnation;
        set_records(scene, AHEAD, AHEAD);
        set_witness(scene, kind == UNRELATED_AND_RESTARTED ? GS_STORE_WITNESS_RESTARTED : GS_STORE_WITNESS_VALID,
                    THIS_DIRECTORY);
        core_restart(&scene->fixture);
        assert_int_equal(continues(scene), kind == UNRELATED);
        assert_false(core_stats(&scene->fixture).store_went_back);
        close_scene(scene);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_combination_in_a_single_region),
        cmocka_unit_test(test_a_new_machine_does_not_need_an_unreachable_peer),
        cmocka_unit_test(test_a_new_machine_listens_to_a_linked_peer),
        cmocka_unit_test(test_a_loss_outweighs_peers_that_have_nothing_more),
        cmocka_unit_test(test_the_record_of_an_earlier_incarnation_shows_no_loss),
        cmocka_unit_test(test_a_return_to_an_intact_database),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
