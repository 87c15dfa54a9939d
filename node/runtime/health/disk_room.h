/* Polls the free space of the disk that holds the log, or the data directory if the log is in a database server. The
 * query runs on libuv's thread pool, so a disk that hangs does not block the loop. */
#ifndef GS_NODE_SERVE_DISK_ROOM_H
#define GS_NODE_SERVE_DISK_ROOM_H

#include "node/base/system/background_pool.h"

#include <stdint.h>

struct gs_disk_room;

enum { GS_DISK_ROOM_EVERY_MS = 5000 };

/* Watches the disk of the store's `database_url`, or of `directory` if the URL names no file. Both are copied. The
 * struct lives until `pool` is stopped. */
struct gs_disk_room *gs_disk_room_new(struct gs_background_pool *pool, const char *database_url, const char *directory);
/* Returns the last measurement: the bytes available to this process and the size of the disk, or zeros if there is
 * none. */
void gs_disk_room_look(const struct gs_disk_room *room, uint64_t *ret_free, uint64_t *ret_size);
/* A disk of this size is low with fewer free bytes than these. */
uint64_t gs_disk_room_least(uint64_t size_bytes);

#endif
