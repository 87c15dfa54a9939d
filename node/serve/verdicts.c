#include "node/serve/verdicts.h"

#include "node/clock.h"
#include "node/core/rules/checks.h"
#include "node/history/overtaken.h"
#include "node/script/script.h"
#include "node/serve/compensation.h"
#include "node/serve/priority.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    ROUND_EVERY_MS = 1000,
    ROUND_MS = 500,
    TYPES_MAX = 1000,
    TYPES_PAGE = 3,
    LOOK_BACK_MS = 3600 * 1000,
    NAMED_MAX = 8
};

struct type {
    struct gs_slice name;
    struct gs_rules rules;
    uint64_t since_ms; /* when it was written */
};

struct gs_verdicts {
    struct gs_gateway *gateway;
    gs_public_key key;
    uv_timer_t timer;
    uv_work_t work;
    bool working, closing;
    void (*closed)(void *context);
    void *closed_context;
    /* The round's: */
    uint64_t position;  /* of the last record that was looked at; 0: none yet */
    uint64_t final_ms;  /* of the last round */
    uint32_t inherited; /* origins that have ended, and that we answer for */
    struct gs_overtaken *waiting;
    uint32_t waiting_count;
    struct gs_arena arena; /* of this round */
    struct type *types;
    uint32_t type_count;
    struct gs_scripts *scripts; /* where checks run */
};

static const struct type *find_type(const struct gs_verdicts *verdicts, struct gs_slice name) {
    for (uint32_t i = 0; i < verdicts->type_count; i++) {
        if (gs_slice_compare(verdicts->types[i].name, name) == 0) {
            return &verdicts->types[i];
        }
    }
    return NULL;
}

static bool wants(void *context, struct gs_slice type) {
    return find_type(context, type) != NULL;
}

static int found(void *context, const struct gs_overtaken *overtaken) {
    struct gs_verdicts *verdicts = context;
    for (uint32_t i = 0; i < verdicts->waiting_count; i++) {
        const struct gs_overtaken *other = &verdicts->waiting[i];
        if (other->position == overtaken->position && other->event == overtaken->event &&
            other->change == overtaken->change) {
            return 0;
        }
    }
    if (verdicts->waiting_count == GS_VERDICTS_WAITING_MAX) {
        return GS_EOVERLOADED;
    }
    verdicts->waiting[verdicts->waiting_count++] = *overtaken;
    return 0;
}

/* The schemas of a page of the list, whose document is in the round's arena. */
static void take_types(struct gs_verdicts *verdicts, struct gs_slice page) {
    struct gs_slice items = gs_map_get(page, "items");
    struct gs_problem problem;
    struct gs_reader reader;
    gs_reader_init(&reader, items.bytes, items.length);
    reader.nodes_left = UINT32_MAX;
    uint32_t left = items.length > 0 ? gs_read_array(&reader, UINT32_MAX) : 0;
    for (; left > 0 && verdicts->type_count < TYPES_MAX; left--) {
        struct gs_slice item = gs_skip_value(&reader);
        struct type *type = &verdicts->types[verdicts->type_count];
        type->name = gs_map_text(item, "aggregateId");
        (void)gs_time_parse(gs_map_text(item, "updatedAt"), &type->since_ms);
        if (gs_rules_read_stored(item, &verdicts->arena, &type->rules, &problem) == 0) {
            verdicts->type_count++;
        }
    }
}

/* The schemas behind `*after`, which goes on; empty at the end. */
static int read_page(struct gs_verdicts *verdicts, struct gs_slice *after) {
    struct gs_command *command = gs_command_new(GS_COMMAND_LIST);
    struct gs_buffer page = {0};
    struct gs_problem problem;
    if (command == NULL) {
        return GS_ENOMEM;
    }
    command->list_type = gs_slice_make(GS_SCHEMA_TYPE, strlen(GS_SCHEMA_TYPE));
    command->list_after = *after;
    command->list_limit = TYPES_PAGE;
    gs_gateway_call(verdicts->gateway, command);
    int error = command->error;
    if (error == 0) {
        error = gs_json_parse((const char *)command->json.bytes, command->json.length, GS_VALUE_DEPTH_MAX + 8, &page,
                              &problem);
    }
    const void *copy = error == 0 ? gs_arena_copy(&verdicts->arena, page.bytes, page.length) : NULL;
    struct gs_slice document = gs_slice_make(copy, copy != NULL ? page.length : 0);
    gs_buffer_close(&page);
    gs_command_free(command);
    if (copy == NULL) {
        return error != 0 ? error : GS_ENOMEM;
    }
    take_types(verdicts, document);
    *after = gs_map_text(document, "next");
    return 0;
}

/* The schemas in force. */
static int read_types(struct gs_verdicts *verdicts) {
    struct gs_slice after = {0};
    verdicts->types = gs_arena_alloc(&verdicts->arena, TYPES_MAX * sizeof *verdicts->types);
    int error = verdicts->types == NULL ? GS_ENOMEM : read_page(verdicts, &after);
    while (error == 0 && after.length > 0 && verdicts->type_count < TYPES_MAX) {
        error = read_page(verdicts, &after);
    }
    return error;
}

/* Where a first round begins: at the first record of the last hour before this region last wrote, or before the time up
 * to which all is final. */
static int find_start(const struct gs_past *past, uint64_t since_ms, uint64_t last, uint64_t *ret_position) {
    struct gs_base base = {0};
    int error = past->reader->methods->base(past->reader, &base);
    uint64_t low = base.position;
    uint64_t high = last;
    gs_base_close(&base);
    while (error == 0 && low < high) { /* records are in the order of time, but for stragglers */
        uint64_t middle = low + (high - low) / 2;
        struct gs_past_record record = {0};
        struct gs_problem problem;
        error = gs_past_record_load(past, middle + 1, &record, &problem);
        bool early = error == 0 && gs_hlc_ms(record.head.clock_last) < since_ms;
        low = early ? middle + 1 : low;
        high = early ? high : middle;
        gs_past_record_close(&record);
    }
    *ret_position = low;
    return error;
}

/* One of our events that breaks rules by what it did to one aggregate. */
struct breach {
    const struct gs_past *past;
    const struct gs_past_record *record;
    const struct gs_overtaken *overtaken;
    const struct gs_violations *violations;
    struct gs_arena *arena;
};

/* Who wrote the record: this region, or one that it inherits from. */
static const char *region_of(const struct gs_past *past, const struct gs_past_record *record) {
    const struct gs_origin_name *writer = gs_past_origin(past, &record->head.origin);
    return writer != NULL ? writer->region : past->region;
}

static const struct gs_event *event_of(const struct breach *breach) {
    return &breach->record->events[breach->overtaken->event];
}

/* `why` NULL: there is nothing to say. */
static void write_verdict(const struct breach *breach, const char *done, const char *why, struct gs_buffer *out) {
    const struct gs_event *event = event_of(breach);
    const struct gs_event_change *change = &event->changes[breach->overtaken->change];
    gs_json_object(out, NULL);
    gs_json_array(out, "violation");
    gs_json_object(out, NULL);
    gs_json_open_text(out, "eventId");
    gs_past_event_id_write(&breach->record->head.origin, event->seq, out);
    gs_json_close_text(out);
    gs_json_slice(out, "eventType", event->event_type);
    gs_json_slice(out, "aggregateType", change->aggregate_type);
    gs_json_slice(out, "aggregateId", change->aggregate_id);
    gs_json_text(out, "region", region_of(breach->past, breach->record));
    gs_json_slice(out, "actor", event->actor);
    gs_json_clock(out, "timestamp", breach->overtaken->clock);
    gs_json_text(out, "done", done);
    if (why != NULL) {
        gs_json_text(out, "reason", why);
    }
    gs_json_array(out, "violations");
    gs_rules_write(breach->violations, out);
    gs_json_end_array(out);
    gs_json_end_object(out);
    gs_json_end_array(out);
    gs_json_end_object(out);
}

/* The verdict as an aggregate to be, in the arena. Its name puts verdicts in the order of time. */
static int make_verdict(const struct breach *breach, const char *done, const char *why,
                        struct gs_write_change *ret_change) {
    struct gs_buffer id = {0};
    struct gs_buffer json = {0};
    struct gs_buffer value = {0};
    struct gs_problem problem;
    gs_buffer_printf(&id, "%013llu-", (unsigned long long)gs_hlc_ms(breach->overtaken->clock));
    gs_past_event_id_write(&breach->record->head.origin, event_of(breach)->seq, &id);
    gs_buffer_printf(&id, "-%u", (unsigned)breach->overtaken->change);
    write_verdict(breach, done, why, &json);
    int error = json.failed != 0 || id.failed != 0
                    ? GS_ENOMEM
                    : gs_json_parse((const char *)json.bytes, json.length, GS_VALUE_DEPTH_MAX, &value, &problem);
    const void *name = error == 0 ? gs_arena_copy(breach->arena, id.bytes, id.length) : NULL;
    const void *document = error == 0 ? gs_arena_copy(breach->arena, value.bytes, value.length) : NULL;
    *ret_change =
        (struct gs_write_change){.aggregate_type = gs_slice_make(GS_VIOLATION_TYPE, strlen(GS_VIOLATION_TYPE)),
                                 .aggregate_id = gs_slice_make(name, id.length),
                                 .kind = GS_WRITE_PUT,
                                 .document = gs_slice_make(document, value.length),
                                 .precondition = {.must_not_exist = true}};
    gs_buffer_close(&id);
    gs_buffer_close(&json);
    gs_buffer_close(&value);
    return error == 0 && (name == NULL || document == NULL) ? GS_ENOMEM : error;
}

/* As an event of the node's own. */
static int put_verdict(struct gs_verdicts *verdicts, const struct gs_write_change *change) {
    const struct gs_write write = {.event_type = gs_slice_make(GS_VIOLATION_TYPE, strlen(GS_VIOLATION_TYPE)),
                                   .internal = true,
                                   .change_count = 1,
                                   .changes = change};
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    if (command == NULL) {
        return GS_ENOMEM;
    }
    command->writes = &write;
    command->write_count = 1;
    gs_gateway_call(verdicts->gateway, command);
    int error = command->error != 0 ? command->error : command->results[0].error;
    gs_command_free(command);
    return error == GS_EPRECONDITION ? 0 : error; /* it was there */
}

static bool is_there(struct gs_verdicts *verdicts, const struct gs_write_change *verdict) {
    int ignored = 0;
    struct gs_view *view = gs_gateway_view(verdicts->gateway, verdict->aggregate_type, verdict->aggregate_id, &ignored);
    bool there = view != NULL && view->exists;
    gs_view_release(view);
    return there;
}

/* Which rules, for whoever finds the compensation in an aggregate's history. */
static void explain(const struct gs_violations *violations, struct gs_buffer *out) {
    gs_buffer_text(out, "breaks a rule together with what other regions wrote: ");
    for (uint32_t i = 0; i < violations->count && i < NAMED_MAX; i++) {
        gs_buffer_text(out, i > 0 ? ", " : "");
        gs_buffer_text(out, violations->items[i].rule);
        gs_buffer_text(out, violations->items[i].path.depth > 0 ? " of " : "");
        gs_path_write(&violations->items[i].path, out);
    }
}

/* Takes the event back, with the verdict; where that cannot be, `*ret_verdict` is one that says why. */
static int take_back(struct gs_verdicts *verdicts, const struct breach *breach, bool *ret_stays,
                     struct gs_write_change *ret_verdict) {
    struct gs_buffer reason = {0};
    struct gs_problem why = {0};
    explain(breach->violations, &reason);
    const struct gs_compensation compensation = {.gateway = verdicts->gateway,
                                                 .past = breach->past,
                                                 .origin = breach->record->head.origin,
                                                 .event = event_of(breach),
                                                 .change = breach->overtaken->change,
                                                 .reason = gs_slice_make(reason.bytes, reason.length),
                                                 .verdict = *ret_verdict};
    int error = reason.failed != 0 ? GS_ENOMEM : gs_compensate(&compensation, ret_stays, &why);
    gs_buffer_close(&reason);
    char text[GS_PROBLEM_FIELD_MAX + GS_PROBLEM_DETAIL_MAX + 2];
    snprintf(text, sizeof text, "%s%s%s", why.field, why.field[0] != '\0' ? ": " : "", why.detail);
    return error == 0 && *ret_stays ? make_verdict(breach, "flagged", text, ret_verdict) : error;
}

/* Writes the verdict, once: one that is there stays, whatever the schema says by now. */
static int decide(struct gs_verdicts *verdicts, const struct breach *breach, bool compensates) {
    struct gs_write_change verdict;
    bool stays = true;
    int error = make_verdict(breach, compensates ? "compensated" : "flagged", NULL, &verdict);
    if (error == 0 && is_there(verdicts, &verdict)) {
        return 0;
    }
    if (error == 0 && compensates) {
        error = take_back(verdicts, breach, &stays, &verdict);
    }
    return error == 0 && stays ? put_verdict(verdicts, &verdict) : error;
}

/* What the studio's own function says of it. One that fails, as it may by an error of its own, says nothing. */
static int check(struct gs_verdicts *verdicts, const struct gs_past *past, const struct gs_overtaken *overtaken,
                 const struct type *type, const struct gs_past_record *record, const struct gs_past_state *state,
                 struct gs_violations *violations) {
    const struct gs_event *event = &record->events[overtaken->event];
    const struct gs_event_change *change = &event->changes[overtaken->change];
    const char *region = region_of(past, record);
    struct gs_script *script = NULL;
    const struct gs_check_case judged = {.aggregate = state->aggregate,
                                         .schema = &type->rules.schema,
                                         .delta = &change->delta,
                                         .type = change->aggregate_type,
                                         .id = change->aggregate_id,
                                         .actor = event->actor,
                                         .event_type = event->event_type,
                                         .region = gs_slice_make(region, strlen(region)),
                                         .detached = event->detached};
    if (type->rules.check.length == 0 || gs_script_compile(verdicts->scripts, type->rules.check, &script, NULL) != 0) {
        return 0;
    }
    int error = gs_check_run(&gs_script_calls, script, &judged, violations, NULL);
    gs_script_free(script);
    return error == GS_ECHECK ? 0 : error;
}

/* An event from before the schema broke none. One of ours that was overtaken is held against it all the same: who had
 * heard of it, nobody can tell. What we inherit was not all overtaken. */
static bool is_free(const struct gs_past *past, const struct gs_past_record *record, const struct type *type,
                    const struct gs_overtaken *overtaken) {
    const struct gs_origin_name *writer = gs_past_origin(past, &record->head.origin);
    return writer != NULL && writer->is_inherited && gs_hlc_ms(overtaken->clock) < type->since_ms;
}

/* Other readers wait while one is lent: none is kept while an event is taken back. */
static void end_look(struct gs_verdicts *verdicts, struct gs_past *past) {
    if (past->reader != NULL) {
        gs_history_return(gs_gateway_history(verdicts->gateway), past->reader);
    }
    past->reader = NULL;
    gs_past_records_close(past->records);
}

static int judge(struct gs_verdicts *verdicts, struct gs_past *past, const struct gs_overtaken *overtaken) {
    struct gs_past_record record = {0};
    struct gs_problem problem = {0};
    struct gs_arena arena = {0};
    struct gs_violations violations = {.arena = &arena};
    struct gs_past_state state = {0};
    int error = gs_past_record_load(past, overtaken->position, &record, &problem);
    const struct type *type = NULL;
    if (error == 0) {
        type = find_type(verdicts, record.events[overtaken->event].changes[overtaken->change].aggregate_type);
    }
    if (type != NULL && !is_free(past, &record, type, overtaken)) {
        error = gs_overtaken_judge(past, overtaken, &type->rules.schema, &record, &state, &violations, &problem);
        error = error == 0 ? check(verdicts, past, overtaken, type, &record, &state, &violations) : error;
        gs_past_state_close(&state);
    }
    if (error == 0 && violations.count > 0) {
        const struct breach breach = {
            .past = past, .record = &record, .overtaken = overtaken, .violations = &violations, .arena = &arena};
        if (type->rules.compensates) {
            end_look(verdicts, past);
        }
        error = decide(verdicts, &breach, type->rules.compensates);
    }
    gs_arena_close(&arena);
    gs_past_record_close(&record);
    return error;
}

/* Those that no earlier event can overtake any more. What cannot be told now is tried again, but for what is gone. */
static void judge_final(struct gs_verdicts *verdicts, struct gs_past *past, uint64_t final_ms) {
    uint32_t kept = 0;
    uint64_t end = gs_mono_ms() + ROUND_MS;
    int lent = 0; /* GS_EBUSY: there was no reader to go on with */
    for (uint32_t i = 0; i < verdicts->waiting_count; i++) {
        const struct gs_overtaken *overtaken = &verdicts->waiting[i];
        int error = gs_hlc_ms(overtaken->clock) < final_ms && gs_mono_ms() < end ? lent : GS_EBUSY;
        if (error == 0 && past->reader == NULL) {
            bool borrowed = gs_history_borrow(gs_gateway_history(verdicts->gateway), &past->reader) == 0;
            error = lent = borrowed ? 0 : GS_EBUSY;
        }
        error = error == 0 ? judge(verdicts, past, overtaken) : error;
        if (error != 0 && error != GS_EGONE && error != GS_ENOTFOUND && error != GS_ECORRUPT) {
            verdicts->waiting[kept++] = verdicts->waiting[i];
        }
    }
    verdicts->waiting_count = kept;
}

/* Where to begin. What a region wrote that has just ended lies behind us: it had held verdicts up, so the last round's
 * are about as old as its last events. */
static int begin(struct gs_verdicts *verdicts, const struct gs_past *past, const struct gs_command *names,
                 uint64_t indexed) {
    uint64_t since = names->final_ms;
    uint32_t inherited = 0;
    int error = 0;
    for (uint32_t i = 0; i < names->origin_count; i++) {
        inherited += names->origins[i].is_inherited;
    }
    if (verdicts->position != 0 && inherited > verdicts->inherited) {
        since = verdicts->final_ms < since ? verdicts->final_ms : since;
        verdicts->position = 0;
    }
    if (verdicts->position == 0) {
        since = since > LOOK_BACK_MS ? since - LOOK_BACK_MS : 0;
        error = find_start(past, since, indexed, &verdicts->position);
    }
    if (error == 0) {
        verdicts->inherited = inherited;
        verdicts->final_ms = names->final_ms;
    }
    return error;
}

static void look(struct gs_verdicts *verdicts, struct gs_past *past, const struct gs_command *names) {
    const struct gs_overtaken_looking looking = {
        .past = past, .key = verdicts->key, .wants = wants, .found = found, .context = verdicts};
    struct gs_problem problem = {0};
    uint64_t end = gs_mono_ms() + ROUND_MS;
    uint64_t last = 0;
    uint64_t indexed = 0;
    int error = past->reader->methods->extent(past->reader, &last, &indexed);
    error = error == 0 ? begin(verdicts, past, names, indexed) : error;
    while (error == 0 && verdicts->position < indexed && gs_mono_ms() < end) {
        error = gs_overtaken_find(&looking, verdicts->position + 1, &problem);
        error = error == GS_ENOTFOUND || error == GS_ECORRUPT ? 0 : error; /* gone, or healed by others */
        verdicts->position += error == 0 ? 1 : 0;
    }
    if (!names->takes_over) { /* else what is to be taken back may need these rights */
        judge_final(verdicts, past, names->final_ms);
    }
}

static void work_round(struct gs_verdicts *verdicts) {
    struct gs_history_pool *pool = gs_gateway_history(verdicts->gateway);
    struct gs_command *names = gs_command_new(GS_COMMAND_ORIGINS);
    struct gs_past_records *records = calloc(1, sizeof *records);
    int error = names == NULL || records == NULL ? GS_ENOMEM : read_types(verdicts);
    if (error == 0 && verdicts->type_count > 0 && pool != NULL) {
        gs_gateway_call(verdicts->gateway, names);
        struct gs_past past = {.origins = names->origins, .origin_count = names->origin_count, .records = records};
        for (uint32_t i = 0; i < names->origin_count; i++) {
            bool ours = memcmp(&names->origins[i].key, &verdicts->key, sizeof verdicts->key) == 0;
            past.region = ours ? names->origins[i].region : past.region;
        }
        if (names->error == 0 && past.region != NULL && gs_history_borrow(pool, &past.reader) == 0) {
            look(verdicts, &past, names);
            end_look(verdicts, &past);
        }
    }
    if (records != NULL) {
        gs_past_records_close(records);
        free(records);
    }
    gs_command_free(names);
    gs_arena_close(&verdicts->arena);
    verdicts->types = NULL;
    verdicts->type_count = 0;
}

static void on_work(uv_work_t *work) {
    const struct gs_priority_before before = gs_priority_background();
    work_round(work->data);
    gs_priority_resume(&before);
}

static void on_timer_closed(uv_handle_t *handle) {
    struct gs_verdicts *verdicts = handle->data;
    void (*closed)(void *) = verdicts->closed;
    void *context = verdicts->closed_context;
    gs_scripts_close(verdicts->scripts);
    free(verdicts->waiting);
    free(verdicts);
    closed(context);
}

static void on_worked(uv_work_t *work, int status) {
    struct gs_verdicts *verdicts = work->data;
    (void)status;
    verdicts->working = false;
    if (verdicts->closing) {
        uv_close((uv_handle_t *)&verdicts->timer, on_timer_closed);
    }
}

static void on_timer(uv_timer_t *timer) {
    struct gs_verdicts *verdicts = timer->data;
    if (!verdicts->working && !verdicts->closing) {
        verdicts->working = uv_queue_work(timer->loop, &verdicts->work, on_work, on_worked) == 0;
    }
}

struct gs_verdicts *gs_verdicts_new(uv_loop_t *loop, struct gs_gateway *gateway, const gs_public_key *key) {
    struct gs_verdicts *verdicts = calloc(1, sizeof *verdicts);
    struct gs_overtaken *waiting = calloc(GS_VERDICTS_WAITING_MAX, sizeof *waiting);
    struct gs_scripts *scripts = NULL;
    if (verdicts == NULL || waiting == NULL || gs_scripts_open(NULL, &scripts) != 0) {
        free(verdicts);
        free(waiting);
        return NULL;
    }
    *verdicts = (struct gs_verdicts){.gateway = gateway, .key = *key, .waiting = waiting, .scripts = scripts};
    uv_timer_init(loop, &verdicts->timer);
    verdicts->timer.data = verdicts->work.data = verdicts;
    uv_timer_start(&verdicts->timer, on_timer, ROUND_EVERY_MS, ROUND_EVERY_MS);
    return verdicts;
}

void gs_verdicts_close(struct gs_verdicts *verdicts, void (*closed)(void *context), void *context) {
    if (verdicts == NULL) {
        closed(context);
        return;
    }
    verdicts->closing = true;
    verdicts->closed = closed;
    verdicts->closed_context = context;
    uv_timer_stop(&verdicts->timer);
    if (!verdicts->working) {
        uv_close((uv_handle_t *)&verdicts->timer, on_timer_closed);
    }
}
