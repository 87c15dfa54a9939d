#include "node/split/start.h"

#include "node/split/sealed_files.h"

#include <stdio.h>

int gs_split_prepare_successor(struct gs_split_region *region, struct gs_problem *problem) {
    struct gs_seal_id id;
    int error = gs_sealed_files_read_id(region, &id, problem);
    if (error == 0 && !region->is_migrated && region->position == region->state.seal.position) {
        error = gs_sealed_files_install(region, problem);
        region->is_migrated = error == 0;
    }
    return error != 0 ? error : gs_split_directory_claim(region, &id, problem);
}

int gs_split_prepare_start(struct gs_store *store, const struct gs_split_state *state,
                           const struct gs_split_settings *settings, struct gs_problem *problem) {
    struct gs_split_region region = {.settings = *settings, .store = store, .state = *state, .position = store->stored};
    struct gs_seal_id id;
    if (state->stage == GS_SPLIT_READY && store->stored == state->seal.position) {
        int error = gs_split_region_attach(&region, problem);
        error = error != 0 ? error : gs_split_prepare_successor(&region, problem);
        gs_shared_close(region.shared);
        if (error == GS_ECLUSTER) {
            (void)snprintf(problem->field, sizeof problem->field, "GS_SHARD");
        }
        return error;
    }
    if (state->stage == GS_SPLIT_NONE && store->methods->split != NULL &&
        gs_sealed_files_read_id(&region, &id, NULL) == 0 && gs_split_read(store, &region.state) == 0) {
        (void)gs_split_region_save(&region, GS_SPLIT_NONE, NULL); /* a full disk must not prevent the start */
    }
    return 0;
}
