/* Why something is still remembered: where the log begins, and how far each region's acknowledgement is, by the applied
 * log alone. What a region has not acknowledged is not stable: no record of it goes, and nothing of it is cleaned up.
 */
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/replica.h"
#include "node/core/show/show.h"

#include <globalstate/json_document.h>

#include <string.h>

/* Events stored here that `known` does not have. */
static uint64_t count_lacking(const struct gs_core *core, const struct gs_vector *known) {
    uint64_t events = 0;
    for (uint32_t i = 0; i < core->log.stored.count; i++) {
        uint64_t has = gs_vector_seq(known, &core->log.stored.heads[i].origin);
        events += core->log.stored.heads[i].seq > has ? core->log.stored.heads[i].seq - has : 0;
    }
    return events;
}

static void write_region(const struct gs_core *core, const struct gs_trust_entry *trusted, struct gs_buffer *out) {
    struct gs_vector known = {0};
    if (gs_stable_known(core, &trusted->key, &known) != 0) {
        out->failed = GS_ENOMEM;
    }
    gs_json_object(out, NULL);
    gs_json_text(out, "region", trusted->region);
    gs_json_bool(out, "heard", known.count > 0);
    gs_json_uint(out, "lacks", count_lacking(core, &known));
    gs_json_name(out, "vector");
    gs_registry_write_vector(core, &known, out);
    gs_json_end_object(out);
    gs_vector_close(&known);
}

void gs_status_write_log(const struct gs_core *core, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_uint(out, "gone", core->base.position);
    gs_json_array(out, "acknowledged");
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        if (gs_stable_counts(core, &core->config.trust->entries[i])) {
            write_region(core, &core->config.trust->entries[i], out);
        }
    }
    gs_json_end_array(out);
    gs_json_end_object(out);
}
