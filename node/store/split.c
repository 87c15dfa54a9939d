#include "node/store/split.h"

#include "node/store/store.h"

int gs_split_read(struct gs_store *store, struct gs_split_state *ret_state) {
    if (store->methods->split == NULL) {
        *ret_state = (struct gs_split_state){.stage = GS_SPLIT_NONE};
        return 0;
    }
    return store->methods->split->read(store, ret_state);
}

int gs_split_finish(struct gs_store *store) {
    struct gs_split_state state;
    const int error = gs_split_read(store, &state);
    if (error != 0 || state.stage != GS_SPLIT_READY) {
        return error;
    }
    state.stage = GS_SPLIT_NONE;
    state.seal = (struct gs_split_seal){.count = 0};
    return store->methods->split->write(store, &state);
}
