/* A caller is what the service keeps about one connection between requests.
 *
 * The last valid token is cached with its principal (identity and permissions), because checking an Ed25519 signature
 * takes longer than the rest of a request. Expiry, key changes and bans are checked every time. A front (the HTTP or
 * WebSocket server) owns the struct, and all functions run on the front's thread. */
#ifndef GS_NODE_SERVICE_CALLER_H
#define GS_NODE_SERVICE_CALLER_H

#include "node/auth/auth.h"
#include "node/service/request/fault.h"

#include <netinet/in.h>

struct gs_account;
struct gs_credentials;
struct gs_request;
struct gs_service;

/* The state of one client connection between requests. Zero-initialize it. */
struct gs_caller {
    /* The HTTP or WebSocket server sets the following members. */
    const char *peer; /* the socket's remote IP address; borrowed, and not read after gs_service_admit */
    uint16_t port;    /* the local port, which a Host header may name */
    bool may_block;   /* disk reads may run on the connection's thread instead of the service's thread pool */

    /* The service sets the following members. */
    bool admitted; /* gs_service_admit has accepted the caller, so requests carry no token or X-Forwarded-For */
    /* the handshake used a one-time ticket, so requests fail until gs_service_renew supplies a token */
    bool needs_token;
    struct in6_addr client;                   /* an admitted caller's address, as trusted proxies report it */
    struct gs_credentials *credentials;       /* a counted reference to the last valid token, or NULL */
    uint64_t request_us, previous_request_us; /* monotonic: when the last two requests began; 0: there was none */
};

/* Releases the connection's cached credentials. Requests in progress are unaffected, because each holds its own
 * reference. */
void gs_caller_close(struct gs_caller *caller);

/* Returns the identity and permissions of a connection that gs_service_admit has authenticated. The result is borrowed
 * until the caller is closed or its token is renewed. */
const struct gs_principal *gs_caller_principal(const struct gs_caller *caller);

enum gs_token_state { GS_TOKEN_VALID, GS_TOKEN_BANNED, GS_TOKEN_EXPIRED, GS_TOKEN_REVOKED };

/* Returns whether the token of an admitted caller would still be accepted at the wall time `now_ms`. */
enum gs_token_state gs_caller_check(struct gs_service *service, struct gs_caller *caller, uint64_t now_ms);

/* Only the service calls the remaining functions; the HTTP and WebSocket servers do not. */

/* Sets request->principal from the request's bearer token, or from the connection's token after gs_service_admit.
 * Returns 0, or GS_ETOKEN for any missing or invalid token. If authentication is off, returns GS_EFORBIDDEN unless the
 * Host header names this machine, which prevents DNS rebinding. */
int gs_request_authenticate(struct gs_request *request, struct gs_fault *fault);
/* Works like gs_request_authenticate, for a token that is not in a header. */
int gs_request_authenticate_token(struct gs_request *request, struct gs_slice token, struct gs_fault *fault);
/* The bearer token in the Authorization header; empty if there is none. Returns GS_EREQUEST if the header is
 * repeated. */
int gs_request_bearer(const struct gs_request *request, struct gs_slice *ret_token, struct gs_fault *fault);
/* The token of an authenticated request, borrowed; empty if tokens are not required. */
struct gs_slice gs_request_token(const struct gs_request *request);
/* Returns GS_EBANNED if the request's subject is banned now, and states in `fault` when the ban ends. Bans do not apply
 * if authentication is off. */
int gs_request_check_ban(struct gs_request *request, struct gs_fault *fault);
/* Returns GS_EBANNED if the player for whom a server acts is banned under either of its names, or else 0. `player_id`
 * must be valid. */
int gs_request_check_player_ban(struct gs_request *request, struct gs_slice player_id, struct gs_fault *fault);
/* Checks whether the token of a long-running request would still be accepted. Like gs_request_check_ban, it must not be
 * called from a step scheduled by gs_await_disk, which can run on another thread. */
enum gs_token_state gs_request_check_token(struct gs_request *request);

/* Credentials are a verified token with a reference count. gs_credentials_retain adds a reference and returns its
 * argument, and gs_credentials_release accepts NULL. Any thread may call the gs_credentials functions. */
struct gs_credentials *gs_credentials_retain(struct gs_credentials *credentials);
const struct gs_principal *gs_credentials_principal(const struct gs_credentials *credentials);
/* Returns the borrowed account that tracks the player's budgets, or NULL if the token is not a player token. */
struct gs_account *gs_credentials_account(const struct gs_credentials *credentials);
void gs_credentials_release(struct gs_credentials *credentials);

#endif
