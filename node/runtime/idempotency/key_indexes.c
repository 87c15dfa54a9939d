#include "node/runtime/idempotency/key_indexes.h"

#include "node/base/clock.h"
#include "node/base/system/background.h"
#include "node/base/system/job_health.h"
#include "node/base/system/log.h"
#include "node/runtime/health/notify.h"

#include <globalstate/error.h>

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    RATIO = 4,        /* an index is merged with the smaller ones until it is more than this many times their size */
    PAUSE_FACTOR = 4, /* a merge pauses after each megabyte for this multiple of the CPU time that it has used */
    PAUSE_MIN_MS = 8, /* so that it also takes only a small part of the disk's throughput */
    PAUSE_MAX_MS = 100,
    PAUSES_MAX = 2,
    RETRY_FIRST_MS = 1000,
    RETRY_MAX_MS = 60000,
    SETTLE_MS = 3600 * 1000
};

struct member {
    struct gs_key_index index; /* without a file, it only lists runs, and counts as damaged */
    uint64_t number;           /* names the file */
    uint64_t added_mono_ms;    /* when its newest run was added */
    atomic_bool is_damaged;
    bool is_busy;       /* this member and the next belong to the thread that merges */
    uint32_t reindexed; /* the runs of a damaged index that other indexes now cover */
};

struct gs_key_indexes {
    char path[PATH_MAX - GS_RUN_NAME_SIZE], runs_path[PATH_MAX - GS_RUN_NAME_SIZE];
    void (*skipped)(void *context, const struct gs_run_name *run);
    void *context;
    _Atomic uint64_t expired_ms;
    struct gs_background job; /* only this thread removes members */
    bool is_open;
    uint64_t paused_busy_us; /* the thread's CPU time at its last pause */
    uint32_t pauses;         /* that are in progress, one within the other */
    pthread_rwlock_t lock;   /* guards the following members */
    struct member **members; /* the smallest first */
    uint32_t count, capacity;
};

static const char *make_path(const struct gs_key_indexes *indexes, uint64_t number, char ret_path[PATH_MAX]) {
    (void)snprintf(ret_path, PATH_MAX, "%s/%016" PRIx64, indexes->path, number);
    return ret_path;
}

static void free_member(struct member *member) {
    if (member != NULL) {
        gs_key_index_close(&member->index);
        free(member);
    }
}

/* Deletes the file, too. */
static void discard(const struct gs_key_indexes *indexes, struct member *member) {
    char path[PATH_MAX];
    (void)unlink(make_path(indexes, member->number, path));
    free_member(member);
}

static struct member *new_member(void) {
    struct member *member = calloc(1, sizeof *member);
    member->index.file = -1;
    randombytes_buf(&member->number, sizeof member->number);
    return member;
}

/* Takes the member. With `is_new`, its runs have not been searchable before. */
static void insert(struct gs_key_indexes *indexes, struct member *member, bool is_new) {
    pthread_rwlock_wrlock(&indexes->lock);
    gs_array_grow(NULL, (void *)&indexes->members, indexes->count, &indexes->capacity, 16, sizeof(struct member *));
    uint32_t at = indexes->count++;
    for (; at > 0 && indexes->members[at - 1]->index.count > member->index.count; at--) {
        indexes->members[at] = indexes->members[at - 1];
    }
    indexes->members[at] = member;
    member->added_mono_ms = is_new ? gs_mono_ms() : member->added_mono_ms;
    pthread_rwlock_unlock(&indexes->lock);
}

static void drop(struct gs_key_indexes *indexes, struct member *member) {
    uint32_t kept = 0;
    pthread_rwlock_wrlock(&indexes->lock);
    for (uint32_t i = 0; i < indexes->count; i++) {
        indexes->members[kept] = indexes->members[i];
        kept += indexes->members[i] != member ? 1 : 0;
    }
    indexes->count = kept;
    pthread_rwlock_unlock(&indexes->lock);
    discard(indexes, member);
}

/* Writes an index and makes it searchable. `added_mono_ms` is 0 for a new run. A file that a crash leaves incomplete
 * fails its checks, so only those that replace others are flushed. */
static int build(struct gs_key_indexes *indexes, struct gs_key_merge *merge, uint64_t added_mono_ms) {
    char path[PATH_MAX];
    struct member *member = new_member();
    (void)mkdir(indexes->path, 0700); /* the next call reports a failure */
    const int file = open(make_path(indexes, member->number, path), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    merge->expired_ms = indexes->expired_ms;
    int error = file >= 0 ? gs_key_index_write(file, merge) : GS_EIO;
    error = error == 0 && merge->sources->index != NULL && fdatasync(file) != 0 ? GS_EIO : error;
    if (file >= 0) {
        close(file);
    }
    error = error != 0 ? error : gs_key_index_open(path, &member->index);
    if (error != 0) {
        discard(indexes, member);
        return error;
    }
    member->added_mono_ms = added_mono_ms;
    insert(indexes, member, added_mono_ms == 0);
    return 0;
}

/* Indexes up to GS_KEY_INDEX_SOURCES_MAX runs. Only a new run fails if it is not intact; others are skipped. */
static int index_runs(struct gs_key_indexes *indexes, const struct gs_run_name *names, uint32_t count,
                      uint64_t added_mono_ms) {
    struct gs_request_run runs[GS_KEY_INDEX_SOURCES_MAX];
    struct gs_key_merge merge = {.source_count = 0};
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        struct gs_request_run *run = &runs[merge.source_count];
        error = gs_request_run_open(indexes->runs_path, &names[i], true, run);
        if (error == 0) {
            merge.sources[merge.source_count] = (struct gs_key_source){.run = run, .name = names[i]};
            merge.sources[merge.source_count++].name.count = run->count;
        } else if (added_mono_ms != 0) {
            indexes->skipped(indexes->context, &names[i]);
            error = 0;
        }
    }
    error = error == 0 && merge.source_count > 0 ? build(indexes, &merge, added_mono_ms) : error;
    for (uint32_t i = 0; i < merge.source_count; i++) {
        gs_request_run_close(&runs[i]);
    }
    return error;
}

/* Covers runs by a member without a file. */
static void list_runs(struct gs_key_indexes *indexes, const struct gs_run_name *runs, uint32_t count) {
    struct member *member = new_member();
    member->index.runs = malloc(count * sizeof *runs);
    memcpy(member->index.runs, runs, count * sizeof *runs);
    member->index.run_count = count;
    member->is_damaged = true;
    insert(indexes, member, true);
}

static int tidy(struct gs_key_indexes *indexes);

/* A large merge or repair takes minutes, so the indexes that arrive meanwhile are merged in its pauses. */
static bool pause_work(void *context) {
    struct gs_key_indexes *indexes = context;
    if (!indexes->is_open) {
        gs_notify("WATCHDOG=1");
        return true;
    }
    const uint64_t busy_us = gs_busy_us();
    uint64_t pause_ms = (busy_us - indexes->paused_busy_us) * PAUSE_FACTOR / 1000;
    pause_ms = pause_ms < PAUSE_MIN_MS ? PAUSE_MIN_MS : pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS;
    indexes->paused_busy_us = busy_us;
    (void)nanosleep(&(struct timespec){.tv_nsec = (long)pause_ms * 1000000L}, NULL);
    if (indexes->pauses < PAUSES_MAX) {
        indexes->pauses++;
        (void)tidy(indexes); /* the caller meets the error again */
        indexes->pauses--;
    }
    return !indexes->job.is_stopping;
}

static int repair(struct gs_key_indexes *indexes, struct member *member) {
    char path[PATH_MAX];
    int error = 0;
    if (unlink(make_path(indexes, member->number, path)) == 0) {
        gs_log(GS_LOG_WARNING, "damage_forgotten", "an index of old idempotency keys was damaged and is being rebuilt");
    }
    member->is_busy = true;
    while (error == 0 && member->reindexed < member->index.run_count) {
        const uint32_t left = member->index.run_count - member->reindexed;
        const uint32_t count = left < GS_KEY_INDEX_SOURCES_MAX ? left : GS_KEY_INDEX_SOURCES_MAX;
        error = pause_work(indexes)
                    ? index_runs(indexes, member->index.runs + member->reindexed, count, member->added_mono_ms)
                    : GS_ESHUTDOWN;
        member->reindexed += error == 0 ? count : 0;
    }
    member->is_busy = false;
    if (error == 0) {
        drop(indexes, member);
    }
    return error;
}

static bool has_expired(const struct gs_key_indexes *indexes, const struct member *member) {
    uint32_t at = 0;
    while (at < member->index.run_count && member->index.runs[at].newest_ms < indexes->expired_ms) {
        at++;
    }
    return at == member->index.run_count;
}

/* Chooses the next work: one index to repair or to drop, or several to merge. Returns their number. */
static uint32_t choose(struct gs_key_indexes *indexes, struct member *ret_chosen[GS_KEY_INDEX_SOURCES_MAX]) {
    uint32_t count = 0;
    uint64_t keys = 0;
    uint64_t runs = 0;
    pthread_rwlock_rdlock(&indexes->lock);
    for (uint32_t i = 0; i < indexes->count && count < GS_KEY_INDEX_SOURCES_MAX; i++) {
        struct member *member = indexes->members[i];
        if (!member->is_busy && (member->is_damaged || has_expired(indexes, member))) {
            pthread_rwlock_unlock(&indexes->lock);
            ret_chosen[0] = member;
            return 1;
        }
        const bool fits =
            member->index.count <= RATIO * keys && runs + member->index.run_count <= GS_KEY_INDEX_RUNS_MAX;
        if (member->is_busy || (!fits && count > 1)) {
            continue;
        }
        count = fits ? count : 0;
        keys = (fits ? keys : 0) + member->index.count;
        runs = (fits ? runs : 0) + member->index.run_count;
        ret_chosen[count++] = member;
    }
    pthread_rwlock_unlock(&indexes->lock);
    return count > 1 ? count : 0;
}

static int merge_members(struct gs_key_indexes *indexes, struct member *const *members, uint32_t count) {
    struct gs_key_merge merge = {.source_count = count, .pause = pause_work, .context = indexes};
    uint64_t added_mono_ms = 1;
    for (uint32_t i = 0; i < count; i++) {
        merge.sources[i].index = &members[i]->index;
        members[i]->is_busy = true;
        added_mono_ms = members[i]->added_mono_ms > added_mono_ms ? members[i]->added_mono_ms : added_mono_ms;
    }
    const int error = build(indexes, &merge, added_mono_ms);
    bool found_damage = false;
    for (uint32_t i = 0; i < count; i++) {
        members[i]->is_busy = false;
        if (merge.sources[i].is_damaged) {
            members[i]->is_damaged = found_damage = true;
        } else if (error == 0) {
            drop(indexes, members[i]);
        }
    }
    return found_damage ? 0 : error;
}

static int tidy(struct gs_key_indexes *indexes) {
    struct member *chosen[GS_KEY_INDEX_SOURCES_MAX];
    uint32_t count = 0;
    int error = 0;
    while (error == 0 && !indexes->job.is_stopping && (count = choose(indexes, chosen)) > 0) {
        if (count > 1) {
            error = merge_members(indexes, chosen, count);
        } else if (has_expired(indexes, *chosen)) {
            drop(indexes, *chosen);
        } else {
            error = repair(indexes, *chosen);
        }
    }
    return error;
}

static void step(void *context) {
    struct gs_key_indexes *indexes = context;
    const int error = tidy(indexes);
    gs_job_health_report(GS_JOB_ID_IDEMPOTENCY_INDEX, error, NULL);
    if (error != 0 && error != GS_ESHUTDOWN) {
        gs_log(GS_LOG_WARNING, "requests_not_kept",
               "cannot write the index of old idempotency keys: %s; lookups are slower until a retry succeeds",
               gs_error_message(error));
        gs_background_retry(&indexes->job, RETRY_FIRST_MS, RETRY_MAX_MS);
    }
}

/* Opens the folder's files. Deletes those that a crash has left incomplete. */
static void open_files(struct gs_key_indexes *indexes) {
    DIR *folder = opendir(indexes->path);
    const struct dirent *entry;
    while (folder != NULL && (entry = readdir(folder)) != NULL) {
        char path[PATH_MAX];
        struct member *member = new_member();
        member->number = strtoull(entry->d_name, NULL, 16);
        member->added_mono_ms = 1;
        make_path(indexes, member->number, path);
        if (strcmp(strrchr(path, '/') + 1, entry->d_name) == 0 && gs_key_index_open(path, &member->index) == 0) {
            insert(indexes, member, false);
        } else {
            (void)unlinkat(dirfd(folder), entry->d_name, 0);
            free_member(member);
        }
    }
    if (folder != NULL) {
        (void)closedir(folder);
    }
}

/* Drops the indexes that cover no further run, such as the sources of a merge that a crash has left. An index of an
 * absent run stays, because it tells which keys are lost. Then lists the runs that no index covers. */
static void cover(struct gs_key_indexes *indexes, const struct gs_run_file *runs, uint32_t run_count) {
    struct gs_run_name *rest = calloc(run_count + 1, sizeof *rest);
    bool *is_covered = calloc(run_count + 1, sizeof *is_covered);
    for (uint32_t i = indexes->count; i > 0; i--) {
        struct member *member = indexes->members[i - 1];
        bool is_needed = false;
        for (uint32_t j = 0; j < member->index.run_count; j++) {
            const struct gs_run_file *run =
                run_count == 0 ? NULL
                               : bsearch(&member->index.runs[j], runs, run_count, sizeof *runs, gs_run_name_compare);
            is_needed = is_needed || run == NULL;
            if (run != NULL && !is_covered[run - runs]) {
                is_needed = is_covered[run - runs] = true;
            }
        }
        if (!is_needed) {
            drop(indexes, member);
        }
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < run_count; i++) {
        rest[count] = runs[i].name;
        count += is_covered[i] ? 0 : 1;
    }
    if (count > 0) {
        list_runs(indexes, rest, count);
    }
    free(rest);
    free(is_covered);
}

struct gs_key_indexes *gs_key_indexes_open(const char *path, const char *runs_path, const struct gs_run_file *runs,
                                           uint32_t run_count,
                                           void (*skipped)(void *context, const struct gs_run_name *run),
                                           void *context) {
    static const struct gs_background_kind kind = {.step = step, .name = "key-indexes", .is_low_priority = true};
    struct gs_key_indexes *indexes = calloc(1, sizeof *indexes);
    (void)snprintf(indexes->path, sizeof indexes->path, "%s", path);
    (void)snprintf(indexes->runs_path, sizeof indexes->runs_path, "%s", runs_path);
    indexes->skipped = skipped;
    indexes->context = context;
    pthread_rwlock_init(&indexes->lock, NULL);
    open_files(indexes);
    cover(indexes, runs, run_count);
    /* Only missing indexes delay a start, and not a merge that a stop has canceled. */
    if (indexes->count > 0 && indexes->members[0]->is_damaged) {
        (void)repair(indexes, indexes->members[0]); /* the thread repeats what fails */
        if (indexes->count > GS_KEY_INDEX_SOURCES_MAX) {
            (void)tidy(indexes);
        }
    }
    indexes->is_open = true;
    if (!gs_background_start(&indexes->job, &kind, indexes, 0)) {
        gs_key_indexes_close(indexes);
        return NULL;
    }
    return indexes;
}

void gs_key_indexes_close(struct gs_key_indexes *indexes) {
    if (indexes == NULL) {
        return;
    }
    gs_background_close(&indexes->job);
    for (uint32_t i = 0; i < indexes->count; i++) {
        free_member(indexes->members[i]);
    }
    free((void *)indexes->members);
    pthread_rwlock_destroy(&indexes->lock);
    free(indexes);
}

int gs_key_indexes_add(struct gs_key_indexes *indexes, const struct gs_run_name *run) {
    int error = index_runs(indexes, run, 1, 0);
    if (error != 0 && error != GS_ENOTFOUND) {
        list_runs(indexes, run, 1);
        error = 0;
    }
    gs_background_request(&indexes->job, 0);
    return error;
}

bool gs_key_indexes_covers(struct gs_key_indexes *indexes, const struct gs_run_name *run) {
    bool covers = false;
    pthread_rwlock_rdlock(&indexes->lock);
    for (uint32_t i = 0; i < indexes->count; i++) {
        const struct member *member = indexes->members[i];
        for (uint32_t j = 0; !covers && !member->is_damaged && j < member->index.run_count; j++) {
            covers = gs_run_name_compare(&member->index.runs[j], run) == 0;
        }
    }
    pthread_rwlock_unlock(&indexes->lock);
    return covers;
}

void gs_key_indexes_expire(struct gs_key_indexes *indexes, uint64_t before_ms) {
    indexes->expired_ms = before_ms;
    gs_background_request(&indexes->job, 0);
}

uint32_t gs_key_indexes_settle(struct gs_key_indexes *indexes) {
    gs_background_await(&indexes->job, SETTLE_MS);
    pthread_rwlock_rdlock(&indexes->lock);
    const uint32_t count = indexes->count;
    pthread_rwlock_unlock(&indexes->lock);
    return count;
}

bool gs_key_indexes_may_have(struct gs_key_indexes *indexes, uint64_t fingerprint, uint32_t *reads_left) {
    pthread_rwlock_rdlock(&indexes->lock);
    bool may_have = indexes->count > *reads_left;
    for (uint32_t i = 0; !may_have && i < indexes->count; i++) {
        --*reads_left;
        may_have = gs_key_index_may_have(&indexes->members[i]->index, fingerprint);
    }
    pthread_rwlock_unlock(&indexes->lock);
    return may_have;
}

int gs_key_indexes_find(struct gs_key_indexes *indexes, uint64_t fingerprint, uint64_t since_mono_ms, bool may_block,
                        int (*visit)(void *context, const struct gs_run_name *run), void *context) {
    bool found_damage = false;
    int error = 0;
    pthread_rwlock_rdlock(&indexes->lock);
    for (uint32_t i = 0; error == 0 && i < indexes->count; i++) {
        struct member *member = indexes->members[i];
        if (member->added_mono_ms < since_mono_ms) {
            continue;
        }
        error = gs_key_index_find(&member->index, fingerprint, may_block, visit, context);
        if (error == GS_ECORRUPT) {
            member->is_damaged = found_damage = true;
            error = 0;
            for (uint32_t j = 0; may_block && error == 0 && j < member->index.run_count; j++) {
                error = visit(context, &member->index.runs[j]);
            }
        }
        error = error == GS_EBUSY ? 0 : error;
    }
    pthread_rwlock_unlock(&indexes->lock);
    if (found_damage) {
        gs_background_request(&indexes->job, 0);
    }
    return error;
}
