/* One pipelined connection to Redis on a libuv loop.
 *
 * hiredis only parses the protocol, and libuv handles the socket. Connections of hiredis buffer output without a limit
 * and resolve names on the loop, and its libuv adapter does not report a failure to connect. This header is private to
 * node/cache, and all calls run on the loop's thread. */
#ifndef GS_NODE_CACHE_REDIS_LINK_H
#define GS_NODE_CACHE_REDIS_LINK_H

#include "node/cache/redis_url.h"

#include <globalstate/memory.h>

#include <uv.h>

enum { GS_REDIS_REPLY_BYTES_MAX = 8 * 1024 * 1024 }; /* A longer reply is a protocol error. */

enum gs_redis_kind { GS_REDIS_NIL, GS_REDIS_BYTES, GS_REDIS_STATUS, GS_REDIS_ERROR, GS_REDIS_NUMBER };

struct gs_redis_reply {
    enum gs_redis_kind kind;
    struct gs_slice bytes; /* the content of a BYTES, STATUS or ERROR reply; valid during the callback */
};

struct gs_redis_link;

/* These callbacks never run within a function of this header. After gs_redis_link_close, only `closed` runs. */
struct gs_redis_link_events {
    void *context;
    void (*connected)(void *context);
    void (*replied)(void *context, const struct gs_redis_reply *reply);
    /* Reports a connection failure or protocol error, with a one-line `reason`. No more events follow; close the
     * link. */
    void (*lost)(void *context, const char *reason);
    void (*closed)(void *context); /* runs after gs_redis_link_close, once the link's memory is freed */
};

/* Creates an unconnected link to Redis. `local` selects a Unix socket instead of TCP. */
struct gs_redis_link *gs_redis_link_new(uv_loop_t *loop, bool local, const struct gs_redis_link_events *events);

/* Starts connecting; call it once. `attempt` selects among a host's addresses, round-robin. May return GS_EIO. */
int gs_redis_link_connect(struct gs_redis_link *link, const struct gs_redis_url *url, uint32_t attempt);

/* Encodes a command of `count` words in the Redis protocol, and appends it to `out`. */
void gs_redis_write_command(const struct gs_slice *words, size_t count, struct gs_buffer *out);

/* Sends commands on a connected link, and takes the contents of `commands` on success. The caller must limit the data
 * in flight. Errors: GS_EIO. */
int gs_redis_link_send(struct gs_redis_link *link, struct gs_buffer *commands);

void gs_redis_link_close(struct gs_redis_link *link);

#endif
