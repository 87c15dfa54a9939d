#include "node/service/live/session.h"

#include "node/base/assertion.h"
#include "node/runtime/gateway/news.h"
#include "node/service/access/client.h"
#include "node/service/context.h"
#include "node/service/live/hub.h"

#include <globalstate/json_document.h>

#include <stdlib.h>

enum { NOTICE_S = 30 /* before a token expires */ };

struct gs_sessions {
    struct gs_service *service;
    struct gs_hub hub;
    uint32_t limit;
    bool stopped;
};

struct gs_session {
    struct gs_sessions *sessions;
    struct gs_caller caller;
    struct gs_client *client;
    bool notified; /* that its token is about to expire */
};

struct gs_sessions *gs_sessions_new(struct gs_service *service, const struct gs_sessions_config *config) {
    GS_ASSERT(config->changed != NULL && config->wake != NULL);
    struct gs_sessions *sessions = calloc(1, sizeof *sessions);
    if (sessions == NULL) {
        return NULL;
    }
    sessions->service = service;
    sessions->limit = config->limit;
    if (gs_hub_open(&sessions->hub, service->gateway, service->region, config->wake) != 0) {
        free(sessions);
        return NULL;
    }
    gs_news_listen(gs_gateway_news(service->gateway), config->changed, config->context);
    return sessions;
}

void gs_sessions_stop(struct gs_sessions *sessions) {
    if (sessions != NULL && !sessions->stopped) {
        sessions->stopped = true;
        gs_news_listen(gs_gateway_news(sessions->service->gateway), NULL, NULL);
    }
}

void gs_sessions_free(struct gs_sessions *sessions) {
    if (sessions != NULL) {
        GS_ASSERT(sessions->hub.client_count == 0);
        gs_sessions_stop(sessions);
        gs_hub_close(&sessions->hub);
        free(sessions);
    }
}

uint32_t gs_sessions_count(const struct gs_sessions *sessions) {
    return sessions->hub.client_count;
}

void gs_sessions_visit(struct gs_sessions *sessions, void (*visit)(void *owner)) {
    for (struct gs_client *client = sessions->hub.clients; client != NULL; client = client->next) {
        visit(client->owner);
    }
}

uint32_t gs_sessions_turn(struct gs_sessions *sessions) {
    return gs_hub_turn(&sessions->hub);
}

bool gs_sessions_need_turn(const struct gs_sessions *sessions) {
    return sessions->hub.waiting > 0;
}

void gs_sessions_rest(struct gs_sessions *sessions) {
    gs_tail_rest(&sessions->hub.tail);
}

static int join(struct gs_session *session, void *owner, struct gs_fault *fault) {
    struct gs_sessions *sessions = session->sessions;
    if (sessions->hub.client_count >= sessions->limit || sessions->stopped) {
        return gs_problem_set(&fault->problem, GS_EOVERLOADED, NULL, "the limit of %u connected clients is reached",
                              (unsigned)sessions->limit);
    }
    session->client = gs_hub_join(&sessions->hub, gs_caller_principal(&session->caller), owner);
    return session->client == NULL ? gs_fault_set(fault, GS_ENOMEM) : 0;
}

struct gs_session *gs_session_open(struct gs_sessions *sessions, const struct gs_caller *caller,
                                   struct gs_request *handshake, struct gs_slice ticket, void *owner) {
    GS_ASSERT(!caller->admitted && caller->credentials == NULL);
    struct gs_caller rejected = *caller;
    struct gs_session *session = malloc(sizeof *session);
    if (session == NULL) {
        (void)gs_fault_set(&handshake->fault, GS_ENOMEM);
    } else {
        *session = (struct gs_session){.sessions = sessions, .caller = *caller};
    }
    int error = gs_service_admit(sessions->service, session != NULL ? &session->caller : &rejected, handshake, ticket);
    error = error == 0 && session != NULL ? join(session, owner, &handshake->fault) : error;
    gs_service_conclude_admission(handshake);
    if (error != 0) {
        gs_session_close(session);
        return NULL;
    }
    return session;
}

void gs_session_close(struct gs_session *session) {
    if (session == NULL) {
        return;
    }
    if (session->client != NULL) {
        gs_hub_leave(&session->sessions->hub, session->client);
    }
    gs_caller_close(&session->caller);
    free(session);
}

static void announce_expiry(struct gs_session *session, int64_t expires_s) {
    struct gs_buffer notice = {0};
    gs_json_object(&notice, NULL);
    gs_json_object(&notice, "notice");
    gs_json_text(&notice, "code", "token_expires");
    gs_json_time(&notice, "at", (uint64_t)expires_s * 1000);
    gs_json_end_object(&notice);
    gs_json_end_object(&notice);
    gs_client_reply(session->client, &notice);
    gs_buffer_close(&notice);
    session->notified = true;
    session->sessions->hub.wake(session->client->owner);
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
        announce_expiry(session, expires_s);
    }
}

int gs_session_receive(struct gs_session *session, struct gs_slice message) {
    struct gs_fault fault = {0};
    int limited = gs_caller_limit(session->sessions->service, &session->caller, &fault);
    return gs_hub_hear(&session->sessions->hub, session->client, message, limited != 0 ? &fault.problem : NULL);
}

size_t gs_session_backlog(const struct gs_session *session) {
    return session->client->replies.length;
}

bool gs_session_has_more(const struct gs_session *session) {
    return gs_client_has_more(session->client);
}

int gs_session_next(struct gs_session *session, struct gs_buffer *out) {
    return gs_hub_next(&session->sessions->hub, session->client, out);
}
