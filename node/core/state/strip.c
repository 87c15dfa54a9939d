#include "node/core/state/strip.h"

#include "gossip/peek.h"
#include "gossip/sealed.h"
#include "node/core/replica.h"
#include "node/core/show/erased_subjects.h"
#include "node/core/state/private.h"

struct finding {
    const struct gs_core *core;
    bool (*is_erased)(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
    struct gs_removal last; /* signed again only for another aggregate */
};

static const struct gs_removal *find(void *context, const struct gs_event_change *change) {
    struct finding *finding = context;
    const struct gs_core *core = finding->core;
    if (!finding->is_erased(core, change->aggregate_type, change->aggregate_id)) {
        return NULL;
    }
    if (gs_slice_compare(finding->last.id, change->aggregate_id) != 0 ||
        gs_slice_compare(finding->last.type, change->aggregate_type) != 0) {
        finding->last =
            gs_removal_sign(&core->config.keys, &core->config.cluster, change->aggregate_type, change->aggregate_id);
    }
    return &finding->last;
}

void gs_strip_with_subjects(const struct gs_core *core, struct gs_slice record, struct gs_buffer *out,
                            bool *ret_changed) {
    struct finding finding = {.core = core, .is_erased = gs_erasure_has};
    struct gs_arena arena = {0};
    struct gs_record parsed;
    struct gs_batch_head head;
    struct gs_event *events = NULL;
    bool is_erased[GS_BATCH_EVENTS_MAX] = {false};
    *ret_changed = false;
    int error = gs_record_parse(record, &parsed);
    if (error == 0 && parsed.detached.length <= 1) {
        return; /* an empty list */
    }
    error = error != 0 ? error : gs_batch_read_head(parsed.batch.bytes, parsed.batch.length, &head);
    error = error != 0 ? error : gs_batch_decode(&head, &arena, &events);
    error = error != 0 ? error : gs_record_peek_detached(&parsed, events, head.count);
    for (uint32_t i = 0; error == 0 && i < head.count; i++) {
        is_erased[i] = events[i].detached.length > 0 && gs_core_hides_data(core, &events[i]);
    }
    gs_arena_close(&arena);
    const struct gs_strip strip = {.find = find, .context = &finding, .events = is_erased};
    if (error == 0) {
        (void)gs_record_strip(record, &strip, out, ret_changed);
    }
}

static bool has_erased_foreign(const struct gs_core *core, const struct gs_event *events, uint32_t count) {
    for (uint32_t i = 0; core->erasures->foreign.by_name.count > 0 && i < count; i++) {
        for (uint32_t j = 0; j < events[i].change_count; j++) {
            if (gs_foreign_erasure_has(core, events[i].changes[j].aggregate_type, events[i].changes[j].aggregate_id)) {
                return true;
            }
        }
    }
    return false;
}

int gs_strip_foreign(const struct gs_core *core, const struct gs_event *events, uint32_t count, struct gs_arena *arena,
                     struct gs_slice *record) {
    if (!has_erased_foreign(core, events, count)) {
        return 0;
    }
    struct finding finding = {.core = core, .is_erased = gs_foreign_erasure_has};
    struct gs_buffer out = {0};
    bool changed = false;
    int error = gs_record_strip(*record, &(struct gs_strip){.find = find, .context = &finding}, &out, &changed);
    if (error == 0 && changed) {
        const void *copy = gs_arena_copy(arena, out.bytes, out.length);
        *record = gs_slice_make(copy, out.length);
    }
    gs_buffer_close(&out);
    return error;
}
