/* Plans the writes of a deployment. The first event has all that must win together against a concurrent deployment.
 * Further events of the same atomic command take what exceeds the limits of one event. */
#include "node/base/action_type.h"
#include "node/core/actions/backend.h"
#include "node/core/actions/definitions.h"
#include "node/core/actions/revisions.h"
#include "node/core/replica.h"
#include "node/core/rules/rules.h"
#include "node/core/rules/schema_split.h"
#include "node/model/action.h"

#include <globalstate/fields.h>

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { EVENT_BYTES = GS_EVENT_BYTES_MAX * 3 / 4, OP_BYTES = 64 /* estimates a change without its names and value */ };

struct plan {
    struct gs_core *core;
    struct gs_command *command;
    const struct gs_backend_request *request;
    struct gs_slice manifest, revision;
    char key[21];
    struct gs_buffer value; /* the next operation's */
    struct gs_op *ops;      /* of the next change */
    uint32_t op_count, op_capacity;
    size_t op_bytes, event_bytes;
    struct gs_write_change *changes; /* of the last event */
    int error;
};

static void *keep(struct plan *plan, const void *bytes, size_t length) {
    return gs_arena_copy(&plan->command->arena, bytes, length);
}

static void write_text(struct gs_buffer *out, struct gs_slice text) {
    gs_write_str(out, text.bytes, text.length);
}

static void write_member(struct gs_buffer *out, const char *name, struct gs_slice text) {
    write_text(out, gs_characters_of(name));
    write_text(out, text);
}

/* Sets the field `member`, or its member `name`, to `plan->value`, and empties that. An empty value unsets it. */
static void add_op(struct plan *plan, const char *member, struct gs_slice name) {
    const struct gs_slice names[2] = {gs_characters_of(member),
                                      gs_slice_make(keep(plan, name.bytes, name.length), name.length)};
    const struct gs_op op = {.kind = plan->value.length > 0 ? GS_OP_SET : GS_OP_UNSET,
                             .path = {.depth = name.length > 0 ? 2 : 1, .names = keep(plan, names, sizeof names)},
                             .value =
                                 gs_slice_make(keep(plan, plan->value.bytes, plan->value.length), plan->value.length)};
    gs_arena_grow(&plan->command->arena, &plan->ops, plan->op_count, &plan->op_capacity, 4, sizeof op);
    plan->ops[plan->op_count++] = op;
    plan->op_bytes += OP_BYTES + name.length + plan->value.length;
    plan->value.length = 0;
}

/* Ends a change with the operations that were added. Without any, it deletes the aggregate. */
static void add_change(struct plan *plan, const char *type, struct gs_slice id, struct gs_precondition precondition) {
    struct gs_backend_result *result = &plan->command->result.backend;
    struct gs_arena *arena = &plan->command->arena;
    plan->op_bytes += OP_BYTES + id.length;
    if (result->write_count == 0 || result->writes[result->write_count - 1].change_count == GS_EVENT_AGGREGATES_MAX ||
        plan->event_bytes + plan->op_bytes > EVENT_BYTES) {
        const bool deploys = plan->manifest.length > 0;
        plan->changes = gs_arena_alloc(arena, GS_EVENT_AGGREGATES_MAX * sizeof *plan->changes);
        plan->event_bytes = 0;
        gs_arena_grow(arena, &result->writes, result->write_count, &result->write_capacity, 1, sizeof *result->writes);
        result->writes[result->write_count++] =
            (struct gs_write){.event_type = gs_characters_of(deploys ? "gs.revision" : GS_ACTION_TYPE),
                              .actor = plan->request->author,
                              .internal = true,
                              .undivided = true,
                              .changes = plan->changes};
    }
    const struct gs_write_change change = {.aggregate_type = gs_characters_of(type),
                                           .aggregate_id = gs_slice_make(keep(plan, id.bytes, id.length), id.length),
                                           .kind = plan->op_count > 0 ? GS_WRITE_OPS : GS_WRITE_DELETE,
                                           .ops = plan->ops,
                                           .op_count = plan->op_count,
                                           .prefix = "",
                                           .precondition = precondition};
    plan->changes[result->writes[result->write_count - 1].change_count++] = change;
    plan->event_bytes += plan->op_bytes;
    plan->ops = NULL;
    plan->op_bytes = plan->op_count = plan->op_capacity = 0;
}

/* Returns the definitions of one kind that the deployment takes from the set `index`, which is 0 or 1. */
static struct gs_slice deployed(const struct plan *plan, int index, const char *kind) {
    const bool is_taken = index == 0 || plan->request->returns_to.length > 0;
    return gs_map_get(is_taken ? gs_map_get(plan->manifest, index == 0 ? "own" : "kept") : (struct gs_slice){0}, kind);
}

static bool prunes(const struct plan *plan) {
    return plan->request->is_exclusive && plan->request->returns_to.length == 0;
}

/* A later operation of the event sets a void entry again if the deployment has its name. */
static void change_entries(struct plan *plan, const char *kind, struct gs_slice removed) {
    const bool are_tables = strcmp(kind, "tables") == 0;
    struct gs_backend_head head;
    gs_backend_read_head(plan->core, kind, &head);
    for (struct gs_items each = gs_items_of(gs_contents_of(&head.entries)); gs_items_next(&each);) {
        const bool is_void = strcmp(kind, "schemas") != 0 && !gs_backend_is_in_force(&head, each.value);
        if (plan->manifest.length > 0 && (prunes(plan) || is_void)) {
            add_op(plan, kind, each.name);
        }
    }
    for (struct gs_items each = gs_items_of(removed); head.entries.length > 0 && gs_items_next(&each);) {
        add_op(plan, kind, gs_item_text(each.value));
    }
    for (int index = 0; index < 2; index++) {
        for (struct gs_items each = gs_items_of(deployed(plan, index, kind)); gs_items_next(&each);) {
            gs_write_array(&plan->value, 1);
            gs_write_map(&plan->value, 3);
            write_member(&plan->value, "key", gs_characters_of(plan->key));
            write_text(&plan->value, gs_characters_of(are_tables ? "parts" : "part"));
            gs_buffer_append(&plan->value, each.value.bytes, each.value.length);
            write_member(&plan->value, "revision", plan->revision);
            add_op(plan, kind, each.name);
        }
    }
    gs_backend_head_close(&head);
}

/* Writes the map from each type that has renamed fields after the deployment to its links. They are not in its
 * document, and end with its schema, so a rollback needs them to reach the same data. */
static void write_names(struct plan *plan) {
    const struct gs_slice member = gs_characters_of(GS_SCHEMA_LINKS);
    struct gs_buffer names = {0};
    struct gs_buffer links = {0};
    gs_write_map(&names, 0);
    for (struct gs_items each = gs_items_of(gs_map_get(gs_map_get(plan->manifest, "kept"), "schemas"));
         gs_items_next(&each);) {
        const struct gs_cell *cell =
            gs_id_valid(each.name) ? gs_cell_find(plan->core, gs_characters_of(GS_SCHEMA_TYPE), each.name) : NULL;
        links.length = 0;
        if (cell != NULL && cell->aggregate != NULL &&
            gs_aggregate_field(cell->aggregate, &(struct gs_path){.depth = 1, .names = &member}, &links) != 0) {
            gs_items_set(&names, each.name, gs_contents_of(&links));
        }
    }
    for (uint32_t i = 0; i < plan->request->schema_count; i++) {
        const struct gs_schema_plan *schema = &plan->request->schemas[i];
        gs_items_set(&names, schema->type, schema->links);
    }
    write_text(&plan->value, member);
    gs_buffer_append(&plan->value, names.bytes, names.length);
    gs_buffer_close(&names);
    gs_buffer_close(&links);
}

/* A rollback takes over the `previous` of its target, so that another rollback goes further back. */
static void record_deployment(struct plan *plan) {
    const struct gs_backend_request *request = plan->request;
    struct gs_backend_head head;
    uint64_t key_ms = plan->core->now_ms;
    uint32_t random = 0;
    gs_backend_read_head(plan->core, "history", &head);
    struct gs_slice previous = head.key;
    for (struct gs_items each = gs_items_of(gs_contents_of(&head.entries)); gs_items_next(&each);) {
        const uint64_t next_ms = gs_backend_key_ms(each.name) + 1;
        key_ms = next_ms > key_ms ? next_ms : key_ms;
        if (gs_slice_compare(each.name, request->returns_to) == 0) {
            previous = gs_map_text(gs_backend_unwrap(each.value), "previous");
        }
    }
    gs_rng_bytes(&plan->core->rng, &random, sizeof random);
    (void)snprintf(plan->key, sizeof plan->key, "%012" PRIx64 "%08" PRIx32, key_ms & UINT64_C(0xffffffffffff), random);
    const bool has_own = gs_items_of(gs_map_get(plan->manifest, "own")).left > 0;
    gs_write_array(&plan->value, 1);
    gs_write_map(&plan->value, 7);
    write_member(&plan->value, "author", request->author);
    write_member(&plan->value, "kind",
                 gs_characters_of(request->returns_to.length > 0 ? "rollback"
                                  : has_own                      ? "apply"
                                                                 : "baseline"));
    write_member(&plan->value, "manifest", request->name);
    write_names(plan);
    write_member(&plan->value, "previous", previous);
    write_member(&plan->value, "revision", plan->revision);
    write_text(&plan->value, gs_characters_of("timeMs"));
    gs_write_uint(&plan->value, plan->core->now_ms);
    add_op(plan, "history", gs_characters_of(plan->key));
    gs_write_array(&plan->value, 1);
    gs_write_map(&plan->value, 3);
    write_member(&plan->value, "exclusive", request->is_exclusive ? gs_characters_of(plan->key) : head.exclusive);
    write_member(&plan->value, "key", gs_characters_of(plan->key));
    write_member(&plan->value, "pruned", prunes(plan) ? gs_characters_of(plan->key) : head.pruned);
    add_op(plan, "current", (struct gs_slice){0});
    gs_backend_head_close(&head);
}

/* Without indexes, `index` is set to an empty array, because an unset would lose against a concurrent deployment. */
static void change_schema(struct plan *plan, const struct gs_schema_plan *schema) {
    if (schema->document.length > 0) {
        struct gs_buffer index = {0};
        gs_write_array(&plan->value, 1);
        gs_schema_split(schema->document, &plan->value, &index);
        add_op(plan, "schema", (struct gs_slice){0});
        gs_buffer_append(&plan->value, index.bytes, index.length);
        if (index.length == 0) {
            gs_write_array(&plan->value, 0);
        }
        add_op(plan, "index", (struct gs_slice){0});
        gs_buffer_close(&index);
        gs_buffer_append(&plan->value, schema->links.bytes, schema->links.length);
        add_op(plan, GS_SCHEMA_LINKS, (struct gs_slice){0});
    }
    add_change(plan, GS_SCHEMA_TYPE, schema->type,
               (struct gs_precondition){.has_version = true, .version = schema->version});
}

/* `names` is a map or an array. */
static void delete_overrides(struct plan *plan, struct gs_slice names) {
    for (struct gs_items each = gs_items_of(names); gs_items_next(&each);) {
        const struct gs_slice name = each.is_map ? each.name : gs_item_text(each.value);
        if (gs_backend_cell(plan->core, name) != NULL) {
            add_change(plan, GS_ACTION_TYPE, name, (struct gs_precondition){0});
        }
    }
}

/* `names` is a map or an array. */
static int check_names(struct gs_slice names, bool are_actions, struct gs_problem *problem) {
    int error = 0;
    for (struct gs_items each = gs_items_of(names); error == 0 && gs_items_next(&each);) {
        const struct gs_slice name = each.is_map ? each.name : gs_item_text(each.value);
        error = are_actions || !gs_id_valid(name) ? gs_action_check_name(name, problem) : 0;
    }
    return error;
}

static int check_kind(const struct plan *plan, const char *kind, struct gs_slice removed, uint32_t most) {
    struct gs_problem *problem = &plan->command->problem;
    const struct gs_slice own = gs_map_get(gs_map_get(plan->manifest, "own"), kind);
    const struct gs_slice kept = gs_map_get(gs_map_get(plan->manifest, "kept"), kind);
    const bool are_actions = strcmp(kind, "actions") == 0;
    if (gs_items_of(own).left + gs_items_of(kept).left > most) {
        return gs_problem_set(problem, GS_ETOOBIG, NULL, "there would be more than %u %s, which is the maximum",
                              (unsigned)most, kind);
    }
    int error = check_names(own, are_actions, problem);
    error = error != 0 ? error : check_names(kept, are_actions, problem);
    return error != 0 ? error : check_names(removed, are_actions, problem);
}

static int check_manifest(struct plan *plan) {
    struct gs_problem *problem = &plan->command->problem;
    plan->revision = gs_part_is_map(plan->manifest) ? gs_map_text(plan->manifest, "revision") : (struct gs_slice){0};
    if (!gs_revision_is_hex(plan->revision, GS_REVISION_ID_SIZE)) {
        return gs_problem_set(problem, GS_EINVAL, "/manifest", "the part is not a manifest");
    }
    for (struct gs_items each = gs_items_of(gs_map_get(plan->manifest, "parts")); gs_items_next(&each);) {
        if (gs_backend_part_cell(plan->core, gs_item_text(each.value)) == NULL) {
            return gs_problem_set(problem, GS_ENOTFOUND, "/manifest", "a part of the revision is not stored");
        }
    }
    const int error = check_kind(plan, "actions", plan->request->removed_actions, GS_ACTIONS_MAX);
    return error != 0 ? error : check_kind(plan, "tables", plan->request->removed_tables, GS_REVISION_TABLES_MAX);
}

static void add_changes(struct plan *plan) {
    const struct gs_backend_request *request = plan->request;
    const struct gs_slice head_id = gs_characters_of(GS_BACKEND_HEAD);
    const struct gs_cell *head = gs_cell_find(plan->core, gs_characters_of(GS_ACTION_TYPE), head_id);
    if (plan->manifest.length > 0) {
        record_deployment(plan);
    }
    change_entries(plan, "actions", request->removed_actions);
    change_entries(plan, "tables", request->removed_tables);
    change_entries(plan, "schemas", (struct gs_slice){0});
    if (plan->op_count > 0) {
        add_change(plan, GS_ACTION_TYPE, head_id,
                   (struct gs_precondition){.has_version = plan->manifest.length > 0,
                                            .version = head != NULL ? head->version : 0});
    }
    for (uint32_t i = 0; i < request->schema_count; i++) {
        change_schema(plan, &request->schemas[i]);
    }
    delete_overrides(plan, request->removed_actions);
    delete_overrides(plan, deployed(plan, 0, "actions"));
    delete_overrides(plan, deployed(plan, 1, "actions"));
}

int gs_revisions_plan(struct gs_core *core, struct gs_command *command) {
    struct plan plan = {.core = core, .command = command, .request = &command->request.backend};
    struct gs_buffer manifest = {0};
    if (plan.request->name.length > 0) {
        plan.error = gs_backend_read_part(core, plan.request->name, &manifest);
        plan.manifest = gs_contents_of(&manifest);
        plan.error = plan.error != 0 ? plan.error : check_manifest(&plan);
    }
    if (plan.error == 0) {
        add_changes(&plan);
    }
    gs_buffer_close(&manifest);
    gs_buffer_close(&plan.value);
    return plan.error;
}
