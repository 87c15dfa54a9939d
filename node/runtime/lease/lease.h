/* The lease of a process that runs with GS_STANDBY, and the role that follows from it. README.md describes the
 * protocol.
 *
 * A thread with its own connection polls the lease and carries out the decisions of policy.h. It also ends the process,
 * with status 1, if the process was replaced and has not exited one lease period and one second later.
 *
 * Any thread may call the functions between gs_lease_start and gs_lease_close. None of them waits for the database. */
#ifndef GS_NODE_RUNTIME_LEASE_LEASE_H
#define GS_NODE_RUNTIME_LEASE_LEASE_H

#include "node/runtime/gateway/signal.h"
#include "node/runtime/lease/fitness.h"

struct gs_lease;

enum gs_role {
    GS_ROLE_STANDBY,
    GS_ROLE_SUCCESSOR, /* a standby to which a hand-over is in progress */
    GS_ROLE_ACTIVE     /* final, even if the lease is lost */
};

enum gs_lease_offer { GS_OFFER_PENDING, GS_OFFER_MADE, GS_OFFER_NO_STANDBY };

struct gs_lease_status {
    enum gs_role role;
    bool is_connected;  /* the last read succeeded, and is recent */
    bool is_valid;      /* this process may act as the holder now */
    bool is_eligible;   /* it is fit to take over, and has not been replaced */
    bool is_recovering; /* the event loop is blocked by a recovery */
    bool is_draining;   /* it is handing over, and new requests should go to its successor */
    bool has_stood_by;  /* this process was a standby while another process was active */
    enum gs_lease_offer offer;
    uint64_t epoch;
    uint64_t takeovers; /* the number of takeovers by this process: 0 or 1 */
    uint64_t backup_ms; /* as in gs_lease_row */
    uint32_t standbys;
    char holder[GS_LEASE_HOLDER_MAX];    /* empty: the lease is vacant or was never read */
    char failure[GS_PROBLEM_DETAIL_MAX]; /* why the process must exit; empty: it need not */
};

/* Fences the process (node/store/lease.h), so it must precede all other use of the database. It does not connect. If
 * the store belongs to another shard than `shard`, the process never claims the lease, and status.failure is set.
 * Returns GS_EINVAL if the engine has no lease, GS_ENOMEM. */
int gs_lease_new(const char *database_url, uint32_t lease_ms, struct gs_shard shard, struct gs_lease **ret_lease,
                 struct gs_problem *problem);
/* Copies the profile of this process. Call it before gs_lease_start, and after each change. Returns 0 or GS_ENOMEM. */
int gs_lease_set_profile(struct gs_lease *lease, const struct gs_profile *profile, struct gs_problem *problem);
/* Starts the thread. From then on, the process counts as a standby. Returns 0 or GS_ENOMEM. */
int gs_lease_start(struct gs_lease *lease, struct gs_problem *problem);
/* Releases the lease if the process holds it and the database responds, ends the thread and frees `lease`. NULL is
 * allowed. */
void gs_lease_close(struct gs_lease *lease);

/* The thread calls `changed`, with a lock held, when the status may have changed. NULL removes the callback. */
void gs_lease_watch(struct gs_lease *lease, void (*changed)(void *context), void *context);
void gs_lease_get_status(struct gs_lease *lease, struct gs_lease_status *ret_status);
/* Returns whether this process is an unfit standby. If so, `ret_trouble` is its health condition. */
bool gs_lease_get_trouble(struct gs_lease *lease, struct gs_trouble *ret_trouble);
/* Members of the status that are read without a lock. */
enum gs_role gs_lease_role(const struct gs_lease *lease);
bool gs_lease_is_valid(const struct gs_lease *lease);
/* Raised when the role changes. The result is borrowed. */
struct gs_signal *gs_lease_role_signal(struct gs_lease *lease);

/* The event loop calls this several times a second. Without it, the lease is neither claimed nor renewed. */
void gs_lease_beat(struct gs_lease *lease);
/* The event loop will not beat for up to `ms`, or until a recovery ends. The next beat ends the exemption. */
#define GS_LEASE_RECOVERY UINT64_MAX
void gs_lease_exempt(struct gs_lease *lease, uint64_t ms);

/* The holder cannot open the store because of `cause`, which is copied. Until it is active, it reports itself as an
 * unfit standby, and holds no requests. */
void gs_lease_report_blocked(struct gs_lease *lease, const char *cause);
/* The process has read the log with its profile, so standbys are compared with that profile from now on. */
void gs_lease_confirm_profile(struct gs_lease *lease);
/* The process has recovered from the store and serves requests. */
void gs_lease_activate(struct gs_lease *lease);
/* Begins a hand-over: a standby becomes the successor, and status.offer has the result. */
void gs_lease_offer(struct gs_lease *lease);
/* Sets status.is_draining. */
void gs_lease_drain(struct gs_lease *lease);

#endif
