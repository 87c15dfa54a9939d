#include "node/cli/leftovers.h"

#include "node/store/engine.h"
#include "node/store/lock_file.h"
#include "node/store/store.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static bool is_dots(const char *name) {
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0;
}

static bool is_empty(const char *path) {
    DIR *files = opendir(path);
    const struct dirent *entry = NULL;
    if (files == NULL) {
        return access(path, F_OK) != 0;
    }
    do {
        entry = readdir(files);
    } while (entry != NULL && is_dots(entry->d_name));
    (void)closedir(files);
    return entry == NULL;
}

void gs_leftovers_look(struct gs_leftovers *leftovers, const char *data_dir, const char *url) {
    const char *file = gs_store_file(url);
    char notes[PATH_MAX]; /* a new database receives these files, and is then their only copy */
    (void)snprintf(notes, sizeof notes, "%s/notes", data_dir);
    *leftovers = (struct gs_leftovers){.data_dir = data_dir,
                                       .url = url,
                                       .database = file,
                                       .made_dir = access(data_dir, F_OK) != 0,
                                       .was_empty = is_empty(data_dir),
                                       .had_database = file == NULL || access(file, F_OK) == 0 || !is_empty(notes)};
}

/* The node makes files, and folders of files. */
static void empty_folder(const char *path, int depth) {
    DIR *files = opendir(path);
    const struct dirent *entry;
    while (files != NULL && (entry = readdir(files)) != NULL) {
        char name[PATH_MAX];
        int length = snprintf(name, sizeof name, "%s/%s", path, entry->d_name);
        if (is_dots(entry->d_name) || length < 0 || (size_t)length >= sizeof name) {
            continue;
        }
        if (unlink(name) != 0 && depth > 0) {
            empty_folder(name, depth - 1);
            (void)rmdir(name);
        }
    }
    if (files != NULL) {
        (void)closedir(files);
    }
}

void gs_leftovers_remove_directory(const char *path) {
    empty_folder(path, 2);
    (void)rmdir(path);
}

bool gs_leftovers_has_records(const char *url) {
    struct gs_history_reader *reader = NULL;
    struct gs_problem problem = {0};
    uint64_t last = 0;
    uint64_t indexed = 0;
    if (gs_store_look(url, &reader, &problem) != 0) {
        return false; /* it has no tables yet */
    }
    bool read = reader->methods->begin(reader) == 0 && reader->methods->extent(reader, &last, &indexed) == 0;
    reader->methods->end(reader);
    reader->methods->close(reader);
    return read && last > 0;
}

void gs_leftovers_remove(const struct gs_leftovers *leftovers) {
    struct gs_problem problem = {0};
    int lock = -1;
    if (!leftovers->had_database && gs_lock_file_acquire(leftovers->database, &lock, &problem) == 0) {
        if (access(leftovers->database, F_OK) != 0 || !gs_leftovers_has_records(leftovers->url)) {
            gs_store_remove_files(leftovers->url);
            if (leftovers->was_empty) {
                empty_folder(leftovers->data_dir, 2);
            }
        }
        gs_lock_file_release(lock);
    }
    if (leftovers->was_empty) { /* only empty folders are removed */
        char notes[PATH_MAX];
        (void)snprintf(notes, sizeof notes, "%s/notes", leftovers->data_dir);
        (void)rmdir(notes);
    }
    if (leftovers->made_dir) {
        (void)rmdir(leftovers->data_dir);
    }
}
