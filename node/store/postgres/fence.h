/* The fence prevents a process that runs with GS_STANDBY from using the database unless it holds the lease. The lease
 * code (active_lease.c) sets this process-wide state, and every other connection (link.c) checks it. Any thread may
 * access it. It is private to the PostgreSQL engine. */
#ifndef GS_NODE_STORE_POSTGRES_FENCE_H
#define GS_NODE_STORE_POSTGRES_FENCE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* The application_name of each session of a fenced process ends with this mark and the id of the process. */
#define GS_PG_FENCE_MARK " #"
/* The name of a session that polls the lease begins with this text. */
#define GS_PG_LEASE_SESSION "globalstate lease v"

struct gs_pg_fence {
    _Atomic uint64_t id; /* This process's id in the lease, or 0 if it runs without a lease. */
    /* The process holds the lease, and has terminated the database sessions of earlier holders. */
    _Atomic bool is_open;
    _Atomic uint32_t address; /* the index, among the addresses of the URL, at which the lease found the primary */
    /* Incremented when the lease is lost or another server has become the primary. Older connections are obsolete. */
    _Atomic uint64_t generation;
};

extern struct gs_pg_fence gs_pg_fence;

#endif
