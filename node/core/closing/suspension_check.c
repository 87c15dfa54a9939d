/* The invariants of suspensions, which check.c lists. */
#include "node/core/closing/private.h"
#include "node/core/closing/suspension.h"
#include "node/core/replica.h"
#include "node/core/waits/waits.h"

#include <string.h>

/* This node's own steps take effect before their batch is signed. */
static bool is_applied(const struct gs_core *core, const struct gs_vote *step) {
    const bool is_own = core->origins.self != NULL && gs_origin_equal(&step->by, &core->origins.self->origin);
    return step->seq <= gs_vector_seq(&core->origins.applied, &step->by) + (is_own ? core->log.writer.count : 0);
}

bool gs_suspensions_are_counted(const struct gs_core *core) {
    uint32_t open = 0;
    uint32_t held = 0;
    for (uint32_t i = 0; i < core->closings->suspension_count; i++) {
        const struct gs_suspension *suspension = &core->closings->suspensions[i];
        open += suspension->is_over ? 0 : 1;
        held += suspension->held.seq > 0 ? 1 : 0;
        if (suspension->vote_count == 0 || (suspension->is_over && suspension->ended.seq == 0) ||
            !is_applied(core, &suspension->proposed) || !is_applied(core, &suspension->held) ||
            !is_applied(core, &suspension->ended)) {
            return false;
        }
    }
    return open == core->closings->open_suspension_count && held == core->closings->held_suspension_count;
}

/* After the hold, a confirmation stands for the vote. The suspended region confirms too, but has not voted. */
bool gs_suspensions_have_one_vote(const struct gs_core *core) {
    const gs_public_key *voted = NULL;
    for (uint32_t i = 0; core->origins.self != NULL && !core->mode.retired && i < core->closings->suspension_count;
         i++) {
        const struct gs_suspension *suspension = &core->closings->suspensions[i];
        const bool is_open = suspension->ended.seq == 0 &&
                             memcmp(&suspension->key, &core->config.keys.public_key, sizeof suspension->key) != 0;
        for (uint32_t j = 0; is_open && j < suspension->vote_count; j++) {
            if (!gs_origin_equal(&suspension->votes[j].by, &core->origins.self->origin)) {
                continue;
            }
            if (voted != NULL && memcmp(voted, &suspension->key, sizeof *voted) != 0) {
                return false;
            }
            voted = &suspension->key;
        }
    }
    return true;
}

bool gs_suspension_is_obeyed(const struct gs_core *core) {
    const bool holds = gs_suspension_holds(core, &core->config.keys.public_key);
    for (const struct gs_command *it = gs_waits_first(core, GS_LINE_COMMIT); holds && it != NULL; it = it->wait.newer) {
        const bool is_later = it->kind == GS_COMMAND_WRITE && it->error == 0 && it->owner != core->import &&
                              it->wait.commit > core->closings->held_commit;
        for (uint32_t i = 0; is_later && i < it->request.write.count; i++) {
            const struct gs_write_result *result = &it->result.write.items[i];
            if (result->error == 0 && !result->replayed && (result->at_home || result->spends || result->renews)) {
                return false;
            }
        }
    }
    return true;
}
