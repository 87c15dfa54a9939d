/* Reads and writes the witness (node/model/store_witness.h), always on the connection that appends. */
#ifndef GS_NODE_STORE_POSTGRES_WITNESS_H
#define GS_NODE_STORE_POSTGRES_WITNESS_H

#include "node/store/postgres/link.h"
#include "node/store/store.h"

#include <pthread.h>

struct gs_postgres;

struct gs_pg_witness {
    pthread_mutex_t lock; /* guards `origin` */
    gs_origin origin;
    atomic_bool is_set; /* `origin` is valid */
    atomic_bool is_due; /* the witness has not been written for this origin on this connection */
};

/* SQL that revokes the witness, for the transaction that removes records from the end of the log. */
#define GS_PG_WITNESS_REVOKE "UPDATE witness SET origin = NULL"

/* The store methods `read_witness` and `set_witness`. */
int gs_postgres_read_witness(struct gs_store *store, bool *ret_is_shared, struct gs_store_witness *ret_witness);
void gs_postgres_set_witness(struct gs_store *store, const gs_origin *origin);

/* Reports the result of comparing the log on a new connection with the acknowledged commits. */
void gs_pg_witness_reconciled(struct gs_postgres *postgres, int error);
/* Writes the witness if it is due. The connection must have passed that comparison. 0 or GS_ESTORE. */
int gs_pg_witness_renew(struct gs_postgres *postgres);

#endif
