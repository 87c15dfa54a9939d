/* Delays the response to a command until the group that it depends on is stored. */
#include "node/core/log/away.h"
#include "node/core/log/beat.h"
#include "node/core/log/group.h"
#include "node/core/replica.h"
#include "node/core/waits/waits.h"

void gs_group_answer(struct gs_core *core, struct gs_command *command, uint64_t group, struct gs_update *update) {
    if (group <= core->log.stored_group) {
        gs_elsewhere_respond(core, command, update);
        return;
    }
    if (core->mode.store_away) {
        gs_away_answer(command, update);
        return;
    }
    bool flying = core->log.in_flight && group <= core->log.flight.number;
    command->wait.commit = flying ? core->log.flight.number : core->log.open.number;
    if (!flying) {
        gs_beat_note_command(core, command);
    }
    gs_gate_wait(command, GS_WAIT_COMMIT, UINT64_MAX);
    gs_waits_add(core, command, update);
}
