#include "node/store/audit/copy.h"

#include "node/store/engines.h"

enum { BATCH_ROWS = 4096 };

struct copy {
    struct gs_audit_scan scan;
    struct gs_audit_engine *to;
    struct gs_arena arena; /* holds the list of rows and their texts */
    struct gs_audit_row *first, *last;
    uint32_t count;
    uint64_t before; /* the number that precedes the oldest entry */
    bool has_begun;
    uint64_t newest_ms;
    const struct gs_copy_progress *progress;
};

static void report(const struct copy *copy, uint64_t number) {
    copy->progress->report(copy->progress->context, "copying the audit log", "entries", number - copy->before,
                           copy->scan.last_number - copy->before);
}

static int flush(struct copy *copy) {
    if (copy->count == 0) {
        return 0;
    }
    const int error = copy->to->methods->write(copy->to, copy->first, copy->last->number);
    if (error == 0) {
        report(copy, copy->last->number);
    }
    gs_arena_close(&copy->arena);
    copy->count = 0;
    return error;
}

static int add_row(struct gs_audit_scan *scan, const struct gs_audit_row *stored) {
    struct copy *copy = (struct copy *)scan;
    struct gs_audit_row *row = gs_arena_alloc(&copy->arena, sizeof *row);
    *row = *stored;
    copy->newest_ms = row->last_ms > copy->newest_ms ? row->last_ms : copy->newest_ms;
    struct gs_slice *const texts[] = {&row->kept.subject, &row->kept.address, &row->kept.action,
                                      &row->kept.target,  &row->kept.code,    &row->kept.request_id};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        const size_t length = texts[i]->length;
        *texts[i] =
            gs_slice_make(length > 0 ? (const void *)gs_arena_copy(&copy->arena, texts[i]->bytes, length) : "", length);
    }
    if (!copy->has_begun) {
        copy->has_begun = true;
        copy->before = row->number - 1;
        report(copy, copy->before);
    }
    *(copy->count++ == 0 ? &copy->first : &copy->last->next) = row;
    copy->last = row;
    return copy->count == BATCH_ROWS ? flush(copy) : 0;
}

static int reject_row(struct gs_audit_scan *scan, const struct gs_audit_row *row) {
    (void)scan;
    (void)row;
    return GS_EBUSY;
}

static int scan_log(struct gs_audit_location log, struct gs_audit_scan *scan) {
    const struct gs_store_engine *engine = gs_store_engine_of(log.url, NULL);
    return engine != NULL && engine->scan_audit != NULL ? engine->scan_audit(log.url, log.directory, scan) : 0;
}

int gs_audit_copy(struct gs_audit_location from, struct gs_audit_location to, const struct gs_copy_progress *progress,
                  struct gs_problem *problem) {
    struct copy copy = {.scan.visit = add_row, .progress = progress};
    int error = gs_store_open_audit(to.url, to.directory, &copy.to, problem);
    if (error != 0) {
        return error;
    }
    error = scan_log(to, &(struct gs_audit_scan){.visit = reject_row});
    error = error != 0 ? error : scan_log(from, &copy.scan);
    error = error != 0 ? error : flush(&copy);
    if (error == 0 && copy.has_begun) { /* the node derives the entries of later events */
        const struct gs_audit_coverage coverage = {.clock = gs_hlc_from_ms(copy.newest_ms + 1) - 1};
        copy.to->coverage = &coverage;
        error = copy.to->methods->write(copy.to, NULL, 0);
        copy.to->coverage = NULL;
    }
    copy.to->methods->close(copy.to);
    gs_arena_close(&copy.arena);
    return error == 0 ? 0
                      : gs_problem_set(problem, error, NULL, "the audit log cannot be copied: %s",
                                       error == GS_EBUSY ? "the destination already has one" : gs_error_message(error));
}

int gs_audit_replace(struct gs_audit_location from, struct gs_audit_location to,
                     const struct gs_copy_progress *progress, struct gs_problem *problem) {
    struct gs_audit_engine *engine = NULL;
    const int error = gs_store_open_audit(to.url, to.directory, &engine, problem);
    if (error != 0) {
        return error;
    }
    for (bool more = true; more;) { /* the copy reports entries that are left */
        more = engine->methods->trim(engine, GS_HLC_MS_MAX);
    }
    engine->methods->close(engine);
    return gs_audit_copy(from, to, progress, problem);
}
