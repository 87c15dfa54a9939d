#include "node/history/verify_repair.h"

#include "node/base/assertion.h"
#include "node/store/derived_rows.h"
#include "node/store/index/kept_hash.h"

enum { SLICE_EVENTS = 4096 };

static int remove_damaged_marks(void *context, struct gs_keep_state *row, struct gs_slice marks) {
    struct gs_store *store = context;
    struct gs_keep keep = {.renewed = row, .renewed_count = 1};
    for (int i = 0; i < GS_KEEP_JOURNALS; i++) {
        keep.journals[i].first = 1; /* no entries */
    }
    gs_kept_marks_read(marks, row);
    return marks.length > 0 && !row->marks.known ? store->methods->keep(store, &keep) : 0;
}

int gs_verify_repair(const struct gs_store_engine *engine, struct gs_store *store) {
    GS_ASSERT(engine->visit_derived != NULL && store->methods->forget_index != NULL);
    struct gs_history_reader *reader = NULL;
    int error = store->methods->forget_index(store);
    for (bool more = true; error == 0 && more;) {
        error = store->methods->project(store, SLICE_EVENTS, &more);
    }
    error = error != 0 ? error : store->methods->open_history(store, &reader);
    if (error != 0) {
        return error;
    }
    const struct gs_derived_visitor visitor = {.wants_marks = true, .visit = remove_damaged_marks, .context = store};
    error = reader->methods->begin(reader);
    error = error != 0 ? error : engine->visit_derived(reader, &visitor);
    reader->methods->end(reader);
    reader->methods->close(reader);
    return error;
}
