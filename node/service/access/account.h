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

/* Returns NULL when out of memory. */
struct gs_accounts *gs_accounts_new(const struct gs_budget_limits *limits);
/* Every reference must have been released. NULL is allowed. */
void gs_accounts_free(struct gs_accounts *accounts);
void gs_accounts_write_metrics(struct gs_accounts *accounts, struct gs_buffer *out);

/* Returns a reference, or NULL when out of memory. */
struct gs_account *gs_account_open(struct gs_accounts *accounts, struct gs_slice subject);
void gs_account_release(struct gs_account *account);
/* The results are borrowed from the account. */
struct gs_meter *gs_account_meter(struct gs_account *account);
const struct gs_budget_limits *gs_account_limits(const struct gs_account *account);

/* Returns GS_ERATE, with fault->retry_s, unless processor time, sent bytes and unsent bytes all allow another
 * request. */
int gs_account_admit(struct gs_account *account, struct gs_fault *fault);
/* Returns true if live changes must wait. They use only half of each bucket, which leaves the rest to the player's
 * requests. */
bool gs_account_defers_changes(struct gs_account *account);
void gs_account_charge_time(struct gs_account *account, uint64_t busy_us);
void gs_account_charge_sent(struct gs_account *account, uint64_t bytes);

/* Takes bytes from the daily budget. Returns GS_ERATE with fault->retry_s, or GS_ETOOBIG if they exceed the whole
 * budget. */
int gs_account_reserve_write(struct gs_account *account, uint64_t bytes, struct gs_fault *fault);
void gs_account_refund_write(struct gs_account *account, uint64_t bytes);
/* Charges memory that a write has added to a state. It stays in use, so a player can add only one hour's part of the
 * daily budget per hour. Beyond that, gs_account_reserve_write fails. */
void gs_account_charge_growth(struct gs_account *account, uint64_t bytes);

/* Returns GS_ETOOBIG if one response or message cannot have this many bytes. */
int gs_account_admit_size(struct gs_account *account, uint64_t bytes, struct gs_problem *problem);
/* Works like gs_account_admit_size, and also returns GS_ERATE if the bytes would exceed the budget for unsent bytes. */
int gs_account_admit_response(struct gs_account *account, uint64_t bytes, struct gs_problem *problem);

/* The unsent bytes in one buffer. Zero-initialize. It holds a reference to the account while they are not 0. */
struct gs_unsent {
    struct gs_account *account;
    size_t bytes;
};
void gs_unsent_change(struct gs_unsent *unsent, struct gs_account *account, size_t bytes);
/* Replaces the count. With NULL as `account`, nothing is counted. */
static inline void gs_unsent_set(struct gs_unsent *unsent, struct gs_account *account, size_t bytes) {
    if (account != NULL || unsent->account != NULL) {
        gs_unsent_change(unsent, account, bytes);
    }
}

/* Counts a live query, stream or wait, or returns GS_ERATE. `pool` is the number of HTTP requests of all players that
 * may wait, of which one player gets a small part; 0 if this one is on a WebSocket. Pass the same number to both. */
int gs_account_begin_query(struct gs_account *account, uint32_t pool, struct gs_problem *problem);
void gs_account_end_query(struct gs_account *account, uint32_t pool);

/* Add `change` to a count, and return the result. */
int gs_account_count_connections(struct gs_account *account, int change);
int gs_account_count_writes(struct gs_account *account, int change);

/* Counts a rejection that another module has decided. */
void gs_account_note_rejection(struct gs_account *account, enum gs_budget budget);

#endif
