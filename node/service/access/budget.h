/* Applies a player's budgets (account.h) to a request, whichever route and front it uses.
 *
 * A rejection here always means that the request has written nothing. Except where noted, the functions require
 * request->budget.account, which a server's request does not have. */
#ifndef GS_NODE_SERVICE_ACCESS_BUDGET_H
#define GS_NODE_SERVICE_ACCESS_BUDGET_H

#include "node/service/access/account.h"
#include "node/service/request/request.h"

enum { GS_PLAYER_CONNECTIONS_MAX = 24 /* a player's open connections and WebSockets */, GS_BUDGET_RECHECK_MS = 50 };

/* Sets the account of a player's request, which has just been authenticated, and starts to measure processor time. */
void gs_budget_begin(struct gs_request *request);
/* Brackets each later period in which the front's thread works on the request. `has_output`: the response, or its next
 * part, is complete. */
void gs_budget_resume(struct gs_request *request);
void gs_budget_suspend(struct gs_request *request, bool has_output);

/* Makes the core charge the command to the player. For a write, it also reserves the bytes of the body, and schedules a
 * step that settles them. Without enough bytes, the command can only return the result of an earlier attempt. */
void gs_budget_attach(struct gs_request *request, struct gs_command *command);

/* Checks the size of a successful response, and returns 0, GS_ETOOBIG or GS_ERATE. If the response to a write is too
 * large, it becomes a 204 instead. */
int gs_budget_fit_response(struct gs_request *request, struct gs_fault *fault);

/* The next two functions also accept a request without an account. */

/* Counts the request as a stream or wait until it ends. The call may be repeated. Returns 0, GS_ERATE or GS_ENOMEM. */
int gs_budget_begin_wait(struct gs_request *request, struct gs_fault *fault);

/* Returns true if the front must close the connection after the response, because the player has too many. */
static inline bool gs_budget_closes_connection(const struct gs_request *request) {
    return request->budget.account != NULL &&
           gs_account_count_connections(request->budget.account, 0) > GS_PLAYER_CONNECTIONS_MAX;
}

#endif
