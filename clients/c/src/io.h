/* The I/O thread. It runs HTTP transfers and WebSockets, and makes no decisions about retries. DNS lookups, loading
 * certificates and TLS handshakes take milliseconds even with nonblocking sockets, so they cannot run in a game loop.
 */
#ifndef GS_CLIENTS_C_IO_H
#define GS_CLIENTS_C_IO_H

#include "message.h"

struct gs_io;

/* Starts the I/O thread, or returns NULL if resources run out. `shards` is 0 without shards. `ca_file` is copied, and
 * may be NULL.
 *
 * An *endpoint* is one shard in one region, and has the number shard * `regions` + region. Each endpoint may have one
 * WebSocket. */
struct gs_io *gs_io_new(size_t regions, size_t shards, const char *ca_file);
/* Makes the I/O thread close all connections, call `release` and exit. Does not wait. Only gs_io_has_stopped and
 * gs_io_free may follow. */
void gs_io_stop(struct gs_io *io, void (*release)(void *context), void *context);
bool gs_io_has_stopped(struct gs_io *io);
/* Waits for the I/O thread to exit. Call gs_io_stop first. */
void gs_io_free(struct gs_io *io);

/* Passes the message, and its ownership, to the I/O thread, which handles messages in order. */
void gs_io_send(struct gs_io *io, struct gs_message *message);
/* Moves the messages that the I/O thread has produced to `queue`. The I/O thread stops reading WebSockets while 16 MiB
 * of messages wait for this call. */
void gs_io_receive(struct gs_io *io, struct gs_messages *queue);
/* Blocks until a message is delivered, or for at most `timeout_ms`. */
void gs_io_wait(struct gs_io *io, uint32_t timeout_ms);

#endif
