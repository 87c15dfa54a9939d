#include "node/service/live/session.h"

#include "node/base/assertion.h"
#include "node/base/items.h"
#include "node/service/access/account.h"
#include "node/service/access/client.h"
#include "node/service/access/player.h"
#include "node/service/context.h"
#include "node/service/live/listener.h"
#include "node/service/live/player_sockets.h"
#include "node/service/live/query_order.h"
#include "node/service/pipeline/envelope.h"
#include "node/service/pipeline/pipeline.h"
#include "node/service/request/message_pack.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <sodium.h>
#include <stdlib.h>
#include <sys/queue.h>

enum { PLAYER_MESSAGE_MAX = 256 * 1024 /* bytes up to which an oversized request of a player gets a response */ };
enum { NOTICE_S = 30 /* before a token expires */ };

static const int64_t last_second = 253402300799; /* of the year 9999 */

struct gs_session {
    struct gs_sessions *sessions;
    TAILQ_ENTRY(gs_session) link;
    void *owner;
    struct gs_caller caller;
    struct gs_pipeline *pipeline;
    struct gs_listener *listener;  /* NULL until a message needs the hub, which is idle without listeners */
    struct gs_player_claim *claim; /* NULL for a server */
    struct gs_player_socket socket;
    struct gs_unsent unsent; /* the bytes that the front has not sent */
    bool packed;
    bool ended;         /* it has no live queries, and starts none */
    bool notified;      /* the client was notified that its token is about to expire */
    bool listener_next; /* responses and live messages alternate */
};

struct gs_sessions {
    struct gs_service *service;
    struct gs_sessions_config config;
    struct gs_pipelines *pipelines;
    struct gs_listeners *listeners;
    TAILQ_HEAD(, gs_session) open; /* in the order of their next visits */
    struct gs_table players;       /* for player_sockets.h */
    uint32_t count;
    bool stopped;
};

struct gs_sessions *gs_sessions_new(struct gs_service *service, const struct gs_sessions_config *config) {
    GS_ASSERT(config->notify != NULL && config->wake != NULL && config->replace != NULL);
    const struct gs_pipelines_config pipelines = {
        .notify = config->notify, .context = config->context, .wake = config->wake};
    struct gs_sessions *sessions = calloc(1, sizeof *sessions);
    TAILQ_INIT(&sessions->open);
    randombytes_buf(sessions->players.secret, sizeof sessions->players.secret);
    sessions->service = service;
    sessions->config = *config;
    sessions->pipelines = gs_pipelines_new(service, &pipelines);
    sessions->listeners = gs_listeners_new(service, config->notify, config->context);
    if (sessions->listeners == NULL) {
        gs_sessions_free(sessions);
        return NULL;
    }
    return sessions;
}

void gs_sessions_stop(struct gs_sessions *sessions) {
    if (sessions != NULL) {
        sessions->stopped = true;
        gs_listeners_stop(sessions->listeners);
    }
}

void gs_sessions_free(struct gs_sessions *sessions) {
    if (sessions != NULL) {
        GS_ASSERT(sessions->count == 0);
        gs_listeners_free(sessions->listeners);
        gs_pipelines_free(sessions->pipelines);
        gs_table_close(&sessions->players);
        free(sessions);
    }
}

uint32_t gs_sessions_count(const struct gs_sessions *sessions) {
    return sessions->count;
}

bool gs_sessions_busy(const struct gs_sessions *sessions) {
    return gs_pipelines_busy(sessions->pipelines);
}

void gs_sessions_visit(struct gs_sessions *sessions, uint32_t limit, void (*visit)(void *owner)) {
    for (uint32_t i = 0; i < limit && i < sessions->count; i++) {
        struct gs_session *one = TAILQ_FIRST(&sessions->open);
        TAILQ_REMOVE(&sessions->open, one, link);
        TAILQ_INSERT_TAIL(&sessions->open, one, link);
        visit(one->owner);
    }
}

int64_t gs_sessions_work(struct gs_sessions *sessions) {
    gs_listeners_collect(sessions->listeners, sessions->config.wake);
    return gs_pipelines_work(sessions->pipelines);
}

/* A phone that changes networks leaves dead sockets behind, which must not lock its player out. */
static int join_as_player(struct gs_session *session, struct gs_slice subject, struct gs_fault *fault) {
    struct gs_sessions *sessions = session->sessions;
    void *surplus = gs_player_sockets_find_surplus(&sessions->players, subject, GS_PLAYER_SOCKETS_MAX);
    if (surplus != NULL) {
        sessions->config.replace(surplus);
    }
    gs_player_sockets_add(&sessions->players, subject, &session->socket, session->owner);
    const int error = gs_player_claim(sessions->service->player_quotas, subject, GS_PLAYER_SOCKET,
                                      sessions->config.limit, &session->claim, &fault->problem);
    if (surplus != NULL || error == GS_ERATE) {
        gs_player_sockets_probe(&session->socket, sessions->config.wake);
    }
    return error;
}

static int join(struct gs_session *session, struct gs_fault *fault) {
    struct gs_sessions *sessions = session->sessions;
    const struct gs_principal *principal = gs_caller_principal(&session->caller);
    if (sessions->stopped) {
        return gs_fault_set(fault, GS_ESHUTDOWN);
    }
    if (principal->player && join_as_player(session, principal->subject, fault) != 0) {
        return fault->problem.code;
    }
    if (sessions->count >= sessions->config.limit) {
        return gs_problem_set(&fault->problem, GS_EOVERLOADED, NULL, "the limit of %u connected clients is reached",
                              (unsigned)sessions->config.limit);
    }
    session->pipeline = gs_pipeline_open(sessions->pipelines, gs_credentials_account(session->caller.credentials),
                                         session->packed, session->owner);
    TAILQ_INSERT_TAIL(&sessions->open, session, link);
    sessions->count++;
    return 0;
}

struct gs_session *gs_session_open(struct gs_sessions *sessions, const struct gs_caller *caller,
                                   struct gs_request *handshake, struct gs_slice ticket, bool packed, void *owner) {
    GS_ASSERT(!caller->admitted && caller->credentials == NULL);
    struct gs_session *session = malloc(sizeof *session);
    *session = (struct gs_session){.sessions = sessions, .owner = owner, .caller = *caller, .packed = packed};
    int error = gs_service_admit(sessions->service, &session->caller, handshake, ticket);
    error = error == 0 ? join(session, &handshake->fault) : error;
    gs_service_conclude_admission(handshake);
    if (error != 0) {
        gs_session_close(session);
        return NULL;
    }
    return session;
}

bool gs_session_has_listened(const struct gs_session *session) {
    return session->listener != NULL;
}

void gs_session_end(struct gs_session *session) {
    gs_listener_close(session->listener);
    session->listener = NULL;
    session->ended = true;
}

void gs_session_leave(struct gs_session *session) {
    gs_session_end(session);
    gs_pipeline_end_takes(session->pipeline);
}

void gs_session_reject_waiting(struct gs_session *session) {
    gs_pipeline_reject_waiting(session->pipeline);
}

void gs_session_cancel(struct gs_session *session) {
    gs_session_end(session);
    gs_pipeline_cancel(session->pipeline);
}

void gs_session_close(struct gs_session *session) {
    if (session == NULL) {
        return;
    }
    if (session->pipeline != NULL) {
        TAILQ_REMOVE(&session->sessions->open, session, link);
        session->sessions->count--;
    }
    gs_listener_close(session->listener);
    gs_pipeline_close(session->pipeline);
    gs_player_sockets_remove(&session->sessions->players, &session->socket);
    gs_player_release(&session->claim);
    gs_unsent_set(&session->unsent, NULL, 0);
    gs_caller_close(&session->caller);
    free(session);
}

/* `at` is the time at which the token expires. */
static void write_notice(const struct gs_session *session, const char *code, struct gs_buffer *out) {
    int64_t expires_s = gs_caller_principal(&session->caller)->expires_s;
    gs_json_object(out, NULL);
    gs_json_object(out, "notice");
    gs_json_text(out, "code", code);
    gs_json_time(out, "at", (uint64_t)(expires_s < last_second ? expires_s : last_second) * 1000);
    gs_json_end_object(out);
    gs_json_end_object(out);
}

const char *gs_session_check(struct gs_session *session, uint64_t wall_ms) {
    static const char *const reasons[] = {
        [GS_TOKEN_BANNED] = "banned", [GS_TOKEN_EXPIRED] = "token_expired", [GS_TOKEN_REVOKED] = "unauthorized"};
    return reasons[gs_caller_check(session->sessions->service, &session->caller, wall_ms)];
}

void gs_session_tick(struct gs_session *session, uint64_t wall_ms) {
    int64_t expires_s = gs_caller_principal(&session->caller)->expires_s;
    if (gs_service_authenticates(session->sessions->service) && !session->notified &&
        expires_s - (int64_t)(wall_ms / 1000) <= NOTICE_S) {
        struct gs_buffer notice = {0};
        write_notice(session, "token_expires", &notice);
        gs_pipeline_send(session->pipeline, &notice);
        gs_buffer_close(&notice);
        session->notified = true;
    }
}

/* With live queries, the hub sends the notice, so that every change after it was checked against the new token. */
static void confirm_token(struct gs_session *session) {
    struct gs_buffer notice = {0};
    session->notified = false;
    write_notice(session, "token_accepted", &notice);
    if (session->listener == NULL) {
        gs_pipeline_send(session->pipeline, &notice);
    } else {
        gs_listener_renew(session->listener, session->caller.credentials, gs_slice_make(notice.bytes, notice.length));
    }
    gs_buffer_close(&notice);
}

static void renew_token(struct gs_session *session, struct gs_slice value) {
    struct gs_buffer text = {0};
    struct gs_fault fault = {0};
    int error = session->packed ? gs_msgpack_parse(value, 0, &text, &fault.problem)
                                : gs_json_parse((const char *)value.bytes, value.length, 0, &text, &fault.problem);
    if (error != 0 || gs_value_kind(gs_contents_of(&text)) != GS_KIND_STR) {
        error = gs_problem_set(&fault.problem, GS_EINVAL, "/token", "must be a string");
    } else {
        error =
            gs_service_renew(session->sessions->service, &session->caller, gs_item_text(gs_contents_of(&text)), &fault);
    }
    gs_buffer_close(&text);
    if (error == 0) {
        confirm_token(session);
    } else {
        gs_pipeline_send_error(session->pipeline, &fault.problem);
    }
}

static void pass_to_hub(void *context, struct gs_slice message) {
    struct gs_session *session = context;
    struct gs_fault fault = {0};
    if (session->ended) {
        return;
    }
    if (session->listener == NULL) {
        session->listener = gs_listener_open(session->sessions->listeners, session->caller.credentials, session->packed,
                                             session->owner);
    }
    int limited = gs_caller_limit_query(session->sessions->service, &session->caller, &fault);
    if (limited == 0 && session->claim != NULL) {
        limited = gs_player_check_size(message.length, &fault.problem);
    }
    gs_listener_receive(session->listener, message, limited != 0 ? &fault.problem : NULL);
}

static void pass_in_order(struct gs_session *session, struct gs_slice message) {
    const struct gs_message_handler hub = {.handle = pass_to_hub, .context = session};
    if (gs_pipeline_is_idle(session->pipeline)) {
        pass_to_hub(session, message);
    } else {
        gs_query_order_defer(session->pipeline, &session->caller, message, session->packed, hub);
    }
}

void gs_session_note_input(struct gs_session *session, size_t bytes) {
    gs_player_socket_note_input(&session->socket, bytes);
}

bool gs_session_take_ping(struct gs_session *session) {
    const bool needs_ping = session->socket.needs_ping;
    session->socket.needs_ping = false;
    return needs_ping;
}

int gs_session_receive(struct gs_session *session, struct gs_slice message) {
    struct gs_slice value = {0};
    struct gs_problem problem;
    const enum gs_envelope_kind kind = gs_envelope_classify(message, session->packed, &value);
    if (kind == GS_ENVELOPE_REQUEST) {
        gs_pipeline_receive(session->pipeline, &session->caller, value);
        return 0;
    }
    if (message.length > GS_SESSION_MESSAGE_MAX) {
        return GS_ETOOBIG;
    }
    if (kind == GS_ENVELOPE_TOKEN) {
        renew_token(session, value);
    } else if (kind != GS_ENVELOPE_MIXED) {
        pass_in_order(session, message);
    } else {
        (void)gs_problem_set(&problem, GS_EINVAL, NULL, "a message with \"request\" or \"token\" has no other member");
        gs_pipeline_send_error(session->pipeline, &problem);
    }
    return 0;
}

bool gs_session_is_full(const struct gs_session *session) {
    return gs_pipeline_is_full(session->pipeline) || gs_session_is_throttled(session);
}

size_t gs_session_response_bytes(const struct gs_session *session) {
    return gs_pipeline_response_bytes(session->pipeline);
}

bool gs_session_is_throttled(const struct gs_session *session) {
    return gs_player_socket_is_flooded(&session->socket, session->sessions->service->player_rate) ||
           (session->listener != NULL && gs_listener_is_full(session->listener));
}

bool gs_session_is_idle(const struct gs_session *session) {
    return gs_pipeline_is_idle(session->pipeline);
}

uint32_t gs_session_message_max(const struct gs_session *session) {
    return gs_caller_principal(&session->caller)->player ? PLAYER_MESSAGE_MAX : GS_SESSION_REQUEST_MAX;
}

void gs_session_note_unsent(struct gs_session *session, size_t bytes) {
    gs_unsent_set(&session->unsent, gs_credentials_account(session->caller.credentials), bytes);
}

int gs_session_next(struct gs_session *session, struct gs_slice *ret_message) {
    int result = 0;
    for (int i = 0; i < 2 && result == 0; i++) {
        session->listener_next = !session->listener_next;
        if (!session->listener_next) {
            result = gs_pipeline_next(session->pipeline, ret_message);
        } else if (session->listener != NULL) {
            result = gs_listener_next(session->listener, ret_message);
        }
    }
    return result;
}
