#include "node/runtime/health/backup_watch.h"

#include "node/store/last_backup.h"

#include <stdlib.h>

enum { POLL_MS = 5000 };

struct gs_backup_watch {
    struct gs_pooled_job pooled;
    const char *data_dir;
    _Atomic uint64_t made_ms;
};

static void step(void *context) {
    struct gs_backup_watch *watch = context;
    watch->made_ms = gs_last_backup_read(watch->data_dir).made_ms;
}

struct gs_backup_watch *gs_backup_watch_new(struct gs_background_pool *pool, const char *data_dir) {
    static const struct gs_background_kind kind = {.step = step, .ended = free, .period_ms = POLL_MS};
    struct gs_backup_watch *watch = calloc(1, sizeof *watch);
    watch->data_dir = data_dir;
    gs_background_pool_add(pool, &watch->pooled, &kind, watch, 0);
    return watch;
}

uint64_t gs_backup_watch_made_ms(const struct gs_backup_watch *watch) {
    return watch->made_ms;
}
