#include "node/service/access/caller.h"

#include "node/base/assertion.h"
#include "node/base/clock.h"
#include "node/model/actor.h"
#include "node/runtime/gateway/bans.h"
#include "node/service/access/account.h"
#include "node/service/context.h"
#include "node/service/request/text.h"
#include "node/store/removal_clock.h"

#include <globalstate/hlc.h>

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

/* A verified token. The token and the principal never change, so disk steps may read them. */
struct gs_credentials {
    atomic_uint references;
    unsigned keys_seen;       /* the generation of the keys that verified it */
    unsigned bans_seen;       /* the generation of the bans that `banned_until_ms` reflects */
    uint64_t banned_until_ms; /* 0: the subject is not banned */
    struct gs_principal principal;
    struct gs_account *account; /* a reference to a player's account */
    int connections;            /* counted in the account: 1, or 0 for a worker's link, which many clients share */
    size_t token_length;
    char token[];
};

struct gs_credentials *gs_credentials_retain(struct gs_credentials *credentials) {
    atomic_fetch_add_explicit(&credentials->references, 1, memory_order_relaxed);
    return credentials;
}

const struct gs_principal *gs_credentials_principal(const struct gs_credentials *credentials) {
    return &credentials->principal;
}

struct gs_account *gs_credentials_account(const struct gs_credentials *credentials) {
    return credentials->account;
}

void gs_credentials_release(struct gs_credentials *credentials) {
    if (credentials != NULL && atomic_fetch_sub(&credentials->references, 1) == 1) {
        if (credentials->account != NULL) {
            (void)gs_account_count_connections(credentials->account, -credentials->connections);
            gs_account_release(credentials->account);
        }
        gs_principal_close(&credentials->principal);
        free(credentials);
    }
}

void gs_caller_close(struct gs_caller *caller) {
    gs_credentials_release(caller->credentials);
    caller->credentials = NULL;
}

const struct gs_principal *gs_caller_principal(const struct gs_caller *caller) {
    GS_ASSERT(caller->admitted);
    return &caller->credentials->principal;
}

static struct gs_slice token_of(const struct gs_credentials *credentials) {
    return gs_slice_make(credentials->token, credentials->token_length);
}

/* A page in a browser that was lured to a name that resolves to this machine would send that name. */
static int check_host(struct gs_request *request, struct gs_fault *fault) {
    static const char *const names[] = {"localhost", "127.0.0.1", "[::1]"};
    char with_port[32];
    struct gs_slice host = {0};
    int error = gs_request_header(request, "Host", &host, fault);
    bool known = false;
    for (size_t i = 0; i < sizeof names / sizeof names[0] && error == 0; i++) {
        snprintf(with_port, sizeof with_port, "%s:%u", names[i], (unsigned)request->caller->port);
        known = known || gs_slice_is_nocase(host, names[i]) || gs_slice_is_nocase(host, with_port);
    }
    if (error == 0 && !known) {
        error = gs_problem_set(&fault->problem, GS_EFORBIDDEN, "Host",
                               "when authentication is off, the host must be localhost, 127.0.0.1 or [::1]");
    }
    return error;
}

/* "Bearer TOKEN": the scheme in any case, and one or more spaces (RFC 9110 section 11.1). */
int gs_request_bearer(const struct gs_request *request, struct gs_slice *ret_token, struct gs_fault *fault) {
    static const char scheme[] = "bearer ";
    const size_t length = sizeof scheme - 1;
    struct gs_slice value = {0};
    int error = gs_request_header(request, "Authorization", &value, fault);
    bool is_bearer = value.length > length && strncasecmp((const char *)value.bytes, scheme, length) == 0;
    *ret_token =
        is_bearer ? gs_slice_trim(gs_slice_make(value.bytes + length, value.length - length)) : (struct gs_slice){0};
    return error;
}

/* Takes constant time. sodium_memcmp compares single bytes, and crypto_verify_32 whole blocks. */
static bool is_same_secret(const uint8_t *known, struct gs_slice token) {
    if (token.length < crypto_verify_32_BYTES) {
        return sodium_memcmp(known, token.bytes, token.length) == 0;
    }
    const size_t last = token.length - crypto_verify_32_BYTES;
    int differs = crypto_verify_32(known + last, token.bytes + last);
    for (size_t at = 0; at < last; at += crypto_verify_32_BYTES) {
        differs |= crypto_verify_32(known + at, token.bytes + at);
    }
    return differs == 0;
}

static bool is_cached(const struct gs_credentials *credentials, struct gs_keyring *keyring, struct gs_slice token,
                      int64_t at_s) {
    return credentials != NULL && credentials->keys_seen == atomic_load(&keyring->generation) &&
           credentials->token_length == token.length &&
           (token.bytes == (const uint8_t *)credentials->token ||
            is_same_secret((const uint8_t *)credentials->token, token)) &&
           at_s < credentials->principal.expires_s;
}

static void open_account(const struct gs_request *request, struct gs_credentials *credentials) {
    credentials->account =
        gs_account_open(request->service->accounts, gs_player_id(&credentials->principal.player_names));
    credentials->connections = request->caller->may_block ? 0 : 1;
    (void)gs_account_count_connections(credentials->account, credentials->connections);
}

/* Replaces the caller's credentials if the token is valid. An admitted caller has only one token and keeps its
 * credentials, because its live session borrows the principal. */
static int verify(struct gs_request *request, struct gs_slice token, int64_t at_s, struct gs_fault *fault) {
    struct gs_caller *caller = request->caller;
    struct gs_jwt_outcome outcome;
    struct gs_credentials *credentials = calloc(1, sizeof *credentials + token.length);
    int error = gs_keyring_authenticate(&request->service->keyring, token, at_s, &credentials->principal,
                                        &credentials->keys_seen, &outcome);
    error = gs_token_report(request, token, error, &outcome, fault);
    if (error != 0) {
        free(credentials);
        return error;
    }
    if (token.length > 0) {
        memcpy(credentials->token, token.bytes, token.length);
    }
    credentials->token_length = token.length;
    atomic_init(&credentials->references, 1);
    if (caller->admitted) {
        caller->credentials->keys_seen = credentials->keys_seen;
        gs_credentials_release(credentials);
        return 0;
    }
    if (credentials->principal.player) {
        open_account(request, credentials);
    }
    gs_credentials_release(caller->credentials);
    caller->credentials = credentials;
    return 0;
}

int gs_request_authenticate_token(struct gs_request *request, struct gs_slice token, struct gs_fault *fault) {
    GS_ASSERT(request->credentials == NULL);
    struct gs_keyring *keyring = &request->service->keyring;
    struct gs_caller *caller = request->caller;
    int64_t at_s = (int64_t)(gs_machine_ms() / 1000);
    int error = is_cached(caller->credentials, keyring, token, at_s) ? 0 : verify(request, token, at_s, fault);
    if (error != 0) {
        return error;
    }
    request->credentials = gs_credentials_retain(caller->credentials);
    request->principal = &caller->credentials->principal;
    return 0;
}

/* Another token in a header is rejected, because a client that sends one expects its restrictions to apply. */
static int authenticate_admitted(struct gs_request *request, struct gs_fault *fault) {
    const struct gs_slice token = token_of(request->caller->credentials);
    struct gs_slice sent = {0};
    if (request->caller->needs_token) {
        return gs_problem_set(&fault->problem, GS_ETOKEN, NULL,
                              "a connection opened with a ticket must send {\"token\":…} before its first request");
    }
    int error = gs_request_authenticate_token(request, token, fault);
    const bool ignores_tokens = request->service->auth_off && !gs_service_is_development(request->service);
    error = error != 0 || ignores_tokens ? error : gs_request_bearer(request, &sent, fault);
    if (error == 0 && sent.length > 0 &&
        (sent.length != token.length || sodium_memcmp(sent.bytes, token.bytes, token.length) != 0)) {
        return gs_problem_set(&fault->problem, GS_EFORBIDDEN, "Authorization",
                              "requests on a connection use its token; send {\"token\":…} to replace it");
    }
    return error;
}

int gs_request_authenticate(struct gs_request *request, struct gs_fault *fault) {
    struct gs_slice token = {0};
    if (request->caller->admitted) {
        return authenticate_admitted(request, fault);
    }
    int error = request->service->auth_off ? check_host(request, fault) : 0;
    error = error != 0 ? error : gs_request_bearer(request, &token, fault);
    return error != 0 ? error : gs_request_authenticate_token(request, token, fault);
}

struct gs_slice gs_request_token(const struct gs_request *request) {
    return token_of(request->credentials);
}

static bool is_anonymous(const struct gs_service *service, const struct gs_credentials *credentials) {
    return service->auth_off && !credentials->principal.player;
}

/* A player can have several bans. The one that ends last counts. */
static uint64_t find_ban_end(struct gs_bans *bans, const struct gs_principal *principal) {
    char name[GS_ACTOR_NAME_BY_ID_LENGTH];
    const uint64_t by_subject = gs_bans_until(bans, principal->subject);
    const uint64_t by_id =
        principal->player
            ? gs_bans_until_by_player_id(bans, gs_actor_name_by_id(gs_player_id(&principal->player_names), name))
            : 0;
    return by_subject > by_id ? by_subject : by_id;
}

/* The end of the subject's ban, which may have passed, or 0. The result is cached until the bans change. */
static uint64_t banned_until(const struct gs_service *service, struct gs_credentials *credentials) {
    struct gs_bans *bans = gs_gateway_bans(service->gateway);
    unsigned generation = gs_bans_generation(bans);
    if (credentials->bans_seen != generation) {
        credentials->banned_until_ms = find_ban_end(bans, &credentials->principal);
        credentials->bans_seen = generation;
    }
    return credentials->banned_until_ms;
}

int gs_request_check_ban(struct gs_request *request, struct gs_fault *fault) {
    uint64_t until_ms =
        is_anonymous(request->service, request->credentials) ? 0 : banned_until(request->service, request->credentials);
    char time[25];
    if (until_ms == 0 || until_ms <= gs_removal_clock_ms()) {
        return 0;
    }
    if (until_ms == GS_BAN_FOR_EVER) {
        return gs_fault_set(fault, GS_EBANNED);
    }
    gs_hlc_format(gs_hlc_from_ms(until_ms), time);
    return gs_problem_set(&fault->problem, GS_EBANNED, NULL, "the subject is banned until %s", time);
}

int gs_request_check_player_ban(struct gs_request *request, struct gs_slice player_id, struct gs_fault *fault) {
    char name[GS_ACTOR_NAME_BY_ID_LENGTH];
    struct gs_ban ban;
    const int error =
        gs_bans_find_by_player_id(gs_gateway_bans(request->service->gateway), gs_actor_name_by_id(player_id, name),
                                  gs_removal_clock_ms(), &request->arena, &ban);
    if (error == 0) {
        return gs_problem_set(&fault->problem, GS_EBANNED, "player", "the player is banned");
    }
    return error == GS_ENOTFOUND ? 0 : gs_fault_set(fault, error);
}

/* The keys or the list of revoked tokens have changed. */
static bool is_revoked(struct gs_keyring *keyring, struct gs_credentials *credentials, int64_t at_s) {
    struct gs_principal principal = {0};
    struct gs_jwt_outcome outcome;
    unsigned generation = 0;
    int error = gs_keyring_authenticate(keyring, token_of(credentials), at_s, &principal, &generation, &outcome);
    credentials->keys_seen = error == 0 ? generation : credentials->keys_seen;
    gs_principal_close(&principal);
    return error != 0;
}

static enum gs_token_state check(struct gs_service *service, struct gs_credentials *credentials, uint64_t now_ms) {
    GS_ASSERT(credentials != NULL);
    int64_t at_s = (int64_t)(now_ms / 1000);
    if (is_anonymous(service, credentials)) {
        return GS_TOKEN_VALID;
    }
    uint64_t until_ms = banned_until(service, credentials);
    if (until_ms != 0 && until_ms > gs_removal_clock_cap(gs_wall_from_machine(now_ms))) {
        return GS_TOKEN_BANNED;
    }
    if (at_s >= credentials->principal.expires_s) {
        return GS_TOKEN_EXPIRED;
    }
    bool keys_changed = credentials->keys_seen != atomic_load(&service->keyring.generation);
    return keys_changed && is_revoked(&service->keyring, credentials, at_s) ? GS_TOKEN_REVOKED : GS_TOKEN_VALID;
}

enum gs_token_state gs_caller_check(struct gs_service *service, struct gs_caller *caller, uint64_t now_ms) {
    return check(service, caller->credentials, now_ms);
}

enum gs_token_state gs_request_check_token(struct gs_request *request) {
    return check(request->service, request->credentials, gs_machine_ms());
}
