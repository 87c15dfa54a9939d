/* Schemas of types: replicated state, one register a type in the node's own aggregates. What a schema would refuse of
 * the state that is there is listed before it takes effect. */
#include "node/service/admin/decision.h"
#include "node/service/context.h"
#include "node/service/handlers.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/rules/schema_names.h"
#include "node/service/rules/schema_warnings.h"
#include "node/service/state/writing.h"

#include "node/base/clock.h"
#include "node/core/rules/parted.h"
#include "node/core/rules/rules.h"
#include "node/model/render/render.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <string.h>

enum {
    BODY_DEPTH_MAX = 8,
    LOOKED_AT_ONCE = 256, /* aggregates, between which the core does other things */
    SHOWN_MAX = 100,
    LOOK_MS = 10000,
    ATTEMPTS_MAX = 64, /* while other requests change the same schema */
    PAGE = 3           /* schemas; each may have as many values as it has bytes, and a document has a cap of both */
};

/* The type in the address, which may be any but the node's own. */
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

/* The document of a schema's state, as it was sent. 0 or GS_ENOMEM. */
static int write_schema(struct gs_slice state, struct gs_buffer *out) {
    struct gs_buffer document = {0};
    gs_schema_show(state, &document);
    int error = document.failed;
    if (error == 0) {
        gs_json_value(out, NULL, gs_slice_make(document.bytes, document.length));
    }
    gs_buffer_close(&document);
    return error;
}

/* How far the type's indexes or homes are, as the last member of the schema (gs_schema_adds). */
static int add_progress(struct gs_request *request, enum gs_command_kind kind, struct gs_slice type,
                        struct gs_buffer *out, struct gs_fault *fault) {
    struct gs_command *command = gs_command_new(kind);
    if (command == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    if (kind == GS_COMMAND_INDEXES) {
        command->request.indexes.type = type;
    } else {
        command->request.home.type = type;
    }
    gs_gateway_call(request->service->gateway, command);
    bool gone = command->error == GS_ENOTFOUND; /* the schema is another one by now */
    int error = gone ? 0 : gs_command_fault(command, fault);
    if (error == 0 && !gone && out->length > 0) {
        out->length--; /* the object goes on */
        gs_json_name(out, kind == GS_COMMAND_INDEXES ? "indexes" : "homes");
        gs_render_result(command, out);
        gs_json_end_object(out);
    }
    gs_command_free(command);
    return error;
}

/* Names that the schema has inherited, as its last member (gs_schema_adds). */
static int add_names(struct gs_request *request, const struct gs_view *view, struct gs_buffer *out,
                     struct gs_fault *fault) {
    struct gs_schema_names names;
    if (gs_schema_names_read(view, &request->arena, &names) != 0) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    if (names.inherits && out->length > 0) {
        out->length--; /* the object goes on */
        gs_json_value(out, "storedAs", names.links);
        gs_json_end_object(out);
    }
    return 0;
}

int gs_handle_get_schema(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice type = {0};
    int error = read_type(request, &type, fault);
    if (error != 0) {
        return error;
    }
    struct gs_view *view = gs_gateway_view(request->service->gateway, gs_text_slice(GS_SCHEMA_TYPE), type, &error);
    struct gs_buffer state = {0};
    if (view != NULL && !view->exists) {
        error = gs_problem_set(&fault->problem, GS_ENOTFOUND, "aggregateType", "the type has no schema");
    } else if (view == NULL || parse(view->json, &state) != 0) {
        error = gs_fault_set(fault, error != 0 ? error : GS_ENOMEM);
    } else {
        char *tag = gs_arena_alloc(&request->arena, view->tag.length + 1);
        if (tag != NULL) {
            memcpy(tag, view->tag.bytes, view->tag.length);
            tag[view->tag.length] = '\0';
            gs_response_header(response, "ETag", tag);
        }
        response->status = 200;
        struct gs_slice all = gs_slice_make(state.bytes, state.length);
        error = write_schema(all, &response->body) != 0 ? gs_fault_set(fault, GS_ENOMEM) : 0;
        error = error != 0 ? error : add_names(request, view, &response->body, fault);
        if (error == 0 && gs_map_get(gs_map_get(all, "state"), "index").length > 0) {
            error = add_progress(request, GS_COMMAND_INDEXES, type, &response->body, fault);
        }
        if (error == 0 && gs_slice_is(gs_map_text(gs_rules_entry(all, "schema"), "writes"), "home")) {
            error = add_progress(request, GS_COMMAND_HOME, type, &response->body, fault);
        }
    }
    gs_buffer_close(&state);
    gs_view_release(view);
    return error;
}

/* A page of schemas, behind those before it; `*ret_next` is the cursor, in the request's arena, or empty. */
static int write_page(struct gs_request *request, struct gs_slice after, struct gs_slice *ret_next,
                      struct gs_buffer *out, struct gs_fault *fault) {
    struct gs_command *command = gs_command_new(GS_COMMAND_LIST);
    *ret_next = (struct gs_slice){0};
    if (command == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    command->request.list.type = gs_text_slice(GS_SCHEMA_TYPE);
    command->request.list.after = after;
    command->request.list.limit = PAGE;
    gs_gateway_call(request->service->gateway, command);
    int error = gs_command_fault(command, fault);
    const struct gs_list_result *page = &command->result.list;
    for (uint32_t i = 0; error == 0 && i < page->view_count; i++) {
        struct gs_buffer item = {0};
        gs_json_object(out, NULL);
        gs_json_slice(out, "aggregateType", gs_view_id(page->views[i]));
        gs_json_name(out, "schema");
        if (parse(page->views[i]->json, &item) != 0 || write_schema(gs_slice_make(item.bytes, item.length), out) != 0) {
            error = gs_fault_set(fault, GS_ENOMEM);
        }
        gs_json_end_object(out);
        gs_buffer_close(&item);
    }
    if (error == 0 && page->next.length > 0) {
        *ret_next =
            gs_slice_make(gs_arena_copy(&request->arena, page->next.bytes, page->next.length), page->next.length);
        error = ret_next->bytes == NULL ? gs_fault_set(fault, GS_ENOMEM) : 0;
    }
    gs_command_free(command);
    return error;
}

int gs_handle_list_schemas(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice next = {0};
    int error = 0;
    gs_json_object(&response->body, NULL);
    gs_json_array(&response->body, "items");
    do {
        error = write_page(request, next, &next, &response->body, fault);
    } while (error == 0 && next.length > 0);
    gs_json_end_array(&response->body);
    gs_json_end_object(&response->body);
    response->status = 200;
    return error;
}

struct against {
    struct gs_slice type;
    struct gs_slice document;
    bool force;
    uint64_t end_mono_ms; /* of the scan */
    /* The result of the scan. */
    uint32_t looked, found;
    bool complete;
    uint64_t version;       /* of the schema that is replaced */
    struct gs_slice links;  /* in the request's arena */
    struct gs_buffer shown; /* JSON objects, one after the other */
};

/* One step: up to LOOKED_AT_ONCE aggregates behind `*after`, which goes on. */
static int look(struct gs_request *request, struct against *against, struct gs_slice *after, bool is_last,
                struct gs_fault *fault) {
    struct gs_command *command = gs_command_new(GS_COMMAND_CONTRADICTIONS);
    if (command == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    command->request.contradictions.type = against->type;
    command->request.contradictions.after = *after;
    command->request.contradictions.limit = LOOKED_AT_ONCE;
    command->request.contradictions.document = against->document;
    command->request.contradictions.force = against->force;
    command->request.contradictions.is_last = is_last;
    command->request.contradictions.show = against->found < SHOWN_MAX ? SHOWN_MAX - against->found : 0;
    gs_gateway_call(request->service->gateway, command);
    int error = gs_command_fault(command, fault);
    if (error == 0 && after->length == 0) { /* of the first page: a later change of the schema fails the write */
        struct gs_slice links = command->result.contradictions.links;
        against->version = command->result.contradictions.version;
        against->links = gs_slice_make(gs_arena_copy(&request->arena, links.bytes, links.length), links.length);
        error = against->links.bytes == NULL ? gs_fault_set(fault, GS_ENOMEM) : 0;
    }
    if (error == 0) {
        struct gs_slice last = command->result.contradictions.last;
        against->looked += command->result.contradictions.scanned;
        against->found += command->result.contradictions.found;
        against->complete = last.length == 0;
        gs_render_contradictions(&command->result.contradictions, &against->shown);
        *after = gs_slice_make(gs_arena_copy(&request->arena, last.bytes, last.length), last.length);
        error = after->bytes == NULL ? gs_fault_set(fault, GS_ENOMEM) : 0;
    }
    gs_command_free(command);
    return error;
}

static int scan(struct gs_request *request, struct against *against, struct gs_fault *fault) {
    struct gs_slice after = {0};
    bool is_last = false;
    int error = 0;
    against->looked = against->found = 0;
    against->complete = false;
    against->shown.length = 0;
    while (error == 0 && !against->complete && !is_last) {
        is_last = gs_mono_ms() >= against->end_mono_ms;
        error = look(request, against, &after, is_last, fault);
    }
    return error;
}

static void write_answer(const struct against *against, bool dry, const struct gs_buffer *warnings,
                         struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_slice(out, "aggregateType", against->type);
    gs_json_value(out, "schema", against->document);
    gs_json_bool(out, "dryRun", dry);
    gs_json_uint(out, "checked", against->looked);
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
    out->failed = out->failed != 0 ? out->failed : against->shown.failed;
}

/* `document` empty: the schema goes. */
static int decide(struct gs_request *request, const struct against *against, struct gs_slice document,
                  struct gs_fault *fault) {
    struct gs_buffer value = {0};
    struct gs_buffer index = {0};
    if (document.length > 0) { /* an object would become fields; an element of an array stays one value */
        gs_write_array(&value, 1);
        gs_schema_part(document, &value, &index);
    }
    struct gs_admin_decision decision = {
        .type = GS_SCHEMA_TYPE,
        .id = against->type,
        .event_type = "gs.schema",
        .member = "schema",
        .value = gs_slice_make(value.bytes, value.length),
        .beside = {{"index", gs_slice_make(index.bytes, index.length)}, {GS_SCHEMA_LINKS, against->links}}};
    int error = value.failed != 0 || index.failed != 0
                    ? gs_fault_set(fault, GS_ENOMEM)
                    : gs_request_precondition(request, &decision.precondition, fault);
    decision.precondition.has_version = true;
    decision.precondition.version = against->version;
    error = error != 0 ? error : gs_admin_decide(request, &decision, fault);
    gs_buffer_close(&value);
    gs_buffer_close(&index);
    return error;
}

/* Scans and writes until no other change of the schema came in between. `document` as for decide. */
static int replace(struct gs_request *request, struct against *against, struct gs_slice document,
                   struct gs_fault *fault) {
    int error = GS_EVERSIONCONFLICT;
    for (int i = 0; i < ATTEMPTS_MAX && error == GS_EVERSIONCONFLICT; i++) {
        *fault = (struct gs_fault){0};
        error = scan(request, against, fault);
        error = error != 0 ? error : decide(request, against, document, fault);
    }
    if (error == GS_EVERSIONCONFLICT) {
        *fault = (struct gs_fault){0};
        return gs_fault_set(fault, GS_EOVERLOADED);
    }
    return error;
}

int gs_handle_put_schema(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct against against = {.force = gs_query_is(request, "force", "true"), .end_mono_ms = gs_mono_ms() + LOOK_MS};
    struct gs_rules rules;
    struct gs_buffer warnings = {0};
    bool dry = gs_query_is(request, "dryRun", "true");
    int error = read_type(request, &against.type, fault);
    if (error == 0) {
        error = gs_request_parse_body(request, BODY_DEPTH_MAX, &request->arena, &against.document, fault);
    }
    if (error == 0) {
        error = gs_rules_read(against.document, &request->arena, &rules, &fault->problem);
    }
    error = error != 0 ? error : gs_schema_warnings_write(request, &warnings, fault);
    if (error == 0) {
        error = dry ? scan(request, &against, fault) : replace(request, &against, against.document, fault);
    }
    if (error == 0) {
        response->status = 200;
        write_answer(&against, dry, &warnings, &response->body);
    }
    gs_buffer_close(&warnings);
    gs_buffer_close(&against.shown);
    return error;
}

int gs_handle_delete_schema(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice type = {0};
    int error = read_type(request, &type, fault);
    struct gs_view *view =
        error == 0 ? gs_gateway_view(request->service->gateway, gs_text_slice(GS_SCHEMA_TYPE), type, &error) : NULL;
    if (view != NULL && !view->exists) {
        error = gs_problem_set(&fault->problem, GS_ENOTFOUND, "aggregateType", "the type has no schema");
    } else if (view == NULL && fault->problem.code == 0) {
        error = gs_fault_set(fault, error != 0 ? error : GS_ENOMEM);
    }
    /* As if it were {}, and without a scan: the names of renamed fields end with the schema. */
    struct against against = {.type = type, .document = gs_text_slice("\x80"), .force = true};
    gs_view_release(view);
    error = error != 0 ? error : replace(request, &against, (struct gs_slice){0}, fault);
    gs_buffer_close(&against.shown);
    response->status = 204;
    return error;
}
