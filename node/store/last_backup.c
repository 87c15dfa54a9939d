#include "node/store/last_backup.h"

#include "node/base/system/file.h"
#include "node/store/shared.h"

#include <inttypes.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* The file has the format of a note but is not in the directory of notes, where an unreadable file prevents a start.
 * Its first line has the time. The second one has the verified prefix, and is absent in files of release 0.5. The file
 * needs no checksum, because a damaged prefix does not match the log. */
#define NAME GS_NOTE_LAST_BACKUP

enum { DECIMAL = 10, HEX_LENGTH = 2 * GS_HASH_SIZE, TEXT_SIZE = 48 + HEX_LENGTH, READABLE_BY_ALL = 0644 };

static int write_file(const char *data_dir, const struct gs_last_backup *backup) {
    char text[TEXT_SIZE];
    char heads[HEX_LENGTH + 1];
    char path[PATH_MAX];
    sodium_bin2hex(heads, sizeof heads, backup->verified.heads.bytes, GS_HASH_SIZE);
    int length =
        snprintf(text, sizeof text, "%" PRIu64 "\n%" PRIu64 " %s\n", backup->made_ms, backup->verified.position, heads);
    (void)snprintf(path, sizeof path, "%s/" NAME ".note", data_dir);
    const int error = gs_file_replace(path, text, (size_t)length, NULL);
    /* The backup may run as another user than the node. */
    return error == 0 && chmod(path, READABLE_BY_ALL) == 0 ? 0 : GS_EIO;
}

int gs_last_backup_write(const char *url, const char *data_dir, const struct gs_last_backup *backup,
                         struct gs_problem *problem) {
    struct gs_shared *shared = NULL;
    struct gs_shared_state state = {0};
    gs_shared_open(url, GS_SHARED_WRITER, &shared);
    bool has_file = write_file(data_dir, backup) == 0;
    int error = shared != NULL ? shared->methods->read_state(shared, &state, problem) : 0;
    if (error == 0 && shared != NULL && state.in_use) {
        error = shared->methods->record_backup(shared, backup->made_ms, problem);
    } else if (error == 0 && !has_file) {
        error = gs_problem_set(problem, GS_EIO, NULL, "cannot write to the data directory %s", data_dir);
    }
    gs_shared_close(shared);
    return error;
}

static struct gs_verified_prefix parse_prefix(const char *line) {
    char *end = NULL;
    struct gs_verified_prefix prefix = {.position = strtoull(line, &end, DECIMAL)};
    const bool is_valid = *end == ' ' && strlen(end + 1) >= HEX_LENGTH &&
                          sodium_hex2bin(prefix.heads.bytes, GS_HASH_SIZE, end + 1, HEX_LENGTH, NULL, NULL, NULL) == 0;
    return is_valid ? prefix : (struct gs_verified_prefix){0};
}

struct gs_last_backup gs_last_backup_read(const char *data_dir) {
    struct gs_buffer text = {0};
    struct gs_last_backup backup = {0};
    int error = gs_notes_read(data_dir, NAME, &text);
    gs_buffer_byte(&text, '\0');
    if (error == 0) {
        char *end = NULL;
        uint64_t number = strtoull((const char *)text.bytes, &end, DECIMAL);
        if (*end == '\n' && number <= INT64_MAX) {
            backup = (struct gs_last_backup){.made_ms = number, .verified = parse_prefix(end + 1)};
        }
    }
    gs_buffer_close(&text);
    return backup;
}
