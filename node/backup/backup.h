/* Backup and restore of a region.
 *
 * A backup is a folder, made from a consistent view of the store while the node runs. It contains the log and its base,
 * checkpoints, the index, the audit log and the node's notes (metadata outside the log). The folder gets its final name
 * only after it is complete and verified:
 *
 *     manifest.json   a description, a hash for every 4 MiB of every other file, and its own checksum
 *     store.db        SQLite: the database            store.dump   PostgreSQL: the schema global_state, by pg_dump
 *     audit.db        SQLite: the audit log           store.dump.warnings   what that dump omits or needs
 *     notes/          the notes that are not in the store
 *     notes.requests/ the files of old idempotency keys, if there are any
 *
 * It contains events, including players' data, but no secrets. Back up the region's key, the token secrets and the
 * trust file separately.
 *
 * Restoring one region
 * A restored region has no note of its old incarnation. It starts a new one unless its machine has recorded that the
 * backup has its last event, so no sequence number is reused. It fetches newer events from its peers. Any region can be
 * restored from any region's backup.
 *
 * Restoring all regions to a time T
 * A region that was overlooked or unreachable must not reintroduce the discarded events. A point-in-time recovery
 * therefore starts a new *timeline*, whose random name the first restored region generates. The name changes only the
 * cluster id in the handshake (gossip/HANDSHAKE.md), so regions on different timelines cannot connect, whatever version
 * they run:
 *
 *     first region      restore BACKUP --at T                   prints the timeline's name
 *     every other one   restore BACKUP --at T --timeline NAME
 *
 * A region that was not restored continues in isolation, and its rejected links report the reason.
 *
 * All regions retain the same batches: those that are not later than T and depend on no later batch. rewind.h
 * describes the recovery of a log whose oldest records are missing. */
#ifndef GS_NODE_BACKUP_BACKUP_H
#define GS_NODE_BACKUP_BACKUP_H

#include "gossip/trust.h"
#include "node/store/conversion.h"
#include "node/store/last_backup.h"
#include "node/store/split.h"

#include <globalstate/memory.h>

#include <limits.h>
#include <stdbool.h>

enum { GS_BACKUP_NAMED_MAX = 100 /* The most defects that a report lists. Further ones are only counted. */ };

/* The location of a region's data. The strings are borrowed. */
struct gs_backup_location {
    const char *store;        /* The value of DATABASE_URL. */
    const char *data_dir;     /* The value of GS_DATA_DIR. */
    const char *cluster_name; /* The value of GS_CLUSTER, or NULL. */
    bool has_standbys;        /* The setting GS_STANDBY is on. */
};

struct gs_backup {
    uint64_t records;                   /* The number of log records. */
    uint64_t bytes;                     /* The total size of all files. */
    char engine[16];                    /* The store's engine: "sqlite" or "postgres". */
    char region[72];                    /* The region's name, or "" if none was given. */
    char made_at[32];                   /* When the backup was created, in RFC 3339 format. */
    char timeline[40];                  /* The timeline's name, or "" for the original timeline. */
    struct gs_shard shard;              /* 0/1 without shards. Zeroed if it is unknown, or the store is sealed. */
    uint64_t findings;                  /* The number of defects found. */
    struct gs_buffer named;             /* One line of text for each listed defect. */
    struct gs_buffer warnings;          /* What may differ after a restore (gs_restore_warn). These are no defects. */
    struct gs_verified_prefix verified; /* What the next backup need not replay. */
    uint64_t verified_earlier;          /* The log position up to which this backup has relied on the last one. */
};
void gs_backup_close(struct gs_backup *backup);

/* Returns false if the file of idempotency keys `name` in `folder` is damaged or unreadable. */
typedef bool (*gs_key_file_check)(const char *folder, const char *name);

/* Creates a backup in the new folder `path`. With `trust`, it also verifies the signatures. It checks the hash of every
 * record and state, but replays only what follows the last backup that the data directory records. Returns GS_EINVAL if
 * `path` exists, GS_EIO, GS_ESTORE, or GS_ECORRUPT if the store is damaged, in which case `ret_backup` lists the
 * defects and no backup is created. `problem` describes the error. */
int gs_backup_make(const struct gs_backup_location *from, const char *path, const char *region,
                   const struct gs_trust *trust, gs_key_file_check check_keys, struct gs_backup *ret_backup,
                   struct gs_problem *problem);

/* Verifies the backup at `path` by comparing all its files with its manifest. For SQLite, it also verifies the log and
 * the checkpoint. For PostgreSQL, it checks that this machine can load the dump. Returns 0 if the check could run;
 * `ret_backup` lists the defects found. */
int gs_backup_check(const char *path, gs_key_file_check check_keys, struct gs_backup *ret_backup,
                    struct gs_problem *problem);

/* The suffix of the names under which a conversion preserves files of the data directory. */
#define GS_BEFORE_RESTORE ".before-restore"

struct gs_restore_options {
    const char *region;    /* The region to restore. If it is "", the node's metadata files (notes) are not restored. */
    struct gs_shard shard; /* GS_SHARD, or zeroed. An unsealed ancestor is rejected. */
    struct gs_shard become; /* Unless zeroed, the successor to recreate as of the split. It excludes `has_at`. */
    bool has_at;
    uint64_t at_ms;
    const char *timeline;             /* With `has_at`, the timeline to join, or NULL to start a new one. */
    const char *base;                 /* With `has_at`, the base backup (rewind.h), or NULL to search for one. */
    struct gs_copy_progress progress; /* Receives the progress of a conversion. */
    char ret_base[PATH_MAX];          /* The base backup that was used, or "". */
    char ret_timeline[40];
    uint64_t ret_dropped;          /* The number of records discarded as later than `at_ms` or the split. */
    bool ret_has_notes;            /* The backup's notes were restored. */
    bool ret_is_sealed;            /* The store has sealed files, which a step of the split will install. */
    bool ret_converts;             /* The backup is of another engine. */
    bool ret_is_unfinished;        /* After an error, the location may have an unfinished store. */
    bool ret_has_old_store;        /* The conversion found an embedded store in the data directory. */
    struct gs_buffer ret_warnings; /* What differs from the original (gs_restore_warn). The caller closes it. */
    uint64_t ret_left_behind;      /* By how many records that store's log is longer than the backup's. */
};
/* Verifies a backup and restores it to a location that is empty or has an unfinished restore (destination.h). Returns
 * GS_EBUSY if another store exists, GS_ECORRUPT if the backup is damaged (`problem` names the first defect), GS_EINVAL
 * if it cannot be converted to the engine of `to` (convert.h) or the time cannot be reached, GS_EIO or GS_ESTORE. */
int gs_backup_restore(const char *path, const struct gs_backup_location *to, struct gs_restore_options *back,
                      struct gs_problem *problem);

#endif
