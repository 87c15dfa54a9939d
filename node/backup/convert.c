#include "node/backup/convert.h"

#include "node/backup/files.h"
#include "node/backup/log_copy.h"
#include "node/backup/rewind.h"
#include "node/backup/successor.h"
#include "node/base/system/file.h"
#include "node/core/recover.h"
#include "node/store/audit/copy.h"
#include "node/store/engine.h"
#include "node/store/lock_file.h"
#include "node/store/notes.h"
#include "node/store/restore.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { URL_MAX = PATH_MAX + 64 };

struct conversion {
    const char *path;
    const struct gs_backup_location *to;
    struct gs_restore_options *options;
    const struct gs_conversion_methods *methods;
    char source[URL_MAX];    /* the store in the backup, or its rewound copy */
    char old_store[URL_MAX]; /* the store that the data directory may still have */
    int old_store_lock;
    struct gs_store *store;
    struct gs_problem *problem;
};

/* Returns 0 if the store cannot be read. */
static uint64_t last_position(const char *url) {
    struct gs_history_reader *reader = NULL;
    uint64_t last = 0;
    uint64_t indexed = 0;
    if (gs_store_look(url, &reader, NULL) != 0) {
        return 0;
    }
    const bool is_known = reader->methods->begin(reader) == 0 && reader->methods->extent(reader, &last, &indexed) == 0;
    reader->methods->end(reader);
    reader->methods->close(reader);
    return is_known ? last : 0;
}

/* The restore replaces the notes, so no node may run in the data directory. */
static int lock_old_store(struct conversion *conversion) {
    const char *file = gs_store_file(conversion->old_store);
    struct gs_problem cause = {0};
    if (access(file, F_OK) != 0) {
        return 0;
    }
    const int error = gs_lock_file_acquire(file, &conversion->old_store_lock, &cause);
    if (error != 0) {
        return gs_problem_set(conversion->problem, error, NULL, "%s%s",
                              error == GS_EBUSY ? "stop the node first, or use another data directory: " : "",
                              cause.detail);
    }
    const uint64_t stored = last_position(conversion->old_store);
    const uint64_t backed_up = last_position(conversion->source);
    conversion->options->ret_has_old_store = true;
    conversion->options->ret_left_behind = stored > backed_up ? stored - backed_up : 0;
    return 0;
}

/* With the notes of a new timeline, a node that opened the old store would replicate the discarded events. The database
 * file is renamed last, so that an interrupted restore finds it again. */
static int rename_old_store(const struct conversion *conversion) {
    const char *file = gs_store_file(conversion->old_store);
    const char *const *first = gs_store_engine_of(conversion->old_store, NULL)->file_suffixes;
    const char *const *suffix = first;
    char from[2 * URL_MAX], to[2 * URL_MAX];
    (void)snprintf(to, sizeof to, "%s" GS_BEFORE_RESTORE, file);
    if (access(to, F_OK) == 0) {
        return gs_problem_set(conversion->problem, GS_EBUSY, NULL, "%s already exists; move it aside", to);
    }
    while (*suffix != NULL) {
        suffix++;
    }
    while (suffix != first) {
        suffix--;
        (void)snprintf(from, sizeof from, "%s%s", file, *suffix);
        (void)snprintf(to, sizeof to, "%s" GS_BEFORE_RESTORE "%s", file, *suffix);
        if (access(to, F_OK) != 0 && rename(from, to) != 0 && errno != ENOENT) {
            return gs_problem_set(conversion->problem, GS_EIO, NULL, "cannot rename %s: %s", from, strerror(errno));
        }
    }
    return gs_file_sync(conversion->to->data_dir, conversion->problem);
}

static int build_index(struct gs_store *store, const struct gs_copy_progress *progress, struct gs_problem *problem) {
    int error = 0;
    for (bool more = true; error == 0 && more;) {
        progress->report(progress->context, "indexing", "records", store->projected, store->stored);
        error = store->methods->project(store, UINT32_MAX, &more);
    }
    if (error != 0) {
        return gs_problem_set(problem, error, NULL, "cannot build the history index: %s", gs_error_message(error));
    }
    progress->report(progress->context, "indexing", "records", store->projected, store->stored);
    return 0;
}

static int fill_database(const struct conversion *conversion, struct gs_history_reader *reader) {
    struct gs_restore_options *options = conversion->options;
    struct gs_problem *problem = conversion->problem;
    struct gs_store *store = conversion->store;
    const struct gs_audit_location from = {.url = conversion->source, .directory = conversion->path};
    const struct gs_audit_location to = {.url = conversion->to->store, .directory = conversion->to->data_dir};
    uint64_t last = 0;
    int error = conversion->methods->copy_tables(store, gs_store_file(conversion->source), &options->progress, problem);
    error = error != 0 ? error : gs_log_copy(reader, store, &options->progress, &last, problem);
    error = error != 0 ? error : gs_backup_settle_shard(store, options, problem);
    error = error != 0 ? error : build_index(store, &options->progress, problem);
    return error != 0 ? error : gs_audit_copy(from, to, &options->progress, problem);
}

/* The old store may be of a release that has its notes in files. Without `self`, it cannot continue its incarnation.
 * If the saved folder exists, the other one is from an interrupted conversion. */
static int preserve_old_store(const struct conversion *conversion) {
    struct gs_problem *problem = conversion->problem;
    char notes[PATH_MAX], saved[PATH_MAX];
    int error = gs_backup_path(conversion->to->data_dir, "notes", notes, problem);
    error = error != 0 ? error : gs_backup_path(conversion->to->data_dir, "notes" GS_BEFORE_RESTORE, saved, problem);
    if (error == 0 && access(saved, F_OK) != 0 && access(notes, F_OK) == 0) {
        error = gs_notes_remove(notes, GS_NOTE_SELF) == 0
                    ? gs_file_commit(notes, saved, problem)
                    : gs_problem_set(problem, GS_EIO, NULL, "cannot write to %s", notes);
    }
    return error != 0 || !conversion->options->has_at ? error : rename_old_store(conversion);
}

/* The point-in-time recovery runs on a copy in the backup's own engine. */
static int rewind_copy(const struct conversion *conversion, const char *url, const struct gs_backup *backup) {
    const struct gs_backup_location copy = {.store = url, .data_dir = conversion->to->data_dir};
    gs_store_remove_files(url); /* of an interrupted restore */
    struct gs_destination destination = gs_destination_make(&copy, conversion->options);
    int error =
        conversion->options->has_at ? gs_destination_fill(&destination, conversion->path, conversion->problem) : 0;
    error = error != 0 ? error : gs_backup_rewind(&destination, conversion->path, backup, conversion->problem);
    if (error == 0 && destination.store != NULL) {
        error = destination.engine->restore->finish(destination.store, conversion->problem);
    }
    gs_destination_close(&destination, error);
    return error;
}

int gs_backup_convert(const char *path, const struct gs_backup *backup, struct gs_destination *destination,
                      struct gs_problem *problem) {
    const struct gs_store_engine *source = gs_store_engine_named(backup->engine);
    const struct gs_backup_location *to = destination->to;
    struct gs_restore_options *options = destination->options;
    struct conversion conversion = {.path = path,
                                    .to = to,
                                    .options = options,
                                    .methods = destination->engine->conversion,
                                    .old_store_lock = -1,
                                    .problem = problem};
    struct gs_history_reader *reader = NULL;
    char copy[URL_MAX];
    (void)snprintf(copy, URL_MAX, "%s%s/rewound.part", source->prefixes[0], to->data_dir);
    (void)snprintf(conversion.source, URL_MAX, "%s%s/%s", source->prefixes[0], options->has_at ? to->data_dir : path,
                   options->has_at ? "rewound.part" : source->dump_file);
    (void)snprintf(conversion.old_store, URL_MAX, GS_STORE_DEFAULT_PREFIX "%s" GS_STORE_DEFAULT_FILE, to->data_dir);
    int error = lock_old_store(&conversion);
    error = error != 0 ? error : gs_destination_fill(destination, NULL, problem);
    conversion.store = destination->store;
    if (error == 0) {
        error = rewind_copy(&conversion, copy, backup);
        error = error != 0 ? error : gs_store_look(conversion.source, &reader, problem);
        error = error != 0 ? error : fill_database(&conversion, reader);
        if (reader != NULL) {
            reader->methods->close(reader);
        }
        gs_store_remove_files(copy);
    }
    error = error != 0 || !options->ret_has_old_store ? error : preserve_old_store(&conversion);
    error = error != 0 ? error : gs_destination_finish(destination, path, backup, problem);
    gs_lock_file_release(conversion.old_store_lock);
    return error;
}
