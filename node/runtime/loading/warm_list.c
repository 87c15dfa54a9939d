#include "node/runtime/loading/warm_list.h"

#include "node/base/system/priority.h"
#include "node/runtime/gateway/gateway_loop.h"
#include "node/runtime/gateway/view_cache.h"
#include "node/store/shared.h"

#include <globalstate/codec.h>

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

enum { FIRST_MS = 100, EVERY_MS = 60000 };

static const char note_name[] = GS_NOTE_WARM;

struct gs_warm_list {
    struct gs_gateway *gateway;
    const char *directory;
    uv_timer_t timer;
    uv_work_t work;
    struct gs_buffer names; /* the names that the previous process saved; owned */
    bool is_read;           /* the aggregates were loaded, or their names are unavailable */
    bool working;
    atomic_bool closing;
    void (*closed)(void *context);
    void *closed_context;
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
        if (atomic_load(&list->closing) || slash == NULL) {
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
    if (names.failed == 0) { /* otherwise the previous list remains */
        (void)gs_notes_put(list->directory, note_name, gs_slice_make(names.bytes, names.length));
    }
    gs_buffer_close(&names);
}

static void work_on(struct gs_warm_list *list) {
    if (list->is_read) {
        note(list);
        return;
    }
    int error = list->names.length == 0 ? gs_notes_read(list->directory, note_name, &list->names) : 0;
    list->is_read = error != 0 || list->names.length == 0 || read_again(list);
    if (list->is_read) {
        gs_buffer_close(&list->names);
    }
}

static void on_work(uv_work_t *work) {
    const struct gs_priority_before before = gs_priority_background();
    work_on(work->data);
    gs_priority_resume(&before);
}

static void on_timer_closed(uv_handle_t *handle) {
    struct gs_warm_list *list = handle->data;
    void (*closed)(void *) = list->closed;
    void *context = list->closed_context;
    gs_buffer_close(&list->names);
    free(list);
    closed(context);
}

static void on_worked(uv_work_t *work, int status) {
    struct gs_warm_list *list = work->data;
    (void)status; /* it is never cancelled */
    list->working = false;
    if (atomic_load(&list->closing)) {
        uv_close((uv_handle_t *)&list->timer, on_timer_closed);
    } else if (!list->is_read) {
        uv_timer_again(&list->timer);
    }
}

static void on_timer(uv_timer_t *timer) {
    struct gs_warm_list *list = timer->data;
    if (list->working) { /* on a thread that has the rest of the list for itself */
        return;
    }
    if (list->is_read) {
        uv_timer_set_repeat(timer, EVERY_MS);
    }
    list->working = uv_queue_work(timer->loop, &list->work, on_work, on_worked) == 0;
}

struct gs_warm_list *gs_warm_list_new(uv_loop_t *loop, struct gs_gateway *gateway, const char *notes_directory) {
    struct gs_warm_list *list = calloc(1, sizeof *list);
    if (list != NULL) {
        list->gateway = gateway;
        list->directory = notes_directory;
        uv_timer_init(loop, &list->timer);
        list->timer.data = list->work.data = list;
        uv_timer_start(&list->timer, on_timer, FIRST_MS, FIRST_MS);
    }
    return list;
}

void gs_warm_list_close(struct gs_warm_list *list, void (*closed)(void *context), void *context) {
    if (list == NULL) {
        closed(context);
        return;
    }
    list->closed = closed;
    list->closed_context = context;
    atomic_store(&list->closing, true);
    uv_timer_stop(&list->timer);
    if (!list->working && (!list->is_read || uv_queue_work(list->timer.loop, &list->work, on_work, on_worked) != 0)) {
        uv_close((uv_handle_t *)&list->timer, on_timer_closed);
    }
}
