#include "node/runtime/idempotency/request_copies.h"

#include "node/runtime/health/notify.h"

static int describe(int error, struct gs_problem *problem) {
    return error == 0 || error == GS_ESTORE
               ? error
               : gs_problem_set(problem, error, NULL, "cannot copy the files of old idempotency keys: %s",
                                gs_error_message(error));
}

int gs_request_copies_download(struct gs_old_requests *requests, struct gs_shared *shared,
                               const struct gs_run_name *name, struct gs_problem *problem) {
    struct gs_buffer file = {0};
    char text[GS_RUN_NAME_SIZE];
    gs_run_name_write(name, text);
    int error = shared->methods->read_file(shared, text, &file, problem);
    error = error == 0 && file.length == 0 ? GS_ECORRUPT : error;
    error = error != 0 ? error : gs_old_requests_restore(requests, name, gs_slice_make(file.bytes, file.length));
    gs_buffer_close(&file);
    return error;
}

/* Marks the files that are not among `names`, because the database may have gone back. */
static void mark_absent(struct gs_old_requests *requests, const struct gs_buffer *names) {
    for (struct gs_run_name name = {0}; gs_old_requests_next(requests, 0, &name);) {
        char text[GS_RUN_NAME_SIZE];
        gs_run_name_write(&name, text);
        if (!gs_shared_lists(names, text)) {
            (void)gs_old_requests_set_copied(requests, &name, false);
        }
    }
}

int gs_request_copies_fetch(struct gs_old_requests *requests, struct gs_shared *shared, uint32_t files_max,
                            bool *ret_more, struct gs_problem *problem) {
    struct gs_shared_state state = {0};
    struct gs_buffer listing = {0};
    int error = shared->methods->read_state(shared, &state, problem);
    error = error != 0 || !state.has_files ? error : shared->methods->list_files(shared, &listing, problem);
    if (error == 0) {
        gs_old_requests_expire(requests, state.expired_ms);
        mark_absent(requests, &listing);
    }
    uint32_t lacking = 0;
    for (size_t end = listing.length; error == 0 && end > 0; end -= GS_SHARED_NAME_SIZE) {
        struct gs_run_name name;
        if (!gs_run_name_read((const char *)listing.bytes + end - GS_SHARED_NAME_SIZE, &name) ||
            name.newest_ms < gs_old_requests_expired_ms(requests) ||
            gs_old_requests_set_copied(requests, &name, true) || ++lacking > files_max) {
            continue;
        }
        gs_notify("WATCHDOG=1");
        error = gs_request_copies_download(requests, shared, &name, problem);
        /* A file that has expired meanwhile, or that is damaged, must not prevent a takeover. */
        if (error == GS_ENOTFOUND || error == GS_ECORRUPT) {
            gs_old_requests_expect(requests, &name, false);
            error = 0;
        }
        (void)gs_old_requests_set_copied(requests, &name, true);
    }
    gs_buffer_close(&listing);
    if (error == 0) {
        *ret_more = lacking > files_max;
    }
    return describe(error, problem);
}

int gs_request_copies_push(struct gs_old_requests *requests, struct gs_shared *shared, struct gs_problem *problem) {
    int error = 0;
    for (struct gs_run_name name = {0}; error == 0 && gs_old_requests_next(requests, GS_RUN_UNCOPIED, &name);) {
        struct gs_request_run run;
        char text[GS_RUN_NAME_SIZE];
        gs_run_name_write(&name, text);
        gs_notify("WATCHDOG=1"); /* the first start after an upgrade uploads all files while the loop waits */
        if (gs_old_requests_verify(requests, &name, &run)) {
            error =
                shared->methods->put_file(shared, text, name.newest_ms, gs_slice_make(run.bytes, run.size), problem);
            gs_request_run_close(&run);
            (void)gs_old_requests_set_copied(requests, &name, error == 0);
        }
    }
    const uint64_t expired_ms = gs_old_requests_expired_ms(requests);
    return describe(error != 0 || expired_ms == 0 ? error : shared->methods->expire_files(shared, expired_ms, problem),
                    problem);
}
