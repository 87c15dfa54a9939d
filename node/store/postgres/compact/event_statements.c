#include "node/store/postgres/event_statements.h"
#include "node/store/postgres/compact/event_read.h"
#include "node/store/postgres/layout.h"

#include <stddef.h>

/* A record that is still a row of delta_log is cheap to read, and its signature is then verified. */
#define IS_IN_SEGMENT "position + 0 <= (SELECT max(last_position) FROM log_segments)"

const struct gs_pg_statement gs_pg_compact_event_statements[] = {
    {"aggregate_rows",
     GS_PG_EVENT_ROWS(
         "SELECT * FROM event_heads WHERE aggregate = (SELECT number FROM aggregates WHERE type = $1::text "
         "AND id = $2::text) AND version BETWEEN $3::bigint AND $4::bigint AND " IS_IN_SEGMENT
         " AND " GS_PG_IS_COMPLETE) " ORDER BY version",
     GS_PG_READER},
    /* The index has no positions, so this reads the actor's newest 1,024 rows, which may end within a label. A record
     * is left to the log if it has many of them, or if retention may have removed some. The limit in a subquery keeps
     * the planner from sorting a label's rows. */
    {"actor_rows",
     "WITH recent AS MATERIALIZED (SELECT found.* FROM (SELECT number, month FROM event_actors WHERE actor = $2::text "
     "ORDER BY number DESC) AS who, LATERAL (SELECT at, head, actor, position FROM event_heads WHERE actor BETWEEN "
     "number AND number AND at >= month AND at < month + interval '1 month' ORDER BY actor LIMIT (SELECT 1024)) AS "
     "found LIMIT 1024), "
     "wanted AS (SELECT at, head, count(*) OVER (PARTITION BY position) AS count FROM recent WHERE position = ANY "
     "($1::bigint[]) AND actor > (SELECT CASE count(*) WHEN 1024 THEN min(actor) ELSE 0 END FROM recent) AND "
     "position > (SELECT coalesce(max(position), 0) FROM log_base) AND " IS_IN_SEGMENT ") " GS_PG_EVENT_ROWS(
         "SELECT * FROM (SELECT h.*, bool_and(is_complete) OVER (PARTITION BY position) AS fits FROM wanted, LATERAL "
         "(SELECT *, " GS_PG_IS_COMPLETE " AS is_complete FROM event_heads WHERE at = wanted.at AND aggregate = "
         "event_field(wanted.head, 3)::bigint AND version = event_field(wanted.head, 4)::bigint OFFSET 0) AS h "
         "WHERE count <= 4) AS few WHERE fits") " ORDER BY position, event",
     GS_PG_READER},
    {"rewrite",
     "WITH log AS (UPDATE delta_log SET checksum = now.checksum, record = now.record FROM unnest($1::bigint[], "
     "$2::bytea[], $3::bytea[]) AS now(position, checksum, record) WHERE delta_log.position = now.position AND "
     "$6::bigint = (SELECT epoch FROM lease)) SELECT erase_events($4::text[], $5::bigint[])",
     GS_PG_WRITER},
    {"cut", GS_PG_CUT("event_heads"), GS_PG_WRITER},
    {"rewind_index", GS_PG_REWIND_INDEX("event_heads"), GS_PG_WRITER},
    {"open_labels", "SELECT coalesce(open_labels, 0) FROM projection", GS_PG_PROJECTOR},
    {"renew_labels",
     "UPDATE projection SET open_labels = (greatest((SELECT max(number) FROM event_actors), "
     "(SELECT max(number) FROM event_shapes), 0) | 1) + 1 RETURNING open_labels",
     GS_PG_PROJECTOR},
    {"add_month", "SELECT add_event_month(to_timestamp($1::bigint))", GS_PG_PROJECTOR},
    {"release_dropped_labels", "SELECT release_dropped_labels(4096)::bigint", GS_PG_PROJECTOR},
    {NULL, NULL, 0},
};
