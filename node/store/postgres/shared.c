/* The shared tables (node/store/shared.h). Every statement is a transaction of its own, so a process that is paused
 * holds no lock that its successor needs. */
#include "node/store/shared.h"

#include "node/base/assertion.h"
#include "node/store/engines.h"
#include "node/store/postgres/impl.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum {
    PART_BYTES = 1024 * 1024, /* the region's commits never wait behind more than this in the write-ahead log */
    ANSWER_MS = 10000
};

struct pg_shared {
    struct gs_shared base;
    char *url; /* owned */
    bool is_writer;
    pthread_mutex_t lock; /* guards the rest */
    struct gs_pg_link link;
    bool is_durable; /* the session has passed gs_pg_session_check */
};

struct statement {
    const char *sql;
    bool writes; /* reads also work on a read-only server, from which a backup may be made */
    struct gs_pg_parameters parameters;
};

static int attempt(struct pg_shared *shared, const struct statement *statement, PGresult **ret_result) {
    static const char name[] = "globalstate metadata";
    struct gs_pg_link *link = &shared->link;
    int error = 0;
    GS_ASSERT(shared->is_writer || !statement->writes);
    if (link->conn == NULL) {
        shared->is_durable = false;
        error = shared->is_writer ? gs_pg_link_open(link, shared->url, name)
                                  : gs_pg_link_connect(link, shared->url, name, link->address);
        link->wait_ms = ANSWER_MS;
    }
    if (error == 0 && statement->writes && !shared->is_durable) {
        error = gs_pg_session_check(link);
        shared->is_durable = error == 0;
    }
    error = error != 0 ? error : gs_pg_link_prepare(link, "", statement->sql);
    error = error != 0 ? error : gs_pg_link_run(link, "", &statement->parameters, ret_result);
    if (error != 0) {
        gs_pg_link_close(link);
    }
    return error;
}

/* All statements are idempotent. The second attempt replaces a connection that was lost while it was idle. */
static int run(struct gs_shared *base, const struct statement *statement, PGresult **ret_result,
               struct gs_problem *problem) {
    struct pg_shared *shared = (struct pg_shared *)base;
    PGresult *result = NULL;
    pthread_mutex_lock(&shared->lock);
    bool was_connected = shared->link.conn != NULL;
    int error = attempt(shared, statement, &result);
    if (error != 0 && was_connected) {
        error = attempt(shared, statement, &result);
    }
    if (error != 0) {
        error = gs_problem_set(problem, error == GS_ENOMEM ? error : GS_ESTORE, NULL, "PostgreSQL: %s",
                               shared->link.trouble);
    }
    pthread_mutex_unlock(&shared->lock);
    if (error == 0 && ret_result != NULL) {
        *ret_result = result;
    } else {
        PQclear(result);
    }
    return error;
}

static struct gs_slice value_of(const PGresult *result, int row, int column) {
    return gs_slice_make(PQgetvalue(result, row, column), (size_t)PQgetlength(result, row, column));
}

static int read_state(struct gs_shared *shared, struct gs_shared_state *ret_state, struct gs_problem *problem) {
    static const struct statement exists = {.sql = "SELECT WHERE to_regclass('global_state.shared_state') IS NOT NULL"};
    static const struct statement row = {
        .sql = "SELECT is_complete::int::bigint, expired_ms FROM global_state.shared_state"};
    PGresult *result = NULL;
    int error = run(shared, &exists, &result, problem);
    if (error == 0 && PQntuples(result) > 0) {
        PQclear(result);
        result = NULL;
        error = run(shared, &row, &result, problem);
    }
    if (error == 0 && PQntuples(result) > 0) {
        *ret_state = (struct gs_shared_state){
            .in_use = true, .is_complete = gs_pg_number(result, 0, 0) != 0, .expired_ms = gs_pg_number(result, 0, 1)};
    } else if (error == 0) {
        *ret_state = (struct gs_shared_state){0};
    }
    PQclear(result);
    return error;
}

static int begin(struct gs_shared *shared, bool is_complete, struct gs_problem *problem) {
    struct statement statement = {
        .sql = "INSERT INTO shared_state (is_complete) VALUES ($1::bigint <> 0) ON CONFLICT (only_row) "
               "DO UPDATE SET is_complete = shared_state.is_complete OR excluded.is_complete",
        .writes = true};
    gs_pg_add_number(&statement.parameters, is_complete ? 1 : 0);
    return run(shared, &statement, NULL, problem);
}

/* TRUNCATE would wait for a running dump. */
static int end(struct gs_shared *shared, struct gs_problem *problem) {
    static const struct statement statement = {
        .sql = "DO $$ BEGIN DELETE FROM notes; DELETE FROM idempotency_files; DELETE FROM witness; "
               "DELETE FROM shared_state; END $$",
        .writes = true};
    return run(shared, &statement, NULL, problem);
}

static int visit_note(struct gs_shared *shared, const char *name, gs_notes_fn visit, void *context,
                      struct gs_problem *problem) {
    struct statement statement = {
        .sql = "SELECT bytes FROM global_state.notes WHERE name = $1::text AND octet_length(bytes) <= $2::bigint"};
    PGresult *result = NULL;
    gs_pg_add_bytes(&statement.parameters, name, strlen(name));
    gs_pg_add_number(&statement.parameters, GS_NOTES_BYTES_MAX);
    int error = run(shared, &statement, &result, problem);
    if (error == 0 && PQntuples(result) > 0) {
        error = visit(context, name, value_of(result, 0, 0));
    }
    PQclear(result);
    return error;
}

/* One note at a time, because all of them together may not fit in memory. */
static int visit_notes(struct gs_shared *shared, gs_notes_fn visit, void *context, struct gs_problem *problem) {
    struct statement statement = {.sql = "SELECT name FROM global_state.notes ORDER BY name LIMIT $1::bigint"};
    PGresult *names = NULL;
    gs_pg_add_number(&statement.parameters, GS_NOTES_MAX + 1);
    int error = run(shared, &statement, &names, problem);
    if (error == 0 && PQntuples(names) > GS_NOTES_MAX) {
        error = gs_problem_set(problem, GS_ETOOBIG, NULL, "the table global_state.notes has more than %d rows",
                               GS_NOTES_MAX);
    }
    for (int i = 0; error == 0 && i < PQntuples(names); i++) {
        const char *name = PQgetvalue(names, i, 0);
        error = gs_notes_name_valid(name) ? visit_note(shared, name, visit, context, problem) : 0;
    }
    PQclear(names);
    return error;
}

#define INSERT_NOTE "INSERT INTO notes VALUES ($1::text, $2::bytea) ON CONFLICT (name) DO "

static int put_note(struct gs_shared *shared, const char *name, struct gs_slice bytes, bool replace,
                    struct gs_problem *problem) {
    if (!gs_notes_name_valid(name) || bytes.length > GS_NOTES_BYTES_MAX) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "the metadata file %s has an invalid name or size", name);
    }
    struct statement statement = {.sql = "DELETE FROM notes WHERE name = $1::text", .writes = true};
    gs_pg_add_bytes(&statement.parameters, name, strlen(name));
    if (bytes.length > 0) {
        statement.sql = replace ? INSERT_NOTE "UPDATE SET bytes = excluded.bytes" : INSERT_NOTE "NOTHING";
        gs_pg_add_bytes(&statement.parameters, bytes.bytes, bytes.length);
    }
    return run(shared, &statement, NULL, problem);
}

static int list_files(struct gs_shared *shared, gs_shared_fn visit, void *context, struct gs_problem *problem) {
    struct statement statement = {.sql = "SELECT name FROM global_state.idempotency_files GROUP BY name "
                                         "HAVING count(*) = max(parts) ORDER BY name DESC LIMIT $1::bigint"};
    PGresult *names = NULL;
    gs_pg_add_number(&statement.parameters, GS_SHARED_FILES_MAX);
    int error = run(shared, &statement, &names, problem);
    for (int i = 0; error == 0 && i < PQntuples(names); i++) {
        error = visit(context, value_of(names, i, 0));
    }
    PQclear(names);
    return error;
}

static int read_file(struct gs_shared *shared, const char *name, gs_shared_fn visit, void *context,
                     struct gs_problem *problem) {
    int error = 0;
    for (uint64_t part = 0, parts = 1; error == 0 && part < parts; part++) {
        struct statement statement = {
            .sql =
                "SELECT parts, bytes FROM global_state.idempotency_files WHERE name = $1::text AND part = $2::bigint"};
        PGresult *result = NULL;
        gs_pg_add_bytes(&statement.parameters, name, strlen(name));
        gs_pg_add_number(&statement.parameters, part);
        error = run(shared, &statement, &result, problem);
        if (error == 0 && PQntuples(result) == 0) {
            error = GS_ENOTFOUND;
        } else if (error == 0) {
            parts = gs_pg_number(result, 0, 0);
            error = visit(context, value_of(result, 0, 1));
        }
        PQclear(result);
    }
    return error;
}

static int put_file(struct gs_shared *shared, const char *name, uint64_t newest_ms, struct gs_slice bytes,
                    struct gs_problem *problem) {
    const size_t parts = (bytes.length + PART_BYTES - 1) / PART_BYTES;
    int error = 0;
    for (size_t part = 0; error == 0 && part < parts; part++) {
        /* An update, unlike DO NOTHING, waits for the synchronous standby even if the row exists. */
        struct statement statement = {
            .sql = "INSERT INTO idempotency_files VALUES ($1::text, $2::bigint, $3::bigint, $4::bigint, $5::bytea) "
                   "ON CONFLICT (name, part) DO UPDATE SET parts = excluded.parts",
            .writes = true};
        const size_t offset = part * PART_BYTES;
        gs_pg_add_bytes(&statement.parameters, name, strlen(name));
        gs_pg_add_number(&statement.parameters, part);
        gs_pg_add_number(&statement.parameters, parts);
        gs_pg_add_number(&statement.parameters, newest_ms);
        gs_pg_add_bytes(&statement.parameters, bytes.bytes + offset,
                        part + 1 < parts ? PART_BYTES : bytes.length - offset);
        error = run(shared, &statement, NULL, problem);
    }
    return error;
}

static int expire_files(struct gs_shared *shared, uint64_t before_ms, struct gs_problem *problem) {
    struct statement statement = {.sql = "WITH expired AS (DELETE FROM idempotency_files WHERE newest_ms < $1::bigint) "
                                         "UPDATE shared_state SET expired_ms = greatest(expired_ms, $1::bigint)",
                                  .writes = true};
    gs_pg_add_number(&statement.parameters, before_ms);
    return run(shared, &statement, NULL, problem);
}

static int record_backup(struct gs_shared *shared, uint64_t made_ms, struct gs_problem *problem) {
    struct statement statement = {.sql = "UPDATE active_lease SET backup_ms = $1::bigint", .writes = true};
    gs_pg_add_number(&statement.parameters, made_ms);
    return run(shared, &statement, NULL, problem);
}

static void close_shared(struct gs_shared *base) {
    struct pg_shared *shared = (struct pg_shared *)base;
    gs_pg_link_close(&shared->link);
    pthread_mutex_destroy(&shared->lock);
    free(shared->url);
    free(shared);
}

static const struct gs_shared_methods methods = {
    .read_state = read_state,
    .begin = begin,
    .end = end,
    .visit_notes = visit_notes,
    .put_note = put_note,
    .list_files = list_files,
    .read_file = read_file,
    .put_file = put_file,
    .expire_files = expire_files,
    .record_backup = record_backup,
    .close = close_shared,
};

int gs_postgres_open_shared(const char *url, bool is_writer, struct gs_shared **ret_shared) {
    struct pg_shared *shared = calloc(1, sizeof *shared);
    char *copy = strdup(url);
    if (shared == NULL || copy == NULL) {
        free(shared);
        free(copy);
        return GS_ENOMEM;
    }
    shared->base.methods = &methods;
    shared->url = copy;
    shared->is_writer = is_writer;
    pthread_mutex_init(&shared->lock, NULL);
    *ret_shared = &shared->base;
    return 0;
}
