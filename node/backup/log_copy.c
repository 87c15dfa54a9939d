#include "node/backup/log_copy.h"

#include <inttypes.h>

enum { COMMIT_BYTES = 1024 * 1024 };

/* Copies the records after `*position` that fit into one commit, and advances it. */
static int copy_some(struct gs_history_reader *from, struct gs_store *to, uint64_t *position, uint64_t last,
                     struct gs_buffer *records, struct gs_problem *problem) {
    uint32_t count = 0;
    for (records->length = 0; *position < last && records->length < COMMIT_BYTES; count++) {
        int error = from->methods->record(from, ++*position, records);
        if (error == GS_ENOTFOUND || error == GS_ECORRUPT) {
            return gs_problem_set(problem, GS_ECORRUPT, NULL, "record %" PRIu64 " of the log is damaged or missing",
                                  *position);
        }
        if (error != 0) {
            return gs_problem_set(problem, error, NULL, "cannot read record %" PRIu64 ": %s", *position,
                                  gs_error_message(error));
        }
    }
    const int error = to->methods->append(to, gs_slice_make(records->bytes, records->length), count);
    return error == 0 ? 0
                      : gs_problem_set(problem, error, NULL, "cannot store the records up to %" PRIu64 ": %s",
                                       *position, to->trouble[0] != '\0' ? to->trouble : gs_error_message(error));
}

int gs_log_copy(struct gs_history_reader *from, struct gs_store *to, const struct gs_copy_progress *progress,
                uint64_t *ret_last, struct gs_problem *problem) {
    const uint64_t base = to->log_base.position;
    struct gs_buffer records = {0};
    uint64_t last = 0;
    uint64_t indexed = 0;
    int error = from->methods->begin(from);
    error = error != 0 ? error : from->methods->extent(from, &last, &indexed);
    if (error != 0) {
        gs_problem_set(problem, error, NULL, "cannot read the log: %s", gs_error_message(error));
    }
    for (uint64_t position = base; error == 0; error = copy_some(from, to, &position, last, &records, problem)) {
        progress->report(progress->context, "replaying", "records", position - base, last - base);
        if (position >= last) {
            *ret_last = last;
            break;
        }
    }
    from->methods->end(from);
    gs_buffer_close(&records);
    return error;
}
