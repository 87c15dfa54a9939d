/* The top lists of the analytics answers, with one frequent name among very many rare ones. */
#include "node/insight/insight.h"

#include <globalstate/json.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define START_MS UINT64_C(1767225600000)

enum { HOT_CHANGES = 900, CHANGE_BYTES = 20, MINUTE_MS = 60000 };

/* The rare names occur once each, evenly over `span_ms`. The name "hot" occurs evenly between two percentages of them.
 */
struct stream {
    uint32_t rare, hot;
    uint32_t from_percent, to_percent;
    uint64_t span_ms;
    enum gs_window window;
};

/* An event whose aggregate id, actor and event type all are `name`. */
static void see(struct gs_insight *insight, const char *name, uint64_t at_ms, bool is_ours) {
    struct gs_slice text = gs_slice_make(name, strlen(name));
    const struct gs_event_change change = {
        .aggregate_type = gs_slice_make("player", 6), .aggregate_id = text, .bytes = CHANGE_BYTES};
    const struct gs_event event = {
        .clock = gs_hlc_from_ms(at_ms), .event_type = text, .actor = text, .change_count = 1, .changes = &change};
    const struct gs_insight_source source = {.region = is_ours ? "here" : "there", .is_ours = is_ours, .now_ms = at_ms};
    gs_insight_see(insight, &event, 1, &source);
}

static struct gs_insight *feed(const struct stream *stream) {
    static const uint8_t secret[GS_SECRET_SIZE] = {1};
    struct gs_insight *insight = gs_insight_new(secret);
    uint64_t first = (uint64_t)stream->rare * stream->from_percent / 100;
    uint64_t length = (uint64_t)stream->rare * (stream->to_percent - stream->from_percent) / 100;
    uint32_t hot = 0;
    assert_non_null(insight);
    for (uint32_t i = 0; i < stream->rare; i++) {
        char name[16];
        uint64_t at_ms = START_MS + stream->span_ms * i / stream->rare;
        snprintf(name, sizeof name, "p%u", i);
        see(insight, name, at_ms, i % 3 == 0);
        for (; hot < stream->hot && first + length * hot / stream->hot <= i; hot++) {
            see(insight, "hot", at_ms, hot % 3 == 0);
        }
    }
    return insight;
}

static bool covers_all(const void *context, struct gs_slice type) {
    (void)context;
    (void)type;
    return true;
}

/* Both answers, as canonical values. */
static void ask(const struct stream *stream, struct gs_buffer ret_answers[2]) {
    struct gs_insight *insight = feed(stream);
    const struct gs_insight_query question = {
        .window = stream->window, .cluster = true, .covers = covers_all, .now_ms = START_MS + stream->span_ms};
    for (int i = 0; i < 2; i++) {
        struct gs_buffer json = {0};
        assert_int_equal((i == 0 ? gs_insight_write_state : gs_insight_write_events)(insight, &question, &json), 0);
        assert_int_equal(
            gs_json_parse((const char *)json.bytes, json.length, GS_VALUE_DEPTH_MAX, &ret_answers[i], NULL), 0);
        gs_buffer_close(&json);
    }
    assert_in_range(gs_insight_bytes(insight), 1, GS_INSIGHT_BYTES_MAX / 4);
    gs_insight_free(insight);
}

static double number_at(struct gs_slice map, const char *member) {
    struct gs_buffer text = {0};
    gs_json_write(gs_map_get(map, member), &text);
    gs_buffer_byte(&text, '\0');
    double number = strtod((const char *)text.bytes, NULL);
    gs_buffer_close(&text);
    return number;
}

/* The length of a list, and its first item if it has one. */
static uint32_t read_list(const struct gs_buffer *answer, const char *list, struct gs_slice *ret_first) {
    struct gs_slice items = gs_map_get(gs_slice_make(answer->bytes, answer->length), list);
    struct gs_reader reader;
    gs_reader_init(&reader, items.bytes, items.length);
    uint32_t count = gs_read_array(&reader, UINT32_MAX);
    *ret_first = count > 0 ? gs_read_value(&reader) : (struct gs_slice){0};
    assert_int_equal(reader.error, 0);
    return count;
}

/* "hot" is first, and its count is within the error that the answer states, which is small. */
static struct gs_slice check_first(const struct gs_buffer *answer, const char *list, const char *name,
                                   const char *count) {
    struct gs_slice first;
    assert_true(read_list(answer, list, &first) > 0);
    assert_true(gs_slice_is(gs_map_text(first, name), "hot"));
    double shown = number_at(first, count);
    double error = number_at(gs_slice_make(answer->bytes, answer->length), "error");
    assert_true(shown * (1 - error) <= HOT_CHANGES && HOT_CHANGES <= shown * (1 + error));
    assert_true(strcmp(list, "byType") == 0 || error < 0.1); /* byType also lists the rare names */
    return first;
}

static void check(const struct stream *stream) {
    struct gs_buffer answers[2] = {{0}, {0}};
    struct gs_slice first;
    ask(stream, answers);
    assert_int_equal(read_list(&answers[0], "hottest", &first), stream->hot > 0 ? 1 : 0);
    assert_int_equal(read_list(&answers[0], "busiest", &first), stream->hot > 0 ? 1 : 0);
    if (stream->hot > 0) {
        first = check_first(&answers[0], "hottest", "aggregateId", "changes");
        assert_in_range((uint64_t)(number_at(first, "bytes") / number_at(first, "changes") + 0.5), CHANGE_BYTES,
                        CHANGE_BYTES);
        check_first(&answers[0], "busiest", "actor", "changes");
        check_first(&answers[1], "byType", "eventType", "count");
    }
    gs_buffer_close(&answers[0]);
    gs_buffer_close(&answers[1]);
}

static void test_the_position_in_the_stream_does_not_matter(void **state) {
    static const uint32_t places[][2] = {{0, 0}, {0, 10}, {45, 55}, {66, 100}, {99, 100}, {0, 100}};
    (void)state;
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        check(
            &(struct stream){30000, HOT_CHANGES, places[i][0], places[i][1], i % 2 == 0 ? 1 : 50000, GS_WINDOW_MINUTE});
    }
}

static void test_one_name_among_a_million(void **state) {
    (void)state;
    check(&(struct stream){1000000, HOT_CHANGES, 0, 100, UINT64_C(10) * MINUTE_MS, GS_WINDOW_HOUR});
}

/* No step of five seconds has the name twice: it stands out only after the steps are merged. */
static void test_a_name_that_is_spread_over_hours(void **state) {
    (void)state;
    check(&(struct stream){100000, HOT_CHANGES, 0, 100, UINT64_C(150) * MINUTE_MS, GS_WINDOW_DAY});
}

static void test_noise_is_not_listed(void **state) {
    (void)state;
    check(&(struct stream){30000, 0, 0, 0, 50000, GS_WINDOW_MINUTE});
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_position_in_the_stream_does_not_matter),
        cmocka_unit_test(test_one_name_among_a_million),
        cmocka_unit_test(test_a_name_that_is_spread_over_hours),
        cmocka_unit_test(test_noise_is_not_listed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
