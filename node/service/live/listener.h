/* The hub's thread, and the connection between it and the front's thread.
 *
 * The hub (hub.h) waits for the core and reads the store, so it runs on a thread of its own, where it delays no
 * request. A listener is one client of the hub. The front passes it the client's messages, and takes the messages that
 * the hub has built. The hub builds a listener's next batch only after the front has taken the previous one, so a
 * client that does not read holds two batches at most.
 *
 * The front's thread calls every function. Only gs_listeners_stop and gs_listeners_free block. */
#ifndef GS_NODE_SERVICE_LIVE_LISTENER_H
#define GS_NODE_SERVICE_LIVE_LISTENER_H

#include "node/service/service.h"

struct gs_listener;
struct gs_listeners;

enum { GS_LISTENER_BACKLOG_MAX = 262144 /* bytes of the client's messages that the hub has not handled */ };

/* Starts the thread, which calls `notify` with a lock held to schedule gs_listeners_collect. A service has at most one
 * set of listeners, which borrows it. Returns NULL without memory or a thread. */
struct gs_listeners *gs_listeners_new(struct gs_service *service, void (*notify)(void *context), void *context);
/* Ends the thread. The call may be repeated. NULL is allowed. */
void gs_listeners_stop(struct gs_listeners *listeners);
/* Every listener must have been closed. NULL is allowed. */
void gs_listeners_free(struct gs_listeners *listeners);
/* Calls `wake` with the owner of each listener that has new messages, or whose backlog has shrunk. `wake` must not call
 * this module. */
void gs_listeners_collect(struct gs_listeners *listeners, void (*wake)(void *owner));

/* Retains the credentials. `packed`: all messages are MessagePack. Returns NULL when out of memory. */
struct gs_listener *gs_listener_open(struct gs_listeners *listeners, struct gs_credentials *credentials, bool packed,
                                     void *owner);
/* NULL is allowed. */
void gs_listener_close(struct gs_listener *listener);

/* Copies a message for gs_hub_receive, which describes `limited`. Returns 0 or GS_ENOMEM. */
int gs_listener_receive(struct gs_listener *listener, struct gs_slice message, const struct gs_problem *limited);
/* Retains new credentials. After the messages received so far, the hub checks the live queries against them and sends
 * `notice`, which is JSON and is copied. Returns 0 or GS_ENOMEM. */
int gs_listener_renew(struct gs_listener *listener, struct gs_credentials *credentials, struct gs_slice notice);
/* Returns true if the front must not read from the connection until a later `wake`. */
bool gs_listener_is_full(const struct gs_listener *listener);

/* Returns the next message like gs_outbox_take. After an error, the front closes the connection, and the client resumes
 * from its cursor. */
int gs_listener_next(struct gs_listener *listener, struct gs_slice *ret_message);

#endif
