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
struct gs_shard_settings;

enum gs_role {
    GS_ROLE_STANDBY,
    GS_ROLE_SUCCESSOR, /* a standby to which a hand-over is in progress */
    GS_ROLE_ACTIVE     /* the process keeps this role until it exits, even if it loses the lease */
};

enum gs_lease_offer { GS_OFFER_PENDING, GS_OFFER_MADE, GS_OFFER_NO_STANDBY };

struct gs_lease_status {
    enum gs_role role;
    bool is_connected;  /* the last read of the lease succeeded, and is recent */
    bool is_valid;      /* this process may act as the lease holder now */
    bool is_eligible;   /* this process is fit to take over, and has not been replaced */
    bool is_recovering; /* the event loop is blocked by a recovery */
    bool is_draining;   /* this process is handing over, and new requests should go to its successor */
    bool has_stood_by;  /* this process was a standby while another process was active */
    enum gs_lease_offer offer;
    uint64_t epoch;
    uint64_t takeovers; /* the number of takeovers by this process: 0 or 1 */
    uint64_t backup_ms; /* the time of the region's last backup, or 0 if there is none */
    uint32_t standbys;
    char holder[GS_LEASE_HOLDER_MAX];    /* the lease holder's name; empty if the lease is vacant or was never read */
    char failure[GS_PROBLEM_DETAIL_MAX]; /* why the process must exit; empty if it may continue */
};

/* Creates the lease handle without connecting. From then on, the process can open other database connections only while
 * it holds the lease (node/store/lease.h), so call this before any other use of the database. If the store is sealed or
 * contradicts `settings`, the process never claims the lease, and status.failure is set. Returns 0, or GS_EINVAL if the
 * storage engine supports no lease. */
int gs_lease_new(const char *database_url, uint32_t lease_ms, const struct gs_shard_settings *settings,
                 struct gs_lease **ret_lease, struct gs_problem *problem);
/* Copies this process's profile: the settings in which a standby must match the active process. Call it before
 * gs_lease_start, and whenever they change. */
void gs_lease_set_profile(struct gs_lease *lease, const struct gs_profile *profile);
/* Starts the thread that polls the lease. From then on, the process counts as a standby. Returns 0, or GS_ENOMEM if the
 * thread cannot start. */
int gs_lease_start(struct gs_lease *lease, struct gs_problem *problem);
/* Releases the lease if the process holds it and the database responds, ends the thread and frees `lease`. NULL is
 * allowed. */
void gs_lease_close(struct gs_lease *lease);

/* Sets the callback that the lease's thread calls, with a lock held, when the lease's status may have changed. NULL
 * removes the callback. */
void gs_lease_watch(struct gs_lease *lease, void (*changed)(void *context), void *context);
void gs_lease_get_status(struct gs_lease *lease, struct gs_lease_status *ret_status);
/* Returns true if this process is a standby that is unfit to take over, and then describes that health condition in
 * `ret_trouble`. */
bool gs_lease_get_trouble(struct gs_lease *lease, struct gs_trouble *ret_trouble);
/* These functions return `role` and `is_valid` of gs_lease_status without taking a lock. */
enum gs_role gs_lease_role(const struct gs_lease *lease);
bool gs_lease_is_valid(const struct gs_lease *lease);
/* Returns the signal that is raised when the process's role changes. The result is borrowed. */
struct gs_signal *gs_lease_role_signal(struct gs_lease *lease);

/* Records a heartbeat of the event loop, which must call this several times a second. Without heartbeats, the lease is
 * neither claimed nor renewed. */
void gs_lease_beat(struct gs_lease *lease);
/* gs_lease_exempt lets the event loop count as responsive for `ms` without a heartbeat. GS_LEASE_RECOVERY as `ms` sets
 * no time limit, for use during a recovery. The next gs_lease_beat ends the exemption. */
#define GS_LEASE_RECOVERY UINT64_MAX
void gs_lease_exempt(struct gs_lease *lease, uint64_t ms);

/* Records that this process holds the lease but cannot open the store because of `cause`, which is copied. Until the
 * process is active, it reports itself as an unfit standby, and rejects requests instead of suspending them. */
void gs_lease_report_blocked(struct gs_lease *lease, const char *cause);
/* Makes this process's settings (gs_lease_set_profile) the ones that standbys must match. Call it once the process has
 * read the log successfully with them. */
void gs_lease_confirm_profile(struct gs_lease *lease);
/* Sets the role to GS_ROLE_ACTIVE. Call it when the process has recovered its state from the store and serves
 * requests. */
void gs_lease_activate(struct gs_lease *lease);
/* Begins a hand-over by offering the lease to a standby. The result appears later in gs_lease_status.offer. */
void gs_lease_offer(struct gs_lease *lease);
/* Sets gs_lease_status.is_draining, which announces that new requests should go to this process's successor. */
void gs_lease_drain(struct gs_lease *lease);

#endif
