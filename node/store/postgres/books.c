#include "node/store/books.h"
#include "node/base/system/job_health.h"

#include "node/base/system/background.h"
#include "node/store/engines.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum { GATHER_MS = 50, RETRY_FIRST_MS = 200, RETRY_LAST_MS = 2000 };
enum { LOCK_MS = 20 }; /* a start waits for this connection */

struct row {
    struct row *next;
    enum gs_book book;
    char name[GS_NOTES_NAME_MAX + 1];
    struct gs_buffer bytes; /* owned */
};

struct pg_books {
    struct gs_books base;
    struct gs_background job;
    char *url; /* owned */

    pthread_mutex_t writing; /* guards the connection, and comes before the other one */
    struct gs_pg_link link;

    pthread_mutex_t lock; /* guards the rest */
    bool is_writing;      /* a row has left the list and is not written yet */
    struct row *first, *last;
    uint32_t count;
};

static const struct {
    const char *name;
    const char *sql;
} statements[] = {
    {"put_job",
     "INSERT INTO sync_metadata (name, sync_id, mode, status, percent, started_at, finished_at, error, started_ms, "
     "document, written_at) SELECT $1::text, d->>'syncId', d->>'mode', d->>'status', "
     "coalesce((d->'progress'->>'percent')::numeric::integer, 0), to_timestamp(ms / 1000.0), "
     "(d->>'finishedAt')::timestamptz, d->>'error', ms, d, now() FROM (SELECT "
     "split_part($2::text, E'\\n', 1)::bigint AS ms, substr($2::text, strpos($2::text, E'\\n') + 1)::json AS d) AS "
     "note "
     "ON CONFLICT (name) DO UPDATE SET status = excluded.status, percent = excluded.percent, "
     "finished_at = excluded.finished_at, error = excluded.error, document = excluded.document, written_at = now()"},
    {"drop_job", "DELETE FROM sync_metadata WHERE name = $1::text"},
    {"jobs", "SELECT name, started_ms || E'\\n' || document FROM sync_metadata ORDER BY started_ms"},
    {"put_conflicts",
     "WITH added AS (INSERT INTO conflicts (number, detected_at, aggregate_type, aggregate_id, path, type, rule, "
     "winner, losers, window_ms, recorded_by) SELECT (c->>'number')::bigint, (c->>'detectedAt')::timestamptz, "
     "c->>'aggregateType', c->>'aggregateId', c->>'path', c->>'type', c->>'rule', c->'winner', c->'losers', "
     "(c->'window'->>'ms')::bigint, c->>'recordedBy' FROM jsonb_array_elements($1::jsonb) AS c "
     "ON CONFLICT (number) DO UPDATE SET detected_at = excluded.detected_at, aggregate_type = excluded.aggregate_type, "
     "aggregate_id = excluded.aggregate_id, path = excluded.path, type = excluded.type, rule = excluded.rule, "
     "winner = excluded.winner, losers = excluded.losers, window_ms = excluded.window_ms, "
     "recorded_by = excluded.recorded_by RETURNING number) DELETE FROM conflicts WHERE number <= "
     "(SELECT max(number) FROM added) - $2::bigint"},
    {"no_conflicts", "DELETE FROM conflicts WHERE number > $1::text::bigint"},
    {"put_peers",
     "INSERT INTO peers (region, public_key, address, state, last_seen, round_trip_ms, lag_events, lag_bytes, "
     "lag_seconds, origin, head_seq, vector, written_at) SELECT p->'peer'->>'region', decode(p->>'key', 'hex'), "
     "p->'peer'->>'address', p->'peer'->>'state', to_timestamp((p->>'lastSeenMs')::bigint / 1000.0), "
     "(p->'peer'->>'roundTripMs')::bigint, (p->'peer'->'lag'->>'events')::bigint, "
     "(p->'peer'->'lag'->>'bytes')::bigint, (p->'peer'->'lag'->>'seconds')::double precision, "
     "decode(p->'head'->>'origin', 'hex'), (p->'head'->>'seq')::bigint, p->'peer'->'vector', now() "
     "FROM jsonb_array_elements($1::jsonb) AS p ON CONFLICT (region) DO UPDATE SET public_key = excluded.public_key, "
     "address = CASE WHEN excluded.address = '' THEN peers.address ELSE excluded.address END, state = excluded.state, "
     "last_seen = coalesce(excluded.last_seen, peers.last_seen), round_trip_ms = excluded.round_trip_ms, "
     "lag_events = excluded.lag_events, lag_bytes = excluded.lag_bytes, lag_seconds = excluded.lag_seconds, "
     "origin = coalesce(excluded.origin, peers.origin), head_seq = coalesce(excluded.head_seq, peers.head_seq), "
     "vector = excluded.vector, written_at = now()"},
};

/* GS_ESTORE also before the store has made the schema. */
static int connect(struct pg_books *books) {
    struct gs_pg_link *link = &books->link;
    if (link->conn != NULL) {
        return 0;
    }
    int error = gs_pg_session_open(link, books->url, "globalstate books");
    error = error != 0 ? error : gs_pg_link_limit_locks(link, LOCK_MS);
    for (size_t i = 0; i < sizeof statements / sizeof statements[0] && error == 0; i++) {
        error = gs_pg_link_declare(link, statements[i].name, statements[i].sql);
    }
    if (error != 0) {
        gs_pg_link_close(link);
    }
    return error == 0 ? 0 : GS_ESTORE;
}

/* The row's bytes as a parameter: text as it is, lists as jsonb. */
static void add_bytes(const struct row *row, struct gs_pg_parameters *parameters, struct gs_buffer *json) {
    enum { LENGTH = 4 };
    if (row->book == GS_BOOK_JOBS || row->book == GS_BOOK_NO_CONFLICTS) {
        gs_pg_add_bytes(parameters, row->bytes.bytes, row->bytes.length);
        return;
    }
    gs_pg_put_json(json, gs_slice_make(row->bytes.bytes, row->bytes.length));
    gs_pg_add_bytes(parameters, json->bytes + LENGTH, json->length - LENGTH);
}

/* 0: it is written, or the server will never take it; GS_ESTORE: to be tried again. */
static int write_row(struct pg_books *books, const struct row *row) {
    static const char *const names[GS_BOOKS] = {"put_job", "put_conflicts", "no_conflicts", "put_peers"};
    bool drop = row->book == GS_BOOK_JOBS && row->bytes.length == 0;
    struct gs_pg_parameters parameters = {.count = 0};
    struct gs_buffer json = {0};
    int error = connect(books);
    if (row->book == GS_BOOK_JOBS) {
        gs_pg_add_bytes(&parameters, row->name, strlen(row->name));
    }
    if (error == 0 && !drop) {
        add_bytes(row, &parameters, &json);
    }
    if (row->book == GS_BOOK_CONFLICTS) {
        gs_pg_add_number(&parameters, GS_BOOKS_CONFLICTS_KEPT);
    }
    if (error == 0) {
        error = gs_pg_link_run(&books->link, drop ? "drop_job" : names[row->book], &parameters, NULL);
    }
    gs_buffer_close(&json);
    (void)(error == GS_EIO && gs_pg_explain_lock(&books->link));
    bool refused =
        error == GS_EIO && (strncmp(books->link.sqlstate, "21", 2) == 0 ||
                            strncmp(books->link.sqlstate, "22", 2) == 0 || strncmp(books->link.sqlstate, "23", 2) == 0);
    return error == 0 || refused ? 0 : GS_ESTORE;
}

static void row_free(struct row *row) {
    if (row != NULL) {
        gs_buffer_close(&row->bytes);
        free(row);
    }
}

/* With the lock: the first one, out of the list. */
static struct row *pop(struct pg_books *books) {
    struct row *row = books->first;
    if (row != NULL) {
        books->first = row->next;
        books->last = row->next == NULL ? NULL : books->last;
        books->count--;
    }
    return row;
}

/* With the lock: the one that waits under the name. */
static struct row *find(struct pg_books *books, enum gs_book book, const char *name) {
    struct row *row = books->first;
    while (row != NULL && (row->book != book || strcmp(row->name, name) != 0)) {
        row = row->next;
    }
    return row;
}

/* With the lock: back to its place, unless a newer one has come. */
static void put_back(struct pg_books *books, struct row *row) {
    if (find(books, row->book, row->name) != NULL) {
        row_free(row);
        return;
    }
    row->next = books->first;
    books->first = row;
    books->last = books->last == NULL ? row : books->last;
    books->count++;
}

/* With `writing`: all that waits. */
static int write_all(struct pg_books *books) {
    for (;;) {
        pthread_mutex_lock(&books->lock);
        struct row *row = pop(books);
        books->is_writing = row != NULL;
        pthread_mutex_unlock(&books->lock);
        if (row == NULL) {
            return 0;
        }
        int error = write_row(books, row);
        if (error != 0) {
            pthread_mutex_lock(&books->lock);
            put_back(books, row);
            books->is_writing = false;
            pthread_mutex_unlock(&books->lock);
            return error;
        }
        row_free(row);
    }
}

static int write_waiting(struct pg_books *books) {
    pthread_mutex_lock(&books->writing);
    const int error = write_all(books);
    gs_job_health_report(GS_JOB_ID_REPORTING, error, books->link.trouble);
    pthread_mutex_unlock(&books->writing);
    return error;
}

static void step(void *context) {
    struct pg_books *books = context;
    if (write_waiting(books) != 0) {
        gs_background_retry(&books->job, RETRY_FIRST_MS, RETRY_LAST_MS);
    }
}

static void write_rest(void *context) {
    struct pg_books *books = context;
    if (!gs_background_is_failing(&books->job)) {
        (void)write_waiting(books); /* the last chance */
    }
}

static const struct gs_background_kind kind = {.step = step, .ended = write_rest};

static void close_books(struct gs_books *base) {
    struct pg_books *books = (struct pg_books *)base;
    gs_background_close(&books->job);
    for (struct row *row = pop(books); row != NULL; row = pop(books)) {
        row_free(row);
    }
    gs_pg_link_close(&books->link);
    pthread_mutex_destroy(&books->lock);
    pthread_mutex_destroy(&books->writing);
    free(books->url);
    free(books);
}

static void put(struct gs_books *base, enum gs_book book, const char *name, struct gs_buffer *bytes) {
    struct pg_books *books = (struct pg_books *)base;
    pthread_mutex_lock(&books->lock);
    struct row *row = find(books, book, name);
    struct row *oldest = NULL;
    if (row == NULL) {
        oldest = books->count >= GS_BOOKS_WAITING_MAX ? pop(books) : NULL;
        row = calloc(1, sizeof *row);
        row->book = book;
        strncpy(row->name, name, GS_NOTES_NAME_MAX);
        *(books->last != NULL ? &books->last->next : &books->first) = row;
        books->last = row;
        books->count++;
    }
    gs_buffer_close(&row->bytes);
    row->bytes = *bytes;
    *bytes = (struct gs_buffer){0};
    pthread_mutex_unlock(&books->lock);
    gs_background_request(&books->job, GATHER_MS);
    row_free(oldest);
}

static uint32_t waiting(struct gs_books *base) {
    struct pg_books *books = (struct pg_books *)base;
    pthread_mutex_lock(&books->lock);
    uint32_t count = books->count + (books->is_writing ? 1 : 0);
    pthread_mutex_unlock(&books->lock);
    return count;
}

static int visit_rows(const PGresult *rows, gs_notes_fn visit, void *context) {
    int error = 0;
    for (int i = 0; error == 0 && i < PQntuples(rows); i++) {
        char name[GS_NOTES_NAME_MAX + 1];
        size_t length = (size_t)PQgetlength(rows, i, 0);
        if (length < sizeof name) {
            memcpy(name, PQgetvalue(rows, i, 0), length);
            name[length] = '\0';
            error = gs_notes_name_valid(name)
                        ? visit(context, name, gs_slice_make(PQgetvalue(rows, i, 1), (size_t)PQgetlength(rows, i, 1)))
                        : 0;
        }
    }
    return error;
}

static int visit_jobs(struct gs_books *base, gs_notes_fn visit, void *context, struct gs_problem *problem) {
    struct pg_books *books = (struct pg_books *)base;
    PGresult *rows = NULL;
    pthread_mutex_lock(&books->writing);
    int error = write_all(books);
    error = error != 0 && !gs_pg_link_is_blocked(&books->link) ? error : connect(books);
    if (error == 0 && gs_pg_link_run(&books->link, "jobs", NULL, &rows) != 0) {
        error = gs_pg_explain_lock(&books->link) ? GS_EBUSY : GS_ESTORE;
    }
    if (error != 0) {
        gs_problem_set(problem, error, NULL, "sync jobs cannot be read: %s", books->link.trouble);
    }
    pthread_mutex_unlock(&books->writing);
    error = error == 0 ? visit_rows(rows, visit, context) : error;
    PQclear(rows);
    return error;
}

static const struct gs_books_methods methods = {
    .put = put, .waiting = waiting, .visit_jobs = visit_jobs, .close = close_books};

int gs_postgres_open_books(const char *url, struct gs_books **ret_books) {
    struct pg_books *books = calloc(1, sizeof *books);
    books->base.methods = &methods;
    books->url = strdup(url);
    pthread_mutex_init(&books->writing, NULL);
    pthread_mutex_init(&books->lock, NULL);
    if (!gs_background_start(&books->job, &kind, books, GS_BACKGROUND_NEVER)) {
        close_books(&books->base);
        return GS_EIO;
    }
    *ret_books = &books->base;
    return 0;
}
