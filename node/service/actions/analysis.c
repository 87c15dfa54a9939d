#include "node/service/actions/analysis.h"

#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/base/table.h"
#include "node/model/revision.h"
#include "node/service/context.h"
#include "node/service/handlers.h"
#include "node/service/request/text.h"

#include <globalstate/json_response.h>

enum {
    ANALYSIS_MS = 20000,   /* of a request; an incomplete analysis is no error */
    BATCH_BYTES = 8 << 20, /* of the actions that are in memory together, and share the analyses of their libraries */
};

enum list { OWN_SCHEMAS, KEPT_SCHEMAS, OWN_ACTIONS, LIST_COUNT };

struct part {
    struct gs_table_entry entry;
    struct gs_slice bytes;
};

struct job {
    struct gs_analysis analysis;
    uint32_t capacity;
    struct gs_slice definition;        /* of a single action */
    struct gs_items lists[LIST_COUNT]; /* what remains of a manifest */
    struct gs_table parts;             /* those that were read */
    struct gs_slice missing;           /* the name of the next one */
    struct gs_arena batch;             /* has the definitions of the actions */
    size_t batch_bytes;
};

static void close_job(void *state) {
    struct job *job = state;
    gs_table_close(&job->parts);
    gs_arena_close(&job->batch);
}

static struct job *start_job(struct gs_request *request, gs_step_fn next) {
    gs_step_push(request, next);
    struct job *job = gs_step_state(request, sizeof *job, close_job);
    job->analysis.end_mono_ms = gs_mono_ms() + ANALYSIS_MS;
    return job;
}

static void add(struct gs_request *request, struct gs_analyzed item) {
    struct job *job = request->state;
    gs_arena_grow(&request->arena, &job->analysis.items, job->analysis.count, &job->capacity, 16, sizeof item);
    job->analysis.items[job->analysis.count++] = item;
}

/* Afterward, only the schemas remain. */
static int analyze(struct gs_request *request, struct gs_response *, struct gs_fault *fault) {
    struct job *job = request->state;
    struct gs_analysis *analysis = &job->analysis;
    const int error = request->service->analyze != NULL ? request->service->analyze(analysis, &fault->problem) : 0;
    if (error == GS_EINVAL && analysis->manifest.length > 0) {
        const struct gs_problem cause = fault->problem;
        const struct gs_analyzed *item = &analysis->items[analysis->failed];
        (void)gs_problem_set(&fault->problem, error, "/manifest", "%s %.*s: %s", item->is_action ? "action" : "schema",
                             (int)item->name.length, (const char *)item->name.bytes, cause.detail);
    }
    fault->line = analysis->line;
    uint32_t count = 0;
    for (; count < analysis->count && !analysis->items[count].is_action; count++) {
        analysis->items[count].is_new = false;
    }
    analysis->count = count;
    gs_arena_close(&job->batch);
    job->batch_bytes = 0;
    return error;
}

/* Takes the list of schemas out of the response. */
static int take_schemas(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct job *job = request->state;
    struct gs_buffer parsed = {0};
    const int error = gs_json_parse_response(gs_contents_of(&response->body), &parsed, &fault->problem);
    const struct gs_slice list = gs_text_move(&request->arena, &parsed);
    response->body.length = 0;
    if (error != 0) {
        return error;
    }
    for (struct gs_items each = gs_items_of(gs_map_get(list, "items")); gs_items_next(&each);) {
        add(request, (struct gs_analyzed){.name = gs_map_text(each.value, "aggregateType"),
                                          .definition = gs_map_get(each.value, "schema")});
    }
    add(request,
        (struct gs_analyzed){
            .name = request->target.segments[1], .definition = job->definition, .is_action = true, .is_new = true});
    return gs_await_disk(request, analyze);
}

int gs_await_action_analysis(struct gs_request *request, struct gs_slice definition, gs_step_fn next) {
    start_job(request, next)->definition = definition;
    gs_step_push(request, take_schemas);
    return gs_step_then(request, gs_handle_list_schemas);
}

/* A gs_part_read_fn. It returns GS_ENOTFOUND for a part that is still to be read. */
static int find_part(void *context, struct gs_slice name, struct gs_buffer *out) {
    struct job *job = context;
    const struct part *part = (const struct part *)gs_table_find(&job->parts, name);
    if (part == NULL) {
        job->missing = gs_text_copy(&job->batch, name);
        return gs_revision_is_hex(name, GS_PART_NAME_SIZE) ? GS_ENOTFOUND : GS_EFORMAT;
    }
    gs_buffer_append(out, part->bytes.bytes, part->bytes.length);
    return 0;
}

static int add_from_parts(struct gs_request *request, enum list list, const struct gs_items *entry) {
    struct job *job = request->state;
    const bool is_action = list == OWN_ACTIONS;
    struct gs_buffer part = {0};
    struct gs_buffer expanded = {0};
    int error = find_part(job, gs_item_text(entry->value), &part);
    error = error != 0 || gs_part_is_map(gs_contents_of(&part)) ? error : GS_EFORMAT;
    error = error != 0 || !is_action ? error : gs_revision_expand(gs_contents_of(&part), find_part, job, &expanded);
    if (error == 0) {
        const struct gs_slice definition = is_action ? gs_text_copy(&job->batch, gs_contents_of(&expanded))
                                                     : gs_text_copy(&request->arena, gs_contents_of(&part));
        add(request, (struct gs_analyzed){entry->name, definition, is_action, list != KEPT_SCHEMAS});
        job->batch_bytes += expanded.length;
    }
    gs_buffer_close(&part);
    gs_buffer_close(&expanded);
    return error;
}

static int gather(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int take_part(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct job *job = request->state;
    const struct gs_command *command = gs_step_result(request);
    struct part *part = gs_arena_alloc(&request->arena, sizeof *part);
    *part =
        (struct part){.entry.key = gs_text_copy(&request->arena, job->missing), .bytes = command->result.backend.value};
    gs_table_insert(&job->parts, &part->entry);
    return gs_step_then(request, gather);
}

/* It skips a definition that is malformed, which is not a mistake in code. */
static int gather(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct job *job = request->state;
    for (enum list list = 0; list < LIST_COUNT && gs_mono_ms() < job->analysis.end_mono_ms; list++) {
        for (struct gs_items next = job->lists[list]; gs_items_next(&next); job->lists[list] = next) {
            if (job->batch_bytes > BATCH_BYTES) {
                gs_step_push(request, gather);
                return gs_await_disk(request, analyze);
            }
            if (add_from_parts(request, list, &next) == GS_ENOTFOUND) {
                struct gs_command *command = gs_step_command(request, GS_COMMAND_BACKEND);
                command->request.backend = (struct gs_backend_request){.query = GS_BACKEND_PART, .name = job->missing};
                return gs_await_success(request, command, take_part);
            }
        }
    }
    return gs_await_disk(request, analyze);
}

int gs_await_revision_analysis(struct gs_request *request, struct gs_slice manifest, gs_step_fn next) {
    struct job *job = start_job(request, next);
    job->analysis.manifest = manifest;
    job->lists[OWN_SCHEMAS] = gs_items_of(gs_map_get(gs_map_get(manifest, "own"), "schemas"));
    job->lists[KEPT_SCHEMAS] = gs_items_of(gs_map_get(gs_map_get(manifest, "kept"), "schemas"));
    job->lists[OWN_ACTIONS] = gs_items_of(gs_map_get(gs_map_get(manifest, "own"), "actions"));
    return gs_step_then(request, gather);
}
