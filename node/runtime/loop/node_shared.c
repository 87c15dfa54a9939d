/* What a process must find in a database server to continue another process's work, besides the log and the notes: the
 * old idempotency keys and, with standbys, the witness (node/model/store_witness.h). */
#include "node/core/recover.h"
#include "node/runtime/idempotency/request_copies.h"
#include "node/runtime/loop/node_impl.h"

int gs_node_open_shared(struct gs_node *node, struct gs_old_requests *requests) {
    if (node->config.lease != NULL) {
        node->shared.prefetch = gs_request_prefetch_new(&node->jobs, requests, node->config.database_url);
        if (node->shared.prefetch == NULL) {
            return GS_ENOMEM;
        }
    }
    return gs_shared_open(node->config.database_url, GS_SHARED_WRITER, &node->shared.files);
}

void gs_node_close_shared(struct gs_node *node) {
    gs_shared_close(node->shared.files);
}

static int read_witness(struct gs_store *store, bool *ret_is_shared, struct gs_store_witness *ret_witness,
                        struct gs_problem *problem) {
    int error = store->methods->read_witness(store, ret_is_shared, ret_witness);
    return error == 0 ? 0
                      : gs_problem_set(problem, error, "DATABASE_URL", "cannot read the witness: %s", store->trouble);
}

/* The witness still decides about this start. Once it is gone, the note `self` must not contradict it. */
static int end_standbys(const struct gs_node *node, const struct gs_store_witness *witness,
                        struct gs_problem *problem) {
    if (witness->state != GS_STORE_WITNESS_NONE && gs_notes_remove(node->notes.directory, GS_NOTE_SELF) != 0) {
        return gs_problem_set(problem, GS_EIO, "GS_DATA_DIR", "cannot write to %s", node->notes.directory);
    }
    return node->shared.files->methods->end(node->shared.files, problem);
}

int gs_node_settle_shared(struct gs_node *node, struct gs_store *store, struct gs_store_witness *ret_witness,
                          struct gs_problem *problem) {
    struct gs_shared *shared = node->shared.files;
    bool had_standbys = false;
    *ret_witness = (struct gs_store_witness){.state = GS_STORE_WITNESS_NONE};
    if (shared == NULL) {
        return 0;
    }
    gs_request_prefetch_stop(node->shared.prefetch);
    node->shared.prefetch = NULL;
    int error = node->config.lease != NULL ? shared->methods->begin(shared, problem) : 0;
    error = error != 0 ? error
                       : gs_request_copies_fetch(gs_gateway_old_requests(node->gateway), shared, UINT32_MAX,
                                                 &(bool){false}, problem);
    error = error != 0 ? error : read_witness(store, &had_standbys, ret_witness, problem);
    if (error == 0 && had_standbys && node->config.lease == NULL) {
        error = end_standbys(node, ret_witness, problem);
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
        (void)gs_notes_remove(node->notes.directory, GS_NOTE_SELF); /* a witness makes it void in any case */
        node->shared.store->methods->set_witness(node->shared.store, &origin);
        node->shared.witnessed = origin;
        node->shared.is_witness_set = true;
    }
    node->shared.numbered = *numbered;
    node->shared.has_numbered = true;
}

void gs_node_record_evidence(struct gs_node *node, bool commit_boundary) {
    const bool is_shared = node->config.lease != NULL;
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
    struct gs_shared *shared = node->shared.files;
    return shared != NULL ? gs_request_copies_push(gs_gateway_old_requests(node->gateway), shared, problem) : 0;
}
