/* Backups of a region, and the way back.
 *
 * A backup is a folder. It is made beside a running node, of one unchanging cut of its store, and holds all that is in
 * there: the log, where it begins, kept states, the index, the audit log, and what the node remembers beside it. It
 * exists under its name only when it is whole and was looked through:
 *
 *     manifest.json   what it is, and a hash for every 4 MiB of every other file; covered by a checksum itself
 *     store.db        SQLite: the database            store.dump   PostgreSQL: the schema global_state, by pg_dump
 *     audit.db        SQLite: the audit log
 *     notes/          what the node remembers beside its log
 *
 * No secret is in it: the region's key, the secrets of tokens and the trust file are files of their own, and a backup
 * of them belongs elsewhere. Events are in it, and so is what players wrote into them.
 *
 * Back in one region
 * A restored region always begins a new life (it has no note of the old one), so that no number is given out twice, and
 * takes from the others what is newer than the backup. Any region can be restored from any region's backup.
 *
 * Back in all regions, to a moment T
 * The unwanted time must not come back, from a region that was forgotten, that was away, or whose operator is asleep.
 * No region can know what the others will bring, so nobody is asked: *going back begins another timeline*. It has a
 * name, drawn at random by the first region that goes back; the name changes the cluster's id in the handshake (gossip/
 * HANDSHAKE.md), nothing else. Regions of different timelines are to each other what different clusters are: they do
 * not link, whatever version they run. So the order to go back is given once, and each region confirms it by carrying
 * it out:
 *
 *     first region      restore BACKUP --at T                   says the timeline's name
 *     every other one   restore BACKUP --at T --timeline NAME
 *
 * A region that was not taken back goes on alone, and its refused links say why; it cannot bring anything back.
 *
 * What is left of a log at T is the same in all regions: the batches whose clock is not past T and that depend on none
 * that is. A log cannot be cut where its oldest records are gone (GS_RETENTION, or a region that began with a
 * snapshot); a backup that has nothing past T needs no cut, and one of another region will do. */
#ifndef GS_NODE_BACKUP_BACKUP_H
#define GS_NODE_BACKUP_BACKUP_H

#include "gossip/trust.h"

#include <globalstate/memory.h>

#include <stdbool.h>

enum { GS_BACKUP_NAMED_MAX = 100 /* findings that are named; all are counted */ };

/* Where a region keeps what it has. Borrowed. */
struct gs_backup_place {
    const char *store;    /* as DATABASE_URL has it */
    const char *data_dir; /* GS_DATA_DIR */
    bool has_standbys;    /* GS_STANDBY */
};

struct gs_backup {
    uint64_t records;       /* of the log */
    uint64_t bytes;         /* of all files */
    char engine[16];        /* "sqlite", "postgres" */
    char region[72];        /* "" if nobody said */
    char made_at[32];       /* RFC 3339 */
    char timeline[40];      /* "" for the first one */
    uint64_t findings;      /* things that are wrong */
    struct gs_buffer named; /* a line each */
};
void gs_backup_close(struct gs_backup *backup);

/* Makes the folder `path`, which does not exist. With `trust` every signature is checked, too. GS_EINVAL (there is
 * something at `path`), GS_EIO, GS_ESTORE, GS_ECORRUPT (the store is damaged: `ret_backup` names it, and there is no
 * backup), with a line in `problem`. */
int gs_backup_make(const struct gs_backup_place *from, const char *path, const char *region,
                   const struct gs_trust *trust, struct gs_backup *ret_backup, struct gs_problem *problem);

/* Compares all files with the manifest. Then verifies the log and the checkpoint of an embedded store, or checks that
 * this machine can load the dump of a server. Returns 0 if the check could run; the findings are in `ret_backup`. */
int gs_backup_check(const char *path, struct gs_backup *ret_backup, struct gs_problem *problem);

struct gs_backup_return {
    const char *region; /* that is restored; "" if nobody said: then it takes no notes over */
    bool has_at;
    uint64_t at_ms;
    const char *timeline; /* with has_at: the one that others have begun; NULL: a new one */
    char ret_timeline[40];
    uint64_t ret_dropped; /* records past the moment */
};
/* Checks it, then puts it where nothing is yet. After an error nothing is there (PostgreSQL: the schema may be).
 * GS_EBUSY (there is a store), GS_ECORRUPT (the backup is damaged: `problem` names the first place), GS_EINVAL (it is
 * of another engine, or its log cannot be cut there), GS_EIO, GS_ESTORE. */
int gs_backup_restore(const char *path, const struct gs_backup_place *to, struct gs_backup_return *back,
                      struct gs_problem *problem);

#endif
