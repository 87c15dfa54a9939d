/* The store is away for a while: a database that restarts or fails over, a full disk. The commit in flight stays; the
 * shell tries it until it is stored. What is stored is shown on; what waits to be stored is shown to nobody, and nobody
 * waits for it: answers that would have to are errors now. Peers' batches are taken in until they fill the open group,
 * and pulled again later (OPEN_BYTES_MAX). */
#include "node/core/log/away.h"
#include "node/core/exchange/update.h"
#include "node/core/replica.h"
#include "node/core/waits/waits.h"

void gs_away_abandon_commits(struct gs_core *core, uint64_t last, struct gs_update *update) {
    for (struct gs_command *it = gs_waits_first(core, GS_LINE_COMMIT); it != NULL; it = it->wait.newer) {
        if (it->wait.commit <= last) {
            gs_waits_abandon(core, it, it->kind == GS_COMMAND_WRITE ? GS_EUNCERTAIN : GS_ESTORE, update);
        }
    }
}

void gs_away_begin(struct gs_core *core, struct gs_update *update) {
    core->mode.store_away = true;
    gs_away_abandon_commits(core, UINT64_MAX, update); /* the open group will be stored too */
    gs_waits_fail(core, GS_LINE_REGIONS, GS_ESTORE, update);
    gs_waits_fail(core, GS_LINE_BACKLOG, GS_ESTORE, update);
}

void gs_away_end(struct gs_core *core) {
    core->mode.store_away = false;
}

void gs_away_answer(struct gs_command *command, struct gs_update *update) {
    command->error = gs_command_abandon_error(command, GS_ESTORE);
    gs_update_answer(update, command);
}
