/* Accounts: how much of its budgets each player has used on this node (docs/players.md).
 *
 * A player has one account, whichever tokens and connections it uses. The budgets per second and per day are token
 * buckets. Processor time and sent bytes are known only afterward, so their buckets can go into debt. An account
 * outlives its last reference until its buckets are full again, so that reconnecting gains nothing.
 *
 * Any thread may call these functions. Only gs_account_open takes a lock. Every rejection names its setting in the
 * problem, and is counted in the metrics. */
#ifndef GS_NODE_SERVICE_ACCESS_ACCOUNT_H
#define GS_NODE_SERVICE_ACCESS_ACCOUNT_H

#include "node/model/meter.h"
#include "node/service/request/fault.h"

struct gs_account;
struct gs_accounts;

struct gs_accounts *gs_accounts_new(const struct gs_budget_limits *limits);
/* Frees all accounts. Every reference from gs_account_open must have been released. NULL is allowed. */
void gs_accounts_free(struct gs_accounts *accounts);
void gs_accounts_write_metrics(struct gs_accounts *accounts, struct gs_buffer *out);

/* Finds or creates the account that tracks the budgets of the player id `subject`. Returns a reference for
 * gs_account_release. */
struct gs_account *gs_account_open(struct gs_accounts *accounts, struct gs_slice subject);
void gs_account_release(struct gs_account *account);
/* These return the meter through which the core charges work to the player, and the limits of the player's budgets. The
 * results are borrowed from the account. */
struct gs_meter *gs_account_meter(struct gs_account *account);
const struct gs_budget_limits *gs_account_limits(const struct gs_account *account);

/* Checks whether the player may make another request. Returns GS_ERATE and sets fault->retry_s if the player is over
 * its budget of processor time, sent bytes, or bytes waiting to be sent. */
int gs_account_admit(struct gs_account *account, struct gs_fault *fault);
/* Returns true if the player's budgets require its live streams to delay changes. Streams may use only half of the
 * budgets for processor time and sent bytes, which leaves the rest to the player's requests. */
bool gs_account_defers_changes(struct gs_account *account);
/* Returns the time until the budgets of processor time and written bytes allow a write, but at most a minute. */
uint64_t gs_account_debt_us(const struct gs_account *account);
void gs_account_charge_time(struct gs_account *account, uint64_t busy_us);
/* These charge the calling thread's work between them. The processor clock is a system call, so the work is estimated
 * from above by the elapsed time, until the player has used an eighth of its burst. From then on it is measured
 * exactly. A thread does one such piece of work at a time. */
uint64_t gs_account_begin_work(const struct gs_account *account);
void gs_account_end_work(struct gs_account *account, uint64_t begun_us);
void gs_account_charge_sent(struct gs_account *account, uint64_t bytes);

/* Takes bytes from the daily budget. Returns GS_ERATE with fault->retry_s, or GS_ETOOBIG if they exceed the whole
 * budget. */
int gs_account_reserve_write(struct gs_account *account, uint64_t bytes, struct gs_fault *fault);
void gs_account_refund_write(struct gs_account *account, uint64_t bytes);
/* Charges bytes that a write has stored beyond its reservation, even if they exceed the daily budget. */
void gs_account_charge_write(struct gs_account *account, uint64_t bytes);
/* Charges the player for memory that its write has added to an aggregate. That memory stays in use, so a player may add
 * per hour only 1/24 of its daily write budget, or 8 MiB if that is more. Beyond that, gs_account_reserve_write
 * fails. A daily budget of 0 disables this limit. */
void gs_account_charge_growth(struct gs_account *account, uint64_t bytes);

/* Returns GS_ETOOBIG if one response or message of this size would alone exceed the player's budget for unsent
 * bytes. */
int gs_account_admit_size(struct gs_account *account, uint64_t bytes, struct gs_problem *problem);
/* Works like gs_account_admit_size, and also returns GS_ERATE if the bytes would exceed the budget for unsent bytes. */
int gs_account_admit_response(struct gs_account *account, uint64_t bytes, struct gs_problem *problem);

/* Counts the bytes in one output buffer against a player's budget for unsent bytes. Zero-initialize it. It holds a
 * reference to the account while `bytes` is not 0. */
struct gs_unsent {
    struct gs_account *account;
    size_t bytes;
};
void gs_unsent_change(struct gs_unsent *unsent, struct gs_account *account, size_t bytes);
/* Sets how many unsent bytes of one output buffer are charged to `account`, replacing the previous charge. If `account`
 * is NULL, nothing is charged. */
static inline void gs_unsent_set(struct gs_unsent *unsent, struct gs_account *account, size_t bytes) {
    if (account != NULL || unsent->account != NULL) {
        gs_unsent_change(unsent, account, bytes);
    }
}

/* Counts a live query, stream or waiting request against the player's budget, or returns GS_ERATE. Over HTTP, `pool` is
 * the limit on waiting requests of all players together, of which one player gets a small part. Over a WebSocket, it is
 * 0. Pass the same `pool` to gs_account_end_query. */
int gs_account_begin_query(struct gs_account *account, uint32_t pool, struct gs_problem *problem);
void gs_account_end_query(struct gs_account *account, uint32_t pool);

/* These add `change` to the player's number of open connections or of writes in progress, and return the new number. */
int gs_account_count_connections(struct gs_account *account, int change);
int gs_account_count_writes(struct gs_account *account, int change);

/* Counts in the metrics that another module has rejected a request for exceeding `budget`. */
void gs_account_note_rejection(struct gs_account *account, enum gs_budget budget);

#endif
