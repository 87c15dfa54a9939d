#include "node/runtime/health/backup_watch.h"

#include "node/store/last_backup.h"

#include <stdbool.h>
#include <stdlib.h>

enum { POLL_MS = 5000 };

struct gs_backup_watch {
    uv_loop_t *loop;
    const char *data_dir;
    uint64_t made_ms;
    uint64_t due_ms;
    uv_work_t work;
    bool is_working;
    uint64_t found_ms;             /* belongs to the worker while it runs */
    void (*closed)(void *context); /* NULL until the watch is closing */
    void *closed_context;
};

struct gs_backup_watch *gs_backup_watch_new(uv_loop_t *loop, const char *data_dir) {
    struct gs_backup_watch *watch = malloc(sizeof *watch);
    if (watch != NULL) {
        *watch = (struct gs_backup_watch){.loop = loop, .data_dir = data_dir, .work.data = watch};
    }
    return watch;
}

static void on_work(uv_work_t *work) {
    struct gs_backup_watch *watch = work->data;
    watch->found_ms = gs_last_backup_read(watch->data_dir);
}

static void on_worked(uv_work_t *work, int status) {
    struct gs_backup_watch *watch = work->data;
    (void)status; /* the work is never canceled */
    watch->is_working = false;
    watch->made_ms = watch->found_ms;
    if (watch->closed != NULL) {
        gs_backup_watch_close(watch, watch->closed, watch->closed_context);
    }
}

uint64_t gs_backup_watch_poll(struct gs_backup_watch *watch, uint64_t now_ms) {
    if (!watch->is_working && now_ms >= watch->due_ms) {
        watch->is_working = uv_queue_work(watch->loop, &watch->work, on_work, on_worked) == 0;
        watch->due_ms = now_ms + POLL_MS;
    }
    return watch->made_ms;
}

void gs_backup_watch_close(struct gs_backup_watch *watch, void (*closed)(void *context), void *context) {
    if (watch != NULL && watch->is_working) {
        watch->closed = closed;
        watch->closed_context = context;
        return;
    }
    free(watch);
    closed(context);
}
