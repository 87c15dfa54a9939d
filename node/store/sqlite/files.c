/* The files behind the connection, beside what SQLite does with them. */
#define _GNU_SOURCE /* statx */
#include "node/store/sqlite/impl.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

enum { CHUNK_BYTES = 1024 * 1024, SAVE_MS = 5000 /* for readers that are in the way */ };

/* After a query of a file's timestamps, Linux 6.13 and later update them with the next write, so each commit would
 * also write the inode. statx can omit them. Some container runtimes forbid that call. */
static bool identify(const char *path, struct gs_file_identity *ret_identity) {
    struct statx brief;
    if (statx(AT_FDCWD, path, 0, STATX_INO, &brief) == 0) {
        *ret_identity = (struct gs_file_identity){.device = makedev(brief.stx_dev_major, brief.stx_dev_minor),
                                                  .inode = brief.stx_ino};
        return true;
    }
    struct stat status;
    if (stat(path, &status) != 0) {
        return false;
    }
    *ret_identity = (struct gs_file_identity){.device = status.st_dev, .inode = status.st_ino};
    return true;
}

static bool is_same(const char *path, const struct gs_file_identity *known) {
    struct gs_file_identity found;
    return identify(path, &found) && found.device == known->device && found.inode == known->inode;
}

int gs_sqlite_know_files(struct gs_sqlite *sqlite) {
    const char *path = sqlite3_db_filename(sqlite->db, NULL);
    bool known = identify(path, &sqlite->database) && identify(sqlite3_filename_wal(path), &sqlite->wal);
    return known ? 0 : GS_EIO;
}

int gs_sqlite_watch(struct gs_store *store) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    const char *path = sqlite3_db_filename(sqlite->db, NULL);
    if (sqlite->failed) {
        return GS_EIO;
    }
    if (!is_same(path, &sqlite->database)) {
        sqlite->failed = true;
        (void)snprintf(store->trouble, sizeof store->trouble,
                       "%.120s was moved, replaced or deleted while this node used it", path);
        return GS_EIO;
    }
    if (is_same(sqlite3_filename_wal(path), &sqlite->wal)) {
        return 0;
    }
    (void)sqlite3_busy_timeout(sqlite->db, SAVE_MS);
    int result = sqlite3_wal_checkpoint_v2(sqlite->db, NULL, SQLITE_CHECKPOINT_FULL, NULL, NULL);
    (void)sqlite3_busy_timeout(sqlite->db, 0);
    sqlite->failed = true;
    (void)snprintf(store->trouble, sizeof store->trouble,
                   result == SQLITE_OK ? "%.110s-wal was deleted while this node used it; its contents were saved"
                                       : "%.110s-wal was deleted while this node used it; its contents are lost",
                   path);
    return GS_EIO;
}

static int rewrite(int fd, uint8_t *chunk) {
    off_t at = 0;
    ssize_t length;
    while ((length = pread(fd, chunk, CHUNK_BYTES, at)) > 0) {
        if (pwrite(fd, chunk, (size_t)length, at) != length) {
            return SQLITE_IOERR_WRITE;
        }
        at += length;
    }
    return length < 0 ? SQLITE_IOERR_READ : fsync(fd) != 0 ? SQLITE_IOERR_FSYNC : SQLITE_OK;
}

int gs_sqlite_rewrite_wal(struct gs_sqlite *sqlite) {
    const char *path = sqlite3_filename_wal(sqlite3_db_filename(sqlite->db, NULL));
    uint8_t *chunk = malloc(CHUNK_BYTES);
    int fd = open(path, O_RDWR | O_CLOEXEC); /* SQLite locks the database and the index of the WAL, not the WAL */
    int result = fd < 0 ? SQLITE_CANTOPEN : rewrite(fd, chunk);
    if (fd >= 0) {
        close(fd);
    }
    free(chunk);
    return result;
}
