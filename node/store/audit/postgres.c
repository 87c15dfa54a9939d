/* The audit log in the table audit_log of the region's PostgreSQL: entries by binary COPY, sums added up by minute.
 *
 * A list of rows is one transaction, which also says in `audit_position` which list it was: whoever does not know what
 * became of a commit sends the list again, and finds it written. */
#include "node/model/actor.h"
#include "node/store/audit/engine.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"

#include <globalstate/codec.h>

#include <stdlib.h>
#include <string.h>

/* 9999-12-31, in milliseconds: what comes later is no time of PostgreSQL. */
#define LAST_MS UINT64_C(253402300799000)

enum { TRIM_ROWS = 10000, SUM_COLUMNS = 10 };

/* The arrays for the statement add_sums. */
struct sums {
    struct gs_buffer columns[SUM_COLUMNS];
    uint32_t count;
    struct gs_pg_parameters parameters;
};

struct postgres_engine {
    struct gs_audit_engine base;
    struct gs_pg_link link;
    char *url; /* owned */
};

static const struct {
    const char *name;
    const char *sql;
} statements[] = {
    {"begin_batch", "UPDATE audit_position SET batch = $1::bigint WHERE batch <> $1::bigint"},
    {"add_sums",
     "INSERT INTO audit_log (time, last, kind, subject, address, action, target, status, code, request_id, count, "
     "minute) SELECT unnest($1::timestamptz[]), unnest($2::timestamptz[]), unnest($3::text[]), unnest($4::text[]), "
     "unnest($5::text[]), unnest($6::text[]), '', unnest($7::bigint[]), unnest($8::text[]), '', unnest($9::bigint[]), "
     "unnest($10::bigint[]) "
     "ON CONFLICT (minute, subject, kind, action, status, code) WHERE minute IS NOT NULL DO UPDATE SET "
     "count = audit_log.count + excluded.count, last = greatest(audit_log.last, excluded.last), "
     "address = excluded.address"},
    {"query",
     "SELECT number, (extract(epoch FROM time) * 1000)::bigint, (extract(epoch FROM last) * 1000)::bigint, kind, "
     "subject, address, action, target, status, code, request_id, count FROM audit_log WHERE number < $1::bigint AND "
     "last >= to_timestamp($2::bigint / 1000.0) AND time <= to_timestamp($3::bigint / 1000.0) AND "
     "($4::text = '' OR kind = $4::text) AND "
     "($5::text = '' OR ($9::text = '' AND subject = $5::text) OR "
     "($9::text <> '' AND subject IN ($5::text, $9::text))) AND "
     "($6::text = '' OR starts_with(target, $6::text)) AND count >= $8::bigint ORDER BY number DESC LIMIT $7::bigint"},
    {"find_player", "SELECT subject FROM audit_players WHERE id = decode($1::text, 'hex')"},
    {"trim", "DELETE FROM audit_log WHERE number IN (SELECT number FROM audit_log WHERE "
             "time < to_timestamp($1::bigint / 1000.0) LIMIT $2::bigint)"},
};

static struct postgres_engine *engine_of(struct gs_audit_engine *engine) {
    return (struct postgres_engine *)engine;
}

/* Plans are made for each question: which index serves it depends on what is asked for. */
static int connect(struct postgres_engine *engine) {
    struct gs_pg_link *link = &engine->link;
    link->fails_fast = engine->base.fails_fast;
    engine->base.reason = link->trouble;
    if (link->conn != NULL) {
        return 0;
    }
    int error = gs_pg_link_open(link, engine->url, "globalstate audit");
    if (error == 0) {
        error = gs_pg_session_check(link);
    }
    if (error == 0) {
        error = gs_pg_link_command(link, "SET plan_cache_mode = force_custom_plan");
    }
    for (size_t i = 0; i < sizeof statements / sizeof statements[0] && error == 0; i++) {
        error = gs_pg_link_prepare(link, statements[i].name, statements[i].sql);
    }
    if (error != 0) {
        gs_pg_link_close(link); /* also before the store has made the schema */
    }
    return error == 0 ? 0 : GS_ESTORE;
}

static void put_sum(const struct gs_audit_row *row, struct sums *sums) {
    const struct gs_audit_entry *entry = &row->kept;
    const char *kind = gs_audit_kind_name(entry->kind);
    struct gs_buffer *column = sums->columns;
    gs_pg_put_time(column++, entry->time_ms);
    gs_pg_put_time(column++, row->last_ms);
    gs_pg_put_text(column++, gs_slice_make(kind, strlen(kind)));
    gs_pg_put_text(column++, entry->subject);
    gs_pg_put_text(column++, entry->address);
    gs_pg_put_text(column++, entry->action);
    gs_pg_put_int8(column++, (uint64_t)entry->status);
    gs_pg_put_text(column++, entry->code);
    gs_pg_put_int8(column++, row->count);
    gs_pg_put_int8(column, entry->time_ms / GS_AUDIT_MINUTE_MS);
    sums->count++;
}

static int bind_sums(struct sums *sums) {
    enum { TIME = 1184 /* the OID of timestamptz */, TEXT = GS_PG_OID_TEXT, INT8 = GS_PG_OID_INT8 };
    static const uint32_t types[SUM_COLUMNS] = {TIME, TIME, TEXT, TEXT, TEXT, TEXT, INT8, TEXT, INT8, INT8};
    int error = 0;
    for (int i = 0; i < SUM_COLUMNS && error == 0; i++) {
        error = gs_pg_add_array(&sums->parameters, &sums->columns[i], sums->count, types[i]);
    }
    return error;
}

static void put_entry(const struct gs_audit_row *row, struct gs_buffer *rows) {
    const struct gs_audit_entry *entry = &row->kept;
    const char *kind = gs_audit_kind_name(entry->kind);
    gs_pg_copy_row(rows, row->number > 0 ? 13 : 11);
    gs_pg_put_time(rows, entry->time_ms);
    gs_pg_put_time(rows, row->last_ms);
    gs_pg_put_text(rows, gs_slice_make(kind, strlen(kind)));
    gs_pg_put_text(rows, entry->subject);
    gs_pg_put_text(rows, entry->address);
    gs_pg_put_text(rows, entry->action);
    gs_pg_put_text(rows, entry->target);
    gs_pg_put_int4(rows, (uint32_t)entry->status);
    gs_pg_put_text(rows, entry->code);
    gs_pg_put_text(rows, entry->request_id);
    gs_pg_put_int8(rows, row->count);
}

static int run(struct gs_pg_link *link, const char *name, const struct gs_pg_parameters *parameters, bool *ret_any) {
    PGresult *result = NULL;
    int error = gs_pg_link_run(link, name, parameters, &result);
    if (error == 0 && ret_any != NULL) {
        *ret_any = strcmp(PQcmdTuples(result), "0") != 0;
    }
    PQclear(result);
    return error;
}

static int write_transaction(struct gs_pg_link *link, uint64_t batch, struct gs_buffer *entries,
                             const struct sums *sums) {
    struct gs_pg_parameters number = {.count = 0};
    bool is_new = false;
    gs_pg_add_number(&number, batch);
    int error = gs_pg_link_command(link, "BEGIN; SET LOCAL plan_cache_mode = force_generic_plan");
    if (error == 0) {
        error = run(link, "begin_batch", &number, &is_new);
    }
    if (error == 0 && is_new) {
        error = gs_pg_copy(link,
                           "COPY audit_log (time, last, kind, subject, address, action, target, status, code, "
                           "request_id, count) FROM STDIN (FORMAT binary)",
                           entries);
    }
    if (error == 0 && is_new && sums->count > 0) {
        error = run(link, "add_sums", &sums->parameters, NULL);
    }
    return error == 0 ? gs_pg_link_command(link, "COMMIT") : error;
}

/* Whether the server will never take these rows; else they are offered again. */
static bool is_hopeless(const struct gs_pg_link *link) {
    return strncmp(link->sqlstate, "21", 2) == 0 || strncmp(link->sqlstate, "22", 2) == 0 ||
           strncmp(link->sqlstate, "23", 2) == 0;
}

/* The primary key rejects a list that is sent again. */
static int write_numbered(struct postgres_engine *engine, const struct gs_audit_row *first) {
    struct gs_buffer rows = {0};
    for (const struct gs_audit_row *row = first; row != NULL; row = row->next) {
        put_entry(row, &rows);
        gs_pg_put_int8(&rows, row->number);
        if (row->summed) {
            gs_pg_put_int8(&rows, row->kept.time_ms / GS_AUDIT_MINUTE_MS);
        } else {
            gs_pg_put_null(&rows);
        }
    }
    int error = connect(engine);
    if (error == 0) {
        error = gs_pg_copy(&engine->link,
                           "COPY audit_log (time, last, kind, subject, address, action, target, status, code, "
                           "request_id, count, number, minute) FROM STDIN (FORMAT binary); "
                           "SELECT setval(pg_get_serial_sequence('audit_log', 'number'), max(number)) FROM audit_log",
                           &rows);
    }
    gs_buffer_close(&rows);
    return error;
}

static int write_rows(struct gs_audit_engine *base, const struct gs_audit_row *first, uint64_t batch) {
    struct postgres_engine *engine = engine_of(base);
    if (first != NULL && first->number > 0) {
        return write_numbered(engine, first);
    }
    struct gs_buffer entries = {0};
    struct sums sums = {0};
    int error = connect(engine);
    for (const struct gs_audit_row *row = first; error == 0 && row != NULL; row = row->next) {
        if (row->summed) {
            put_sum(row, &sums);
        } else {
            put_entry(row, &entries);
        }
    }
    if (error == 0 && (bind_sums(&sums) != 0 || entries.failed != 0)) {
        error = GS_ESTORE;
    } else if (error == 0) {
        error = write_transaction(&engine->link, batch, &entries, &sums);
        if (error != 0 && engine->link.conn != NULL) {
            bool hopeless = is_hopeless(&engine->link);
            (void)gs_pg_link_command(&engine->link, "ROLLBACK"); /* the error that counts is the first */
            error = hopeless ? GS_EIO : GS_ESTORE;
        }
    }
    gs_buffer_close(&entries);
    for (int i = 0; i < SUM_COLUMNS; i++) {
        gs_buffer_close(&sums.columns[i]);
    }
    return error;
}

static int trim(struct gs_audit_engine *base, uint64_t before_ms) {
    struct postgres_engine *engine = engine_of(base);
    struct gs_pg_parameters parameters = {.count = 0};
    gs_pg_add_number(&parameters, before_ms);
    gs_pg_add_number(&parameters, TRIM_ROWS);
    PGresult *result = NULL;
    int error = connect(engine);
    error = error != 0 ? error : gs_pg_link_run(&engine->link, "trim", &parameters, &result);
    const bool more = error == 0 && strtol(PQcmdTuples(result), NULL, 10) == TRIM_ROWS;
    PQclear(result);
    return more ? 1 : error;
}

static struct gs_slice column(const PGresult *rows, int row, int index) {
    return gs_slice_make(PQgetvalue(rows, row, index), (size_t)PQgetlength(rows, row, index));
}

static void show(const PGresult *rows, int row, struct gs_buffer *out) {
    const struct gs_audit_shown shown = {
        .number = gs_pg_number(rows, row, 0),
        .time_ms = gs_pg_number(rows, row, 1),
        .last_ms = gs_pg_number(rows, row, 2),
        .kind = column(rows, row, 3),
        .subject = column(rows, row, 4),
        .address = column(rows, row, 5),
        .action = column(rows, row, 6),
        .target = column(rows, row, 7),
        .status = (int)gs_pg_number4(rows, row, 8),
        .code = column(rows, row, 9),
        .request_id = column(rows, row, 10),
        .count = gs_pg_number(rows, row, 11),
    };
    gs_audit_show(&shown, out);
}

static void add_text(struct gs_pg_parameters *parameters, struct gs_slice text) {
    gs_pg_add_bytes(parameters, text.length > 0 ? (const void *)text.bytes : "", text.length);
}

/* What is no text is in no row, and PostgreSQL would refuse the question. */
static bool is_text(struct gs_slice text) {
    return text.length == 0 || (gs_utf8_valid(text.bytes, text.length) && memchr(text.bytes, 0, text.length) == NULL);
}

static uint64_t clamp(uint64_t ms) {
    return ms < LAST_MS ? ms : LAST_MS;
}

/* Compares the subject literally. If `alias` is not empty, that subject matches too. */
static int show_rows(struct postgres_engine *engine, const struct gs_audit_query *query, struct gs_slice alias,
                     struct gs_buffer *out, uint64_t *ret_next) {
    struct gs_pg_parameters parameters = {.count = 0};
    const char *kind = query->kind >= 0 ? gs_audit_kind_name((enum gs_audit_kind)query->kind) : "";
    PGresult *rows = NULL;
    *ret_next = 0;
    if (!is_text(query->subject) || !is_text(query->target)) {
        return 0;
    }
    gs_pg_add_number(&parameters, query->before != 0 && query->before < INT64_MAX ? query->before : INT64_MAX);
    gs_pg_add_number(&parameters, clamp(query->since_ms));
    gs_pg_add_number(&parameters, clamp(query->until_ms));
    gs_pg_add_bytes(&parameters, kind, strlen(kind));
    add_text(&parameters, query->subject);
    add_text(&parameters, query->target);
    gs_pg_add_number(&parameters, (uint64_t)query->limit + 1);
    gs_pg_add_number(&parameters, gs_audit_query_has_references(query) ? 0 : 1);
    add_text(&parameters, alias);
    int error = connect(engine);
    if (error == 0) {
        error = gs_pg_link_run(&engine->link, "query", &parameters, &rows) == 0 ? 0 : GS_ESTORE;
    }
    if (error != 0) {
        return error;
    }
    int count = PQntuples(rows);
    bool more = (uint32_t)count > query->limit;
    count -= more ? 1 : 0;
    for (int i = 0; i < count; i++) {
        show(rows, i, out);
    }
    *ret_next = more && count > 0 ? gs_pg_number(rows, count - 1, 0) : 0;
    PQclear(rows);
    return 0;
}

static int query_rows(struct gs_audit_engine *base, const struct gs_audit_query *query, struct gs_buffer *out,
                      uint64_t *ret_next) {
    enum { DIGITS = 32 };
    struct postgres_engine *engine = engine_of(base);
    if (!gs_actor_names_player_id(query->subject)) {
        return show_rows(engine, query, (struct gs_slice){0}, out, ret_next);
    }
    struct gs_pg_parameters parameters = {.count = 0};
    struct gs_audit_query resolved = *query;
    PGresult *found = NULL;
    *ret_next = 0;
    gs_pg_add_bytes(&parameters, query->subject.bytes + query->subject.length - DIGITS, DIGITS);
    if (connect(engine) != 0 || gs_pg_link_run(&engine->link, "find_player", &parameters, &found) != 0) {
        return GS_ESTORE;
    }
    /* With GS_PLAYER_ID_SUBJECTS, the name is also a subject of its own. */
    const struct gs_slice none = {0};
    const struct gs_slice literal = gs_actor_has_name(query->subject, query->subject) ? query->subject : none;
    const bool is_found = PQntuples(found) > 0 && gs_actor_has_name(column(found, 0, 0), query->subject);
    resolved.subject = is_found ? column(found, 0, 0) : literal;
    const int error =
        resolved.subject.length > 0 ? show_rows(engine, &resolved, is_found ? literal : none, out, ret_next) : 0;
    PQclear(found);
    return error;
}

static void close_engine(struct gs_audit_engine *base) {
    struct postgres_engine *engine = engine_of(base);
    gs_pg_link_close(&engine->link);
    free(engine->url);
    free(engine);
}

static const struct gs_audit_engine_methods methods = {
    .local = false, .write = write_rows, .trim = trim, .query = query_rows, .close = close_engine};

int gs_audit_postgres_open(const char *url, const char *directory, struct gs_audit_engine **ret_engine,
                           struct gs_problem *problem) {
    struct postgres_engine *engine = calloc(1, sizeof *engine);
    char *copy = strdup(url);
    (void)directory;
    if (engine == NULL || copy == NULL) {
        free(engine);
        free(copy);
        return gs_problem_set(problem, GS_ENOMEM, NULL, "%s", gs_error_message(GS_ENOMEM));
    }
    engine->base.methods = &methods;
    engine->url = copy;
    *ret_engine = &engine->base;
    return 0;
}

static int visit_row(void *context, const PGresult *result) {
    struct gs_audit_scan *scan = context;
    const int kind = gs_audit_kind_parse(column(result, 0, 3));
    if (kind < 0) {
        return GS_ECORRUPT;
    }
    const struct gs_audit_row row = {
        .number = gs_pg_number(result, 0, 0),
        .last_ms = gs_pg_number(result, 0, 2),
        .count = gs_pg_number(result, 0, 11),
        .summed = !PQgetisnull(result, 0, 12),
        .kept = {.time_ms = gs_pg_number(result, 0, 1),
                 .kind = (enum gs_audit_kind)kind,
                 .subject = column(result, 0, 4),
                 .address = column(result, 0, 5),
                 .action = column(result, 0, 6),
                 .target = column(result, 0, 7),
                 .status = (int)gs_pg_number4(result, 0, 8),
                 .code = column(result, 0, 9),
                 .request_id = column(result, 0, 10)},
    };
    scan->last_number = gs_pg_number(result, 0, 13);
    return scan->visit(scan, &row);
}

int gs_audit_postgres_scan(const char *url, const char *directory, struct gs_audit_scan *scan) {
    static const char sql[] =
        "SELECT number, (extract(epoch FROM time) * 1000)::bigint, (extract(epoch FROM last) * 1000)::bigint, kind, "
        "subject, address, action, target, status, code, request_id, count, minute, "
        "(SELECT max(number) FROM audit_log) FROM audit_log ORDER BY number";
    struct gs_pg_link link = {0};
    uint64_t count = 0;
    (void)directory;
    int error = gs_pg_link_open(&link, url, "globalstate audit");
    error = error != 0 ? error : gs_pg_session_check(&link);
    error = error != 0 ? error : gs_pg_link_prepare(&link, "", sql);
    link.wait_ms = -1; /* the server may sort the whole table first */
    error = error != 0 ? error : gs_pg_each_row(&link, "", visit_row, scan, &count);
    gs_pg_link_close(&link);
    return error;
}
