/* Delays the response to a command until the group that it depends on is stored. */
#include "node/core/exchange/update.h"
#include "node/core/log/away.h"
#include "node/core/log/group.h"
#include "node/core/replica.h"
#include "node/core/waits/waits.h"

static int add_command(struct gs_group *group, struct gs_command *command) {
    if (gs_array_reserve((void **)&group->commands, &group->command_capacity, group->command_count,
                         sizeof *group->commands) != 0) {
        return GS_ENOMEM;
    }
    group->commands[group->command_count++] = command;
    return 0;
}

int gs_group_answer(struct gs_core *core, struct gs_command *command, uint64_t group, struct gs_update *update) {
    if (group <= core->log.stored_group) {
        return gs_elsewhere_respond(core, command, update);
    }
    if (core->mode.store_away) {
        return gs_away_answer(command, update);
    }
    bool flying = core->log.in_flight && group <= core->log.flight.number;
    int error = add_command(flying ? &core->log.flight : &core->log.open, command);
    if (error != 0) {
        command->error = error;
        (void)gs_update_answer(update, command);
    }
    return error;
}
