#include "node/runtime/recovery/shared_files.h"

#include "node/base/system/log.h"
#include "node/core/recover.h"
#include "node/runtime/health/notify.h"
#include "node/runtime/idempotency/request_copies.h"

#include <string.h>

static int fetch_requests(const struct gs_shared_files *files, struct gs_problem *problem) {
    int error = 0;
    for (bool more = true; error == 0 && more;) {
        error = gs_request_copies_fetch(files->requests, files->shared, 1, &more, problem);
        gs_notify("WATCHDOG=1");
    }
    return error;
}

/* A process with an empty directory may become active before the one that ran the region without GS_STANDBY. The tables
 * then stay incomplete, and that process adds its notes when it takes over. */
static int move_notes_in(const struct gs_shared_files *files, bool log_is_empty, struct gs_problem *problem) {
    struct gs_shared *shared = files->shared;
    uint32_t count = 0;
    int error = gs_shared_add_notes(shared, files->notes_directory, &count, problem);
    error = error != 0 ? error : shared->methods->begin(shared, count > 0 || log_is_empty, problem);
    if (error == 0 && count > 0) {
        gs_log(GS_LOG_INFO, "metadata_moved", "%u metadata files were moved from %s into the database", count,
               files->notes_directory);
    } else if (error == 0 && !log_is_empty) {
        gs_log(GS_LOG_WARNING, "metadata_missing",
               "this region ran without GS_STANDBY in another data directory; its timeline, fork records and old "
               "idempotency keys are unavailable until a process with that directory becomes active");
    }
    return error;
}

int gs_shared_files_enter(const struct gs_shared_files *files, bool log_is_empty, struct gs_problem *problem) {
    const struct gs_note_place directory = {.directory = files->notes_directory};
    struct gs_shared_state state;
    int error = files->shared->methods->read_state(files->shared, &state, problem);
    if (error == 0 && !state.is_complete) {
        error = move_notes_in(files, log_is_empty, problem);
    }
    error = error != 0 ? error : gs_note_place_clear(&directory, problem);
    return error != 0 ? error : fetch_requests(files, problem);
}

struct copy {
    const char *directory;
    bool may_continue;
    struct gs_problem *problem;
};

static int copy_note(void *context, const char *name, struct gs_slice bytes) {
    const struct copy *copy = context;
    int error = !copy->may_continue && strcmp(name, GS_NOTE_SELF) == 0 ? gs_notes_remove(copy->directory, name)
                                                                       : gs_notes_put(copy->directory, name, bytes);
    return error == 0 ? 0
                      : gs_problem_set(copy->problem, error, NULL, "cannot write the metadata file %s in %s", name,
                                       copy->directory);
}

static int skip_note(void *context, const char *name, struct gs_slice bytes) {
    (void)context;
    (void)name;
    (void)bytes;
    return 0;
}

int gs_shared_files_leave(const struct gs_shared_files *files, bool may_continue, struct gs_problem *problem) {
    const struct gs_note_place directory = {.directory = files->notes_directory};
    struct gs_shared *shared = files->shared;
    struct copy copy = {.directory = files->notes_directory, .may_continue = may_continue, .problem = problem};
    struct gs_shared_state state;
    int error = shared->methods->read_state(shared, &state, problem);
    if (error == 0) { /* either call creates the directory */
        error = state.is_complete ? gs_note_place_clear(&directory, problem)
                                  : gs_note_place_visit(&directory, skip_note, NULL, problem);
    }
    error = error != 0 ? error : shared->methods->visit_notes(shared, copy_note, &copy, problem);
    error = error != 0 ? error : fetch_requests(files, problem);
    error = error != 0 ? error : shared->methods->end(shared, problem);
    if (error == 0) {
        gs_log(GS_LOG_INFO, "metadata_moved", "GS_STANDBY is off, so the metadata was moved from the database into %s",
               files->notes_directory);
    }
    return error;
}
