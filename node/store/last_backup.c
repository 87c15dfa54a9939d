#include "node/store/last_backup.h"

#include "node/store/shared.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

/* The file has the format of a note but is not in the directory of notes, where an unreadable file prevents a start. */
#define NAME GS_NOTE_LAST_BACKUP

enum { DECIMAL = 10, TEXT_SIZE = 24, READABLE_BY_ALL = 0644 };

static int write_file(const char *data_dir, uint64_t made_ms) {
    char text[TEXT_SIZE];
    char path[PATH_MAX];
    int length = snprintf(text, sizeof text, "%" PRIu64 "\n", made_ms);
    int error = gs_notes_put(data_dir, NAME, gs_slice_make(text, (size_t)length));
    (void)snprintf(path, sizeof path, "%s/" NAME ".note", data_dir);
    /* The backup may run as another user than the node. */
    return error == 0 && chmod(path, READABLE_BY_ALL) == 0 ? 0 : GS_EIO;
}

int gs_last_backup_write(const char *url, const char *data_dir, uint64_t made_ms, struct gs_problem *problem) {
    struct gs_shared *shared = NULL;
    struct gs_shared_state state = {0};
    if (gs_shared_open(url, GS_SHARED_WRITER, &shared) != 0) {
        return gs_problem_set(problem, GS_ENOMEM, NULL, "%s", gs_error_message(GS_ENOMEM));
    }
    bool has_file = write_file(data_dir, made_ms) == 0;
    int error = shared != NULL ? shared->methods->read_state(shared, &state, problem) : 0;
    if (error == 0 && shared != NULL && state.in_use) {
        error = shared->methods->record_backup(shared, made_ms, problem);
    } else if (error == 0 && !has_file) {
        error = gs_problem_set(problem, GS_EIO, NULL, "cannot write to the data directory %s", data_dir);
    }
    gs_shared_close(shared);
    return error;
}

uint64_t gs_last_backup_read(const char *data_dir) {
    struct gs_buffer text = {0};
    uint64_t made_ms = 0;
    int error = gs_notes_read(data_dir, NAME, &text);
    gs_buffer_byte(&text, '\0');
    if (error == 0 && text.failed == 0) {
        char *end = NULL;
        uint64_t number = strtoull((const char *)text.bytes, &end, DECIMAL);
        made_ms = *end == '\n' && number <= INT64_MAX ? number : 0;
    }
    gs_buffer_close(&text);
    return made_ms;
}
