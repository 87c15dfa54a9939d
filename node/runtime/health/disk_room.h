/* How much room there is on the disk that holds the log, or the data folder where the log is in a database server.
 * It is asked on a thread of libuv's pool: a disk that hangs holds up nobody. */
#ifndef GS_NODE_SERVE_DISK_ROOM_H
#define GS_NODE_SERVE_DISK_ROOM_H

#include <stdint.h>
#include <uv.h>

struct gs_disk_room;

enum { GS_DISK_ROOM_EVERY_MS = 5000 };

/* `database_url` is the store's; `directory` counts where that names no file. Both are copied. NULL: out of memory. */
struct gs_disk_room *gs_disk_room_new(uv_loop_t *loop, const char *database_url, const char *directory);
/* What was last found: bytes that this process may still write, and all that the disk has; 0 and 0 while nothing is
 * known. Has it looked at again when that is old. */
void gs_disk_room_look(struct gs_disk_room *room, uint64_t now_ms, uint64_t *ret_free, uint64_t *ret_size);
/* Waits for a look under way, frees, then calls `closed`. NULL is allowed: `closed` is called at once. */
void gs_disk_room_close(struct gs_disk_room *room, void (*closed)(void *context), void *context);

#endif
