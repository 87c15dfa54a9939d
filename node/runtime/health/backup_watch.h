/* Polls the data directory's record of the last backup (node/store/last_backup.h). The file is read on the libuv pool,
 * so a disk that hangs does not block the loop. Only the loop's thread may call these functions. */
#ifndef GS_NODE_RUNTIME_HEALTH_BACKUP_WATCH_H
#define GS_NODE_RUNTIME_HEALTH_BACKUP_WATCH_H

#include "node/base/system/background_pool.h"

#include <stdint.h>

struct gs_backup_watch;

/* The watch lives, and borrows `data_dir`, until `pool` is stopped. */
struct gs_backup_watch *gs_backup_watch_new(struct gs_background_pool *pool, const char *data_dir);
/* Returns the time of the last known backup in milliseconds since 1970, or 0 if none is known. */
uint64_t gs_backup_watch_made_ms(const struct gs_backup_watch *watch);

#endif
