/* What people are told of homes. */
#include "node/core/closing/closing.h"
#include "node/core/exchange/update.h"
#include "node/core/home/home.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/members.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/write/transfer.h"

#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

enum { MISSING_SHOWN = 16 };

/* Who decides about it; or would, if somebody wrote to it now. */
static void write_home(struct gs_core *core, struct gs_slice type, struct gs_slice id, struct gs_buffer *out) {
    const struct gs_cell *record = gs_home_record(core, type, id);
    const struct gs_origin_state *holder = NULL;
    int error = gs_home_holder(core, type, id, &holder);
    struct gs_keeper keeper = {0};
    if (error == 0 && holder == NULL && gs_home_step_of(core, type) == GS_HOME_OWNED) {
        gs_keeper_find(core, type, id, &keeper);
        holder = keeper.draws ? keeper.origin : NULL;
    }
    gs_json_slice(out, "aggregateType", type);
    gs_json_slice(out, "aggregateId", id);
    gs_json_text(out, "region", holder != NULL ? holder->region : NULL);
    if (record != NULL) {
        gs_json_clock(out, "since", record->updated);
    } else {
        gs_json_text(out, "since", NULL);
    }
}

/* A home that is given to a region that is away stays there until that comes back, or is retired. This is asked
 * before the home is fetched, so that a refusal moves nothing. 0, GS_EHOME or GS_EINVAL. */
static int admit_move(const struct gs_core *core, struct gs_command *command) {
    const char *missing = core->origins.self != NULL ? core->origins.self->region : "";
    if (gs_home_step_of(core, command->request.home.type) != GS_HOME_OWNED) {
        (void)gs_homes_missing(core, command->request.home.type, 1, &missing);
        return gs_problem_set(&command->problem, GS_EHOME, "",
                              "the home was not moved: region %s has not yet confirmed that the type has homes",
                              missing);
    }
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *to = core->origins.list[i];
        if (to != core->origins.self && gs_slice_is(command->request.home.move_to, to->region) &&
            gs_registry_is_present(core, to) && !gs_closing_is_retired(core, &to->key) &&
            !gs_detector_hears(core, gs_members_link(core, &to->key))) {
            command->home = gs_home_show_away(core, to);
            return gs_problem_set(&command->problem, GS_EHOME, "/region",
                                  "the home was not moved: %s is unreachable from this region", to->region);
        }
    }
    bool leaves = core->origins.self != NULL && !gs_slice_is(command->request.home.move_to, core->origins.self->region);
    return leaves ? gs_transfer_admit(core, command->request.home.move_to, "/region", &command->problem) : 0;
}

void gs_home_show_replayed(const struct gs_core *core, const struct gs_write *write, const gs_origin *by,
                           struct gs_write_result *result) {
    struct gs_slice type;
    for (uint32_t i = 0; core->homes.types.count > 0 && i < write->change_count && !result->at_home; i++) {
        result->at_home = gs_home_is_needed(core, write, i, &type);
    }
    const struct gs_origin_state *origin = result->at_home ? gs_registry_find(core, by) : NULL;
    if (origin != NULL) {
        snprintf(result->home.region, sizeof result->home.region, "%s", origin->region);
    }
}

int gs_home_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_HOME);
    const struct gs_home_type *home = gs_home_type_find(core, command->request.home.type);
    const char *missing[MISSING_SHOWN];
    if (home == NULL || !home->wanted) {
        command->error = GS_ENOTFOUND;
        gs_problem_set(&command->problem, GS_ENOTFOUND, "aggregateType",
                       "aggregates of this type have no homes: the schema does not set \"writes\":\"home\"");
        return gs_update_answer(update, command);
    }
    command->error = command->request.home.move_to.length > 0 ? admit_move(core, command) : 0;
    if (command->error != 0) {
        return gs_update_answer(update, command);
    }
    int error = 0;
    if (gs_cold_holds_home(core, command, update, &error) || error != 0) {
        return error;
    }
    uint32_t count = gs_homes_missing(core, command->request.home.type, MISSING_SHOWN, missing);
    gs_json_object(&command->json, NULL);
    if (command->request.home.id.length > 0) {
        write_home(core, command->request.home.type, command->request.home.id, &command->json);
    }
    gs_json_bool(&command->json, "agreed", gs_home_step_of(core, command->request.home.type) == GS_HOME_OWNED);
    gs_json_array(&command->json, "missing");
    for (uint32_t i = 0; i < count; i++) {
        gs_json_text(&command->json, NULL, missing[i]);
    }
    gs_json_end_array(&command->json);
    gs_json_end_object(&command->json);
    command->error = command->json.failed;
    return gs_update_answer(update, command);
}
