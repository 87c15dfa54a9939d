#include "node/insight/answer.h"

#include "node/insight/forecast.h"

#include <globalstate/error.h>
#include <globalstate/json_document.h>

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { DECIMALS = 3 };

struct gs_answer gs_answer_begin(struct gs_insight *insight, const struct gs_insight_question *question,
                                 struct gs_buffer *out) {
    struct gs_answer answer = {.insight = insight, .question = question, .out = out};
    uint64_t window_ms = gs_windows_begin(question->window, question->now_ms);
    answer.begin_ms = insight->since_ms > window_ms ? insight->since_ms : window_ms;
    gs_json_object(out, NULL);
    gs_json_text(out, "window", gs_window_names[question->window]);
    gs_json_text(out, "scope", question->cluster ? "cluster" : "region");
    gs_json_time(out, "from", answer.begin_ms);
    if (insight->since_ms + gs_window_ms[question->window] > question->now_ms) {
        gs_json_time(out, "since", insight->since_ms);
    }
    return answer;
}

int gs_answer_end(struct gs_answer *answer) {
    gs_json_decimal(answer->out, "error", answer->error, DECIMALS);
    gs_json_end_object(answer->out);
    return answer->out->failed;
}

void gs_answer_note(struct gs_answer *answer, double error) {
    answer->error = error > answer->error ? error : answer->error;
}

void gs_answer_gather(struct gs_answer *answer, struct gs_series *series, void *tally) {
    for (int ours = answer->question->cluster ? 0 : 1; ours < 2; ours++) {
        struct gs_windows *windows = &series->windows[ours];
        gs_windows_turn(windows, answer->question->now_ms);
        bool is_whole = windows->lost_ms <= gs_windows_begin(answer->question->window, answer->question->now_ms);
        if (gs_windows_gather(windows, answer->question->window, tally) != 0 || !is_whole) {
            gs_answer_note(answer, 1); /* how much is missing is not known */
        }
    }
}

void gs_answer_rate(struct gs_answer *answer, const char *name, uint64_t count) {
    uint64_t ms = answer->question->now_ms > answer->begin_ms ? answer->question->now_ms - answer->begin_ms : 1;
    gs_json_decimal(answer->out, name, (double)count * 1000 / (double)(ms < 1000 ? 1000 : ms), DECIMALS);
}

void gs_answer_quantile(struct gs_answer *answer, const char *name, const struct gs_quantiles *quantiles, int percent) {
    if (quantiles->count == 0) {
        gs_json_null(answer->out, name);
        return;
    }
    gs_answer_note(answer, GS_QUANTILES_ERROR);
    gs_json_uint(answer->out, name, gs_quantiles_at(quantiles, percent / 100.0));
}

uint64_t gs_answer_count(struct gs_answer *answer, const struct gs_hot *hot, uint64_t margin) {
    gs_answer_note(answer, hot->is_exact ? 0 : fmin((double)margin / (double)hot->count, 1));
    return hot->count;
}

uint64_t gs_answer_margin(struct gs_answer *answer, const struct gs_hottest *names) {
    gs_answer_note(answer, names->lost > 0 ? 1 : 0); /* it is not known whose occurrences are missing */
    return gs_hottest_margin(names);
}

/* As many steps as all of them have: those before the first event of any tell nothing. */
static uint32_t read_history(const struct gs_answer *answer, struct gs_series *const *series, uint32_t count,
                             double *history, uint64_t *ret_next_ms) {
    uint64_t first_ms = UINT64_MAX;
    uint32_t steps = 0;
    for (uint32_t i = 0; i < count; i++) {
        first_ms = series[i]->first_ms < first_ms ? series[i]->first_ms : first_ms;
    }
    first_ms = answer->insight->since_ms > first_ms ? answer->insight->since_ms : first_ms;
    for (uint32_t i = 0; i < count && first_ms != UINT64_MAX; i++) {
        for (int ours = answer->question->cluster ? 0 : 1; ours < 2; ours++) {
            gs_rates_turn(&series[i]->rates[ours], answer->question->now_ms);
            steps = gs_rates_read(&series[i]->rates[ours], answer->question->window, first_ms, history, ret_next_ms);
        }
    }
    return steps;
}

void gs_answer_forecast(struct gs_answer *answer, const char *name, struct gs_series *const *series, uint32_t count) {
    const struct gs_rate_steps *steps = &gs_rate_steps[answer->question->window];
    struct gs_buffer *out = answer->out;
    double history[GS_FORECAST_HISTORY_MAX] = {0};
    struct gs_forecast forecast;
    uint64_t next_ms = 0;
    uint32_t told = read_history(answer, series, count, history, &next_ms);
    bool known = gs_forecast(history, told, steps->season, &forecast);
    double seconds = (double)steps->ms / 1000;
    gs_json_object(out, "forecast");
    gs_json_array(out, name);
    for (uint32_t i = 0; known && i < GS_FORECAST_STEPS; i++) {
        gs_json_object(out, NULL);
        gs_json_time(out, "at", next_ms + i * steps->ms);
        gs_json_decimal(out, "expected", forecast.expected[i] / seconds, DECIMALS);
        gs_json_decimal(out, "low", forecast.low[i] / seconds, DECIMALS);
        gs_json_decimal(out, "high", forecast.high[i] / seconds, DECIMALS);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
    if (known) {
        gs_json_decimal(out, "error", forecast.error, DECIMALS);
    } else {
        gs_json_null(out, "error");
    }
    gs_json_end_object(out);
}

static bool is_asked_for(const struct gs_answer *answer, const struct gs_oddity *item) {
    const struct gs_insight_question *question = answer->question;
    struct gs_slice type = gs_slice_make(item->type, strlen(item->type));
    if (question->is_erased != NULL &&
        question->is_erased(question->erased, type, gs_slice_make(item->id, strlen(item->id)))) {
        return false;
    }
    return item->last_ms >= gs_windows_begin(question->window, question->now_ms) &&
           (question->cluster || item->is_ours) && question->covers(question->context, type) &&
           (question->type.length == 0 || gs_slice_compare(question->type, type) == 0);
}

static double times_usual(const struct gs_oddity *item) {
    return item->seen / item->expected;
}

static int compare_oddities(const void *a, const void *b) {
    double left = times_usual(*(const struct gs_oddity *const *)a);
    double right = times_usual(*(const struct gs_oddity *const *)b);
    return left > right ? -1 : left < right;
}

static void write_number(struct gs_buffer *out, const char *name, double value) {
    gs_json_decimal(out, name, value, value == floor(value) ? 0 : DECIMALS);
}

void gs_answer_actor(struct gs_answer *answer, struct gs_slice actor, uint64_t since_ms) {
    const struct gs_insight_question *question = answer->question;
    gs_json_slice(answer->out, "actor",
                  question->show_actor != NULL ? question->show_actor(question->erased, actor, since_ms) : actor);
}

static void write_oddity(struct gs_answer *answer, const struct gs_oddity *item) {
    struct gs_buffer *out = answer->out;
    static const char *const measures[] = {"size", "sum", "speed"};
    gs_json_object(out, NULL);
    gs_json_text(out, "aggregateType", item->type);
    gs_json_text(out, "aggregateId", item->id);
    gs_answer_actor(answer, gs_slice_make(item->actor, strlen(item->actor)), item->since_ms);
    if (item->path[0] != '\0') {
        gs_json_text(out, "path", item->path);
    }
    gs_json_text(out, "eventType", item->event_type);
    gs_json_text(out, "measure", measures[item->measure]);
    write_number(out, "seen", item->seen);
    write_number(out, "expected", item->expected);
    gs_json_time(out, "since", item->since_ms);
    gs_json_decimal(out, "score", times_usual(item), 1);
    gs_json_end_object(out);
}

void gs_answer_anomalies(struct gs_answer *answer) {
    const struct gs_oddity *items[GS_ODD_KEPT];
    const struct gs_oddity *item = NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; (item = gs_oddities_at(answer->insight->oddities, i)) != NULL; i++) {
        items[count] = item;
        count += is_asked_for(answer, item) ? 1 : 0;
    }
    qsort(items, count, sizeof(items[0]), compare_oddities);
    gs_json_array(answer->out, "anomalies");
    for (uint32_t i = 0; i < count && i < GS_INSIGHT_ODDITIES; i++) {
        write_oddity(answer, items[i]);
    }
    gs_json_end_array(answer->out);
}
