/* The policy for player tokens that needs no state: which routes they may call, what a request may contain, and what a
 * response may reveal.
 *
 * A player has no scopes, so a route is closed to players unless its operation has `x-players`. Whether a player may
 * read or write an aggregate is decided by the access rules of its type (node/core/rules/access.h): gs_await_command
 * names the player in every command, and gs_await_view checks a cached view's readers. */
#ifndef GS_NODE_SERVICE_ACCESS_PLAYER_H
#define GS_NODE_SERVICE_ACCESS_PLAYER_H

#include "node/service/request/request.h"

enum { GS_PLAYER_BODY_MAX = 16384 /* bytes */, GS_PLAYER_AGGREGATES_MAX = 100 /* in one request or live query */ };

static inline bool gs_request_is_player(const struct gs_request *request) {
    return request->principal != NULL && request->principal->player;
}

/* Checks the route, query parameters and Content-Length of a player's authenticated request, before its body is read.
 * Also counts the request against the player's quota (player_quota.h). Returns 0, GS_EFORBIDDEN, GS_EBODY, or an error
 * of gs_player_claim. */
int gs_player_admit(struct gs_request *request, struct gs_fault *fault);
/* Returns GS_EBODY if a player's body or message of this many bytes is too large. */
int gs_player_check_size(uint64_t bytes, struct gs_problem *problem);
/* Returns GS_EFORBIDDEN if the canonical body of a PATCH has a member that only servers may send. */
int gs_player_check_patch(struct gs_slice body, struct gs_problem *problem);

/* Removes what the player may not see from the error of a rejected write. The regions' rights to a bounded counter are
 * always removed. Unless the player `may_read` the aggregate, so is everything that could reveal a value. */
void gs_player_redact_fault(struct gs_fault *fault, bool may_read);
/* Appends the view's document to `out`, with only the members that players may see. */
void gs_player_write_view(const struct gs_view *view, struct gs_buffer *out);
/* Removes the members that players may not see from the body of a successful response, and from each of its `items`. A
 * whole view is neither parsed nor copied. */
void gs_player_redact_response(struct gs_response *response);

#endif
