/* Charges a player's budgets (node/model/meter.h) for the processor time of a command and the size of the documents
 * that it returns. Commands from game servers are not charged. */
#ifndef GS_NODE_CORE_EXCHANGE_METERING_H
#define GS_NODE_CORE_EXCHANGE_METERING_H

#include "node/core/replica.h"
#include "node/model/command.h"

/* Checks the player's budget again before a command runs, because other commands may have used it up while this one was
 * queued. Returns true and sets `command->error` if the command is rejected. */
static inline bool gs_metering_rejects(struct gs_command *command) {
    if (!command->needs_budget) {
        return false;
    }
    command->error = command->meter->methods->admit(command->meter, &command->problem);
    return command->error != 0;
}

/* Calls `run` and returns its result. For a player's command, charges the processor time to the player's budget. `run`
 * must not call this function with the same command. */
static inline int gs_metering_run(struct gs_core *core, struct gs_command *command, struct gs_update *update,
                                  int (*run)(struct gs_core *, struct gs_command *, struct gs_update *)) {
    struct gs_meter *meter = command->meter;
    const uint64_t begun_us = meter != NULL && core->config.busy_us != NULL ? core->config.busy_us() : 0;
    const int error = run(core, command, update);
    if (begun_us != 0) {
        meter->methods->charge(meter, core->config.busy_us() - begun_us);
        gs_command_report_views(command);
    }
    return error;
}

#endif
