/* The lease of a region that runs several processes, as its database stores it. node/runtime/lease/README.md describes
 * the protocol.
 *
 * Opening a lease store fences the calling process: from then on, every other connection of the process to the database
 * is rejected with GS_ESTORE, except between a successful `evict` and the loss of the lease. A process opens at most
 * one lease store, before it opens anything else in the database. One thread at a time calls the methods.
 *
 * Methods connect if necessary, and wait for a bounded time. They return 0 or GS_ESTORE, after which the outcome of a
 * change is unknown and `trouble` has the cause. GS_EINVAL means that the URL, the role or the server is unusable. */
#ifndef GS_NODE_STORE_LEASE_H
#define GS_NODE_STORE_LEASE_H

#include "node/store/split.h"

#include <globalstate/error.h>

#include <stdbool.h>
#include <stdint.h>

enum { GS_LEASE_HOLDER_MAX = 128 };

/* Process ids are random numbers from 1 to this value. 0 means no process. */
#define GS_LEASE_ID_MAX UINT64_C(999999999999999999)

struct gs_lease_row {
    uint64_t epoch;    /* A counter that grows each time a process acquires the lease. */
    uint64_t changes;  /* incremented by every change of the lease, including each renewal */
    uint64_t holder;   /* The id of the process that holds the lease, or 0 if the lease is vacant. */
    uint32_t lease_ms; /* The lease's duration, from the holder's setting GS_LEASE. */
    char holder_name[GS_LEASE_HOLDER_MAX];
    /* The number of other processes that could take over: they poll the lease, support the database schema, and have
     * declared themselves candidates. */
    uint32_t standbys;
    uint64_t successor; /* the standby that the holder has chosen for a hand-over; 0 if it is no longer a standby */
    uint64_t candidate; /* the standby that is best suited as the successor */
    uint64_t backup_ms; /* the time of the region's last backup (last_backup.h); 0: none */
    bool has_outsider;  /* a command, or a process without GS_STANDBY, has the store open */
    bool is_too_new;    /* The database schema is newer than this program supports. */
    bool has_shard;     /* `shard` is valid: a node has used the store, and has recorded its shard there. */
    struct gs_shard shard;
    struct gs_split_state split; /* valid if `has_shard` */
    /* The configuration that a standby must match (cluster, region, timeline and public keys), as a lease holder last
     * recorded it, or "". It is borrowed until the next `read`. */
    const char *profile;
};

struct gs_lease_store;

struct gs_lease_store_methods {
    int (*read)(struct gs_lease_store *store, struct gs_lease_row *ret_row);

    /* Compare-and-set: makes this process the holder if the lease has not changed since `seen` was read. The next
     * `read` has the result. */
    int (*claim)(struct gs_lease_store *store, const struct gs_lease_row *seen);

    /* Tests on a new connection whether this process could take over the region, and changes nothing. Besides the
     * errors of all lease methods, returns GS_EBUSY if another session may block a pending schema migration. */
    int (*rehearse)(struct gs_lease_store *store);
    /* Sets whether this process counts as a standby and can be chosen as the successor. At first it does not. */
    int (*set_candidate)(struct gs_lease_store *store, bool is_candidate);

    /* Extends the lease. Like `evict`, `offer`, `record_profile` and `release`, it has no effect and returns GS_EBUSY
     * unless this process holds the lease. */
    int (*renew)(struct gs_lease_store *store);
    /* Terminates the sessions of all earlier holders, and allows this process to open connections. */
    int (*evict)(struct gs_lease_store *store);
    int (*offer)(struct gs_lease_store *store, uint64_t successor);
    int (*record_profile)(struct gs_lease_store *store, const char *profile);
    int (*release)(struct gs_lease_store *store);

    /* Makes current and future attempts to connect to the database fail, except those of `release`. An established
     * connection stays usable. Any thread may call it. */
    void (*interrupt)(struct gs_lease_store *store);
    void (*close)(struct gs_lease_store *store); /* frees `store` */
};

/* A handle to the lease in the database. Each storage engine embeds it as the first member of its own struct. */
struct gs_lease_store {
    const struct gs_lease_store_methods *methods;
    char trouble[GS_PROBLEM_DETAIL_MAX];
};

#endif
