/* Applies a player's budgets (account.h) to a request, whichever route and protocol it uses.
 *
 * A rejection here always means that the request has written nothing. Except where noted, the functions require
 * request->budget.account, which a game server's request does not have. */
#ifndef GS_NODE_SERVICE_ACCESS_BUDGET_H
#define GS_NODE_SERVICE_ACCESS_BUDGET_H

#include "node/service/access/account.h"
#include "node/service/request/request.h"

enum { GS_PLAYER_CONNECTIONS_MAX = 24 /* a player's open connections and WebSockets */, GS_BUDGET_RECHECK_MS = 50 };

/* Sets the account of a player's request, which has just been authenticated, and starts to measure processor time. */
void gs_budget_begin(struct gs_request *request);
/* Call these before and after each period of work on the request by its connection's thread, to charge the time to the
 * player. gs_budget_begin starts the first period. Set `has_output` if the response or its next part is complete, to
 * charge its bytes too. */
void gs_budget_resume(struct gs_request *request);
void gs_budget_suspend(struct gs_request *request, bool has_output);

/* Makes the core charge the command's work to the player. For a write, it also reserves the body's size from the daily
 * write budget, and refunds it later if nothing was written. If that budget is insufficient, the command can only
 * return the result of an earlier attempt. */
void gs_budget_attach(struct gs_request *request, struct gs_command *command);

/* Checks the size of a successful response against the player's budget, and returns 0, GS_ETOOBIG or GS_ERATE. A write
 * does not fail this check: its response becomes an empty 204 instead. */
int gs_budget_fit_response(struct gs_request *request, struct gs_fault *fault);

/* gs_budget_begin_wait and gs_budget_closes_connection also accept a request without a player's account. */

/* Counts the request against the player's limit on streams and waiting requests, until it ends. The call may be
 * repeated. Returns 0 or GS_ERATE. */
int gs_budget_begin_wait(struct gs_request *request, struct gs_fault *fault);

/* Returns true if the connection must be closed after the response, because the player has too many connections. */
static inline bool gs_budget_closes_connection(const struct gs_request *request) {
    return request->budget.account != NULL &&
           gs_account_count_connections(request->budget.account, 0) > GS_PLAYER_CONNECTIONS_MAX;
}

#endif
