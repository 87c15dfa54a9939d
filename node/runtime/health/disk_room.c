#include "node/runtime/health/disk_room.h"

#include "node/store/engine.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

struct gs_disk_room {
    uv_loop_t *loop;
    char *path; /* owned */
    uint64_t free_bytes, size_bytes;
    uint64_t looked_ms; /* 0: never */
    uv_work_t work;
    bool working;
    int error; /* the results of the current measurement, which the worker owns while it runs */
    struct statvfs found;
    void (*closed)(void *context); /* NULL: it is not closing */
    void *closed_context;
};

struct gs_disk_room *gs_disk_room_new(uv_loop_t *loop, const char *database_url, const char *directory) {
    const char *file = gs_store_file(database_url);
    struct gs_disk_room *room = calloc(1, sizeof *room);
    char *path = strdup(file != NULL ? file : directory);
    if (room == NULL || path == NULL) {
        free(room);
        free(path);
        return NULL;
    }
    *room = (struct gs_disk_room){.loop = loop, .path = path};
    room->work.data = room;
    return room;
}

static void on_work(uv_work_t *work) {
    struct gs_disk_room *room = work->data;
    room->error = statvfs(room->path, &room->found);
}

static void finish(struct gs_disk_room *room) {
    void (*closed)(void *context) = room->closed;
    void *context = room->closed_context;
    free(room->path);
    free(room);
    closed(context);
}

static void on_worked(uv_work_t *work, int status) {
    struct gs_disk_room *room = work->data;
    room->working = false;
    if (status == 0 && room->error == 0) {
        uint64_t unit = room->found.f_frsize;
        room->free_bytes = room->found.f_bavail * unit;
        room->size_bytes = room->found.f_blocks * unit;
    }
    if (room->closed != NULL) {
        finish(room);
    }
}

void gs_disk_room_look(struct gs_disk_room *room, uint64_t now_ms, uint64_t *ret_free, uint64_t *ret_size) {
    if (!room->working && (room->looked_ms == 0 || now_ms - room->looked_ms >= GS_DISK_ROOM_EVERY_MS)) {
        room->working = uv_queue_work(room->loop, &room->work, on_work, on_worked) == 0;
        room->looked_ms = now_ms;
    }
    *ret_free = room->free_bytes;
    *ret_size = room->size_bytes;
}

void gs_disk_room_close(struct gs_disk_room *room, void (*closed)(void *context), void *context) {
    if (room == NULL) {
        closed(context);
        return;
    }
    room->closed = closed;
    room->closed_context = context;
    if (!room->working) {
        finish(room);
    }
}
