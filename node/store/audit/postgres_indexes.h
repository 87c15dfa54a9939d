/* Builds the indexes that a large plain audit_log lacks after an upgrade (sql/postgresql/0022_audit_indexes.sql).
 *
 * The server builds one index at a time, beside readers and writers, on a connection that exists only meanwhile. An
 * interrupted index is built again. Failures are reported as the job `audit_index`, and retried. */
#ifndef GS_NODE_STORE_AUDIT_POSTGRES_INDEXES_H
#define GS_NODE_STORE_AUDIT_POSTGRES_INDEXES_H

#include "node/store/postgres/link.h"

/* Zero-initialize. Closing `link` interrupts the work. */
struct gs_audit_indexer {
    struct gs_pg_link link;
    uint64_t due_ms;   /* of the next check, on the monotonic clock */
    uint64_t pause_ms; /* after the last failure; 0 if there was none */
};

/* Starts the next command if one is due, or checks whether it has ended. It never waits for that. `connected` is an
 * idle connection to the database at `url`. Returns true if the caller should call again soon. */
bool gs_audit_indexer_tend(struct gs_audit_indexer *indexer, struct gs_pg_link *connected, const char *url);

#endif
