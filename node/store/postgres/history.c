/* Readers of the past: a connection each, made when it is first needed and again when it is lost. What a reader sees
 * between `begin` and `end` is one snapshot. */
#include "node/store/derived_rows.h"
#include "node/store/engines.h"
#include "node/store/postgres/impl.h"
#include "node/store/postgres/project.h"
#include "node/store/postgres/split.h"
#include "node/store/postgres/subject_runs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PAGE_ROWS = 64, PAGE_BYTES = 256 * 1024 };

struct reader {
    struct gs_history_reader base;
    struct gs_pg_link *link; /* `own_link`, or a borrowed one */
    struct gs_pg_link own_link;
    char *url;                    /* owned */
    struct gs_pg_origins origins; /* as far as they were asked for */
    struct gs_buffer months;      /* struct month each, that were asked for in this look */
    /* Records are fetched by the page for who reads one after the other. */
    uint64_t asked;     /* the record that was asked for last */
    PGresult *page;     /* owned; NULL: there is none */
    int page_row;       /* rows before it are behind `asked` */
    uint64_t page_last; /* what is not on the page up to there is not in the log */
};

struct month {
    int number;    /* gs_pg_month_of */
    uint64_t from; /* the record with its first event */
};

static struct reader *reader_of(struct gs_history_reader *base) {
    return (struct reader *)base;
}

/* To a reader's caller a store that is away and one that refuses are the same. */
static int shown(int error) {
    return error == GS_ECORRUPT || error == GS_ENOMEM || error == 0 ? error : GS_EIO;
}

static int connect(struct reader *reader) {
    if (reader->link->conn != NULL) {
        return 0;
    }
    int error = gs_pg_link_open(reader->link, reader->url, "globalstate history");
    if (error == 0) {
        error = gs_pg_session_check(reader->link);
    }
    error = error != 0 ? error : gs_pg_prepare(reader->link, GS_PG_READER);
    if (error != 0) {
        gs_pg_link_close(reader->link); /* after a lock timeout, the session would lack its statements for good */
    }
    return error;
}

static void turn_page(struct reader *reader, PGresult *page) {
    PQclear(reader->page);
    reader->page = page;
    reader->page_row = 0;
    reader->page_last = 0;
}

static int begin(struct gs_history_reader *base) {
    struct reader *reader = reader_of(base);
    int error = GS_ESTORE;
    turn_page(reader, NULL);
    reader->asked = 0;
    reader->months.length = 0;
    for (int attempt = 0; attempt < 2 && error == GS_ESTORE; attempt++) {
        error = connect(reader);
        if (error == 0) {
            error = gs_pg_link_command(reader->link, "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY");
        } else {
            break;
        }
    }
    return shown(error);
}

static void end(struct gs_history_reader *base) {
    struct reader *reader = reader_of(base);
    turn_page(reader, NULL);
    gs_pg_log_forget(reader->link); /* an idle reader must not retain values that are erased later */
    /* It also ends a transaction that an error has spoiled. Without an answer the connection goes, and a new one comes.
     */
    if (reader->link->conn != NULL && gs_pg_link_command(reader->link, "ROLLBACK") != 0) {
        gs_pg_link_close(reader->link);
    }
}

static int run(struct reader *reader, const char *name, const struct gs_pg_parameters *parameters, PGresult **ret) {
    return shown(gs_pg_log_run(reader->link, name, parameters, ret));
}

static int run_number(struct reader *reader, const char *name, uint64_t number, PGresult **ret) {
    struct gs_pg_parameters parameters = {.count = 0};
    gs_pg_add_number(&parameters, number);
    return run(reader, name, &parameters, ret);
}

static int extent(struct gs_history_reader *base, uint64_t *ret_last, uint64_t *ret_indexed) {
    const struct gs_pg_parameters none = {.count = 0};
    PGresult *result = NULL;
    int error = run(reader_of(base), "extent", &none, &result);
    if (error == 0) {
        *ret_last = gs_pg_number(result, 0, 0);
        *ret_indexed = gs_pg_number(result, 0, 1);
    }
    PQclear(result);
    return error;
}

static int log_base(struct gs_history_reader *base, struct gs_base *ret_base) {
    return shown(gs_pg_read_base(reader_of(base)->link, ret_base));
}

/* Appends the record of the only row, once its checksum matches. */
static int take_record(PGresult *result, struct gs_buffer *ret_record, uint64_t *ret_position) {
    struct gs_log_row row;
    int error = PQntuples(result) == 1 ? gs_pg_row_load(result, 0, &row) : GS_ENOTFOUND;
    if (error == 0) {
        gs_buffer_append(ret_record, row.record.bytes, row.record.length);
        error = ret_record->failed;
    }
    if (error == 0 && ret_position != NULL) {
        *ret_position = row.position;
    }
    PQclear(result);
    return error;
}

static uint64_t clamp(uint64_t number) {
    return number > GS_SEQ_MAX ? GS_SEQ_MAX : number;
}

static int fetch_page(struct reader *reader, uint64_t position) {
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *page = NULL;
    gs_pg_add_number(&parameters, clamp(position));
    gs_pg_add_number(&parameters, clamp(position + PAGE_ROWS));
    gs_pg_add_number(&parameters, PAGE_BYTES);
    int error = run(reader, "rows", &parameters, &page);
    if (error == 0) {
        turn_page(reader, page);
        reader->page_last = PQntuples(page) > 0 ? gs_pg_number(page, PQntuples(page) - 1, 0) : position + PAGE_ROWS - 1;
    }
    return error;
}

static int read_on(struct reader *reader, uint64_t position, struct gs_buffer *ret_record) {
    struct gs_log_row row;
    int error = position > reader->page_last ? fetch_page(reader, position) : 0;
    while (error == 0 && reader->page_row < PQntuples(reader->page) &&
           gs_pg_number(reader->page, reader->page_row, 0) < position) {
        reader->page_row++;
    }
    if (error == 0 &&
        (reader->page_row == PQntuples(reader->page) || gs_pg_number(reader->page, reader->page_row, 0) != position)) {
        error = GS_ENOTFOUND;
    }
    error = error != 0 ? error : gs_pg_row_load(reader->page, reader->page_row, &row);
    if (error == 0) {
        gs_buffer_append(ret_record, row.record.bytes, row.record.length);
        error = ret_record->failed;
    }
    return error;
}

static int record(struct gs_history_reader *base, uint64_t position, struct gs_buffer *ret_record) {
    struct reader *reader = reader_of(base);
    PGresult *result = NULL;
    bool goes_on = reader->asked > 0 && position == reader->asked + 1;
    reader->asked = position;
    if (goes_on) {
        return read_on(reader, position, ret_record);
    }
    turn_page(reader, NULL);
    int error = run_number(reader, "row", clamp(position), &result);
    return error != 0 ? error : take_record(result, ret_record, NULL);
}

static int versions(struct gs_history_reader *base, uint64_t position, struct gs_buffer *ret_list) {
    PGresult *result = NULL;
    int error = run_number(reader_of(base), "versions", clamp(position), &result);
    if (error == 0 && PQntuples(result) != 1) {
        error = GS_ENOTFOUND;
    }
    if (error == 0) {
        gs_buffer_append(ret_list, PQgetvalue(result, 0, 0), (size_t)PQgetlength(result, 0, 0));
        error = ret_list->failed;
    }
    PQclear(result);
    return error;
}

/* Numbers are given out without gaps and never change, so they are read once. */
static int load_origins(struct reader *reader) {
    const struct gs_pg_parameters none = {.count = 0};
    PGresult *result = NULL;
    int error = run(reader, "origins", &none, &result);
    return error != 0 ? error : gs_pg_origins_take(&reader->origins, result);
}

static int origin(struct gs_history_reader *base, uint32_t number, gs_origin *ret_origin) {
    struct reader *reader = reader_of(base);
    if (number == 0 || number > GS_VECTOR_MAX) {
        return GS_ENOTFOUND;
    }
    int error = number > reader->origins.count ? load_origins(reader) : 0;
    if (error == 0 && number > reader->origins.count) {
        error = GS_ENOTFOUND;
    }
    if (error == 0) {
        *ret_origin = reader->origins.list[number - 1];
    }
    return error;
}

/* The number and version of an aggregate; GS_ENOTFOUND. */
static int find_aggregate(struct reader *reader, struct gs_slice type, struct gs_slice id, uint64_t *ret_number,
                          uint64_t *ret_version) {
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *result = NULL;
    gs_pg_add_bytes(&parameters, type.bytes, type.length);
    gs_pg_add_bytes(&parameters, id.bytes, id.length);
    int error = run(reader, "aggregate", &parameters, &result);
    if (error == 0 && PQntuples(result) != 1) {
        error = GS_ENOTFOUND;
    }
    if (error == 0) {
        *ret_number = gs_pg_number(result, 0, 0);
        *ret_version = gs_pg_number(result, 0, 1);
    }
    PQclear(result);
    return error;
}

static int version(struct gs_history_reader *base, struct gs_slice type, struct gs_slice id, uint64_t *ret_version) {
    uint64_t number = 0;
    *ret_version = 0;
    int error = find_aggregate(reader_of(base), type, id, &number, ret_version);
    return error == GS_ENOTFOUND ? 0 : error;
}

static int entries(struct gs_history_reader *base, struct gs_slice type, struct gs_slice id,
                   const struct gs_history_range *range, struct gs_history_entry *ret_entries, uint32_t max,
                   uint32_t *ret_count) {
    struct reader *reader = reader_of(base);
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *result = NULL;
    uint64_t number = 0;
    uint64_t last = 0;
    *ret_count = 0;
    int error = find_aggregate(reader, type, id, &number, &last);
    if (error != 0) {
        return error == GS_ENOTFOUND ? 0 : error;
    }
    gs_pg_add_number(&parameters, number);
    gs_pg_add_number(&parameters, clamp(range->first));
    gs_pg_add_number(&parameters, clamp(range->last));
    gs_pg_add_number(&parameters, max);
    error = run(reader, range->descending ? "entries_down" : "entries_up", &parameters, &result);
    if (error != 0) {
        return error;
    }
    uint32_t count = (uint32_t)PQntuples(result);
    for (uint32_t i = 0; i < count && i < max; i++) {
        ret_entries[i] = (struct gs_history_entry){
            .version = gs_pg_number(result, (int)i, 0),
            .position = gs_pg_number(result, (int)i, 1),
            .event = gs_pg_number4(result, (int)i, 2),
            .clock = gs_pg_number(result, (int)i, 3),
        };
    }
    *ret_count = count < max ? count : max;
    PQclear(result);
    return 0;
}

static int add_month(struct reader *reader, int number, uint64_t *ret_from) {
    char sql[200];
    PGresult *result = NULL;
    (void)snprintf(sql, sizeof sql,
                   "SELECT min(position) FROM event_store WHERE at >= '%04d-%02d-01' AND at < '%04d-%02d-01'",
                   number / 12, number % 12 + 1, (number + 1) / 12, (number + 1) % 12 + 1);
    reader->link->wait_ms = -1; /* a month of any size */
    int error = shown(gs_pg_link_query(reader->link, sql, &result));
    reader->link->wait_ms = 0;
    if (error == 0) {
        *ret_from = PQgetisnull(result, 0, 0) ? UINT64_MAX : strtoull(PQgetvalue(result, 0, 0), NULL, 10);
        const struct month month = {.number = number, .from = *ret_from};
        gs_buffer_append(&reader->months, &month, sizeof month);
        error = reader->months.failed;
    }
    PQclear(result);
    return error;
}

static uint64_t last_segment(struct gs_history_reader *base) {
    return gs_pg_log_opened(reader_of(base)->link);
}

static int entries_from(struct gs_history_reader *base, gs_hlc clock, uint64_t *ret_position) {
    struct reader *reader = reader_of(base);
    int number = 0;
    int error = gs_pg_month_of(gs_hlc_ms(clock), &number);
    for (size_t at = 0; error == 0 && at < reader->months.length; at += sizeof(struct month)) {
        struct month month;
        memcpy(&month, reader->months.bytes + at, sizeof month);
        if (month.number == number) {
            *ret_position = month.from;
            return 0;
        }
    }
    return error != 0 ? error : add_month(reader, number, ret_position);
}

static int origin_record(struct gs_history_reader *base, const gs_origin *wanted, uint64_t seq,
                         struct gs_buffer *ret_record, uint64_t *ret_position) {
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *result = NULL;
    gs_pg_add_bytes(&parameters, wanted->bytes, GS_ORIGIN_SIZE);
    gs_pg_add_number(&parameters, seq > 0 ? clamp(seq) - 1 : 0);
    int error = run(reader_of(base), "event", &parameters, &result);
    return error != 0 ? error : take_record(result, ret_record, ret_position);
}

static int state(struct gs_history_reader *base, struct gs_slice type, struct gs_slice id, uint64_t version_max,
                 struct gs_kept_state *ret_state) {
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *result = NULL;
    gs_pg_add_bytes(&parameters, type.bytes, type.length);
    gs_pg_add_bytes(&parameters, id.bytes, id.length);
    gs_pg_add_number(&parameters, clamp(version_max));
    int error = run(reader_of(base), "state", &parameters, &result);
    if (error == 0 && PQntuples(result) == 1 &&
        gs_pieces_is_list(gs_slice_make(PQgetvalue(result, 0, 4), (size_t)PQgetlength(result, 0, 4)))) {
        /* Prepared here: a store that is only looked at may be older than pieces are. */
        PQclear(result);
        result = NULL;
        error = shown(gs_pg_link_prepare(reader_of(base)->link, "", GS_PG_WITH_PIECES(GS_PG_STATE)));
        error = error != 0 ? error : run(reader_of(base), "", &parameters, &result);
    }
    if (error == 0) {
        error = PQntuples(result) == 1 ? gs_pg_kept_state(result, type, id, ret_state) : GS_ENOTFOUND;
    }
    PQclear(result);
    return error;
}

/* The statement is not prepared with the others, because stores of earlier releases lack the column. Valid names need
 * no quoting. */
static int removed_version(struct gs_history_reader *base, struct gs_slice type, struct gs_slice id,
                           uint64_t *ret_version, bool *ret_is_unsealed) {
    char sql[2 * GS_ID_BYTES_MAX + 192];
    PGresult *result = NULL;
    if (!gs_id_valid(type) || !gs_id_valid(id)) {
        *ret_version = 0;
        *ret_is_unsealed = false;
        return 0;
    }
    (void)snprintf(sql, sizeof sql,
                   "SELECT coalesce(max(version), 0), bool_and(removed) FROM aggregate_states WHERE type = '%.*s' AND "
                   "id = '%.*s' AND removed IS NOT NULL",
                   (int)type.length, (const char *)type.bytes, (int)id.length, (const char *)id.bytes);
    int error = shown(gs_pg_link_query(reader_of(base)->link, sql, &result));
    if (error == 0) {
        *ret_version = strtoull(PQgetvalue(result, 0, 0), NULL, 10);
        *ret_is_unsealed = PQgetvalue(result, 0, 1)[0] == 'f';
    }
    PQclear(result);
    return error;
}

static int visit_kept(struct gs_history_reader *base, const struct gs_log_span *span,
                      const struct gs_kept_visitor *visitor, struct gs_problem *problem) {
    return gs_pg_read_kept(reader_of(base)->link, span, visitor, problem);
}

/* A cursor leaves the connection free for the visitor. In a store of release 0.1, `marks` names the outer NULL. */
int gs_postgres_visit_derived(struct gs_history_reader *base, const struct gs_derived_visitor *visitor) {
    struct gs_pg_link *link = reader_of(base)->link;
    int error = shown(gs_pg_link_command(
        link, visitor->wants_marks
                  ? "DECLARE derived NO SCROLL CURSOR FOR SELECT found.* FROM (SELECT NULL::bytea AS marks) AS absent, "
                    "LATERAL (SELECT type, id, version, marks, position, updated, hash FROM aggregate_states) AS found"
                  : "DECLARE derived NO SCROLL CURSOR FOR SELECT type, id, version, vector, 0::bigint, 0::bigint, "
                    "NULL::bytea FROM aggregates"));
    for (int count = 1; error == 0 && count > 0;) {
        PGresult *rows = NULL;
        error = shown(gs_pg_link_prepare(link, "", "FETCH 1024 FROM derived"));
        error = error != 0 ? error : run(reader_of(base), "", &(struct gs_pg_parameters){.count = 0}, &rows);
        count = PQntuples(rows);
        for (int i = 0; error == 0 && i < count; i++) {
            struct gs_keep_state row = {.type = gs_pg_bytes(rows, i, 0),
                                        .id = gs_pg_bytes(rows, i, 1),
                                        .version = gs_pg_number(rows, i, 2),
                                        .position = gs_pg_number(rows, i, 4),
                                        .updated = gs_pg_number(rows, i, 5)};
            if (PQgetlength(rows, i, 6) == sizeof row.hash) {
                memcpy(row.hash, PQgetvalue(rows, i, 6), sizeof row.hash);
            }
            error = visitor->visit(visitor->context, &row, gs_pg_bytes(rows, i, 3));
        }
        PQclear(rows);
    }
    return error != 0 ? error : shown(gs_pg_link_command(link, "CLOSE derived"));
}

static int split(struct gs_history_reader *base, struct gs_split_state *ret_state) {
    return gs_pg_query_split(reader_of(base)->link, ret_state);
}

static int split_part(struct gs_history_reader *base, uint64_t number, struct gs_split_part *part) {
    return gs_pg_query_split_part(reader_of(base)->link, number, part);
}

static void close_reader(struct gs_history_reader *base) {
    struct reader *reader = reader_of(base);
    turn_page(reader, NULL);
    gs_pg_log_forget(reader->link);
    gs_pg_link_close(&reader->own_link);
    gs_buffer_close(&reader->months);
    free(reader->origins.list);
    free(reader->url);
    free(reader);
}

static const struct gs_history_methods methods = {
    .begin = begin,
    .end = end,
    .extent = extent,
    .base = log_base,
    .record = record,
    .versions = versions,
    .origin = origin,
    .version = version,
    .entries = entries,
    .entries_from = entries_from,
    .last_segment = last_segment,
    .origin_record = origin_record,
    .state = state,
    .removed_version = removed_version,
    .visit_kept = visit_kept,
    .split = split,
    .split_part = split_part,
    .close = close_reader,
};

uint64_t gs_history_next_of_subject(struct gs_history_reader *reader, const struct gs_actor_id *id, uint64_t position) {
    const bool is_postgres = reader->methods->close == close_reader;
    return is_postgres ? gs_pg_subjects_next(reader_of(reader)->link, id, position) : 0;
}

int gs_postgres_open_history(struct gs_store *store, struct gs_history_reader **ret_reader) {
    return gs_postgres_look(gs_postgres_of(store)->url, ret_reader);
}

struct gs_history_reader *gs_pg_reader_new(struct gs_pg_link *link) {
    struct reader *reader = calloc(1, sizeof *reader);
    if (reader != NULL) {
        reader->base.methods = &methods;
        reader->link = link;
    }
    return reader != NULL ? &reader->base : NULL;
}

int gs_postgres_look(const char *url, struct gs_history_reader **ret_reader) {
    struct reader *reader = calloc(1, sizeof *reader);
    if (reader == NULL) {
        return GS_ENOMEM;
    }
    reader->base.methods = &methods;
    reader->link = &reader->own_link;
    reader->link->fails_fast = true;
    reader->link->is_derived = true;
    reader->url = strdup(url);
    if (reader->url == NULL) {
        close_reader(&reader->base);
        return GS_ENOMEM;
    }
    *ret_reader = &reader->base;
    return 0;
}
