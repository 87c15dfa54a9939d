#include "node/base/id_subjects.h"

#include <string.h>

static bool are_trusted;

void gs_id_subjects_trust(bool is_trusted) {
    are_trusted = is_trusted;
}

bool gs_id_subjects_are_trusted(void) {
    return are_trusted;
}

int gs_id_subjects_explain(const struct gs_player_names *player, struct gs_problem *problem) {
    static const char cause[] = "; a \"sub\" in the form of a player id matches only with GS_PLAYER_ID_SUBJECTS=on";
    if (player->sub.length == 0 && !are_trusted) {
        memcpy(problem->detail + strnlen(problem->detail, sizeof problem->detail - sizeof cause), cause, sizeof cause);
    }
    return problem->code;
}
