#include "node/backup/saved_log.h"

#include "node/backup/files.h"

#include <string.h>
#include <unistd.h>

enum { COMMIT_BYTES = 1024 * 1024 };

/* Precedes each record in the file. */
struct entry {
    struct gs_head end;
    uint64_t length;
};

static int save_record(void *file, struct gs_slice record, const struct gs_head *end) {
    const struct entry entry = {.end = *end, .length = record.length};
    return fwrite(&entry, sizeof entry, 1, file) == 1 && fwrite(record.bytes, record.length, 1, file) == 1 ? 0 : GS_EIO;
}

int gs_saved_log_fill(struct gs_saved_log *log, const char *folder, struct gs_store *store) {
    char path[PATH_MAX];
    log->file = gs_backup_path(folder, "log", path, NULL) == 0 ? fopen(path, "w+bxe") : NULL;
    if (log->file == NULL || unlink(path) != 0) {
        return GS_EIO;
    }
    gs_vector_copy(&log->base, &store->log_base.heads);
    int error = gs_point_in_time_scan(store, save_record, log->file, &log->extent);
    return error == 0 && fflush(log->file) != 0 ? GS_EIO : error;
}

static int visit_records(struct gs_saved_log *log, gs_scanned_record_fn visit, void *context) {
    struct entry entry;
    int error = fseek(log->file, 0, SEEK_SET) == 0 ? 0 : GS_EIO;
    while (error == 0 && fread(&entry, sizeof entry, 1, log->file) == 1) {
        struct gs_arena arena = {0};
        void *bytes = gs_arena_alloc(&arena, entry.length);
        error = fread(bytes, entry.length, 1, log->file) != 1 ? GS_EIO : 0;
        error = error != 0 ? error : visit(context, gs_slice_make(bytes, entry.length), &entry.end);
        gs_arena_close(&arena);
    }
    return error == 0 && ferror(log->file) != 0 ? GS_EIO : error;
}

static int match_head(void *unmatched, struct gs_slice record, const struct gs_head *end) {
    const struct gs_head *head = gs_vector_find(unmatched, &end->origin);
    (void)record;
    if (head != NULL && memcmp(&head->hash, &end->hash, sizeof end->hash) == 0) {
        gs_vector_remove(unmatched, &end->origin);
    }
    return 0;
}

int gs_saved_log_continues(struct gs_saved_log *log, const struct gs_vector *heads, bool *ret_continues) {
    struct gs_vector unmatched = {0};
    gs_vector_copy(&unmatched, heads);
    for (uint32_t i = 0; i < log->base.count; i++) {
        (void)match_head(&unmatched, (struct gs_slice){0}, &log->base.heads[i]);
    }
    int error = visit_records(log, match_head, &unmatched);
    if (error == 0) {
        *ret_continues = unmatched.count == 0 && gs_vector_covers(heads, &log->base);
    }
    gs_vector_close(&unmatched);
    return error;
}

struct applying {
    uint64_t at_ms;
    struct gs_vector *heads;
    struct gs_store *store;
    struct gs_history_reader *reader;
    struct gs_buffer records; /* of the next commit */
    uint32_t count;
};

static int strip_stored(const struct applying *applying, const struct gs_batch_head *head, const bool *erased) {
    struct gs_history_reader *reader = applying->reader;
    struct gs_buffer stored = {0}, stripped = {0};
    struct gs_record record;
    struct gs_batch_head found;
    uint64_t position = 0;
    bool changed = false;
    int error = reader->methods->begin(reader);
    error =
        error != 0 ? error : reader->methods->origin_record(reader, &head->origin, head->first_seq, &stored, &position);
    reader->methods->end(reader);
    const struct gs_slice bytes = gs_slice_make(stored.bytes, stored.length);
    error = error != 0 ? error : gs_record_parse(bytes, &record);
    error = error != 0 ? error : gs_batch_read_head(record.batch.bytes, record.batch.length, &found);
    if (error == 0 && found.first_seq == head->first_seq && found.count == head->count) {
        error = gs_record_strip(bytes, &(struct gs_strip){.events = erased}, &stripped, &changed);
    }
    if (error == 0 && changed) {
        error = applying->store->methods->rewrite(applying->store, position,
                                                  gs_slice_make(stripped.bytes, stripped.length));
    }
    gs_buffer_close(&stored);
    gs_buffer_close(&stripped);
    return error == GS_ENOTFOUND ? 0 : error; /* retention has removed the record */
}

static int repeat_erasures(const struct applying *applying, const struct gs_record *record,
                           const struct gs_batch_head *head) {
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    bool any = false;
    int error = gs_batch_decode(head, &arena, &events);
    error = error != 0 ? error : gs_record_attach(record, events, head->count);
    bool *erased = error == 0 ? gs_arena_alloc(&arena, head->count * sizeof *erased) : NULL;
    for (uint32_t i = 0; error == 0 && i < head->count; i++) {
        erased[i] = events[i].has_detached && events[i].detached.length == 0;
        any = any || erased[i];
    }
    error = any ? strip_stored(applying, head, erased) : error;
    gs_arena_close(&arena);
    return error;
}

static int commit(struct applying *applying) {
    struct gs_buffer *records = &applying->records;
    int error = 0;
    if (applying->count > 0) {
        error = applying->store->methods->append(applying->store, gs_slice_make(records->bytes, records->length),
                                                 applying->count);
    }
    records->length = applying->count = 0;
    return error;
}

static int apply_record(void *context, struct gs_slice bytes, const struct gs_head *end) {
    struct applying *applying = context;
    struct gs_record record;
    struct gs_batch_head head;
    int error = gs_record_parse(bytes, &record);
    error = error != 0 ? error : gs_batch_read_head(record.batch.bytes, record.batch.length, &head);
    if (error != 0 || end->seq <= gs_vector_seq(applying->heads, &end->origin)) {
        return error != 0 ? error : repeat_erasures(applying, &record, &head);
    }
    if (gs_hlc_ms(head.clock_last) <= applying->at_ms && gs_point_in_time_continues(applying->heads, &head)) {
        gs_buffer_append(&applying->records, bytes.bytes, bytes.length);
        applying->count++;
        error = gs_vector_set(applying->heads, end);
    }
    return error == 0 && applying->records.length >= COMMIT_BYTES ? commit(applying) : error;
}

int gs_saved_log_apply(struct gs_saved_log *log, uint64_t at_ms, struct gs_vector *heads, struct gs_store *store) {
    struct applying applying = {.at_ms = at_ms, .heads = heads, .store = store};
    int error = 0;
    for (bool more = true; error == 0 && more;) { /* only an indexed record can be rewritten */
        error = store->methods->project(store, UINT32_MAX, &more);
    }
    error = error != 0 ? error : store->methods->open_history(store, &applying.reader);
    if (error != 0) {
        return error;
    }
    error = visit_records(log, apply_record, &applying);
    error = error != 0 ? error : commit(&applying);
    applying.reader->methods->close(applying.reader);
    gs_buffer_close(&applying.records);
    return error != 0 ? error : store->methods->scrub(store);
}

void gs_saved_log_close(struct gs_saved_log *log) {
    if (log->file != NULL) {
        (void)fclose(log->file);
    }
    gs_vector_close(&log->base);
    gs_vector_close(&log->extent.heads);
}
