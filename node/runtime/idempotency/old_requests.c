#include "node/runtime/idempotency/old_requests.h"

#include "node/core/state/idempotency.h"
#include "node/runtime/idempotency/request_run.h"
#include "node/store/removal_clock.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* A file's name is CLOCK-NUMBER in hexadecimal, where CLOCK is the time of its newest request in milliseconds. */
enum { NAME_SIZE = GS_OLD_REQUESTS_NAME_SIZE };
#define NAME_FORMAT "%016" PRIx64 "-%" PRIx64

/* An event loop probes at most this many filters. More would take longer than a hand-off to another thread. */
enum { PROBES_MAX = 256 };

struct known_run {
    struct gs_request_run run;
    uint64_t newest_ms, number;
};

struct gs_old_requests {
    char path[PATH_MAX - NAME_SIZE];
    uint64_t keep_ms;
    pthread_mutex_t adding; /* serializes the addition of files */
    pthread_rwlock_t lock;  /* guards the following members; the files themselves never change */
    struct known_run *runs;
    uint32_t count, capacity;
    uint64_t expired_ms; /* files with older keys only have been removed */
};

static void make_path(const struct gs_old_requests *requests, uint64_t newest_ms, uint64_t number,
                      char ret_path[PATH_MAX]) {
    snprintf(ret_path, PATH_MAX, "%s/" NAME_FORMAT, requests->path, newest_ms, number);
}

/* Opens the file and appends it to the list. Returns false if it is incomplete, or when out of memory. */
static bool register_file(struct gs_old_requests *requests, uint64_t newest_ms, uint64_t number) {
    struct known_run known = {.newest_ms = newest_ms, .number = number};
    char path[PATH_MAX];
    make_path(requests, newest_ms, number, path);
    if (!gs_request_run_open(path, &known.run)) {
        return false;
    }
    pthread_rwlock_wrlock(&requests->lock);
    bool room =
        gs_array_grow(NULL, &requests->runs, requests->count, &requests->capacity, 16, sizeof *requests->runs) == 0;
    if (room) {
        requests->runs[requests->count++] = known;
    }
    pthread_rwlock_unlock(&requests->lock);
    if (!room) {
        gs_request_run_close(&known.run);
    }
    return room;
}

static bool read_name(const char *name, uint64_t *ret_newest_ms, uint64_t *ret_number) {
    char *end = NULL;
    *ret_newest_ms = strtoull(name, &end, 16);
    bool has_number = *end == '-';
    *ret_number = has_number ? strtoull(end + 1, &end, 16) : 0;
    return has_number && *end == '\0';
}

struct gs_old_requests *gs_old_requests_open(const char *path, uint64_t keep_ms) {
    struct gs_old_requests *requests = calloc(1, sizeof *requests);
    if (requests == NULL) {
        return NULL;
    }
    snprintf(requests->path, sizeof requests->path, "%s", path);
    requests->keep_ms = keep_ms;
    pthread_mutex_init(&requests->adding, NULL);
    pthread_rwlock_init(&requests->lock, NULL);
    DIR *folder = opendir(path);
    const struct dirent *entry;
    while (folder != NULL && (entry = readdir(folder)) != NULL) {
        uint64_t newest_ms = 0;
        uint64_t number = 0;
        if (entry->d_name[0] != '.' &&
            (!read_name(entry->d_name, &newest_ms, &number) || !register_file(requests, newest_ms, number))) {
            (void)unlinkat(dirfd(folder), entry->d_name, 0); /* a partial file that a crash has left */
        }
    }
    if (folder != NULL) {
        (void)closedir(folder);
    }
    return requests;
}

void gs_old_requests_close(struct gs_old_requests *requests) {
    if (requests == NULL) {
        return;
    }
    for (size_t i = 0; i < requests->count; i++) {
        gs_request_run_close(&requests->runs[i].run);
    }
    free(requests->runs);
    pthread_mutex_destroy(&requests->adding);
    pthread_rwlock_destroy(&requests->lock);
    free(requests);
}

/* Removes the files whose newest request is older. */
static void remove_older(struct gs_old_requests *requests, uint64_t before_ms) {
    pthread_rwlock_wrlock(&requests->lock);
    requests->expired_ms = before_ms > requests->expired_ms ? before_ms : requests->expired_ms;
    uint32_t kept = 0;
    for (size_t i = 0; i < requests->count; i++) {
        struct known_run *known = &requests->runs[i];
        if (known->newest_ms >= before_ms) {
            requests->runs[kept++] = *known;
            continue;
        }
        char path[PATH_MAX];
        make_path(requests, known->newest_ms, known->number, path);
        gs_request_run_close(&known->run);
        (void)unlink(path);
    }
    requests->count = kept;
    pthread_rwlock_unlock(&requests->lock);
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

int gs_old_requests_add(struct gs_old_requests *requests, struct gs_slice entries) {
    struct gs_buffer index = {0};
    uint64_t newest_ms = 0;
    uint64_t number = 0;
    char path[PATH_MAX];
    randombytes_buf(&number, sizeof number); /* the processes of a region must never choose the same name */
    pthread_mutex_lock(&requests->adding);
    int error = gs_request_run_index(entries, &index, &newest_ms);
    if (error == 0) {
        struct gs_slice parts[] = {gs_slice_make(index.bytes, index.length), entries};
        make_path(requests, newest_ms, number, path);
        error = write_file(requests, path, write_run, parts);
    }
    gs_buffer_close(&index);
    if (error == 0 && !register_file(requests, newest_ms, number)) {
        (void)unlink(path);
        error = GS_ENOMEM;
    }
    uint64_t now_ms = gs_removal_clock_cap(newest_ms);
    if (error == 0 && now_ms > requests->keep_ms) {
        remove_older(requests, now_ms - requests->keep_ms);
    }
    pthread_mutex_unlock(&requests->adding);
    return error;
}

bool gs_old_requests_has(struct gs_old_requests *requests, const char *name) {
    uint64_t newest_ms = 0;
    uint64_t number = 0;
    bool found = false;
    if (!read_name(name, &newest_ms, &number)) {
        return false;
    }
    pthread_rwlock_rdlock(&requests->lock);
    for (size_t i = 0; i < requests->count && !found; i++) {
        found = requests->runs[i].newest_ms == newest_ms && requests->runs[i].number == number;
    }
    pthread_rwlock_unlock(&requests->lock);
    return found;
}

int gs_old_requests_import(struct gs_old_requests *requests, const char *name, gs_old_requests_source source,
                           void *context) {
    uint64_t newest_ms = 0;
    uint64_t number = 0;
    char path[PATH_MAX];
    int error = 0;
    if (!read_name(name, &newest_ms, &number)) {
        return GS_ECORRUPT;
    }
    make_path(requests, newest_ms, number, path);
    pthread_mutex_lock(&requests->adding);
    if (!gs_old_requests_has(requests, name)) {
        error = write_file(requests, path, source, context);
        if (error == 0 && !register_file(requests, newest_ms, number)) {
            (void)unlink(path);
            error = GS_ECORRUPT;
        }
    }
    pthread_mutex_unlock(&requests->adding);
    return error;
}

/* The list changes only under `adding`, so lookups can continue during a slow visit. */
int gs_old_requests_visit(struct gs_old_requests *requests, gs_old_requests_visitor visit, void *context,
                          uint64_t *ret_expired_ms) {
    int error = 0;
    pthread_mutex_lock(&requests->adding);
    for (size_t i = 0; error == 0 && i < requests->count; i++) {
        const struct known_run *known = &requests->runs[i];
        char name[NAME_SIZE];
        snprintf(name, sizeof name, NAME_FORMAT, known->newest_ms, known->number);
        error = visit(context, name, known->newest_ms, gs_slice_make(known->run.bytes, known->run.size));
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

static const struct gs_idempotency_entry *find(const struct gs_old_requests *requests, const struct gs_idempotency *key,
                                               struct gs_arena *arena) {
    const struct gs_idempotency_entry *entry = NULL;
    uint8_t name[20];
    gs_idempotency_name(key, name);
    uint64_t fingerprint = gs_request_fingerprint(name);
    for (size_t i = requests->count; entry == NULL && i > 0; i--) {
        entry = gs_request_run_find(&requests->runs[i - 1].run, fingerprint, name, arena);
    }
    return entry;
}

static bool passes_a_filter(const struct gs_old_requests *requests, const struct gs_idempotency *key) {
    uint8_t name[20];
    gs_idempotency_name(key, name);
    const uint64_t fingerprint = gs_request_fingerprint(name);
    bool passes = false;
    for (size_t i = 0; i < requests->count && !passes; i++) {
        passes = gs_request_run_may_have(&requests->runs[i].run, fingerprint);
    }
    return passes;
}

bool gs_old_requests_may_hold(struct gs_old_requests *requests, const struct gs_command *command) {
    const struct gs_write *writes = command->request.write.writes;
    size_t keys = 0;
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        keys += writes[i].idempotency.present ? 1 : 0;
    }
    if (keys == 0) {
        return false;
    }
    pthread_rwlock_rdlock(&requests->lock);
    bool may_hold = keys * requests->count > PROBES_MAX;
    for (uint32_t i = 0; requests->count > 0 && i < command->request.write.count && !may_hold; i++) {
        may_hold = writes[i].idempotency.present && passes_a_filter(requests, &writes[i].idempotency);
    }
    pthread_rwlock_unlock(&requests->lock);
    return may_hold;
}

void gs_old_requests_recall(struct gs_old_requests *requests, struct gs_command *command) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    const struct gs_idempotency_entry **recalled = NULL;
    size_t size = command->request.write.count * sizeof *recalled;
    pthread_rwlock_rdlock(&requests->lock);
    for (uint32_t i = 0; requests->count > 0 && i < command->request.write.count; i++) {
        const struct gs_idempotency *key = &command->request.write.writes[i].idempotency;
        const struct gs_idempotency_entry *entry = key->present ? find(requests, key, &command->arena) : NULL;
        if (entry != NULL && recalled == NULL) {
            recalled = gs_arena_alloc(&command->arena, size);
            if (recalled == NULL) {
                break;
            }
            memset(recalled, 0, size);
        }
        if (entry != NULL) {
            recalled[i] = entry;
        }
    }
    pthread_rwlock_unlock(&requests->lock);
    command->request.write.recalled = recalled;
}
