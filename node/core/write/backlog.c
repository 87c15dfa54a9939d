/* Writes that found no room in the open group, or came before the node may write: a bounded ring, first in, first out,
 * but that those which go in parts let others pass. */
#include "node/core/write/backlog.h"
#include "node/core/exchange/update.h"
#include "node/core/replica.h"
#include "node/core/write/private.h"

#include <stdlib.h>

static int grow(struct gs_core *core) {
    uint32_t capacity = core->backlog->capacity == 0 ? 64 : core->backlog->capacity * 2;
    struct gs_command **ring = calloc(capacity, sizeof *ring);
    if (ring == NULL) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < core->backlog->count; i++) {
        ring[i] = core->backlog->ring[(core->backlog->head + i) % core->backlog->capacity];
    }
    free(core->backlog->ring);
    core->backlog->ring = ring;
    core->backlog->head = 0;
    core->backlog->capacity = capacity;
    return 0;
}

int gs_backlog_push(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    if (core->backlog->count == core->backlog->capacity && grow(core) != 0) {
        command->error = GS_EOVERLOADED;
        return gs_update_answer(update, command);
    }
    core->backlog->ring[(core->backlog->head + core->backlog->count) % core->backlog->capacity] = command;
    core->backlog->count++;
    return 0;
}

struct gs_command *gs_backlog_pop(struct gs_core *core) {
    if (core->backlog->count == 0) {
        return NULL;
    }
    struct gs_command *command = core->backlog->ring[core->backlog->head];
    core->backlog->head = (core->backlog->head + 1) % core->backlog->capacity;
    core->backlog->count--;
    return command;
}

/* Puts back what was just popped and then pushed again: from the end to the front. */
void gs_backlog_unpop(struct gs_core *core, struct gs_command *command) {
    core->backlog->head = (core->backlog->head + core->backlog->capacity - 1) % core->backlog->capacity;
    core->backlog->ring[core->backlog->head] = command;
}

void gs_backlog_close(struct gs_core *core) {
    free(core->backlog->ring);
}
