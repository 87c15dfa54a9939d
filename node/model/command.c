#include "node/model/command.h"

#include <stdlib.h>

struct gs_command *gs_command_new(enum gs_command_kind kind) {
    struct gs_command *command = calloc(1, sizeof *command);
    if (command != NULL) {
        command->kind = kind;
    }
    return command;
}

static void release_written_views(const struct gs_write_request *request, const struct gs_write_results *results) {
    for (uint32_t i = 0; results->items != NULL && i < request->count; i++) {
        struct gs_change_result *changes = results->items[i].changes;
        for (uint32_t j = 0; changes != NULL && j < request->writes[i].change_count; j++) {
            gs_view_release(changes[j].view);
        }
    }
}

static void release_views(struct gs_view *const *views, uint32_t count) {
    for (uint32_t i = 0; views != NULL && i < count; i++) {
        gs_view_release(views[i]);
    }
}

void gs_command_free(struct gs_command *command) {
    if (command == NULL) {
        return;
    }
    switch (command->kind) {
    case GS_COMMAND_WRITE:
        release_written_views(&command->request.write, &command->result.write);
        break;
    case GS_COMMAND_READ:
        release_views(command->result.read.views, command->request.read.count);
        gs_buffer_close(&command->result.read.entries);
        break;
    case GS_COMMAND_LIST:
        release_views(command->result.list.views, command->result.list.view_count);
        break;
    case GS_COMMAND_REWRITE:
        gs_buffer_close(&command->request.rewrite.records);
        break;
    default: /* everything is in the arena */
        break;
    }
    gs_arena_close(&command->arena);
    free(command);
}

int gs_command_abandon_error(const struct gs_command *command, int cause) {
    return command->kind == GS_COMMAND_WRITE && command->progress.write.next > 0 ? GS_EUNCERTAIN : cause;
}
