/* The witness in the database: evidence that lets a process on any machine continue its predecessor's origin, even if
 * other regions are unreachable. With standbys it is the only evidence. Without them it adds to what the machine has
 * recorded (node/core/identity/evidence.h).
 *
 * A process may continue an origin only if its log has every batch of that origin that exists anywhere. Otherwise it
 * would sign a second batch with the same sequence number. A valid witness establishes this as follows:
 *
 * 1. A batch leaves a process only after the database has committed it.
 * 2. A running PostgreSQL server never loses a commit. A log can become shorter only through a restore, a copy, a
 *    failover or a truncation by this program. The witness names the running server, the database, the log table and
 *    its own transaction, so the first three make it void. A truncation revokes it in the same transaction.
 * 3. A process writes the witness only for an origin that it began or was entitled to continue, and only on a
 *    connection on which it has compared the log with all commits that were acknowledged to it. After a failover of the
 *    database, the running process therefore renews the witness for the new primary, unless commits are missing there.
 * 4. A successor reads the witness and the log after it has raised the epoch, so no predecessor can commit later.
 *
 * By induction over the active processes, the log under a valid witness is complete. The argument assumes that the
 * region does not return to a database that it has left, unless the server has restarted, that nobody deletes rows of
 * the log by hand, and that the server's virtual machine never returns to a snapshot with its memory, which keeps the
 * start time. If one of these happens, the machine's own records or the other regions detect it. */
#ifndef GS_NODE_MODEL_STORE_WITNESS_H
#define GS_NODE_MODEL_STORE_WITNESS_H

#include "gossip/identity.h"

enum gs_store_witness_state {
    /* The database has no witness, or the role may not identify the server. */
    GS_STORE_WITNESS_NONE,
    GS_STORE_WITNESS_VALID, /* the log has every batch of `origin` */
    GS_STORE_WITNESS_VOID,  /* the log may be incomplete */
    /* The log may be incomplete, but only because the database server's start time has changed. A restart is
     * indistinguishable from a promoted replica or a copy of the files. With standbys, the node therefore stops writing
     * under `origin`, and an operator may confirm that the log is complete (node/core/closing/confirm.h). */
    GS_STORE_WITNESS_RESTARTED
};

struct gs_store_witness {
    enum gs_store_witness_state state;
    gs_origin origin;
    /* 0 if a process with standbys wrote the witness. Otherwise the id of the writer's data directory. */
    uint64_t directory;
    bool is_revoked; /* this program has shortened the log or found it shortened, and `origin` is not set */
};

#endif
