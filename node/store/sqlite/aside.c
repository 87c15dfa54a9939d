/* This code exists only for old data: it reads the copies of the log that releases up to 0.8 have set aside, and
 * runs during each erasure to remove the erased data from them. */
#include "node/store/engines.h"
#include "node/store/sqlite/impl.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { COPY_PATH_MAX = PATH_MAX + 40 };

/* Sets `ret_path` to the first copy that was made at `*ms` or later, and `*ms` to its time. GS_ENOTFOUND, GS_EIO. */
static int find_copy(const char *path, uint64_t *ms, char ret_path[COPY_PATH_MAX]) {
    static const char infix[] = ".aside-";
    char real[PATH_MAX];
    if (realpath(path, real) == NULL) {
        return GS_EIO;
    }
    char *name = strrchr(real, '/') + 1;
    const size_t length = strlen(name);
    char folder[PATH_MAX];
    (void)snprintf(folder, sizeof folder, "%.*s", (int)(name - real), real);
    DIR *directory = opendir(folder);
    if (directory == NULL) {
        return GS_EIO;
    }
    uint64_t first = UINT64_MAX;
    for (const struct dirent *entry = readdir(directory); entry != NULL; entry = readdir(directory)) {
        if (strncmp(entry->d_name, name, length) != 0 ||
            strncmp(entry->d_name + length, infix, sizeof infix - 1) != 0) {
            continue;
        }
        const char *digits = entry->d_name + length + sizeof infix - 1;
        const uint64_t made_ms = strtoull(digits, NULL, 10);
        const bool is_copy = *digits > '0' && digits[strspn(digits, "0123456789")] == '\0';
        first = is_copy && made_ms >= *ms && made_ms < first ? made_ms : first;
    }
    (void)closedir(directory); /* it was only read */
    if (first == UINT64_MAX) {
        return GS_ENOTFOUND;
    }
    *ms = first;
    (void)snprintf(ret_path, COPY_PATH_MAX, "%s%s%llu", real, infix, (unsigned long long)first);
    return 0;
}

bool gs_sqlite_has_asides(const char *path) {
    return find_copy(path, &(uint64_t){0}, (char[COPY_PATH_MAX]){0}) == 0;
}

/* A copy whose log is whole is recovered from that log afterwards. A copy with a base needs its checkpoint. */
static int drop_states(sqlite3 *db, const struct gs_aside_removal *removal) {
    static const char *const deletes[] = {"DELETE FROM aggregate_states WHERE type = ?1 AND id = ?2 AND ?3 > 0",
                                          "DELETE FROM state_piece_uses WHERE type = ?1 AND id = ?2 AND ?3 > 0"};
    int result = sqlite3_exec(db,
                              "DELETE FROM checkpoints WHERE NOT EXISTS (SELECT 1 FROM log_base); "
                              "DELETE FROM kept_entries WHERE journal = 1 OR NOT EXISTS (SELECT 1 FROM log_base)",
                              NULL, NULL, NULL);
    const bool has_pieces =
        sqlite3_table_column_metadata(db, NULL, "state_piece_uses", NULL, NULL, NULL, NULL, NULL, NULL) == SQLITE_OK;
    for (uint32_t i = 0; i < removal->count && result == SQLITE_OK; i++) {
        result = gs_sqlite_run_on_state(db, deletes[0], &removal->states[i]);
        result =
            result == SQLITE_OK && has_pieces ? gs_sqlite_run_on_state(db, deletes[1], &removal->states[i]) : result;
    }
    return result;
}

/* Strips the row after `*position`. SQLITE_DONE if there is none. A corrupt row is skipped. */
static int strip_next(sqlite3 *db, sqlite3_stmt *next, const struct gs_aside_removal *removal, uint64_t *position,
                      size_t *bytes) {
    struct gs_log_row row;
    struct gs_buffer stripped = {0};
    struct gs_buffer room = {0};
    int result = sqlite3_bind_int64(next, 1, (int64_t)*position);
    result = result == SQLITE_OK ? sqlite3_step(next) : result;
    if (result == SQLITE_ROW) {
        *position = (uint64_t)sqlite3_column_int64(next, 0);
        int error = gs_sqlite_row_load(next, &room, &row);
        *bytes += error == 0 ? row.record.length : (size_t)sqlite3_column_bytes(next, 5);
        error = error != 0 ? error : removal->strip(removal->context, row.record, &stripped);
        stripped.length = error == 0 ? stripped.length : 0;
        result = SQLITE_OK;
    }
    (void)sqlite3_reset(next); /* repeats the error of the step */
    if (stripped.length > 0) {
        row.record = gs_slice_make(stripped.bytes, stripped.length);
        row = room.length > 0 ? gs_sqlite_row_compress(&row, &room) : row; /* the copy may have an earlier schema */
        result = gs_sqlite_update_row(db, &row);
    }
    gs_buffer_close(&room);
    gs_buffer_close(&stripped);
    return result;
}

static int strip_some(sqlite3 *db, const struct gs_aside_removal *removal, struct gs_aside_cursor *cursor) {
    sqlite3_stmt *next = NULL;
    size_t bytes = 0;
    int result = sqlite3_exec(db, "PRAGMA secure_delete = ON; BEGIN IMMEDIATE", NULL, NULL, NULL);
    if (result == SQLITE_OK && cursor->position == 0 &&
        sqlite3_table_column_metadata(db, NULL, "notes", NULL, NULL, NULL, NULL, NULL, NULL) == SQLITE_OK) {
        result = sqlite3_exec(db, "DELETE FROM notes", NULL, NULL, NULL); /* the store itself has kept them */
    }
    result = result == SQLITE_OK && cursor->position == 0 && removal->count > 0 ? drop_states(db, removal) : result;
    if (result == SQLITE_OK) {
        result = sqlite3_prepare_v2(db,
                                    "SELECT position, origin, first_seq, last_seq, checksum, record FROM delta_log "
                                    "WHERE position > ?1 ORDER BY position LIMIT 1",
                                    -1, &next, NULL);
    }
    for (uint32_t i = 0; result == SQLITE_OK && i < GS_ASIDE_ROWS_AT_ONCE && bytes < GS_ASIDE_BYTES_AT_ONCE; i++) {
        result = strip_next(db, next, removal, &cursor->position, &bytes);
    }
    (void)sqlite3_finalize(next); /* repeats the error of the step */
    if (result == SQLITE_DONE) {
        *cursor = (struct gs_aside_cursor){.made_ms = cursor->made_ms + 1};
        result = SQLITE_OK;
    }
    return result == SQLITE_OK ? sqlite3_exec(db, "COMMIT", NULL, NULL, NULL) : result;
}

int gs_sqlite_strip_asides(const char *path, const struct gs_aside_removal *removal, struct gs_aside_cursor *cursor,
                           struct gs_problem *problem) {
    char copy[COPY_PATH_MAX];
    struct gs_aside_cursor next = *cursor;
    sqlite3 *db = NULL;
    int error = find_copy(path, &next.made_ms, copy);
    if (error != 0) {
        return error;
    }
    next.position = next.made_ms == cursor->made_ms ? next.position : 0;
    int result = sqlite3_open_v2(copy, &db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, gs_sqlite_buffering_vfs());
    result = result == SQLITE_OK ? strip_some(db, removal, &next) : result;
    if (result != SQLITE_OK) {
        (void)gs_sqlite_problem(problem, NULL, copy, result);
    }
    (void)sqlite3_close(db); /* rolls back what is not committed */
    *cursor = result == SQLITE_OK ? next : *cursor;
    return result == SQLITE_OK ? 0 : gs_sqlite_error(result) == GS_EBUSY ? GS_EBUSY : GS_EIO;
}
