/* Passes messages between the WebSocket server (the "front") and the hub (hub.h), which serves live queries.
 *
 * The hub waits for the core and reads the store, so it runs on a thread of its own, where it delays no request. A
 * listener is one client of the hub. The front passes it the client's messages, and takes the messages that the hub has
 * built. The hub builds a listener's next batch of messages only after the front has taken the previous one, so a
 * client that does not read holds two batches at most.
 *
 * The front's thread calls every function. Only gs_listeners_stop and gs_listeners_free block. */
#ifndef GS_NODE_SERVICE_LIVE_LISTENER_H
#define GS_NODE_SERVICE_LIVE_LISTENER_H

#include "node/service/service.h"

struct gs_listener;
struct gs_listeners;

enum { GS_LISTENER_BACKLOG_MAX = 262144 /* bytes of the client's messages that the hub has not handled */ };

/* Starts the thread that serves live queries. That thread calls `notify` with a lock held, and `notify` must schedule a
 * call of gs_listeners_collect. `service` is borrowed, and can have only one gs_listeners. Returns NULL if the thread
 * cannot start. */
struct gs_listeners *gs_listeners_new(struct gs_service *service, void (*notify)(void *context), void *context);
/* Ends the thread that serves live queries. The call may be repeated. NULL is allowed. */
void gs_listeners_stop(struct gs_listeners *listeners);
/* Every listener must have been closed. NULL is allowed. */
void gs_listeners_free(struct gs_listeners *listeners);
/* Calls `wake` with the owner of each listener that has new messages, or whose backlog has shrunk. `wake` must not call
 * this module. */
void gs_listeners_collect(struct gs_listeners *listeners, void (*wake)(void *owner));

/* Creates the listener for one connection, and takes a reference to `credentials`. If `packed` is set, all messages are
 * MessagePack instead of JSON. */
struct gs_listener *gs_listener_open(struct gs_listeners *listeners, struct gs_credentials *credentials, bool packed,
                                     void *owner);
/* NULL is allowed. */
void gs_listener_close(struct gs_listener *listener);

/* Queues a copy of a client's message for the thread that serves live queries. If `limited` is not NULL, a `subscribe`
 * message is rejected with that problem. */
void gs_listener_receive(struct gs_listener *listener, struct gs_slice message, const struct gs_problem *limited);
/* Replaces the listener's credentials, and takes a reference to the new ones. Once the client's earlier messages are
 * handled, its live queries are checked against the new credentials, and it is sent a copy of the JSON message
 * `notice`. */
void gs_listener_renew(struct gs_listener *listener, struct gs_credentials *credentials, struct gs_slice notice);
/* Returns true if too many of the client's messages are waiting to be handled. The caller must then stop reading from
 * the connection until gs_listeners_collect wakes it. */
bool gs_listener_is_full(const struct gs_listener *listener);

/* Takes the next message for the client, which is borrowed until the next call. Returns 1, 0 if there is none, or
 * GS_ENOMEM if a message was lost or could not be built. After an error, the caller must close the connection, and the
 * client resumes from its cursor. */
int gs_listener_next(struct gs_listener *listener, struct gs_slice *ret_message);

#endif
