/* Passes the core's notes to the store, and reads them back for the next core (node/store/note_place.h). */
#include "node/base/system/log.h"
#include "node/core/recover.h"
#include "node/runtime/loop/node_impl.h"
#include "node/store/note_migration.h"
#include "node/store/reason.h"

static void set_early_notes(struct gs_node *node, bool is_log_empty) {
    gs_note_list_close(&node->early_notes);
    node->has_early_notes = is_log_empty;
}

static void add_early_note(struct gs_node *node, const char *name, struct gs_slice bytes) {
    if (node->has_early_notes && gs_note_list_put(&node->early_notes, name, bytes) != 0) {
        set_early_notes(node, false);
    }
}

static int add_note(struct gs_node *node, const struct gs_update *update, struct gs_core_note *note,
                    struct gs_note_changes *changes) {
    const struct gs_slice bytes = gs_slice_make(note->bytes.bytes, note->bytes.length);
    add_early_note(node, note->name, bytes);
    if (gs_book_keeper_note(node->books, note->name, &note->bytes)) {
        return 0;
    }
    /* The store thread is about to end, and drops its work if the store is unavailable. */
    const bool precedes_cut = update->has_cut && gs_note_is_stored(note->name);
    const int error = precedes_cut ? gs_note_list_put(&node->notes_before_cut, note->name, bytes) : 0;
    return error != 0 ? error : gs_note_changes_add(changes, &node->notes, note->name, bytes);
}

int gs_node_commit(struct gs_node *node, struct gs_update *update) {
    struct gs_commit *commit = &update->commit;
    struct gs_note_changes changes = {0};
    int error = 0;
    if (update->has_commit) {
        set_early_notes(node, false);
    }
    for (uint32_t i = 0; error == 0 && i < update->note_count; i++) {
        error = add_note(node, update, &update->notes[i], &changes);
    }
    if (error == 0 && (update->has_commit || changes.rows.first != NULL || changes.files.first != NULL)) {
        error = gs_store_thread_commit(node->store, commit->number, &commit->records,
                                       update->has_commit ? commit->count : 0, &changes);
    }
    gs_note_changes_close(&changes);
    return error;
}

int gs_node_store_notes_before_cut(struct gs_node *node, struct gs_problem *problem) {
    struct gs_store *store = node->notes.store;
    const int error = gs_note_rows_commit(store, (struct gs_slice){0}, 0, &node->notes_before_cut);
    if (error != 0) {
        return gs_problem_set(problem, error, NULL, "cannot store the decision to truncate the log: %s",
                              gs_store_reason(store, error));
    }
    gs_note_list_close(&node->notes_before_cut);
    return 0;
}

int gs_node_settle_notes(struct gs_node *node, struct gs_problem *problem) {
    const char *directory = node->notes.directory;
    struct gs_note_report report = {0};
    const int error = gs_notes_settle(&node->notes, &report, problem);
    if (error == 0 && report.moved > 0) {
        gs_log(GS_LOG_INFO, "metadata_moved", "%u metadata files were moved from %s into the database", report.moved,
               directory);
    }
    if (report.lacks_files) {
        gs_log(GS_LOG_WARNING, "metadata_missing",
               "an earlier release ran this region in another data directory; its timeline, fork records and old "
               "idempotency keys are unavailable until a process with that directory becomes active");
    }
    if (report.discarded > 0) {
        gs_log(GS_LOG_WARNING, "damage_forgotten",
               "%u metadata records were damaged and have been discarded; the node obtains their contents again",
               report.discarded);
    }
    if (report.has_leftovers) {
        gs_log(GS_LOG_ERROR, "note_failed", "cannot update the metadata files in %s; the next start will retry",
               directory);
    }
    return error;
}

/* Without a readable note `self`, the node begins a new incarnation, which is always safe. */
static int visit_self(const struct gs_node *node, gs_notes_fn visit, void *context) {
    struct gs_buffer bytes = {0};
    int error = gs_notes_read(node->notes.directory, GS_NOTE_SELF, &bytes);
    if (error != 0 && error != GS_ENOTFOUND) {
        gs_log(GS_LOG_WARNING, "damage_forgotten", "%s/" GS_NOTE_SELF ".note is ignored: %s", node->notes.directory,
               gs_error_message(error));
    }
    error = error == 0 ? visit(context, GS_NOTE_SELF, gs_slice_make(bytes.bytes, bytes.length)) : 0;
    gs_buffer_close(&bytes);
    return error;
}

struct walk {
    struct gs_node *node;
    gs_notes_fn visit;
    void *context;
};

static int pass_on(void *context, const char *name, struct gs_slice bytes) {
    const struct walk *walk = context;
    add_early_note(walk->node, name, bytes);
    return walk->visit(walk->context, name, bytes);
}

int gs_node_visit_notes(void *context, gs_notes_fn visit, void *visit_context, struct gs_problem *problem) {
    struct gs_node *node = context;
    struct walk walk = {.node = node, .visit = visit, .context = visit_context};
    set_early_notes(node, node->notes.store->stored == 0);
    const int error = visit_self(node, pass_on, &walk);
    return error != 0 ? error : gs_book_keeper_visit(node->books, &node->notes, pass_on, &walk, problem);
}

int gs_node_visit_early_notes(void *context, gs_notes_fn visit, void *visit_context, struct gs_problem *problem) {
    const struct gs_node *node = context;
    int error = node->has_early_notes ? 0 : gs_problem_set(problem, GS_EBUSY, NULL, "the notes are not in memory");
    for (const struct gs_note_change *at = node->early_notes.first; error == 0 && at != NULL; at = at->next) {
        if (at->bytes.length > 0) {
            error = visit(visit_context, at->name, gs_slice_make(at->bytes.bytes, at->bytes.length));
        }
    }
    return error;
}
