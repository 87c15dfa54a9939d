#include "node/backup/point_in_time.h"

#include "node/store/split.h"

#include <globalstate/error.h>

struct walk {
    uint64_t at_ms;
    struct gs_vector kept; /* the last event that stays, of each origin */
    uint64_t after;        /* all records up to here stay */
    uint64_t dropped;
    struct gs_buffer records; /* The retained records that follow a discarded one. */
    uint32_t count;
    uint64_t base; /* the position after which the log is complete */
    uint64_t last_ms;
    gs_scanned_record_fn visit;
    void *context;
};

bool gs_point_in_time_continues(const struct gs_vector *heads, const struct gs_batch_head *head) {
    bool continues = gs_vector_seq(heads, &head->origin) + 1 == head->first_seq;
    for (uint32_t i = 0; continues && i < head->dep_count; i++) {
        struct gs_head dep;
        gs_batch_dep(head, i, &dep);
        continues = gs_vector_seq(heads, &dep.origin) >= dep.seq;
    }
    return continues;
}

static bool is_retained(const struct walk *walk, const struct gs_batch_head *head) {
    return gs_hlc_ms(head->clock_last) <= walk->at_ms &&
           (walk->dropped == 0 || gs_point_in_time_continues(&walk->kept, head));
}

static int visit_record(void *context, uint64_t position, struct gs_slice bytes) {
    struct walk *walk = context;
    struct gs_batch_head head;
    if (gs_record_parse_head(bytes, NULL, &head) != 0) {
        return GS_ECORRUPT;
    }
    const struct gs_head end = {.origin = head.origin, .seq = gs_batch_last_seq(&head), .hash = head.hash};
    const bool stays = position <= walk->base || is_retained(walk, &head);
    walk->last_ms = gs_hlc_ms(head.clock_last) > walk->last_ms ? gs_hlc_ms(head.clock_last) : walk->last_ms;
    walk->dropped += stays ? 0 : 1;
    const int error = walk->visit != NULL ? walk->visit(walk->context, bytes, &end) : 0;
    if (error != 0 || !stays || position <= walk->base) {
        return error;
    }
    if (walk->dropped == 0) {
        walk->after = position;
    } else if (walk->base == 0) {
        gs_buffer_append(&walk->records, bytes.bytes, bytes.length);
        walk->count++;
    }
    return gs_vector_set(&walk->kept, &end);
}

static int walk_log(struct gs_store *store, struct walk *walk) {
    walk->after = walk->base = store->log_base.position;
    walk->last_ms = gs_hlc_ms(store->log_base.clock);
    gs_vector_copy(&walk->kept, &store->log_base.heads);
    return store->methods->replay(store, visit_record, walk);
}

int gs_point_in_time_scan(struct gs_store *store, gs_scanned_record_fn visit, void *context,
                          struct gs_log_extent *extent) {
    struct walk walk = {.at_ms = UINT64_MAX, .visit = visit, .context = context};
    const int error = walk_log(store, &walk);
    *extent = (struct gs_log_extent){.heads = walk.kept, .last_ms = walk.last_ms};
    gs_buffer_close(&walk.records);
    return error;
}

/* All successors need the same records of their predecessor, and sealed files would replace the new timeline. */
static int check_split(struct gs_store *store, const struct walk *walk, struct gs_problem *problem) {
    struct gs_split_state split = {0};
    const int error = gs_split_read(store, &split);
    if (error == 0 && (split.stage == GS_SPLIT_SEALED || split.stage == GS_SPLIT_BECOMING)) {
        return gs_problem_set(problem, GS_EINVAL, NULL,
                              "--at does not apply to a store that is sealed for a split. Restore it without --at, "
                              "finish or cancel the split, and use a backup of the result");
    }
    if (error == 0 && walk->dropped > 0 && walk->after < split.position) {
        return gs_problem_set(problem, GS_EINVAL, NULL,
                              "--at is before the split %s that created this shard. Use a later time, or restore all "
                              "regions from backups of the cluster before the split",
                              split.lineage.name);
    }
    return error;
}

int gs_point_in_time_restore(struct gs_store *store, uint64_t at_ms, uint64_t *ret_dropped,
                             struct gs_problem *problem) {
    struct walk walk = {.at_ms = at_ms};
    int error = walk_log(store, &walk);
    error = error != 0 ? error : check_split(store, &walk, problem);
    if (error == 0 && walk.base > 0 && walk.last_ms > at_ms) {
        error = GS_EGONE;
    } else if (error == 0 && walk.dropped > 0) {
        error =
            store->methods->cut(store, walk.after, gs_slice_make(walk.records.bytes, walk.records.length), walk.count);
    }
    if (error != 0 && error != GS_EGONE && problem->detail[0] == '\0') {
        gs_problem_set(problem, error, NULL, "the log cannot be truncated: %s",
                       store->trouble[0] != '\0' ? store->trouble : gs_error_message(error));
    }
    *ret_dropped = walk.dropped;
    gs_vector_close(&walk.kept);
    gs_buffer_close(&walk.records);
    return error;
}
