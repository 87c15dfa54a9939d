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
    GS_PIPELINE_REQUESTS_MAX = 1024, /* the most requests in progress on one connection */
    /* the limit for the total size of a connection's requests in progress and queued responses */
    GS_PIPELINE_BYTES_MAX = 8 * 1024 * 1024,
    /* the limit, in bytes, for a connection's messages that wait for earlier requests (gs_pipeline_defer) */
    GS_PIPELINE_DEFERRED_MAX = 512 * 1024,
    GS_PIPELINE_OVERLOAD_MS = 5000 /* requests fail after the core has accepted no command for this long */
};

struct gs_pipelines_config {
    /* Called when a request can continue. It can run on any thread with locks held, so it must only schedule a call of
     * gs_pipelines_work. */
    void (*notify)(void *context);
    void *context;
    /* Called when the pipeline of `owner` has a new message to send, or one of its requests has ended. The callback
     * must not call this module. */
    void (*wake)(void *owner);
};

/* Creates the state that all pipelines of one thread share; a pipeline runs the requests of one connection. Borrows the
 * service. */
struct gs_pipelines *gs_pipelines_new(struct gs_service *service, const struct gs_pipelines_config *config);
/* Every pipeline must be closed, and gs_pipelines_busy false. NULL is allowed. */
void gs_pipelines_free(struct gs_pipelines *pipelines);
/* Returns true while a request is in progress, even one of a closed pipeline. */
bool gs_pipelines_busy(const struct gs_pipelines *pipelines);
/* Resumes the requests that can continue, and submits their commands together to the node's state machine (the core).
 * Call it before each wait for I/O. Returns the milliseconds after which it must be called again, or -1 if only the
 * `notify` callback makes that necessary. */
int64_t gs_pipelines_work(struct gs_pipelines *pipelines);

/* Creates the pipeline that runs one connection's requests. `account` tracks a player's resource use, and is borrowed
 * until gs_pipeline_close; it is NULL for other clients. If `packed` is true, all messages are MessagePack. */
struct gs_pipeline *gs_pipeline_open(struct gs_pipelines *pipelines, struct gs_account *account, bool packed,
                                     void *owner);
/* Ends the connection's `take` requests without leasing events. Call it when the client might not read any more
 * responses. */
void gs_pipeline_end_takes(struct gs_pipeline *pipeline);
/* Rejects the requests that have not started, or are in a cancellable wait, with GS_ETIMEOUT. A write that is already
 * being executed finishes normally. The call may be repeated. */
void gs_pipeline_reject_waiting(struct gs_pipeline *pipeline);
/* Discards all messages. Requests that have not started never will, and the others are cancelled (gs_service_cancel).
 * The call may be repeated. */
void gs_pipeline_cancel(struct gs_pipeline *pipeline);
/* Cancels the pipeline's requests, and frees the pipeline when the last one has ended. NULL is allowed. */
void gs_pipeline_close(struct gs_pipeline *pipeline);

/* Starts the request in `value`, the "request" member of a client's message. `caller` must have passed
 * gs_service_admit. Both arguments are copied. An invalid request gets an error response. */
void gs_pipeline_receive(struct gs_pipeline *pipeline, const struct gs_caller *caller, struct gs_slice value);

struct gs_message_handler {
    void (*handle)(void *context, struct gs_slice message);
    void *context;
};

/* Copies a message that is not a request, and passes it to `handler` once the connection's earlier requests and
 * messages for `names` have finished. That may happen during this call, but not after gs_pipeline_cancel. */
void gs_pipeline_defer(struct gs_pipeline *pipeline, const struct gs_caller *caller, struct gs_slice message,
                       const struct gs_read_key *names, uint32_t count, struct gs_message_handler handler);
/* Calls `visit` with each type and id for which the connection has an unfinished request or a deferred message. The
 * names stay valid until one of these ends. */
void gs_pipeline_visit_queues(const struct gs_pipeline *pipeline,
                              void (*visit)(void *context, struct gs_slice type, struct gs_slice id), void *context);

/* Returns true if reading from the connection must pause (backpressure). Check again after the next `wake` callback, or
 * after taking messages with gs_pipeline_next. */
bool gs_pipeline_is_full(const struct gs_pipeline *pipeline);
/* Returns true if no request is in progress and no message is queued. */
bool gs_pipeline_is_idle(const struct gs_pipeline *pipeline);
/* Returns the size of the queue of unsent messages. */
size_t gs_pipeline_response_bytes(const struct gs_pipeline *pipeline);

/* Queues a message that is not a response. It is given as JSON. */
void gs_pipeline_send(struct gs_pipeline *pipeline, const struct gs_buffer *json);
/* Queues the message {"error":…}, which reports `problem` to the client. */
void gs_pipeline_send_error(struct gs_pipeline *pipeline, const struct gs_problem *problem);
/* Takes the next message to send, which is borrowed until the next call on the pipeline. Returns 1 with a message, 0 if
 * there is none, or GS_ENOMEM if a message was lost. */
int gs_pipeline_next(struct gs_pipeline *pipeline, struct gs_slice *ret_message);

#endif
