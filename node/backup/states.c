#include "node/backup/states.h"

#include "node/backup/destination.h"
#include "node/base/table.h"
#include "node/history/event_cursor.h"
#include "node/model/ownership.h"
#include "node/store/restore.h"

#include <sodium.h>

struct walk {
    struct gs_past past;
    gs_backup_state_fn visit;
    void *context;
    struct gs_problem *problem;
    struct gs_event_scan scan;
    bool has_checkpoint, is_survey;
    struct gs_table visited; /* the aggregates with events after the checkpoint, by the hashes of their names */
    struct gs_arena arena;   /* holds those entries */
};

int gs_backup_read_state(const struct gs_past *past, struct gs_slice type, struct gs_slice id,
                         struct gs_past_state *ret_state, struct gs_problem *problem) {
    const struct gs_past_point newest = {.kind = GS_POINT_TIME, .ms = UINT64_MAX};
    return gs_past_rebuild(past, type, id, &newest, ret_state, problem);
}

static int visit_once(struct walk *walk, struct gs_slice type, struct gs_slice id, bool remembers) {
    uint8_t key[16];
    struct gs_past_state state = {};
    gs_hash16("gs-visited-v1", type.bytes, type.length, id.bytes, id.length, key);
    if (gs_is_foreign(walk->past.shard, type, id) || gs_table_find(&walk->visited, gs_slice_make(key, sizeof key))) {
        return 0;
    }
    if (remembers) {
        const struct gs_table_entry entry = {.key = {gs_arena_copy(&walk->arena, key, sizeof key), sizeof key}};
        gs_table_insert(&walk->visited, gs_arena_copy(&walk->arena, &entry, sizeof entry));
    }
    int error = gs_backup_read_state(&walk->past, type, id, &state, walk->problem);
    error = error != 0 ? error : walk->visit(walk->context, &walk->past, type, id, state.aggregate, walk->is_survey);
    gs_past_state_close(&state);
    return error;
}

/* The aggregates with events after `low` are visited in log order, so consecutive rebuilds need the same records. */
static int on_checkpoint(void *context, uint64_t low, uint64_t, struct gs_slice) {
    struct walk *walk = context;
    struct gs_event_cursor cursor = {.past = &walk->past, .problem = walk->problem};
    uint64_t position = low + 1;
    uint64_t number = 0;
    int error = 0;
    int found = 0;
    walk->has_checkpoint = true;
    while (error == 0 && (found = gs_event_cursor_next(&cursor, &walk->scan, &position, &number)) == 1) {
        if (cursor.number == 0) { /* a full cache of decoded records could exceed a small memory budget */
            gs_past_records_close(walk->past.records);
        }
        for (uint32_t i = 0; error == 0 && i < cursor.event->change_count; i++) {
            const struct gs_event_change *change = &cursor.event->changes[i];
            error = visit_once(walk, change->aggregate_type, change->aggregate_id, true);
        }
    }
    gs_event_cursor_close(&cursor);
    return error != 0 ? error : found;
}

static int on_entries(void *, enum gs_keep_journal, uint64_t, uint64_t, struct gs_slice) {
    return 0;
}

static int on_state(void *walk, const struct gs_keep_state *state) {
    return visit_once(walk, state->type, state->id, false);
}

static int visit_store(struct walk *walk, struct gs_store *store) {
    const struct gs_kept_visitor visitor = {walk, on_checkpoint, on_entries, .state = on_state};
    struct gs_split_state split = {};
    int error = gs_split_read(store, &split);
    for (bool more = true; error == 0 && more;) {
        error = store->methods->project(store, UINT32_MAX, &more);
    }
    error = error != 0 ? error : store->methods->open_history(store, &walk->past.reader);
    if (error != 0) {
        return error;
    }
    struct gs_history_reader *reader = walk->past.reader;
    walk->past.shard = split.shard;
    walk->scan = (struct gs_event_scan){.last = store->stored, .includes_shared = true};
    error = reader->methods->begin(reader);
    for (bool more = true; error == 0 && more; more = walk->is_survey, walk->is_survey = false) {
        error = store->methods->visit_kept(store, &visitor, walk->problem);
        error = error == GS_ENOTFOUND && !walk->has_checkpoint ? on_checkpoint(walk, 0, 0, (struct gs_slice){}) : error;
        walk->has_checkpoint = false;
        gs_table_close(&walk->visited);
        gs_arena_close(&walk->arena);
    }
    reader->methods->end(reader);
    reader->methods->close(reader);
    return error;
}

int gs_backup_visit_states(const char *path, const char *scratch, bool surveys, gs_backup_state_fn visit, void *context,
                           struct gs_problem *problem) {
    struct gs_past_records records = {};
    struct walk walk = {
        .past.records = &records, .visit = visit, .context = context, .problem = problem, .is_survey = surveys};
    randombytes_buf(walk.visited.secret, sizeof walk.visited.secret);
    struct gs_restore_options options = {};
    const struct gs_backup_location location = {.store = scratch};
    struct gs_destination restored = gs_destination_make(&location, &options);
    const struct gs_restore_methods *methods = restored.engine->restore;
    int error = methods->check_empty != nullptr ? methods->check_empty(restored.location, problem) : 0;
    const bool is_foreign = error != 0 || (error = gs_destination_fill(&restored, path, problem)) == GS_EBUSY;
    error = error != 0 ? error : visit_store(&walk, restored.store);
    gs_destination_close(&restored, 0);
    if (!is_foreign) {
        methods->discard(restored.location);
    }
    gs_past_records_close(&records);
    return error;
}
