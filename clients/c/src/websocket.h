/* A WebSocket on a connection that libcurl has established. wslay does the framing. Only the I/O thread uses this. */
#ifndef GS_CLIENTS_C_WEBSOCKET_H
#define GS_CLIENTS_C_WEBSOCKET_H

#include "message.h"

/* Creates a WebSocket on the connected libcurl handle of `owner`, a GS_MESSAGE_OPEN message that it borrows. The
 * WebSocket appends incoming messages to `received`. Returns NULL when out of memory. */
struct gs_websocket *gs_websocket_new(struct gs_message *owner, struct gs_messages *received);
void gs_websocket_free(struct gs_websocket *socket);

/* Queues a text message, or a ping if the text is empty. Returns false if the connection must be closed. */
bool gs_websocket_send(struct gs_websocket *socket, const struct gs_text *text);
/* Sends queued output, and reads a bounded amount of input if `may_read` is true. Sets `*ret_wait` to the socket events
 * to poll for, and sets `*ret_more` if input may remain. Returns false when the connection has ended. The reason is
 * then in the `response` of the message passed to gs_websocket_new. */
bool gs_websocket_run(struct gs_websocket *socket, bool may_read, struct curl_waitfd *ret_wait, bool *ret_more);

#endif
