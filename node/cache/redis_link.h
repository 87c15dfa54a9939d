/* One connection to Redis on a libuv loop: commands go out, replies come in, in the same order.
 *
 * hiredis reads the protocol and nothing else. Its own connections keep what a peer does not read without a bound,
 * resolve names on the loop, and its adapter for libuv never tells that connecting failed; so the socket is libuv's
 * here. Private to node/cache; everything on the loop's thread. */
#ifndef GS_NODE_CACHE_REDIS_LINK_H
#define GS_NODE_CACHE_REDIS_LINK_H

#include "node/cache/redis_url.h"

#include <globalstate/memory.h>

#include <uv.h>

enum { GS_REDIS_REPLY_BYTES_MAX = 8 * 1024 * 1024 }; /* a longer one is nonsense */

enum gs_redis_kind { GS_REDIS_NIL, GS_REDIS_BYTES, GS_REDIS_STATUS, GS_REDIS_ERROR, GS_REDIS_NUMBER };

struct gs_redis_reply {
    enum gs_redis_kind kind;
    struct gs_slice bytes; /* BYTES, STATUS, ERROR; borrowed for the call */
};

struct gs_redis_link;

/* Never called from within a function of this header, nor after gs_redis_link_close, but for `closed`. */
struct gs_redis_link_events {
    void *context;
    void (*connected)(void *context);
    void (*replied)(void *context, const struct gs_redis_reply *reply);
    /* It could not be made, broke, or brought nonsense: `reason` is one line. Nothing else comes; close it. */
    void (*lost)(void *context, const char *reason);
    void (*closed)(void *context); /* after gs_redis_link_close, when its memory is free */
};

/* `local`: over a Unix socket. NULL: out of memory. */
struct gs_redis_link *gs_redis_link_new(uv_loop_t *loop, bool local, const struct gs_redis_link_events *events);

/* Begins to connect, once. Of a name with several addresses the attempt's number picks one, in turn. GS_EIO. */
int gs_redis_link_connect(struct gs_redis_link *link, const struct gs_redis_url *url, uint32_t attempt);

/* Appends a command of `count` words, as Redis reads it. */
void gs_redis_write_command(const struct gs_slice *words, size_t count, struct gs_buffer *out);

/* Only once it is connected. Takes the contents of `commands` on success. The caller bounds what is on its
 * way. GS_ENOMEM, GS_EIO. */
int gs_redis_link_send(struct gs_redis_link *link, struct gs_buffer *commands);

void gs_redis_link_close(struct gs_redis_link *link);

#endif
