#include "node/store/postgres/project.h"
#include "node/store/failpoint.h"

#include "gossip/sealed.h"
#include "node/model/erasure.h"
#include "node/store/commit_feed.h"
#include "node/store/index/projection.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"
#include "node/store/postgres/subject_runs.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { KNOWN_AGGREGATES_MAX = 65536 }; /* before a slice */
enum { LOCK_MS = 2000 };               /* a node that stops waits for a slice */

int gs_pg_projector_connect(struct gs_pg_projector *projector, const char *url) {
    struct gs_pg_link *link = &projector->link;
    if (link->conn != NULL) {
        return 0;
    }
    projector->known = false;
    link->is_derived = true;
    int error = gs_pg_session_open(link, url, "globalstate projection");
    if (error == 0) { /* the planner would otherwise scan all aggregates to join them with those of one slice */
        error = gs_pg_link_command(link, "SET enable_hashjoin = off; SET enable_mergejoin = off; "
                                         "SET enable_seqscan = off; SET jit = off");
    }
    error = error != 0 ? error : gs_pg_prepare(link, GS_PG_PROJECTOR | GS_PG_READER);
    error = error != 0 ? error : gs_pg_link_limit_locks(link, LOCK_MS);
    if (error != 0) {
        gs_pg_link_close(link); /* the session would lack its statements for good */
    }
    return error;
}

int gs_pg_query_number(struct gs_pg_link *link, const char *name, uint64_t *ret_number) {
    PGresult *result = NULL;
    int error = gs_pg_link_run(link, name, NULL, &result);
    if (error == 0) {
        error = PQntuples(result) == 1 ? 0 : GS_ECORRUPT;
        *ret_number = gs_pg_number(result, 0, 0);
        PQclear(result);
    }
    return error;
}

void gs_pg_origins_add(struct gs_pg_origins *origins, const void *bytes) {
    gs_array_grow(NULL, &origins->list, origins->count, &origins->capacity, 8, sizeof *origins->list);
    memcpy(origins->list[origins->count++].bytes, bytes, GS_ORIGIN_SIZE);
}

int gs_pg_origins_take(struct gs_pg_origins *origins, PGresult *rows) {
    int error = 0;
    origins->count = 0;
    for (int i = 0; error == 0 && i < PQntuples(rows); i++) {
        bool whole = gs_pg_number4(rows, i, 0) == origins->count + 1 && PQgetlength(rows, i, 1) == GS_ORIGIN_SIZE;
        if (whole) {
            gs_pg_origins_add(origins, PQgetvalue(rows, i, 1));
        } else {
            error = GS_ECORRUPT;
        }
    }
    PQclear(rows);
    return error;
}

static int load_origins(struct gs_pg_projector *projector) {
    PGresult *result = NULL;
    int error = gs_pg_link_run(&projector->link, "origins", NULL, &result);
    return error != 0 ? error : gs_pg_origins_take(&projector->origins, result);
}

static void forget(struct gs_pg_projector *projector) {
    gs_pg_forget_aggregates(projector);
    free(projector->publishing);
    projector->publishing = NULL;
    gs_erased_free(projector->erased);
    projector->erased = NULL;
    projector->last_erasure = 0;
    if (gs_pg_event_format(projector)->forget != NULL) {
        gs_pg_event_format(projector)->forget(projector);
    }
}

static int load_state(struct gs_pg_projector *projector) {
    if (projector->known && projector->position > 0) { /* an empty store may have taken a snapshot since */
        return 0;
    }
    projector->months.length = 0;
    projector->segments.position = projector->subjects_due = 0;
    forget(projector);
    int error = gs_pg_query_number(&projector->link, "projected", &projector->position);
    if (error == 0) {
        error = gs_pg_query_number(&projector->link, "next_aggregate", &projector->next_aggregate);
    }
    if (error == 0) {
        error = load_origins(projector);
    }
    if (error == 0) {
        gs_base_close(&projector->base);
        error = gs_pg_read_base(&projector->link, &projector->base);
    }
    projector->known = error == 0;
    return error;
}

/* The record of a row, decoded, with what travels beside its events. */
struct decoded {
    struct gs_arena arena;
    struct gs_record record;
    struct gs_batch_head head;
    struct gs_event *events;
};

/* The records of a slice, which belong either to `result` or to the commits of the feed. */
struct rows {
    PGresult *result;
    int count;
    struct gs_fed_record items[GS_PG_SLICE_ROWS];
};

static void close_rows(struct rows *rows) {
    PQclear(rows->result);
    for (int i = 0; i < rows->count; i++) {
        gs_fed_commit_release(rows->items[i].commit);
    }
}

/* Decodes only what is signed, which includes the names of the aggregates. */
static int decode_batch(const struct gs_log_row *row, struct decoded *ret_decoded) {
    const int error =
        gs_log_decode(row->record, &ret_decoded->arena, &ret_decoded->record, &ret_decoded->head, &ret_decoded->events);
    return error == 0 ? error : GS_ECORRUPT;
}

static int decode(const struct gs_log_row *row, struct decoded *ret_decoded) {
    int error = decode_batch(row, ret_decoded);
    error = error != 0 ? error : gs_record_attach(&ret_decoded->record, ret_decoded->events, ret_decoded->head.count);
    return error == 0 ? error : GS_ECORRUPT;
}

/* Names of the unknown aggregates that the rows change, as elements of two arrays; some come several times. */
static int collect_names(const struct gs_pg_projector *projector, const struct rows *rows, struct gs_buffer *types,
                         struct gs_buffer *ids, uint32_t *ret_count) {
    uint32_t count = 0;
    int error = 0;
    for (int i = 0; i < rows->count && error == 0; i++) {
        struct decoded decoded = {.events = NULL};
        const struct gs_log_row row = rows->items[i].row;
        error = decode_batch(&row, &decoded);
        for (uint32_t j = 0; error == 0 && j < decoded.head.count; j++) {
            for (uint32_t k = 0; k < decoded.events[j].change_count; k++) {
                const struct gs_event_change *change = &decoded.events[j].changes[k];
                if (!gs_pg_knows_aggregate(projector, change->aggregate_type, change->aggregate_id)) {
                    gs_pg_put_text(types, change->aggregate_type);
                    gs_pg_put_text(ids, change->aggregate_id);
                    count++;
                }
            }
        }
        gs_arena_close(&decoded.arena);
    }
    *ret_count = count;
    return error;
}

/* One query for all aggregates of the slice that are there already. */
static int know_aggregates(struct gs_pg_slice *slice, const struct rows *rows) {
    struct gs_buffer types = {0};
    struct gs_buffer ids = {0};
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *found = NULL;
    uint32_t count = 0;
    if (slice->projector->aggregates.count > KNOWN_AGGREGATES_MAX) {
        gs_pg_forget_aggregates(slice->projector);
    }
    int error = collect_names(slice->projector, rows, &types, &ids, &count);
    if (error == 0 && count > 0) {
        gs_pg_add_array(&parameters, &types, count, GS_PG_OID_TEXT);
        gs_pg_add_array(&parameters, &ids, count, GS_PG_OID_TEXT);
        error = gs_pg_link_run(&slice->projector->link, "know", &parameters, &found);
    }
    for (int i = 0; error == 0 && found != NULL && i < PQntuples(found); i++) {
        error = gs_pg_know_aggregate(slice->projector, gs_pg_bytes(found, i, 0), gs_pg_bytes(found, i, 1),
                                     gs_pg_number(found, i, 2), gs_pg_number(found, i, 3), gs_pg_bytes(found, i, 4));
    }
    PQclear(found);
    gs_buffer_close(&types);
    gs_buffer_close(&ids);
    return error;
}

/* The signed log keeps the unsealed values of erased aggregates, which a rebuild must not copy into rows again. */
static int know_erasures(struct gs_pg_slice *slice, const struct rows *rows) {
    struct gs_buffer names[3] = {}; /* types, ids, and the ids of gs.erasure records, which mark foreign aggregates */
    struct gs_pg_parameters parameters = {};
    uint32_t count = 0;
    int error = 0;
    for (int i = 0; i < rows->count && error == 0; i++) {
        struct decoded decoded = {};
        error = decode_batch(&rows->items[i].row, &decoded);
        for (uint32_t j = 0; error == 0 && j < decoded.head.count; j++) {
            for (uint32_t k = 0; k < decoded.events[j].change_count; k++) {
                const struct gs_event_change *change = &decoded.events[j].changes[k];
                if (gs_change_is_unsealed(change) && !gs_erasure_is_forbidden(change->aggregate_type)) {
                    char id[GS_ERASURE_ID_SIZE];
                    gs_pg_put_text(&names[0], change->aggregate_type);
                    gs_pg_put_text(&names[1], change->aggregate_id);
                    gs_pg_put_text(&names[2], gs_erasure_id(change->aggregate_type, change->aggregate_id, id));
                    count++;
                }
            }
        }
        gs_arena_close(&decoded.arena);
    }
    for (size_t i = 0; i < 3; i++) {
        gs_pg_add_array(&parameters, &names[i], count, GS_PG_OID_TEXT);
    }
    if (error == 0 && count > 0) {
        error = gs_pg_link_run(&slice->projector->link, "known_erasures", &parameters, &slice->erasures);
    }
    for (size_t i = 0; i < 3; i++) {
        gs_buffer_close(&names[i]);
    }
    return error;
}

static int read_rows(struct gs_pg_projector *projector, uint64_t after, struct rows *rows) {
    int error = gs_pg_log_slice(&projector->link, after, GS_PG_SLICE_ROWS, GS_PG_SLICE_BYTES, &rows->result);
    for (; error == 0 && rows->count < PQntuples(rows->result) && rows->count < GS_PG_SLICE_ROWS; rows->count++) {
        error = gs_pg_row_load(rows->result, rows->count, &rows->items[rows->count].row);
    }
    return error;
}

int gs_pg_each_record(struct gs_pg_projector *projector, uint64_t after, gs_pg_record_fn visit, void *context) {
    bool more = true;
    int error = 0;
    while (error == 0 && more) {
        struct rows rows = {0};
        error = read_rows(projector, after, &rows);
        more = error == 0 && rows.count > 0;
        for (int i = 0; more && error == 0 && i < rows.count; i++) {
            struct decoded decoded = {.events = NULL};
            const struct gs_log_row row = rows.items[i].row;
            error = decode(&row, &decoded);
            if (error == 0) {
                after = row.position;
                error = visit(context, after, &decoded.head, decoded.events);
            }
            gs_arena_close(&decoded.arena);
        }
        close_rows(&rows);
    }
    return error;
}

/* Up to the base records may be gone, after it none is. */
static bool follows(const struct gs_pg_projector *projector, uint64_t position, uint64_t next) {
    uint64_t base = projector->base.position;
    return next > position && next <= (position > base ? position : base) + 1;
}

static int project_rows(struct gs_pg_slice *slice, const struct rows *rows, uint64_t *ret_position) {
    struct gs_projection projection = {.sink = gs_pg_slice_sink(slice), .base = &slice->projector->base};
    randombytes_buf(projection.aggregates.secret, sizeof projection.aggregates.secret);
    uint64_t position = slice->projector->position;
    int error = 0;
    for (int i = 0; i < rows->count && error == 0; i++) {
        struct decoded decoded = {.events = NULL};
        const struct gs_log_row row = rows->items[i].row;
        error = decode(&row, &decoded);
        if (error == 0 && !follows(slice->projector, position, row.position)) {
            error = GS_ECORRUPT;
        }
        if (error == 0) {
            position = row.position;
            slice->head = &decoded.head;
            slice->batch = decoded.events;
            error = gs_projection_record(&projection, position, row.record);
            slice->head = NULL;
        }
        gs_arena_close(&decoded.arena);
    }
    if (error == 0) {
        error = gs_projection_finish(&projection);
    }
    gs_projection_reset(&projection);
    *ret_position = position;
    return error;
}

static int send_events(struct gs_pg_slice *slice) {
    struct gs_pg_projector *projector = slice->projector;
    const struct gs_pg_event_format *format = gs_pg_event_format(projector);
    int error = 0;
    for (size_t at = 0; at < slice->months.length && error == 0; at += sizeof(int)) {
        int month;
        memcpy(&month, slice->months.bytes + at, sizeof month);
        if (!gs_pg_has_month(&projector->months, month)) {
            error = format->add_month(projector, month);
            gs_buffer_append(&projector->months, &month, sizeof month);
        }
    }
    return error != 0 || slice->events.length == 0 ? error : format->send(slice);
}

static int update_aggregates(struct gs_pg_slice *slice) {
    struct gs_pg_parameters parameters = {.count = 0};
    gs_pg_add_array(&parameters, &slice->numbers, slice->changed, GS_PG_OID_INT8);
    gs_pg_add_array(&parameters, &slice->new_versions, slice->changed, GS_PG_OID_INT8);
    gs_pg_add_array(&parameters, &slice->vectors, slice->changed, GS_PG_OID_BYTEA);
    return slice->changed > 0 ? gs_pg_link_run(&slice->projector->link, "update_aggregates", &parameters, NULL) : 0;
}

/* Another node's projector may be at work, or have been: then the position is not where we left it. After a failover,
 * the server may also lack `last`, the slice's last record, which is NULL if there is none. */
static int move_position(struct gs_pg_projector *projector, uint64_t position, const struct gs_log_row *last) {
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *result = NULL;
    uint8_t checksum[GS_LOG_CHECKSUM_SIZE] = {0};
    if (last != NULL) {
        gs_log_row_checksum(last, checksum);
    }
    gs_pg_add_number(&parameters, projector->position);
    gs_pg_add_number(&parameters, position);
    gs_pg_add_bytes(&parameters, checksum, last != NULL ? sizeof checksum : 0);
    int error = gs_pg_link_run(&projector->link, "project", &parameters, &result);
    if (error == 0 && strcmp(PQcmdTuples(result), "1") != 0) {
        (void)snprintf(projector->link.trouble, sizeof projector->link.trouble,
                       "another node has written events, or the log has changed");
        error = GS_ESTORE;
    }
    PQclear(result);
    return error;
}

int gs_pg_slice_send(struct gs_pg_slice *slice) {
    struct gs_pg_link *link = &slice->projector->link;
    const struct {
        const char *sql;
        struct gs_buffer *rows;
    } copies[] = {
        {"COPY origins (number, origin) FROM STDIN (FORMAT binary)", &slice->new_origins},
        {"COPY aggregates (number, type, id, version, vector) FROM STDIN (FORMAT binary)", &slice->new_aggregates},
        {"COPY event_versions (position, list) FROM STDIN (FORMAT binary)", &slice->versions},
    };
    int error = send_events(slice);
    for (size_t i = 0; i < sizeof copies / sizeof copies[0] && error == 0; i++) {
        error = gs_pg_copy(link, copies[i].sql, copies[i].rows);
    }
    return error != 0 ? error : update_aggregates(slice);
}

static int write_slice(struct gs_pg_slice *slice, const struct rows *rows, uint64_t *ret_position) {
    struct gs_pg_projector *projector = slice->projector;
    const struct gs_log_row *last = &rows->items[rows->count - 1].row;
    /* The log is rebuilt into these tables whenever they are lost, so their commits need not wait for the disk. */
    int error = gs_pg_link_command(&projector->link, "BEGIN; SET LOCAL synchronous_commit = off");
    error = error != 0 ? error : move_position(projector, last->position, last);
    error = error != 0 ? error : gs_pg_event_format(projector)->begin(projector);
    error = error != 0 ? error : gs_pg_follow_erasures(projector);
    error = error != 0 ? error : know_aggregates(slice, rows);
    if (error == 0 && rows->result != NULL) { /* A new commit for an erased aggregate repeats the removal. */
        error = know_erasures(slice, rows);
    }
    error = error != 0 ? error : project_rows(slice, rows, ret_position);
    error = error != 0 ? error : gs_pg_slice_send(slice);
    GS_FAILPOINT("project.commit");
    return error == 0 ? gs_pg_link_command(&projector->link, "COMMIT") : error;
}

/* The tables were emptied to be written again, and the log does not have all that was in them. */
static int seed(struct gs_pg_projector *projector) {
    if (projector->position > 0 || projector->next_aggregate > 1 || projector->base.position == 0) {
        return 0;
    }
    int error = gs_pg_link_command(&projector->link,
                                   "BEGIN ISOLATION LEVEL REPEATABLE READ; SET LOCAL synchronous_commit = off");
    error = error != 0 ? error : move_position(projector, 0, NULL);
    error = error != 0 ? error : gs_pg_seed_aggregates(projector);
    GS_FAILPOINT("project.commit");
    return error != 0 ? error : gs_pg_link_command(&projector->link, "COMMIT");
}

static int project_slice(struct gs_pg_projector *projector, struct gs_commit_feed *feed, bool *ret_more) {
    struct gs_pg_slice slice = {.projector = projector};
    struct rows rows = {0};
    uint64_t position = 0;
    while (
        feed != NULL && rows.count < GS_PG_SLICE_ROWS &&
        gs_commit_feed_find(feed, projector->position + 1 + (uint64_t)rows.count, NULL, 0, &rows.items[rows.count])) {
        rows.count++;
    }
    int error = rows.count > 0 ? 0 : read_rows(projector, projector->position, &rows);
    if (error == 0 && rows.count == 0 && projector->position < projector->base.position) {
        position = projector->base.position; /* up to there nothing is left */
        error = move_position(projector, position, NULL);
        projector->position = error == 0 ? position : projector->position;
    }
    if (error == 0 && rows.count > 0) {
        error = write_slice(&slice, &rows, &position);
        if (error == 0) {
            projector->position = position;
            *ret_more = true;
        }
    }
    close_rows(&rows);
    gs_pg_slice_close(&slice);
    return error;
}

static int tidy(struct gs_pg_projector *projector, bool *ret_more) {
    const struct gs_pg_event_format *format = gs_pg_event_format(projector);
    bool more = false;
    if (format->tidy == NULL || !atomic_exchange(&projector->needs_tidying, false)) {
        return 0;
    }
    const int error = format->tidy(projector, &more);
    if (more || error != 0) {
        projector->needs_tidying = *ret_more = true;
    }
    return error;
}

int gs_pg_project(struct gs_pg_projector *projector, const char *url, struct gs_commit_feed *feed, bool *ret_more) {
    *ret_more = false;
    int error = gs_pg_projector_connect(projector, url);
    if (error == 0) {
        error = load_state(projector);
    }
    if (error == 0) {
        error = seed(projector);
    }
    if (error == 0) {
        error = project_slice(projector, feed, ret_more);
    }
    if (error == 0) {
        error = tidy(projector, ret_more);
    }
    if (error == 0 && feed != NULL) { /* commands have no feed, and leave this work to the node */
        error = gs_pg_subjects_extend(projector, ret_more);
    }
    if (error != 0) {
        gs_commit_feed_forget(feed, UINT64_MAX);
        projector->known = false;
        if (projector->link.conn != NULL) {
            char trouble[GS_PG_TROUBLE_MAX];
            memcpy(trouble, projector->link.trouble, sizeof trouble);
            (void)gs_pg_link_command(&projector->link, "ROLLBACK"); /* the error that counts is the first */
            memcpy(projector->link.trouble, trouble, sizeof trouble);
            (void)(error == GS_EIO && gs_pg_explain_lock(&projector->link));
        }
    }
    return error == GS_EIO || error == GS_EINVAL ? GS_ESTORE : error;
}

void gs_pg_projector_close(struct gs_pg_projector *projector) {
    forget(projector);
    gs_pg_link_close(&projector->link);
    gs_buffer_close(&projector->months);
    gs_base_close(&projector->base);
    free(projector->origins.list);
    *projector = (struct gs_pg_projector){0};
}
