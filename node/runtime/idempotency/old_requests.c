#include "node/runtime/idempotency/old_requests.h"

#include "node/base/clock.h"
#include "node/base/system/file.h"
#include "node/base/system/mapped_memory.h"
#include "node/runtime/idempotency/key_indexes.h"
#include "node/runtime/idempotency/request_search.h"
#include "node/store/removal_clock.h"

#include <dirent.h>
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
    bool accepts_loss;
    struct gs_key_indexes *indexes;
    struct gs_key_files files;
    _Atomic uint64_t expired_ms;       /* files with older keys only have been removed */
    _Atomic uint64_t expected_mono_ms; /* when a missing file was last added, which earlier lookups have ignored */
    pthread_mutex_t adding;            /* serializes the addition and removal of files */
    pthread_rwlock_t lock;    /* guards the following members; readers may change flags, except GS_RUN_UNINDEXED */
    struct gs_run_file *runs; /* sorted */
    uint32_t count, capacity;
    bool has_unindexed;
};

static void make_path(const struct gs_old_requests *requests, const struct gs_run_name *name, char ret_path[PATH_MAX]) {
    char text[GS_RUN_NAME_SIZE];
    gs_run_name_write(name, text);
    snprintf(ret_path, PATH_MAX, "%s/%s", requests->path, text);
}

/* Returns the position of the first file that is not before `name`. The caller holds `lock` or `adding`. */
static uint32_t locate(const struct gs_old_requests *requests, const struct gs_run_name *name) {
    uint32_t low = 0;
    for (uint32_t high = requests->count; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        if (gs_run_name_compare(&requests->runs[middle], name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static struct gs_run_file *find_file(const struct gs_old_requests *requests, const struct gs_run_name *name) {
    const uint32_t at = locate(requests, name);
    return at < requests->count && gs_run_name_compare(&requests->runs[at], name) == 0 ? &requests->runs[at] : NULL;
}

/* Ends a change under the write lock. */
static void publish(struct gs_old_requests *requests) {
    requests->has_unindexed = false;
    for (uint32_t i = 0; i < requests->count; i++) {
        requests->has_unindexed |= (requests->runs[i].flags & GS_RUN_UNINDEXED) != 0;
    }
    pthread_rwlock_unlock(&requests->lock);
}

/* Adds the file to the set, or replaces its flags that concern reading. The caller holds `adding`. */
static void put(struct gs_old_requests *requests, const struct gs_run_name *name, unsigned flags) {
    pthread_rwlock_wrlock(&requests->lock);
    const uint32_t at = locate(requests, name);
    struct gs_run_file *file = find_file(requests, name);
    gs_array_grow(NULL, &requests->runs, requests->count, &requests->capacity, 16, sizeof *file);
    if (file == NULL) {
        memmove(requests->runs + at + 1, requests->runs + at, (requests->count++ - at) * sizeof *file);
        requests->runs[at] = (struct gs_run_file){.name = *name, .flags = GS_RUN_UNCOPIED};
    }
    requests->runs[at].flags = (requests->runs[at].flags & ~(unsigned)(GS_RUN_UNREADABLE | GS_RUN_UNINDEXED)) | flags;
    publish(requests);
}

static void mark_unindexed(void *context, const struct gs_run_name *name) {
    struct gs_old_requests *requests = context;
    pthread_mutex_lock(&requests->adding);
    if (find_file(requests, name) != NULL) {
        put(requests, name, GS_RUN_UNREADABLE | GS_RUN_UNINDEXED);
    }
    pthread_mutex_unlock(&requests->adding);
}

static bool change_flags(struct gs_old_requests *requests, const struct gs_run_name *name, unsigned flags, bool sets) {
    pthread_rwlock_rdlock(&requests->lock);
    struct gs_run_file *file = find_file(requests, name);
    if (file != NULL) {
        (void)(sets ? atomic_fetch_or(&file->flags, flags) : atomic_fetch_and(&file->flags, ~flags));
    }
    pthread_rwlock_unlock(&requests->lock);
    return file != NULL;
}

struct lookup {
    const struct gs_old_requests *requests;
    struct gs_request_search search;
    bool may_block;
    uint64_t doubtful_ms; /* an unreadable file may have or revoke an entry from before this time; or 0 */
};

/* An index also names files that have been removed. A replay does not block, and must not find the entries that it
 * replaces. */
static int search_file(void *context, const struct gs_run_name *name) {
    struct lookup *lookup = context;
    struct gs_run_file *file = find_file(lookup->requests, name);
    if (file == NULL || (!lookup->may_block && (file->flags & GS_RUN_SUPERSEDED) != 0)) {
        return 0;
    }
    const struct gs_idempotency_entry *before = lookup->search.found;
    int error = gs_request_search_run(&lookup->search, name);
    if (error == GS_ENOTFOUND && (atomic_fetch_or(&file->flags, GS_RUN_UNREADABLE) & GS_RUN_UNREADABLE) == 0) {
        error = gs_request_search_run(&lookup->search, name); /* a first failure may be temporary */
    }
    /* Revocations have their own files. */
    const bool has_entry = lookup->search.found != before && lookup->search.found->seq != GS_IDEMPOTENCY_REVOKED;
    if (error == GS_ENOTFOUND && !has_entry && !lookup->requests->accepts_loss &&
        name->newest_ms >= lookup->doubtful_ms) {
        lookup->doubtful_ms = name->newest_ms + 1;
    }
    return error == GS_ENOTFOUND ? 0 : error;
}

static int find(void *context, const struct gs_idempotency *key, uint64_t since_mono_ms, bool may_block,
                struct gs_arena *arena, const struct gs_idempotency_entry **ret_entry) {
    struct gs_old_requests *requests = context;
    struct lookup lookup = {.requests = requests, .may_block = may_block};
    gs_request_search_begin(&lookup.search, requests->path, key, arena);
    pthread_rwlock_rdlock(&requests->lock);
    int error = gs_key_indexes_find(requests->indexes, lookup.search.fingerprint,
                                    since_mono_ms > requests->expected_mono_ms ? since_mono_ms : 0, may_block,
                                    search_file, &lookup);
    for (uint32_t i = requests->has_unindexed && may_block ? requests->count : 0;
         error == 0 && i > 0 && requests->runs[i - 1].name.newest_ms >= lookup.doubtful_ms; i--) {
        const struct gs_run_file *file = &requests->runs[i - 1];
        error = (file->flags & GS_RUN_UNINDEXED) != 0 ? search_file(&lookup, &file->name) : 0;
    }
    pthread_rwlock_unlock(&requests->lock);
    *ret_entry = error == 0 ? gs_request_search_result(&lookup.search, lookup.doubtful_ms) : NULL;
    return error == 0 && lookup.doubtful_ms > 0 ? GS_EIO : error;
}

static uint32_t read_newest(void *context, uint32_t count, struct gs_buffer *out) {
    struct gs_old_requests *requests = context;
    pthread_rwlock_rdlock(&requests->lock);
    count =
        gs_request_search_newest(requests->path, requests->runs, requests->count, count, requests->accepts_loss, out);
    pthread_rwlock_unlock(&requests->lock);
    return count;
}

static int append_entry(void *context, struct gs_slice entry) {
    gs_buffer_append(context, entry.bytes, entry.length);
    return 0;
}

/* A file that is removed between the two steps is no longer needed. */
static int read_next(void *context, struct gs_key_file *file, struct gs_buffer *out) {
    struct gs_old_requests *requests = context;
    struct gs_run_name name = {.newest_ms = file->newest_ms, .number = file->number};
    struct gs_request_run run;
    if (!gs_old_requests_next(requests, 0, &name)) {
        return GS_ENOTFOUND;
    }
    *file = (struct gs_key_file){.newest_ms = name.newest_ms, .number = name.number};
    if (gs_request_run_open(requests->path, &name, !requests->accepts_loss, &run) != 0) {
        return !requests->accepts_loss && change_flags(requests, &name, GS_RUN_UNREADABLE, true) ? GS_EIO : 0;
    }
    const int error = gs_request_run_visit(&run, append_entry, out);
    gs_request_run_close(&run);
    return error;
}

/* Fills the empty set. */
static void list_folder(struct gs_old_requests *requests) {
    DIR *folder = opendir(requests->path);
    const struct dirent *entry;
    while (folder != NULL && (entry = readdir(folder)) != NULL) {
        struct gs_run_file file = {.flags = GS_RUN_UNCOPIED};
        struct gs_request_run run;
        if (entry->d_name[0] == '.') {
            continue;
        }
        if (!gs_run_name_read(entry->d_name, &file.name)) {
            (void)unlinkat(dirfd(folder), entry->d_name, 0); /* a partial file that a crash has left */
            continue;
        }
        if (gs_request_run_open(requests->path, &file.name, false, &run) == 0) {
            gs_request_run_close(&run);
        } else {
            file.flags |= GS_RUN_UNREADABLE;
        }
        gs_array_grow(NULL, &requests->runs, requests->count, &requests->capacity, 16, sizeof file);
        requests->runs[requests->count++] = file;
    }
    if (folder != NULL) {
        (void)closedir(folder);
    }
    if (requests->count > 0) {
        qsort(requests->runs, requests->count, sizeof *requests->runs, gs_run_name_compare);
    }
}

struct gs_old_requests *gs_old_requests_open(const char *path, uint64_t keep_ms, bool accepts_loss) {
    struct gs_old_requests *requests = calloc(1, sizeof *requests);
    snprintf(requests->path, sizeof requests->path, "%s", path);
    requests->keep_ms = keep_ms;
    requests->accepts_loss = accepts_loss;
    requests->files =
        (struct gs_key_files){.context = requests, .find = find, .read_newest = read_newest, .read_next = read_next};
    pthread_mutex_init(&requests->adding, NULL);
    pthread_rwlock_init(&requests->lock, NULL);
    char indexes[PATH_MAX];
    snprintf(indexes, sizeof indexes, "%s.index", requests->path);
    list_folder(requests);
    requests->indexes = gs_key_indexes_open(indexes, path, requests->runs, requests->count, mark_unindexed, requests);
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

const char *gs_old_requests_path(const struct gs_old_requests *requests) {
    return requests->path;
}

uint32_t gs_old_requests_settle(struct gs_old_requests *requests) {
    return gs_key_indexes_settle(requests->indexes);
}

/* Deletes the files at the positions [first, end). The caller holds `adding`. */
static void remove_files(struct gs_old_requests *requests, uint32_t first, uint32_t end) {
    if (first == end) {
        return;
    }
    for (uint32_t i = first; i < end; i++) {
        char path[PATH_MAX];
        make_path(requests, &requests->runs[i].name, path);
        (void)unlink(path);
    }
    pthread_rwlock_wrlock(&requests->lock);
    memmove(requests->runs + first, requests->runs + end, (requests->count - end) * sizeof *requests->runs);
    requests->count -= end - first;
    publish(requests);
}

static int write_file(const struct gs_old_requests *requests, const char *path, struct gs_slice bytes) {
    char new_path[PATH_MAX];
    snprintf(new_path, sizeof new_path, "%s/new", requests->path);
    (void)mkdir(requests->path, 0700); /* the write reports a failure */
    int error = gs_file_sync_parent(requests->path, NULL);
    error = error != 0 ? error : gs_file_write(new_path, 0600, bytes, NULL);
    return error != 0 ? error : gs_file_commit(new_path, path, NULL);
}

int gs_old_requests_restore(struct gs_old_requests *requests, const struct gs_run_name *name, struct gs_slice bytes) {
    char path[PATH_MAX];
    if (bytes.length > 0 && !gs_request_run_is_intact(bytes)) {
        return GS_ECORRUPT;
    }
    make_path(requests, name, path);
    pthread_mutex_lock(&requests->adding);
    int error = bytes.length > 0 ? write_file(requests, path, bytes) : 0;
    error = error != 0 ? error : gs_key_indexes_add(requests->indexes, name);
    if (error == 0) {
        put(requests, name, 0);
    }
    if (error != 0 && find_file(requests, name) == NULL) {
        (void)unlink(path);
    }
    pthread_mutex_unlock(&requests->adding);
    return error == GS_ENOTFOUND ? GS_EIO : error;
}

int gs_old_requests_add(struct gs_old_requests *requests, struct gs_slice entries) {
    struct gs_memory memory = gs_mapped_memory();
    struct gs_buffer file = {.memory = &memory};
    struct gs_run_name name = {0};
    randombytes_buf(&name.number, sizeof name.number); /* the processes of a region must never choose the same name */
    int error = gs_request_run_index(entries, &file, &name.newest_ms);
    gs_buffer_append(&file, entries.bytes, entries.length);
    error = error != 0 ? error : gs_old_requests_restore(requests, &name, gs_slice_make(file.bytes, file.length));
    gs_buffer_close(&file);
    if (error == 0) {
        gs_old_requests_advance(requests, name.newest_ms);
    }
    return error;
}

bool gs_old_requests_next(struct gs_old_requests *requests, unsigned flags, struct gs_run_name *name) {
    pthread_rwlock_rdlock(&requests->lock);
    uint32_t at = locate(requests, name);
    while (at < requests->count &&
           ((requests->runs[at].flags & flags) != flags || gs_run_name_compare(&requests->runs[at], name) == 0)) {
        at++;
    }
    const bool exists = at < requests->count;
    *name = exists ? requests->runs[at].name : *name;
    pthread_rwlock_unlock(&requests->lock);
    return exists;
}

bool gs_old_requests_set_copied(struct gs_old_requests *requests, const struct gs_run_name *name, bool is_copied) {
    return change_flags(requests, name, GS_RUN_UNCOPIED, !is_copied);
}

void gs_old_requests_set_superseded(struct gs_old_requests *requests, bool is_superseded) {
    for (struct gs_run_name name = {0}; gs_old_requests_next(requests, 0, &name);) {
        (void)change_flags(requests, &name, GS_RUN_SUPERSEDED, is_superseded);
    }
}

bool gs_old_requests_is_expected(struct gs_old_requests *requests, const struct gs_run_name *name) {
    pthread_rwlock_rdlock(&requests->lock);
    const struct gs_run_file *file = find_file(requests, name);
    const bool is_expected = file != NULL && (file->flags & GS_RUN_EXPECTED) != 0;
    pthread_rwlock_unlock(&requests->lock);
    return is_expected;
}

uint32_t gs_old_requests_count_unreadable(struct gs_old_requests *requests, uint64_t now_ms) {
    struct gs_run_name name = {.newest_ms = now_ms > requests->keep_ms ? now_ms - requests->keep_ms : 0};
    uint32_t count = 0;
    while (gs_old_requests_next(requests, GS_RUN_UNREADABLE, &name)) {
        count++;
    }
    return count;
}

uint64_t gs_old_requests_expired_ms(const struct gs_old_requests *requests) {
    return requests->expired_ms;
}

void gs_old_requests_expect(struct gs_old_requests *requests, const struct gs_run_name *name, bool is_suspect) {
    pthread_mutex_lock(&requests->adding);
    if (!change_flags(requests, name, is_suspect ? GS_RUN_UNREADABLE : 0, true) &&
        name->newest_ms >= requests->expired_ms) {
        put(requests, name,
            GS_RUN_UNREADABLE | (gs_key_indexes_covers(requests->indexes, name) ? 0 : GS_RUN_UNINDEXED));
        requests->expected_mono_ms = gs_mono_ms();
    }
    pthread_mutex_unlock(&requests->adding);
}

void gs_old_requests_write_list(struct gs_old_requests *requests, uint32_t newest, struct gs_buffer *out) {
    pthread_rwlock_rdlock(&requests->lock);
    for (uint32_t i = 0; i < requests->count; i++) {
        const unsigned flags = requests->runs[i].flags & ~(unsigned)GS_RUN_EXPECTED;
        if (newest == UINT32_MAX || (flags & GS_RUN_UNREADABLE) != 0 || (flags == 0 && requests->count - i <= newest)) {
            gs_write_uint(out, requests->runs[i].name.newest_ms);
            gs_write_uint(out, requests->runs[i].name.number);
            gs_write_uint(out, flags & GS_RUN_UNREADABLE);
        }
    }
    pthread_rwlock_unlock(&requests->lock);
}

/* Returns the time before which the addition of the newest file has removed the others. */
static uint64_t find_superseded_ms(struct gs_old_requests *requests) {
    const uint64_t wall_ms = gs_wall_ms();
    pthread_rwlock_rdlock(&requests->lock);
    uint64_t newest_ms = requests->count > 0 ? requests->runs[requests->count - 1].name.newest_ms : 0;
    pthread_rwlock_unlock(&requests->lock);
    newest_ms = newest_ms < wall_ms ? newest_ms : wall_ms;
    return newest_ms > requests->keep_ms ? newest_ms - requests->keep_ms : 0;
}

int gs_old_requests_read_list(struct gs_old_requests *requests, struct gs_slice list) {
    const uint64_t superseded_ms = find_superseded_ms(requests);
    struct gs_reader reader;
    int error = 0;
    gs_reader_init(&reader, list.bytes, list.length);
    reader.nodes_left = UINT32_MAX;
    for (struct gs_run_name name = {0}; gs_old_requests_next(requests, GS_RUN_EXPECTED, &name);) {
        (void)change_flags(requests, &name, GS_RUN_EXPECTED, false);
    }
    while (error == 0 && reader.at < reader.end) {
        struct gs_run_name name = {.newest_ms = gs_read_uint(&reader)};
        name.number = gs_read_uint(&reader);
        const bool is_suspect = gs_read_uint(&reader) != 0;
        if (reader.error != 0 || name.newest_ms < superseded_ms) {
            error = reader.error;
        } else {
            gs_old_requests_expect(requests, &name, is_suspect);
        }
        (void)change_flags(requests, &name, GS_RUN_EXPECTED, true);
    }
    return error;
}

bool gs_old_requests_verify(struct gs_old_requests *requests, const struct gs_run_name *name,
                            struct gs_request_run *ret_run) {
    const bool is_intact = gs_request_run_open(requests->path, name, true, ret_run) == 0;
    (void)change_flags(requests, name, is_intact ? 0 : GS_RUN_UNREADABLE, true);
    return is_intact;
}

void gs_old_requests_remove(struct gs_old_requests *requests, const struct gs_run_name *name) {
    pthread_mutex_lock(&requests->adding);
    const uint32_t at = locate(requests, name);
    remove_files(requests, at, find_file(requests, name) != NULL ? at + 1 : at);
    pthread_mutex_unlock(&requests->adding);
}

void gs_old_requests_expire(struct gs_old_requests *requests, uint64_t before_ms) {
    pthread_mutex_lock(&requests->adding);
    if (before_ms > requests->expired_ms) {
        requests->expired_ms = before_ms;
        gs_key_indexes_expire(requests->indexes, before_ms);
    }
    remove_files(requests, 0, locate(requests, &(struct gs_run_name){.newest_ms = requests->expired_ms}));
    pthread_mutex_unlock(&requests->adding);
}

void gs_old_requests_advance(struct gs_old_requests *requests, uint64_t now_ms) {
    now_ms = gs_removal_clock_cap(now_ms);
    gs_old_requests_expire(requests, now_ms > requests->keep_ms ? now_ms - requests->keep_ms : 0);
}

bool gs_old_requests_may_hold(struct gs_old_requests *requests, struct gs_command *command) {
    struct gs_write_request *request = &command->request.write;
    uint32_t reads_left = PROBES_MAX;
    bool may_hold = false;
    request->recalled_mono_ms = gs_mono_ms();
    for (uint32_t i = 0; i < request->count && !may_hold; i++) {
        const struct gs_idempotency *key = &request->writes[i].idempotency;
        if (key->present) {
            pthread_rwlock_rdlock(&requests->lock);
            may_hold = requests->has_unindexed ||
                       gs_key_indexes_may_have(requests->indexes, gs_request_fingerprint(key), &reads_left);
            pthread_rwlock_unlock(&requests->lock);
        }
    }
    return may_hold;
}

void gs_old_requests_recall(struct gs_old_requests *requests, struct gs_command *command) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    command->request.write.recalled_mono_ms = 0;
    (void)gs_idempotency_recall(&requests->files, command, gs_mono_ms());
}
