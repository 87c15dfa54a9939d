/* A caller: what the service keeps about one connection between requests.
 *
 * The last valid token is cached with its principal, because checking an Ed25519 signature takes longer than the rest
 * of a request. Expiry, key changes and bans are checked every time. A front owns the struct, and all functions run on
 * the front's thread. */
#ifndef GS_NODE_SERVICE_CALLER_H
#define GS_NODE_SERVICE_CALLER_H

#include "node/auth/auth.h"
#include "node/service/request/fault.h"

#include <netinet/in.h>

struct gs_account;
struct gs_credentials;
struct gs_request;
struct gs_service;

/* Zero-initialize. */
struct gs_caller {
    /* Set by the front. */
    const char *peer; /* the socket's remote IP address; borrowed, and not read after gs_service_admit */
    uint16_t port;    /* the local port, which a Host header may name */
    bool may_block;   /* disk reads may run on the front's thread; otherwise they run on the service's pool */

    /* Set by the service. */
    bool admitted;    /* gs_service_admit has accepted the caller, so requests carry no token or X-Forwarded-For */
    bool needs_token; /* admitted by a ticket: requests are rejected until gs_service_renew */
    struct in6_addr client;                   /* an admitted caller's address, as trusted proxies report it */
    struct gs_credentials *credentials;       /* a reference, or NULL */
    uint64_t request_us, previous_request_us; /* monotonic: when the last two requests began; 0: there was none */
};

/* Requests of the caller hold their own reference to the credentials. */
void gs_caller_close(struct gs_caller *caller);

/* The principal of an admitted caller; borrowed until the caller is closed or renewed. */
const struct gs_principal *gs_caller_principal(const struct gs_caller *caller);

enum gs_token_state { GS_TOKEN_VALID, GS_TOKEN_BANNED, GS_TOKEN_EXPIRED, GS_TOKEN_REVOKED };

/* Returns whether the token of an admitted caller would still be accepted at the wall time `now_ms`. */
enum gs_token_state gs_caller_check(struct gs_service *service, struct gs_caller *caller, uint64_t now_ms);

/* The rest is for the service itself. */

/* Sets request->principal from the request's bearer token, or from the token of an admitted caller. GS_ETOKEN for every
 * kind of missing or invalid token; GS_ENOMEM. If tokens are not required: GS_EFORBIDDEN unless Host names this
 * machine, which prevents DNS rebinding. */
int gs_request_authenticate(struct gs_request *request, struct gs_fault *fault);
/* Works like gs_request_authenticate, for a token that is not in a header. */
int gs_request_authenticate_token(struct gs_request *request, struct gs_slice token, struct gs_fault *fault);
/* The bearer token in the Authorization header; empty if there is none. Returns GS_EREQUEST if the header is
 * repeated. */
int gs_request_bearer(const struct gs_request *request, struct gs_slice *ret_token, struct gs_fault *fault);
/* The token of an authenticated request, borrowed; empty if tokens are not required. */
struct gs_slice gs_request_token(const struct gs_request *request);
/* Returns GS_EBANNED, with the end of the ban, if the subject is banned now. Never if tokens are not required. */
int gs_request_check_ban(struct gs_request *request, struct gs_fault *fault);
/* Checks whether the token of a long-running request would still be accepted. Like gs_request_check_ban, it must not be
 * called from a disk step. */
enum gs_token_state gs_request_check_token(struct gs_request *request);

/* Any thread may use these four. Retaining returns its argument, and releasing accepts NULL. */
struct gs_credentials *gs_credentials_retain(struct gs_credentials *credentials);
const struct gs_principal *gs_credentials_principal(const struct gs_credentials *credentials);
/* Borrowed; NULL unless the token is a player's. */
struct gs_account *gs_credentials_account(const struct gs_credentials *credentials);
void gs_credentials_release(struct gs_credentials *credentials);

#endif
