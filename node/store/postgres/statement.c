#include "node/store/postgres/event_statements.h"
#include "node/store/postgres/impl.h"

#include <stdio.h>
#include <string.h>

/* The calls of bytea() decompress a value (README.md). They belong in the outermost query, which has the fewest rows.
 */
#define STORED_COLUMNS "position, origin, first_seq, last_seq, checksum, record"
#define ROW_COLUMNS "position, origin, first_seq, last_seq, checksum, bytea(record)"

/* Jumps from origin to origin in the index (a "loose index scan"): the cost does not grow with the log. */
#define TAILS(columns)                                                                                          \
    "WITH RECURSIVE tail AS ("                                                                                  \
    "(SELECT " columns " FROM delta_log ORDER BY origin DESC, last_seq DESC LIMIT 1) UNION ALL "                \
    "SELECT next.* FROM tail CROSS JOIN LATERAL (SELECT " columns " FROM delta_log WHERE origin < tail.origin " \
    "ORDER BY origin DESC, last_seq DESC LIMIT 1) AS next) "

#define STATE_COLUMNS "type, id, version, position, updated, hash, state, marks"
#define STATE_ARRAYS                                                     \
    "$1::text[], $2::text[], $3::bigint[], $4::bigint[], $5::bigint[], " \
    "$6::bytea[], $7::bytea[], $8::bytea[], $9::bytea[]"
#define UP_TO_VERSION \
    "FROM aggregate_states WHERE type = n.type AND id = n.id AND version <= n.version ORDER BY version DESC"
#define NAMED_AGGREGATE "FROM aggregates WHERE type = $1::text AND id = $2::text"
#define ENTRIES(number, order)                                                                                        \
    "SELECT version, position, event, clock FROM event_store WHERE aggregate = " number " AND version >= $3::bigint " \
    "AND version <= $4::bigint ORDER BY version " order " LIMIT $5::bigint"

const struct gs_pg_statement gs_pg_plain_statements[] = {
    {"append",
     "INSERT INTO delta_log (position, origin, first_seq, last_seq, checksum, record, epoch) "
     "SELECT unnest($1::bigint[]), unnest($2::bytea[]), unnest($3::bigint[]), unnest($4::bigint[]), "
     "unnest($5::bytea[]), unnest($6::bytea[]), epoch FROM lease "
     "WHERE epoch = $7::bigint AND pg_backend_pid() = $8::bigint AND xmin::text::bigint = $9::bigint",
     GS_PG_WRITER},
    {"put_note",
     "INSERT INTO notes (name, checksum, bytes) SELECT $2::text, $3::bytea, $4::bytea FROM lease WHERE epoch = "
     "$1::bigint ON CONFLICT (name) DO UPDATE SET checksum = excluded.checksum, bytes = excluded.bytes",
     GS_PG_WRITER},
    {"drop_note", "DELETE FROM notes WHERE name = $2::text AND $1::bigint = (SELECT epoch FROM lease)", GS_PG_WRITER},
    {"next_note",
     "SELECT name, checksum, bytes FROM notes WHERE name COLLATE \"C\" >= $1::text AND ($2::text = '' OR "
     "name COLLATE \"C\" < $2::text) ORDER BY name COLLATE \"C\" LIMIT 1",
     GS_PG_WRITER},
    {"last_position", "SELECT coalesce(max(position), 0) FROM delta_log", GS_PG_WRITER},
    {"heads", TAILS(STORED_COLUMNS) "SELECT " ROW_COLUMNS " FROM tail", GS_PG_WRITER},
    {"seqs", TAILS("origin, last_seq") "SELECT * FROM tail", GS_PG_WRITER},
    {"replay", "SELECT " ROW_COLUMNS " FROM delta_log WHERE position > $1::bigint ORDER BY position", GS_PG_WRITER},
    {"inspect", "SELECT " ROW_COLUMNS " FROM delta_log WHERE position > $1::bigint ORDER BY position LIMIT $2::bigint",
     GS_PG_WRITER},
    {"take_out", "DELETE FROM delta_log WHERE position = $1::bigint", GS_PG_WRITER},
    {"event",
     "SELECT " ROW_COLUMNS " FROM delta_log WHERE origin = $1::bytea AND last_seq > $2::bigint "
     "ORDER BY last_seq LIMIT 1",
     GS_PG_WRITER | GS_PG_READER},
    /* The first rows of every origin's tail, then the first of those by position, as long as they fit: the first one
     * always does. octet_length does not read the record. */
    {"lacking",
     "SELECT " ROW_COLUMNS " FROM (SELECT tail.*, sum(octet_length(record)) OVER (ORDER BY position) - "
     "octet_length(record) AS before FROM unnest($1::bytea[], $2::bigint[]) AS had(origin, seq) CROSS JOIN LATERAL "
     "(SELECT " STORED_COLUMNS " FROM delta_log WHERE delta_log.origin = had.origin AND last_seq > had.seq "
     "ORDER BY last_seq LIMIT $4::bigint) AS tail ORDER BY position LIMIT $4::bigint) AS merged "
     "WHERE before = 0 OR before < $3::bigint ORDER BY position",
     GS_PG_WRITER},

    {"row_to_rewrite",
     "SELECT " ROW_COLUMNS ", (SELECT position FROM projection) FROM delta_log WHERE position = $1::bigint",
     GS_PG_WRITER},
    /* Both in one statement: what is projected is a copy of what the record held. $5 has six numbers for each row of
     * event_store (rewrite.c). The index by event type and time finds the rows. */
    {"rewrite",
     "WITH log AS (UPDATE delta_log SET checksum = now.checksum, record = now.record FROM unnest($1::bigint[], "
     "$2::bytea[], $3::bytea[]) AS now(position, checksum, record) WHERE delta_log.position = now.position AND "
     "$6::bigint = (SELECT epoch FROM lease)), "
     "wanted AS MATERIALIZED (SELECT split_part(type, '/', 1) AS type, ($5::bigint[])[6 * n - 5 : 6 * n] AS p FROM "
     "unnest($4::text[]) WITH "
     "ORDINALITY AS types(type, n)), "
     "found AS MATERIALIZED (SELECT e.*, p FROM wanted CROSS JOIN LATERAL (SELECT at, aggregate, version FROM "
     "event_store WHERE event_type = wanted.type AND at = 'epoch'::timestamptz + p[1] * interval '1 millisecond' AND "
     "position + 0 = p[2] AND event = p[3] AND change = p[4] LIMIT 1) AS e) "
     "UPDATE event_rows e SET data = CASE WHEN p[5] = 0 THEN data END, metadata = CASE WHEN p[5] = 0 THEN metadata "
     "END, ops = CASE WHEN p[6] = 0 THEN ops ELSE '[]' END FROM found f WHERE e.at = f.at AND "
     "e.aggregate = f.aggregate AND e.version = f.version",
     GS_PG_WRITER},
    {"hide_actors",
     "WITH added AS (INSERT INTO erased_subjects SELECT (SELECT coalesce(max(number), 0) FROM erased_subjects) + "
     "row_number() OVER (), * FROM json_to_recordset(('[' || $1::text || ']')::json) AS given (id text, cutoff bigint) "
     "ON CONFLICT (id, cutoff) DO NOTHING) SELECT",
     GS_PG_WRITER},
    {"blank_actors", "SELECT WHERE blank_actors(('[' || $1::text || ']')::json)", GS_PG_WRITER},
    {"erased_subjects", "SELECT number, id, cutoff FROM erased_subjects WHERE number > $1::bigint ORDER BY number",
     GS_PG_PROJECTOR},
    {"drop_older",
     "WITH states AS (DELETE FROM aggregate_states WHERE type = $1::text AND id = $2::text AND version = ANY (ARRAY "
     "(SELECT version FROM aggregate_states WHERE type = $1::text AND id = $2::text AND version < $3::bigint ORDER BY "
     "version LIMIT $4::bigint)) RETURNING 1), "
     "reports AS (DELETE FROM conflicts WHERE number = ANY (ARRAY (SELECT number FROM conflicts WHERE "
     "aggregate_type = $1::text AND aggregate_id = $2::text LIMIT $5::bigint)) RETURNING 1) "
     "SELECT (SELECT count(*) FROM states), (SELECT count(*) FROM reports)",
     GS_PG_WRITER},
    {"next_entries",
     "SELECT last, first, hash, bytea(entries) FROM kept_entries WHERE journal = $1::bigint AND last > $2::bigint "
     "ORDER BY last LIMIT 1",
     GS_PG_WRITER},
    {"mark_removed",
     "UPDATE aggregate_states SET removed = $4::bigint = 0 WHERE type = $1::text AND id = $2::text AND version = "
     "$3::bigint "
     "RETURNING set_config('synchronous_commit', 'off', true)",
     GS_PG_WRITER},

    /* For the rest of the transaction. The planner would otherwise scan a whole table to join it with an array. */
    {"join_by_index",
     "SELECT set_config('enable_hashjoin', 'off', true), set_config('enable_mergejoin', 'off', true), "
     "set_config('enable_seqscan', 'off', true), set_config('jit', 'off', true)",
     GS_PG_WRITER},
    {"stored_states",
     "SELECT ARRAY (SELECT version " UP_TO_VERSION " LIMIT 3), "
     "CASE WHEN needs_body = 1 THEN bytea((SELECT body " UP_TO_VERSION " LIMIT 1)) END "
     "FROM unnest($1::text[], $2::text[], $3::bigint[], $4::bigint[]) WITH ORDINALITY "
     "AS n(type, id, version, needs_body, place) ORDER BY place",
     GS_PG_WRITER},
    {"add_states",
     "INSERT INTO aggregate_states (" STATE_COLUMNS ", body) SELECT " STATE_COLUMNS ", nullif(body, '') "
     "FROM unnest(" STATE_ARRAYS ") AS n(" STATE_COLUMNS ", body) ON CONFLICT (type, id, version) DO UPDATE SET "
     "position = excluded.position, updated = excluded.updated, hash = excluded.hash, state = excluded.state, "
     "marks = excluded.marks, body = excluded.body",
     GS_PG_WRITER},
    /* A NULL body keeps the stored one. */
    {"update_states",
     "UPDATE aggregate_states s SET version = n.version, position = n.position, updated = n.updated, hash = n.hash, "
     "state = n.state, marks = n.marks, removed = NULL, "
     "body = CASE WHEN n.body IS NULL THEN s.body ELSE nullif(n.body, '') END "
     "FROM unnest(" STATE_ARRAYS ", $10::bigint[]) AS n(" STATE_COLUMNS ", body, replaced) "
     "WHERE s.type = n.type AND s.id = n.id AND s.version = n.replaced",
     GS_PG_WRITER},
    {"renew_marks",
     "UPDATE aggregate_states s SET marks = n.marks FROM unnest($1::text[], $2::text[], $3::bigint[], $4::bytea[], "
     "$5::bytea[]) AS n(type, id, version, hash, marks) "
     "WHERE s.type = n.type AND s.id = n.id AND s.version = n.version AND s.hash = n.hash",
     GS_PG_WRITER},
    {"drop_states",
     "DELETE FROM aggregate_states s USING unnest($1::text[], $2::text[], $3::bigint[]) AS n(type, id, version) "
     "WHERE s.type = n.type AND s.id = n.id AND s.version = n.version",
     GS_PG_WRITER},
    {"state_keys",
     "SELECT type, id, version FROM aggregate_states WHERE (type, id, version) >= ($1::text, $2::text, $3::bigint) "
     "ORDER BY type, id, version LIMIT $4::bigint",
     GS_PG_WRITER},
    {"older_state", GS_PG_WITH_PIECES(GS_PG_STATE), GS_PG_WRITER},
    /* The subquery makes one index lookup for each key, whatever the table's statistics are. */
    {"sweep_states",
     "DELETE FROM aggregate_states WHERE ctid = ANY (ARRAY (SELECT (SELECT s.ctid FROM aggregate_states s WHERE "
     "s.type = n.type AND s.id = n.id AND s.version = n.version) FROM unnest($1::text[], $2::text[], $3::bigint[]) "
     "AS n(type, id, version))) RETURNING set_config('synchronous_commit', 'off', true)",
     GS_PG_WRITER},
    {"conflict_keys",
     "SELECT aggregate_type, aggregate_id, number FROM conflicts WHERE number > $1::bigint ORDER BY number "
     "LIMIT $2::bigint",
     GS_PG_WRITER},
    {"sweep_conflicts",
     "DELETE FROM conflicts WHERE number = ANY ($1::bigint[]) RETURNING set_config('synchronous_commit', 'off', true)",
     GS_PG_WRITER},
    /* One that is there is written only if it is damaged. */
    {"add_piece",
     "WITH use AS (INSERT INTO state_piece_uses VALUES ($1::text, $2::text, $3::bigint, $4::bytea, false) "
     "ON CONFLICT DO NOTHING) INSERT INTO state_pieces VALUES ($4::bytea, $5::bytea) ON CONFLICT (hash) "
     "DO UPDATE SET bytes = excluded.bytes WHERE state_pieces.bytes <> excluded.bytes",
     GS_PG_WRITER},
    {"any_piece", "SELECT FROM state_piece_uses LIMIT 1", GS_PG_WRITER},
    {"sweep_pieces",
     "DELETE FROM state_piece_uses WHERE ctid = ANY (ARRAY (SELECT ctid FROM state_piece_uses WHERE NOT held "
     "LIMIT $1::bigint)) RETURNING set_config('synchronous_commit', 'off', true)",
     GS_PG_WRITER},
    {"keep_entries",
     "INSERT INTO kept_entries (journal, last, first, hash, entries) VALUES ($1::bigint, $2::bigint, $3::bigint, "
     "$4::bytea, $5::bytea) ON CONFLICT (journal, last) DO UPDATE SET first = excluded.first, hash = excluded.hash, "
     "entries = excluded.entries",
     GS_PG_WRITER},
    {"drop_entries", "DELETE FROM kept_entries WHERE journal = $1::bigint AND last < $2::bigint", GS_PG_WRITER},
    {"checkpoint",
     "INSERT INTO checkpoints (low, position, hash, core) VALUES ($1::bigint, $2::bigint, $3::bytea, $4::bytea) "
     "ON CONFLICT (only_row) DO UPDATE SET low = excluded.low, position = excluded.position, hash = excluded.hash, "
     "core = excluded.core",
     GS_PG_WRITER},
    {"base", "SELECT position, hash, base FROM log_base", GS_PG_WRITER | GS_PG_READER | GS_PG_PROJECTOR},
    {"set_base",
     "INSERT INTO log_base (position, hash, base) VALUES ($1::bigint, $2::bytea, $3::bytea) "
     "ON CONFLICT (only_row) DO UPDATE SET position = excluded.position, hash = excluded.hash, base = excluded.base",
     GS_PG_WRITER},
    /* Aggregates whose events up to a position leave: how many of them there are, and how many need but lack a state
     * with all of these. */
    {"cut", GS_PG_CUT("event_store"), GS_PG_WRITER},
    {"states_since",
     "SELECT coalesce((SELECT s.position FROM aggregate_states s WHERE s.type = n.type AND s.id = n.id AND "
     "s.position >= n.position ORDER BY s.version LIMIT 1), 0) FROM unnest($1::text[], $2::text[], $3::bigint[]) "
     "WITH ORDINALITY AS n(type, id, position, place) ORDER BY place",
     GS_PG_WRITER},
    {"rewind_index", GS_PG_REWIND_INDEX("event_store"), GS_PG_WRITER},
    {"drop_records",
     "WITH lists AS (DELETE FROM event_versions WHERE position = ANY($1::bigint[])) "
     "DELETE FROM delta_log WHERE position = ANY($1::bigint[])",
     GS_PG_WRITER},
    {"census", "SELECT type, id, version, position FROM aggregates, projection", GS_PG_WRITER},
    {"kept_checkpoint", "SELECT low, position, hash, core FROM checkpoints", GS_PG_WRITER | GS_PG_READER},
    {"kept_entries", "SELECT journal, last, first, hash, bytea(entries) FROM kept_entries ORDER BY journal, last",
     GS_PG_WRITER | GS_PG_READER},
    {"kept_states", GS_PG_WITH_PIECES(GS_PG_STATE_OF_EACH("DESC")), GS_PG_WRITER},
    /* The same, but `state` is NULL unless all of it is in the row. The primary key gives this order, so the rows
     * arrive without a sort. */
    {"kept_marks",
     "SELECT DISTINCT ON (type, id) version, position, updated, hash, CASE WHEN body IS NULL AND "
     "octet_length(state) <= 2048 AND substring(state FOR 1) <> '\\xc1' THEN state END, type, id, marks, "
     "NULL::bytea AS body FROM aggregate_states ORDER BY type DESC, id DESC, version DESC",
     GS_PG_WRITER},
    {"kept_state",
     GS_PG_WITH_PIECES("SELECT version, position, updated, hash, state, type, id, marks, bytea(body) AS body "
                       "FROM aggregate_states WHERE type = $1::text AND id = $2::text ORDER BY version DESC LIMIT 1"),
     GS_PG_WRITER},

    {"projected", "SELECT position FROM projection", GS_PG_PROJECTOR},
    {"layout", "SELECT (event_table() = 'event_rows')::int::bigint", GS_PG_PROJECTOR},
    /* Of the given changes, those that their aggregate's oldest state includes. */
    {"counted_changes",
     "SELECT a.number, a.version, a.vector, c.origin, count(*), min(c.previous) FROM unnest($1::text[], $2::text[], "
     "$3::bigint[], $4::bigint[], $5::bigint[]) AS c(type, id, position, origin, previous) CROSS JOIN LATERAL "
     "(SELECT * FROM aggregates WHERE type = c.type AND id = c.id LIMIT 1) AS a "
     "WHERE c.position <= (SELECT s.position FROM aggregate_states s WHERE s.type = c.type AND s.id = c.id "
     "ORDER BY s.version LIMIT 1) GROUP BY 1, 2, 3, 4 ORDER BY 1",
     GS_PG_PROJECTOR},
    {"subject_runs", "SELECT subject_runs_end(), subject_run_length()", GS_PG_PROJECTOR},
    {"add_subject_run", "SELECT add_subject_run($1::bigint, $2::bigint, $3::bigint, $4::bigint[], $5::bigint[])",
     GS_PG_PROJECTOR},
    {"next_aggregate", "SELECT coalesce(max(number), 0) + 1 FROM aggregates", GS_PG_PROJECTOR},
    {"origins", "SELECT number, origin FROM origins ORDER BY number", GS_PG_PROJECTOR | GS_PG_READER},
    {"slice",
     "SELECT " ROW_COLUMNS " FROM (SELECT next.*, sum(octet_length(record)) OVER (ORDER BY position) - "
     "octet_length(record) AS before FROM (SELECT " STORED_COLUMNS " FROM delta_log WHERE position > $1::bigint "
     "ORDER BY position LIMIT $2::bigint) AS next) AS fitting WHERE before = 0 OR before < $3::bigint ORDER BY "
     "position",
     GS_PG_PROJECTOR | GS_PG_WRITER},
    {"known_erasures",
     "SELECT DISTINCT record FROM unnest($1::text[], $2::text[], $3::text[]) AS n(type, id, record), LATERAL (SELECT "
     "FROM aggregate_states s WHERE s.type = n.type AND s.id = n.id AND NOT removed UNION ALL SELECT FROM "
     "aggregate_states s WHERE s.type = 'gs.erasure' AND s.id = record AND NOT removed LIMIT 1) AS marked",
     GS_PG_PROJECTOR},
    {"know",
     "SELECT a.type, a.id, a.number, a.version, a.vector FROM (SELECT DISTINCT type, id FROM "
     "unnest($1::text[], $2::text[]) AS named(type, id)) AS wanted JOIN aggregates a ON a.type = wanted.type AND "
     "a.id = wanted.id",
     GS_PG_PROJECTOR},
    {"update_aggregates",
     "UPDATE aggregates SET version = now.version, vector = now.vector FROM "
     "unnest($1::bigint[], $2::bigint[], $3::bytea[]) AS now(number, version, vector) "
     "WHERE aggregates.number = now.number",
     GS_PG_PROJECTOR},
    {"project",
     "UPDATE projection SET position = $2::bigint, written_at = now() WHERE position = $1::bigint AND "
     "($3::bytea = '' OR $3::bytea = (SELECT checksum FROM delta_log WHERE position = $2::bigint))",
     GS_PG_PROJECTOR},

    {"rows_at",
     "SELECT " ROW_COLUMNS ", (SELECT list FROM event_versions WHERE position = page.position) FROM (SELECT found.*, "
     "sum(octet_length(record)) OVER (ORDER BY n) - octet_length(record) AS before FROM unnest($1::bigint[]) WITH "
     "ORDINALITY AS wanted(at, n), LATERAL (SELECT * FROM delta_log WHERE position = at OFFSET 0) AS found) AS page "
     "WHERE before < 1048576",
     GS_PG_READER},
    {"state_until",
     "SELECT version FROM aggregate_states WHERE type = $1::text AND id = $2::text AND updated <= $3::bigint "
     "ORDER BY version DESC LIMIT 1",
     GS_PG_READER},
    {"extent",
     "SELECT greatest((SELECT max(position) FROM delta_log), (SELECT max(position) FROM log_base), 0), "
     "(SELECT position FROM projection)",
     GS_PG_READER},
    {"row", "SELECT " ROW_COLUMNS " FROM delta_log WHERE position = $1::bigint", GS_PG_READER},
    /* The first one however large it is, then as long as they fit. */
    {"rows",
     "SELECT " ROW_COLUMNS " FROM (SELECT " STORED_COLUMNS ", sum(octet_length(record)) OVER (ORDER BY position) - "
     "octet_length(record) AS before FROM delta_log WHERE position >= $1::bigint AND position < $2::bigint) AS page "
     "WHERE before < $3::bigint ORDER BY position",
     GS_PG_READER},
    {"versions", "SELECT list FROM event_versions WHERE position = $1::bigint", GS_PG_READER},
    {"lists_between",
     "SELECT position, list FROM event_versions WHERE position BETWEEN $1::bigint AND $2::bigint ORDER BY position",
     GS_PG_PROJECTOR | GS_PG_READER},
    {"state", GS_PG_STATE, GS_PG_READER},
    /* The newest state up to each version, or three for the greatest bigint. `state` is NULL if it exceeds $4 bytes. In
     * a store of an earlier release, `body` names the outer NULL. */
    {"states_of_keys",
     "SELECT found.version, position, updated, hash, CASE WHEN fits THEN state END, CASE WHEN fits THEN "
     "bytea(found.body) END AS body, place FROM (SELECT NULL::bytea AS body) AS absent, unnest($1::text[], $2::text[], "
     "$3::bigint[]) WITH ORDINALITY AS n(type, id, version, place), LATERAL (SELECT * FROM (SELECT version, position, "
     "updated, hash, state, body, octet_length(state) + coalesce(octet_length(body), 0) <= $4::bigint AS "
     "fits " UP_TO_VERSION
     " LIMIT 3) AS newest LIMIT CASE n.version WHEN 9223372036854775807 THEN 3 ELSE 1 END) AS found "
     "ORDER BY place, found.version DESC",
     GS_PG_READER},
    {"aggregate", "SELECT version " NAMED_AGGREGATE, GS_PG_READER},
    {"entries_up", ENTRIES("(SELECT number " NAMED_AGGREGATE ")", "ASC"), GS_PG_READER},
    {"entries_down", ENTRIES("(SELECT number " NAMED_AGGREGATE ")", "DESC"), GS_PG_READER},
    {"entries_of_keys",
     "SELECT e.*, a.version, place FROM unnest($1::text[], $2::text[]) WITH ORDINALITY AS n(type, id, place) "
     "CROSS JOIN LATERAL (SELECT number, version FROM aggregates WHERE type = n.type AND id = n.id LIMIT 1) AS a "
     "LEFT JOIN LATERAL (" ENTRIES("a.number", "ASC") ") AS e ON true ORDER BY place, e.version",
     GS_PG_READER},
    {NULL, NULL, 0},
};

int gs_pg_row_load(const PGresult *result, int index, struct gs_log_row *ret_row) {
    struct gs_log_row row = {
        .position = gs_pg_number(result, index, 0),
        .first_seq = gs_pg_number(result, index, 2),
        .last_seq = gs_pg_number(result, index, 3),
        .record = gs_slice_make(PQgetvalue(result, index, 5), (size_t)PQgetlength(result, index, 5)),
    };
    uint8_t computed[GS_LOG_CHECKSUM_SIZE];
    if (PQgetlength(result, index, 1) != GS_ORIGIN_SIZE || PQgetlength(result, index, 4) != GS_LOG_CHECKSUM_SIZE) {
        return GS_ECORRUPT;
    }
    memcpy(row.origin.bytes, PQgetvalue(result, index, 1), GS_ORIGIN_SIZE);
    gs_log_row_checksum(&row, computed);
    if (memcmp(PQgetvalue(result, index, 4), computed, sizeof computed) != 0) {
        return GS_ECORRUPT;
    }
    *ret_row = row;
    return 0;
}

int gs_pg_log_state(struct gs_postgres *postgres, uint64_t *ret_last_position, struct gs_vector *ret_heads) {
    PGresult *result = NULL;
    int error = gs_pg_link_run(&postgres->link, "last_position", NULL, &result);
    if (error != 0) {
        return error;
    }
    *ret_last_position = gs_pg_number(result, 0, 0);
    PQclear(result);
    error = gs_pg_read_base(&postgres->link, &postgres->base.log_base);
    if (error == GS_ECORRUPT) {
        (void)snprintf(postgres->link.trouble, sizeof postgres->link.trouble, "%s", GS_BASE_DAMAGED);
    }
    if (error != 0) {
        return error;
    }
    if (*ret_last_position < postgres->base.log_base.position) {
        *ret_last_position = postgres->base.log_base.position;
    }
    error = gs_pg_link_run(&postgres->link, "heads", NULL, &result);
    if (error != 0) {
        return error;
    }
    for (int i = 0; i < PQntuples(result) && error == 0; i++) {
        struct gs_log_row row;
        struct gs_head head;
        error = gs_pg_row_load(result, i, &row);
        if (error == 0) {
            error = gs_log_row_head(&row, &head);
        }
        bool leave_out = error == GS_ECORRUPT && (postgres->next_position == 0 || postgres->base.damaged);
        if (leave_out) { /* the database is sound, a row of it is not: it can be put right */
            postgres->base.damaged = true;
            error = 0;
        } else if (error == 0) {
            error = gs_vector_set(ret_heads, &head);
        }
    }
    PQclear(result);
    return error == 0 ? gs_base_complete(&postgres->base.log_base, ret_heads) : error;
}

int gs_pg_log_seqs(struct gs_postgres *postgres, struct gs_vector *ret_heads) {
    PGresult *result = NULL;
    int error = gs_pg_link_run(&postgres->link, "seqs", NULL, &result);
    for (int i = 0; error == 0 && i < PQntuples(result); i++) {
        struct gs_head head = {.seq = gs_pg_number(result, i, 1)};
        if (PQgetlength(result, i, 0) != GS_ORIGIN_SIZE) {
            error = GS_ECORRUPT;
            break;
        }
        memcpy(head.origin.bytes, PQgetvalue(result, i, 0), GS_ORIGIN_SIZE);
        error = gs_vector_set(ret_heads, &head);
    }
    PQclear(result);
    return error;
}
