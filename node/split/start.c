#include "node/split/start.h"

#include "node/split/sealed_files.h"

static int check_directory(const struct gs_split_region *region, struct gs_problem *problem) {
    struct gs_store *store = region->store;
    const struct gs_split_state *state = &region->state;
    struct gs_store_witness witness;
    struct gs_seal_id id;
    bool is_shared = false;
    int error = store->methods->read_witness != NULL ? store->methods->read_witness(store, &is_shared, &witness) : 0;
    error = error != 0 ? gs_split_region_report(region, error, problem) : gs_sealed_files_read_id(region, &id, problem);
    if (error != 0 || is_shared || gs_split_directory_is_installed(region, &id)) {
        return error;
    }
    return gs_problem_set(problem, GS_ECLUSTER, "GS_SHARD",
                          "the files of this shard were installed in another data directory; correct GS_DATA_DIR, or "
                          "repeat globalstate split --become %u/%u --split %s with the node's settings",
                          state->shard.index, state->shard.count, state->seal.name);
}

int gs_split_prepare_start(struct gs_store *store, const struct gs_split_state *state, const char *data_dir,
                           struct gs_problem *problem) {
    struct gs_split_region region = {.settings.data_dir = data_dir, .store = store, .state = *state};
    struct gs_seal_id id;
    if (state->stage == GS_SPLIT_READY && store->stored == state->seal.position) {
        return check_directory(&region, problem);
    }
    if (state->stage == GS_SPLIT_NONE && store->methods->split != NULL &&
        gs_sealed_files_read_id(&region, &id, NULL) == 0 && gs_split_read(store, &region.state) == 0) {
        (void)gs_split_region_save(&region, GS_SPLIT_NONE, NULL); /* a full disk must not prevent the start */
    }
    return 0;
}
