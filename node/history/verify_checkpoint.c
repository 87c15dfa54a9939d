#include "node/history/verify_checkpoint.h"

#include "node/model/manifest.h"
#include "node/store/store.h"

struct checkpoint {
    uint64_t low, position;
    struct gs_manifest_check manifest;
    struct gs_problem damage;
};

static int on_checkpoint(void *context, uint64_t low, uint64_t position, struct gs_slice core) {
    struct checkpoint *checkpoint = context;
    checkpoint->low = low;
    checkpoint->position = position;
    (void)gs_manifest_check_begin(&checkpoint->manifest, core);
    return 0;
}

static int on_entries(void *context, enum gs_keep_journal journal, uint64_t first, uint64_t last,
                      struct gs_slice entries) {
    (void)entries;
    gs_manifest_check_entries(&((struct checkpoint *)context)->manifest, journal, first, last);
    return 0;
}

static int on_state(void *context, const struct gs_keep_state *state) {
    gs_manifest_check_state(&((struct checkpoint *)context)->manifest, state);
    return 0;
}

/* gs_verify_run reads the states of the aggregates in the log. If the log is truncated, the store checks all states. */
static bool wants_no_bytes(void *context, struct gs_slice type, struct gs_slice id) {
    (void)context;
    (void)type;
    (void)id;
    return false;
}

/* Returns the errors that say nothing about the checkpoint. */
static int check_kept(struct gs_history_reader *reader, const struct gs_log_span *span, struct checkpoint *checkpoint) {
    const struct gs_kept_visitor visitor = {.context = checkpoint,
                                            .checkpoint = on_checkpoint,
                                            .entries = on_entries,
                                            .state = on_state,
                                            .wants_bytes = wants_no_bytes};
    struct gs_problem *problem = &checkpoint->damage;
    const bool is_truncated = span->base > 0;
    int error = reader->methods->visit_kept(reader, span, &visitor, problem);
    if (error == GS_ESTORE || error == GS_EIO) {
        return error;
    }
    const char *mismatch = error == 0 ? gs_manifest_check_end(&checkpoint->manifest) : NULL;
    if (mismatch != NULL) {
        gs_problem_set(problem, GS_ECORRUPT, NULL, "%s", mismatch);
    } else if (error != 0 && (error != GS_ENOTFOUND || is_truncated) && problem->detail[0] == '\0') {
        gs_problem_set(problem, error, NULL, "cannot read %s: %s",
                       is_truncated ? "the state at the base of the log" : "the checkpoint", gs_error_message(error));
    }
    return 0;
}

int gs_verify_checkpoint(struct gs_verify *verify, struct gs_verify_report *report) {
    struct gs_history_reader *reader = verify->reader;
    struct checkpoint checkpoint = {0};
    struct gs_base base = {0};
    uint64_t last = 0, indexed = 0;
    int error = reader->methods->begin(reader);
    error = error != 0 ? error : reader->methods->extent(reader, &last, &indexed);
    error = error == GS_ECORRUPT && reader->index_is_damaged && last > 0 ? 0 : error; /* gs_verify_run reports that */
    error = error != 0 ? error : reader->methods->base(reader, &base);
    if (error == 0 && reader->methods->visit_kept != NULL) {
        error = check_kept(reader, &(struct gs_log_span){.base = base.position, .last = last}, &checkpoint);
    }
    reader->methods->end(reader);
    gs_base_close(&base);
    if (error != 0) {
        return error;
    }
    if (checkpoint.damage.detail[0] != '\0') {
        report->findings++;
        gs_buffer_printf(&report->named, "%s\n", checkpoint.damage.detail);
    }
    verify->checkpoint_low = checkpoint.low;
    /* While some state lacks events, another checkpoint can follow at the same position. */
    verify->settled = checkpoint.low < checkpoint.position ? checkpoint.position - 1 : checkpoint.position;
    verify->scope = checkpoint.manifest.scope;
    return 0;
}
