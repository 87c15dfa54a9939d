#include "node/runtime/idempotency/request_copies.h"

#include "node/runtime/health/notify.h"

#include <stdlib.h>
#include <string.h>

/* The names of the files in the database, sorted. */
struct listing {
    struct gs_buffer names; /* GS_RUN_NAME_SIZE bytes each */
    size_t count;
    struct gs_shared_state state;
};

static int add_name(void *context, struct gs_slice bytes) {
    struct listing *listing = context;
    char name[GS_RUN_NAME_SIZE] = "";
    if (bytes.length < sizeof name) {
        memcpy(name, bytes.bytes, bytes.length);
        gs_buffer_append(&listing->names, name, sizeof name);
        listing->count++;
    }
    return listing->names.failed;
}

static int compare_names(const void *a, const void *b) {
    return strcmp(a, b);
}

static int list(struct gs_shared *shared, struct listing *listing, struct gs_problem *problem) {
    int error = shared->methods->read_state(shared, &listing->state, problem);
    if (error == 0 && listing->state.has_files) {
        error = shared->methods->list_files(shared, add_name, listing, problem);
    }
    if (error == 0 && listing->count > 0) {
        qsort(listing->names.bytes, listing->count, GS_RUN_NAME_SIZE, compare_names);
    }
    return error;
}

struct transfer {
    struct gs_shared *shared;
    const struct listing *listing;
    struct gs_problem *problem;
};

static int download(void *context, const char *name, gs_old_requests_sink write, void *file) {
    const struct transfer *transfer = context;
    return transfer->shared->methods->read_file(transfer->shared, name, write, file, transfer->problem);
}

static int describe(int error, struct gs_problem *problem) {
    return error == 0 || error == GS_ESTORE
               ? error
               : gs_problem_set(problem, error, NULL, "cannot copy the files of old idempotency keys: %s",
                                gs_error_message(error));
}

int gs_request_copies_fetch(struct gs_old_requests *requests, struct gs_shared *shared, uint32_t files_max,
                            bool *ret_more, struct gs_problem *problem) {
    struct listing listing = {0};
    struct transfer transfer = {.shared = shared, .problem = problem};
    uint32_t fetched = 0;
    bool more = false;
    int error = list(shared, &listing, problem);
    if (error == 0) {
        gs_old_requests_expire(requests, listing.state.expired_ms);
    }
    for (size_t i = 0; error == 0 && !more && i < listing.count; i++) {
        const char *name = (const char *)listing.names.bytes + i * GS_RUN_NAME_SIZE;
        if (gs_old_requests_has(requests, name)) {
            continue;
        }
        more = fetched == files_max;
        error = more ? 0 : gs_old_requests_import(requests, name, download, &transfer);
        fetched += error == 0 ? 1 : 0;
        /* A file that has expired meanwhile, or that is damaged, must not prevent a takeover. */
        error = error == GS_ENOTFOUND || error == GS_ECORRUPT ? 0 : error;
    }
    gs_buffer_close(&listing.names);
    if (error == 0) {
        *ret_more = more;
    }
    return describe(error, problem);
}

static int upload(void *context, const char *folder, const struct gs_run_name *file) {
    const struct transfer *transfer = context;
    const struct listing *listing = transfer->listing;
    struct gs_request_run run;
    char name[GS_RUN_NAME_SIZE];
    gs_run_name_write(file, name);
    if (file->newest_ms < listing->state.expired_ms ||
        (listing->count > 0 &&
         bsearch(name, listing->names.bytes, listing->count, GS_RUN_NAME_SIZE, compare_names) != NULL)) {
        return 0;
    }
    gs_notify("WATCHDOG=1"); /* the first start after an upgrade uploads all files while the loop waits */
    int error = gs_request_run_open(folder, file, &run);
    if (error != 0) {
        return error == GS_ENOTFOUND ? 0 : error;
    }
    error = transfer->shared->methods->put_file(transfer->shared, name, file->newest_ms,
                                                gs_slice_make(run.bytes, run.size), transfer->problem);
    gs_request_run_close(&run);
    return error;
}

int gs_request_copies_push(struct gs_old_requests *requests, struct gs_shared *shared, struct gs_problem *problem) {
    struct listing listing = {0};
    struct transfer transfer = {.shared = shared, .listing = &listing, .problem = problem};
    uint64_t expired_ms = 0;
    int error = list(shared, &listing, problem);
    error = error != 0 ? error : gs_old_requests_visit(requests, upload, &transfer, &expired_ms);
    if (error == 0 && expired_ms > listing.state.expired_ms) {
        error = shared->methods->expire_files(shared, expired_ms, problem);
    }
    gs_buffer_close(&listing.names);
    return describe(error, problem);
}
