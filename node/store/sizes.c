#include "node/store/sizes.h"

#include "node/store/engine.h"
#include "node/store/engines.h"

#include <globalstate/codec.h>

#include <dirent.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static atomic_bool has_old_log;

bool gs_sizes_found_old_log(void) {
    return has_old_log;
}

static enum gs_size_kind kind_of(const char *name) {
    static const struct {
        const char *prefix;
        enum gs_size_kind kind;
    } kinds[] = {{"delta_log", GS_SIZE_HISTORY},  {"log_", GS_SIZE_HISTORY},          {"event_", GS_SIZE_HISTORY},
                 {"finder.db", GS_SIZE_HISTORY},  {"audit", GS_SIZE_AUDIT},           {"aggregate", GS_SIZE_STATES},
                 {"state_piece", GS_SIZE_STATES}, {"current_states", GS_SIZE_STATES}, {"kept_", GS_SIZE_STATES},
                 {"checkpoints", GS_SIZE_STATES}, {"cache_metadata", GS_SIZE_STATES}};
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        if (strncmp(name, kinds[i].prefix, strlen(kinds[i].prefix)) == 0) {
            return kinds[i].kind;
        }
    }
    return GS_SIZE_OTHER;
}

void gs_sizes_add(struct gs_sizes *sizes, const char *name, bool is_file, uint64_t bytes) {
    sizes->has_old_log |= !is_file && strstr(name, "delta_log_aside_") == name;
    const bool is_named =
        sizes->count < GS_SIZES_MAX - 1 && strlen(name) <= GS_SIZE_NAME_MAX && gs_utf8_valid(name, strlen(name));
    name = is_named ? name : "(others)";
    struct gs_size *item = sizes->items;
    while (item < sizes->items + sizes->count &&
           (strcmp(item->name, name) != 0 || (is_named && item->is_file != is_file))) {
        item++;
    }
    if (item == sizes->items + sizes->count) {
        *item = (struct gs_size){.is_file = is_file, .kind = kind_of(name)};
        memcpy(item->name, name, strlen(name) + 1);
        sizes->count++;
    }
    item->bytes += bytes;
}

/* The node's folders have no subfolders. A file that is deleted meanwhile counts as empty. */
static uint64_t measure_entry(int parent, const char *name) {
    struct stat about;
    if (fstatat(parent, name, &about, 0) != 0) {
        return 0;
    }
    uint64_t bytes = S_ISREG(about.st_mode) ? (uint64_t)about.st_size : 0;
    const int descriptor = S_ISDIR(about.st_mode) ? openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    DIR *folder = descriptor >= 0 ? fdopendir(descriptor) : NULL;
    for (const struct dirent *entry; folder != NULL && (entry = readdir(folder)) != NULL;) {
        bytes +=
            fstatat(descriptor, entry->d_name, &about, 0) == 0 && S_ISREG(about.st_mode) ? (uint64_t)about.st_size : 0;
    }
    if (folder != NULL) {
        closedir(folder);
    } else if (descriptor >= 0) {
        close(descriptor);
    }
    return bytes;
}

/* The file of an embedded store is mostly history, and may be outside the data directory. */
static void measure_store_file(const char *path, const char *name, struct gs_sizes *sizes) {
    char wal[4096];
    (void)snprintf(wal, sizeof wal, "%s-wal", path);
    gs_sizes_add(sizes, name, true, measure_entry(AT_FDCWD, path));
    sizes->items[0].kind = GS_SIZE_HISTORY;
    gs_sizes_add(sizes, GS_SIZE_WRITE_AHEAD, true, measure_entry(AT_FDCWD, wal));
}

int gs_sizes_measure(const char *url, const char *directory, struct gs_sizes *ret_sizes) {
    const struct gs_store_engine *engine = gs_store_engine_of(url, NULL);
    const char *file = gs_store_file(url);
    const char *file_name = file != NULL && strrchr(file, '/') != NULL ? strrchr(file, '/') + 1 : file;
    struct gs_sizes sizes = {0};
    const int error = engine != NULL && engine->measure != NULL ? engine->measure(url, &sizes) : 0;
    if (error != 0) {
        return error;
    }
    if (file != NULL) {
        measure_store_file(file, file_name, &sizes);
    }
    DIR *folder = opendir(directory);
    for (const struct dirent *entry; folder != NULL && (entry = readdir(folder)) != NULL;) {
        char name[sizeof entry->d_name];
        const char *journal =
            strstr(entry->d_name, "-wal") != NULL ? strstr(entry->d_name, "-wal") : strstr(entry->d_name, "-shm");
        (void)snprintf(name, sizeof name, "%.*s",
                       journal != NULL ? (int)(journal - entry->d_name) : (int)sizeof name - 1, entry->d_name);
        if (name[0] != '.' && (file == NULL || strcmp(name, file_name) != 0)) {
            gs_sizes_add(&sizes, journal != NULL ? GS_SIZE_WRITE_AHEAD : name, true,
                         measure_entry(dirfd(folder), entry->d_name));
        }
    }
    if (folder != NULL) {
        closedir(folder);
    }
    has_old_log = file != NULL ? gs_sqlite_has_asides(file) : sizes.has_old_log;
    *ret_sizes = sizes;
    return 0;
}
