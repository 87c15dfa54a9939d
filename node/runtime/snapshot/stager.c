#include "node/runtime/snapshot/stager.h"
#include "node/base/system/log.h"

#include "node/core/snapshot/left_behind.h"
#include "node/runtime/snapshot/stage.h"
#include "node/store/reason.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct gs_stager {
    char path[PATH_MAX];
    const gs_cluster *cluster;
    void (*installed)(void *context, int error);
    void *context;
    struct gs_staged staged; /* of the snapshot that is being installed */
    bool broken;             /* a write or the installation has failed, so further work is dropped */
    bool is_joining;         /* this process has staged or found a part of a snapshot, and its log is empty */
    uint32_t pending;        /* calls on the store's thread */
};

/* A part of a bootstrap, or its end, on its way through the store's thread. */
struct staging {
    struct gs_stager *stager;
    struct gs_buffer bytes;          /* owned */
    struct gs_core_install *install; /* owned; NULL: only the bytes */
};

struct gs_stager *gs_stager_new(const char *path, const gs_cluster *cluster,
                                void (*installed)(void *context, int error), void *context) {
    struct gs_stager *stager = calloc(1, sizeof *stager);
    stager->cluster = cluster;
    stager->installed = installed;
    stager->context = context;
    snprintf(stager->path, sizeof stager->path, "%s", path);
    return stager;
}

const char *gs_stager_path(const struct gs_stager *stager) {
    return stager->path;
}

struct gs_staged *gs_stager_staged(struct gs_stager *stager) {
    return &stager->staged;
}

void gs_stager_take_staged(struct gs_stager *stager, struct gs_core *core) {
    gs_staged_close(&stager->staged);
    gs_core_take_staged(core, &stager->staged);
}

void gs_stager_free(struct gs_stager *stager) {
    if (stager != NULL) {
        gs_staged_close(&stager->staged);
    }
    free(stager);
}

static void free_staging(struct staging *staging) {
    gs_buffer_close(&staging->bytes);
    gs_core_install_free(staging->install);
    free(staging);
}

static int perform(struct gs_store *store, void *context) {
    const struct staging *staging = context;
    const struct gs_stager *stager = staging->stager;
    const int error = staging->install != NULL
                          ? gs_stage_install(stager->path, store, stager->cluster, staging->install, &stager->staged)
                          : gs_stage_append(stager->path, gs_slice_make(staging->bytes.bytes, staging->bytes.length));
    if (error != 0) {
        gs_log(GS_LOG_ERROR, "snapshot_failed", "cannot %s the snapshot in %s: %s; the node will retry",
               staging->install != NULL ? "install" : "save", stager->path,
               staging->install != NULL ? gs_store_reason(store, error) : strerror(errno));
    }
    return error;
}

static void on_performed(void *context, int error) {
    struct staging *staging = context;
    struct gs_stager *stager = staging->stager;
    bool is_install = staging->install != NULL;
    free_staging(staging);
    stager->pending--;
    stager->broken = is_install ? error != 0 && error != GS_EUNSUPPORTED : stager->broken || error != 0;
    if (!is_install) {
        return;
    }
    if (error == 0) {
        gs_stage_remove(stager->path);
    }
    gs_staged_close(&stager->staged);
    stager->installed(stager->context, error);
}

/* Takes the contents of `wanted` on success, and otherwise sets `broken`. */
static bool put(struct gs_stager *stager, struct gs_store_thread *store, struct staging wanted) {
    stager->is_joining = true;
    if (stager->broken) {
        return false;
    }
    struct staging *staging = malloc(sizeof *staging);
    *staging = wanted;
    const int error = gs_store_thread_call(store, perform, on_performed, staging);
    if (error != 0) {
        gs_log(GS_LOG_ERROR, "snapshot_failed", "cannot queue a part of the snapshot: %s; the node will retry",
               gs_error_message(error));
        free(staging);
    }
    stager->broken = error != 0;
    stager->pending += error == 0 ? 1 : 0;
    return error == 0;
}

bool gs_stager_carry_out(struct gs_stager *stager, struct gs_store_thread *store, struct gs_update *update) {
    for (uint32_t i = 0; i < update->stage_count; i++) {
        if (put(stager, store, (struct staging){.stager = stager, .bytes = update->stages[i]})) {
            update->stages[i] = (struct gs_buffer){0};
        }
    }
    const bool installs =
        update->install != NULL && put(stager, store, (struct staging){.stager = stager, .install = update->install});
    update->install = installs ? NULL : update->install;
    return installs;
}

void gs_stager_follow(struct gs_stager *stager, const struct gs_core *core) {
    if (stager->is_joining && stager->pending == 0 && gs_core_applied(core)->count > 0) {
        stager->is_joining = false;
        gs_stage_remove(stager->path);
    }
}

bool gs_stager_has_failed(const struct gs_stager *stager) {
    return stager->broken && stager->pending == 0;
}

static int step(struct gs_core *core, struct gs_core_event event) {
    struct gs_update update = {0};
    int error = gs_core_step(core, &event, &update);
    gs_update_clear(&update);
    return error;
}

static int on_record(void *core, struct gs_slice bytes) {
    return step(core, (struct gs_core_event){.type = GS_CORE_STAGED, .staged = bytes});
}

void gs_stager_load(struct gs_stager *stager, struct gs_core *core) {
    const bool is_empty = gs_core_applied(core)->count == 0;
    stager->is_joining = is_empty && (stager->is_joining || access(stager->path, F_OK) == 0);
    stager->broken = false;
    stager->pending = 0;
    gs_staged_close(&stager->staged);
    if (!is_empty || gs_stage_visit(stager->path, on_record, core) != 0) {
        gs_stage_remove(stager->path);
    }
    if (stager->is_joining) { /* the core must not serve its empty state, even if no peer connects */
        (void)step(core, (struct gs_core_event){.type = GS_CORE_NOTE,
                                                .note = {.name = GS_NOTE_STALE, .bytes = gs_slice_make("\1", 1)}});
    }
}
