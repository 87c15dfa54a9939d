/* Ties the files of old idempotency keys (node/runtime/idempotency) to the store. The note GS_NOTE_KEY_FILES lists the
 * files that must exist. */
#include "node/base/clock.h"
#include "node/base/system/log.h"
#include "node/runtime/health/notify.h"
#include "node/runtime/idempotency/foreign_requests.h"
#include "node/runtime/loop/node_impl.h"

enum {
    COPIES_LISTED = 256, /* a table of copies is the list itself, so the note has only its newest files */
    BEAT_RECORDS = 4096
};

int gs_node_remember(void *context, struct gs_slice entries) {
    struct gs_node *node = context;
    int error = gs_old_requests_add(node->keys.repair.requests, entries);
    error = error != 0 ? error : gs_node_push_requests(node, NULL); /* a checkpoint or a cut may follow at once */
    node->keys.is_rebuilding = node->keys.is_rebuilding && error == 0;
    return error;
}

int gs_node_list_keys(struct gs_node *node) {
    struct gs_buffer list = {0};
    struct gs_note_changes changes = {0};
    gs_request_repair_wake(&node->keys.repair);
    if (node->store == NULL || gs_recovery_is_replacing_checkpoint(node->recovery)) {
        return 0; /* the next recovery lists the files */
    }
    gs_old_requests_write_list(node->keys.repair.requests, node->shared.files != NULL ? COPIES_LISTED : UINT32_MAX,
                               &list);
    int error = 0;
    node->keys.has_list = node->keys.has_list || list.length > 0;
    if (node->keys.has_list) {
        error = gs_note_changes_add(&changes, &node->notes, GS_NOTE_KEY_FILES, gs_slice_make(list.bytes, list.length));
        error = error != 0 ? error : gs_store_thread_commit(node->store, 0, &(struct gs_buffer){0}, 0, &changes);
    }
    gs_note_changes_close(&changes);
    gs_buffer_close(&list);
    return error;
}

static bool is_active(void *context) {
    const struct gs_node *node = context;
    return gs_recovery_is_store_usable(node->recovery);
}

static void on_changed(void *context) {
    (void)gs_node_list_keys(context); /* without the mark, the damage is found again later */
}

void gs_node_watch_keys(struct gs_node *node, struct gs_old_requests *requests) {
    node->keys.repair = (struct gs_request_repair){.requests = requests,
                                                   .shared = node->shared.files,
                                                   .is_active = is_active,
                                                   .changed = on_changed,
                                                   .context = node};
    gs_request_repair_start(&node->keys.repair, &node->jobs);
}

static int pass_record(void *context, uint64_t position, struct gs_slice record) {
    (void)context, (void)record;
    if (position % BEAT_RECORDS == 0) {
        gs_notify("WATCHDOG=1");
    }
    return 0;
}

/* Finds all damage, so that one start suffices. */
static int verify_all(struct gs_node *node, struct gs_problem *problem) {
    struct gs_request_run run;
    for (struct gs_run_name name = {0}; gs_old_requests_next(node->keys.repair.requests, 0, &name);) {
        gs_notify("WATCHDOG=1");
        if (gs_old_requests_verify(node->keys.repair.requests, &name, &run)) {
            gs_request_run_close(&run);
        }
    }
    return gs_request_repair_run(&node->keys.repair, problem);
}

int gs_node_check_keys(struct gs_node *node, struct gs_store *store, struct gs_problem *problem) {
    struct gs_old_requests *requests = node->keys.repair.requests;
    struct gs_buffer list = {0};
    int error = gs_note_rows_read(store, GS_NOTE_KEY_FILES, &list, problem);
    node->keys.has_list = error == 0;
    error = error != 0 && error != GS_ENOTFOUND
                ? error
                : gs_old_requests_read_list(requests, gs_slice_make(list.bytes, list.length));
    gs_buffer_close(&list);
    error = error != 0 ? error : gs_foreign_requests_sort(requests, store, problem);
    error = error != 0 ? error : gs_request_repair_run(&node->keys.repair, problem);
    const bool lacks_keys = error == 0 && gs_old_requests_count_unreadable(requests, gs_wall_ms()) > 0;
    /* The checkpoint may only be discarded if the whole log can be read. */
    node->keys.is_rebuilding = lacks_keys && store->log_base.position == 0 && store->methods->forget_kept != NULL &&
                               store->methods->replay(store, pass_record, NULL) == 0;
    /* An unreadable file may revoke keys of the others, and the log does not show that. So none of them may stay. */
    gs_old_requests_set_superseded(requests, node->keys.is_rebuilding);
    error = lacks_keys && node->config.accepts_lost_keys ? verify_all(node, problem) : error;
    if (node->keys.is_rebuilding) {
        gs_log(GS_LOG_WARNING, "damage_forgotten",
               "%u files of old idempotency keys cannot be read; the keys and all states are rebuilt from the log",
               (unsigned)gs_old_requests_count_unreadable(requests, gs_wall_ms()));
    }
    return error;
}

int gs_node_settle_keys(struct gs_node *node, struct gs_problem *problem) {
    if (node->keys.is_rebuilding) {
        return gs_request_repair_give_up(&node->keys.repair, GS_RUN_SUPERSEDED, problem);
    }
    gs_old_requests_set_superseded(node->keys.repair.requests, false);
    const uint32_t count = gs_old_requests_count_unreadable(node->keys.repair.requests, gs_wall_ms());
    const bool is_accepted = count > 0 && node->config.accepts_lost_keys;
    if (is_accepted) {
        gs_log(GS_LOG_ERROR, "idempotency_lost",
               "%u files of old idempotency keys cannot be read and are deleted; a retry of those requests is applied "
               "again",
               (unsigned)count);
    }
    return is_accepted ? gs_request_repair_give_up(&node->keys.repair, GS_RUN_UNREADABLE, problem) : 0;
}
