#include "node/core/log/foreign_rows.h"

#include "node/core/log/private.h"
#include "node/core/origins/stable.h"
#include "node/core/state/foreign.h"

bool gs_foreign_rows_exist(const struct gs_core *core, struct gs_shard *ret_own) {
    *ret_own = gs_core_scope(core);
    /* Before the first checkpoint of this shard, the reporting tables may have rows of aggregates without a state. */
    return core->keep->has_foreign_states || !gs_shard_equal(core->keep->restored.scope, *ret_own);
}

static bool is_current(const struct gs_core *core, const struct gs_origin_state *origin) {
    const struct gs_trust_entry *trusted = gs_trust_find_key(core->config.trust, &origin->key);
    return origin == core->origins.self || (origin->is_latest && trusted != NULL && gs_stable_counts(core, trusted));
}

/* This node's origin began after the split, so no earlier origin has applied its events. One of them is therefore
 * stable among all origins that may still write only when the earlier ones are closed. */
bool gs_foreign_rows_may_be_deleted(const struct gs_core *core) {
    struct gs_vector stable = {0};
    bool is_known = false;
    bool may = core->origins.self != NULL && !core->keep->is_inherited &&
               gs_stable_everywhere(core, &stable, &is_known) == 0 && is_known &&
               gs_vector_seq(&stable, &core->origins.self->origin) > 0;
    for (uint32_t i = 0; may && i < core->log.stored.count; i++) {
        const struct gs_head *head = &core->log.stored.heads[i];
        may = is_current(core, gs_registry_find(core, &head->origin)) ||
              gs_vector_seq(&stable, &head->origin) >= head->seq;
    }
    gs_vector_close(&stable);
    return may;
}
