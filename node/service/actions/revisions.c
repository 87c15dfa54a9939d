/* The routes of revisions (node/model/revision.h): their parts, their deployment and their history. */
#include "node/base/action_type.h"
#include "node/base/items.h"
#include "node/model/revision.h"
#include "node/service/actions/analysis.h"
#include "node/service/admin/decision.h"
#include "node/service/context.h"
#include "node/service/handlers.h"
#include "node/service/rules/schema.h"
#include "node/service/state/writing.h"

#include <globalstate/json_document.h>
#include <globalstate/whole.h>

#include <sodium.h>
#include <stdio.h>

enum { BODY_DEPTH_MAX = 2, ATTEMPTS_MAX = 16 /* while other requests change the same definitions */ };

static int await_query(struct gs_request *request, enum gs_backend_query query, struct gs_slice name, gs_step_fn next) {
    struct gs_command *command = gs_step_command(request, GS_COMMAND_BACKEND);
    command->request.backend = (struct gs_backend_request){.query = query, .name = name};
    return gs_await_success(request, command, next);
}

static struct gs_slice last_value(const struct gs_request *request) {
    return gs_step_result(request)->result.backend.value;
}

/* The last result must be the history. */
static uint64_t digest_definitions(const struct gs_request *request) {
    struct gs_buffer fact = {};
    gs_json_slice(&fact, nullptr, gs_item_text(gs_items_find(last_value(request), gs_characters_of("hash"))));
    return gs_preview_hash(&fact);
}

struct member {
    const char *name;
    enum gs_kind kind;
};

/* Parses a body that must be an object with some of these members, of which the first is required. */
static int parse_body(struct gs_request *request, const struct member *members, size_t count, struct gs_slice *ret_body,
                      struct gs_fault *fault) {
    int error = gs_request_parse_body(request, BODY_DEPTH_MAX, &request->arena, ret_body, fault);
    if (error == 0 && gs_map_get(*ret_body, members[0].name).length == 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, NULL, "the body must be an object with \"%s\"",
                              members[0].name);
    }
    for (struct gs_items each = gs_items_of(*ret_body); error == 0 && gs_items_next(&each);) {
        size_t i = 0;
        while (i < count && !gs_slice_is(each.name, members[i].name)) {
            i++;
        }
        if (i == count || gs_value_kind(each.value) != members[i].kind) {
            char field[GS_PROBLEM_FIELD_MAX];
            (void)snprintf(field, sizeof field, "/%.*s", each.name.length < 64 ? (int)each.name.length : 0,
                           (const char *)each.name.bytes);
            error = gs_problem_set(&fault->problem, GS_EINVAL, field, "%s",
                                   i == count ? "is unknown" : "has the wrong type");
        }
    }
    return error;
}

static void write_deployment(struct gs_slice key, struct gs_slice record, bool is_current, struct gs_buffer *out) {
    int64_t time_ms = 0;
    (void)gs_whole_read(gs_map_get(record, "timeMs"), &time_ms);
    gs_json_object(out, NULL);
    gs_json_slice(out, "revision", gs_map_text(record, "revision"));
    gs_json_time(out, "time", (uint64_t)time_ms);
    gs_json_slice(out, "author", gs_map_text(record, "author"));
    gs_json_slice(out, "kind", gs_map_text(record, "kind"));
    gs_json_bool(out, "current", is_current);
    gs_json_slice(out, "key", key);
    gs_json_slice(out, "previous", gs_map_text(record, "previous"));
    gs_json_slice(out, "manifest", gs_map_text(record, "manifest"));
    gs_json_end_object(out);
}

static int show_history(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_slice head = last_value(request);
    const struct gs_slice current = gs_map_text(head, "current");
    struct gs_buffer *out = &response->body;
    (void)fault;
    response->status = 200;
    gs_preview_tag(request, digest_definitions(request));
    gs_json_object(out, NULL);
    gs_json_bool(out, "supported", true); /* without it, the command of release 0.8 deploys file by file */
    gs_json_array(out, "items");
    for (struct gs_items each = gs_items_of(gs_map_get(head, "history")); gs_items_next(&each);) {
        write_deployment(each.name, each.value, gs_slice_compare(each.name, current) == 0, out);
    }
    gs_json_end_array(out);
    gs_json_object(out, "tables");
    for (struct gs_items each = gs_items_of(gs_items_find(head, gs_characters_of("tables"))); gs_items_next(&each);) {
        gs_json_key(out, each.name);
        gs_json_value(out, NULL, gs_map_get(each.value, "parts"));
    }
    gs_json_end_object(out);
    gs_json_end_object(out);
    return 0;
}

int gs_handle_list_revisions(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return await_query(request, GS_BACKEND_HISTORY, (struct gs_slice){0}, show_history);
}

static int show_part(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)fault;
    struct gs_buffer value = {0};
    gs_write_bin(&value, last_value(request).bytes, last_value(request).length);
    response->status = 200;
    gs_json_object(&response->body, NULL);
    gs_json_value(&response->body, "bytes", gs_contents_of(&value));
    gs_json_end_object(&response->body);
    gs_buffer_close(&value);
    return 0;
}

int gs_handle_get_revision_part(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_slice name = request->target.segments[2];
    (void)response;
    return gs_revision_is_hex(name, GS_PART_NAME_SIZE)
               ? await_query(request, GS_BACKEND_PART, name, show_part)
               : gs_problem_set(&fault->problem, GS_EINVAL, "part", "must be 32 hexadecimal digits");
}

/* A part that exists is written again, so that a sweep does not take it for an old one. */
int gs_handle_store_revision_part(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice body = {0};
    const int error = parse_body(request, &(struct member){"bytes", GS_KIND_STR}, 1, &body, fault);
    const struct gs_slice text = gs_map_text(body, "bytes");
    if (error != 0) {
        return error;
    }
    uint8_t *bytes = gs_arena_alloc(&request->arena, text.length + 1);
    size_t length = 0;
    if (sodium_base642bin(bytes, text.length, (const char *)text.bytes, text.length, NULL, &length, NULL,
                          sodium_base64_VARIANT_ORIGINAL) != 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "/bytes", "must be Base64");
    }
    char name[GS_PART_NAME_SIZE];
    char id[sizeof GS_PART_PREFIX + GS_PART_NAME_SIZE];
    struct gs_buffer value = {0};
    gs_part_name(gs_slice_make(bytes, length), name);
    (void)snprintf(id, sizeof id, GS_PART_PREFIX "%s", name);
    gs_write_array(&value, 1);
    gs_write_bin(&value, bytes, length);
    response->status = 200;
    gs_json_object(&response->body, NULL);
    gs_json_text(&response->body, "part", name);
    gs_json_end_object(&response->body);
    const struct gs_admin_decision decision = {.type = GS_ACTION_TYPE,
                                               .id = gs_characters_of(id),
                                               .event_type = "gs.revision.part",
                                               .member = GS_PART_MEMBER,
                                               .value = gs_contents_of(&value)};
    const int result = gs_await_decision(request, &decision);
    gs_buffer_close(&value);
    return result;
}

struct deployment {
    struct gs_backend_request plan;
    struct gs_slice removed_schemas;
    struct gs_slice names; /* of the deployment that a rollback restores */
    bool force;
    struct gs_schema_plan *schemas; /* in the request's arena */
    struct gs_slice *parts;         /* of each schema; empty if it is removed */
    uint32_t next, attempts;
};

static int plan_next(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int plan_schema(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct deployment *deployment = request->state;
    struct gs_schema_plan *schema = &deployment->schemas[deployment->next];
    (void)response;
    if (deployment->parts[deployment->next++].length > 0) {
        schema->document = last_value(request);
        if (!gs_part_is_map(schema->document)) {
            return gs_problem_set(&fault->problem, GS_EINVAL, "/manifest", "a schema of the revision is not an object");
        }
        if (deployment->plan.returns_to.length == 0 && gs_schema_check_new(schema->document, &fault->problem) != 0) {
            return fault->problem.code;
        }
    }
    return gs_await_schema_plan(request, schema, deployment->force, plan_next, fault);
}

/* The write requires the versions that the schemas had before this check. */
static int write_if_current(struct gs_request *request, struct gs_response *, struct gs_fault *fault) {
    const int error = gs_preview_check(request, digest_definitions(request), fault);
    return error != 0 ? error : gs_await_plan(request, &((const struct deployment *)request->state)->plan);
}

static int plan_next(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct deployment *deployment = request->state;
    (void)response, (void)fault;
    if (deployment->next == deployment->plan.schema_count) {
        return await_query(request, GS_BACKEND_HISTORY, (struct gs_slice){}, write_if_current);
    }
    const struct gs_slice part = deployment->parts[deployment->next];
    return part.length > 0 ? await_query(request, GS_BACKEND_PART, part, plan_schema)
                           : gs_step_then(request, plan_schema);
}

static int attempt(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int retry_if_overtaken(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct deployment *deployment = request->state;
    (void)response;
    if (fault->problem.code != GS_EVERSIONCONFLICT) {
        return fault->problem.code;
    }
    *fault = (struct gs_fault){0};
    return ++deployment->attempts < ATTEMPTS_MAX ? gs_step_then(request, attempt) : gs_fault_set(fault, GS_EOVERLOADED);
}

static int attempt(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    ((struct deployment *)request->state)->next = 0;
    gs_step_catch(request, retry_if_overtaken);
    return plan_next(request, response, fault);
}

static int list_schemas(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct deployment *deployment = request->state;
    const struct gs_slice manifest = last_value(request);
    if (!gs_part_is_map(manifest)) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "/manifest", "the part is not a manifest");
    }
    const struct gs_slice kept =
        deployment->plan.returns_to.length > 0 ? gs_map_get(manifest, "kept") : (struct gs_slice){0};
    struct gs_items lists[] = {gs_items_of(gs_map_get(gs_map_get(manifest, "own"), "schemas")),
                               gs_items_of(gs_map_get(kept, "schemas")), gs_items_of(deployment->removed_schemas)};
    const size_t most = (size_t)lists[0].left + lists[1].left + lists[2].left + 1;
    deployment->schemas = gs_arena_alloc(&request->arena, most * sizeof *deployment->schemas);
    deployment->parts = gs_arena_alloc(&request->arena, most * sizeof *deployment->parts);
    for (struct gs_items *each = lists; each < lists + sizeof lists / sizeof lists[0]; each++) {
        while (gs_items_next(each)) {
            const struct gs_slice text = gs_item_text(each->value);
            deployment->parts[deployment->plan.schema_count] = each->is_map ? text : (struct gs_slice){0};
            deployment->schemas[deployment->plan.schema_count++] =
                (struct gs_schema_plan){.type = each->is_map ? each->name : text,
                                        .restored_links = gs_items_find(deployment->names, each->name)};
        }
    }
    deployment->plan.schemas = deployment->schemas;
    response->status = 204;
    return deployment->plan.returns_to.length > 0 ? attempt(request, response, fault)
                                                  : gs_await_revision_analysis(request, manifest, attempt);
}

static int find_target(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct deployment *deployment = request->state;
    const struct gs_slice key = deployment->plan.returns_to;
    const struct gs_slice target = gs_items_find(gs_map_get(last_value(request), "history"), key);
    (void)response;
    deployment->names = gs_map_get(target, "names");
    return key.length == 0 || gs_slice_compare(gs_map_text(target, "manifest"), deployment->plan.name) == 0
               ? await_query(request, GS_BACKEND_PART, deployment->plan.name, list_schemas)
               : gs_problem_set(&fault->problem, GS_ENOTFOUND, "/returnsTo", "the history has no such deployment");
}

int gs_handle_deploy_revision(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    static const struct member members[] = {
        {"manifest", GS_KIND_STR},       {"returnsTo", GS_KIND_STR},       {"exclusive", GS_KIND_BOOL},
        {"force", GS_KIND_BOOL},         {"removeActions", GS_KIND_ARRAY}, {"removeSchemas", GS_KIND_ARRAY},
        {"removeTables", GS_KIND_ARRAY},
    };
    struct gs_slice body = {0};
    const int error = parse_body(request, members, sizeof members / sizeof members[0], &body, fault);
    (void)response;
    if (error != 0) {
        return error;
    }
    struct deployment *deployment = gs_step_state(request, sizeof *deployment, NULL);
    *deployment = (struct deployment){.plan = {.name = gs_map_text(body, "manifest"),
                                               .returns_to = gs_map_text(body, "returnsTo"),
                                               .is_exclusive = gs_slice_is(gs_map_get(body, "exclusive"), "\xc3"),
                                               .removed_actions = gs_map_get(body, "removeActions"),
                                               .removed_tables = gs_map_get(body, "removeTables")},
                                      .removed_schemas = gs_map_get(body, "removeSchemas"),
                                      .force = gs_slice_is(gs_map_get(body, "force"), "\xc3")};
    return gs_revision_is_hex(deployment->plan.name, GS_PART_NAME_SIZE)
               ? await_query(request, GS_BACKEND_HISTORY, (struct gs_slice){0}, find_target)
               : gs_problem_set(&fault->problem, GS_EINVAL, "/manifest", "must be 32 hexadecimal digits");
}
