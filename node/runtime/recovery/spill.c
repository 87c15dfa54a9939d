#include "node/runtime/recovery/spill.h"

#include "node/core/cold/cold.h"
#include "node/core/log/keeping.h"
#include "node/store/cache_budget.h"
#include "node/store/index/pieces.h"

enum {
    SHARE_OF_BUDGET = 2, /* more than the cache has, so that the states which were in use together fit */
    FREED_SHARE = 4,
    LARGE_SHARE = 8 /* A state above this share of the limit stays, because each load could cause the next spill. */
};

struct gs_spill gs_spill_make(void) {
    const uint64_t limit = gs_cache_budget_total() / SHARE_OF_BUDGET;
    return (struct gs_spill){.limit = limit, .due_bytes = limit};
}

bool gs_spill_is_due(const struct gs_spill *spill, const struct gs_core *core) {
    return gs_cold_state_bytes(core) > spill->due_bytes;
}

/* Returns GS_ENOTFOUND if no state has unsaved changes. */
static int spill_some(const struct gs_spill *spill, struct gs_core *core, struct gs_store *store,
                      void (*beat)(void *context), void *context) {
    struct gs_keep *keep = NULL;
    int error = gs_keep_take_states(core, &keep);
    if (error != 0) {
        return error;
    }
    error = gs_pieces_keep(store, keep, beat, context);
    gs_keep_done(core, error);
    if (error == 0) {
        gs_cold_evict_kept(core, keep, (size_t)(spill->limit / LARGE_SHARE));
    }
    gs_keep_free(keep);
    return error;
}

int gs_spill_run(struct gs_spill *spill, struct gs_core *core, struct gs_store *store, void (*beat)(void *context),
                 void *context) {
    const uint64_t freed = spill->limit / FREED_SHARE;
    int error = spill->has_begun ? 0 : store->methods->forget_kept(store);
    spill->has_begun = error == 0;
    while (error == 0 && gs_cold_state_bytes(core) > spill->limit - freed) {
        error = spill_some(spill, core, store, beat, context);
        beat(context);
    }
    spill->due_bytes = error == GS_ESTORE ? UINT64_MAX : gs_cold_state_bytes(core) + freed;
    return error == GS_ESTORE || error == GS_ENOTFOUND ? 0 : error;
}
