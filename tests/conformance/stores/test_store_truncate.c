/* What every engine promises of removing what the log no longer needs: exactly what is allowed, the index and the kept
 * states with it, in one piece, and the same after it is opened again. Such a log can still be rewound. */
#include "store_fixture.h"

#include "node/history/rewind.h"
#include "node/model/manifest.h"
#include "node/model/rewind_point.h"
#include "node/store/index/rewind.h"
#include "node/store/log/truncate.h"

#include <globalstate/aggregate.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { RECORDS = 30, MINUTE_MS = 60000, EVENTS_MAX = 16 };

#define START_MS UINT64_C(1767225600000)

/* Record i, of minute i, changes player/p, combat/c, or both when i is divisible by three. */
struct truncating {
    struct store_fixture *fixture;
    struct test_author author;
    uint32_t records;
    uint64_t versions[2]; /* of player/p and combat/c */
    uint64_t seqs[2];     /* of their last events */
    struct gs_aggregate *aggregates[2];
    uint32_t keeps;
    uint64_t rewind_position; /* of the rewind point that the next checkpoint stores; 0: none */
    struct gs_retention retention;
    struct gs_truncation request;
    struct gs_truncated result;
};

static const char *const types[2] = {"player", "combat"};
static const char *const ids[2] = {"p", "c"};

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static bool has(uint32_t record, int type) {
    return record % 3 == 0 || record % 3 == (type == 0 ? 1 : 2);
}

/* The changes of an event, in the order of their names. */
static void fill(struct truncating *truncating, uint32_t number, struct gs_event *event,
                 struct gs_event_change changes[2]) {
    event->changes = changes;
    for (int type = 1; type >= 0; type--) {
        if (has(number, type)) {
            const struct gs_delta delta = {.origin = truncating->author.origin,
                                           .seq = event->seq,
                                           .previous = truncating->seqs[type],
                                           .clock = event->clock};
            changes[event->change_count++] = (struct gs_event_change){
                .aggregate_type = text(types[type]), .aggregate_id = text(ids[type]), .delta = delta};
            assert_int_equal(gs_aggregate_apply(truncating->aggregates[type], &delta), 0);
            truncating->seqs[type] = event->seq;
            truncating->versions[type]++;
        }
    }
}

/* A record of so many events, all alike. */
static void append_events(struct truncating *truncating, uint32_t count) {
    struct gs_event events[EVENTS_MAX] = {0};
    struct gs_event_change changes[EVENTS_MAX][2] = {0};
    struct gs_buffer record = {0};
    uint32_t number = ++truncating->records;
    for (uint32_t i = 0; i < count; i++) {
        events[i] = (struct gs_event){.event_type = text("test.event"), .actor = text("tester")};
        events[i].seq = truncating->author.next_seq + i;
        events[i].clock = gs_hlc_from_ms(START_MS + (uint64_t)number * MINUTE_MS + i);
        fill(truncating, number, &events[i], changes[i]);
    }
    test_author_seal(&truncating->author, events, count, NULL, 0, &record);
    struct gs_store *store = truncating->fixture->store;
    assert_int_equal(store->methods->append(store, gs_slice_make(record.bytes, record.length), 1), 0);
    gs_buffer_close(&record);
}

static void append(struct truncating *truncating) {
    append_events(truncating, 1);
}

static void project(struct truncating *truncating) {
    struct gs_store *store = truncating->fixture->store;
    bool more = true;
    while (more) {
        assert_int_equal(store->methods->project(store, 1000, &more), 0);
    }
}

/* States of both aggregates as they are now. */
static void keep(struct truncating *truncating) {
    struct gs_keep_state states[2] = {0};
    struct gs_keep keep = {.low = truncating->records, .position = truncating->records, .states = states, .count = 2};
    for (int type = 0; type < 2; type++) {
        states[type] = (struct gs_keep_state){.type = text(types[type]),
                                              .id = text(ids[type]),
                                              .version = truncating->versions[type],
                                              .position = truncating->records};
        assert_int_equal(gs_aggregate_encode(truncating->aggregates[type], GS_ENCODE_FULL, &states[type].state), 0);
    }
    gs_buffer_text(&keep.core, "core");
    truncating->keeps++;
    for (int i = 0; i < GS_KEEP_JOURNALS; i++) {
        keep.journals[i] = (struct gs_keep_entries){.first = truncating->keeps, .last = truncating->keeps, .oldest = 1};
        gs_buffer_text(&keep.journals[i].entries, "entry");
    }
    const uint64_t sum = gs_manifest_term(states[0].type, states[0].id, states[0].version, keep.position) +
                         gs_manifest_term(states[1].type, states[1].id, states[1].version, keep.position);
    gs_manifest_prepend(&keep, sum);
    if (truncating->rewind_position > 0) { /* it is the preceding checkpoint */
        const struct gs_rewind_point point = {.low = truncating->rewind_position,
                                              .position = truncating->rewind_position,
                                              .is_attested = true,
                                              .last = {truncating->keeps - 1, truncating->keeps - 1},
                                              .core = text("earlier")};
        gs_rewind_point_write(&point, &keep.rewind_point);
    }
    assert_int_equal(truncating->fixture->store->methods->keep(truncating->fixture->store, &keep), 0);
    gs_buffer_close(&keep.rewind_point);
    gs_buffer_close(&keep.journals[0].entries);
    gs_buffer_close(&keep.journals[1].entries);
    gs_buffer_close(&keep.core);
    gs_buffer_close(&states[0].state);
    gs_buffer_close(&states[1].state);
}

static int setup(void **state) {
    const char *engine = *state;
    struct truncating *truncating = calloc(1, sizeof *truncating);
    truncating->fixture = store_fixture_new(engine);
    test_author_init(&truncating->author, 1);
    truncating->aggregates[0] = gs_aggregate_new(NULL);
    truncating->aggregates[1] = gs_aggregate_new(NULL);
    for (uint32_t i = 0; i < RECORDS; i++) {
        append(truncating);
    }
    struct gs_head head = test_author_head(&truncating->author);
    truncating->request.retention = &truncating->retention;
    truncating->request.low = RECORDS;
    truncating->request.now_ms = START_MS + (RECORDS + 1) * MINUTE_MS;
    assert_int_equal(gs_vector_set(&truncating->request.stable, &head), 0);
    *state = truncating;
    return 0;
}

static int teardown(void **state) {
    struct truncating *truncating = *state;
    gs_vector_close(&truncating->request.stable);
    gs_vector_close(&truncating->result.heads);
    store_fixture_free(truncating->fixture);
    gs_aggregate_free(truncating->aggregates[0]);
    gs_aggregate_free(truncating->aggregates[1]);
    free(truncating);
    return 0;
}

static void reopen(struct truncating *truncating) {
    if (!store_fixture_is_memory(truncating->fixture)) {
        store_fixture_close(truncating->fixture);
        store_fixture_open(truncating->fixture);
        project(truncating);
    }
}

static int try_step(struct truncating *truncating, const char *retention) {
    struct gs_store *store = truncating->fixture->store;
    assert_int_equal(gs_retention_parse(retention, &truncating->retention, NULL), 0);
    truncating->request.turn++;
    return store->methods->truncate(store, &truncating->request, &truncating->result);
}

static void step(struct truncating *truncating, const char *retention) {
    assert_int_equal(try_step(truncating, retention), 0);
}

static int mark(void *context, uint64_t position, struct gs_slice record) {
    (void)record;
    ((bool *)context)[position] = true;
    return 0;
}

/* Whoever reads one after the other finds these records, and each where it belongs. */
static void assert_records(struct gs_history_reader *reader, const bool *there, uint32_t count) {
    struct gs_buffer bytes = {0};
    for (uint32_t i = 1; i <= count; i++) {
        struct gs_record record;
        struct gs_batch_head head;
        bytes.length = 0;
        assert_int_equal(reader->methods->record(reader, i, &bytes), there[i] ? 0 : GS_ENOTFOUND);
        if (there[i]) {
            assert_int_equal(gs_record_parse(gs_slice_make(bytes.bytes, bytes.length), &record), 0);
            assert_int_equal(gs_batch_parse_head(record.batch.bytes, record.batch.length, &head), 0);
            assert_int_equal(head.first_seq, i);
        }
    }
    gs_buffer_close(&bytes);
}

/* A record is there if one of its types' floors has not passed it. */
static void assert_log(struct truncating *truncating, uint64_t player_floor, uint64_t combat_floor) {
    struct gs_store *store = truncating->fixture->store;
    const uint64_t floors[2] = {player_floor, combat_floor};
    bool there[1024] = {false};
    assert_int_equal(store->methods->replay(store, mark, there), 0);
    for (uint32_t i = 1; i <= truncating->records; i++) {
        bool expected = (has(i, 0) && i > player_floor) || (has(i, 1) && i > combat_floor);
        assert_int_equal(there[i], expected);
    }
    struct gs_history_reader *reader = NULL;
    assert_int_equal(store->methods->open_history(store, &reader), 0);
    assert_int_equal(reader->methods->begin(reader), 0);
    assert_records(reader, there, truncating->records);
    for (int type = 0; type < 2; type++) {
        static struct gs_history_entry entries[1024];
        const struct gs_history_range all = {.first = 1, .last = UINT64_MAX};
        uint32_t count = 0;
        uint64_t version = 0;
        uint32_t at = 0;
        assert_int_equal(reader->methods->version(reader, text(types[type]), text(ids[type]), &version), 0);
        assert_int_equal(version, truncating->versions[type]);
        assert_int_equal(
            reader->methods->entries(reader, text(types[type]), text(ids[type]), &all, entries, 1024, &count), 0);
        version = 0;
        for (uint32_t i = 1; i <= truncating->records; i++) {
            version += has(i, type) ? 1 : 0;
            if (has(i, type) && i > floors[type]) {
                assert_true(at < count);
                assert_int_equal(entries[at].position, i);
                assert_int_equal(entries[at++].version, version);
            }
        }
        assert_int_equal(at, count);
    }
    reader->methods->end(reader);
    reader->methods->close(reader);
}

static void assert_base(struct truncating *truncating, uint64_t position) {
    const struct gs_base *base = &truncating->fixture->store->log_base;
    assert_int_equal(base->position, position);
    if (position > 0) {
        assert_int_equal(base->heads.count, 1);
        assert_int_equal(base->heads.heads[0].seq, position);
        assert_int_equal(base->clock, gs_hlc_from_ms(START_MS + position * MINUTE_MS));
        assert_memory_equal(&base->cluster, &truncating->author.cluster, sizeof base->cluster);
    }
}

static void test_each_type_by_its_period(void **state) {
    struct truncating *truncating = *state;
    project(truncating);
    keep(truncating);
    step(truncating, "forever");
    assert_int_equal(truncating->result.position, 0);
    assert_log(truncating, 0, 0);
    step(truncating, "combat=10m,*=forever");
    assert_int_equal(truncating->result.position, 21);
    assert_int_equal(truncating->result.records, 7);
    assert_false(truncating->result.more);
    assert_log(truncating, 0, 21);
    assert_base(truncating, 21);
    step(truncating, "combat=10m,*=forever");
    assert_int_equal(truncating->result.records, 0);
    reopen(truncating);
    assert_base(truncating, 21);
    assert_log(truncating, 0, 21);
    step(truncating, "combat=10m,*=20m"); /* what both are in goes, too */
    assert_int_equal(truncating->result.records, 7);
    assert_log(truncating, 11, 21);
    reopen(truncating);
    assert_log(truncating, 11, 21);
    step(truncating, "combat=25m,*=5m"); /* what is gone stays gone, what is there is kept as long as it says now */
    assert_log(truncating, 26, 21);
    assert_base(truncating, 26);
    step(truncating, "5m");
    assert_log(truncating, 26, 26);
    reopen(truncating);
    assert_log(truncating, 26, 26);
    append(truncating);
    append(truncating);
    project(truncating);
    assert_log(truncating, 26, 26);
}

/* Later rules: a type that had been one of the others begins where they are. */
static void test_floors_of_their_own(void **state) {
    struct truncating *truncating = *state;
    project(truncating);
    keep(truncating);
    step(truncating, "20m");
    assert_log(truncating, 11, 11);
    step(truncating, "player=forever,*=10m");
    assert_log(truncating, 11, 21);
    reopen(truncating);
    step(truncating, "player=forever,*=5m");
    assert_log(truncating, 11, 26);
    step(truncating, "5m"); /* the type's own floor is remembered */
    assert_log(truncating, 26, 26);
}

static void test_nothing_that_somebody_needs(void **state) {
    struct truncating *truncating = *state;
    struct gs_head head = truncating->request.stable.heads[0];
    step(truncating, "1s"); /* nothing is indexed */
    assert_base(truncating, 0);
    project(truncating);
    assert_log(truncating, 0, 0);
    assert_int_equal(try_step(truncating, "1s"), GS_ECORRUPT); /* no state is kept */
    assert_log(truncating, 0, 0);
    assert_base(truncating, 0);
    keep(truncating);
    truncating->request.low = 12;
    step(truncating, "1s");
    assert_log(truncating, 12, 12);
    truncating->request.low = RECORDS;
    head.seq = 15; /* a member has heard of no more */
    assert_int_equal(gs_vector_set(&truncating->request.stable, &head), 0);
    truncating->request.stable.heads[0].hash.bytes[0] ^= 1;
    step(truncating, "1s"); /* … or of another batch with that number */
    assert_log(truncating, 14, 14);
    gs_vector_remove(&truncating->request.stable, &head.origin);
    step(truncating, "1s");
    assert_log(truncating, 14, 14);
    head = test_author_head(&truncating->author);
    assert_int_equal(gs_vector_set(&truncating->request.stable, &head), 0);
    truncating->request.now_ms = START_MS; /* a clock that went back */
    step(truncating, "1s");
    assert_log(truncating, 14, 14);
    truncating->request.now_ms = START_MS + RECORDS * MINUTE_MS;
    step(truncating, "1s");
    assert_log(truncating, RECORDS - 1, RECORDS - 1);
    reopen(truncating);
    assert_base(truncating, RECORDS - 1);
}

/* The newest state up to each version, or none. */
static uint64_t find_state(struct truncating *truncating, int type, uint64_t version) {
    struct gs_store *store = truncating->fixture->store;
    struct gs_history_reader *reader = NULL;
    struct gs_kept_state kept = {0};
    assert_int_equal(store->methods->open_history(store, &reader), 0);
    assert_int_equal(reader->methods->begin(reader), 0);
    int error = reader->methods->state(reader, text(types[type]), text(ids[type]), version, &kept);
    assert_true(error == 0 || error == GS_ENOTFOUND);
    uint64_t found = error == 0 ? kept.version : 0;
    gs_buffer_close(&kept.state);
    reader->methods->end(reader);
    reader->methods->close(reader);
    return found;
}

/* What is left of the past begins with a state that has all that is gone, and no later keep takes it away. */
static void test_states_at_the_base(void **state) {
    struct truncating *truncating = *state;
    project(truncating);
    keep(truncating);
    uint64_t first = truncating->versions[1];
    step(truncating, "combat=10m");
    assert_int_equal(find_state(truncating, 1, UINT64_MAX), first);
    for (int i = 0; i < 4; i++) {
        for (int j = 0; j < 3; j++) {
            append(truncating);
        }
        project(truncating);
        keep(truncating);
        assert_int_equal(find_state(truncating, 1, first), first);
        assert_int_equal(find_state(truncating, 1, UINT64_MAX), truncating->versions[1]);
    }
    struct gs_head head = test_author_head(&truncating->author);
    assert_int_equal(gs_vector_set(&truncating->request.stable, &head), 0);
    truncating->request.low = truncating->records;
    truncating->request.now_ms = START_MS + (truncating->records + 1) * MINUTE_MS;
    step(truncating, "combat=1m");
    assert_int_equal(find_state(truncating, 1, first), 0); /* now one of later is needed */
    assert_int_equal(find_state(truncating, 1, UINT64_MAX), truncating->versions[1]);
}

/* All that there is, up to now. */
static void allow_all(struct truncating *truncating) {
    project(truncating);
    keep(truncating);
    struct gs_head head = test_author_head(&truncating->author);
    assert_int_equal(gs_vector_set(&truncating->request.stable, &head), 0);
    truncating->request.low = truncating->records;
    truncating->request.now_ms = START_MS + (truncating->records + 1) * MINUTE_MS;
}

static void test_bounded_steps(void **state) {
    struct truncating *truncating = *state;
    while (truncating->records < 2 * GS_TRUNCATE_RECORDS_MAX + 10) {
        append(truncating);
    }
    allow_all(truncating);
    step(truncating, "1s");
    assert_true(truncating->result.more);
    assert_int_equal(truncating->result.position, GS_TRUNCATE_RECORDS_MAX);
    assert_log(truncating, GS_TRUNCATE_RECORDS_MAX, GS_TRUNCATE_RECORDS_MAX);
    reopen(truncating);
    step(truncating, "1s");
    assert_true(truncating->result.more);
    step(truncating, "1s");
    assert_false(truncating->result.more);
    assert_log(truncating, truncating->records, truncating->records);
    reopen(truncating);
    append(truncating);
    project(truncating);
    assert_log(truncating, truncating->records - 1, truncating->records - 1);
}

/* Records of many changes: a step ends with the one that goes past the bound. */
static void test_bounded_changes(void **state) {
    struct truncating *truncating = *state;
    while (truncating->records < GS_TRUNCATE_RECORDS_MAX) {
        append_events(truncating, EVENTS_MAX);
    }
    allow_all(truncating);
    project(truncating); /* with nothing left to index, SQLite merges its pending entries */
    step(truncating, "1s");
    assert_true(truncating->result.more);
    uint64_t changes = 0;
    for (uint32_t number = RECORDS + 1; number < truncating->result.position; number++) {
        changes += (number % 3 == 0 ? 2u : 1u) * EVENTS_MAX;
    }
    assert_true(truncating->result.position > RECORDS);
    assert_true(changes < GS_TRUNCATE_CHANGES_MAX);
    assert_true(changes + (2 * RECORDS) + (2 * EVENTS_MAX) >= GS_TRUNCATE_CHANGES_MAX);
    while (truncating->result.more) {
        step(truncating, "1s");
    }
    assert_log(truncating, truncating->records, truncating->records);
}

enum { ANSWER_SIZE = 16384 };

/* What people see in SQL; which numbers aggregates go by is nobody's business. */
static void ask_index(struct truncating *truncating, char ret_answer[ANSWER_SIZE]) {
    test_sql(truncating->fixture->url,
             "SELECT (SELECT string_agg(concat_ws(' ', position, event, change, origin, seq, aggregate_type, "
             "aggregate_id, version, vector, clock), ',' ORDER BY position, event, change) FROM "
             "global_state.event_store) || (SELECT string_agg(concat_ws(' ', type, id, version, encode(vector, "
             "'hex')), ',' ORDER BY type, id) FROM global_state.aggregates)",
             ret_answer, ANSWER_SIZE);
}

/* As docs/operations/postgresql.md says. */
static void write_index_anew(struct truncating *truncating) {
    char nothing[8];
    store_fixture_close(truncating->fixture);
    test_sql(truncating->fixture->url, "UPDATE global_state.projection SET position = 0", nothing, sizeof nothing);
    store_fixture_open(truncating->fixture);
    project(truncating);
}

/* From what is left of the log, and from kept states that have more events than are gone. */
static void test_index_written_anew(void **state) {
    struct truncating *truncating = *state;
    static char before[ANSWER_SIZE];
    static char after[ANSWER_SIZE];
    project(truncating);
    keep(truncating);
    step(truncating, "combat=10m,*=forever");
    ask_index(truncating, before);
    write_index_anew(truncating);
    assert_log(truncating, 0, 21);
    ask_index(truncating, after);
    assert_true(strlen(before) > 0);
    assert_string_equal(after, before);
    step(truncating, "1s"); /* nothing is left … */
    write_index_anew(truncating);
    assert_log(truncating, RECORDS, RECORDS);
    assert_int_equal(truncating->fixture->store->projected, RECORDS);
    append(truncating); /* … and it goes on from there */
    project(truncating);
    assert_log(truncating, RECORDS, RECORDS);
}

/* Only the state at record 33 could take the place of the events after record 30. */
static void test_no_state_after_the_rewind_point_replaces_events(void **state) {
    struct truncating *truncating = *state;
    project(truncating);
    keep(truncating);
    truncating->request.rewind_position = RECORDS - 1;
    step(truncating, "1s");
    assert_log(truncating, 0, 0);
    truncating->request.rewind_position = RECORDS;
    step(truncating, "10m");
    assert_log(truncating, 21, 21);
    while (truncating->records < 33) {
        append(truncating);
    }
    project(truncating);
    keep(truncating);
    const struct gs_head head = test_author_head(&truncating->author);
    assert_int_equal(gs_vector_set(&truncating->request.stable, &head), 0);
    truncating->request.now_ms += 10 * MINUTE_MS;
    truncating->request.low = 33;
    step(truncating, "1s");
    assert_log(truncating, 21, 21);
    assert_base(truncating, 21);
    truncating->request.rewind_position = 33;
    step(truncating, "1s");
    assert_log(truncating, 33, 33);
}

struct found_checkpoint {
    struct gs_manifest_check manifest;
    uint64_t position, entries, versions;
};

static int found_core(void *context, uint64_t low, uint64_t position, struct gs_slice core) {
    struct found_checkpoint *found = context;
    assert_true(gs_slice_is(gs_manifest_check_begin(&found->manifest, core), "earlier"));
    assert_int_equal(low, position);
    found->position = position;
    return 0;
}

static int found_entries(void *context, enum gs_keep_journal journal, uint64_t first, uint64_t last,
                         struct gs_slice entries) {
    struct found_checkpoint *found = context;
    assert_true(gs_slice_is(entries, "entry"));
    gs_manifest_check_entries(&found->manifest, journal, first, last);
    found->entries++;
    return 0;
}

static int found_state(void *context, const struct gs_keep_state *state) {
    struct found_checkpoint *found = context;
    struct gs_aggregate *aggregate = NULL;
    assert_int_equal(gs_aggregate_decode(state->state.bytes, state->state.length, NULL, &aggregate), 0);
    const struct gs_context *events = gs_aggregate_context(aggregate);
    assert_int_equal(gs_context_seq(events, &events->entries[0].origin), 33);
    gs_aggregate_free(aggregate);
    gs_manifest_check_state(&found->manifest, state);
    found->versions += state->version;
    return 0;
}

static int visit_kept(void *context, const struct gs_kept_visitor *visitor) {
    struct gs_store *store = context;
    return store->methods->visit_kept(store, visitor, &(struct gs_problem){0});
}

static int plan(struct gs_store *store, uint64_t after, struct gs_keep **ret_checkpoint) {
    struct gs_history_reader *reader = NULL;
    assert_int_equal(store->methods->open_history(store, &reader), 0);
    assert_int_equal(reader->methods->begin(reader), 0);
    const int error = gs_rewind_plan_checkpoint(reader, visit_kept, store, after, ret_checkpoint);
    reader->methods->end(reader);
    reader->methods->close(reader);
    return error;
}

/* Appends the record at `position` and its version list. */
static void read_indexed(struct gs_store *store, uint64_t position, struct gs_buffer *record, struct gs_buffer *list) {
    struct gs_history_reader *reader = NULL;
    assert_int_equal(store->methods->open_history(store, &reader), 0);
    assert_int_equal(reader->methods->begin(reader), 0);
    assert_int_equal(reader->methods->record(reader, position, record), 0);
    assert_int_equal(reader->methods->versions(reader, position, list), 0);
    reader->methods->end(reader);
    reader->methods->close(reader);
}

/* The checkpoint at record 36 replaces the states of the rewind point at 33. Record 35 is appended again. */
static void test_rewind(void **state) {
    struct truncating *truncating = *state;
    struct gs_store *store = truncating->fixture->store;
    struct gs_keep *checkpoint = NULL;
    struct gs_buffer record = {0};
    struct gs_buffer lists[2] = {{0}, {0}};
    project(truncating);
    keep(truncating);
    step(truncating, "combat=10m,*=forever");
    while (truncating->records < 36) {
        append(truncating);
        truncating->rewind_position = truncating->records == 36 ? 33 : 0;
        if (truncating->records % 3 == 0) {
            keep(truncating);
        }
    }
    struct gs_rewind rewind = {.after = 34, .count = 1};
    assert_int_equal(gs_rewind_list_aggregates(store, &rewind), 0);
    read_indexed(store, 35, &record, &lists[0]);
    assert_int_equal(plan(store, 32, &checkpoint), GS_EUNSUPPORTED);
    assert_true(plan(store, 36, &checkpoint) == 0 && checkpoint == NULL);
    assert_int_equal(plan(store, 34, &checkpoint), 0);
    assert_int_equal(checkpoint->count, store_fixture_is_memory(truncating->fixture) ? 0 : 2);
    assert_int_equal(store->methods->rewind(store, &(struct gs_rewind){.after = 20}), GS_EINVAL);
    rewind.kept = gs_slice_make(record.bytes, record.length);
    rewind.checkpoint = checkpoint;
    assert_int_equal(store->methods->rewind(store, &rewind), 0);
    assert_true(store->projected == 34 || store_fixture_is_memory(truncating->fixture)); /* it has no gauge */
    truncating->records--;
    truncating->versions[0]--;
    truncating->versions[1]--;
    reopen(truncating);
    project(truncating);
    assert_log(truncating, 0, 21);
    store = truncating->fixture->store;
    read_indexed(store, 35, &record, &lists[1]);
    assert_int_equal(lists[0].length, lists[1].length);
    assert_memory_equal(lists[0].bytes, lists[1].bytes, lists[0].length);
    struct found_checkpoint found = {0};
    const struct gs_kept_visitor visitor = {
        .context = &found, .checkpoint = found_core, .entries = found_entries, .state = found_state};
    assert_int_equal(visit_kept(store, &visitor), 0);
    assert_true(found.manifest.has_manifest && gs_manifest_check_end(&found.manifest) == NULL);
    assert_true(found.position == 33 && found.entries == 4 && found.versions == 44);
    gs_keep_free(checkpoint);
    gs_arena_close(&rewind.arena);
    gs_buffer_close(&record);
    gs_buffer_close(&lists[0]);
    gs_buffer_close(&lists[1]);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        ON_ALL(test_each_type_by_its_period),
        ON_ALL(test_floors_of_their_own),
        ON_ALL(test_nothing_that_somebody_needs),
        ON_ALL(test_states_at_the_base),
        ON_ALL(test_no_state_after_the_rewind_point_replaces_events),
        ON_ALL(test_rewind),
        ON_ALL(test_bounded_steps),
        ON_ALL(test_bounded_changes),
        ON_ENGINE("postgres", test_index_written_anew, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
