#include "node/history/rewind.h"

#include "node/base/assertion.h"
#include "node/history/locate.h"
#include "node/history/past.h"
#include "node/model/manifest.h"
#include "node/model/rewind_point.h"

#include <globalstate/expiry.h>

#include <stdlib.h>

enum { CHECKPOINT_STAYS = 1 /* ends the visit */ };

struct planning {
    struct gs_past past;
    uint64_t after, base;
    struct gs_manifest_check newest; /* its `expected_sum` follows the changes of the states */
    bool has_point, is_attested;
    struct gs_keep *keep;
    uint32_t capacity;
};

static int on_checkpoint(void *context, uint64_t low, uint64_t position, struct gs_slice core) {
    struct planning *planning = context;
    (void)low;
    (void)gs_manifest_check_begin(&planning->newest, core);
    return position <= planning->after ? CHECKPOINT_STAYS : 0;
}

static int on_entries(void *context, enum gs_keep_journal journal, uint64_t first, uint64_t last,
                      struct gs_slice bytes) {
    struct planning *planning = context;
    struct gs_keep *keep = planning->keep;
    struct gs_rewind_point point;
    struct gs_manifest_check check;
    (void)first;
    (void)last;
    if (journal != GS_KEEP_REWIND_POINT || !gs_rewind_point_read(bytes, &point)) {
        return 0;
    }
    (void)gs_manifest_check_begin(&check, point.core);
    planning->has_point = point.position <= planning->after && point.low >= planning->base &&
                          (point.is_attested || planning->base == 0) &&
                          gs_shard_equal(check.scope, planning->newest.scope);
    planning->is_attested = point.is_attested;
    keep->low = point.low;
    keep->position = point.position;
    for (int i = 0; i < GS_KEEP_JOURNALS; i++) { /* the entries that have been dropped since then no longer count */
        const uint64_t oldest = planning->newest.journals[i].next;
        keep->journals[i] = (struct gs_keep_entries){.first = point.last[i] + 1,
                                                     .last = point.last[i],
                                                     .oldest = oldest <= point.last[i] ? oldest : point.last[i] + 1};
    }
    gs_buffer_append(&keep->core, point.core.bytes, point.core.length);
    return 0;
}

/* Finds the versions that the aggregate had at the point's `low` and `position`, from that of its newest state. */
static int find_versions(const struct planning *planning, const struct gs_keep_state *newest, uint64_t *ret_at_low,
                         uint64_t *ret_at_point) {
    const struct gs_history_range range = {.first = 1, .last = newest->version, .descending = true};
    const struct gs_history_entry *entry = NULL;
    struct gs_versions versions;
    int error = 0;
    *ret_at_low = *ret_at_point = newest->version;
    gs_versions_begin(&versions, planning->past.reader, newest->type, newest->id, range, GS_VERSIONS_PAGE_MAX / 8);
    while ((entry = gs_versions_next(&versions, &error)) != NULL && entry->position > planning->keep->low) {
        *ret_at_low = entry->version - 1;
        *ret_at_point = entry->position > planning->keep->position ? entry->version - 1 : *ret_at_point;
    }
    return error;
}

/* Reads the aggregate's newest state up to a version and a position. `kept->version` is 0 if there is none. */
static int read_state(const struct planning *planning, const struct gs_keep_state *name, uint64_t version,
                      uint64_t position, struct gs_kept_state *kept) {
    struct gs_history_reader *reader = planning->past.reader;
    int error = reader->methods->state(reader, name->type, name->id, version, kept);
    while (error == 0 && kept->position > position) {
        error = kept->version > 0 ? reader->methods->state(reader, name->type, name->id, kept->version - 1, kept)
                                  : GS_ENOTFOUND;
    }
    if (error == GS_ENOTFOUND) {
        kept->version = kept->position = 0;
    }
    return error == GS_ENOTFOUND ? 0 : error;
}

/* An erasure deletes the earlier states before it changes the log. Without one, the log must still have the values. */
static int check_not_removed(const struct planning *planning, const struct gs_keep_state *newest, uint64_t version) {
    const struct gs_past_point point = {.kind = GS_POINT_VERSION, .version = version};
    struct gs_past_state past = {0};
    int error = gs_past_rebuild(&planning->past, newest->type, newest->id, &point, &past, &(struct gs_problem){0});
    error = error == 0 && gs_aggregate_is_erased(past.aggregate) ? GS_EUNSUPPORTED : error;
    gs_past_state_close(&past);
    return error;
}

static int add_rebuilt(struct planning *planning, const struct gs_keep_state *newest, uint64_t version) {
    GS_ASSERT(planning->has_point && planning->keep->position <= planning->after);
    const struct gs_past_point point = {.kind = GS_POINT_VERSION, .version = version};
    struct gs_keep *keep = planning->keep;
    struct gs_past_state past = {0};
    struct gs_problem problem = {0};
    const void *type = gs_arena_copy(&keep->arena, newest->type.bytes, newest->type.length);
    const void *id = gs_arena_copy(&keep->arena, newest->id.bytes, newest->id.length);
    gs_arena_grow(&keep->arena, &keep->states, keep->count, &planning->capacity, 16, sizeof *keep->states);
    int error = gs_past_rebuild(&planning->past, newest->type, newest->id, &point, &past, &problem);
    struct gs_keep_state *state = &keep->states[keep->count++];
    *state = (struct gs_keep_state){.type = gs_slice_make(type, newest->type.length),
                                    .id = gs_slice_make(id, newest->id.length),
                                    .version = version,
                                    .position = keep->position,
                                    .updated = past.updated};
    if (version == newest->version) {
        state->marks = newest->marks;
        state->marks.indexed = (struct gs_slice){0};
    } else if (error == 0 && gs_aggregate_has_only_rights(past.aggregate)) {
        error = GS_EUNSUPPORTED; /* only its marks told whether it had expired */
    }
    if (error == 0) {
        gs_aggregate_encode(past.aggregate, GS_ENCODE_FULL, &state->state);
    }
    gs_past_state_close(&past);
    return error;
}

static int on_state(void *context, const struct gs_keep_state *newest) {
    struct planning *planning = context;
    const uint64_t position = planning->keep->position;
    struct gs_kept_state kept = {0};
    uint64_t at_low = 0;
    uint64_t at_point = 0;
    if (!planning->has_point || newest->position <= position) {
        return planning->has_point ? 0 : GS_EUNSUPPORTED;
    }
    int error = find_versions(planning, newest, &at_low, &at_point);
    error = error != 0 ? error : read_state(planning, newest, at_point, position, &kept);
    if (error == 0 && planning->is_attested && kept.version == 0 && at_point > 0 && at_point < newest->version) {
        error = check_not_removed(planning, newest, at_point);
    }
    if (error == 0 && kept.version < at_low) {
        error = add_rebuilt(planning, newest, at_point);
        kept.version = at_point;
        kept.position = position;
    }
    planning->newest.expected_sum -= gs_manifest_term(newest->type, newest->id, newest->version, newest->position);
    planning->newest.expected_sum +=
        kept.position > 0 ? gs_manifest_term(newest->type, newest->id, kept.version, kept.position) : 0;
    gs_buffer_close(&kept.state);
    return error;
}

static bool wants_no_bytes(void *context, struct gs_slice type, struct gs_slice id) {
    (void)context;
    (void)type;
    (void)id;
    return false;
}

int gs_rewind_plan_checkpoint(struct gs_history_reader *reader, gs_visit_kept_fn visit, void *context, uint64_t after,
                              struct gs_keep **ret_checkpoint) {
    struct planning planning = {.past = {.reader = reader}, .after = after, .keep = calloc(1, sizeof *planning.keep)};
    const struct gs_kept_visitor visitor = {.context = &planning,
                                            .checkpoint = on_checkpoint,
                                            .entries = on_entries,
                                            .state = on_state,
                                            .wants_bytes = wants_no_bytes,
                                            .wants_rewind_point = true};
    struct gs_base base = {0};
    int error = reader->methods->base(reader, &base);
    planning.base = base.position;
    gs_base_close(&base);
    error = error != 0 ? error : visit(context, &visitor);
    error = error == 0 && !planning.has_point ? GS_EUNSUPPORTED : error;
    if (error == 0 && planning.newest.has_manifest) {
        gs_manifest_prepend(planning.keep, planning.newest.expected_sum);
    }
    if (error != 0) {
        gs_keep_free(planning.keep);
    }
    if (error == 0 || error == CHECKPOINT_STAYS) {
        *ret_checkpoint = error == 0 ? planning.keep : NULL;
        return 0;
    }
    return error == GS_ESTORE || error == GS_EIO ? error : GS_EUNSUPPORTED;
}
