#include "node/insight/answer.h"

#include <globalstate/json_document.h>

#include <string.h>

/* Those that the question covers. The rest, of which nobody knows the types, belongs to who may see all. */
static uint32_t choose_series(const struct gs_answer *answer, struct gs_series **ret_series) {
    const struct gs_insight *insight = answer->insight;
    const struct gs_insight_question *question = answer->question;
    uint32_t count = 0;
    for (uint32_t i = 0; i <= GS_INSIGHT_TYPES_MAX; i++) {
        struct gs_type_series *type = insight->types[i];
        struct gs_slice name = type != NULL ? gs_slice_make(type->name, strlen(type->name)) : (struct gs_slice){0};
        if (type == NULL || (question->type.length > 0 && gs_slice_compare(question->type, name) != 0)) {
            continue;
        }
        ret_series[count] = &type->series;
        count += question->covers(question->context, name) ? 1 : 0;
    }
    return count;
}

static void write_names(struct gs_answer *answer, const struct gs_hottest *names, const char *list) {
    const struct gs_hot *items[GS_INSIGHT_HOTTEST];
    uint32_t count = gs_hottest_list(names, items, GS_INSIGHT_HOTTEST);
    bool aggregates = strcmp(list, "hottest") == 0;
    uint64_t margin = gs_answer_margin(answer, names);
    gs_json_array(answer->out, list);
    for (uint32_t i = 0; i < count && items[i]->count >= GS_INSIGHT_HOT_MARGINS * margin; i++) {
        const char *slash = aggregates ? memchr(items[i]->name, '/', items[i]->length) : items[i]->name;
        size_t type = (size_t)(slash - items[i]->name);
        const struct gs_insight_question *question = answer->question;
        if (aggregates && question->is_erased != NULL &&
            question->is_erased(question->erased, gs_slice_make(items[i]->name, type),
                                gs_slice_make(slash + 1, items[i]->length - type - 1))) {
            continue;
        }
        gs_json_object(answer->out, NULL);
        if (aggregates) {
            gs_json_slice(answer->out, "aggregateType", gs_slice_make(items[i]->name, type));
            gs_json_slice(answer->out, "aggregateId", gs_slice_make(slash + 1, items[i]->length - type - 1));
        } else {
            gs_answer_actor(answer, gs_slice_make(items[i]->name, items[i]->length),
                            gs_windows_begin(question->window, question->now_ms));
        }
        gs_json_uint(answer->out, "changes", gs_answer_count(answer, items[i], margin));
        double scale = (double)items[i]->count / (double)items[i]->seen; /* sizes are known only while it is tracked */
        gs_json_uint(answer->out, "bytes", (uint64_t)((double)items[i]->bytes * scale));
        gs_json_end_object(answer->out);
    }
    gs_json_end_array(answer->out);
}

static void write_tally(struct gs_answer *answer, const struct gs_change_tally *tally) {
    struct gs_buffer *out = answer->out;
    gs_json_uint(out, "changed", tally->changes);
    gs_answer_rate(answer, "changesPerSecond", tally->changes);
    gs_json_object(out, "bytes");
    gs_answer_quantile(answer, "p50", &tally->bytes, 50);
    gs_answer_quantile(answer, "p90", &tally->bytes, 90);
    gs_answer_quantile(answer, "p99", &tally->bytes, 99);
    gs_json_uint(out, "max", tally->bytes.max);
    gs_json_end_object(out);
    write_names(answer, &tally->aggregates, "hottest");
    write_names(answer, &tally->actors, "busiest");
    gs_json_object(out, "distinct");
    gs_json_uint(out, "aggregates", gs_distinct_count(&tally->aggregate_ids));
    gs_json_uint(out, "actors", gs_distinct_count(&tally->actor_names));
    gs_json_end_object(out);
    gs_answer_note(answer, gs_distinct_error(&tally->aggregate_ids));
    gs_answer_note(answer, gs_distinct_error(&tally->actor_names));
}

int gs_insight_write_state(struct gs_insight *insight, const struct gs_insight_question *question,
                           struct gs_buffer *out) {
    struct gs_series *series[GS_INSIGHT_TYPES_MAX + 1];
    const struct gs_series *rest = &insight->types[GS_INSIGHT_TYPES_MAX]->series;
    struct gs_change_tally tally = {0};
    struct gs_answer answer = gs_answer_begin(insight, question, out);
    uint32_t count = choose_series(&answer, series);
    for (uint32_t i = 0; i < count; i++) {
        gs_answer_gather(&answer, series[i], &tally);
    }
    if (count == 0 && question->type.length > 0 && rest->last_ms >= answer.begin_ms) {
        gs_answer_note(&answer, 1); /* it may be among those that found no room */
    }
    if (question->type.length > 0) {
        gs_json_slice(out, "type", question->type);
    } else {
        gs_json_null(out, "type");
    }
    if (question->has_total) {
        gs_json_uint(out, "aggregates", question->total);
    } else {
        gs_json_null(out, "aggregates");
    }
    write_tally(&answer, &tally);
    gs_answer_forecast(&answer, "changesPerSecond", series, count);
    gs_answer_anomalies(&answer);
    gs_change_tally.close(&tally, &insight->memory);
    return gs_answer_end(&answer);
}
