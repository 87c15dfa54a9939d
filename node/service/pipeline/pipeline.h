/* A pipeline runs the requests of one connection concurrently, and queues their responses.
 *
 * Every request goes through gs_service_submit, with the token that the connection had when the request arrived.
 * Requests that name the same aggregate take effect in the order of arrival (ordering.h).
 *
 * Only the front's thread calls these functions. None of them blocks. */
#ifndef GS_NODE_SERVICE_PIPELINE_PIPELINE_H
#define GS_NODE_SERVICE_PIPELINE_PIPELINE_H

#include "node/model/command.h"
#include "node/service/service.h"

struct gs_pipeline;
struct gs_pipelines;

enum {
    GS_PIPELINE_REQUESTS_MAX = 1024,         /* the most requests in progress */
    GS_PIPELINE_BYTES_MAX = 8 * 1024 * 1024, /* the total size of those requests and of queued responses */
    GS_PIPELINE_DEFERRED_MAX = 512 * 1024,   /* bytes of memory for deferred messages */
    GS_PIPELINE_OVERLOAD_MS = 5000           /* requests fail after the core has accepted no command for this long */
};

struct gs_pipelines_config {
    /* Any thread may call it, with locks held: it must only schedule gs_pipelines_work. */
    void (*notify)(void *context);
    void *context;
    /* The pipeline of `owner` has a new message, or a request of it has ended. It must not call this module. */
    void (*wake)(void *owner);
};

/* The state that the pipelines of one thread share. Borrows the service. Returns NULL when out of memory. */
struct gs_pipelines *gs_pipelines_new(struct gs_service *service, const struct gs_pipelines_config *config);
/* Every pipeline must be closed, and gs_pipelines_busy false. NULL is allowed. */
void gs_pipelines_free(struct gs_pipelines *pipelines);
/* Returns true while a request is in progress, even one of a closed pipeline. */
bool gs_pipelines_busy(const struct gs_pipelines *pipelines);
/* Resumes requests, and submits their commands to the core together. The front calls it before each wait for events.
 * Returns the milliseconds after which it is due again even without `notify`, or -1. */
int64_t gs_pipelines_work(struct gs_pipelines *pipelines);

/* `account` is a player's or NULL, and is borrowed until gs_pipeline_close. `packed`: all messages are MessagePack.
 * Returns NULL when out of memory. */
struct gs_pipeline *gs_pipeline_open(struct gs_pipelines *pipelines, struct gs_account *account, bool packed,
                                     void *owner);
/* The client may read no further response, so `take` requests end without leasing events. */
void gs_pipeline_end_takes(struct gs_pipeline *pipeline);
/* Rejects the requests that have not started, or are in a cancellable wait, with GS_ETIMEOUT. A write that has reached
 * the core gets its own result. The call may be repeated. */
void gs_pipeline_reject_waiting(struct gs_pipeline *pipeline);
/* Discards all messages. Requests that have not started never will, and the others are cancelled (gs_service_cancel).
 * The call may be repeated. */
void gs_pipeline_cancel(struct gs_pipeline *pipeline);
/* Cancels, and frees the pipeline when its last request has ended. NULL is allowed. */
void gs_pipeline_close(struct gs_pipeline *pipeline);

/* Copies and starts a request; `value` is that of the member "request". `caller` is admitted, and is copied. An
 * invalid request gets an error response. GS_ENOMEM: close the connection. */
int gs_pipeline_receive(struct gs_pipeline *pipeline, const struct gs_caller *caller, struct gs_slice value);

struct gs_message_handler {
    int (*handle)(void *context, struct gs_slice message); /* an error ends the connection */
    void *context;
};

/* Copies a message that is not a request, and handles it when it is first in the request queues with these names. That
 * may happen during this call, but not after gs_pipeline_cancel. After GS_ENOMEM, close the connection. */
int gs_pipeline_defer(struct gs_pipeline *pipeline, const struct gs_caller *caller, struct gs_slice message,
                      const struct gs_read_key *names, uint32_t count, struct gs_message_handler handler);
/* Calls `visit` with the name of each nonempty request queue. The names stay valid until the pipeline advances. */
void gs_pipeline_visit_queues(const struct gs_pipeline *pipeline,
                              void (*visit)(void *context, struct gs_slice type, struct gs_slice id), void *context);

/* Returns true if the front must not read from the connection until a later `wake`, or until it has taken messages. */
bool gs_pipeline_is_full(const struct gs_pipeline *pipeline);
/* Returns true if no request is in progress and no message is queued. */
bool gs_pipeline_is_idle(const struct gs_pipeline *pipeline);

/* Queues a message that is not a response. It is given as JSON. */
void gs_pipeline_send(struct gs_pipeline *pipeline, const struct gs_buffer *json);
/* Queues {"error":…}. */
void gs_pipeline_send_error(struct gs_pipeline *pipeline, const struct gs_problem *problem);
/* Returns the next message like gs_outbox_take. */
int gs_pipeline_next(struct gs_pipeline *pipeline, struct gs_slice *ret_message);

#endif
