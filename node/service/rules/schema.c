/* The routes for schemas. Each type's schema is replicated as one register in a system aggregate. Existing states that
 * violate a new schema are listed before it takes effect. */
#include "node/service/rules/schema.h"

#include "node/service/admin/decision.h"
#include "node/service/context.h"
#include "node/service/handlers.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/rules/schema_names.h"
#include "node/service/state/writing.h"

#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/core/rules/rules.h"
#include "node/core/rules/schema_split.h"
#include "node/model/render/render.h"
#include "node/service/request/view.h"
#include "node/service/rules/access_warnings.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>
#include <globalstate/whole.h>

#include <string.h>

enum {
    BODY_DEPTH_MAX = 8,
    SCANNED_AT_ONCE = 256, /* the most aggregates in one step of the core */
    SHOWN_MAX = 100,
    SCAN_MS = 10000,
    ABSENT_MS = 3000, /* how long a schema waits for a region, which may only be connecting or have stalled */
    ABSENT_RETRY_MS = 50,
    ATTEMPTS_MAX = 64, /* while other requests change the same schema */
    PAGE = 3           /* schemas; each may have as many values as it has bytes, and a document has a cap of both */
};

/* Reads the type in the path, which must not be a system type. */
static int read_type(struct gs_request *request, struct gs_slice *ret_type, struct gs_fault *fault) {
    int error = gs_request_aggregate(request, ret_type, NULL, fault);
    bool own = error == 0 && ret_type->length > 3 && memcmp(ret_type->bytes, "gs.", 3) == 0;
    return own ? gs_problem_set(&fault->problem, GS_EINVAL, "aggregateType",
                                "types that begin with gs. are reserved for internal use")
               : error;
}

static int parse(struct gs_slice json, struct gs_buffer *out) {
    struct gs_problem problem;
    return gs_json_parse((const char *)json.bytes, json.length, GS_VALUE_DEPTH_MAX + 8, out, &problem);
}

/* The document of a schema's state, as it was sent. */
static void write_schema(struct gs_slice state, struct gs_buffer *out) {
    struct gs_buffer document = {0};
    gs_schema_show(state, &document);
    gs_json_value(out, NULL, gs_slice_make(document.bytes, document.length));
    gs_buffer_close(&document);
}

/* Adds the progress of the type's indexes or homes as the last member of the schema (gs_schema_adds). */
static int add_progress(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_command *command = gs_step_result(request);
    struct gs_buffer *out = &response->body;
    bool replaced = command->error == GS_ENOTFOUND; /* the schema has changed in the meantime */
    int error = replaced ? 0 : gs_command_fault(command, fault);
    if (error == 0 && !replaced && out->length > 0) {
        out->length--; /* reopens the object */
        gs_json_name(out, command->kind == GS_COMMAND_INDEXES ? "indexes" : "homes");
        gs_render_result(command, out);
        gs_json_end_object(out);
    }
    return error;
}

static int ask_progress(struct gs_request *request, enum gs_command_kind kind) {
    struct gs_command *command = gs_step_command(request, kind);
    if (kind == GS_COMMAND_INDEXES) {
        command->request.indexes.type = request->target.segments[1];
    } else {
        command->request.home.type = request->target.segments[1];
    }
    return gs_await_command(request, command, add_progress);
}

static int ask_homes(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    (void)fault;
    return ask_progress(request, GS_COMMAND_HOME);
}

/* Names that the schema has inherited, as its last member (gs_schema_adds). */
static void add_names(struct gs_request *request, const struct gs_view *view, struct gs_buffer *out) {
    struct gs_schema_names names;
    gs_schema_names_read(view, &request->arena, &names);
    if (names.inherits && out->length > 0) {
        out->length--; /* reopens the object */
        gs_json_value(out, "storedAs", names.links);
        gs_json_end_object(out);
    }
}

static int require_schema(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    return request->view->exists
               ? 0
               : gs_problem_set(&fault->problem, GS_ENOTFOUND, "aggregateType", "the type has no schema");
}

/* Continues with `next` if the type in the path has a schema; request->view is the schema's aggregate. */
static int await_schema(struct gs_request *request, gs_step_fn next, struct gs_fault *fault) {
    struct gs_slice type = {0};
    int error = read_type(request, &type, fault);
    gs_step_push(request, next);
    return error != 0 ? error : gs_await_view(request, gs_text_slice(GS_SCHEMA_TYPE), type, NULL, require_schema);
}

static int show_schema(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_view *view = request->view;
    struct gs_buffer state = {0};
    int error = parse(view->json, &state);
    struct gs_slice all = gs_slice_make(state.bytes, error == 0 ? state.length : 0);
    if (error != 0) {
        error = gs_fault_set(fault, error);
    } else {
        write_schema(all, &response->body);
        add_names(request, view, &response->body);
    }
    response->status = 200;
    gs_buffer_printf(&response->headers, "ETag: %.*s\r\n", (int)view->tag.length, (const char *)view->tag.bytes);
    if (error == 0 && gs_slice_is(gs_map_text(gs_rules_entry(all, "schema"), "writes"), "home")) {
        gs_step_push(request, ask_homes);
    }
    if (error == 0 && gs_items_of(gs_map_get(gs_map_get(all, "state"), "index")).left > 0) {
        error = ask_progress(request, GS_COMMAND_INDEXES);
    }
    gs_buffer_close(&state);
    return error;
}

int gs_handle_get_schema(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    return await_schema(request, show_schema, fault);
}

/* Appends a page of schemas, and asks for the next one or ends the list. */
static int write_page(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_list_result *page = &gs_step_result(request)->result.list;
    struct gs_buffer *out = &response->body;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < page->view_count; i++) {
        struct gs_buffer item = {0};
        gs_json_object(out, NULL);
        gs_json_slice(out, "aggregateType", gs_view_id(page->views[i]));
        gs_json_name(out, "schema");
        if (parse(page->views[i]->json, &item) != 0) {
            error = gs_fault_set(fault, GS_ENOMEM);
        } else {
            write_schema(gs_slice_make(item.bytes, item.length), out);
        }
        gs_json_end_object(out);
        gs_buffer_close(&item);
    }
    if (error == 0 && page->next.length > 0) {
        return gs_await_views(request, GS_SCHEMA_TYPE, gs_text_copy(&request->arena, page->next), PAGE, write_page);
    }
    gs_json_end_array(out);
    gs_json_end_object(out);
    response->status = 200;
    return error;
}

int gs_handle_list_schemas(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)fault;
    gs_json_object(&response->body, NULL);
    gs_json_array(&response->body, "items");
    return gs_await_views(request, GS_SCHEMA_TYPE, (struct gs_slice){0}, PAGE, write_page);
}

struct against {
    uint32_t page; /* the core loads so many aggregates for its next step, and checks as many as it has time for */
    struct gs_slice type;
    struct gs_slice document;
    bool force;
    bool is_unchanged;    /* `document` is the stored schema */
    bool deletes;         /* the schema is removed, and `document` is {} */
    uint64_t end_mono_ms; /* the deadline of the scan */
    uint32_t attempts;
    struct gs_buffer warnings;
    struct gs_precondition precondition;
    struct gs_slice after; /* the last id that the scan has reached; in the request's arena */
    bool is_last;          /* the scan ends with the current page */
    /* The result of the scan. */
    uint32_t examined, found;
    bool complete;
    uint32_t stored_in;
    uint64_t version;       /* the version of the schema that is replaced */
    struct gs_slice links;  /* in the request's arena */
    struct gs_buffer shown; /* JSON objects, one after the other */

    struct gs_schema_plan *plan; /* of gs_await_schema_plan */
};

static int scan_page(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int take_page(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct against *against = request->state;
    struct gs_command *command = gs_step_result(request);
    (void)response;
    const bool lacks_region = command->error == GS_EHOME || command->error == GS_ENOTLINKED;
    if (lacks_region && gs_mono_ms() + SCAN_MS < against->end_mono_ms + ABSENT_MS) {
        return gs_await_timer(request, ABSENT_RETRY_MS, scan_page);
    }
    if (command->error != 0) {
        return gs_command_fault(command, fault);
    }
    const struct gs_contradictions_result *page = &command->result.contradictions;
    if (against->after.length == 0) { /* of the first page: a later change of the schema fails the write */
        against->version = page->version;
        against->links = gs_text_copy(&request->arena, page->links);
    }
    against->examined += page->scanned;
    against->found += page->found;
    against->complete = page->last.length == 0;
    against->stored_in = page->stored_in;
    against->page = 2 * page->scanned + 1;
    against->page = against->page < SCANNED_AT_ONCE ? against->page : SCANNED_AT_ONCE;
    gs_render_contradictions(page, &against->shown);
    against->after = gs_text_copy(&request->arena, page->last);
    return against->complete || against->is_last ? 0 : gs_step_then(request, scan_page);
}

/* Has the core check up to SCANNED_AT_ONCE aggregates. */
static int scan_page(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct against *against = request->state;
    struct gs_command *command = gs_step_loop_command(request, GS_COMMAND_CONTRADICTIONS);
    (void)response;
    (void)fault;
    against->is_last = gs_mono_ms() >= against->end_mono_ms;
    command->request.contradictions.type = against->type;
    command->request.contradictions.after = against->after;
    command->request.contradictions.limit = against->page;
    command->request.contradictions.document = against->document;
    command->request.contradictions.restored_links =
        against->plan != NULL ? against->plan->restored_links : (struct gs_slice){0};
    command->request.contradictions.force = against->force;
    command->request.contradictions.deletes = against->deletes;
    command->request.contradictions.is_last = against->is_last;
    command->request.contradictions.show = against->found < SHOWN_MAX ? SHOWN_MAX - against->found : 0;
    return gs_await_command(request, command, take_page);
}

static int scan(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct against *against = request->state;
    against->after = (struct gs_slice){0};
    against->examined = against->found = 0;
    against->complete = false;
    against->page = SCANNED_AT_ONCE;
    against->shown.length = 0;
    return scan_page(request, response, fault);
}

static int write_response(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct against *against = request->state;
    const struct gs_buffer *warnings = &against->warnings;
    struct gs_buffer *out = &response->body;
    (void)fault;
    response->status = 200;
    gs_json_object(out, NULL);
    gs_json_slice(out, "aggregateType", against->type);
    gs_json_value(out, "schema", against->document);
    gs_json_bool(out, "dryRun", gs_query_is(request, "dryRun", "true"));
    gs_json_uint(out, "checked", against->examined);
    gs_json_bool(out, "complete", against->complete);
    gs_json_uint(out, "contradicting", against->found);
    gs_json_array(out, "contradictions");
    if (against->shown.length > 0) {
        gs_json_raw(out, NULL, gs_slice_make(against->shown.bytes, against->shown.length));
    }
    gs_json_end_array(out);
    if (warnings->length > 0) {
        gs_json_array(out, "warnings");
        gs_json_raw(out, NULL, gs_slice_make(warnings->bytes, warnings->length));
        gs_json_end_array(out);
    }
    gs_json_end_object(out);
    return 0;
}

static int decide(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct against *against = request->state;
    (void)response;
    (void)fault;
    struct gs_buffer value = {0};
    struct gs_buffer index = {0};
    if (!against->deletes) { /* an object would become fields; an element of an array stays one value */
        gs_write_array(&value, 1);
        gs_schema_split(against->document, &value, &index);
    }
    struct gs_admin_decision decision = {
        .type = GS_SCHEMA_TYPE,
        .id = against->type,
        .event_type = "gs.schema",
        .member = "schema",
        .value = gs_slice_make(value.bytes, value.length),
        .beside = {{"index", gs_slice_make(index.bytes, index.length)}, {GS_SCHEMA_LINKS, against->links}}};
    decision.keeps_definition = against->is_unchanged;
    decision.stored_in = against->stored_in;
    decision.precondition = against->precondition;
    decision.precondition.has_version = true;
    decision.precondition.version = against->version;
    int error = gs_await_decision(request, &decision);
    gs_buffer_close(&value);
    gs_buffer_close(&index);
    return error;
}

/* Sets `state` to the parsed view of the stored schema. */
static bool is_stored(const struct gs_request *request, struct gs_buffer *state) {
    const struct against *against = request->state;
    struct gs_buffer stored = {0};
    if (request->view->exists && !against->deletes && parse(request->view->json, state) == 0) {
        gs_schema_show(gs_contents_of(state), &stored);
    }
    const bool is_same = stored.length > 0 && gs_value_same(gs_contents_of(&stored), against->document);
    gs_buffer_close(&stored);
    return is_same;
}

/* Services repeat their schemas at each start, which must work in a fenced region too. */
static int note_repetition(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct against *against = request->state;
    struct gs_buffer state = {0};
    (void)response, (void)fault;
    against->is_unchanged = request->view->version == against->version && is_stored(request, &state);
    gs_buffer_close(&state);
    return gs_await_precondition(request, gs_text_slice(GS_SCHEMA_TYPE), against->type, &against->precondition, decide);
}

static int after_scan(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct against *against = request->state;
    (void)response, (void)fault;
    return gs_await_view(request, gs_text_slice(GS_SCHEMA_TYPE), against->type, NULL, note_repetition);
}

static int replace(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int retry_if_overtaken(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct against *against = request->state;
    (void)response;
    if (fault->problem.code != GS_EVERSIONCONFLICT) {
        return fault->problem.code;
    }
    *fault = (struct gs_fault){0};
    return ++against->attempts < ATTEMPTS_MAX ? gs_step_then(request, replace) : gs_fault_set(fault, GS_EOVERLOADED);
}

/* Scans and writes, again if another change of the schema came in between. */
static int replace(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    gs_step_catch(request, retry_if_overtaken);
    gs_step_push(request, after_scan);
    return scan(request, response, fault);
}

static void close_against(void *state) {
    struct against *against = state;
    gs_buffer_close(&against->warnings);
    gs_buffer_close(&against->shown);
}

static int review(struct gs_slice document, const char *region, struct gs_buffer *warnings,
                  struct gs_problem *problem) {
    struct gs_arena arena = {0};
    struct gs_rules rules;
    gs_whole_normalize(document, &arena, &document);
    int error = gs_rules_read(document, &arena, &rules, problem);
    if (error == 0 && gs_slice_is(gs_map_text(document, "expiry"), "prompt")) {
        error =
            gs_problem_set(problem, GS_EINVAL, "/expiry",
                           "cannot be \"prompt\", because every expiry waits for the other regions: remove the "
                           "member, and see docs/reference/expiry.md for ids that must be reusable during an outage");
    }
    error = error != 0 ? error : gs_access_review(&rules, region, warnings, problem);
    gs_arena_close(&arena);
    return error;
}

int gs_schema_check_new(struct gs_slice document, struct gs_problem *problem) {
    return review(document, NULL, NULL, problem);
}

int gs_handle_put_schema(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct against *against = gs_step_state(request, sizeof *against, close_against);
    (void)response;
    against->force = gs_query_is(request, "force", "true");
    against->end_mono_ms = gs_mono_ms() + SCAN_MS;
    int error = read_type(request, &against->type, fault);
    if (error == 0) {
        error = gs_request_parse_body(request, BODY_DEPTH_MAX, &request->arena, &against->document, fault);
    }
    /* A schema is stored in one form, whether the client writes 30 or 30.0. */
    if (error == 0) {
        gs_whole_normalize(against->document, &request->arena, &against->document);
    }
    error =
        error != 0 ? error : review(against->document, request->service->region, &against->warnings, &fault->problem);
    if (error != 0) {
        return error;
    }
    gs_step_push(request, write_response);
    return gs_step_then(request, gs_query_is(request, "dryRun", "true") ? scan : replace);
}

int gs_handle_delete_schema(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct against *against = gs_step_state(request, sizeof *against, close_against);
    /* As if it were {}, and without a scan: the names of renamed fields end with the schema. */
    *against = (struct against){.type = request->target.segments[1],
                                .document = gs_text_slice("\x80"),
                                .force = gs_query_is(request, "force", "true"),
                                .deletes = true};
    response->status = 204;
    return await_schema(request, replace, fault);
}

static int finish_plan(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct against *against = request->state;
    (void)response, (void)fault;
    against->plan->links = against->links;
    against->plan->version = against->version;
    against->plan->stored_in = against->stored_in;
    return 0;
}

static int compare_with_stored(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct against *against = request->state;
    struct gs_buffer state = {0};
    const bool is_same = is_stored(request, &state);
    against->plan->version = request->view->version;
    const struct gs_slice links = gs_map_get(gs_map_get(gs_contents_of(&state), "state"), GS_SCHEMA_LINKS);
    const struct gs_slice restored = against->plan->restored_links;
    const bool is_unchanged = (restored.length == 0 || gs_slice_compare(restored, links) == 0) && is_same;
    against->plan->links = gs_text_copy(&request->arena, links);
    gs_buffer_close(&state);
    if (is_unchanged) {
        return 0;
    }
    gs_step_push(request, finish_plan);
    return scan(request, response, fault);
}

int gs_await_schema_plan(struct gs_request *request, struct gs_schema_plan *plan, bool force, gs_step_fn next,
                         struct gs_fault *fault) {
    const bool deletes = plan->document.length == 0;
    gs_step_push(request, next);
    if (!gs_id_valid(plan->type) || (plan->type.length > 3 && memcmp(plan->type.bytes, "gs.", 3) == 0)) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "aggregateType", "is not a type that can have a schema");
    }
    struct against *against = gs_step_state(request, sizeof *against, close_against);
    if (!deletes) {
        gs_whole_normalize(plan->document, &request->arena, &plan->document);
    }
    *against = (struct against){.type = plan->type,
                                .document = deletes ? gs_text_slice("\x80") : plan->document,
                                .force = force,
                                .deletes = deletes,
                                .end_mono_ms = deletes ? 0 : gs_mono_ms() + SCAN_MS,
                                .plan = plan};
    return gs_await_view(request, gs_text_slice(GS_SCHEMA_TYPE), plan->type, NULL, compare_with_stored);
}
