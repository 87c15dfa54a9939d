/* The record of a region's last verified backup, from which /metrics reports the backup's age.
 *
 * `globalstate backup` writes the record into the data directory. With GS_STANDBY it also writes it into the row of the
 * lease (lease.h), which every process of the region polls. Times are the start of the backup, in milliseconds since
 * 1970. Both functions block. */
#ifndef GS_NODE_STORE_LAST_BACKUP_H
#define GS_NODE_STORE_LAST_BACKUP_H

#include <globalstate/error.h>

#include <stdint.h>

#define GS_NOTE_LAST_BACKUP "last-backup"

/* Records `made_ms` as the time of the region's last backup, where its processes can read it. Returns 0, or else
 * GS_EIO, GS_ESTORE or GS_ENOMEM with `problem` set. */
int gs_last_backup_write(const char *url, const char *data_dir, uint64_t made_ms, struct gs_problem *problem);
/* Returns the time of the last backup as recorded in the data directory, or 0 if there is no readable record. */
uint64_t gs_last_backup_read(const char *data_dir);

#endif
