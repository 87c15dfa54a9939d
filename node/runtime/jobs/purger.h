/* Tells a cache in front of the node what has changed: POST {"keys":["news/today"]} to GS_PURGE_URL, and the same keys,
 * with blanks between them, in the header field Surrogate-Key.
 *
 * A thread of its own does the calls, one at a time. Keys that come within GS_PURGE_GATHER_MS go together, each once. A
 * call that fails is made again, after ever longer pauses or its Retry-After, with what has come since. Of more than
 * GS_PURGE_KEYS_MAX keys the further ones are given up for that of their type, which stands for all of its aggregates.
 * What is still to be told when the node stops is lost, as is what there is no memory for: the cache is then as old as
 * it may be, and no older.
 *
 * A purge does not reach an answer that the cache is still fetching, so each key is sent once more after
 * GS_PURGE_REPEAT_MS. */
#ifndef GS_NODE_SERVE_PURGER_H
#define GS_NODE_SERVE_PURGER_H

#include <globalstate/memory.h>

struct gs_purger;

enum {
    GS_PURGE_GATHER_MS = 50,
    GS_PURGE_KEYS_MAX = 10000,
    GS_PURGE_CALL_BYTES_MAX = 4000, /* of the keys in one call: caches take header fields of 8 KB */
    GS_PURGE_CALL_KEYS_MAX = 256,   /* Fastly's limit */
    GS_PURGE_REPEAT_MS = 5000,      /* the longest fetch of deploy/varnish.vcl */
    GS_PURGE_RETRY_AFTER_MAX_S = 600,
    GS_PURGE_TIMEOUT_MS = 5000,
    GS_PURGE_PAUSE_MS = 100, /* after a failure; doubled with each further one … */
    GS_PURGE_PAUSE_MAX_MS = 5000
};

/* `header` is a line "NAME: VALUE" for every call, or NULL. Both are copied. NULL when there is no memory or no thread.
 */
struct gs_purger *gs_purger_new(const char *url, const char *header);
/* Breaks off a call that is under way, within a second. NULL is allowed. */
void gs_purger_free(struct gs_purger *purger);

/* TYPE or TYPE/ID. Never waits for a call. NULL: nobody is told. */
void gs_purger_put(struct gs_purger *purger, struct gs_slice key);

#endif
