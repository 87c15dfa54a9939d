/* The shared tables (node/store/shared.h). Every statement is a transaction of its own, so a process that is paused
 * holds no lock that its successor needs. */
#include "node/store/shared.h"

#include "node/base/assertion.h"
#include "node/store/engines.h"
#include "node/store/note_place.h"
#include "node/store/postgres/impl.h"

#include <pthread.h>
#include <sodium.h>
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
        error = gs_problem_set(problem, GS_ESTORE, NULL, "PostgreSQL: %s", shared->link.trouble);
    }
    pthread_mutex_unlock(&shared->lock);
    if (error == 0 && ret_result != NULL) {
        *ret_result = result;
    } else {
        PQclear(result);
    }
    return error;
}

static int has_tables(struct gs_shared *shared, bool *ret_has_tables, struct gs_problem *problem) {
    static const struct statement exists = {.sql = "SELECT WHERE to_regclass('global_state.shared_state') IS NOT NULL"};
    PGresult *result = NULL;
    const int error = run(shared, &exists, &result, problem);
    *ret_has_tables = error == 0 && PQntuples(result) > 0;
    PQclear(result);
    return error;
}

static int read_state(struct gs_shared *shared, struct gs_shared_state *ret_state, struct gs_problem *problem) {
    static const struct statement row = {.sql = "SELECT expired_ms FROM global_state.shared_state"};
    struct gs_shared_state state = {0};
    PGresult *result = NULL;
    int error = has_tables(shared, &state.has_files, problem);
    error = state.has_files ? run(shared, &row, &result, problem) : error;
    state.in_use = result != NULL && PQntuples(result) > 0;
    state.expired_ms = state.in_use ? gs_pg_number(result, 0, 0) : 0;
    if (error == 0) {
        *ret_state = state;
    }
    PQclear(result);
    return error;
}

static int begin(struct gs_shared *shared, struct gs_problem *problem) {
    static const struct statement statement = {
        .sql = "INSERT INTO shared_state (is_complete) VALUES (true) ON CONFLICT DO NOTHING", .writes = true};
    return run(shared, &statement, NULL, problem);
}

/* TRUNCATE would wait for a running dump. */
static int end(struct gs_shared *shared, struct gs_problem *problem) {
    static const struct statement statement = {
        .sql = "DO $$ BEGIN DELETE FROM witness; DELETE FROM shared_state; END $$", .writes = true};
    return run(shared, &statement, NULL, problem);
}

static int put_note(struct gs_shared *shared, const char *name, struct gs_slice bytes, struct gs_problem *problem) {
    struct statement statement = {
        .sql = "INSERT INTO notes (name, checksum, bytes) VALUES ($1::text, $2::bytea, $3::bytea) ON CONFLICT (name) "
               "DO UPDATE SET checksum = excluded.checksum, bytes = excluded.bytes",
        .writes = true};
    uint8_t checksum[GS_NOTES_CHECKSUM_SIZE];
    GS_ASSERT(gs_note_kind_find(name) != NULL && bytes.length > 0 && bytes.length <= GS_NOTES_BYTES_MAX);
    gs_notes_checksum(name, bytes, checksum);
    gs_pg_add_bytes(&statement.parameters, name, strlen(name));
    gs_pg_add_bytes(&statement.parameters, checksum, sizeof checksum);
    gs_pg_add_bytes(&statement.parameters, bytes.bytes, bytes.length);
    return run(shared, &statement, NULL, problem);
}

static int list_files(struct gs_shared *shared, struct gs_buffer *names, struct gs_problem *problem) {
    struct statement statement = {.sql =
                                      "SELECT name FROM global_state.idempotency_files GROUP BY name HAVING "
                                      "max(part) + 1 >= min(parts) ORDER BY name COLLATE \"C\" DESC LIMIT $1::bigint"};
    PGresult *rows = NULL;
    gs_pg_add_number(&statement.parameters, GS_SHARED_FILES_MAX);
    const int error = run(shared, &statement, &rows, problem);
    for (int i = 0; error == 0 && i < PQntuples(rows); i++) {
        char name[GS_SHARED_NAME_SIZE] = "";
        strncpy(name, PQgetvalue(rows, i, 0), sizeof name - 1);
        gs_buffer_append(names, name, sizeof name);
    }
    PQclear(rows);
    return error;
}

static int read_file(struct gs_shared *shared, const char *name, struct gs_buffer *out, struct gs_problem *problem) {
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
            gs_buffer_append(out, PQgetvalue(result, 0, 1), (size_t)PQgetlength(result, 0, 1));
        }
        PQclear(result);
    }
    return error;
}

/* Runs a statement whose parameters are the columns of a part. */
static int run_for_part(struct gs_shared *shared, const char *sql, const char *name, const uint64_t numbers[3],
                        struct gs_slice bytes, PGresult **ret_result, struct gs_problem *problem) {
    struct statement statement = {.sql = sql, .writes = true};
    gs_pg_add_bytes(&statement.parameters, name, strlen(name));
    for (int i = 0; i < 3; i++) {
        gs_pg_add_number(&statement.parameters, numbers[i]);
    }
    gs_pg_add_bytes(&statement.parameters, bytes.bytes, bytes.length);
    return run(shared, &statement, ret_result, problem);
}

#define PART_VALUES "($1::text, $2::bigint, $3::bigint, $4::bigint, $5::bytea)"
/* An update, unlike DO NOTHING, waits for the synchronous standby even if the row exists. */
#define PUT_PART "INSERT INTO idempotency_files VALUES " PART_VALUES " ON CONFLICT (name, part) DO UPDATE SET "

static int write_parts(struct gs_shared *shared, const char *name, uint64_t newest_ms, struct gs_slice bytes,
                       bool replaces, struct gs_problem *problem) {
    static const char compare[] =
        "SELECT FROM idempotency_files WHERE (name, part, parts, newest_ms, sha256(bytes)) = " PART_VALUES;
    static const char replace[] =
        PUT_PART "parts = excluded.parts, newest_ms = excluded.newest_ms, bytes = excluded.bytes";
    static const char add[] = PUT_PART "parts = idempotency_files.parts";
    const size_t parts = (bytes.length + PART_BYTES - 1) / PART_BYTES;
    int error = 0;
    for (size_t part = 0; error == 0 && part < parts; part++) {
        const uint64_t numbers[] = {part, parts, newest_ms};
        const size_t offset = part * PART_BYTES;
        const struct gs_slice contents =
            gs_slice_make(bytes.bytes + offset, part + 1 < parts ? PART_BYTES : bytes.length - offset);
        PGresult *equal = NULL;
        if (replaces) {
            uint8_t hash[crypto_hash_sha256_BYTES];
            crypto_hash_sha256(hash, contents.bytes, contents.length);
            error = run_for_part(shared, compare, name, numbers, gs_slice_make(hash, sizeof hash), &equal, problem);
        }
        if (error == 0 && (equal == NULL || PQntuples(equal) == 0)) {
            error = run_for_part(shared, replaces ? replace : add, name, numbers, contents, NULL, problem);
        }
        PQclear(equal);
    }
    return error;
}

static int put_file(struct gs_shared *shared, const char *name, uint64_t newest_ms, struct gs_slice bytes,
                    struct gs_problem *problem) {
    return write_parts(shared, name, newest_ms, bytes, false, problem);
}

static int replace_file(struct gs_shared *shared, const char *name, uint64_t newest_ms, struct gs_slice bytes,
                        struct gs_problem *problem) {
    struct statement statement = {.sql = "DELETE FROM idempotency_files WHERE name = $1::text", .writes = true};
    gs_pg_add_bytes(&statement.parameters, name, strlen(name));
    return bytes.length > 0 ? write_parts(shared, name, newest_ms, bytes, true, problem)
                            : run(shared, &statement, NULL, problem);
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
    .put_note = put_note,
    .list_files = list_files,
    .read_file = read_file,
    .put_file = put_file,
    .replace_file = replace_file,
    .expire_files = expire_files,
    .record_backup = record_backup,
    .close = close_shared,
};

void gs_postgres_open_shared(const char *url, bool is_writer, struct gs_shared **ret_shared) {
    struct pg_shared *shared = calloc(1, sizeof *shared);
    shared->base.methods = &methods;
    shared->url = strdup(url);
    shared->is_writer = is_writer;
    pthread_mutex_init(&shared->lock, NULL);
    *ret_shared = &shared->base;
}

/* The table of release 0.6 has no column for the checksum, which the query then returns as NULL. The query also has the
 * note that the migration of that table will add. */
static int look_note(void *shared, const char *from, const char *before, struct gs_note_row *row,
                     struct gs_problem *problem) {
    struct statement statement = {
        .sql =
            "SELECT (SELECT (to_jsonb(n) ->> 'checksum')::bytea FROM global_state.notes AS n WHERE name = one.name), "
            "bytes, name FROM (SELECT * FROM (SELECT name, bytes FROM global_state.notes UNION ALL "
            "SELECT '" GS_NOTE_MIGRATED "', '1' FROM global_state.shared_state WHERE is_complete AND NOT EXISTS "
            "(SELECT FROM global_state.schema_migrations WHERE version = 17)) AS every "
            "WHERE name COLLATE \"C\" >= $1::text AND ($2::text = '' OR name COLLATE \"C\" < $2::text) "
            "ORDER BY name COLLATE \"C\" LIMIT 1) AS one"};
    PGresult *result = NULL;
    gs_pg_add_bytes(&statement.parameters, from, strlen(from));
    gs_pg_add_bytes(&statement.parameters, before, strlen(before));
    int error = run(shared, &statement, &result, problem);
    if (error == 0 && PQntuples(result) == 0) {
        error = GS_ENOTFOUND;
    } else if (error == 0) {
        error = gs_note_row_set(row, gs_pg_bytes(result, 0, 2), gs_pg_bytes(result, 0, 0), gs_pg_bytes(result, 0, 1));
        row->is_intact = row->is_intact || PQgetisnull(result, 0, 0) != 0;
    }
    PQclear(result);
    return error;
}

int gs_postgres_look_notes(const char *url, const struct gs_note_walk *walk, struct gs_problem *problem) {
    struct gs_shared *shared = NULL;
    bool has_table = false;
    gs_postgres_open_shared(url, false, &shared);
    int error = has_tables(shared, &has_table, problem);
    error = has_table ? gs_note_walk_run(walk, look_note, shared, problem) : error;
    gs_shared_close(shared);
    return error;
}
