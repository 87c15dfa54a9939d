/* A SQLite VFS that joins consecutive writes to the WAL. SQLite writes the header and the page of each frame with two
 * system calls. With this VFS, a commit of up to 23 pages needs two in all, once the WAL is being reused.
 *
 * Only frames that are not committed wait in the buffer. The header of a commit frame flushes the buffer, and the write
 * after it is not buffered. A transaction is therefore in the file before SQLite syncs it or shows it to readers, and a
 * write error still occurs before the commit's last frame is complete. Database files are wrapped by page_gap.c.
 * All other files are those of the default VFS. */
#include "node/store/sqlite/impl.h"

#include <pthread.h>
#include <stdalign.h>
#include <stddef.h>
#include <string.h>

enum {
    BUFFER_BYTES = 96 * 1024, /* the default VFS accepts less than 128 KiB in one write */
    GROWTH_BYTES = 4096,
    FRAME_HEADER_BYTES = 24,
    COMMIT_MARK_AT =
        4 /* the database's size in a commit frame, and zeros in other frames (sqlite.org/fileformat.html) */
};

/* Follows the default VFS's own file structure. */
struct wal_file {
    const sqlite3_io_methods *real;
    sqlite3_io_methods methods;
    uint8_t *bytes; /* owned; BUFFER_BYTES */
    sqlite3_int64 offset;
    sqlite3_int64 flushed_end; /* the greatest offset that a flush has reached since the last truncation */
    int length;
    bool committing; /* the last write was the header of a commit frame */
};

static sqlite3_vfs *default_vfs;
static sqlite3_vfs vfs;
static size_t wal_file_at;

union file_data {
    struct wal_file wal;
    struct gs_page_file pages;
};

void *gs_sqlite_file_data(sqlite3_file *file) {
    return (char *)file + wal_file_at;
}

static struct wal_file *wal_of(sqlite3_file *file) {
    return gs_sqlite_file_data(file);
}

/* If this fails, the frames are lost and their transaction is rolled back.
 *
 * The file grows in small writes. Linux sizes a folio of its page cache by the write that creates it, and every small
 * commit that later reuses a large folio marks all of it dirty. */
static int flush(sqlite3_file *file) {
    struct wal_file *wal = wal_of(file);
    const int length = wal->length;
    wal->length = 0;
    const bool grows = length > 0 && wal->offset + length > wal->flushed_end;
    const int step = grows ? GROWTH_BYTES : length;
    int result = SQLITE_OK;
    wal->flushed_end = grows ? wal->offset + length : wal->flushed_end;
    for (int at = 0; at < length && result == SQLITE_OK; at += step) {
        result = wal->real->xWrite(file, wal->bytes + at, length - at < step ? length - at : step, wal->offset + at);
    }
    return result;
}

static int write_wal(sqlite3_file *file, const void *bytes, int length, sqlite3_int64 offset) {
    struct wal_file *wal = wal_of(file);
    const bool direct = wal->committing || length > BUFFER_BYTES;
    const bool continues = offset == wal->offset + wal->length && length <= BUFFER_BYTES - wal->length;
    wal->committing = length == FRAME_HEADER_BYTES && memcmp((const char *)bytes + COMMIT_MARK_AT, "\0\0\0\0", 4) != 0;
    int result = direct || !continues ? flush(file) : SQLITE_OK;
    if (result != SQLITE_OK || direct) {
        return result != SQLITE_OK ? result : wal->real->xWrite(file, bytes, length, offset);
    }
    wal->offset = offset - wal->length;
    memcpy(wal->bytes + wal->length, bytes, (size_t)length);
    wal->length += length;
    return wal->committing ? flush(file) : SQLITE_OK;
}

static int read_wal(sqlite3_file *file, void *bytes, int length, sqlite3_int64 offset) {
    const struct wal_file *wal = wal_of(file);
    int result = offset < wal->offset + wal->length && offset + length > wal->offset ? flush(file) : SQLITE_OK;
    return result == SQLITE_OK ? wal->real->xRead(file, bytes, length, offset) : result;
}

static int sync_wal(sqlite3_file *file, int flags) {
    int result = flush(file);
    return result == SQLITE_OK ? wal_of(file)->real->xSync(file, flags) : result;
}

static int truncate_wal(sqlite3_file *file, sqlite3_int64 size) {
    int result = flush(file);
    wal_of(file)->flushed_end = size;
    return result == SQLITE_OK ? wal_of(file)->real->xTruncate(file, size) : result;
}

static int size_wal(sqlite3_file *file, sqlite3_int64 *ret_size) {
    int result = flush(file);
    return result == SQLITE_OK ? wal_of(file)->real->xFileSize(file, ret_size) : result;
}

/* Frames that are still in the buffer belong to a transaction that was rolled back. */
static int close_wal(sqlite3_file *file) {
    sqlite3_free(wal_of(file)->bytes);
    return wal_of(file)->real->xClose(file);
}

static int open_file(sqlite3_vfs *own, const char *name, sqlite3_file *file, int flags, int *ret_flags) {
    (void)own;
    int result = default_vfs->xOpen(default_vfs, name, file, flags, ret_flags);
    if (result == SQLITE_OK && (flags & SQLITE_OPEN_MAIN_DB) != 0 && (flags & SQLITE_OPEN_READWRITE) != 0) {
        return gs_sqlite_wrap_pages(file);
    }
    uint8_t *bytes = result == SQLITE_OK && (flags & SQLITE_OPEN_WAL) != 0 ? sqlite3_malloc(BUFFER_BYTES) : NULL;
    if (bytes == NULL) {
        return result; /* without memory for its buffer, a WAL is written directly */
    }
    struct wal_file *wal = wal_of(file);
    *wal = (struct wal_file){.real = file->pMethods, .methods = *file->pMethods, .bytes = bytes};
    wal->methods.xWrite = write_wal;
    wal->methods.xRead = read_wal;
    wal->methods.xSync = sync_wal;
    wal->methods.xTruncate = truncate_wal;
    wal->methods.xFileSize = size_wal;
    wal->methods.xClose = close_wal;
    file->pMethods = &wal->methods;
    return SQLITE_OK;
}

static void register_vfs(void) {
    const size_t alignment = alignof(union file_data);
    default_vfs = sqlite3_vfs_find(NULL);
    if (default_vfs == NULL) {
        return;
    }
    wal_file_at = ((size_t)default_vfs->szOsFile + alignment - 1) / alignment * alignment;
    vfs = *default_vfs;
    vfs.zName = "globalstate";
    vfs.szOsFile = (int)(wal_file_at + sizeof(union file_data));
    vfs.xOpen = open_file;
    if (sqlite3_vfs_register(&vfs, 0) != SQLITE_OK) {
        vfs.zName = NULL;
    }
}

const char *gs_sqlite_buffering_vfs(void) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, register_vfs); /* fails only for invalid arguments */
    return vfs.zName;
}
