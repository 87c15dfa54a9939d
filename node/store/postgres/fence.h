/* The fence of a process that runs with GS_STANDBY: the process-wide state that the lease (active_lease.c) sets and
 * that every other connection (link.c) obeys. Any thread may call. Private to the PostgreSQL engine. */
#ifndef GS_NODE_STORE_POSTGRES_FENCE_H
#define GS_NODE_STORE_POSTGRES_FENCE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* The application_name of each session of a fenced process ends with this mark and the id of the process. */
#define GS_PG_FENCE_MARK " #"

struct gs_pg_fence {
    _Atomic uint64_t id;      /* This process's id, or 0 if the process is not fenced. */
    _Atomic bool is_open;     /* the process holds the lease and has evicted its predecessors */
    _Atomic uint32_t address; /* the index, among the addresses of the URL, at which the lease found the primary */
    /* Incremented when the lease is lost or another server has become the primary. Older connections are obsolete. */
    _Atomic uint64_t generation;
};

extern struct gs_pg_fence gs_pg_fence;

#endif
