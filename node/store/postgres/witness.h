/* Reads and writes the witness: a database row that proves that the log has every batch of an origin, so that another
 * machine may continue that origin (node/model/store_witness.h). It always uses the connection that appends to the log.
 */
#ifndef GS_NODE_STORE_POSTGRES_WITNESS_H
#define GS_NODE_STORE_POSTGRES_WITNESS_H

#include "node/store/postgres/link.h"
#include "node/store/store.h"

#include <pthread.h>

struct gs_postgres;

struct gs_pg_witness {
    pthread_mutex_t lock; /* guards `origin` and `directory` */
    gs_origin origin;
    uint64_t directory;
    atomic_bool is_set; /* `origin` is valid */
    atomic_bool is_due; /* The witness row for `origin` still has to be written on the current connection. */
};

/* SQL that revokes the witness, the row that proves the log complete. Run it in any transaction that removes records
 * from the end of the log. */
#define GS_PG_WITNESS_REVOKE "UPDATE witness SET origin = NULL"

/* These functions read and set the witness, the row that proves the log complete, for gs_store_methods. */
int gs_postgres_read_witness(struct gs_store *store, bool *ret_is_shared, struct gs_store_witness *ret_witness);
void gs_postgres_set_witness(struct gs_store *store, const gs_origin *origin, uint64_t directory);

/* Reads the witness over any connection. It leaves `witness` unchanged after an error. */
void gs_pg_witness_look(struct gs_pg_link *link, struct gs_store_witness *witness);

/* Call this after checking on a new connection that the log has all acknowledged commits; `error` is the result. It
 * schedules a rewrite of the witness (the row that proves the log complete), and revokes the witness if commits are
 * missing. */
void gs_pg_witness_reconciled(struct gs_postgres *postgres, int error);
/* Writes the witness (the row that proves the log complete) if the origin or the connection has changed. The caller
 * must have checked on this connection that the log has all acknowledged commits. Returns 0 or GS_ESTORE. */
int gs_pg_witness_renew(struct gs_postgres *postgres);

#endif
