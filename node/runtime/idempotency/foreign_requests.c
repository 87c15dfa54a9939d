#include "node/runtime/idempotency/foreign_requests.h"

#include "node/base/system/log.h"
#include "node/runtime/health/notify.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { SAMPLES = 16 }; /* A file's index is sorted by hash, so these entries are a random sample. */
enum verdict { FOREIGN, OWN, UNDECIDED };

struct sorting {
    struct gs_old_requests *requests;
    const struct gs_vector *heads; /* of the events that may have no record; NULL if nothing is to be taken back */
    struct gs_store *store;        /* may be NULL */
    const char *folder;
    char aside[PATH_MAX - GS_RUN_NAME_SIZE - 1];
    int error;
};

static struct sorting make_sorting(struct gs_old_requests *requests, const struct gs_vector *heads,
                                   struct gs_store *store) {
    struct sorting sorting = {
        .requests = requests, .heads = heads, .store = store, .folder = gs_old_requests_path(requests)};
    (void)snprintf(sorting.aside, sizeof sorting.aside, "%s.aside", sorting.folder);
    return sorting;
}

/* The clock tells the event from one of another history with the same origin and number. */
static int find_event(struct gs_store *store, const struct gs_idempotency_entry *entry) {
    struct gs_buffer bytes = {0};
    struct gs_batch_head head = {.count = 0};
    int error = store->methods->read_event(store, &entry->origin, entry->seq, &bytes);
    error = error != 0 ? error : gs_record_parse_head(gs_slice_make(bytes.bytes, bytes.length), NULL, &head);
    error = error == 0 && (entry->clock < head.clock_first || entry->clock > head.clock_last) ? GS_ENOTFOUND : error;
    gs_buffer_close(&bytes);
    return error;
}

/* A revocation names an event that was removed from its own log, so it proves nothing. */
static int judge_entry(void *context, struct gs_slice bytes) {
    struct sorting *sorting = context;
    struct gs_arena arena = {0};
    struct gs_reader reader;
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    const struct gs_idempotency_entry *entry = gs_idempotency_read(&reader, &arena);
    const int error = entry == NULL || entry->seq == GS_IDEMPOTENCY_REVOKED         ? GS_EINVAL
                      : gs_vector_seq(sorting->heads, &entry->origin) >= entry->seq ? 0
                      : sorting->store != NULL                                      ? find_event(sorting->store, entry)
                                                                                    : GS_ENOTFOUND;
    gs_arena_close(&arena);
    sorting->error = error == GS_ESTORE ? error : sorting->error;
    return error == 0 ? OWN : error == GS_ENOTFOUND ? FOREIGN : UNDECIDED;
}

static enum verdict judge(struct sorting *sorting, const char *folder, const struct gs_run_name *name) {
    struct gs_request_run run;
    if (gs_old_requests_is_expected(sorting->requests, name) && sorting->store != NULL) {
        return OWN;
    }
    if (sorting->error != 0 || gs_request_run_open(folder, name, false, &run) != 0) {
        return UNDECIDED;
    }
    gs_notify("WATCHDOG=1");
    int verdict = run.count > 0 ? FOREIGN : UNDECIDED;
    for (uint64_t i = 0; verdict == FOREIGN && i < SAMPLES; i++) {
        const uint64_t fingerprint = gs_request_run_fingerprint(&run, i * run.count / SAMPLES);
        verdict = gs_request_run_find(&run, fingerprint, judge_entry, sorting);
    }
    gs_request_run_close(&run);
    return verdict < 0 ? UNDECIDED : (enum verdict)verdict;
}

static bool move(const char *from, const char *to, const struct gs_run_name *name) {
    char text[GS_RUN_NAME_SIZE];
    char old_path[PATH_MAX];
    char new_path[PATH_MAX];
    gs_run_name_write(name, text);
    (void)snprintf(old_path, sizeof old_path, "%s/%s", from, text);
    (void)snprintf(new_path, sizeof new_path, "%s/%s", to, text);
    (void)mkdir(to, 0700); /* the next call reports a failure */
    return rename(old_path, new_path) == 0;
}

static bool take_back(const struct sorting *sorting, const struct gs_run_name *name) {
    if (!move(sorting->aside, sorting->folder, name)) {
        return false;
    }
    (void)gs_old_requests_restore(sorting->requests, name, (struct gs_slice){0}); /* it rejects a damaged file */
    return true;
}

static void review_aside(struct sorting *sorting) {
    DIR *folder = opendir(sorting->aside);
    const struct dirent *entry;
    unsigned count = 0;
    while (folder != NULL && (entry = readdir(folder)) != NULL) {
        struct gs_run_name name = {0};
        if (!gs_run_name_read(entry->d_name, &name)) {
            continue;
        }
        if (name.newest_ms < gs_old_requests_expired_ms(sorting->requests)) {
            (void)unlinkat(dirfd(folder), entry->d_name, 0);
        } else if (sorting->heads != NULL && judge(sorting, sorting->aside, &name) == OWN) {
            count += take_back(sorting, &name) ? 1 : 0;
        }
    }
    if (folder != NULL) {
        (void)closedir(folder);
        (void)rmdir(sorting->aside); /* only if it is empty */
    }
    if (count > 0) {
        gs_log(GS_LOG_INFO, "keys_taken_back", "%u files of old idempotency keys in %s belong to this log again", count,
               sorting->aside);
    }
}

int gs_foreign_requests_sort(struct gs_old_requests *requests, struct gs_store *store, struct gs_problem *problem) {
    struct sorting sorting = make_sorting(requests, &store->log_base.heads, store);
    unsigned count = 0;
    review_aside(&sorting);
    for (struct gs_run_name name = {0}; gs_old_requests_next(requests, GS_RUN_UNCOPIED, &name);) {
        if (judge(&sorting, sorting.folder, &name) == FOREIGN && move(sorting.folder, sorting.aside, &name)) {
            gs_old_requests_remove(requests, &name);
            count++;
        }
    }
    if (count > 0) {
        gs_log(GS_LOG_WARNING, "keys_set_aside",
               "this store lacks the events of %u files of old idempotency keys: the data directory has served another "
               "database, or the store was emptied or restored. The files wait in %s until a store has their events",
               count, sorting.aside);
    }
    return sorting.error == 0 ? 0 : gs_problem_set(problem, sorting.error, NULL, "%s", store->trouble);
}

void gs_foreign_requests_reclaim(struct gs_old_requests *requests, const struct gs_vector *heads) {
    struct sorting sorting = make_sorting(requests, heads, NULL);
    review_aside(&sorting);
}

void gs_foreign_requests_expire(struct gs_old_requests *requests) {
    gs_foreign_requests_reclaim(requests, NULL);
}
