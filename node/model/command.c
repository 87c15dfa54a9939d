#include "node/model/command.h"
#include "node/base/local_memory.h"
#include "node/model/commands/call.h"

#include <stdlib.h>
#include <string.h>

enum { WRITE_ARENA_BYTES = 4096, CHUNK_HEAD_BYTES = 64 };

/* A write shares one allocation with the first chunk of its arena, which holds a small request and its result. */
struct write_command {
    struct gs_command command;
    struct gs_local_memory local;
    alignas(max_align_t) uint8_t block[CHUNK_HEAD_BYTES + WRITE_ARENA_BYTES];
};

static struct gs_command *new_write(void) {
    struct write_command *write = malloc(sizeof *write);
    gs_local_memory_init(&write->local, write->block, sizeof write->block);
    memset(&write->command, 0, sizeof write->command);
    write->command.kind = GS_COMMAND_WRITE;
    write->command.arena.memory = &write->local.memory;
    gs_arena_expect(&write->command.arena, WRITE_ARENA_BYTES);
    return &write->command;
}

struct gs_command *gs_command_new(enum gs_command_kind kind) {
    if (kind == GS_COMMAND_WRITE) {
        return new_write();
    }
    struct gs_command *command = calloc(1, sizeof *command);
    command->kind = kind;
    return command;
}

struct gs_action_call *gs_command_add_call(struct gs_command *command) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    struct gs_action_call *call = gs_arena_alloc(&command->arena, sizeof *call);
    *call = (struct gs_action_call){.progress.arena.memory = command->arena.memory};
    command->request.write.call = call;
    command->request.write.writes = &call->write;
    command->request.write.count = 1;
    return call;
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

static size_t count_document(const struct gs_view *view) {
    return view != NULL ? view->json.length : 0;
}

static void set_held(struct gs_command *command, size_t bytes) {
    if ((int64_t)bytes != command->held_bytes) {
        command->meter->methods->hold(command->meter, (int64_t)bytes - command->held_bytes);
        command->held_bytes = (int64_t)bytes;
    }
}

/* A player's write has one change. Small results are bounded by the number of requests in progress. */
void gs_command_report_views(struct gs_command *command) {
    size_t bytes = 0;
    if (command->kind == GS_COMMAND_READ) {
        for (uint32_t i = 0; command->result.read.views != NULL && i < command->request.read.count; i++) {
            bytes += count_document(command->result.read.views[i]);
        }
    } else if (command->request.write.call == NULL && command->result.write.items != NULL &&
               command->result.write.items[0].changes != NULL) {
        bytes = count_document(command->result.write.items[0].changes[0].view);
    }
    set_held(command, bytes >= GS_VIEW_LARGE ? bytes : 0);
}

size_t gs_command_write_bytes(const struct gs_command *command) {
    const struct gs_write_request *request = &command->request.write;
    const struct gs_memory *memory = command->arena.memory;
    size_t bytes = sizeof *command + (memory != NULL ? memory->used : 0) + request->caller_bytes;
    for (uint32_t i = 0; command->result.write.items != NULL && i < request->count; i++) {
        const struct gs_change_result *changes = command->result.write.items[i].changes;
        for (uint32_t j = 0; changes != NULL && j < request->writes[i].change_count; j++) {
            bytes += count_document(changes[j].view);
        }
    }
    return bytes;
}

void gs_command_free(struct gs_command *command) {
    if (command == NULL) {
        return;
    }
    switch (command->kind) {
    case GS_COMMAND_WRITE:
        release_written_views(&command->request.write, &command->result.write);
        if (command->request.write.call != NULL) {
            gs_arena_close(&command->request.write.call->progress.arena);
            gs_arena_close(&command->request.write.call->progress.scout_arena);
        }
        break;
    case GS_COMMAND_READ:
        release_views(command->result.read.views, command->request.read.count);
        gs_buffer_close(&command->result.read.entries);
        break;
    case GS_COMMAND_LIST:
        release_views(command->result.list.views, command->result.list.view_count);
        break;
    default: /* everything is in the arena */
        break;
    }
    set_held(command, 0);
    gs_arena_close(&command->arena);
    free(command);
}

int gs_command_abandon_error(const struct gs_command *command, int cause) {
    return command->kind == GS_COMMAND_WRITE && (command->progress.write.next > 0 || command->progress.write.is_retry)
               ? GS_EUNCERTAIN
               : cause;
}

int gs_write_fail(struct gs_write_result *result, int error) {
    result->error = error;
    if (result->problem.code == 0) {
        gs_problem_set(&result->problem, error, "", "%s", gs_error_message(error));
    }
    return error;
}
