#include "node/store/postgres/layout.h"

#include <stddef.h>

enum { ALL_ROLES = GS_PG_WRITER | GS_PG_PROJECTOR | GS_PG_READER };

/* Calling bytea() costs more than reading a small row, and only a compressed value needs it. */
#define ROW_COLUMNS                                                                                                   \
    "position, origin, first_seq, last_seq, checksum, CASE WHEN pg_column_size(record) >= octet_length(record) THEN " \
    "record ELSE bytea(record) END"
#define SEGMENT_AT                                                                                            \
    "(SELECT * FROM log_segments WHERE last_position >= $1::bigint ORDER BY last_position LIMIT 1) AS found " \
    "WHERE first_position <= $1::bigint"
#define LOG_ROW                                                                                                \
    "SELECT " ROW_COLUMNS " FROM delta_log WHERE position = $1::bigint UNION ALL SELECT last_position, NULL, " \
    "first_position, 0, NULL, records FROM " SEGMENT_AT                                                        \
    " AND NOT EXISTS (SELECT FROM delta_log WHERE position = $1::bigint)"

const struct gs_pg_statement gs_pg_compact_log_statements[] = {
    {"log_page", "SELECT " ROW_COLUMNS " FROM log_page($1, $2, $3, $4)", ALL_ROLES},
    /* The same for one position. */
    {"log_row", LOG_ROW, GS_PG_WRITER | GS_PG_READER},
    {"row_to_rewrite", "SELECT *, (SELECT position FROM projection) FROM (" LOG_ROW ") AS stored", GS_PG_WRITER},
    /* The same for several, as far as they fit. Rows come first, and have their version lists. */
    {"rows_at",
     "SELECT " ROW_COLUMNS ", (SELECT list FROM event_versions WHERE position = page.position AND origin IS NOT NULL) "
     "FROM (SELECT *, sum(octet_length(record)) OVER (ORDER BY origin IS NULL, n) - octet_length(record) AS before "
     "FROM (SELECT DISTINCT ON (position, origin IS NULL) found.*, n FROM unnest($1::bigint[]) WITH ORDINALITY AS "
     "wanted(at, n), LATERAL (SELECT position, origin, first_seq, last_seq, checksum, record FROM delta_log WHERE "
     "position = at UNION ALL SELECT last_position, NULL, first_position, 0, NULL, records FROM (SELECT * FROM "
     "log_segments WHERE last_position >= at ORDER BY last_position LIMIT 1) AS next WHERE first_position <= at "
     "OFFSET 0) AS found ORDER BY position, origin IS NULL, n) AS each) AS page WHERE before < 1048576 "
     "ORDER BY origin IS NULL, n",
     GS_PG_READER},
    /* A rebuild writes rows again, so a segment's lists count only where the projection has passed without one. The
     * third column is 1 if all of them count. Damaged origins hide the lists, because a rebuild repairs both. */
    {"versions",
     "SELECT list, 0::bigint, 0::bigint FROM event_versions WHERE position = $1::bigint UNION ALL SELECT lists, "
     "last_position, (last_position <= (SELECT position FROM projection) AND (SELECT position FROM event_versions "
     "WHERE position BETWEEN first_position AND last_position ORDER BY position LIMIT 1) IS NULL)::int::bigint "
     "FROM " SEGMENT_AT " AND $1::bigint <= (SELECT position FROM projection) AND "
     "origins_hash = hash_origins(last_position) AND NOT EXISTS (SELECT FROM event_versions WHERE position = "
     "$1::bigint)",
     GS_PG_READER},
    /* No record before this position is lacking, and the page that begins there has one that is. The scan of the rows
     * ends with the next segment, because an open snapshot keeps all deleted rows in the index. */
    {"first_lacking",
     "SELECT coalesce(min(least(sealed.first_position, (SELECT position FROM delta_log WHERE origin = had.origin AND "
     "last_seq > had.seq AND last_seq <= coalesce(sealed.last_seq, 9223372036854775807) ORDER BY last_seq LIMIT 1))), "
     "0) FROM unnest($1::bytea[], $2::bigint[]) AS had(origin, seq) LEFT JOIN LATERAL (SELECT first_position, last_seq "
     "FROM log_segment_origins WHERE origin = had.origin AND last_seq > had.seq ORDER BY last_seq LIMIT 1) AS sealed "
     "ON true",
     GS_PG_WRITER | GS_PG_READER},
    {"outlines", "SELECT origin, outline FROM log_segment_origins WHERE segment = $1::bigint", ALL_ROLES},
    {"project",
     "UPDATE projection SET position = $2::bigint, written_at = now() WHERE position = $1::bigint AND ($3::bytea = '' "
     "OR coalesce((SELECT checksum = $3::bytea FROM delta_log WHERE position = $2::bigint), (SELECT first_position <= "
     "$2::bigint FROM log_segments WHERE last_position >= $2::bigint ORDER BY last_position LIMIT 1)))",
     GS_PG_PROJECTOR},

    {"lock_segments", "SELECT lock_segments($1::bigint)", GS_PG_WRITER},
    {"segment_after", "SELECT * FROM segment_after($1)", GS_PG_WRITER | GS_PG_PROJECTOR},
    {"put_segment", "SELECT put_segment($1, $2, $3, $4, $5, $6, $7, $8, $9)", GS_PG_WRITER | GS_PG_PROJECTOR},
    {"drop_segment",
     "WITH origins AS (DELETE FROM log_segment_origins WHERE segment = $1::bigint) "
     "DELETE FROM log_segments WHERE last_position = $1::bigint",
     GS_PG_WRITER},
    {"drop_segments_after",
     "WITH origins AS (DELETE FROM log_segment_origins WHERE segment > $1::bigint) "
     "DELETE FROM log_segments WHERE last_position > $1::bigint",
     GS_PG_WRITER},
    {"mark_lost", "INSERT INTO log_segments VALUES ($1::bigint, $2::bigint, '', '')", GS_PG_WRITER},
    {"restore_lists",
     "INSERT INTO event_versions (position, list) SELECT * FROM unnest($1::bigint[], $2::bytea[]) AS n(position, list) "
     "WHERE position <= (SELECT position FROM projection) ON CONFLICT DO NOTHING",
     GS_PG_WRITER},
    /* The segments with the newest record of an origin that has no such row. The scan jumps from origin to origin. */
    {"hidden_heads",
     "WITH RECURSIVE tail AS ((SELECT origin, last_seq, segment FROM log_segment_origins ORDER BY origin DESC, "
     "last_seq "
     "DESC LIMIT 1) UNION ALL SELECT next.* FROM tail CROSS JOIN LATERAL (SELECT origin, last_seq, segment FROM "
     "log_segment_origins WHERE origin < tail.origin ORDER BY origin DESC, last_seq DESC LIMIT 1) AS next) "
     "SELECT DISTINCT segment FROM tail WHERE last_seq > coalesce((SELECT max(last_seq) FROM delta_log WHERE "
     "origin = tail.origin), 0)",
     GS_PG_WRITER},

    {"next_segment", "SELECT first, last, is_stored::int::bigint FROM next_segment($1::bigint, $2::bigint = 1)",
     GS_PG_PROJECTOR},
    {"rows_between",
     "SELECT " ROW_COLUMNS " FROM delta_log WHERE position BETWEEN $1::bigint AND $2::bigint ORDER BY position",
     GS_PG_PROJECTOR},
    /* If this transaction is lost, the rows are still there. It must not wait long with the lock that the writer needs.
     */
    {"begin_segment",
     "SELECT set_config('lock_timeout', '500', true), set_config('synchronous_commit', 'off', true), "
     "lock_segments($1::bigint), set_config('lock_timeout', '50', true)",
     GS_PG_PROJECTOR},
    {"check_unchanged", "SELECT check_unchanged($1, $2, $3)", GS_PG_PROJECTOR},
    /* Deletes the rows from $1 to $2, except for the damaged ones in $3, and the newest of the log and of each origin.
     * An origin's row that has stayed for that reason is deleted with the origin's next segment. */
    {"drop_sealed",
     "WITH own AS MATERIALIZED (SELECT origin, last_seq FROM log_segment_origins WHERE segment = $2::bigint), "
     "lists AS (DELETE FROM event_versions WHERE position BETWEEN $1::bigint AND $2::bigint), "
     "earlier AS (DELETE FROM delta_log WHERE position = ANY (ARRAY (SELECT (SELECT position FROM delta_log WHERE "
     "origin = own.origin AND last_seq = o.last_seq AND position + 0 BETWEEN o.first_position AND o.segment) FROM own "
     "CROSS JOIN LATERAL (SELECT * FROM log_segment_origins WHERE origin = own.origin AND last_seq < own.last_seq "
     "ORDER BY last_seq DESC LIMIT 1) AS o))) "
     "DELETE FROM delta_log WHERE position BETWEEN $1::bigint AND $2::bigint AND position <> ALL ($3::bigint[] || "
     "(SELECT max(position) FROM delta_log) || ARRAY (SELECT (SELECT position FROM delta_log WHERE origin = own.origin "
     "ORDER BY last_seq DESC LIMIT 1) FROM own))",
     GS_PG_PROJECTOR},
    {"repair_origins", "SELECT repair_origins($1, $2, $3, $4, $5, $6)", GS_PG_PROJECTOR},
    /* Does nothing if the lists are no longer $4. */
    {"replace_lists",
     "WITH segment AS (UPDATE log_segments SET lists = $3::bytea WHERE last_position = $2::bigint AND lists = "
     "$4::bytea RETURNING 1) DELETE FROM event_versions WHERE position BETWEEN $1::bigint AND $2::bigint AND "
     "EXISTS (SELECT FROM segment)",
     GS_PG_PROJECTOR},
    {NULL, NULL, 0},
};
