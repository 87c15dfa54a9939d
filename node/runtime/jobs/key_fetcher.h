/* Keeps an identity provider's key set current, on a thread of its own. The `accept` callback parses the set.
 *
 * The set is fetched at startup, every `refresh_ms`, when a standby takes over, and on request. After a failure, the
 * last set stays in use and the fetch is repeated. A set from a URL is saved (saved_keys.h) before it is used. */
#ifndef GS_NODE_RUNTIME_JOBS_KEY_FETCHER_H
#define GS_NODE_RUNTIME_JOBS_KEY_FETCHER_H

#include "node/runtime/jobs/key_source.h"

struct gs_key_fetcher;
struct gs_lease;

enum {
    GS_KEY_FETCH_PAUSE_MS = 10000, /* the delay after a failed fetch, and between fetches for unknown keys */
    GS_KEY_FETCH_WAIT_MS = 1000    /* the longest time for which a caller waits for a fetch */
};

/* All pointers are borrowed until gs_key_fetcher_free returns. */
struct gs_key_fetcher_config {
    struct gs_key_source source;
    uint64_t refresh_ms;
    const char *data_directory;
    const char *database_url;
    struct gs_lease *lease; /* NULL without GS_STANDBY */
    /* Returns 0 if `text` is a key set, and then puts it in use if `install` is set. Calls never overlap. */
    int (*accept)(void *context, struct gs_slice text, bool install, struct gs_problem *problem);
    void *context;
};

struct gs_key_fetcher_status {
    uint64_t successes, failures;
    uint64_t fetched_ms;                /* wall time at which the set in use was fetched; 0: there is none */
    uint64_t failing_since_ms;          /* wall clock; 0: the last fetch succeeded, or the first is in progress */
    char reason[GS_PROBLEM_DETAIL_MAX]; /* the reason for the last failure */
};

/* Starts fetching the identity provider's key set. If the source is a file, it is read at once, and invalid contents
 * are an error. If it is a URL, the saved copy of the set is installed, and the call waits briefly for the first
 * download, so that a restarted node rejects no valid token. */
int gs_key_fetcher_new(const struct gs_key_fetcher_config *config, struct gs_key_fetcher **ret_fetcher,
                       struct gs_problem *problem);
/* NULL is allowed. */
void gs_key_fetcher_free(struct gs_key_fetcher *fetcher);

/* Any thread may call the remaining functions. */

/* Schedules a fetch of the key set as soon as GS_KEY_FETCH_PAUSE_MS allows, and does not wait. Call it when a token
 * names an unknown key. */
void gs_key_fetcher_request(struct gs_key_fetcher *fetcher);
/* Fetches the identity provider's key set now. Waits briefly for the result if the source is a file. */
void gs_key_fetcher_reload(struct gs_key_fetcher *fetcher);
void gs_key_fetcher_get_status(struct gs_key_fetcher *fetcher, struct gs_key_fetcher_status *ret_status);

#endif
