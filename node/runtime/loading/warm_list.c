#include "node/runtime/loading/warm_list.h"

#include "node/runtime/gateway/gateway_loop.h"
#include "node/runtime/gateway/view_cache.h"
#include "node/store/note_place.h"

#include <globalstate/codec.h>

#include <stdlib.h>
#include <string.h>

enum { FIRST_MS = 100, EVERY_MS = 60000 };

static const char note_name[] = GS_NOTE_WARM;

struct gs_warm_list {
    struct gs_gateway *gateway;
    const char *directory;
    struct gs_pooled_job pooled;
    struct gs_buffer names; /* the names that the previous process saved; owned */
    bool is_read;           /* the aggregates were loaded, or their names are unavailable */
    bool is_saved;          /* the names of this process were saved at least once */
    bool is_finished;       /* a step has ended after the stop */
};

/* Returns false if the node is not ready to load them. */
static bool read_again(struct gs_warm_list *list) {
    struct gs_reader reader;
    gs_reader_init(&reader, list->names.bytes, list->names.length);
    reader.nodes_left = UINT32_MAX;
    for (uint32_t left = gs_read_array(&reader, GS_WARM_LIST_MAX); left > 0 && reader.error == 0; left--) {
        struct gs_slice name = gs_read_str(&reader, GS_CORE_NAME_MAX);
        const uint8_t *slash = name.length > 0 ? memchr(name.bytes, '/', name.length) : NULL;
        int error = 0;
        if (list->pooled.job.is_stopping || slash == NULL) {
            return true;
        }
        size_t length = (size_t)(slash - name.bytes);
        gs_view_release(gs_gateway_view(list->gateway, gs_slice_make(name.bytes, length),
                                        gs_slice_make(slash + 1, name.length - length - 1), &error));
        if (error != 0 && error != GS_ECORRUPT && error != GS_EGONE) { /* those two errors are permanent */
            return false;
        }
    }
    return true;
}

static void note(const struct gs_warm_list *list) {
    struct gs_buffer names = {0};
    gs_view_cache_write_names(gs_gateway_cache(list->gateway), GS_WARM_LIST_MAX, &names);
    (void)gs_notes_put(list->directory, note_name, gs_slice_make(names.bytes, names.length));
    gs_buffer_close(&names);
}

static void step(void *context) {
    struct gs_warm_list *list = context;
    if (list->is_read) {
        note(list);
        list->is_saved = true;
        return;
    }
    int error = list->names.length == 0 ? gs_notes_read(list->directory, note_name, &list->names) : 0;
    list->is_read = error != 0 || list->names.length == 0 || read_again(list);
    if (list->is_read) {
        gs_buffer_close(&list->names);
    }
}

/* A stop saves the names once more, unless it has interrupted a step or the previous names are not loaded yet. */
static bool has_work(void *context) {
    const struct gs_warm_list *list = context;
    return !list->pooled.job.is_stopping || (list->is_read && !list->is_finished);
}

static void done(void *context) {
    struct gs_warm_list *list = context;
    list->is_finished = list->pooled.job.is_stopping;
    gs_background_request(&list->pooled.job, list->is_saved ? EVERY_MS : FIRST_MS);
}

static void ended(void *context) {
    gs_buffer_close(&((struct gs_warm_list *)context)->names);
    free(context);
}

static const struct gs_background_kind kind = {
    .prepare = has_work, .step = step, .done = done, .ended = ended, .is_low_priority = true, .finishes_work = true};

void gs_warm_list_start(struct gs_background_pool *pool, struct gs_gateway *gateway, const char *notes_directory) {
    struct gs_warm_list *list = calloc(1, sizeof *list);
    list->gateway = gateway;
    list->directory = notes_directory;
    gs_background_pool_add(pool, &list->pooled, &kind, list, FIRST_MS);
}
