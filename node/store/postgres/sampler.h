/* Keeps erased values out of the server's statistics (sql/postgresql/0020_samples.sql). Private to the PostgreSQL
 * engine.
 *
 * A *pass* deletes the samples of players' values. It runs every minute, on a thread and a short-lived connection of
 * its own. After an erasure or a start, a pass runs at once, and also *renews* the samples that it cannot delete.
 * Whatever may still have an erased value is logged as `samples_remain`. A renewal that has failed is retried. */
#ifndef GS_NODE_STORE_POSTGRES_SAMPLER_H
#define GS_NODE_STORE_POSTGRES_SAMPLER_H

#include "node/base/system/background.h"

#include <stddef.h>

/* Zero-initialize. */
struct gs_pg_sampler {
    struct gs_background job;
    const char *url;
    atomic_bool is_running;
    _Atomic uint64_t erasures, handled; /* `handled` of them preceded a pass that has ended */
    _Atomic uint64_t stops;             /* a change ends the wait for the server */
    uint64_t renew_ms, pause_ms;        /* the next renewal without an erasure, and the backoff before it */
    size_t reported;                    /* the length of the last list of names, which shows a change */
};

/* Does nothing after the first call. `url` is borrowed until the sampler is closed. */
void gs_pg_sampler_start(struct gs_pg_sampler *sampler, const char *url);
/* The tables no longer have some erased values. Any thread may call these two functions. */
void gs_pg_sampler_note_erasure(struct gs_pg_sampler *sampler);
/* Whether a running sampler has yet to end a pass that began after the last erasure. */
bool gs_pg_sampler_is_behind(const struct gs_pg_sampler *sampler);
/* Abandons the current pass. */
void gs_pg_sampler_close(struct gs_pg_sampler *sampler);

#endif
