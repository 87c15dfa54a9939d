#include "node/store/audit/file.h"

#include "node/base/clock.h"
#include "node/store/audit/engine.h"
#include "node/store/audit/salvage.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define COPY "audit.db.damaged-"
#define READABLE "-readable"

enum { REOPEN_MS = 900 /* less than the pause after which the audit log retries a write */ };

struct file_engine {
    struct gs_audit_engine base;
    struct gs_audit_engine *open; /* owned; NULL while the file cannot be opened */
    uint64_t reopen_mono_ms;
    struct gs_audit_salvage salvage;
    char directory[];
};

static atomic_bool has_copy;

bool gs_audit_file_has_damaged_copy(void) {
    return has_copy;
}

/* Deletes the copies that were made before the time, and notes whether any are left. */
static void review_copies(const struct file_engine *file, uint64_t before_ms) {
    DIR *entries = opendir(file->directory);
    bool is_found = false;
    if (entries == NULL) {
        return;
    }
    for (const struct dirent *entry = readdir(entries); entry != NULL; entry = readdir(entries)) {
        if (strncmp(entry->d_name, COPY, strlen(COPY)) == 0) {
            const uint64_t made_ms = strtoull(entry->d_name + strlen(COPY), NULL, 10);
            is_found |= made_ms == 0 || made_ms >= before_ms || unlinkat(dirfd(entries), entry->d_name, 0) != 0;
        }
    }
    (void)closedir(entries); /* it was only read */
    has_copy = is_found;
}

/* The database is renamed last, so that a new one never finds the old WAL. */
static bool set_aside(const struct file_engine *file) {
    DIR *entries = opendir(file->directory);
    static const char *const names[] = {"audit.db-wal", "audit.db"};
    const uint64_t now_ms = gs_wall_ms();
    bool is_moved = entries != NULL;
    for (int i = 0; is_moved && i < 2; i++) {
        char copy[64];
        (void)snprintf(copy, sizeof copy, COPY "%" PRIu64 "%s", now_ms, i == 0 ? "-wal" : "");
        is_moved = renameat(dirfd(entries), names[i], dirfd(entries), copy) == 0 || errno == ENOENT;
    }
    if (entries != NULL) {
        (void)closedir(entries); /* it was only read */
    }
    review_copies(file, 0);
    return is_moved;
}

/* Returns true if the log is open, after it has replaced a damaged one. */
static bool prepare(struct file_engine *file) {
    struct gs_problem problem = {0};
    int error = file->open != NULL && file->open->is_damaged ? GS_ECORRUPT : 0;
    if (error != 0) {
        file->open->methods->close(file->open);
        file->open = NULL;
    } else if (file->open == NULL && gs_mono_ms() >= file->reopen_mono_ms) {
        file->reopen_mono_ms = gs_mono_ms() + REOPEN_MS;
        error = gs_audit_sqlite_open(NULL, file->directory, &file->open, &problem);
    }
    if (error == GS_ECORRUPT && set_aside(file)) {
        (void)gs_audit_sqlite_open(NULL, file->directory, &file->open, &problem); /* it is tried again later */
    }
    file->base.reason = "audit.db cannot be opened for writing";
    return file->open != NULL;
}

/* After damage, the rows wait for the new log. */
static int write_rows(struct gs_audit_engine *base, const struct gs_audit_row *first, uint64_t batch) {
    struct file_engine *file = (struct file_engine *)base;
    if (!prepare(file)) {
        return GS_ESTORE;
    }
    file->open->syncs = base->syncs;
    file->open->coverage = base->coverage;
    const int error = file->open->methods->write(file->open, first, batch);
    base->reason = file->open->reason;
    return error != 0 && file->open->is_damaged ? GS_ESTORE : error;
}

static int read_coverage(struct gs_audit_engine *base, struct gs_audit_coverage *ret_coverage) {
    struct file_engine *file = (struct file_engine *)base;
    return prepare(file) ? file->open->methods->read_coverage(file->open, ret_coverage) : GS_ESTORE;
}

static int trim(struct gs_audit_engine *base, uint64_t before_ms) {
    struct file_engine *file = (struct file_engine *)base;
    review_copies(file, before_ms);
    if (!prepare(file)) {
        return GS_ESTORE;
    }
    const int result = file->open->methods->trim(file->open, before_ms);
    base->reason = file->open->reason;
    return result;
}

/* Moves the job to the next copy, in the order of their names. Returns false if there is none. */
static bool find_next_copy(struct file_engine *file, struct gs_audit_erasure *job) {
    struct dirent **names = NULL;
    const int count = scandir(file->directory, &names, NULL, alphasort);
    bool is_found = false;
    for (int i = 0; i < count; i++) {
        const char *name = names[i]->d_name;
        if (!is_found && strncmp(name, COPY, strlen(COPY)) == 0 && strcmp(name, job->copy) > 0) {
            const char *suffix = name + strlen(COPY) + strspn(name + strlen(COPY), "0123456789");
            is_found = suffix[0] == '\0' || strcmp(suffix, READABLE) == 0;
            (void)snprintf(job->copy, sizeof job->copy, "%s", name);
        }
        free(names[i]);
    }
    free((void *)names);
    job->at = (struct gs_audit_erasure_place){0};
    file->salvage = (struct gs_audit_salvage){0};
    return is_found;
}

/* The readable copy follows the damaged one in the order of names. After an interruption, it gets the entries again. */
static int salvage_copy(struct file_engine *file, const char *path) {
    static const char *const suffixes[] = {"-wal", "-shm", ""};
    char other[PATH_MAX + sizeof READABLE];
    struct gs_audit_engine *readable = NULL;
    (void)snprintf(other, sizeof other, "%s" READABLE, path);
    int result = gs_audit_sqlite_open_file(other, &readable, &(struct gs_problem){0});
    if (result == 0) {
        readable->methods->close(readable);
        result = gs_audit_salvage_step(path, other, &file->salvage);
    }
    for (int i = 0; result == 0 && i < 3; i++) {
        (void)snprintf(other, sizeof other, "%s%s", path, suffixes[i]);
        result = unlink(other) == 0 || errno == ENOENT ? 0 : GS_EIO;
    }
    return result;
}

/* A copy is opened for each step, because the operator or retention may remove it. */
static int blank_copy(struct file_engine *file, struct gs_audit_erasure *job) {
    char path[PATH_MAX];
    struct gs_audit_engine *copy = NULL;
    (void)snprintf(path, sizeof path, "%s/%s", file->directory, job->copy);
    if (access(path, F_OK) != 0) {
        return errno == ENOENT ? 0 : GS_EIO;
    }
    if (strstr(job->copy, READABLE) == NULL) {
        return salvage_copy(file, path);
    }
    int result = gs_audit_sqlite_open_file(path, &copy, &(struct gs_problem){0});
    if (result == 0) {
        result = copy->methods->tend(copy) ? 1 : copy->methods->blank(copy, job);
        copy->methods->close(copy);
    }
    return result;
}

/* If the log is found damaged, it is set aside first. */
static int blank(struct gs_audit_engine *base, struct gs_audit_erasure *job) {
    struct file_engine *file = (struct file_engine *)base;
    if (!prepare(file)) {
        return GS_ESTORE;
    }
    const int result = job->copy[0] == '\0' ? file->open->methods->blank(file->open, job) : blank_copy(file, job);
    return file->open->is_damaged ? 1 : result != 0 ? result : find_next_copy(file, job);
}

static int query_rows(struct gs_audit_engine *base, const struct gs_audit_query *query, struct gs_buffer *out,
                      uint64_t *ret_next) {
    struct file_engine *file = (struct file_engine *)base;
    return prepare(file) ? file->open->methods->query(file->open, query, out, ret_next) : GS_ESTORE;
}

static bool tend(struct gs_audit_engine *base) {
    struct file_engine *file = (struct file_engine *)base;
    if (has_copy) {
        review_copies(file, 0);
    }
    return prepare(file) && file->open->methods->tend(file->open);
}

static void close_engine(struct gs_audit_engine *base) {
    struct file_engine *file = (struct file_engine *)base;
    if (file->open != NULL) {
        file->open->methods->close(file->open);
    }
    free(file);
}

struct gs_audit_engine *gs_audit_file_open(const char *directory) {
    static const struct gs_audit_engine_methods methods = {.local = true,
                                                           .write = write_rows,
                                                           .read_coverage = read_coverage,
                                                           .trim = trim,
                                                           .blank = blank,
                                                           .query = query_rows,
                                                           .tend = tend,
                                                           .close = close_engine};
    const size_t size = strlen(directory) + 1;
    struct file_engine *file = calloc(1, sizeof *file + size);
    file->base.methods = &methods;
    memcpy(file->directory, directory, size);
    review_copies(file, 0);
    (void)prepare(file); /* each use tries again */
    return &file->base;
}
