/* The decisions of a process about its region's lease, as a state machine. README.md describes the protocol.
 *
 * The caller reads the lease, passes it to gs_lease_decide, carries out the returned action, reports a success with
 * gs_lease_succeeded, and begins again. An action whose outcome is unknown needs no report: the next read shows it.
 *
 * Pure: time is an input, in milliseconds of this process's monotonic clock. No other clock is involved. */
#ifndef GS_NODE_RUNTIME_LEASE_POLICY_H
#define GS_NODE_RUNTIME_LEASE_POLICY_H

#include "node/store/lease.h"

enum {
    GS_LEASE_RENEWALS = 5, /* the number of renewals in each lease period */
    /* After an outage of the database, a standby waits this much longer, so that the holder can reconnect first. */
    GS_LEASE_RECONNECT_MS = 2000,
    /* After an outage of the database, a standby waits this much longer if a process without GS_STANDBY had the store
     * open. Such a process is much slower than a lease holder to detect a frozen database server. */
    GS_LEASE_OUTSIDER_RECONNECT_MS = 45000
};

enum gs_lease_phase { GS_LEASE_WAITING, GS_LEASE_HOLDING, GS_LEASE_REPLACED /* permanent */ };

enum gs_lease_action { GS_LEASE_REST, GS_LEASE_CLAIM, GS_LEASE_RENEW, GS_LEASE_EVICT, GS_LEASE_OFFER };

enum gs_lease_fitness {
    GS_LEASE_FIT,
    GS_LEASE_LAST_RESORT, /* a takeover may fail, so the process attempts it only if no other process does */
    GS_LEASE_UNFIT        /* a takeover would fail or do harm */
};

/* The condition of the local process, as an input to gs_lease_decide. */
struct gs_lease_process {
    bool is_responsive; /* the process's event loop is running, or is busy with a recovery */
    bool is_active;     /* the process has opened the store */
    bool is_leaving;    /* the process is handing the lease over to a standby */
    enum gs_lease_fitness fitness;
};

/* The state of one process in the lease protocol. To initialize it, set `id` and `lease_ms`, and zero the rest. */
struct gs_lease_policy {
    uint64_t id;
    uint32_t lease_ms;
    enum gs_lease_phase phase;
    bool is_invited;      /* a hand-over to this process has begun */
    bool has_predecessor; /* another process had the lease or the store while this one was waiting */
    bool saw_activity; /* another process was seen running, so this one is a standby and not a restart after a crash */

    /* These members apply in GS_LEASE_WAITING. */
    bool is_watching; /* no read of the lease has failed since `unchanged_since_ms` */
    uint64_t changes, unchanged_since_ms;
    uint32_t extra_ms;    /* after a database outage, how long to wait beyond the lease period before a claim */
    bool awaits_outsider; /* the last user of the store was a process that does not release the lease */
    bool saw_outsider;    /* the last read found a process without GS_STANDBY */

    /* These members apply in GS_LEASE_HOLDING. */
    uint64_t renew_at_ms, valid_until_ms;
    bool has_evicted;
};

/* Returns the process's next action, given the stored lease in `row`. `now_ms` must be taken after `row` was read.
 * GS_LEASE_OFFER means that the caller must offer the lease to row->candidate. */
enum gs_lease_action gs_lease_decide(struct gs_lease_policy *policy, const struct gs_lease_row *row,
                                     const struct gs_lease_process *process, uint64_t now_ms);
/* Records that `action` has succeeded. `sent_ms` must be taken before the action was sent to the database. */
void gs_lease_succeeded(struct gs_lease_policy *policy, enum gs_lease_action action, uint64_t sent_ms);
/* Records that an attempt to read or change the lease has failed. A standby then restarts its wait for the lease to
 * expire. */
void gs_lease_disconnected(struct gs_lease_policy *policy);

/* Returns the time until which this process may act as the lease holder, or 0 if it may not. No standby claims the
 * lease before that time. */
uint64_t gs_lease_valid_until_ms(const struct gs_lease_policy *policy);

#endif
