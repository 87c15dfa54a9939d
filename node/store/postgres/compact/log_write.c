/* Implements node/store/segments.h, on the projector's connection. Rows are read and encoded without a lock. The
 * transaction that replaces them is sent in one piece, and fails if they have changed in between. */
#include "node/base/clock.h"
#include "node/base/system/job_health.h"
#include "node/store/failpoint.h"
#include "node/store/postgres/compact/log_segments.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"
#include "node/store/segments.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

enum { ORIGINS, FIRSTS, LAST_SEQS, OUTLINES, ARRAYS };
enum { VACUUM_ROWS = 256, VACUUM_PAUSE_MS = 10000, VACUUM_PAUSE_FACTOR = 100 };

/* Appends the arrays that describe the rows of log_segment_origins to the parameters. */
static void add_origins(struct gs_pg_new_segment *made, const struct gs_segment *records) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < records->count; i++) {
        const struct gs_log_row *first = &records->rows[i];
        uint32_t at = i;
        while (at > 0 && !gs_origin_equal(&records->rows[at - 1].origin, &first->origin)) {
            at--;
        }
        if (at > 0) {
            continue;
        }
        for (at = records->count - 1; !gs_origin_equal(&records->rows[at].origin, &first->origin);) {
            at--;
        }
        struct gs_buffer outline = {0};
        gs_segment_outline(records, &first->origin, &outline);
        gs_pg_put_bytes(&made->arrays[ORIGINS], gs_slice_make(&first->origin, GS_ORIGIN_SIZE));
        gs_pg_put_int8(&made->arrays[FIRSTS], first->position);
        gs_pg_put_int8(&made->arrays[LAST_SEQS], records->rows[at].last_seq);
        gs_pg_put_bytes(&made->arrays[OUTLINES], gs_slice_make(outline.bytes, outline.length));
        gs_buffer_close(&outline);
        count++;
    }
    for (int i = 0; i < ARRAYS; i++) {
        const uint32_t type = i == ORIGINS || i == OUTLINES ? GS_PG_OID_BYTEA : GS_PG_OID_INT8;
        gs_pg_add_array(&made->parameters, &made->arrays[i], count, type);
    }
}

int gs_pg_new_segment_make(struct gs_pg_new_segment *made, uint64_t first, uint64_t last,
                           const struct gs_segment *records, const struct gs_segment *lists) {
    int error = gs_segment_encode_records(records, last, &made->records);
    error = error != 0 ? error : gs_segment_encode_lists(lists, last, &made->lists);
    if (error != 0) {
        return error;
    }
    crypto_hash_sha256(made->digest, made->records.bytes, made->records.length);
    gs_pg_add_number(&made->parameters, first);
    gs_pg_add_number(&made->parameters, last);
    gs_pg_add_bytes(&made->parameters, made->records.bytes, made->records.length);
    gs_pg_add_bytes(&made->parameters, made->lists.bytes, made->lists.length);
    gs_pg_add_bytes(&made->parameters, made->digest, sizeof made->digest);
    add_origins(made, records);
    return 0;
}

void gs_pg_new_segment_close(struct gs_pg_new_segment *made) {
    gs_buffer_close(&made->records);
    gs_buffer_close(&made->lists);
    for (int i = 0; i < ARRAYS; i++) {
        gs_buffer_close(&made->arrays[i]);
    }
}

struct work {
    struct gs_postgres *postgres;
    struct gs_pg_link *link;
    uint64_t range[2]; /* the first and the last position */
    PGresult *record_rows, *list_rows;
    struct gs_segment records, lists, old_lists;
    struct gs_buffer checksums, damaged;
    uint32_t damaged_count;
    struct gs_pg_stored_segment stored;
    struct gs_pg_new_segment made;
};

static void close_work(struct work *work) {
    PQclear(work->record_rows);
    PQclear(work->list_rows);
    PQclear(work->stored.result);
    gs_segment_close(&work->records);
    gs_segment_close(&work->lists);
    gs_segment_close(&work->old_lists);
    gs_buffer_close(&work->checksums);
    gs_buffer_close(&work->damaged);
    gs_pg_new_segment_close(&work->made);
}

static int read_records(struct work *work) {
    int error = gs_pg_run_numbers(work->link, "rows_between", work->range, 2, &work->record_rows);
    for (int i = 0; error == 0 && i < PQntuples(work->record_rows); i++) {
        const struct gs_slice checksum = gs_pg_bytes(work->record_rows, i, 4);
        struct gs_log_row row;
        gs_buffer_append(&work->checksums, checksum.bytes, checksum.length);
        if (gs_pg_row_load(work->record_rows, i, &row) == 0) {
            gs_segment_add(&work->records, &row);
        } else {
            gs_pg_put_int8(&work->damaged, gs_pg_number(work->record_rows, i, 0));
            work->damaged_count++;
            work->postgres->base.met_damage = true;
        }
    }
    return error;
}

/* Merges the rows of event_versions with `old_lists`, which they replace. */
static int read_lists(struct work *work) {
    const struct gs_segment *old = &work->old_lists;
    uint32_t at = 0;
    int error = gs_pg_run_numbers(work->link, "lists_between", work->range, 2, &work->list_rows);
    for (int i = 0; error == 0 && i <= PQntuples(work->list_rows); i++) {
        const bool is_end = i == PQntuples(work->list_rows);
        const uint64_t position = is_end ? UINT64_MAX : gs_pg_number(work->list_rows, i, 0);
        for (; at < old->count && old->rows[at].position <= position; at++) {
            if (old->rows[at].position < position) {
                gs_segment_add(&work->lists, &old->rows[at]);
            }
        }
        if (!is_end) {
            const struct gs_log_row row = {.position = position, .record = gs_pg_bytes(work->list_rows, i, 1)};
            gs_segment_add(&work->lists, &row);
        }
    }
    return error;
}

static struct gs_pg_parameters *add_range(struct gs_pg_parameters *parameters, const struct work *work) {
    gs_pg_add_number(parameters, work->range[0]);
    gs_pg_add_number(parameters, work->range[1]);
    return parameters;
}

/* Sends the statements as one transaction. */
static int commit(struct work *work, const char *const *names, const struct gs_pg_parameters *const *parameters,
                  int count) {
    struct gs_pg_parameters epoch = {.count = 0};
    gs_pg_add_number(&epoch, work->postgres->epoch);
    GS_FAILPOINT("segment.before");
    int error = PQenterPipelineMode(work->link->conn) != 0 ? gs_pg_link_send(work->link, "begin_segment", &epoch)
                                                           : gs_pg_link_lose(work->link, "the connection was lost");
    for (int i = 0; error == 0 && i < count; i++) {
        error = gs_pg_link_send(work->link, names[i], parameters[i]);
    }
    GS_FAILPOINT("segment.commit");
    error = error != 0 ? error : gs_pg_link_sync(work->link);
    GS_FAILPOINT("segment.after");
    return error;
}

static int add_segment(struct work *work) {
    static const char *const names[] = {"check_unchanged", "put_segment", "drop_sealed"};
    struct gs_pg_parameters check = {.count = 0}, drop = {.count = 0};
    int error = read_records(work);
    if (error != 0 || work->records.count == 0) {
        return error;
    }
    gs_pg_add_bytes(add_range(&check, work), work->checksums.bytes, work->checksums.length);
    gs_pg_add_array(add_range(&drop, work), &work->damaged, work->damaged_count, GS_PG_OID_INT8);
    error = read_lists(work);
    if (error == 0) {
        error = gs_pg_new_segment_make(&work->made, work->range[0], work->range[1], &work->records, &work->lists);
    }
    const struct gs_pg_parameters *const parameters[] = {&check, &work->made.parameters, &drop};
    return error != 0 ? error : commit(work, names, parameters, 3);
}

/* Makes the parameters of "repair_origins". GS_ECORRUPT if the records are damaged. */
static int derive_origins(struct work *work) {
    const struct gs_pg_stored_segment *stored = &work->stored;
    crypto_hash_sha256(work->made.digest, stored->records.bytes, stored->records.length);
    gs_pg_add_number(&work->made.parameters, stored->last);
    gs_pg_add_bytes(&work->made.parameters, work->made.digest, sizeof work->made.digest);
    const int error = gs_segment_decode_records(stored->records, stored->last, stored->last, &work->records);
    if (error == 0) {
        add_origins(&work->made, &work->records);
    }
    return error;
}

/* After a rebuild of the history tables, the new lists replace those of a stored segment. */
static int renew_lists(struct work *work) {
    static const char *const names[] = {"replace_lists", "repair_origins"};
    struct gs_pg_parameters replace = {.count = 0};
    int error = gs_pg_segment_after(work->link, work->range[1] - 1, &work->stored);
    if (error != 0 || work->stored.last != work->range[1]) {
        return error;
    }
    (void)gs_segment_decode_lists(work->stored.lists, work->stored.last, &work->old_lists);
    error = read_lists(work);
    error = error != 0 ? error : gs_segment_encode_lists(&work->lists, work->stored.last, &work->made.lists);
    gs_pg_add_bytes(add_range(&replace, work), work->made.lists.bytes, work->made.lists.length);
    gs_pg_add_bytes(&replace, work->stored.lists.bytes, work->stored.lists.length);
    if (error != 0) {
        return error;
    }
    error = derive_origins(work);
    const struct gs_pg_parameters *const parameters[] = {&replace, &work->made.parameters};
    return error != 0 && error != GS_ECORRUPT ? error : commit(work, names, parameters, error == 0 ? 2 : 1);
}

/* Autovacuum comes once a minute at best, and an index reuses a page only after a further visit. The limit keeps the
 * history tables from lagging, and leaves large tables to autovacuum. */
static void vacuum(struct gs_pg_projector *projector) {
    const uint64_t begun_ms = gs_mono_ms();
    if (projector->segments.deleted_rows < VACUUM_ROWS || begun_ms < projector->segments.vacuum_ms) {
        return;
    }
    if (gs_pg_link_command(&projector->link, "SET statement_timeout = 500") == 0) {
        (void)gs_pg_link_command(&projector->link, "VACUUM (SKIP_LOCKED) delta_log, event_versions");
    }
    if (gs_pg_link_command(&projector->link, "SET statement_timeout = 0") != 0) {
        gs_pg_link_close(&projector->link);
    }
    const uint64_t pause_ms = (gs_mono_ms() - begun_ms) * VACUUM_PAUSE_FACTOR;
    projector->segments.vacuum_ms = begun_ms + (pause_ms > VACUUM_PAUSE_MS ? pause_ms : VACUUM_PAUSE_MS);
    projector->segments.deleted_rows = 0;
}

static int write_next(struct gs_postgres *postgres, enum gs_segments_scope scope, bool *ret_more) {
    struct gs_pg_projector *projector = &postgres->projector;
    struct work work = {.postgres = postgres, .link = &projector->link};
    const uint64_t numbers[] = {projector->segments.position, scope == GS_SEGMENTS_ALL};
    PGresult *next = NULL;
    int error = gs_pg_run_numbers(work.link, "next_segment", numbers, 2, &next);
    *ret_more = error == 0 && PQntuples(next) > 0;
    if (*ret_more) {
        work.range[0] = gs_pg_number(next, 0, 0);
        work.range[1] = gs_pg_number(next, 0, 1);
        error = gs_pg_number(next, 0, 2) != 0 ? renew_lists(&work) : add_segment(&work);
    }
    if (*ret_more && error == 0) {
        projector->segments.position = work.range[1];
        projector->segments.deleted_rows += work.range[1] - work.range[0] + 1;
    }
    PQclear(next);
    close_work(&work);
    const bool have_rows_changed = error == GS_EIO && strcmp(work.link->sqlstate, "40001") == 0;
    return have_rows_changed ? 0 : error;
}

int gs_store_write_segment(struct gs_store *store, enum gs_segments_scope scope, struct gs_segment_step *ret_step) {
    *ret_step = (struct gs_segment_step){0};
    if (strcmp(store->methods->name, "postgres") != 0) {
        return 0;
    }
    struct gs_postgres *postgres = gs_postgres_of(store);
    struct gs_pg_projector *projector = &postgres->projector;
    int error = gs_pg_projector_connect(projector, postgres->url);
    ret_step->has_segments = error != 0 || projector->link.is_compact;
    if (!ret_step->has_segments) {
        return 0;
    }
    error = error != 0 ? error : write_next(postgres, scope, &ret_step->more);
    error = error == GS_EIO || error == GS_EINVAL ? GS_ESTORE : error;
    ret_step->position = projector->segments.position;
    const char *reason = error == GS_ESTORE ? projector->link.trouble : gs_error_message(error);
    gs_job_health_report(GS_JOB_ID_LOG_SEGMENTS, error, reason);
    if (error != 0) {
        ret_step->more = false;
    }
    if (error != 0 && scope == GS_SEGMENTS_ALL) {
        (void)snprintf(store->trouble, sizeof store->trouble, "%s", reason);
    } else if (!ret_step->more && scope == GS_SEGMENTS_ALL) {
        projector->segments.position = 0; /* the lists of records that were not indexed yet are still to come */
    } else if (error == 0 && !ret_step->more) {
        vacuum(projector);
    }
    return error;
}
