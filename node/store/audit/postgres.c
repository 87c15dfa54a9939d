/* The audit log in the table audit_log of the region's PostgreSQL: entries by binary COPY, sums added up by minute.
 * In the compact layout, audit_log is a view of the tables that postgres_compact.h writes.
 *
 * A list of rows is one transaction, which also says in `audit_position` which list it was: whoever does not know what
 * became of a commit sends the list again, and finds it written. */
#include "node/base/clock.h"
#include "node/model/actor.h"
#include "node/store/audit/engine.h"
#include "node/store/audit/postgres_compact.h"
#include "node/store/audit/postgres_indexes.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"
#include "node/store/postgres/layout.h"

#include <globalstate/codec.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* 9999-12-31, in milliseconds: what comes later is no time of PostgreSQL. */
#define LAST_MS UINT64_C(253402300799000)

enum { TRIM_ROWS = 10000, SUM_COLUMNS = 10, FOLD_AFTER_MS = 2000, DAY_MS = 86400000 };

/* The arrays for the statement add_sums. */
struct sums {
    struct gs_buffer columns[SUM_COLUMNS];
    uint32_t count;
    struct gs_pg_parameters parameters;
};

struct postgres_engine {
    struct gs_audit_engine base;
    struct gs_pg_link link;
    char *url;                   /* owned */
    const struct layout *layout; /* of the connected database */
    /* Only the plain layout uses these. */
    struct gs_audit_indexer indexer;
    uint64_t trimmed_ms;  /* no entry is older, unless SQL has inserted it */
    uint64_t trimmed_day; /* once a day, retention therefore begins with the oldest entry */
    /* Only the compact layout uses the rest. */
    struct gs_audit_writer writer;
    uint64_t open_minute; /* no earlier minute has sums that are not folded */
    uint64_t fold_ms;     /* the earliest time for the next fold, on the monotonic clock */
};

/* What differs between the layouts. The methods are those of the engine, which is connected. */
struct layout {
    const struct gs_pg_statement *statements;
    int (*write)(struct postgres_engine *engine, const struct gs_audit_row *first, uint64_t batch);
    int (*trim)(struct postgres_engine *engine, uint64_t before_ms);
    bool (*tend)(struct postgres_engine *engine);
};

#define SHOWN_COLUMNS                                                                                               \
    "number, (extract(epoch FROM time) * 1000)::bigint, (extract(epoch FROM last) * 1000)::bigint, kind, subject, " \
    "address, action, target, status, code, request_id, count"
#define FIND_PLAYER "SELECT subject FROM audit_players WHERE id = decode($1::text, 'hex')"
#define FIND_TEXTS "SELECT audit_texts($1::text, $2::text)"
#define BLANK "SELECT audit_blank($1::bigint = 1, $2::text, $3::text, $4::bigint, $5::bigint)"
#define SET_COVERAGE "UPDATE audit_coverage SET clock = $1::bigint, spans = $2::bytea"
/* The ranges of targets that a query reads: those with the prefix $6, or else the path $10 with what is below it. Only
 * entries from before release 0.4 have an encoded colon, so all that begin like the path are read. */
#define TARGET_RANGES                                                                                             \
    "(SELECT prefix, prefix || ending || repeat(chr(1114111), 76) AS beyond FROM (SELECT $6::text, '' WHERE "     \
    "$10::text = '' "                                                                                             \
    "UNION ALL SELECT $10::text, '/' WHERE $10::text <> '' UNION ALL SELECT left($10::text, at - 1) || '%3', '' " \
    "FROM generate_series(1, length($10::text)) AS at WHERE substr($10::text, at, 1) = ':') AS each (prefix, "    \
    "ending)) AS ranges"

static const struct gs_pg_statement plain_statements[] = {
    {"begin_batch", "UPDATE audit_position SET batch = $1::bigint WHERE batch <> $1::bigint", 0},
    {"add_sums",
     "INSERT INTO audit_log (time, last, kind, subject, address, action, target, status, code, request_id, count, "
     "minute) SELECT unnest($1::timestamptz[]), unnest($2::timestamptz[]), unnest($3::text[]), unnest($4::text[]), "
     "unnest($5::text[]), unnest($6::text[]), '', unnest($7::bigint[]), unnest($8::text[]), '', unnest($9::bigint[]), "
     "unnest($10::bigint[]) "
     "ON CONFLICT (minute, subject, kind, action, status, code) WHERE minute IS NOT NULL DO UPDATE SET "
     "count = audit_log.count + excluded.count, last = greatest(audit_log.last, excluded.last), "
     "address = excluded.address",
     0},
    {"query",
     "SELECT " SHOWN_COLUMNS
     " FROM (SELECT $5::text UNION SELECT $9::text WHERE $9::text <> '') AS subjects (name), " TARGET_RANGES
     ", audit_find($1::bigint, $2::bigint, $3::bigint, $4::text, name, prefix, beyond, $7::bigint, "
     "$8::bigint) ORDER BY number DESC LIMIT $7::bigint",
     0},
    {"find_player", FIND_PLAYER, 0},
    {"set_coverage", SET_COVERAGE, 0},
    {"find_texts", FIND_TEXTS, 0},
    {"blank", BLANK, 0},
    {"trim", "SELECT audit_expire($1::bigint, $2::bigint, $3::bigint)", 0},
    {NULL, NULL, 0},
};

static const struct gs_pg_statement compact_statements[] = {
    {"begin_batch",
     "UPDATE audit_position SET batch = $1::bigint, number = number + $2::bigint WHERE batch <> $1::bigint "
     "RETURNING number - $2::bigint + 1",
     0},
    {"begin_copy", "UPDATE audit_position SET number = $1::bigint RETURNING 0::bigint", 0},
    {"query",
     "SELECT DISTINCT ON (number) " SHOWN_COLUMNS " FROM (SELECT s.* FROM " TARGET_RANGES
     ", audit_search($1::bigint, $2::bigint, "
     "$3::bigint, $4::text, array_remove(ARRAY[$5::text, CASE WHEN $9::text <> $5::text THEN $9::text ELSE '' END], "
     "''), prefix, beyond, $7::bigint, $8::bigint) AS s "
     "UNION ALL SELECT number, time, last, kind, subject, address, action, '', status, code, '', count, minute "
     "FROM audit_open_sums WHERE $6::text = '' AND $4::text NOT IN ('write', 'admin') AND $4::text IN ('', kind) AND "
     "minute BETWEEN $2::bigint / 60000 AND $3::bigint / 60000 AND number < $1::bigint AND "
     "last >= audit_time($2::bigint) AND time <= audit_time($3::bigint) AND "
     "($5::text = '' OR subject IN ($5::text, nullif($9::text, '')))) AS found ORDER BY number DESC LIMIT $7::bigint",
     0},
    {"find_player", FIND_PLAYER, 0},
    {"set_coverage", SET_COVERAGE, 0},
    {"find_texts", FIND_TEXTS, 0},
    {"blank", BLANK, 0},
    {"trim", "SELECT audit_trim($1::bigint)::int::bigint", 0},
    {"fold", "SELECT coalesce(audit_fold($1::bigint), -1)", 0},
    {NULL, NULL, 0},
};

static struct postgres_engine *engine_of(struct gs_audit_engine *engine) {
    return (struct postgres_engine *)engine;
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

static void bind_sums(struct sums *sums) {
    enum { TIME = 1184 /* the OID of timestamptz */, TEXT = GS_PG_OID_TEXT, INT8 = GS_PG_OID_INT8 };
    static const uint32_t types[SUM_COLUMNS] = {TIME, TIME, TEXT, TEXT, TEXT, TEXT, INT8, TEXT, INT8, INT8};
    for (int i = 0; i < SUM_COLUMNS; i++) {
        gs_pg_add_array(&sums->parameters, &sums->columns[i], sums->count, types[i]);
    }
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

static int write_coverage(struct postgres_engine *engine) {
    const struct gs_audit_coverage *coverage = engine->base.coverage;
    struct gs_pg_parameters parameters = {.count = 0};
    if (coverage == NULL) {
        return 0;
    }
    gs_pg_add_number(&parameters, coverage->clock);
    gs_pg_add_slice(&parameters, gs_slice_make(coverage->spans.bytes, coverage->spans.length));
    return gs_pg_link_run(&engine->link, "set_coverage", &parameters, NULL);
}

static int write_transaction(struct postgres_engine *engine, uint64_t batch, struct gs_buffer *entries,
                             const struct sums *sums) {
    struct gs_pg_link *link = &engine->link;
    PGresult *begun = NULL;
    int error = gs_pg_link_command(link, "BEGIN; SET LOCAL plan_cache_mode = force_generic_plan");
    if (error == 0) {
        error = gs_pg_run_numbers(link, "begin_batch", &batch, 1, &begun);
    }
    const bool is_new = error == 0 && strcmp(PQcmdTuples(begun), "0") != 0;
    PQclear(begun);
    if (error == 0 && is_new) {
        error = gs_pg_copy(link,
                           "COPY audit_log (time, last, kind, subject, address, action, target, status, code, "
                           "request_id, count) FROM STDIN (FORMAT binary)",
                           entries);
    }
    if (error == 0 && is_new && sums->count > 0) {
        error = gs_pg_link_run(link, "add_sums", &sums->parameters, NULL);
    }
    error = error != 0 ? error : write_coverage(engine);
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
    const int error =
        gs_pg_copy(&engine->link,
                   "COPY audit_log (time, last, kind, subject, address, action, target, status, code, "
                   "request_id, count, number, minute) FROM STDIN (FORMAT binary); "
                   "SELECT setval(pg_get_serial_sequence('audit_log', 'number'), max(number)) FROM audit_log",
                   &rows);
    gs_buffer_close(&rows);
    return error;
}

/* Ends a transaction that has failed, and returns the error for the engine's caller. */
static int give_up(struct gs_pg_link *link, int error) {
    if (link->conn == NULL) {
        return error;
    }
    const bool hopeless = is_hopeless(link);
    (void)gs_pg_link_command(link, "ROLLBACK"); /* the error that counts is the first */
    (void)(error == GS_EIO && gs_pg_explain_lock(link));
    return hopeless ? GS_EIO : GS_ESTORE;
}

static int write_plain(struct postgres_engine *engine, const struct gs_audit_row *first, uint64_t batch) {
    if (first->number > 0) {
        return write_numbered(engine, first);
    }
    struct gs_buffer entries = {0};
    struct sums sums = {0};
    for (const struct gs_audit_row *row = first; row != NULL; row = row->next) {
        engine->trimmed_ms = row->kept.time_ms < engine->trimmed_ms ? row->kept.time_ms : engine->trimmed_ms;
        if (row->summed) {
            put_sum(row, &sums);
        } else {
            put_entry(row, &entries);
        }
    }
    bind_sums(&sums);
    int error = write_transaction(engine, batch, &entries, &sums);
    error = error != 0 ? give_up(&engine->link, error) : 0;
    gs_buffer_close(&entries);
    for (int i = 0; i < SUM_COLUMNS; i++) {
        gs_buffer_close(&sums.columns[i]);
    }
    return error;
}

static int trim_plain(struct postgres_engine *engine, uint64_t before_ms) {
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *result = NULL;
    gs_pg_add_number(&parameters, engine->trimmed_day == before_ms / DAY_MS ? engine->trimmed_ms : 0);
    gs_pg_add_number(&parameters, before_ms);
    gs_pg_add_number(&parameters, TRIM_ROWS);
    const int error = gs_pg_link_run(&engine->link, "trim", &parameters, &result);
    if (error == 0) {
        engine->trimmed_ms = gs_pg_number(result, 0, 0);
        engine->trimmed_day = before_ms / DAY_MS;
    }
    PQclear(result);
    return error != 0 ? error : engine->trimmed_ms < before_ms;
}

static bool build_indexes(struct postgres_engine *engine) {
    return gs_audit_indexer_tend(&engine->indexer, &engine->link, engine->url);
}

/* Runs a statement that takes one number and returns one. */
static int call(struct gs_pg_link *link, const char *name, uint64_t argument, uint64_t *ret_number) {
    PGresult *result = NULL;
    const int error = gs_pg_run_numbers(link, name, &argument, 1, &result);
    if (error == 0) {
        *ret_number = gs_pg_number(result, 0, 0);
    }
    PQclear(result);
    return error;
}

/* Sums of earlier minutes are complete, unless the clock was set back. */
static uint64_t current_minute(void) {
    return (gs_wall_ms() - FOLD_AFTER_MS) / GS_AUDIT_MINUTE_MS;
}

static int write_compact(struct postgres_engine *engine, const struct gs_audit_row *first, uint64_t batch) {
    struct gs_pg_link *link = &engine->link;
    uint64_t count = 0;
    uint64_t last_number = 0;
    uint64_t oldest = UINT64_MAX;
    for (const struct gs_audit_row *row = first; row != NULL; row = row->next, count++) {
        const uint64_t minute = row->kept.time_ms / GS_AUDIT_MINUTE_MS;
        oldest = row->summed && minute < oldest ? minute : oldest;
        last_number = row->number;
    }
    engine->open_minute = oldest < engine->open_minute ? oldest : engine->open_minute;
    if (oldest < current_minute()) { /* more of them may follow, and each would undo the fold */
        engine->fold_ms = gs_mono_ms() + FOLD_AFTER_MS;
    }
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *begun = NULL;
    gs_pg_add_number(&parameters, last_number > 0 ? last_number : batch);
    if (last_number == 0) {
        gs_pg_add_number(&parameters, count);
    }
    int error = gs_pg_link_command(link, "BEGIN");
    error =
        error != 0 ? error : gs_pg_link_run(link, last_number > 0 ? "begin_copy" : "begin_batch", &parameters, &begun);
    if (error == 0 && PQntuples(begun) > 0) {
        error = gs_audit_writer_write(&engine->writer, link, first, gs_pg_number(begun, 0, 0));
    }
    PQclear(begun);
    error = error != 0 ? error : write_coverage(engine);
    error = error != 0 ? error : gs_pg_link_command(link, "COMMIT");
    if (error != 0) {
        gs_audit_writer_forget(&engine->writer);
    }
    return error != 0 ? give_up(link, error) : 0;
}

static int trim_compact(struct postgres_engine *engine, uint64_t before_ms) {
    uint64_t more = 0;
    gs_audit_writer_expire(&engine->writer, before_ms);
    const int error = call(&engine->link, "trim", before_ms, &more);
    return error != 0 ? error : (int)more;
}

/* Folds the counts of one minute that has ended. audit_log shows the same rows before and after, so a failure only
 * postpones it. */
static bool fold(struct postgres_engine *engine) {
    const uint64_t minute = current_minute();
    if (engine->open_minute >= minute || gs_mono_ms() < engine->fold_ms) {
        return false;
    }
    if (call(&engine->link, "fold", minute, &engine->open_minute) != 0) {
        engine->fold_ms = gs_mono_ms() + GS_AUDIT_MINUTE_MS;
        return false;
    }
    return engine->open_minute < minute;
}

static const struct layout plain = {plain_statements, write_plain, trim_plain, build_indexes};
static const struct layout compact = {compact_statements, write_compact, trim_compact, fold};

/* Plans are made for each question: which index serves it depends on what is asked for. */
static int connect(struct postgres_engine *engine) {
    struct gs_pg_link *link = &engine->link;
    link->fails_fast = engine->base.fails_fast;
    link->is_derived = true;
    engine->base.reason = link->trouble;
    /* The server may have ended an idle session. The background job retries by itself, but a request does not. */
    if (link->conn != NULL && (!link->fails_fast || gs_pg_link_command(link, "") != GS_ESTORE)) {
        return 0;
    }
    engine->trimmed_ms = 0;
    gs_audit_writer_forget(&engine->writer); /* the server may be a standby that lacks the last commits */
    int error = gs_pg_session_open(link, engine->url, "globalstate audit");
    error = error != 0 ? error : gs_pg_layout_read(link);
    error = error != 0 ? error : gs_pg_link_command(link, "SET plan_cache_mode = force_custom_plan; SET jit = off");
    engine->layout = link->is_compact ? &compact : &plain;
    engine->open_minute = link->is_compact ? 0 : UINT64_MAX;
    for (const struct gs_pg_statement *each = engine->layout->statements; error == 0 && each->name != NULL; each++) {
        error = gs_pg_link_prepare(link, each->name, each->sql);
    }
    if (error != 0) {
        gs_pg_link_close(link); /* also before the store has made the schema */
    }
    return error == 0 ? 0 : GS_ESTORE;
}

static int write_rows(struct gs_audit_engine *base, const struct gs_audit_row *first, uint64_t batch) {
    struct postgres_engine *engine = engine_of(base);
    const int error = connect(engine);
    if (error != 0 || first == NULL) {
        return error == 0 && write_coverage(engine) == 0 ? 0 : GS_ESTORE;
    }
    return engine->layout->write(engine, first, batch);
}

/* It has a connection of its own, because `connect` fails while the tables of entries are locked. */
static int read_coverage(struct gs_audit_engine *base, struct gs_audit_coverage *ret_coverage) {
    struct gs_pg_link link = {.is_derived = true, .fails_fast = base->fails_fast};
    PGresult *rows = NULL;
    int error = gs_pg_session_open(&link, engine_of(base)->url, "globalstate audit");
    error = error != 0 ? error : gs_pg_link_prepare(&link, "", "SELECT clock, spans FROM audit_coverage");
    error = error != 0 ? error : gs_pg_link_run(&link, "", NULL, &rows);
    if (error == 0 && PQntuples(rows) > 0) {
        ret_coverage->clock = gs_pg_number(rows, 0, 0);
        gs_buffer_append(&ret_coverage->spans, PQgetvalue(rows, 0, 1), (size_t)PQgetlength(rows, 0, 1));
    }
    PQclear(rows);
    gs_pg_link_close(&link);
    base->reason = "the table audit_coverage cannot be read";
    return error == 0 ? 0 : GS_ESTORE;
}

static int trim(struct gs_audit_engine *base, uint64_t before_ms) {
    struct postgres_engine *engine = engine_of(base);
    const int error = connect(engine);
    return error != 0 ? error : engine->layout->trim(engine, before_ms);
}

static bool tend(struct gs_audit_engine *base) {
    struct postgres_engine *engine = engine_of(base);
    return engine->link.conn != NULL && connect(engine) == 0 && engine->layout->tend(engine);
}

static void show(const PGresult *rows, int row, struct gs_buffer *out) {
    const struct gs_audit_shown shown = {
        .number = gs_pg_number(rows, row, 0),
        .time_ms = gs_pg_number(rows, row, 1),
        .last_ms = gs_pg_number(rows, row, 2),
        .kind = gs_pg_bytes(rows, row, 3),
        .subject = gs_pg_bytes(rows, row, 4),
        .address = gs_pg_bytes(rows, row, 5),
        .action = gs_pg_bytes(rows, row, 6),
        .target = gs_pg_bytes(rows, row, 7),
        .status = (int)gs_pg_number4(rows, row, 8),
        .code = gs_pg_bytes(rows, row, 9),
        .request_id = gs_pg_bytes(rows, row, 10),
        .count = gs_pg_number(rows, row, 11),
    };
    gs_audit_show(&shown, out);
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
    gs_pg_add_slice(&parameters, query->subject);
    gs_pg_add_slice(&parameters, query->target);
    gs_pg_add_number(&parameters, (uint64_t)query->limit + 1);
    gs_pg_add_number(&parameters, gs_audit_query_has_references(query) ? 0 : 1);
    gs_pg_add_slice(&parameters, alias);
    gs_pg_add_slice(&parameters, query->path);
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
    const bool is_found = PQntuples(found) > 0 && gs_actor_has_name(gs_pg_bytes(found, 0, 0), query->subject);
    resolved.subject = is_found ? gs_pg_bytes(found, 0, 0) : literal;
    const int error =
        resolved.subject.length > 0 ? show_rows(engine, &resolved, is_found ? literal : none, out, ret_next) : 0;
    PQclear(found);
    return error;
}

/* Does a step if `text`, a subject or a path, names an erased subject. Leaves `at.number` at 0 once it is gone. */
static int blank_text(struct postgres_engine *engine, struct gs_audit_erasure *job, struct gs_slice text) {
    const bool is_path = job->at.index == job->count;
    struct gs_audit_entry entry = {.subject = is_path ? (struct gs_slice){0} : text,
                                   .target = is_path ? text : (struct gs_slice){0}};
    char target[GS_AUDIT_TARGET_SIZE];
    const struct gs_actor_id id = gs_actor_id(entry.subject);
    if ((!is_path && memcmp(&id, &job->subjects[job->at.index].id, sizeof id) != 0) ||
        !gs_audit_entry_blank(job->erased, &entry, target)) {
        job->at.number = 0;
        return 0;
    }
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *result = NULL;
    gs_pg_add_number(&parameters, is_path);
    gs_pg_add_slice(&parameters, text);
    gs_pg_add_slice(&parameters, is_path ? entry.target : entry.subject);
    gs_pg_add_number(&parameters, is_path ? LAST_MS : gs_hlc_ms(job->subjects[job->at.index].cutoff));
    gs_pg_add_number(&parameters, (uint64_t)job->at.number);
    gs_audit_writer_end_name(&engine->writer, is_path, text);
    const int error = gs_pg_link_run(&engine->link, "blank", &parameters, &result);
    job->at.number = error == 0 ? (int64_t)gs_pg_number(result, 0, 0) : job->at.number;
    PQclear(result);
    return error != 0 ? GS_ESTORE : 1;
}

/* Goes through the texts that may name each subject, and then through the paths. `at.text` is the last one that is
 * done. */
static int blank(struct gs_audit_engine *base, struct gs_audit_erasure *job) {
    struct postgres_engine *engine = engine_of(base);
    struct gs_audit_erasure_place *at = &job->at;
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *texts = NULL;
    gs_pg_add_slice(&parameters,
                    at->index < job->count ? gs_actor_id_text(&job->subjects[at->index].id) : (struct gs_slice){0});
    gs_pg_add_bytes(&parameters, at->text, strlen(at->text));
    if (connect(engine) != 0 || gs_pg_link_run(&engine->link, "find_texts", &parameters, &texts) != 0) {
        return GS_ESTORE;
    }
    int result = 0;
    for (int i = 0; result == 0 && i < PQntuples(texts); i++) {
        const struct gs_slice text = gs_pg_bytes(texts, i, 0);
        result = blank_text(engine, job, text);
        if (result >= 0 && at->number == 0) {
            (void)snprintf(at->text, sizeof at->text, "%.*s", (int)text.length, (const char *)text.bytes);
        }
    }
    if (PQntuples(texts) == 0) {
        *at = (struct gs_audit_erasure_place){.index = at->index + 1};
    }
    PQclear(texts);
    return result < 0 ? result : at->index <= job->count;
}

static void close_engine(struct gs_audit_engine *base) {
    struct postgres_engine *engine = engine_of(base);
    gs_pg_link_close(&engine->link);
    gs_pg_link_close(&engine->indexer.link);
    gs_audit_writer_forget(&engine->writer);
    free(engine->url);
    free(engine);
}

static const struct gs_audit_engine_methods methods = {.local = false,
                                                       .write = write_rows,
                                                       .read_coverage = read_coverage,
                                                       .trim = trim,
                                                       .blank = blank,
                                                       .query = query_rows,
                                                       .tend = tend,
                                                       .close = close_engine};

int gs_audit_postgres_open(const char *url, const char *directory, struct gs_audit_engine **ret_engine,
                           struct gs_problem *problem) {
    struct postgres_engine *engine = calloc(1, sizeof *engine);
    (void)directory;
    (void)problem;
    engine->base.methods = &methods;
    engine->url = strdup(url);
    *ret_engine = &engine->base;
    return 0;
}

static int visit_row(void *context, const PGresult *result) {
    struct gs_audit_scan *scan = context;
    const int kind = gs_audit_kind_parse(gs_pg_bytes(result, 0, 3));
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
                 .subject = gs_pg_bytes(result, 0, 4),
                 .address = gs_pg_bytes(result, 0, 5),
                 .action = gs_pg_bytes(result, 0, 6),
                 .target = gs_pg_bytes(result, 0, 7),
                 .status = (int)gs_pg_number4(result, 0, 8),
                 .code = gs_pg_bytes(result, 0, 9),
                 .request_id = gs_pg_bytes(result, 0, 10)},
    };
    scan->last_number = gs_pg_number(result, 0, 13);
    return scan->visit(scan, &row);
}

int gs_audit_postgres_scan(const char *url, const char *directory, struct gs_audit_scan *scan) {
    static const char sql[] = "SELECT " SHOWN_COLUMNS ", minute, "
                              "(SELECT max(number) FROM audit_log) FROM audit_log ORDER BY number";
    struct gs_pg_link link = {0};
    uint64_t count = 0;
    (void)directory;
    int error = gs_pg_session_open(&link, url, "globalstate audit");
    error = error != 0 ? error : gs_pg_link_prepare(&link, "", sql);
    link.wait_ms = -1; /* the server may sort the whole table first */
    error = error != 0 ? error : gs_pg_each_row(&link, "", NULL, visit_row, scan, &count);
    gs_pg_link_close(&link);
    return error;
}
