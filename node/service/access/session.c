#include "node/service/access/session.h"

#include "node/base/clock.h"
#include "node/front/http/text.h"
#include "node/runtime/gateway/bans.h"
#include "node/store/removal_clock.h"

#include <globalstate/hlc.h>

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

struct gs_http_session {
    struct gs_http_connection connection;
    char *token; /* owned */
    size_t token_length;
    unsigned generation; /* of the keys that it was good with */
    struct gs_principal principal;
    unsigned bans_seen;       /* the generation of the bans that this is of: */
    uint64_t banned_until_ms; /* 0: its subject is not banned */
    struct gs_watch first_head;
    bool awaits_head;
    uint64_t head_deadline_ms; /* monotonic: when the time for the next request's head ends */
};

static void end_await(struct gs_http_context *context, struct gs_http_session *session) {
    if (session->awaits_head) {
        gs_watch_end(&context->watchdog, &session->first_head);
        session->awaits_head = false;
    }
}

struct gs_http_session *gs_http_session_new(struct gs_http_context *context) {
    struct gs_http_session *session = calloc(1, sizeof *session);
    if (session != NULL) {
        session->head_deadline_ms = gs_mono_ms() + context->request_timeout_ms;
    }
    if (session != NULL && gs_connections_add(&context->connections, &session->connection)) {
        gs_watchdog_wake(&context->watchdog);
    }
    return session;
}

void gs_http_session_await(struct gs_http_context *context, struct gs_http_session *session,
                           const struct mg_request_info *info) {
    if (session != NULL) {
        gs_connections_know(&session->connection, info);
        gs_watch_begin(&context->watchdog, &session->first_head, info, context->request_timeout_ms);
        session->awaits_head = true;
    }
}

void gs_http_session_begin(struct gs_http_context *context, struct gs_http_session *session,
                           const struct mg_request_info *info) {
    if (session != NULL) {
        end_await(context, session);
        gs_connections_begin(&session->connection, info);
    }
}

void gs_http_session_end(const struct gs_http_context *context, struct gs_http_session *session) {
    if (session != NULL) {
        gs_connections_end(&session->connection);
        session->head_deadline_ms = gs_mono_ms() + context->idle_timeout_ms;
    }
}

bool gs_http_session_head_is_late(const struct gs_http_session *session) {
    return session != NULL && gs_mono_ms() >= session->head_deadline_ms;
}

void gs_http_session_free(struct gs_http_context *context, struct gs_http_session *session) {
    if (session != NULL) {
        end_await(context, session);
        gs_connections_remove(&context->connections, &session->connection);
        gs_principal_close(&session->principal);
        gs_recycler_close(&session->connection.recycler);
        free(session->token);
        free(session);
    }
}

/* A page in a browser that was lured to a name that resolves to this machine would send that name. */
static int check_host(struct gs_http_request *request, struct gs_http_fault *fault) {
    static const char *const names[] = {"localhost", "127.0.0.1", "[::1]"};
    char with_port[32];
    struct gs_slice host = {0};
    int error = gs_http_header_single(request->info, "Host", &host, fault);
    bool known = false;
    for (size_t i = 0; i < sizeof names / sizeof names[0] && error == 0; i++) {
        snprintf(with_port, sizeof with_port, "%s:%u", names[i], (unsigned)request->info->server_port);
        known = known || gs_slice_is_nocase(host, names[i]) || gs_slice_is_nocase(host, with_port);
    }
    if (error == 0 && !known) {
        error = gs_problem_set(&fault->problem, GS_HTTP_EFORBIDDEN, "Host",
                               "when authentication is off, the host must be localhost, 127.0.0.1 or [::1]");
    }
    return error;
}

/* "Bearer TOKEN": the scheme in any case, one blank or more (RFC 9110 section 11.1). */
static struct gs_slice bearer_token(struct gs_slice value) {
    static const char scheme[] = "bearer ";
    const size_t length = sizeof scheme - 1;
    if (value.length <= length || strncasecmp((const char *)value.bytes, scheme, length) != 0) {
        return (struct gs_slice){0};
    }
    return gs_slice_trim(gs_slice_make(value.bytes + length, value.length - length));
}

static bool session_knows(const struct gs_http_session *session, struct gs_http_keyring *keyring, struct gs_slice token,
                          int64_t at_s) {
    return session->token != NULL && session->generation == atomic_load(&keyring->generation) &&
           session->token_length == token.length && sodium_memcmp(session->token, token.bytes, token.length) == 0 &&
           at_s < session->principal.expires_s;
}

static int session_learn(struct gs_http_session *session, struct gs_http_keyring *keyring, struct gs_slice token,
                         int64_t at_s) {
    struct gs_principal principal = {0};
    char *copy = malloc(token.length + 1);
    unsigned generation = 0;
    int error = copy == NULL ? GS_ENOMEM : gs_http_keyring_authenticate(keyring, token, at_s, &principal, &generation);
    if (error != 0) {
        free(copy);
        return error;
    }
    if (token.length > 0) {
        memcpy(copy, token.bytes, token.length);
    }
    free(session->token);
    gs_principal_close(&session->principal);
    session->token = copy;
    session->token_length = token.length;
    session->generation = generation;
    session->principal = principal;
    session->bans_seen = 0;
    return 0;
}

struct gs_slice gs_http_session_token(const struct gs_http_request *request) {
    const struct gs_http_session *session = mg_get_user_connection_data(request->connection);
    return session != NULL ? gs_slice_make(session->token, session->token_length) : (struct gs_slice){0};
}

/* What was found stands until the bans change, or it is over. */
static uint64_t banned_until(const struct gs_http_request *request, struct gs_http_session *session) {
    struct gs_bans *bans = gs_gateway_bans(request->context->gateway);
    unsigned generation = gs_bans_generation(bans);
    if (session->bans_seen != generation) {
        session->banned_until_ms = gs_bans_until(bans, session->principal.subject);
        session->bans_seen = generation;
    }
    return session->banned_until_ms;
}

int gs_http_session_check_ban(struct gs_http_request *request, struct gs_http_fault *fault) {
    struct gs_http_session *session = mg_get_user_connection_data(request->connection);
    uint64_t until_ms = request->context->auth_off || session == NULL ? 0 : banned_until(request, session);
    char time[25];
    if (until_ms == 0 || until_ms <= gs_removal_clock_ms()) {
        return 0;
    }
    if (until_ms == GS_BAN_FOR_EVER) {
        return gs_fault_set(fault, GS_HTTP_EBANNED);
    }
    gs_hlc_format(gs_hlc_from_ms(until_ms), time);
    return gs_problem_set(&fault->problem, GS_HTTP_EBANNED, NULL, "the subject is banned until %s", time);
}

bool gs_http_session_still_good(struct gs_http_request *request) {
    struct gs_http_keyring *keyring = &request->context->keyring;
    struct gs_http_session *session = mg_get_user_connection_data(request->connection);
    if (session == NULL || session->token == NULL) {
        return false;
    }
    struct gs_slice token = gs_slice_make(session->token, session->token_length);
    int64_t at_s = (int64_t)(gs_wall_ms() / 1000);
    struct gs_http_fault ignored = {0};
    return (session_knows(session, keyring, token, at_s) || session_learn(session, keyring, token, at_s) == 0) &&
           gs_http_session_check_ban(request, &ignored) == 0;
}

int gs_http_session_authenticate(struct gs_http_request *request, struct gs_http_fault *fault) {
    struct gs_http_keyring *keyring = &request->context->keyring;
    struct gs_slice value = {0};
    int error = request->context->auth_off ? check_host(request, fault)
                                           : gs_http_header_single(request->info, "Authorization", &value, fault);
    if (error != 0) {
        return error;
    }
    struct gs_slice token = bearer_token(value);
    struct gs_http_session *session = mg_get_user_connection_data(request->connection);
    if (session == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    int64_t at_s = (int64_t)(gs_wall_ms() / 1000);
    if (!session_knows(session, keyring, token, at_s)) {
        error = session_learn(session, keyring, token, at_s);
    }
    if (error != 0) {
        return gs_keyring_fault(error, fault);
    }
    request->principal = &session->principal;
    return 0;
}
