#include "node/model/render/render.h"

#include <globalstate/json_document.h>

void gs_render_vector(const char *name, struct gs_named_vector vector, struct gs_buffer *out) {
    gs_json_object(out, name);
    for (uint32_t i = 0; i < vector.count; i++) {
        gs_json_uint(out, vector.items[i].origin.text, vector.items[i].seq); /* names of regions need no escapes */
    }
    gs_json_end_object(out);
}

static void write_list(const struct gs_list_request *request, const struct gs_list_result *result,
                       struct gs_buffer *out) {
    GS_ASSERT(!request->types_only); /* the use case filters the types by permission */
    gs_json_object(out, NULL);
    if (request->count_only) {
        gs_json_uint(out, "count", result->count);
    } else {
        gs_json_array(out, "items");
        for (uint32_t i = 0; i < result->view_count; i++) {
            gs_json_raw(out, NULL, result->views[i]->json);
        }
        gs_json_end_array(out);
        if (request->ids_only) {
            gs_json_array(out, "ids");
            for (uint32_t i = 0; i < result->id_count; i++) {
                gs_json_slice(out, NULL, result->ids[i]);
            }
            gs_json_end_array(out);
        }
        if (request->with_names) {
            gs_json_array(out, "usedNames");
            for (uint32_t i = 0; i < result->view_count; i++) {
                gs_json_raw(out, NULL, result->extras[i]);
            }
            gs_json_end_array(out);
        }
        if (result->next.length > 0) {
            gs_json_slice(out, "next", result->next);
        } else {
            gs_json_null(out, "next");
        }
    }
    gs_json_end_object(out);
}

static void write_jobs(const struct gs_sync_request *request, const struct gs_sync_result *result,
                       struct gs_buffer *out) {
    if (request->ask != GS_SYNC_LIST) {
        gs_json_raw(out, NULL, result->documents[0]);
        return;
    }
    gs_json_object(out, NULL);
    gs_json_array(out, "items");
    for (uint32_t i = 0; i < result->count; i++) {
        gs_json_raw(out, NULL, result->documents[i]);
    }
    gs_json_end_array(out);
    gs_json_end_object(out);
}

void gs_render_result(const struct gs_command *command, struct gs_buffer *out) {
    GS_ASSERT(command->error == 0);
    switch (command->kind) {
    case GS_COMMAND_STATUS:
        gs_render_status(&command->result.status, out);
        break;
    case GS_COMMAND_DIGEST:
        gs_render_digest(&command->result.digest, out);
        break;
    case GS_COMMAND_STABILITY:
        gs_render_stability(&command->result.stability, out);
        break;
    case GS_COMMAND_QUARANTINE:
        gs_render_quarantine(&command->request.quarantine, &command->result.quarantine, out);
        break;
    case GS_COMMAND_FORKS:
        gs_render_forks(&command->request.forks, &command->result.forks, out);
        break;
    case GS_COMMAND_HOME:
        gs_render_home(&command->request.home, &command->result.home, out);
        break;
    case GS_COMMAND_INDEXES:
        gs_render_indexes(&command->result.indexes, out);
        break;
    case GS_COMMAND_TIMERS:
        gs_render_timers(&command->result.timers, out);
        break;
    case GS_COMMAND_LIST:
        write_list(&command->request.list, &command->result.list, out);
        break;
    case GS_COMMAND_CONFIRM_DISK:
        gs_json_object(out, NULL);
        gs_json_bool(out, "done", command->result.confirm_disk.is_done);
        gs_json_end_object(out);
        break;
    case GS_COMMAND_RETIRE:
        gs_json_object(out, NULL);
        gs_json_slice(out, "region", command->request.retire.region);
        gs_json_text(out, "state", "left");
        gs_json_text(out, "rightsTo", command->result.retire.heir);
        gs_json_end_object(out);
        break;
    case GS_COMMAND_SYNC:
        write_jobs(&command->request.sync, &command->result.sync, out);
        break;
    default:
        GS_ASSERT(!"the kind has no body of its own");
    }
}
