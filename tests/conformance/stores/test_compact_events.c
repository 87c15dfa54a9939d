/* The same log gives the same rows of events in both layouts, and the labels of the compact layout last no longer than
 * the rows that use them. */
#include "store_fixture.h"

#include "node/history/removal.h"
#include "node/store/index/rewind.h"
#include "node/store/log/rewrite.h"
#include "node/store/postgres/impl.h"

#include <globalstate/aggregate.h>
#include <globalstate/json.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { PLAIN, COMPACT, LAYOUTS };
enum { AUTHORS = 3, AGGREGATES = 10, EVENTS_MAX = 4, CHANGES_MAX = 2, ANSWER_SIZE = 2048 };

#define START_MS UINT64_C(1704067200000) /* January 2024 */
#define DAY_MS UINT64_C(86400000)
#define COUNT(array) (sizeof(array) / sizeof(array)[0])

static const char *const ids[AGGREGATES] = {"c0", "c1", "c2", "c3", "c4", "p0", "p1", "p2", "p3", "p4"};

struct pair {
    struct store_fixture *fixtures[LAYOUTS];
    struct test_author authors[AUTHORS];
    struct gs_aggregate *aggregates[AGGREGATES];
    uint64_t versions[AGGREGATES];
    uint64_t records, now_ms, random;
};

/* An event on `count` consecutive aggregates, beginning with `first`. `detached` may be NULL. */
struct draft {
    const char *type, *ops, *detached;
    struct gs_slice actor;
    uint32_t first, count;
};

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static struct gs_slice type_of(uint32_t aggregate) {
    return text(ids[aggregate][0] == 'c' ? "combat" : "player");
}

static uint32_t draw(struct pair *pair, size_t bound) {
    pair->random = pair->random * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)((pair->random >> 33) % bound);
}

static int setup(void **state) {
    struct pair *pair = calloc(1, sizeof *pair);
    for (int i = 0; i < LAYOUTS; i++) {
        setenv("TEST_SQL_LAYOUT", i == PLAIN ? "plain" : "compact", 1);
        pair->fixtures[i] = store_fixture_new("postgres");
    }
    for (uint32_t i = 0; i < AUTHORS; i++) {
        test_author_init(&pair->authors[i], i + 1);
        pair->authors[i].clock = 0;
    }
    for (int i = 0; i < AGGREGATES; i++) {
        pair->aggregates[i] = gs_aggregate_new(NULL);
    }
    pair->now_ms = START_MS;
    *state = pair;
    return 0;
}

static int teardown(void **state) {
    struct pair *pair = *state;
    for (int i = 0; i < LAYOUTS; i++) {
        store_fixture_free(pair->fixtures[i]);
    }
    for (int i = 0; i < AGGREGATES; i++) {
        gs_aggregate_free(pair->aggregates[i]);
    }
    free(pair);
    return 0;
}

/* The answer is valid until the next call for that layout. */
static const char *ask(const struct pair *pair, int layout, const char *sql) {
    static char answers[LAYOUTS][ANSWER_SIZE];
    char url[320];
    (void)snprintf(url, sizeof url, "%s&options=-csearch_path%%3Dglobal_state", pair->fixtures[layout]->url);
    test_sql(url, sql, answers[layout], ANSWER_SIZE);
    return answers[layout];
}

static void assert_same(const struct pair *pair, const char *sql) {
    assert_string_equal(ask(pair, COMPACT, sql), ask(pair, PLAIN, sql));
}

#define DIGEST(table) "SELECT count(*) || md5(string_agg(t::text, '' ORDER BY t::text)) FROM " table " t"

static void assert_same_rows(const struct pair *pair) {
    assert_same(pair,
                "SELECT concat((" DIGEST("event_store") "), (" DIGEST("event_rows") "), (" DIGEST("aggregates") "))");
}

static void assert_labels_are_used(const struct pair *pair) {
    assert_string_equal(ask(pair, COMPACT,
                            "SELECT number FROM event_shapes UNION SELECT number FROM event_actors "
                            "EXCEPT SELECT unnest(ARRAY[shape, actor]) FROM event_heads"),
                        "");
}

static void project(struct pair *pair) {
    for (int i = 0; i < LAYOUTS; i++) {
        struct gs_store *store = pair->fixtures[i]->store;
        for (bool more = true; more;) {
            if (store->methods->project(store, UINT32_MAX, &more) != 0) {
                fail_msg("%s", gs_postgres_of(store)->projector.link.trouble);
            }
        }
    }
}

static struct gs_slice parse(const char *json, struct gs_arena *arena) {
    struct gs_buffer value = {0};
    struct gs_problem problem = {0};
    if (gs_json_parse(json, strlen(json), 32, &value, &problem) != 0) {
        fail_msg("%s: %s", json, problem.detail);
    }
    const struct gs_slice copy = gs_slice_make(gs_arena_copy(arena, value.bytes, value.length), value.length);
    gs_buffer_close(&value);
    return copy;
}

static void add_changes(struct pair *pair, const struct draft *draft, const gs_origin *origin, struct gs_event *event,
                        struct gs_arena *arena) {
    struct gs_event_change *changes = gs_arena_alloc(arena, draft->count * sizeof *changes);
    struct gs_stamp stamp = {.origin = *origin, .seq = event->seq, .clock = event->clock};
    struct gs_problem problem = {0};
    struct gs_op *ops = NULL;
    uint32_t count = 0;
    if (gs_ops_parse(parse(draft->ops, arena), "", arena, &ops, &count, &problem) != 0) {
        fail_msg("%s: %s", draft->ops, problem.detail);
    }
    for (uint32_t i = 0; i < draft->count; i++) {
        const uint32_t aggregate = draft->first + i;
        struct gs_delta *delta = &changes[i].delta;
        changes[i] = (struct gs_event_change){.aggregate_type = type_of(aggregate),
                                              .aggregate_id = text(ids[aggregate]),
                                              .seal = ids[aggregate][0] == 'p' ? GS_SEAL_OPEN : GS_SEAL_NONE};
        assert_int_equal(
            gs_aggregate_prepare(pair->aggregates[aggregate], ops, count, &stamp, "", arena, delta, &problem), 0);
        assert_int_equal(gs_aggregate_apply(pair->aggregates[aggregate], delta), 0);
        stamp.first_index = delta->count > 0 ? delta->changes[delta->count - 1].index + 1 : stamp.first_index;
        pair->versions[aggregate]++;
    }
    event->changes = changes;
    event->change_count = draft->count;
}

static void append(struct pair *pair, uint32_t author_number, const struct draft *drafts, uint32_t count) {
    struct test_author *author = &pair->authors[author_number];
    struct gs_event events[EVENTS_MAX];
    struct gs_arena arena = {0};
    struct gs_buffer record = {0};
    gs_hlc clock = gs_hlc_from_ms(pair->now_ms - author_number * 3 * DAY_MS); /* some events arrive late */
    for (uint32_t i = 0; i < count; i++) {
        clock = (clock > author->clock ? clock : author->clock) + 1 + draw(pair, 40000);
        events[i] =
            (struct gs_event){.seq = author->next_seq + i,
                              .clock = clock,
                              .event_type = text(drafts[i].type),
                              .actor = drafts[i].actor,
                              .has_detached = drafts[i].detached != NULL,
                              .detached = drafts[i].detached != NULL ? parse(drafts[i].detached, &arena) : text("")};
        add_changes(pair, &drafts[i], &author->origin, &events[i], &arena);
    }
    test_author_seal(author, events, count, NULL, 0, &record);
    for (int i = 0; i < LAYOUTS; i++) {
        struct gs_store *store = pair->fixtures[i]->store;
        assert_int_equal(store->methods->append(store, gs_slice_make(record.bytes, record.length), 1), 0);
    }
    pair->records++;
    gs_buffer_close(&record);
    gs_arena_close(&arena);
}

/* Appends `form` with a random name for each '@', value for each '#', and long list for each '*'. A '^' is
 * a key or a name in a path, which cannot contain U+0000. */
static void expand(struct pair *pair, const char *form, struct gs_buffer *out) {
    static const char *const names[] = {"gold", "i0012",   "p1", "%s",   "%1$s", "a b", "\\\\u0000", "\\\"",   "\\\\",
                                        "é😀",   "\\u0001", "op", "path", "x~1y", "7",   "\\u007f",   "\\u0000"};
    static const char *const values[] = {"0",
                                         "-5",
                                         "9223372036854775807",
                                         "-9223372036854775808",
                                         "1.5",
                                         "-2.5e-300",
                                         "1e300",
                                         "0.1",
                                         "true",
                                         "false",
                                         "null",
                                         "\"\"",
                                         "\"@\"",
                                         "\"@/@\"",
                                         "\"1,2\"",
                                         "[]",
                                         "{}",
                                         "[#,#]",
                                         "{\"^\":#}",
                                         "{\"op\":\"@\",\"path\":#}"};
    for (; *form != '\0'; form++) {
        if (*form == '@' || *form == '^') {
            gs_buffer_text(out, names[draw(pair, COUNT(names) - (*form == '^' ? 1 : 0))]);
        } else if (*form == '#') {
            expand(pair, values[draw(pair, COUNT(values))], out);
        } else if (*form == '*') {
            for (uint32_t i = 0, count = draw(pair, 2) == 0 ? 96 + draw(pair, 6) : 900; i < count; i++) {
                char item[16];
                gs_buffer_append(out, item, (size_t)snprintf(item, sizeof item, "%s\"t%u\"", i > 0 ? "," : "", i));
            }
        } else {
            gs_buffer_byte(out, (uint8_t)*form);
        }
    }
}

static const char *expand_one(struct pair *pair, const char *form, struct gs_arena *arena) {
    struct gs_buffer out = {0};
    expand(pair, form, &out);
    gs_buffer_byte(&out, 0);
    const char *copy = gs_arena_copy(arena, out.bytes, out.length);
    gs_buffer_close(&out);
    return copy;
}

/* Half of the events are repeated on many aggregates, so that they get a template. */
static void play(struct pair *pair, uint32_t rounds) {
    static const char *const ops[] = {
        "[]", "[{\"op\":\"increment\",\"path\":\"/n/^\",\"by\":-5}]",
        "[{\"op\":\"set\",\"path\":\"/v/^\",\"value\":[#]}]",
        "[{\"op\":\"add\",\"path\":\"/s/^\",\"value\":\"@\"},{\"op\":\"max\",\"path\":\"/m\",\"by\":3}]"};
    static const char *const detached[] = {NULL,
                                           "{\"data\":{}}",
                                           "{\"metadata\":{\"^\":#}}",
                                           "{\"data\":{\"list\":[*]}}",
                                           "{\"data\":{\"a\":#,\"^\":#,\"z\":#},\"metadata\":{\"player\":\"p1\"}}",
                                           "{\"data\":#}"};
    static const struct gs_slice actors[] = {{(const uint8_t *)"", 0},
                                             {(const uint8_t *)"a\0b", 3},
                                             {(const uint8_t *)"server", 6},
                                             {(const uint8_t *)"player:%é", 10}};
    for (uint32_t round = 0; round < rounds; round++) {
        struct gs_arena arena = {0};
        struct draft drafts[EVENTS_MAX];
        const char *form = detached[draw(pair, COUNT(detached))];
        const struct draft draft = {.type = draw(pair, 2) == 0 ? "buy" : "trade.settled",
                                    .ops = expand_one(pair, ops[draw(pair, COUNT(ops))], &arena),
                                    .detached = form != NULL ? expand_one(pair, form, &arena) : NULL};
        const uint32_t count = draw(pair, 2) == 0 ? 1 : EVENTS_MAX;
        for (uint32_t i = 0; i < count; i++) {
            drafts[i] = draft;
            drafts[i].actor = actors[draw(pair, COUNT(actors))];
            drafts[i].count = 1 + draw(pair, CHANGES_MAX);
            drafts[i].first = draw(pair, AGGREGATES - drafts[i].count + 1);
        }
        append(pair, pair->records < 20 ? 1 : draw(pair, AUTHORS), drafts, count);
        pair->now_ms += DAY_MS / 4;
        if (draw(pair, 20) == 0) {
            project(pair);
        }
        gs_arena_close(&arena);
    }
    project(pair);
}

static const struct gs_removal *find_removal(void *context, const struct gs_event_change *change) {
    const struct gs_removal *removal = context;
    return gs_slice_compare(change->aggregate_id, removal->id) == 0 ? removal : NULL;
}

struct erasing {
    struct gs_strip strip;
    struct gs_buffer rewrites;
};

static int strip(void *context, uint64_t position, struct gs_slice record) {
    struct erasing *erasing = context;
    struct gs_buffer stripped = {0};
    bool changed = false;
    assert_int_equal(gs_record_strip(record, &erasing->strip, &stripped, &changed), 0);
    if (changed) {
        gs_store_rewrite_add(&erasing->rewrites, position, gs_slice_make(stripped.bytes, stripped.length));
    }
    gs_buffer_close(&stripped);
    return 0;
}

static void erase(struct pair *pair, uint32_t aggregate) {
    const struct test_author *author = &pair->authors[0];
    struct gs_removal removal =
        gs_removal_sign(&author->keys, &author->cluster, type_of(aggregate), text(ids[aggregate]));
    for (int i = 0; i < LAYOUTS; i++) {
        struct gs_store *store = pair->fixtures[i]->store;
        struct erasing erasing = {.strip = {.find = find_removal, .context = &removal}};
        assert_int_equal(store->methods->replay(store, strip, &erasing), 0);
        if (gs_postgres_rewrite_list(store, gs_slice_make(erasing.rewrites.bytes, erasing.rewrites.length), NULL, 0) !=
            0) {
            fail_msg("%s", store->trouble);
        }
        gs_buffer_close(&erasing.rewrites);
    }
}

static void keep(struct pair *pair) {
    struct gs_keep_state states[AGGREGATES];
    struct gs_keep keep = {.low = pair->records, .position = pair->records, .states = states, .count = AGGREGATES};
    for (uint32_t i = 0; i < AGGREGATES; i++) {
        states[i] = (struct gs_keep_state){
            .type = type_of(i), .id = text(ids[i]), .version = pair->versions[i], .position = pair->records};
        assert_int_equal(gs_aggregate_encode(pair->aggregates[i], GS_ENCODE_FULL, &states[i].state), 0);
    }
    for (int i = 0; i < LAYOUTS; i++) {
        assert_int_equal(pair->fixtures[i]->store->methods->keep(pair->fixtures[i]->store, &keep), 0);
    }
    for (int i = 0; i < AGGREGATES; i++) {
        gs_buffer_close(&states[i].state);
    }
}

static void retain(struct pair *pair, const char *periods) {
    struct gs_retention retention;
    struct gs_truncation request = {.retention = &retention, .low = pair->records, .now_ms = pair->now_ms + DAY_MS};
    assert_int_equal(gs_retention_parse(periods, &retention, NULL), 0);
    for (int i = 0; i < AUTHORS; i++) {
        const struct gs_head head = test_author_head(&pair->authors[i]);
        assert_int_equal(head.seq > 0 ? gs_vector_set(&request.stable, &head) : 0, 0);
    }
    keep(pair);
    for (int i = 0; i < LAYOUTS; i++) {
        struct gs_store *store = pair->fixtures[i]->store;
        struct gs_truncated result = {.more = true};
        for (request.turn = 0; result.more; request.turn++) {
            if (store->methods->truncate(store, &request, &result) != 0) {
                fail_msg("%s", store->trouble);
            }
        }
        gs_vector_close(&result.heads);
    }
    gs_vector_close(&request.stable);
    project(pair);
}

static void rewind_to(struct pair *pair, uint64_t after) {
    for (int i = 0; i < LAYOUTS; i++) {
        struct gs_store *store = pair->fixtures[i]->store;
        struct gs_rewind rewind = {.after = after};
        assert_int_equal(gs_rewind_list_aggregates(store, &rewind), 0);
        assert_int_equal(store->methods->rewind(store, &rewind), 0);
        gs_arena_close(&rewind.arena);
    }
}

static void rebuild(struct pair *pair) {
    for (int i = 0; i < LAYOUTS; i++) {
        store_fixture_close(pair->fixtures[i]);
        ask(pair, i, "UPDATE projection SET position = 0");
        store_fixture_open(pair->fixtures[i]);
    }
    project(pair);
}

static void test_both_layouts_show_the_same_rows(void **state) {
    struct pair *pair = *state;
    assert_same(pair,
                "SELECT string_agg(concat_ws(' ', attname, atttypid, attcollation), ',' ORDER BY attnum, attrelid) "
                "FROM pg_attribute WHERE attrelid IN ('event_store'::regclass, 'event_rows'::regclass) AND attnum > 0");
    play(pair, 500);
    assert_same_rows(pair);
    assert_string_equal(
        ask(pair, COMPACT, "SELECT count(numbers) > 500 AND count(*) - count(numbers) > 500 FROM event_heads"), "t");
    erase(pair, 6);
    assert_same_rows(pair);
    assert_labels_are_used(pair);
    retain(pair, "combat=20d,*=70d");
    play(pair, 60);
    erase(pair, 5);
    assert_same_rows(pair);
    assert_labels_are_used(pair);
    rewind_to(pair, pair->records - 30);
    assert_same_rows(pair);
    assert_labels_are_used(pair);
    rebuild(pair);
    assert_same_rows(pair);
    assert_labels_are_used(pair);
}

/* The rows of an aggregate that a slice does not remember continue from its stored version. */
static void test_versions_continue_after_a_restart_and_a_dropped_month(void **state) {
    struct pair *pair = *state;
    play(pair, 40);
    for (int i = 0; i < LAYOUTS; i++) {
        store_fixture_close(pair->fixtures[i]);
        ask(pair, i, "DROP TABLE event_store_2024_01");
        store_fixture_open(pair->fixtures[i]);
    }
    play(pair, 40);
    assert_same_rows(pair);
    assert_labels_are_used(pair);
    for (int i = 0; i < AGGREGATES; i++) {
        char sql[100];
        (void)snprintf(sql, sizeof sql, "SELECT max(version) FROM event_store WHERE aggregate_id = '%s'", ids[i]);
        assert_int_equal(strtoull(ask(pair, COMPACT, sql), NULL, 10), pair->versions[i]);
    }
}

/* Writes an event with personal keys and values to the aggregates from `first` up to `end`. */
static void befriend(struct pair *pair, uint32_t first, uint32_t end) {
    for (uint32_t i = first; i < end; i++) {
        const struct draft draft = {
            .type = "met",
            .ops = "[{\"op\":\"set\",\"path\":\"/friends/lovelace\",\"value\":\"secret\"}]",
            .detached = "{\"data\":{\"lovelace\":31337,\"op\":\"secret\",\"path\":\"secret\",\"is\":true}}",
            .actor = text("babbage"),
            .first = i,
            .count = 1};
        append(pair, 0, &draft, 1);
    }
    project(pair);
}

static bool is_stored(const struct pair *pair, const char *table, const char *pattern) {
    char sql[200];
    (void)snprintf(sql, sizeof sql, "SELECT 1 FROM %s t WHERE t::text ~ '%s'", table, pattern);
    return *ask(pair, COMPACT, sql) != '\0';
}

static void test_a_template_has_no_values_and_is_erased_with_its_last_row(void **state) {
    struct pair *pair = *state;
    for (int i = 0; i < 8; i++) {
        befriend(pair, 5, 6);
    }
    assert_false(is_stored(pair, "event_shapes", "lovelace"));
    befriend(pair, 5, AGGREGATES);
    assert_true(is_stored(pair, "event_shapes", "lovelace"));
    assert_false(is_stored(pair, "event_shapes", "secret|31337|true"));
    ask(pair, COMPACT, "ANALYZE event_data, event_shapes");
    assert_true(is_stored(pair, "pg_stats", "event_store_2024_01"));
    assert_false(is_stored(pair, "pg_stats", "lovelace|secret"));
    for (uint32_t i = 5; i < AGGREGATES; i++) {
        erase(pair, i);
        assert_same_rows(pair);
    }
    assert_false(is_stored(pair, "event_shapes", "lovelace"));
    assert_false(is_stored(pair, "event_data", "lovelace|secret|31337"));
    befriend(pair, 0, 5); /* the node must not use the template that it remembers */
    assert_same_rows(pair);
}

static void test_labels_of_a_dropped_month_are_removed(void **state) {
    struct pair *pair = *state;
    befriend(pair, 0, AGGREGATES);
    ask(pair, COMPACT, "DROP TABLE event_store_2024_01");
    erase(pair, 5);
    assert_false(is_stored(pair, "event_shapes", "lovelace"));
    assert_true(is_stored(pair, "event_actors", "babbage"));
    retain(pair, "1s");
    assert_false(is_stored(pair, "event_actors", "babbage"));
}

static void test_retention_drops_empty_months_without_waiting_for_a_reader(void **state) {
    static const char months[] =
        "SELECT string_agg(right(inhrelid::regclass::text, 7), ' ' ORDER BY inhrelid::regclass::text) "
        "FROM pg_inherits WHERE inhparent = 'event_data'::regclass";
    struct pair *pair = *state;
    for (int i = 0; i < 3; i++) {
        befriend(pair, 0, AGGREGATES);
        pair->now_ms += 32 * DAY_MS;
    }
    PGconn *analyst = PQconnectdb(pair->fixtures[COMPACT]->url);
    PQclear(PQexec(analyst, "BEGIN; SELECT count(*) FROM global_state.event_store"));
    retain(pair, "40d");
    assert_same_rows(pair);
    assert_string_equal(ask(pair, COMPACT, months), "2024_01 2024_02 2024_03");
    PQclear(PQexec(analyst, "COMMIT"));
    PQfinish(analyst);
    retain(pair, "40d");
    assert_string_equal(ask(pair, COMPACT, months), "2024_03");
    pair->now_ms = START_MS + 7 * DAY_MS;
    append(pair, 1, &(struct draft){.type = "late", .ops = "[]", .actor = text("babbage"), .count = 1}, 1);
    project(pair);
    assert_string_equal(ask(pair, COMPACT, months), "2024_01 2024_03");
    assert_same_rows(pair);
}

static const struct gs_history_methods *real_methods;
static int months_read;

static int count_month(struct gs_history_reader *reader, gs_hlc clock, uint64_t *ret_position) {
    months_read++;
    return real_methods->entries_from(reader, clock, ret_position);
}

/* A bit for each position that the erasure of an aggregate rewrites. Sets `months_read`. */
static uint64_t find_rewrites(struct pair *pair, int layout, uint32_t aggregate) {
    const struct test_author *author = &pair->authors[0];
    const struct gs_erased_state erased = {
        .type = type_of(aggregate), .id = text(ids[aggregate]), .version = pair->versions[aggregate]};
    const struct gs_removal removal = gs_removal_sign(&author->keys, &author->cluster, erased.type, erased.id);
    struct gs_store *store = pair->fixtures[layout]->store;
    struct gs_history_reader *reader = NULL;
    struct gs_buffer rewrites = {0};
    assert_int_equal(store->methods->open_history(store, &reader), 0);
    struct gs_history_methods methods = *(real_methods = reader->methods);
    methods.entries_from = count_month;
    reader->methods = &methods;
    months_read = 0;
    assert_int_equal(methods.begin(reader), 0);
    for (struct gs_removal_walk walk = {0}; !walk.is_done;) {
        assert_int_equal(gs_removal_walk_step(&walk, reader, &erased, &removal, 1, &rewrites), 0);
    }
    methods.close(reader);
    struct gs_reader list;
    uint64_t positions = 0;
    gs_reader_init(&list, rewrites.bytes, rewrites.length);
    while (list.error == 0 && list.at < list.end) {
        positions |= UINT64_C(1) << gs_read_uint(&list);
        (void)gs_read_bin(&list, SIZE_MAX);
    }
    gs_buffer_close(&rewrites);
    return positions;
}

/* Commits wait for a step, and each segment is written whole. */
static void test_a_step_of_an_erasure_rewrites_at_most_two_segments(void **state) {
    enum { SEGMENTS = 8 };
    struct pair *pair = *state;
    struct gs_store *store = pair->fixtures[COMPACT]->store;
    struct gs_history_reader *reader = NULL;
    uint32_t total = 0;
    for (int i = 0; i < SEGMENTS; i++) {
        befriend(pair, 0, 3);
        store_fixture_write_segments(store);
    }
    assert_int_equal(strtoull(ask(pair, COMPACT, "SELECT count(*) FROM log_segments"), NULL, 10), SEGMENTS);
    const struct test_author *author = &pair->authors[0];
    const struct gs_erased_state erased = {.type = type_of(0), .id = text(ids[0]), .version = SEGMENTS};
    const struct gs_removal removal = gs_removal_sign(&author->keys, &author->cluster, erased.type, erased.id);
    assert_int_equal(store->methods->open_history(store, &reader), 0);
    assert_int_equal(reader->methods->begin(reader), 0);
    for (struct gs_removal_walk walk = {0}; !walk.is_done;) {
        struct gs_buffer rewrites = {0};
        struct gs_reader list;
        uint32_t count = 0;
        assert_int_equal(gs_removal_walk_step(&walk, reader, &erased, &removal, 1, &rewrites), 0);
        for (gs_reader_init(&list, rewrites.bytes, rewrites.length); list.at < list.end; count++) {
            (void)gs_read_uint(&list);
            (void)gs_read_bin(&list, SIZE_MAX);
        }
        assert_in_range(count, 0, 2);
        total += count;
        gs_buffer_close(&rewrites);
    }
    reader->methods->close(reader);
    assert_int_equal(total, SEGMENTS);
}

/* Otherwise each aggregate would rewrite the segments again. One of them has more entries than a cursor holds. */
static void test_an_erasure_takes_all_aggregates_in_log_order(void **state) {
    enum { ERASED = 2, ROUNDS = 3, RECORDS = (ROUNDS * ERASED) + GS_REMOVAL_ENTRIES_AT_ONCE };
    struct pair *pair = *state;
    const struct test_author *author = &pair->authors[0];
    const struct draft draft = {.type = "met",
                                .ops = "[{\"op\":\"set\",\"path\":\"/a\",\"value\":1}]",
                                .detached = "{\"data\":1}",
                                .actor = text("babbage"),
                                .first = 1,
                                .count = 1};
    struct gs_store *store = pair->fixtures[COMPACT]->store;
    struct gs_history_reader *reader = NULL;
    struct gs_erased_state erased[ERASED];
    struct gs_removal removals[ERASED];
    struct gs_buffer rewrites = {};
    struct gs_reader list;
    uint64_t position = 0;
    for (int i = 0; i < GS_REMOVAL_ENTRIES_AT_ONCE; i++) {
        append(pair, 0, &draft, 1);
    }
    for (int i = 0; i < ROUNDS; i++) {
        befriend(pair, 0, ERASED);
    }
    for (uint32_t i = 0; i < ERASED; i++) {
        erased[i] = (struct gs_erased_state){.type = type_of(i), .id = text(ids[i]), .version = pair->versions[i]};
        removals[i] = gs_removal_sign(&author->keys, &author->cluster, erased[i].type, erased[i].id);
    }
    assert_int_equal(store->methods->open_history(store, &reader), 0);
    assert_int_equal(reader->methods->begin(reader), 0);
    for (struct gs_removal_walk walk = {}; !walk.is_done; gs_buffer_close(&rewrites)) {
        assert_int_equal(gs_removal_walk_step(&walk, reader, erased, removals, ERASED, &rewrites), 0);
        for (gs_reader_init(&list, rewrites.bytes, rewrites.length); list.at < list.end;) {
            assert_int_equal(gs_read_uint(&list), ++position);
            (void)gs_read_bin(&list, SIZE_MAX);
        }
    }
    reader->methods->close(reader);
    assert_int_equal(position, RECORDS);
}

static void test_an_erasure_reads_a_month_only_if_one_was_dropped(void **state) {
    struct pair *pair = *state;
    for (int i = 0; i < 3; i++) {
        befriend(pair, 0, AGGREGATES);
        pair->now_ms += 20 * DAY_MS;
    }
    retain(pair, "50d");
    const uint64_t retained = 1U << 17 | 1U << 27;
    for (int i = 0; i < LAYOUTS; i++) {
        assert_int_equal(find_rewrites(pair, i, 6), retained);
        assert_int_equal(months_read, 0);
        ask(pair, i, "DROP TABLE event_store_2024_01");
        assert_int_equal(find_rewrites(pair, i, 6), retained);
        assert_int_equal(months_read, 1);
    }
}

static void test_an_erasure_finds_a_dropped_month_after_retention_and_an_older_month(void **state) {
    struct pair *pair = *state;
    for (int i = 0; i < 4; i++) {
        befriend(pair, 0, i == 1 ? 6 : AGGREGATES);
        pair->now_ms += 40 * DAY_MS;
    }
    retain(pair, "140d");
    for (int i = 0; i < LAYOUTS; i++) {
        ask(pair, i, "DROP TABLE event_store_2024_03");
        assert_int_equal(find_rewrites(pair, i, 6), UINT64_C(1) << 23 | UINT64_C(1) << 33);
    }
}

/* February is dropped while it is the current month, so the next event creates it again. */
static void test_an_erasure_finds_a_month_that_was_created_again(void **state) {
    struct pair *pair = *state;
    befriend(pair, 6, 7);
    pair->now_ms += 25 * DAY_MS;
    befriend(pair, 0, 5);
    pair->now_ms += 10 * DAY_MS;
    befriend(pair, 5, 7);
    retain(pair, "20d");
    for (int i = 0; i < LAYOUTS; i++) {
        store_fixture_close(pair->fixtures[i]);
        ask(pair, i, "DROP TABLE event_store_2024_02");
        store_fixture_open(pair->fixtures[i]);
    }
    befriend(pair, 0, 7);
    for (int i = 0; i < LAYOUTS; i++) {
        assert_int_equal(find_rewrites(pair, i, 6), 1U << 8 | 1U << 15);
    }
    /* Now the log ends with a late event of January. */
    pair->now_ms -= 10 * DAY_MS;
    append(pair, 1, &(struct draft){.type = "late", .ops = "[]", .actor = text("babbage"), .count = 1}, 1);
    project(pair);
    for (int i = 0; i < LAYOUTS; i++) {
        assert_int_equal(find_rewrites(pair, i, 5), 1U << 7 | 1U << 14);
    }
}

/* Converts the plain database, and returns the server's message if that fails. */
static const char *convert(struct pair *pair) {
    static struct gs_pg_link link;
    link = (struct gs_pg_link){0};
    assert_int_equal(gs_pg_link_open(&link, pair->fixtures[PLAIN]->url, "test"), 0);
    assert_int_equal(gs_pg_link_command(&link, "SET search_path = global_state; BEGIN"), 0);
    const bool is_done = gs_pg_layout_make_compact(&link) == 0 && gs_pg_link_command(&link, "COMMIT") == 0;
    gs_pg_link_close(&link);
    return is_done ? "" : link.trouble;
}

static void check_conversion(struct pair *pair, const char *preparation) {
    ask(pair, PLAIN, preparation);
    play(pair, 100);
    retain(pair, "combat=5d,*=15d");
    store_fixture_close(pair->fixtures[PLAIN]);
    ask(pair, PLAIN, "GRANT USAGE ON SCHEMA global_state TO pg_monitor; GRANT SELECT ON event_store TO pg_monitor");
    assert_string_equal(convert(pair), "");
    store_fixture_open(pair->fixtures[PLAIN]);
    project(pair);
    assert_same(pair, DIGEST("(SELECT to_jsonb(e) - 'aggregate' - 'origin' - 'vector', o.origin, vector[e.origin], "
                             "ARRAY(SELECT unnest(array_remove(vector, 0)) ORDER BY 1) "
                             "FROM event_store e JOIN origins o ON o.number = e.origin)"));
    assert_string_equal(
        ask(pair, PLAIN, "SET ROLE pg_monitor; SELECT count(e) > 0 FROM event_store e WHERE ops <> '[]'"), "t");
}

/* In a database from before release 0.5, event_store is the table. */
static void test_a_table_of_events_converts(void **state) {
    check_conversion(*state, "DROP VIEW event_store; ALTER TABLE event_rows ALTER vector SET NOT NULL; ALTER TABLE "
                             "event_rows RENAME TO event_store; CREATE VIEW event_rows AS SELECT * FROM event_store");
}

static void test_a_view_of_events_converts(void **state) {
    check_conversion(*state, "SELECT 1");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_both_layouts_show_the_same_rows, setup, teardown),
        cmocka_unit_test_setup_teardown(test_versions_continue_after_a_restart_and_a_dropped_month, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_template_has_no_values_and_is_erased_with_its_last_row, setup, teardown),
        cmocka_unit_test_setup_teardown(test_labels_of_a_dropped_month_are_removed, setup, teardown),
        cmocka_unit_test_setup_teardown(test_retention_drops_empty_months_without_waiting_for_a_reader, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_step_of_an_erasure_rewrites_at_most_two_segments, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_erasure_takes_all_aggregates_in_log_order, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_erasure_reads_a_month_only_if_one_was_dropped, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_erasure_finds_a_dropped_month_after_retention_and_an_older_month, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_an_erasure_finds_a_month_that_was_created_again, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_table_of_events_converts, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_view_of_events_converts, setup, teardown),
    };
    return cmocka_run_group_tests_name("compact events", tests, NULL, NULL);
}
