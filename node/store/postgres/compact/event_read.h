/* Reads the complete rows of events (node/store/event_row.h). */
#ifndef GS_NODE_STORE_POSTGRES_COMPACT_EVENT_READ_H
#define GS_NODE_STORE_POSTGRES_COMPACT_EVENT_READ_H

#include "node/store/event_row.h"
#include "node/store/postgres/link.h"

/* The parts of the statements. An odd label marks an erasure. The lateral joins preserve the order of `e`. */
#define GS_PG_IS_COMPLETE "event_field(head, 7) = '00' AND (shape | actor) & 1 = 0"
#define GS_PG_EVENT_ROWS(rows)                                                                                     \
    "SELECT version, position, event::bigint, clock, seq, origin::bigint, coalesce(vector, array_fill(0::bigint, " \
    "ARRAY[origin - 1]) || seq), a.type, a.id, s.event_type, (SELECT actor FROM event_actors WHERE number = "      \
    "e.actor), event_json(1, s.ops, a.id, numbers, texts), event_json(2, s.data, a.id, numbers, texts), "          \
    "event_json(3, s.metadata, a.id, numbers, texts) FROM (" rows ") AS e LEFT JOIN LATERAL (SELECT * FROM "       \
    "event_shapes WHERE number = shape OFFSET 0) AS s ON true LEFT JOIN LATERAL (SELECT type, id FROM aggregates " \
    "WHERE number = aggregate OFFSET 0) AS a ON true"

/* Fills the empty `ret_rows`. The plain layout has no such rows. GS_ECORRUPT if the server cannot expand a row, which
 * aborts the transaction; or the link's error. */
int gs_pg_event_rows_read(struct gs_pg_link *link, const struct gs_event_row_query *query,
                          struct gs_event_rows *ret_rows);

#endif
