/* Reports homes in API responses. */
#include "node/core/closing/closing.h"
#include "node/core/cold/cold.h"
#include "node/core/drain/drain.h"
#include "node/core/exchange/update.h"
#include "node/core/home/home.h"
#include "node/core/home/private.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/show/report.h"
#include "node/core/state/cells.h"
#include "node/core/waits/waits.h"
#include "node/core/write/transfer.h"

#include <stdio.h>
#include <string.h>

/* Reports the aggregate's home, or the region that a write would make its home. */
static void find_home(struct gs_core *core, struct gs_slice type, struct gs_slice id, struct gs_report *report,
                      struct gs_home_result *result) {
    const struct gs_cell *record = gs_home_record(core, type, id);
    const struct gs_origin_state *holder = NULL;
    int error = gs_home_holder(core, type, id, &holder);
    struct gs_keeper keeper = {0};
    if (error == 0 && holder == NULL && gs_home_step_of(core, type) == GS_HOME_OWNED) {
        gs_keeper_find(core, type, id, &keeper);
        holder = keeper.draws ? keeper.origin : NULL;
    }
    result->region = gs_report_text(report, holder != NULL ? holder->region : NULL);
    result->has_record = record != NULL;
    result->since = record != NULL ? record->updated : 0;
}

/* A home that is transferred to an unreachable region stays there until that region returns or is retired. This check
 * runs before the home is acquired, so a rejection moves nothing. Returns 0, GS_EHOME, GS_EINVAL, or GS_EBUSY while a
 * path to the region is being searched for. */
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
            !gs_relay_reaches(core, &to->key)) {
            const uint64_t search_end = gs_relay_search_end(core, &to->key);
            if (core->mono_ms < search_end && gs_homes_may_wait(core, command)) {
                gs_gate_wait(command, GS_WAIT_EVENTS, search_end);
                return GS_EBUSY;
            }
            command->home = gs_home_show_unreachable(core, to);
            return gs_problem_set(&command->problem, GS_EHOME, "/region",
                                  "the home was not moved: %s is unreachable from this region", to->region);
        }
    }
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const char *region = core->config.trust->entries[i].region;
        if (gs_slice_is(command->request.home.move_to, region) && gs_drain_of_region(core, region) != NULL) {
            return gs_problem_set(&command->problem, GS_EHOME, "/region", "the home was not moved: %s is drained",
                                  region);
        }
    }
    bool leaves = core->origins.self != NULL && !gs_slice_is(command->request.home.move_to, core->origins.self->region);
    return leaves ? gs_transfer_admit(core, command->request.home.move_to, "/region", &command->problem) : 0;
}

void gs_home_show_replayed(const struct gs_core *core, const struct gs_write *write, const gs_origin *by,
                           struct gs_write_result *result) {
    struct gs_slice type;
    for (uint32_t i = 0; core->homes->types.count > 0 && i < write->change_count && !result->at_home; i++) {
        result->at_home = gs_home_is_needed(core, write, i, &type);
    }
    const struct gs_origin_state *origin = result->at_home ? gs_registry_find(core, by) : NULL;
    if (origin != NULL) {
        snprintf(result->home.region, sizeof result->home.region, "%s", origin->region);
    }
}

void gs_home_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_HOME);
    const struct gs_home_type *home = gs_home_type_find(core, command->request.home.type);
    if ((home == NULL || !home->wanted) && !command->request.home.of_pools) {
        command->error = GS_ENOTFOUND;
        gs_problem_set(&command->problem, GS_ENOTFOUND, "aggregateType",
                       "aggregates of this type have no homes: the schema does not set \"writes\":\"home\"");
        gs_update_answer(update, command);
        return;
    }
    command->error = command->request.home.move_to.length > 0 ? admit_move(core, command) : 0;
    if (command->error == GS_EBUSY) {
        command->error = 0;
        gs_waits_add(core, command, update);
        return;
    }
    if (command->error != 0) {
        gs_update_answer(update, command);
        return;
    }
    if (gs_cold_holds_home(core, command, update)) {
        return;
    }
    struct gs_report report = {.core = core, .arena = &command->arena};
    const struct gs_home_request *request = &command->request.home;
    struct gs_home_result *result = &command->result.home;
    if (request->of_pools) {
        struct gs_keeper keeper;
        gs_keeper_find(core, request->type, request->id, &keeper);
        *result = (struct gs_home_result){
            .region = gs_report_text(&report, keeper.origin != NULL ? keeper.origin->region : NULL),
            .is_agreed = gs_keepers_are_agreed(core)};
        gs_update_answer(update, command);
        return;
    }
    result->missing_count = gs_homes_missing(core, request->type, GS_HOME_MISSING_MAX, result->missing);
    for (uint32_t i = 0; i < result->missing_count; i++) {
        result->missing[i] = gs_report_text(&report, result->missing[i]);
    }
    if (request->id.length > 0) {
        find_home(core, request->type, request->id, &report, result);
    }
    result->is_agreed = gs_home_step_of(core, request->type) == GS_HOME_OWNED;
    gs_update_answer(update, command);
}
