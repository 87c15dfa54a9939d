#include "node/runtime/health/disk_room.h"

#include "node/store/engine.h"

#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

enum { LEAST_SHARE = 20 };
#define LEAST_BYTES_MAX (UINT64_C(4) << 30)

struct gs_disk_room {
    struct gs_pooled_job pooled;
    uint64_t free_bytes, size_bytes;
    int error; /* the results of the current measurement, which the worker owns while it runs */
    struct statvfs found;
    char path[];
};

static void step(void *context) {
    struct gs_disk_room *room = context;
    room->error = statvfs(room->path, &room->found);
}

static void done(void *context) {
    struct gs_disk_room *room = context;
    if (room->error == 0) {
        uint64_t unit = room->found.f_frsize;
        room->free_bytes = room->found.f_bavail * unit;
        room->size_bytes = room->found.f_blocks * unit;
    }
}

static const struct gs_background_kind kind = {
    .step = step, .done = done, .ended = free, .period_ms = GS_DISK_ROOM_EVERY_MS};

struct gs_disk_room *gs_disk_room_new(struct gs_background_pool *pool, const char *database_url,
                                      const char *directory) {
    const char *file = gs_store_file(database_url);
    const char *path = file != NULL ? file : directory;
    struct gs_disk_room *room = calloc(1, sizeof *room + strlen(path) + 1);
    memcpy(room->path, path, strlen(path) + 1);
    gs_background_pool_add(pool, &room->pooled, &kind, room, 0);
    return room;
}

void gs_disk_room_look(const struct gs_disk_room *room, uint64_t *ret_free, uint64_t *ret_size) {
    *ret_free = room->free_bytes;
    *ret_size = room->size_bytes;
}

uint64_t gs_disk_room_least(uint64_t size_bytes) {
    return size_bytes / LEAST_SHARE < LEAST_BYTES_MAX ? size_bytes / LEAST_SHARE : LEAST_BYTES_MAX;
}
