/* Readers of the past: a connection each, made when it is first needed and again when it is lost. What a reader sees
 * between `begin` and `end` is one snapshot. */
#include "node/store/derived_rows.h"
#include "node/store/engines.h"
#include "node/store/postgres/compact/event_read.h"
#include "node/store/postgres/compact/log_segments.h"
#include "node/store/postgres/impl.h"
#include "node/store/postgres/lookup.h"
#include "node/store/postgres/project.h"
#include "node/store/postgres/read_ahead.h"
#include "node/store/postgres/split.h"
#include "node/store/postgres/subject_runs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum { DERIVED_ROWS = 1024 };
enum { PAGES = 8, PAGE_ROWS = 256, PAGE_BYTES = 256 * 1024, GROWTH = 16, GAP_MAX = 16 /* records that a scan skips */ };

/* A read near either edge of a page fetches a larger one. A scan of the log therefore costs a few statements for each
 * PAGE_ROWS records, even if it is interleaved with others, and a scattered read fetches only its record. */
struct page {
    uint64_t first, last;   /* the log has no other records between these positions */
    PGresult *rows, *lists; /* owned; `rows` is NULL in an unused page, and `lists` until it is needed */
};

struct reader {
    struct gs_history_reader base;
    struct gs_pg_link *link; /* `own_link`, or a borrowed one */
    struct gs_pg_link own_link;
    struct gs_pg_lookup lookup;
    struct gs_pg_read_ahead ahead;
    char *url;                    /* owned */
    struct gs_pg_origins origins; /* as far as they were asked for */
    struct gs_buffer months;      /* struct month each, that were asked for in this look */
    struct page pages[PAGES];     /* the most recently used one is the first */
    uint64_t asked;               /* the position of the last record, or 0 if it was found by its origin */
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
    return error == GS_ECORRUPT || error == 0 ? error : GS_EIO;
}

static int connect(struct reader *reader) {
    if (reader->link->conn != NULL) {
        return 0;
    }
    int error = gs_pg_session_open(reader->link, reader->url, "globalstate history");
    /* Compiling a lookup of many keys would take longer than running it. */
    error = error != 0 ? error : gs_pg_link_command(reader->link, "SET jit = off");
    error = error != 0 ? error : gs_pg_prepare(reader->link, GS_PG_READER);
    if (error != 0) {
        gs_pg_link_close(reader->link); /* after a lock timeout, the session would lack its statements for good */
    }
    return error;
}

static void close_pages(struct page *pages, size_t count) {
    for (size_t i = 0; i < count; i++) {
        PQclear(pages[i].rows);
        PQclear(pages[i].lists);
        pages[i] = (struct page){};
    }
}

static void expect_keys(struct gs_history_reader *base, const struct gs_history_key *keys, uint32_t count) {
    reader_of(base)->lookup.link = reader_of(base)->link;
    gs_pg_lookup_expect(&reader_of(base)->lookup, keys, count);
}

static int begin(struct gs_history_reader *base) {
    struct reader *reader = reader_of(base);
    int error = GS_ESTORE;
    close_pages(reader->pages, PAGES);
    expect_keys(base, NULL, 0);
    reader->months.length = 0;
    gs_pg_read_ahead_clear(&reader->ahead);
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
    close_pages(reader->pages, PAGES);
    expect_keys(base, NULL, 0);
    gs_pg_read_ahead_clear(&reader->ahead);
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
    PGresult *result = NULL;
    int error = run(reader_of(base), "extent", NULL, &result);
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

/* Appends the record of a row, once its checksum matches. */
static int take_record(const PGresult *result, int index, struct gs_buffer *ret_record, uint64_t *ret_position) {
    struct gs_log_row row;
    int error = index >= 0 && index < PQntuples(result) ? gs_pg_row_load(result, index, &row) : GS_ENOTFOUND;
    if (error == 0) {
        gs_buffer_append(ret_record, row.record.bytes, row.record.length);
    }
    if (error == 0 && ret_position != NULL) {
        *ret_position = row.position;
    }
    return error;
}

static uint64_t clamp(uint64_t number) {
    return number > GS_SEQ_MAX ? GS_SEQ_MAX : number;
}

static struct page *use_page(struct reader *reader, size_t index) {
    const struct page page = reader->pages[index];
    memmove(reader->pages + 1, reader->pages, index * sizeof page);
    reader->pages[0] = page;
    return reader->pages;
}

/* Returns a page that is at most `gap` positions away, or NULL. */
static struct page *find_page(struct reader *reader, uint64_t position, uint64_t gap) {
    for (size_t i = 0; i < PAGES; i++) {
        const struct page *page = &reader->pages[i];
        if (page->rows != NULL && page->first <= position + gap && position <= page->last + gap) {
            return use_page(reader, i);
        }
    }
    return NULL;
}

/* Returns -1 if the result lacks the position. Only retention and damage leave gaps. */
static int find_row(const PGresult *result, uint64_t first, uint64_t position) {
    int row = position - first < (uint64_t)PQntuples(result) ? (int)(position - first) : PQntuples(result) - 1;
    while (row >= 0 && gs_pg_number(result, row, 0) != position) {
        row--;
    }
    return row;
}

/* Replaces a page with a very large record, or else the one that was used longest ago. */
static int fetch_page(struct reader *reader, uint64_t first, uint64_t count) {
    struct gs_pg_parameters parameters = {.count = 0};
    size_t old = 0;
    while (old + 1 < PAGES && PQresultMemorySize(reader->pages[old].rows) <= (size_t)2 * PAGE_BYTES) {
        old++;
    }
    struct page *page = use_page(reader, old);
    close_pages(page, 1);
    gs_pg_add_number(&parameters, clamp(first));
    gs_pg_add_number(&parameters, clamp(first + count));
    gs_pg_add_number(&parameters, PAGE_BYTES);
    const int error =
        count > 1 ? run(reader, "rows", &parameters, &page->rows) : run_number(reader, "row", first, &page->rows);
    page->first = first;
    page->last = PQntuples(page->rows) > 0 ? gs_pg_number(page->rows, PQntuples(page->rows) - 1, 0) : first + count - 1;
    return error;
}

/* PAGE_BYTES can cut a descending page short of `position`, so that page is sized by the records of `near`. */
static int read_ahead(struct reader *reader, const struct page *near, uint64_t position) {
    const uint64_t span = near->last - near->first + 1;
    const uint64_t count = MIN(span * GROWTH, PAGE_ROWS);
    const uint64_t before = MIN(MIN(count, position) - 1, span * PAGE_BYTES / 2 / PQresultMemorySize(near->rows));
    return position > near->last ? fetch_page(reader, position, count)
                                 : fetch_page(reader, position - before, before + 1);
}

static int record(struct gs_history_reader *base, uint64_t position, struct gs_buffer *ret_record) {
    struct reader *reader = reader_of(base);
    reader->asked = position = clamp(position);
    const int expected = find_page(reader, position, 1) != NULL
                             ? GS_ENOTFOUND
                             : gs_pg_read_ahead_record(&reader->ahead, reader->link, position, ret_record);
    if (expected != GS_ENOTFOUND) {
        return shown(expected);
    }
    const struct page *near =
        position > 0 && !find_page(reader, position, 0) ? find_page(reader, position, GAP_MAX) : NULL;
    int error = near != NULL ? read_ahead(reader, near, position) : 0;
    error = error == 0 && !find_page(reader, position, 0) ? fetch_page(reader, position, 1) : error;
    const struct page *page = reader->pages;
    return error != 0 ? error : take_record(page->rows, find_row(page->rows, page->first, position), ret_record, NULL);
}

/* A list that has no row of its own may be in a segment. */
static int versions(struct gs_history_reader *base, uint64_t position, struct gs_buffer *ret_list) {
    if (gs_pg_read_ahead_versions(&reader_of(base)->ahead, position, ret_list)) {
        return 0;
    }
    struct reader *reader = reader_of(base);
    struct page *page = find_page(reader, position, 0);
    PGresult *result = NULL;
    int error = 0;
    if (page != NULL && page->first < page->last && page->lists == NULL) {
        error = shown(
            gs_pg_run_numbers(reader->link, "lists_between", (uint64_t[]){page->first, page->last}, 2, &page->lists));
    }
    const int row = page != NULL ? find_row(page->lists, page->first, position) : -1;
    error = error == 0 && row < 0 ? run_number(reader, "versions", clamp(position), &result) : error;
    if (error == 0 && row < 0 && PQntuples(result) != 1) {
        error = GS_ENOTFOUND;
    }
    if (error == 0) {
        const struct gs_slice list = row >= 0 ? gs_pg_bytes(page->lists, row, 1) : gs_pg_bytes(result, 0, 0);
        gs_buffer_append(ret_list, list.bytes, list.length);
    }
    PQclear(result);
    return error;
}

/* Numbers are given out without gaps and never change, so they are read once. */
static int load_origins(struct reader *reader) {
    PGresult *result = NULL;
    int error = run(reader, "origins", NULL, &result);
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

static int version(struct gs_history_reader *base, struct gs_slice type, struct gs_slice id, uint64_t *ret_version) {
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *result = NULL;
    int error = 0;
    if (gs_pg_lookup_version(&reader_of(base)->lookup, (struct gs_history_key){type, id, 0}, ret_version, &error)) {
        return shown(error);
    }
    gs_pg_add_bytes(&parameters, type.bytes, type.length);
    gs_pg_add_bytes(&parameters, id.bytes, id.length);
    error = run(reader_of(base), "aggregate", &parameters, &result);
    *ret_version = error == 0 && PQntuples(result) == 1 ? gs_pg_number(result, 0, 0) : 0;
    PQclear(result);
    return error;
}

static int entries(struct gs_history_reader *base, struct gs_slice type, struct gs_slice id,
                   const struct gs_history_range *range, struct gs_history_entry *ret_entries, uint32_t max,
                   uint32_t *ret_count) {
    struct reader *reader = reader_of(base);
    struct gs_pg_parameters parameters = {.count = 0};
    const struct gs_history_key key = {.type = type, .id = id};
    PGresult *result = NULL;
    int error = 0;
    *ret_count = 0;
    if (gs_pg_lookup_entries(&reader->lookup, key, *range, ret_entries, max, ret_count, &error)) {
        return shown(error);
    }
    gs_pg_add_bytes(&parameters, type.bytes, type.length);
    gs_pg_add_bytes(&parameters, id.bytes, id.length);
    gs_pg_add_number(&parameters, clamp(range->first));
    gs_pg_add_number(&parameters, clamp(range->last));
    gs_pg_add_number(&parameters, max);
    error = run(reader, range->descending ? "entries_down" : "entries_up", &parameters, &result);
    for (int i = 0; error == 0 && i < PQntuples(result) && *ret_count < max; i++) {
        ret_entries[(*ret_count)++] = gs_pg_entry_load(result, i);
    }
    gs_pg_read_ahead_expect(&reader->ahead, ret_entries, *ret_count);
    PQclear(result);
    return error;
}

static int event_rows(struct gs_history_reader *base, const struct gs_event_row_query *query,
                      struct gs_event_rows *ret_rows) {
    return shown(gs_pg_event_rows_read(reader_of(base)->link, query, ret_rows));
}

static int state_until(struct gs_history_reader *base, struct gs_slice type, struct gs_slice id, gs_hlc clock,
                       uint64_t *ret_version) {
    struct gs_pg_parameters parameters = {};
    PGresult *result = NULL;
    gs_pg_add_bytes(&parameters, type.bytes, type.length);
    gs_pg_add_bytes(&parameters, id.bytes, id.length);
    gs_pg_add_number(&parameters, clamp(clock));
    const int error = run(reader_of(base), "state_until", &parameters, &result);
    *ret_version = PQntuples(result) == 1 ? gs_pg_number(result, 0, 0) : 0;
    PQclear(result);
    return error;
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
    }
    PQclear(result);
    return error;
}

/* A page can end in a later segment, so the link's last one may lack a record that was read by its position. */
static uint64_t last_segment(struct gs_history_reader *base) {
    struct reader *reader = reader_of(base);
    PGresult *result = NULL;
    const uint64_t opened = gs_pg_log_opened(reader->link, reader->asked);
    if (opened != 0 || reader->asked == 0 || !reader->link->is_compact) {
        return opened;
    }
    const int error = gs_pg_run_numbers(reader->link, "versions", &reader->asked, 1, &result);
    const uint64_t last = error == 0 && PQntuples(result) > 0 ? gs_pg_number(result, 0, 1) : 0;
    PQclear(result);
    return last;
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
    reader_of(base)->asked = 0;
    for (size_t i = 0; i < PAGES; i++) {
        const PGresult *rows = reader_of(base)->pages[i].rows;
        for (int row = 0; row < PQntuples(rows); row++) {
            if (seq <= gs_pg_number(rows, row, 3) && seq >= gs_pg_number(rows, row, 2) &&
                gs_slice_compare(gs_pg_bytes(rows, row, 1), gs_slice_make(wanted, GS_ORIGIN_SIZE)) == 0 &&
                take_record(rows, row, ret_record, ret_position) == 0) {
                return 0;
            }
        }
    }
    gs_pg_add_bytes(&parameters, wanted->bytes, GS_ORIGIN_SIZE);
    gs_pg_add_number(&parameters, seq > 0 ? clamp(seq) - 1 : 0);
    int error = run(reader_of(base), "event", &parameters, &result);
    error = error != 0 ? error : take_record(result, 0, ret_record, ret_position);
    PQclear(result);
    return error;
}

static int state(struct gs_history_reader *base, struct gs_slice type, struct gs_slice id, uint64_t version_max,
                 struct gs_kept_state *ret_state) {
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *result = NULL;
    const struct gs_history_key key = {type, id, version_max};
    int error = 0;
    if (gs_pg_lookup_state(&reader_of(base)->lookup, key, ret_state, &error)) {
        return error == GS_ENOTFOUND ? error : shown(error);
    }
    gs_pg_add_bytes(&parameters, type.bytes, type.length);
    gs_pg_add_bytes(&parameters, id.bytes, id.length);
    gs_pg_add_number(&parameters, clamp(version_max));
    error = run(reader_of(base), "state", &parameters, &result);
    if (error == 0 && PQntuples(result) == 1 &&
        gs_pieces_is_list(gs_slice_make(PQgetvalue(result, 0, 4), (size_t)PQgetlength(result, 0, 4)))) {
        /* Prepared here: a store that is only looked at may be older than pieces are. */
        PQclear(result);
        result = NULL;
        error = shown(gs_pg_link_prepare(reader_of(base)->link, "", GS_PG_WITH_PIECES(GS_PG_STATE)));
        error = error != 0 ? error : run(reader_of(base), "", &parameters, &result);
    }
    if (error == 0) {
        error = PQntuples(result) == 1 ? gs_pg_kept_state(result, 0, type, id, ret_state) : GS_ENOTFOUND;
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
        error = error != 0 ? error : run(reader_of(base), "", NULL, &rows);
        count = PQntuples(rows);
        struct gs_history_key keys[DERIVED_ROWS]; /* the limit of the FETCH */
        for (int i = 0; i < count; i++) {
            keys[i] = (struct gs_history_key){gs_pg_bytes(rows, i, 0), gs_pg_bytes(rows, i, 1), UINT64_MAX};
        }
        expect_keys(base, keys, (uint32_t)count);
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

static void close_reader(struct gs_history_reader *base) {
    struct reader *reader = reader_of(base);
    close_pages(reader->pages, PAGES);
    gs_pg_log_forget(reader->link);
    expect_keys(base, NULL, 0);
    gs_pg_link_close(&reader->own_link);
    gs_buffer_close(&reader->months);
    gs_pg_read_ahead_clear(&reader->ahead);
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
    .event_rows = event_rows,
    .state_until = state_until,
    .entries_from = entries_from,
    .last_segment = last_segment,
    .origin_record = origin_record,
    .state = state,
    .expect_keys = expect_keys,
    .removed_version = removed_version,
    .visit_kept = visit_kept,
    .split = split,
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
    reader->base.methods = &methods;
    reader->link = link;
    return &reader->base;
}

int gs_postgres_look(const char *url, struct gs_history_reader **ret_reader) {
    struct reader *reader = calloc(1, sizeof *reader);
    reader->base.methods = &methods;
    reader->link = &reader->own_link;
    reader->link->fails_fast = true;
    reader->link->is_derived = true;
    reader->url = strdup(url);
    *ret_reader = &reader->base;
    return 0;
}
