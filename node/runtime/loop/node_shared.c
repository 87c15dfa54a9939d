/* What a process must find in the database to continue another process's work: the notes, the old idempotency keys and
 * the witness (node/model/store_witness.h). */
#include "node/runtime/idempotency/request_copies.h"
#include "node/runtime/loop/node_impl.h"
#include "node/runtime/recovery/shared_files.h"

int gs_node_open_shared(struct gs_node *node, struct gs_old_requests *requests) {
    node->shared.notes.directory = node->config.notes_directory;
    if (node->config.lease == NULL) {
        return 0;
    }
    node->shared.prefetch = gs_request_prefetch_new(&node->jobs, requests, node->config.database_url);
    if (node->shared.prefetch == NULL) {
        return GS_ENOMEM;
    }
    /* Two connections, so that a note never waits for the upload of a file. */
    int error = gs_shared_open(node->config.database_url, GS_SHARED_WRITER, &node->shared.notes.shared);
    return error != 0 ? error : gs_shared_open(node->config.database_url, GS_SHARED_WRITER, &node->shared.files);
}

void gs_node_close_shared(struct gs_node *node) {
    gs_shared_close(node->shared.notes.shared);
    gs_shared_close(node->shared.files);
}

static int read_witness(struct gs_store *store, bool *ret_is_shared, struct gs_store_witness *ret_witness,
                        struct gs_problem *problem) {
    int error = store->methods->read_witness(store, ret_is_shared, ret_witness);
    return error == 0 ? 0
                      : gs_problem_set(problem, error, "DATABASE_URL", "cannot read the witness: %s", store->trouble);
}

static int leave(const struct gs_node *node, struct gs_shared_files *files, const struct gs_store_witness *witness,
                 struct gs_problem *problem) {
    if (gs_shared_open(node->config.database_url, GS_SHARED_WRITER, &files->shared) != 0) {
        return gs_problem_set(problem, GS_ENOMEM, NULL, "%s", gs_error_message(GS_ENOMEM));
    }
    bool may_continue = witness->state == GS_STORE_WITNESS_NONE || witness->state == GS_STORE_WITNESS_VALID;
    int error = gs_shared_files_leave(files, may_continue, problem);
    gs_shared_close(files->shared);
    return error;
}

int gs_node_settle_shared(struct gs_node *node, struct gs_store *store, struct gs_store_witness *ret_witness,
                          struct gs_problem *problem) {
    struct gs_shared_files files = {.shared = node->shared.notes.shared,
                                    .notes_directory = node->config.notes_directory,
                                    .requests = gs_gateway_old_requests(node->gateway)};
    bool is_shared = false;
    *ret_witness = (struct gs_store_witness){.state = GS_STORE_WITNESS_NONE};
    if (store->methods->read_witness == NULL) {
        return 0;
    }
    gs_request_prefetch_stop(node->shared.prefetch);
    node->shared.prefetch = NULL;
    int error = files.shared != NULL ? gs_shared_files_enter(&files, store->stored == 0, problem) : 0;
    error = error != 0 ? error : read_witness(store, &is_shared, ret_witness, problem);
    if (error == 0 && is_shared && files.shared == NULL) {
        error = leave(node, &files, ret_witness, problem);
    }
    if (error == 0) {
        node->shared.store = store;
        node->shared.is_witness_set = false;
    }
    return error;
}

void gs_node_read_evidence(const struct gs_node *node, const struct gs_store_witness *witness,
                           struct gs_core_config *config) {
    const struct gs_numbered *numbered = NULL;
    config->witness = *witness;
    if (node->shared.has_numbered) { /* this process has been active since then, and its own record is exact */
        numbered = &node->shared.numbered;
        config->witness.state = GS_STORE_WITNESS_VOID;
    } else if (witness->state == GS_STORE_WITNESS_NONE) {
        numbered = gs_last_run_read(node->last_run);
    }
    config->has_numbered = numbered != NULL;
    config->numbered = numbered != NULL ? *numbered : (struct gs_numbered){0};
}

static void set_witness(struct gs_node *node, const struct gs_numbered *numbered) {
    const gs_origin origin = gs_core_origin(node->core);
    if (!node->shared.is_witness_set || !gs_origin_equal(&origin, &node->shared.witnessed)) {
        /* Other machines may continue the origin from now on, which would make the record on tmpfs outdated. */
        gs_last_run_erase(node->last_run);
        node->shared.store->methods->set_witness(node->shared.store, &origin);
        node->shared.witnessed = origin;
        node->shared.is_witness_set = true;
    }
    node->shared.numbered = *numbered;
    node->shared.has_numbered = true;
}

void gs_node_record_evidence(struct gs_node *node, bool commit_boundary) {
    const bool is_shared = node->shared.notes.shared != NULL;
    /* A start can be decided in a step without a commit. The witness must not wait for the region's next write. */
    const bool is_first = is_shared && !node->shared.is_witness_set;
    struct gs_numbered numbered;
    if ((!commit_boundary && !is_first) || !gs_core_get_numbered(node->core, &numbered)) {
        return;
    }
    if (is_shared) {
        set_witness(node, &numbered);
    } else {
        gs_last_run_write(node->last_run, &numbered);
    }
}

int gs_node_push_requests(struct gs_node *node, struct gs_problem *problem) {
    struct gs_shared *shared = node->shared.notes.shared;
    return shared != NULL ? gs_request_copies_push(gs_gateway_old_requests(node->gateway), shared, problem) : 0;
}
