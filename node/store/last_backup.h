/* The record of a region's last verified backup. /metrics reports the backup's age from it, and the next backup does
 * not repeat the replay of what was verified.
 *
 * `globalstate backup` writes the record into the data directory. With GS_STANDBY it also writes the time into the row
 * of the lease (lease.h), which every process of the region polls. Both functions block. */
#ifndef GS_NODE_STORE_LAST_BACKUP_H
#define GS_NODE_STORE_LAST_BACKUP_H

#include "gossip/identity.h"

#include <globalstate/error.h>

#include <stdint.h>

#define GS_NOTE_LAST_BACKUP "last-backup"

/* The beginning of a log in which a verification found nothing wrong, with the states checkpointed up to there. */
struct gs_verified_prefix {
    uint64_t position; /* of its last record; 0 if nothing is verified */
    gs_hash heads;     /* identifies the events of these records, and whether their signatures were checked */
};

struct gs_last_backup {
    uint64_t made_ms; /* the start of the backup, in milliseconds since 1970 */
    struct gs_verified_prefix verified;
};

/* Records the region's last backup where its processes can read it. Returns 0, or else GS_EIO or GS_ESTORE with
 * `problem` set. */
int gs_last_backup_write(const char *url, const char *data_dir, const struct gs_last_backup *backup,
                         struct gs_problem *problem);
/* Returns the record in the data directory. Members that cannot be read are zero. */
struct gs_last_backup gs_last_backup_read(const char *data_dir);

#endif
