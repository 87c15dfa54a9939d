#include "node/cli/rollback/rollback_trace.h"

#include "node/base/items.h"
#include "node/cli/command_line.h"
#include "node/history/rollback/rollback_consequences.h"

#include <globalstate/json_document.h>

#include <stdlib.h>

enum { TIMEOUT_S = 600, PROBED_EVENTS_MAX = 128 };

struct id {
    const char *text;
    struct gs_rollback_event event;
};

static int compare_ids(const void *a, const void *b) {
    const struct gs_rollback_event *left = &((const struct id *)a)->event;
    const struct gs_rollback_event *right = &((const struct id *)b)->event;
    const int order = gs_origin_compare(&left->origin, &right->origin);
    return order != 0 ? order : (left->seq > right->seq) - (left->seq < right->seq);
}

static void write_body(const struct gs_rollback_options *options, struct gs_found_event *const *events, uint32_t count,
                       struct gs_buffer *out) {
    struct id *ids = calloc(count, sizeof *ids);
    for (uint32_t i = 0; i < count; i++) {
        ids[i].text = events[i]->id;
        (void)gs_rollback_event_parse(gs_characters_of(ids[i].text), &ids[i].event);
    }
    qsort(ids, count, sizeof *ids, compare_ids);
    gs_json_object(out, NULL);
    gs_json_array(out, "events");
    for (const struct id *id = ids; id < ids + count; id++) {
        if (id > ids && gs_origin_equal(&id[-1].event.origin, &id->event.origin) && id->event.seq > id[-1].event.seq) {
            gs_json_uint(out, NULL, id->event.seq - id[-1].event.seq);
        } else {
            gs_json_text(out, NULL, id->text);
        }
    }
    gs_json_end_array(out);
    gs_rollback_write_options(options, options->follows, out);
    gs_json_bool(out, "allUncertain", true);
    gs_json_end_object(out);
    free(ids);
}

struct trace {
    const struct gs_shards *shards;
    struct gs_found_events *found;
    struct gs_rollback_run *run;
    struct gs_sender_connection connection;
    struct gs_buffer response;
    struct gs_problem problem;
};

/* Closes `body`. */
static int post(struct trace *trace, const char *path, struct gs_buffer *body) {
    const int error = gs_bulk_fetch(&trace->connection, trace->shards->current, path, gs_contents_of(body),
                                    &trace->response, &trace->problem);
    gs_buffer_close(body);
    return error;
}

static int fetch(struct trace *trace, struct gs_found_event *const *events, uint32_t count) {
    struct gs_buffer body = {0};
    write_body(trace->run->options, events, count, &body);
    return post(trace, "/rollback/consequences", &body);
}

/* Applies the last response to the pending events. Returns the result of gs_found_hold. */
static int hold_pending(const struct trace *trace, const struct gs_found_shard *shard,
                        const struct gs_event_group *pending) {
    const struct gs_slice shown = gs_contents_of(&trace->response);
    for (struct gs_items each = gs_items_of(gs_map_get(shown, "dependents")); gs_items_next(&each);) {
        struct gs_found_aggregate *lacking = gs_found_lookup(shard, each.value);
        if (lacking != NULL) {
            lacking->is_binding = true;
        }
    }
    for (void *each = NULL; (each = gs_table_next(&shard->aggregates, each)) != NULL;) {
        ((struct gs_found_aggregate *)each)->obstacle.length = 0;
    }
    for (struct gs_items each = gs_items_of(gs_map_get(shown, "shortfalls")); gs_items_next(&each);) {
        struct gs_found_aggregate *blocked = gs_found_lookup(shard, each.value);
        if (blocked != NULL) {
            blocked->obstacle = gs_map_text(gs_map_get(each.value, "obstacle"), "detail");
        }
    }
    return gs_found_hold(pending->events, pending->count);
}

/* Marks the held events that an earlier rollback has canceled as done. Returns 0 or an error. */
static int release_canceled(struct trace *trace, struct gs_found_event *const *events, uint32_t count) {
    if (count <= PROBED_EVENTS_MAX) {
        struct gs_buffer body = {0};
        gs_buffer_text(&body, "{\"events\":[");
        for (uint32_t i = 0; i < count; i++) {
            gs_json_text(&body, NULL, events[i]->id);
        }
        gs_buffer_text(&body, "]}");
        const int error = post(trace, "/rollback?dryRun=true&consequences=false", &body);
        const struct gs_slice plan = gs_contents_of(&trace->response);
        if (error != 0 || gs_rollback_integer(plan, "canceled") >= count) {
            return error;
        }
        const bool is_canceled = gs_items_of(gs_map_get(plan, "aggregates")).left == 0;
        for (uint32_t i = 0; is_canceled && i < count; i++) {
            free(events[i]->failure);
            events[i]->failure = NULL;
            events[i]->is_held = false;
            events[i]->is_done = true;
            trace->run->report.done++;
        }
        if (is_canceled || count == 1) {
            return 0;
        }
    }
    const int error = release_canceled(trace, events, count / 2);
    return error != 0 ? error : release_canceled(trace, events + count / 2, count - count / 2);
}

/* A held match may itself depend on another match, which only a search without the held one shows. */
static int hold_blocked(struct trace *trace, const struct gs_found_shard *shard) {
    struct gs_event_group pending = {0};
    struct gs_found_event **others = (struct gs_found_event **)calloc(shard->matches.count, sizeof(void *));
    gs_found_list_pending(trace->found, trace->shards->current, &pending);
    int result = 0;
    for (uint32_t i = 0; i < pending.count; i++) {
        pending.events[i]->is_held = false;
    }
    while (result == 0 && (result = hold_pending(trace, shard, &pending)) > 0) {
        uint32_t count = 0;
        for (uint32_t i = 0; i < shard->matches.count; i++) {
            others[count] = shard->matches.events[i];
            count += !others[count]->is_held;
        }
        result = count > 0 ? fetch(trace, others, count) : 0;
    }
    uint32_t held = 0;
    for (uint32_t i = 0; result == 0 && i < shard->matches.count; i++) {
        others[held] = shard->matches.events[i];
        held += others[held]->is_held;
    }
    if (held > 0) {
        (void)release_canceled(trace, others, held); /* After an error, they are reported as blocked. */
    }
    free((void *)others);
    return result;
}

static int trace_events(struct trace *trace, struct gs_found_event *const *events, uint32_t count) {
    const struct gs_rollback_options *options = trace->run->options;
    struct gs_event_group *dependents = &trace->found->shards[trace->shards->current.index].dependents;
    int error = fetch(trace, events, count);
    const struct gs_slice shown = error == 0 ? gs_contents_of(&trace->response) : (struct gs_slice){0};
    const struct gs_slice incomplete = gs_map_text(shown, "incomplete");
    if (incomplete.length > 0) {
        error = gs_problem_set(&trace->problem, GS_ETOOBIG, "", "%.*s; select shorter periods, the latest first",
                               (int)incomplete.length, (const char *)incomplete.bytes);
    }
    if (shown.length == 0 || (error != 0 && options->follows)) {
        return error;
    }
    gs_consequence_report_add(&trace->run->report.consequences, shown);
    for (struct gs_items each = gs_items_of(gs_map_get(shown, "dependents")); gs_items_next(&each);) {
        if (gs_consequence_report_add_dependent(&trace->run->report.consequences, each.value) && options->follows &&
            error == 0) {
            error = gs_found_add(trace->found, trace->shards->current, each.value, dependents, &trace->problem);
        }
    }
    return error;
}

/* Without the other events, a slice shows only roughly what is dependent. That is enough for a report. */
static int trace_slices(struct trace *trace, const struct gs_event_group *matches) {
    const uint32_t size = GS_CONSEQUENCES_NAMED_MAX;
    if (matches->count > size && trace->run->options->follows) {
        return gs_problem_set(&trace->problem, GS_ETOOBIG, "",
                              "more than %u events of a shard match; select shorter periods, the latest first",
                              (unsigned)size);
    }
    for (uint32_t i = 0; matches->count > size && i < matches->count; i++) {
        gs_consequence_report_exclude(&trace->run->report.consequences, gs_characters_of(matches->events[i]->id));
    }
    int error = 0;
    for (uint32_t first = 0; error == 0 && first < matches->count; first += size) {
        error =
            trace_events(trace, matches->events + first, matches->count - first < size ? matches->count - first : size);
    }
    return error;
}

int gs_rollback_trace(const struct gs_shards *shards, struct gs_found_events *found, struct gs_rollback_run *run) {
    const struct gs_found_shard *shard = &found->shards[shards->current.index];
    struct trace trace = {.shards = shards,
                          .found = found,
                          .run = run,
                          .connection.client = gs_http_client_new(shards->url, shards->token)};
    int error = 0;
    if (run->options->skips_search) {
        error = gs_problem_set(&trace.problem, GS_EUNSUPPORTED, "", "--no-consequences has skipped the search");
    } else {
        gs_http_client_limit(trace.connection.client, TIMEOUT_S);
        error = trace_slices(&trace, &shard->matches);
        error = error == 0 && run->options->follows ? hold_blocked(&trace, shard) : error;
    }
    gs_buffer_close(&trace.response);
    gs_sender_disconnect(&trace.connection);
    const char *why = trace.problem.code != 0 ? trace.problem.detail : gs_error_message(error);
    if (error != 0 && !run->options->follows) {
        gs_consequence_report_fail(&run->report.consequences, why);
        return 0;
    }
    return error == 0 ? 0 : gs_cli_fail("rollback", "cannot follow the events: %s", why);
}
