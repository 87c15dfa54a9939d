/* Polls the data directory's record of the last backup (node/store/last_backup.h). The file is read on the libuv pool,
 * so a disk that hangs does not block the loop. Only the loop's thread may call these functions. */
#ifndef GS_NODE_RUNTIME_HEALTH_BACKUP_WATCH_H
#define GS_NODE_RUNTIME_HEALTH_BACKUP_WATCH_H

#include <stdint.h>
#include <uv.h>

struct gs_backup_watch;

/* `data_dir` is borrowed until the watch has closed. Returns NULL if memory is exhausted. */
struct gs_backup_watch *gs_backup_watch_new(uv_loop_t *loop, const char *data_dir);
/* Returns the time of the last known backup in milliseconds since 1970, or 0 if none is known. Rereads the backup
 * record in the background if that is due. `now_ms` is monotonic. */
uint64_t gs_backup_watch_poll(struct gs_backup_watch *watch, uint64_t now_ms);
/* Waits for a read in progress, frees `watch`, and calls `closed`. NULL is allowed. */
void gs_backup_watch_close(struct gs_backup_watch *watch, void (*closed)(void *context), void *context);

#endif
