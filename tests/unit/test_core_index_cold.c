/* An index against a scan of the same type, after seeded random histories: writes, deletions, expiry and changes of
 * schema while the index is being built, with restarts, eviction, and loads that are late, reordered or fail.
 * The last tests show what a start knows before it has loaded any state. */
#include "node/base/rng.h"
#include "node/core/cold/redo.h"
#include "node/core/identity/incarnation.h"
#include "node/core/rules/rules.h"
#include "node/core/storage.h"
#include "tests/unit/core_fixture.h"

#include <stdio.h>

enum { SEEDS = 150, ACTIONS = 90, IDS = 12, LOADS_MAX = 4 * IDS, COMMITS_MAX = CORE_RECORDS_MAX - 2 * IDS };

struct pending_load {
    char id[2];
    uint64_t version;
};

struct run {
    struct core_fixture fixture;
    struct gs_rng rng;
    struct pending_load loads[LOADS_MAX];
    uint32_t load_count;
    bool loads_fail;
};

static const char *const ids[IDS] = {"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"};
/* In each, "/n" has an index. */
static const char *const schemas[] = {
    "{'/n':{'type':'register','index':true}}",
    "{'/n':{'type':'register','index':true},'/other':{'type':'register','index':true}}",
    "{'/n':{'type':'register','index':true,'was':'/m'}}",
};

static struct gs_slice text_of(const char *text) {
    return gs_slice_make(text, strlen(text));
}

static uint32_t below(struct run *run, uint32_t end) {
    return (uint32_t)gs_rng_below(&run->rng, end);
}

static int fetch(void *context, const struct gs_core_load *load, struct gs_buffer *ret_state, bool *ret_is_rebuilt) {
    const struct core_fixture *fixture = context;
    *ret_is_rebuilt = false;
    for (uint32_t i = 0; i < fixture->keep_count; i++) {
        for (uint32_t j = 0; j < fixture->keeps[i]->count; j++) {
            const struct gs_keep_state *state = &fixture->keeps[i]->states[j];
            if (gs_slice_is(state->type, "t") && gs_slice_compare(state->id, load->id) == 0 &&
                state->version == load->version) {
                gs_buffer_append(ret_state, state->state.bytes, state->state.length);
                return ret_state->failed;
            }
        }
    }
    return GS_ECORRUPT;
}

/* Takes what the last step asked for. Once the fixture has no room for checkpoints, they stay unanswered. */
static void collect(struct run *run) {
    const struct gs_update *update = &run->fixture.update;
    for (bool again = true; again;) {
        for (uint32_t i = 0; i < update->load_count; i++) {
            assert_true(run->load_count < LOADS_MAX);
            run->loads[run->load_count++] =
                (struct pending_load){.id = {(char)update->loads[i].id.bytes[0]}, .version = update->loads[i].version};
        }
        again = update->keep != NULL && run->fixture.keep_count < CORE_KEEPS_MAX;
        if (again) {
            core_keep(&run->fixture);
        }
    }
}

static void answer_load(struct run *run) {
    static const int errors[] = {GS_ESTORE, GS_ECORRUPT, 0, 0};
    uint32_t at = below(run, run->load_count);
    const struct pending_load pending = run->loads[at];
    const struct gs_core_load load = {.type = text_of("t"), .id = text_of(pending.id), .version = pending.version};
    struct gs_core_loaded item = {
        .type = load.type, .id = load.id, .error = run->loads_fail ? errors[below(run, 4)] : 0};
    struct gs_buffer state = {0};
    run->loads[at] = run->loads[--run->load_count];
    item.error = item.error != 0 ? item.error : fetch(&run->fixture, &load, &state, &item.is_rebuilt);
    item.state = gs_slice_make(state.bytes, state.length);
    core_step(&run->fixture, (struct gs_core_event){.type = GS_CORE_LOADED, .loaded = {.count = 1, .items = &item}});
    gs_buffer_close(&state);
    collect(run);
}

static void tick(struct run *run, uint64_t ms) {
    core_tick(&run->fixture, ms);
    collect(run);
}

static void restart(struct run *run);

/* One step of whatever is under way. A damaged state with a redo list ends the core. */
static void advance(struct run *run) {
    if (run->fixture.update.reload) {
        assert_true(gs_redo_has_failed(run->fixture.core));
        restart(run);
    } else if (run->fixture.pending.number != 0) {
        core_store(&run->fixture, 0);
        collect(run);
    } else if (run->load_count > 0) {
        answer_load(run);
    } else {
        tick(run, 20);
    }
}

static void carry_out(struct run *run, struct gs_command *command) {
    int answered = 0;
    command->owner = &answered;
    core_ask(&run->fixture, command);
    collect(run);
    for (int i = 0; answered == 0; i++) {
        assert_true(i < 1000);
        advance(run);
    }
}

/* A write may be refused, when its load fails or there is nothing to expire. */
static void write_ops(struct run *run, const char *id, const char *ops, bool is_schema) {
    struct gs_command *command = core_write_new(1, NULL);
    struct gs_write *write = core_write_set(command, 0, id, ops);
    ((struct gs_write_change *)write->changes)->aggregate_type = text_of(is_schema ? GS_SCHEMA_TYPE : "t");
    write->internal = is_schema;
    carry_out(run, command);
    gs_command_free(command);
}

static void set_value(struct run *run, const char *id) {
    char ops[100];
    (void)snprintf(ops, sizeof ops, "[{'op':'set','path':'/%s','value':%u}]", below(run, 3) == 0 ? "m" : "n",
                   (unsigned)below(run, 4));
    write_ops(run, id, ops, false);
}

static void set_fields(struct run *run, const char *fields) {
    char ops[200];
    (void)snprintf(ops, sizeof ops, "[{'op':'set','path':'/schema','value':[{'fields':%s}]}]", fields);
    write_ops(run, "t", ops, true);
}

static void set_schema(struct run *run) {
    set_fields(run, schemas[below(run, sizeof schemas / sizeof schemas[0])]);
}

static bool is_superseded(const struct core_fixture *fixture, uint32_t keep, const struct gs_keep_state *state) {
    bool superseded = false;
    for (uint32_t i = keep + 1; i < fixture->keep_count; i++) {
        for (uint32_t j = 0; j < fixture->keeps[i]->count; j++) {
            const struct gs_keep_state *later = &fixture->keeps[i]->states[j];
            superseded = superseded || (gs_slice_compare(later->type, state->type) == 0 &&
                                        gs_slice_compare(later->id, state->id) == 0);
        }
    }
    return superseded;
}

/* A store restores only the newest state of each aggregate. */
static void drop_superseded(struct core_fixture *fixture) {
    for (uint32_t i = 0; i < fixture->keep_count; i++) {
        struct gs_keep *keep = fixture->keeps[i];
        for (uint32_t j = keep->count; j-- > 0;) {
            if (is_superseded(fixture, i, &keep->states[j])) {
                gs_buffer_close(&keep->states[j].state);
                keep->states[j] = keep->states[--keep->count];
            }
        }
    }
}

/* A store writes a checkpoint only after the commits that it covers, whereas `collect` takes it at once. */
static void store_covered_commits(struct core_fixture *fixture) {
    while (fixture->keep_count > 0 && fixture->keeps[fixture->keep_count - 1]->position > fixture->disk_count) {
        assert_true(fixture->pending.number != 0);
        core_store(fixture, 0);
    }
}

static void restart(struct run *run) {
    store_covered_commits(&run->fixture);
    drop_superseded(&run->fixture);
    run->load_count = 0;
    core_restart(&run->fixture);
    collect(run);
    gs_core_set_room(run->fixture.core, 0, 0);
}

static void act(struct run *run) {
    const char *id = ids[below(run, IDS)];
    uint32_t action = below(run, 20);
    if (action < 7 && run->fixture.disk_count >= COMMITS_MAX) {
        return;
    }
    if (action < 3) {
        set_value(run, id);
    } else if (action < 6) {
        static const char *const ops[] = {"[{'op':'unset','path':''}]", "[{'op':'unset','path':'/n'}]",
                                          "[{'op':'expire','inSeconds':1}]"};
        write_ops(run, id, ops[action - 3], false);
    } else if (action == 6) {
        set_schema(run);
    } else if (action == 7) {
        restart(run);
    } else if (action == 8) {
        tick(run, 400); /* loaded states may be evicted again */
    } else {
        advance(run);
    }
}

/* Appends "id " for each aggregate that is listed, and shows 2 or more at "/n". Returns the command's error. */
static int list(struct run *run, bool by_index, struct gs_buffer *out) {
    const struct gs_slice where = text_of("/n:gte:2");
    struct gs_command *command = gs_command_new(GS_COMMAND_LIST);
    struct gs_buffer page = {0};
    struct gs_reader reader;
    assert_non_null(command);
    command->request.list.type = text_of("t");
    command->request.list.limit = IDS;
    command->request.list.where = &where;
    command->request.list.where_count = by_index ? 1 : 0;
    carry_out(run, command);
    int error = command->error;
    if (error == 0) {
        const char *json = core_json(command);
        assert_int_equal(gs_json_parse(json, strlen(json), 16, &page, NULL), 0);
    }
    struct gs_slice items = gs_map_get(gs_slice_make(page.bytes, page.length), "items");
    gs_reader_init(&reader, items.bytes, items.length);
    for (uint32_t left = error == 0 ? gs_read_array(&reader, IDS) : 0; left > 0; left--) {
        struct gs_slice item = gs_read_value(&reader);
        struct gs_slice value = gs_map_get(gs_map_get(item, "state"), "n");
        if (by_index || (value.length == 1 && value.bytes[0] >= 2)) { /* small integers are encoded as themselves */
            gs_buffer_printf(out, "%c ", gs_map_text(item, "aggregateId").bytes[0]);
        }
    }
    gs_buffer_close(&page);
    gs_command_free(command);
    return error;
}

static void compare(struct run *run, uint32_t seed) {
    struct gs_buffer scanned = {0};
    struct gs_buffer found = {0};
    run->loads_fail = false;
    tick(run, 2000); /* past each expiry */
    for (int i = 0; i < 10 * IDS; i++) {
        advance(run);
    }
    assert_int_equal(list(run, false, &scanned), 0);
    assert_int_equal(list(run, true, &found), 0);
    gs_buffer_byte(&scanned, '\0');
    gs_buffer_byte(&found, '\0');
    if (strcmp((const char *)scanned.bytes, (const char *)found.bytes) != 0) {
        fail_msg("seed %u: the scan has \"%s\", the index \"%s\"", (unsigned)seed, scanned.bytes, found.bytes);
    }
    assert_true(gs_indexes_are_current(run->fixture.core));
    gs_buffer_close(&scanned);
    gs_buffer_close(&found);
}

static struct run *open_run(uint32_t seed) {
    struct run *run = calloc(1, sizeof *run);
    const uint8_t bytes[32] = {(uint8_t)seed, (uint8_t)(seed >> 8)};
    assert_non_null(run);
    gs_rng_init(&run->rng, bytes);
    core_open(&run->fixture, 0);
    run->fixture.config.fetch = fetch;
    run->fixture.config.fetch_context = &run->fixture;
    run->fixture.config.keep = (struct gs_keep_policy){.behind_ms = 100, .interval_ms = 1000};
    restart(run);
    return run;
}

static void test_index_and_scan_agree(void **state) {
    (void)state;
    uint64_t failed_loads = 0;
    uint64_t evictions = 0;
    for (uint32_t seed = 1; seed <= SEEDS; seed++) {
        struct run *run = open_run(seed);
        for (int i = 0; i < IDS; i++) {
            set_value(run, ids[i]);
        }
        set_schema(run);
        tick(run, 1000);
        run->loads_fail = seed % 2 == 0;
        for (int i = 0; i < ACTIONS; i++) {
            act(run);
        }
        compare(run, seed);
        failed_loads += core_stats(&run->fixture).cold_failed;
        evictions += core_stats(&run->fixture).cold_left;
        core_close(&run->fixture);
        free(run);
    }
    assert_true(failed_loads > SEEDS / 2 && evictions > SEEDS);
}

/* The index of "/m" lacks "b", which has its value under the new name. */
static void test_the_index_from_before_a_rename_does_not_answer(void **state) {
    (void)state;
    struct run *run = open_run(1);
    struct gs_buffer found = {0};
    set_fields(run, "{'/m':{'type':'register','index':true}}");
    tick(run, 1000); /* completes the index, which would otherwise wait for evicted states */
    write_ops(run, "a", "[{'op':'set','path':'/m','value':2}]", false);
    write_ops(run, "b", "[{'op':'set','path':'/n','value':3}]", false);
    for (int i = 0; i < 5; i++) {
        tick(run, 1000);
    }
    assert_int_equal(core_stats(&run->fixture).cold, 2);
    set_fields(run, "{'/n':{'type':'register','index':true,'was':'/m'}}");
    assert_int_equal(list(run, true, &found), GS_EINDEXING);
    compare(run, 1);
    assert_int_equal(list(run, true, &found), 0);
    gs_buffer_byte(&found, '\0');
    assert_string_equal((const char *)found.bytes, "a b ");
    gs_buffer_close(&found);
    core_close(&run->fixture);
    free(run);
}

static void close_run(struct run *run) {
    core_close(&run->fixture);
    free(run);
}

/* Counts the aggregates that match, without answering any load. Returns the count, or the command's error. */
static int64_t count(struct run *run, const char *filter) {
    const struct gs_slice where = text_of(filter);
    struct gs_command *command = gs_command_new(GS_COMMAND_LIST);
    int answered = 0;
    assert_non_null(command);
    command->request.list = (struct gs_list_request){
        .type = text_of("t"), .limit = IDS, .where = &where, .where_count = where.length > 0, .count_only = true};
    command->owner = &answered;
    tick(run, 20);
    core_ask(&run->fixture, command);
    collect(run);
    assert_int_equal(answered, 1);
    const int64_t result = command->error != 0 ? command->error : (int64_t)command->result.list.count;
    gs_command_free(command);
    return result;
}

static void finish_work(struct run *run) {
    for (int i = 0; i < 3 * IDS; i++) {
        advance(run);
    }
    for (int i = 0; i < 3; i++) {
        tick(run, 1000);
    }
}

/* Four aggregates, of which three match "/n:gte:2", are checkpointed and evicted. */
static struct run *open_stored(const char *fields) {
    struct run *run = open_run(1);
    set_fields(run, fields);
    write_ops(run, "a", "[{'op':'set','path':'/n','value':1},{'op':'set','path':'/other','value':7}]", false);
    write_ops(run, "b", "[{'op':'set','path':'/n','value':2},{'op':'expire','inSeconds':60}]", false);
    write_ops(run, "c", "[{'op':'set','path':'/n','value':3}]", false);
    write_ops(run, "d", "[{'op':'set','path':'/n','value':3}]", false);
    finish_work(run);
    assert_int_equal(core_stats(&run->fixture).cold, 4);
    return run;
}

static void test_a_start_builds_its_indexes_without_loads(void **state) {
    (void)state;
    struct run *run = open_stored(schemas[0]);
    restart(run);
    assert_int_equal(count(run, "/n:gte:2"), 3);
    assert_int_equal(run->load_count + core_stats(&run->fixture).cold_fetched, 0);
    close_run(run);
}

static void test_the_values_of_a_new_index_are_stored_once(void **state) {
    (void)state;
    struct run *run = open_stored("{'/other':{'type':'register','index':true}}");
    set_fields(run, schemas[0]);
    restart(run); /* the stored values are those of "/other" */
    assert_int_equal(count(run, "/n:gte:2"), GS_EINDEXING);
    finish_work(run);
    assert_int_equal(count(run, "/n:gte:2"), 3);
    assert_int_equal(core_stats(&run->fixture).cold_loaded, 0);
    restart(run);
    assert_int_equal(count(run, "/n:gte:2"), 3);
    assert_int_equal(run->load_count, 0);
    tick(run, 60000); /* the renewed marks still have the expiry time */
    assert_int_equal(count(run, "/n:gte:2"), 2);
    close_run(run);
}

/* Writes `ops` to "c" and an increment to "d", and then a checkpoint that has neither state. */
static void checkpoint_without(struct run *run, const char *ops) {
    gs_core_set_room(run->fixture.core, SIZE_MAX, SIZE_MAX);
    write_ops(run, "a", "[{'op':'unset','path':''}]", false); /* it has no neighbors once it is deleted */
    tick(run, 60);
    write_ops(run, "c", ops, false);
    write_ops(run, "d", "[{'op':'increment','path':'/gold','by':5}]", false);
    const uint32_t keeps = run->fixture.keep_count;
    tick(run, 60);
    assert_int_equal(run->fixture.keep_count, keeps + 1);
    assert_int_equal(run->fixture.keeps[keeps]->count, 1);
}

static void test_a_start_applies_deltas_when_it_loads_their_state(void **state) {
    (void)state;
    struct run *run = open_stored(schemas[0]);
    struct gs_command *digest = gs_command_new(GS_COMMAND_DIGEST);
    int answered = 0;
    checkpoint_without(run, "[{'op':'increment','path':'/gold','by':1}]");
    for (int i = 0; i < 2; i++) { /* no checkpoint may forget the deltas meanwhile */
        restart(run);
        write_ops(run, ids[4 + i], "[{'op':'set','path':'/n','value':0}]", false);
        tick(run, 2000);
        assert_int_equal(gs_redo_count(run->fixture.core), 2);
        assert_int_equal(count(run, "/n:gte:2"), 3);
    }
    assert_int_equal(core_stats(&run->fixture).cold_fetched, 0);
    digest->owner = &answered;
    core_ask(&run->fixture, digest);
    tick(run, 1000);
    assert_int_equal(answered, 0);
    finish_work(run);
    assert_int_equal(answered, 1);
    restart(run);
    assert_int_equal(gs_redo_count(run->fixture.core), 0);
    struct gs_command *write = core_write_new(1, NULL);
    (void)core_write_set(write, 0, "d",
                         "[{'op':'require','path':'/gold','equals':5},{'op':'set','path':'/n','value':0}]");
    carry_out(run, write);
    assert_int_equal(write->error, 0);
    gs_command_free(write);
    gs_command_free(digest);
    close_run(run);
}

static void test_a_postponed_delta_outdates_the_values_of_its_field(void **state) {
    (void)state;
    struct run *run = open_stored(schemas[0]);
    checkpoint_without(run, "[{'op':'set','path':'/n','value':0}]");
    restart(run);
    assert_int_equal(count(run, "/n:gte:2"), GS_EINDEXING);
    finish_work(run);
    assert_int_equal(count(run, "/n:gte:2"), 2);
    close_run(run);
}

static void test_a_start_knows_that_the_last_field_is_gone(void **state) {
    (void)state;
    struct run *run = open_stored(schemas[0]);
    checkpoint_without(run, "[{'op':'unset','path':'/n'}]");
    const int64_t existing = count(run, "");
    restart(run);
    assert_int_equal(existing, 2);
    assert_int_equal(count(run, ""), 2);
    close_run(run);
}

static void test_the_deltas_of_several_origins_are_postponed(void **state) {
    (void)state;
    struct run *run = open_stored(schemas[0]);
    gs_core_set_room(run->fixture.core, SIZE_MAX, SIZE_MAX);
    write_ops(run, "a", "[{'op':'unset','path':''}]", false);
    tick(run, 60);
    write_ops(run, "c", "[{'op':'increment','path':'/gold','by':1}]", false);
    assert_int_equal(gs_core_reincarnate(run->fixture.core), 0);
    write_ops(run, "d", "[{'op':'set','path':'/n','value':0}]", false); /* it supersedes the other origin's value */
    tick(run, 60);
    restart(run);
    assert_int_equal(gs_redo_count(run->fixture.core), 2);
    finish_work(run);
    assert_int_equal(count(run, "/n:gte:2"), 2);
    close_run(run);
}

static void test_a_start_gives_up_on_a_state_that_does_not_load(void **state) {
    (void)state;
    struct run *run = open_stored(schemas[0]);
    const struct gs_core_loaded failure = {.type = text_of("t"), .id = text_of("c"), .error = GS_ESTORE};
    uint64_t waited_ms = 0;
    checkpoint_without(run, "[{'op':'increment','path':'/gold','by':1}]");
    restart(run);
    assert_string_equal(run->loads[0].id, "c");
    run->loads[0] = run->loads[--run->load_count];
    answer_load(run);
    for (; !run->fixture.update.reload; waited_ms += 1000) {
        assert_true(waited_ms <= GS_REDO_PATIENCE_MS);
        tick(run, 1000);
        run->load_count = 0;
        core_step(&run->fixture,
                  (struct gs_core_event){.type = GS_CORE_LOADED, .loaded = {.count = 1, .items = &failure}});
    }
    assert_true(waited_ms > GS_REDO_PATIENCE_MS && gs_redo_has_failed(run->fixture.core));
    close_run(run);
}

/* Fourteen other loads are in progress, which leaves room for two in the background. */
static void test_a_request_passes_the_loads_of_an_index_build(void **state) {
    (void)state;
    struct run *run = open_stored("{'/other':{'type':'register'}}");
    run->fixture.core->cold->under_way += 14;
    set_fields(run, schemas[0]);
    assert_int_equal(run->load_count, 2);
    gs_cold_ask(run->fixture.core, gs_cell_find(run->fixture.core, text_of("t"), text_of("d")));
    tick(run, 20);
    assert_int_equal(run->load_count, 3);
    assert_string_equal(run->loads[2].id, "d");
    run->fixture.core->cold->under_way -= 14;
    finish_work(run);
    assert_int_equal(count(run, "/n:gte:2"), 3);
    assert_int_equal(core_stats(&run->fixture).cold_loaded, 1);
    close_run(run);
}

static void test_few_background_loads_follow_the_load_of_a_request(void **state) {
    (void)state;
    struct run *run = open_stored("{'/other':{'type':'register'}}");
    gs_cold_ask(run->fixture.core, gs_cell_find(run->fixture.core, text_of("t"), text_of("d")));
    tick(run, 20);
    answer_load(run);
    run->fixture.core->cold->under_way += 1;
    set_fields(run, schemas[0]);
    assert_int_equal(run->load_count, 1);
    tick(run, 1000);
    assert_true(run->load_count > 1);
    run->fixture.core->cold->under_way -= 1;
    finish_work(run);
    assert_int_equal(count(run, "/n:gte:2"), 3);
    close_run(run);
}

static struct gs_keep_state *stored_state(const struct run *run, const char *id) {
    for (uint32_t i = 0; i < run->fixture.keep_count; i++) {
        for (uint32_t j = 0; j < run->fixture.keeps[i]->count; j++) {
            if (gs_slice_is(run->fixture.keeps[i]->states[j].id, id)) {
                return &run->fixture.keeps[i]->states[j];
            }
        }
    }
    return NULL;
}

/* The leaves of "b", which stays evicted, and of "c", which has a redo list, both count. */
static void test_the_attested_root_is_verified_after_the_last_load(void **state) {
    (void)state;
    for (int fault = 0; fault < 3; fault++) {
        struct run *run = open_stored(schemas[0]);
        run->fixture.config.attest_keeps = true;
        restart(run);
        tick(run, 1000);
        checkpoint_without(run, "[{'op':'increment','path':'/gold','by':1}]");
        struct gs_buffer *bytes = &stored_state(run, "c")->state;
        stored_state(run, "b")->marks.leaf.bytes[0] ^= fault == 1 ? 1 : 0;
        bytes->bytes[bytes->length - 1] ^= fault == 2 ? 1 : 0; /* the value of "/n" */
        restart(run);
        assert_int_equal(run->load_count, 2);
        answer_load(run);
        assert_false(run->fixture.update.reload);
        answer_load(run);
        assert_int_equal(run->fixture.update.reload, fault != 0);
        assert_int_equal(gs_redo_has_failed(run->fixture.core), fault != 0);
        assert_false(gs_lost_has_state(run->fixture.core)); /* that would discard the checkpoint */
        close_run(run);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_index_and_scan_agree),
                                       cmocka_unit_test(test_a_start_builds_its_indexes_without_loads),
                                       cmocka_unit_test(test_the_values_of_a_new_index_are_stored_once),
                                       cmocka_unit_test(test_a_start_applies_deltas_when_it_loads_their_state),
                                       cmocka_unit_test(test_a_postponed_delta_outdates_the_values_of_its_field),
                                       cmocka_unit_test(test_a_start_knows_that_the_last_field_is_gone),
                                       cmocka_unit_test(test_a_request_passes_the_loads_of_an_index_build),
                                       cmocka_unit_test(test_few_background_loads_follow_the_load_of_a_request),
                                       cmocka_unit_test(test_the_deltas_of_several_origins_are_postponed),
                                       cmocka_unit_test(test_a_start_gives_up_on_a_state_that_does_not_load),
                                       cmocka_unit_test(test_the_attested_root_is_verified_after_the_last_load),
                                       cmocka_unit_test(test_the_index_from_before_a_rename_does_not_answer)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
