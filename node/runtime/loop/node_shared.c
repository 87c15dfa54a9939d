/* What a process must find in a database server to continue another process's work, besides the log and the notes: the
 * old idempotency keys and the witness (node/model/store_witness.h). */
#include "node/base/system/log.h"
#include "node/core/recover.h"
#include "node/runtime/idempotency/request_copies.h"
#include "node/runtime/loop/node_impl.h"

void gs_node_open_shared(struct gs_node *node, struct gs_old_requests *requests) {
    if (node->config.lease != NULL) {
        node->shared.prefetch = gs_request_prefetch_new(&node->jobs, requests, node->config.database_url);
    }
    gs_shared_open(node->config.database_url, GS_SHARED_WRITER, &node->shared.files);
    node->config.core.has_server = node->shared.files != NULL;
}

void gs_node_close_shared(struct gs_node *node) {
    gs_shared_close(node->shared.files);
    gs_last_write_free(node->last_write);
}

static int read_witness(struct gs_node *node, struct gs_store *store, bool *ret_is_shared,
                        struct gs_store_witness *ret_witness, struct gs_problem *problem) {
    const int error = store->methods->read_witness(store, ret_is_shared, ret_witness);
    node->shared.store = error == 0 ? store : NULL;
    node->shared.is_witness_set = false;
    if (error == GS_EUNSUPPORTED) {
        gs_log(GS_LOG_WARNING, "no_witness",
               "DATABASE_URL: cannot keep a witness in the database (%s); a start on another machine will begin a new "
               "incarnation",
               store->trouble);
        return 0;
    }
    return error == 0 ? 0
                      : gs_problem_set(problem, error, "DATABASE_URL", "cannot read the witness: %s", store->trouble);
}

/* The witness still decides about this start. Once it is gone, the note `self` must not contradict it. */
static int end_standbys(const struct gs_node *node, const struct gs_store_witness *witness,
                        struct gs_problem *problem) {
    if (witness->state != GS_STORE_WITNESS_NONE && witness->directory == 0 &&
        gs_notes_remove(node->notes.directory, GS_NOTE_SELF) != 0) {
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
    error = error != 0 ? error : read_witness(node, store, &had_standbys, ret_witness, problem);
    if (error == 0 && had_standbys && node->config.lease == NULL) {
        error = end_standbys(node, ret_witness, problem);
    }
    return error;
}

int gs_node_push_requests(struct gs_node *node, struct gs_problem *problem) {
    struct gs_shared *shared = node->shared.files;
    return shared != NULL ? gs_request_copies_push(gs_gateway_old_requests(node->gateway), shared, problem) : 0;
}
