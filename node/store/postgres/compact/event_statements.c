#include "node/store/postgres/event_statements.h"
#include "node/store/postgres/layout.h"

#include <stddef.h>

const struct gs_pg_statement gs_pg_compact_event_statements[] = {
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
