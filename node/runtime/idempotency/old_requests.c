#include "node/runtime/idempotency/old_requests.h"

#include "node/base/clock.h"
#include "node/runtime/idempotency/key_indexes.h"
#include "node/runtime/idempotency/request_search.h"
#include "node/store/removal_clock.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* An event loop reads at most this many filters. More would take longer than a hand-off to another thread. */
enum { PROBES_MAX = 64 };

struct gs_old_requests {
    char path[PATH_MAX - 2 * GS_RUN_NAME_SIZE];
    uint64_t keep_ms;
    struct gs_key_indexes *indexes;
    struct gs_key_files files;
    pthread_mutex_t adding;   /* serializes the addition and removal of files */
    pthread_rwlock_t lock;    /* guards the following members; the files themselves never change */
    struct gs_run_name *runs; /* sorted */
    uint32_t count, capacity;
    uint64_t expired_ms; /* files with older keys only have been removed */
};

static void make_path(const struct gs_old_requests *requests, const struct gs_run_name *name, char ret_path[PATH_MAX]) {
    char text[GS_RUN_NAME_SIZE];
    gs_run_name_write(name, text);
    snprintf(ret_path, PATH_MAX, "%s/%s", requests->path, text);
}

/* Makes the file searchable. Returns 0, GS_ENOMEM, GS_EIO, or GS_ECORRUPT if it is incomplete. */
static int register_file(struct gs_old_requests *requests, struct gs_run_name name) {
    struct gs_request_run run;
    int error = gs_request_run_open(requests->path, &name, &run);
    if (error != 0) {
        return error == GS_ENOTFOUND ? GS_ECORRUPT : error;
    }
    name.count = run.count;
    gs_request_run_close(&run);
    error = requests->indexes != NULL ? gs_key_indexes_add(requests->indexes, &name) : 0;
    pthread_rwlock_wrlock(&requests->lock);
    error = error != 0 ? error
                       : gs_array_grow(NULL, &requests->runs, requests->count, &requests->capacity, 16, sizeof name);
    if (error == 0) {
        uint32_t at = requests->count++;
        for (; requests->indexes != NULL && at > 0 && gs_run_name_compare(&requests->runs[at - 1], &name) > 0; at--) {
            requests->runs[at] = requests->runs[at - 1];
        }
        requests->runs[at] = name;
    }
    pthread_rwlock_unlock(&requests->lock);
    return error;
}

static int find(void *context, const struct gs_idempotency *key, uint64_t since_mono_ms, bool may_block,
                struct gs_arena *arena, const struct gs_idempotency_entry **ret_entry) {
    const struct gs_old_requests *requests = context;
    struct gs_request_search search;
    gs_request_search_begin(&search, requests->path, key, arena);
    const int error = gs_key_indexes_find(requests->indexes, search.fingerprint, since_mono_ms, may_block,
                                          gs_request_search_run, &search);
    if (error == 0) {
        *ret_entry = gs_request_search_result(&search);
    }
    return error;
}

static uint32_t read_newest(void *context, uint32_t count, struct gs_buffer *out) {
    struct gs_old_requests *requests = context;
    pthread_rwlock_rdlock(&requests->lock);
    count = gs_request_search_newest(requests->path, requests->runs, requests->count, count, out);
    pthread_rwlock_unlock(&requests->lock);
    return count;
}

struct gs_old_requests *gs_old_requests_open(const char *path, uint64_t keep_ms) {
    struct gs_old_requests *requests = calloc(1, sizeof *requests);
    if (requests == NULL) {
        return NULL;
    }
    snprintf(requests->path, sizeof requests->path, "%s", path);
    requests->keep_ms = keep_ms;
    requests->files = (struct gs_key_files){.context = requests, .find = find, .read_newest = read_newest};
    pthread_mutex_init(&requests->adding, NULL);
    pthread_rwlock_init(&requests->lock, NULL);
    DIR *folder = opendir(path);
    const struct dirent *entry;
    while (folder != NULL && (entry = readdir(folder)) != NULL) {
        struct gs_run_name name;
        if (entry->d_name[0] != '.' &&
            (!gs_run_name_read(entry->d_name, &name) || register_file(requests, name) == GS_ECORRUPT)) {
            (void)unlinkat(dirfd(folder), entry->d_name, 0); /* a partial file that a crash has left */
        }
    }
    if (folder != NULL) {
        (void)closedir(folder);
    }
    if (requests->count > 0) {
        qsort(requests->runs, requests->count, sizeof *requests->runs, gs_run_name_compare);
    }
    char indexes[PATH_MAX];
    snprintf(indexes, sizeof indexes, "%s.index", requests->path);
    requests->indexes = gs_key_indexes_open(indexes, path, requests->runs, requests->count);
    if (requests->indexes == NULL) {
        gs_old_requests_close(requests);
        return NULL;
    }
    return requests;
}

void gs_old_requests_close(struct gs_old_requests *requests) {
    if (requests == NULL) {
        return;
    }
    gs_key_indexes_close(requests->indexes);
    free(requests->runs);
    pthread_mutex_destroy(&requests->adding);
    pthread_rwlock_destroy(&requests->lock);
    free(requests);
}

const struct gs_key_files *gs_old_requests_files(const struct gs_old_requests *requests) {
    return &requests->files;
}

uint32_t gs_old_requests_settle(struct gs_old_requests *requests) {
    return gs_key_indexes_settle(requests->indexes);
}

/* Removes the files whose newest request is older. The caller holds `adding`. */
static void remove_older(struct gs_old_requests *requests, uint64_t before_ms) {
    uint32_t removed = 0;
    for (; removed < requests->count && requests->runs[removed].newest_ms < before_ms; removed++) {
        char path[PATH_MAX];
        make_path(requests, &requests->runs[removed], path);
        (void)unlink(path);
    }
    pthread_rwlock_wrlock(&requests->lock);
    requests->expired_ms = before_ms > requests->expired_ms ? before_ms : requests->expired_ms;
    requests->count -= removed;
    if (removed > 0) {
        memmove(requests->runs, requests->runs + removed, requests->count * sizeof *requests->runs);
    }
    pthread_rwlock_unlock(&requests->lock);
    gs_key_indexes_expire(requests->indexes, before_ms);
}

static int write_all(int file, const void *bytes, size_t length) {
    const uint8_t *at = bytes;
    while (length > 0) {
        ssize_t written = write(file, at, length);
        if (written <= 0 && errno != EINTR) {
            return GS_EIO;
        }
        at += written > 0 ? written : 0;
        length -= written > 0 ? (size_t)written : 0;
    }
    return 0;
}

static int write_part(void *file, struct gs_slice bytes) {
    return write_all(*(const int *)file, bytes.bytes, bytes.length);
}

/* Writes the file atomically, even across a power failure. */
static int write_file(const struct gs_old_requests *requests, const char *path, gs_old_requests_source source,
                      void *context) {
    char new_path[PATH_MAX];
    snprintf(new_path, sizeof new_path, "%s/new", requests->path);
    if (mkdir(requests->path, 0700) != 0 && errno != EEXIST) {
        return GS_EIO;
    }
    int file = open(new_path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (file < 0) {
        return GS_EIO;
    }
    int error = source(context, strrchr(path, '/') + 1, write_part, &file);
    error = error == 0 && fsync(file) != 0 ? GS_EIO : error;
    close(file);
    if (error != 0 || rename(new_path, path) != 0) {
        (void)unlink(new_path);
        return error != 0 ? error : GS_EIO;
    }
    int folder = open(requests->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    error = folder < 0 || fsync(folder) != 0 ? GS_EIO : 0;
    if (folder >= 0) {
        close(folder);
    }
    return error;
}

/* `context` points to two slices: the index and the entries. */
static int write_run(void *context, const char *name, gs_old_requests_sink sink, void *file) {
    const struct gs_slice *parts = context;
    (void)name;
    int error = sink(file, parts[0]);
    return error != 0 ? error : sink(file, parts[1]);
}

/* The caller holds `adding`. */
static int add_file(struct gs_old_requests *requests, const struct gs_run_name *name, gs_old_requests_source source,
                    void *context) {
    char path[PATH_MAX];
    make_path(requests, name, path);
    int error = write_file(requests, path, source, context);
    if (error == 0 && (error = register_file(requests, *name)) != 0) {
        (void)unlink(path);
    }
    return error;
}

int gs_old_requests_add(struct gs_old_requests *requests, struct gs_slice entries) {
    struct gs_buffer index = {0};
    struct gs_run_name name = {0};
    randombytes_buf(&name.number, sizeof name.number); /* the processes of a region must never choose the same name */
    pthread_mutex_lock(&requests->adding);
    int error = gs_request_run_index(entries, &index, &name.newest_ms);
    if (error == 0) {
        struct gs_slice parts[] = {gs_slice_make(index.bytes, index.length), entries};
        error = add_file(requests, &name, write_run, parts);
    }
    gs_buffer_close(&index);
    uint64_t now_ms = gs_removal_clock_cap(name.newest_ms);
    if (error == 0 && now_ms > requests->keep_ms) {
        remove_older(requests, now_ms - requests->keep_ms);
    }
    pthread_mutex_unlock(&requests->adding);
    return error;
}

bool gs_old_requests_has(struct gs_old_requests *requests, const char *text) {
    struct gs_run_name name;
    pthread_rwlock_rdlock(&requests->lock);
    const bool found = gs_run_name_read(text, &name) && requests->count > 0 &&
                       bsearch(&name, requests->runs, requests->count, sizeof name, gs_run_name_compare) != NULL;
    pthread_rwlock_unlock(&requests->lock);
    return found;
}

int gs_old_requests_import(struct gs_old_requests *requests, const char *text, gs_old_requests_source source,
                           void *context) {
    struct gs_run_name name;
    if (!gs_run_name_read(text, &name)) {
        return GS_ECORRUPT;
    }
    pthread_mutex_lock(&requests->adding);
    const int error = gs_old_requests_has(requests, text) ? 0 : add_file(requests, &name, source, context);
    pthread_mutex_unlock(&requests->adding);
    return error;
}

/* The list changes only under `adding`, so lookups can continue during a slow visit. */
int gs_old_requests_visit(struct gs_old_requests *requests, gs_old_requests_visitor visit, void *context,
                          uint64_t *ret_expired_ms) {
    int error = 0;
    pthread_mutex_lock(&requests->adding);
    for (size_t i = 0; error == 0 && i < requests->count; i++) {
        error = visit(context, requests->path, &requests->runs[i]);
    }
    *ret_expired_ms = requests->expired_ms;
    pthread_mutex_unlock(&requests->adding);
    return error;
}

void gs_old_requests_expire(struct gs_old_requests *requests, uint64_t before_ms) {
    pthread_mutex_lock(&requests->adding);
    remove_older(requests, before_ms);
    pthread_mutex_unlock(&requests->adding);
}

bool gs_old_requests_may_hold(struct gs_old_requests *requests, struct gs_command *command) {
    struct gs_write_request *request = &command->request.write;
    uint32_t reads_left = PROBES_MAX;
    bool may_hold = false;
    request->recalled_mono_ms = gs_mono_ms();
    for (uint32_t i = 0; i < request->count && !may_hold; i++) {
        const struct gs_idempotency *key = &request->writes[i].idempotency;
        may_hold = key->present && gs_key_indexes_may_have(requests->indexes, gs_request_fingerprint(key), &reads_left);
    }
    return may_hold;
}

void gs_old_requests_recall(struct gs_old_requests *requests, struct gs_command *command) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    command->request.write.recalled_mono_ms = 0;
    (void)gs_idempotency_recall(&requests->files, command, gs_mono_ms());
}
