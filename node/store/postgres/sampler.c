#include "node/store/postgres/sampler.h"

#include "node/base/clock.h"
#include "node/base/system/log.h"
#include "node/store/postgres/impl.h"

#include <stdio.h>
#include <string.h>

enum { RETRY_MS = 1000, PASS_EVERY_MS = 60000, PAUSE_MAX_MS = 3600000 };

static int remove_samples(struct gs_pg_sampler *sampler, struct gs_pg_link *link) {
    PGresult *result = NULL;
    const int error = gs_pg_link_query(link, "SELECT remove_samples()", &result);
    const char *names = error == 0 ? PQgetvalue(result, 0, 0) : link->trouble;
    if (error != GS_ESTORE && names[0] != '\0' && strlen(names) != sampler->reported) {
        gs_log(GS_LOG_WARNING, "samples_remain", "PostgreSQL's statistics can keep erased values of: %s", names);
    }
    sampler->reported = strlen(names);
    PQclear(result);
    return error;
}

/* Each table has its own transaction, and its failure does not affect the others. */
static int renew_samples(struct gs_pg_link *link, bool reports) {
    PGresult *tables = NULL;
    int error = gs_pg_link_query(link, "SELECT DISTINCT relation::oid, relation FROM sample_holders()", &tables);
    for (int i = 0; error != GS_ESTORE && i < PQntuples(tables); i++) {
        char sql[64];
        PGresult *result = NULL;
        (void)snprintf(sql, sizeof sql, "SELECT renew_samples(%s)", PQgetvalue(tables, i, 0));
        const int failure = gs_pg_link_query(link, sql, &result);
        const char *cause = failure == 0 ? PQgetvalue(result, 0, 0) : link->trouble;
        if (reports && failure != GS_ESTORE && cause[0] != '\0') {
            gs_log(GS_LOG_WARNING, "samples_remain", "an erasure could not renew PostgreSQL's statistics of %s: %s",
                   PQgetvalue(tables, i, 1), cause);
        }
        error = failure != 0 ? failure : error;
        PQclear(result);
    }
    PQclear(tables);
    return error;
}

static void pass(void *context) {
    struct gs_pg_sampler *sampler = context;
    struct gs_pg_link link = {.generation = &sampler->stops};
    const uint64_t erasures = sampler->erasures;
    const bool is_awaited = erasures != sampler->handled;
    const bool renews = is_awaited || gs_mono_ms() >= sampler->renew_ms;
    int error = gs_pg_link_open(&link, sampler->url, "globalstate removal of samples");
    const bool is_open = error == 0 && gs_pg_session_check(&link) == 0;
    link.wait_ms = -1;                 /* an ANALYZE can take minutes */
    link.generation = &sampler->stops; /* instead of the fence's, because a takeover ends this session anyway */
    link.opened_generation = 0;
    error = is_open ? remove_samples(sampler, &link) : GS_ESTORE;
    error = error == 0 && renews && sampler->reported > 0 ? renew_samples(&link, is_awaited) : error;
    gs_pg_link_close(&link);
    if (error == GS_ESTORE) {
        gs_background_request(&sampler->job, is_awaited ? RETRY_MS : PASS_EVERY_MS);
        return;
    }
    if (renews) {
        sampler->pause_ms = error == 0 ? 0 : gs_backoff_ms(sampler->pause_ms, RETRY_MS, PAUSE_MAX_MS);
        sampler->renew_ms = error == 0 ? GS_BACKGROUND_NEVER : gs_mono_ms() + sampler->pause_ms;
    }
    sampler->handled = erasures;
    gs_background_request(&sampler->job, error != 0 && renews && sampler->pause_ms < PASS_EVERY_MS ? sampler->pause_ms
                                                                                                   : PASS_EVERY_MS);
}

void gs_pg_sampler_start(struct gs_pg_sampler *sampler, const char *url) {
    static const struct gs_background_kind kind = {.step = pass, .name = "samples"};
    if (sampler->url == NULL) {
        sampler->url = url;
        sampler->is_running = gs_background_start(&sampler->job, &kind, sampler, GS_BACKGROUND_NEVER);
        gs_background_hurry(&sampler->job); /* only now, so that the pass sees an erasure that could not request it */
    }
}

void gs_pg_sampler_note_erasure(struct gs_pg_sampler *sampler) {
    sampler->erasures++;
    if (sampler->is_running) {
        gs_background_hurry(&sampler->job);
    }
}

bool gs_pg_sampler_is_behind(const struct gs_pg_sampler *sampler) {
    return sampler->is_running && sampler->handled != sampler->erasures;
}

void gs_pg_sampler_close(struct gs_pg_sampler *sampler) {
    gs_background_stop(&sampler->job);
    sampler->stops++;
    gs_background_close(&sampler->job);
}
