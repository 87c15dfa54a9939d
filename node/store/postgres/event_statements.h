/* The statements that delete events. The layouts differ only in `events`, the name of a relation that allows that. */
#ifndef GS_NODE_STORE_POSTGRES_EVENT_STATEMENTS_H
#define GS_NODE_STORE_POSTGRES_EVENT_STATEMENTS_H

#define GS_PG_CUT(events)                                                                                            \
    "WITH gone AS MATERIALIZED (SELECT a.number, a.type, a.id, needs_state, "                                        \
    "coalesce((SELECT e.version - 1 FROM " events " e WHERE "                                                        \
    "e.aggregate = a.number AND e.position > $3::bigint ORDER BY e.version LIMIT 1), a.version) AS version FROM "    \
    "unnest($1::text[], $2::text[], $4::bigint[]) AS named(type, id, needs_state) "                                  \
    "JOIN aggregates a ON a.type = named.type AND a.id = named.id), "                                                \
    "first AS MATERIALIZED (SELECT gone.*, (SELECT min(s.version) FROM aggregate_states s WHERE s.type = gone.type " \
    "AND "                                                                                                           \
    "s.id = gone.id AND s.version >= gone.version) AS oldest FROM gone), "                                           \
    "events AS (DELETE FROM " events " e USING first f WHERE e.aggregate = f.number AND e.version <= f.version), "   \
    "states AS (DELETE FROM aggregate_states s USING first f WHERE s.type = f.type AND s.id = f.id AND "             \
    "s.version < f.oldest) "                                                                                         \
    "SELECT count(*), count(*) FILTER (WHERE oldest IS NULL AND needs_state = 1) FROM first"

#define GS_PG_REWIND_INDEX(events)                                                                                  \
    "WITH rewound AS MATERIALIZED (SELECT a.number, n.version, n.vector FROM unnest($1::text[], $2::text[], "       \
    "$3::bigint[], $4::bytea[]) AS n(type, id, version, vector) JOIN aggregates a ON a.type = n.type AND a.id = "   \
    "n.id), "                                                                                                       \
    "events AS (DELETE FROM " events " e USING rewound r WHERE e.aggregate = r.number AND e.version > r.version), " \
    "unborn AS (DELETE FROM aggregates a USING rewound r WHERE a.number = r.number AND r.version = 0) "             \
    "UPDATE aggregates a SET version = r.version, vector = r.vector FROM rewound r WHERE a.number = r.number AND "  \
    "r.version > 0"

#endif
