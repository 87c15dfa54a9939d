/* Purges changed aggregates from an HTTP cache in front of the node. It posts {"keys":["news/today"]} to GS_PURGE_URL,
 * with the same keys, separated by spaces, in the header Surrogate-Key.
 *
 * A separate thread makes one call at a time. Keys that arrive within GS_PURGE_GATHER_MS are deduplicated and sent
 * together. A failed call is retried with any new keys, after an increasing delay or its Retry-After. Above
 * GS_PURGE_KEYS_MAX keys, each further key is replaced by its type's key, which purges all aggregates of the type.
 * Pending keys are lost if the node stops; the cached responses then expire normally.
 *
 * A purge does not affect a response that the cache is still fetching, so each key is sent again after
 * GS_PURGE_REPEAT_MS. */
#ifndef GS_NODE_SERVE_PURGER_H
#define GS_NODE_SERVE_PURGER_H

#include <globalstate/memory.h>

struct gs_purger;

enum {
    GS_PURGE_GATHER_MS = 50,
    GS_PURGE_KEYS_MAX = 10000,
    GS_PURGE_CALL_BYTES_MAX = 4000, /* the size of one call's keys; caches accept header fields of 8 KB */
    GS_PURGE_CALL_KEYS_MAX = 256,   /* the most keys that the Fastly CDN accepts in one call */
    GS_PURGE_REPEAT_MS = 5000, /* the delay until a key is purged again; deploy/varnish.vcl allows no longer fetch */
    GS_PURGE_RETRY_AFTER_MAX_S = 600,
    GS_PURGE_TIMEOUT_MS = 5000,
    GS_PURGE_PAUSE_MS = 100, /* the delay after a failure, which doubles with each further one */
    GS_PURGE_PAUSE_MAX_MS = 5000
};

/* Starts the thread that posts cache purges to `url`. `header` is an HTTP header ("NAME: VALUE") to send with each, or
 * NULL. Both strings are copied. Returns NULL if libcurl rejects the URL or the thread cannot start. */
struct gs_purger *gs_purger_new(const char *url, const char *header);
/* Frees the purger, and aborts any HTTP request in progress within a second. NULL is allowed. */
void gs_purger_free(struct gs_purger *purger);

/* Queues the key TYPE or TYPE/ID to be purged from the HTTP cache, and does not wait. Does nothing if `purger` is
 * NULL. */
void gs_purger_put(struct gs_purger *purger, struct gs_slice key);

#endif
