#include "node/runtime/jobs/key_fetcher.h"

#include "node/base/clock.h"
#include "node/base/system/background.h"
#include "node/base/system/log.h"
#include "node/runtime/jobs/saved_keys.h"
#include "node/runtime/lease/lease.h"

#include <stdio.h>
#include <stdlib.h>

enum { ROLE_POLL_MS = 100, FIRST_RETRY_MS = 1000 };

struct gs_key_fetcher {
    struct gs_key_fetcher_config config;
    struct gs_background job;
    atomic_bool is_requested, is_forced;

    pthread_mutex_t lock;                /* guards `status` */
    struct gs_key_fetcher_status status; /* only the thread changes it, so the thread reads it without the lock */

    /* The rest belongs to the thread. Times are monotonic. */
    struct gs_saved_keys current;
    uint64_t due_ms;     /* the time of the next scheduled fetch */
    uint64_t allowed_ms; /* the earliest time of the next requested fetch */
    uint64_t share_ms;   /* when to compare with the copy in the database; UINT64_MAX if that is not needed */
    uint64_t retry_ms;   /* the pause after a failure while there is no set at all */
    bool is_standby;
};

static uint64_t smaller(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

static void save(const struct gs_key_fetcher *fetcher, const struct gs_saved_keys *keys) {
    const struct gs_key_fetcher_config *config = &fetcher->config;
    int error = config->source.url != NULL ? gs_saved_keys_write(config->data_directory, config->source.url, keys) : 0;
    if (error != 0) {
        gs_log(GS_LOG_WARNING, "note_failed", "cannot save the identity provider's keys in %s: %s",
               config->data_directory, gs_error_message(error));
    }
}

/* Takes `keys` on success. Saving comes first, so that a crash does not bring back a key that was already rejected. */
static int install(struct gs_key_fetcher *fetcher, struct gs_saved_keys *keys, bool is_new,
                   struct gs_problem *problem) {
    const struct gs_key_fetcher_config *config = &fetcher->config;
    const struct gs_slice text = gs_slice_make(keys->text.bytes, keys->text.length);
    int error = config->accept(config->context, text, false, problem);
    if (error == 0 && is_new) {
        save(fetcher, keys);
    }
    error = error != 0 ? error : config->accept(config->context, text, true, problem);
    if (error != 0) {
        return error;
    }
    gs_buffer_close(&fetcher->current.text);
    fetcher->current = *keys;
    *keys = (struct gs_saved_keys){0};
    pthread_mutex_lock(&fetcher->lock);
    fetcher->status.fetched_ms = fetcher->current.fetched_ms;
    pthread_mutex_unlock(&fetcher->lock);
    return 0;
}

static int fetch(struct gs_key_fetcher *fetcher, struct gs_problem *problem) {
    struct gs_saved_keys keys = {.fetched_ms = gs_wall_ms()};
    int error = gs_key_source_read(&fetcher->config.source, &fetcher->job.is_stopping, &keys.text, problem);
    error = error != 0 ? error : install(fetcher, &keys, true, problem);
    gs_buffer_close(&keys.text);
    return error;
}

/* The reason may quote the provider's response, and /health publishes it. */
static void set_reason(struct gs_key_fetcher_status *status, const char *reason) {
    (void)snprintf(status->reason, sizeof status->reason, "%s", reason);
    for (char *at = status->reason; *at != '\0'; at++) {
        if ((unsigned char)*at < ' ' || (unsigned char)*at > '~') {
            *at = '?';
        }
    }
}

/* `reason` is NULL after a success. */
static void record(struct gs_key_fetcher *fetcher, const char *reason) {
    struct gs_key_fetcher_status status = fetcher->status;
    if (reason == NULL) {
        if (status.failing_since_ms != 0) {
            gs_log(GS_LOG_INFO, "over", "provider_unavailable: resolved");
        }
        status.successes++;
        status.failing_since_ms = 0;
    } else {
        status.failures++;
        set_reason(&status, reason);
        if (status.failing_since_ms == 0) {
            status.failing_since_ms = gs_wall_ms();
            gs_log(GS_LOG_WARNING, "provider_unavailable", "cannot load the identity provider's keys: %s; %s",
                   status.reason, status.fetched_ms != 0 ? "the last keys stay in use" : "its tokens are rejected");
        }
    }
    pthread_mutex_lock(&fetcher->lock);
    fetcher->status = status;
    pthread_mutex_unlock(&fetcher->lock);
}

/* A request does not have to wait after a successful fetch that was not itself requested. */
static void schedule(struct gs_key_fetcher *fetcher, bool has_failed, bool was_requested) {
    const uint64_t now_ms = gs_mono_ms();
    uint64_t pause_ms = fetcher->config.refresh_ms;
    if (has_failed) {
        fetcher->retry_ms = gs_backoff_ms(fetcher->retry_ms, FIRST_RETRY_MS, GS_KEY_FETCH_PAUSE_MS);
        pause_ms = smaller(pause_ms, fetcher->current.fetched_ms == 0 ? fetcher->retry_ms : GS_KEY_FETCH_PAUSE_MS);
    }
    fetcher->due_ms = now_ms + pause_ms;
    if (has_failed || was_requested) {
        fetcher->allowed_ms = now_ms + GS_KEY_FETCH_PAUSE_MS;
    }
    if (fetcher->config.lease != NULL && fetcher->config.source.url != NULL) {
        fetcher->share_ms = 0;
    }
}

/* While the provider is unavailable, the newer of this process's set and the database's copy is used. */
static void share(struct gs_key_fetcher *fetcher) {
    const struct gs_key_fetcher_config *config = &fetcher->config;
    const bool is_fresh = fetcher->status.failing_since_ms == 0;
    struct gs_saved_keys stored = {0};
    int error = is_fresh ? 0 : gs_saved_keys_read_shared(config->database_url, config->source.url, &stored);
    if (error == 0 && stored.fetched_ms > fetcher->current.fetched_ms) {
        error = install(fetcher, &stored, true, &(struct gs_problem){0});
    } else if (error == 0 && stored.fetched_ms < fetcher->current.fetched_ms && !fetcher->is_standby) {
        error = gs_saved_keys_write_shared(config->database_url, config->source.url, &fetcher->current);
    }
    gs_buffer_close(&stored.text);
    fetcher->share_ms = error != 0 ? gs_mono_ms() + GS_KEY_FETCH_PAUSE_MS : UINT64_MAX;
}

static void run_round(struct gs_key_fetcher *fetcher) {
    struct gs_problem problem = {0};
    const bool was_requested = atomic_exchange(&fetcher->is_requested, false);
    fetcher->is_forced = false;
    int error = fetch(fetcher, &problem);
    if (!fetcher->job.is_stopping) {
        record(fetcher, error != 0 ? problem.detail : NULL);
        schedule(fetcher, error != 0, was_requested);
    }
}

static uint64_t next_fetch_ms(const struct gs_key_fetcher *fetcher) {
    return smaller(fetcher->due_ms, fetcher->is_requested ? fetcher->allowed_ms : UINT64_MAX);
}

static void step(void *context) {
    struct gs_key_fetcher *fetcher = context;
    /* A standby receives no tokens, so it has missed the keys that the active process fetched on request. */
    if (fetcher->is_standby && gs_lease_role(fetcher->config.lease) == GS_ROLE_ACTIVE) {
        fetcher->is_standby = false;
        fetcher->is_forced = true;
    }
    if (fetcher->is_forced || next_fetch_ms(fetcher) <= gs_mono_ms()) {
        run_round(fetcher);
    }
    if (fetcher->share_ms <= gs_mono_ms() && !fetcher->job.is_stopping) {
        share(fetcher);
    }
    const uint64_t now_ms = gs_mono_ms();
    const uint64_t next_ms = smaller(next_fetch_ms(fetcher), fetcher->share_ms);
    const uint64_t wait_ms = next_ms > now_ms ? next_ms - now_ms : 0;
    gs_background_request(&fetcher->job, fetcher->is_standby ? smaller(wait_ms, ROLE_POLL_MS) : wait_ms);
}

static const struct gs_background_kind kind = {.step = step};

static int load_first(struct gs_key_fetcher *fetcher, struct gs_problem *problem) {
    const struct gs_key_source *source = &fetcher->config.source;
    struct gs_problem cause = {0};
    if (source->url != NULL) {
        struct gs_saved_keys saved = {0};
        gs_key_source_init();
        gs_saved_keys_read(fetcher->config.data_directory, source->url, &saved);
        if (saved.fetched_ms != 0) {
            (void)install(fetcher, &saved, false, &cause); /* the first download replaces a damaged copy */
        }
        gs_buffer_close(&saved.text);
        return 0;
    }
    int error = fetch(fetcher, &cause);
    if (error != 0) {
        return gs_problem_set(problem, error, "JWT_JWKS_FILE", "JWT_JWKS_FILE %s: %s", source->file, cause.detail);
    }
    record(fetcher, NULL);
    schedule(fetcher, false, false);
    return 0;
}

int gs_key_fetcher_new(const struct gs_key_fetcher_config *config, struct gs_key_fetcher **ret_fetcher,
                       struct gs_problem *problem) {
    struct gs_key_fetcher *fetcher = calloc(1, sizeof *fetcher);
    fetcher->config = *config;
    fetcher->is_standby = config->lease != NULL;
    fetcher->share_ms = UINT64_MAX;
    pthread_mutex_init(&fetcher->lock, NULL);
    int error = load_first(fetcher, problem);
    const bool has_url = config->source.url != NULL;
    if (error != 0 || !gs_background_start(&fetcher->job, &kind, fetcher, has_url ? GS_BACKGROUND_NEVER : 0)) {
        gs_key_fetcher_free(fetcher);
        return error != 0 ? error : gs_problem_set(problem, GS_ENOMEM, NULL, "cannot start a thread to fetch keys");
    }
    if (has_url) {
        gs_background_await(&fetcher->job, GS_KEY_FETCH_WAIT_MS);
    }
    *ret_fetcher = fetcher;
    return 0;
}

void gs_key_fetcher_free(struct gs_key_fetcher *fetcher) {
    if (fetcher == NULL) {
        return;
    }
    gs_background_close(&fetcher->job);
    gs_buffer_close(&fetcher->current.text);
    pthread_mutex_destroy(&fetcher->lock);
    free(fetcher);
}

void gs_key_fetcher_request(struct gs_key_fetcher *fetcher) {
    if (!atomic_exchange(&fetcher->is_requested, true)) {
        gs_background_hurry(&fetcher->job);
    }
}

void gs_key_fetcher_reload(struct gs_key_fetcher *fetcher) {
    fetcher->is_forced = true;
    if (fetcher->config.source.file != NULL) {
        gs_background_await(&fetcher->job, GS_KEY_FETCH_WAIT_MS);
    } else {
        gs_background_hurry(&fetcher->job);
    }
}

void gs_key_fetcher_get_status(struct gs_key_fetcher *fetcher, struct gs_key_fetcher_status *ret_status) {
    pthread_mutex_lock(&fetcher->lock);
    *ret_status = fetcher->status;
    pthread_mutex_unlock(&fetcher->lock);
}
