#include "node/runtime/jobs/purger.h"

#include "node/base/clock.h"
#include "node/base/system/background.h"
#include "node/base/system/job_health.h"
#include "node/base/system/log.h"
#include "node/base/table.h"
#include "node/runtime/config/url.h"

#include <globalstate/error.h>
#include <globalstate/json_document.h>

#include <curl/curl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct key {
    struct gs_table_entry entry;
    struct key *next;   /* the next key in order of arrival */
    uint64_t repeat_ms; /* once it has been sent: when to send it again, on the monotonic clock */
    bool is_repetition; /* the aggregate has not changed since the key was first sent */
    uint8_t bytes[];
};

struct gs_purger {
    struct gs_background job;
    pthread_mutex_t lock;
    struct gs_table waiting;
    struct key *first, *last;
    /* The rest is the thread's. `sent` holds the keys of the last GS_PURGE_REPEAT_MS, the oldest first. */
    struct key *sent, **sent_end;
    uint64_t retry_after_ms; /* the Retry-After of the last response */
    CURL *curl;
    struct curl_slist *headers;
    char reason[CURL_ERROR_SIZE];
};

/* Returns the key's type, which replaces the key when the queue is full. */
static struct gs_slice type_of(struct gs_slice key) {
    const uint8_t *slash = memchr(key.bytes, '/', key.length);
    return gs_slice_make(key.bytes, slash != NULL ? (size_t)(slash - key.bytes) : key.length);
}

/* Under the lock. True if it is new. */
static bool put(struct gs_purger *purger, struct gs_slice key, bool is_repetition) {
    if (purger->waiting.count >= GS_PURGE_KEYS_MAX) {
        key = type_of(key);
    }
    struct key *known = (struct key *)gs_table_find(&purger->waiting, key);
    if (known != NULL) {
        known->is_repetition = known->is_repetition && is_repetition;
    }
    if (known != NULL || purger->waiting.count >= 2 * GS_PURGE_KEYS_MAX) {
        return false;
    }
    struct key *fresh = malloc(sizeof *fresh + key.length);
    memcpy(fresh->bytes, key.bytes, key.length);
    fresh->next = NULL;
    fresh->is_repetition = is_repetition;
    fresh->entry.key = gs_slice_make(fresh->bytes, key.length);
    gs_table_insert(&purger->waiting, &fresh->entry);
    if (purger->last != NULL) {
        purger->last->next = fresh;
    } else {
        purger->first = fresh;
    }
    purger->last = fresh;
    return true;
}

void gs_purger_put(struct gs_purger *purger, struct gs_slice key) {
    if (purger == NULL) {
        return;
    }
    pthread_mutex_lock(&purger->lock);
    if (put(purger, key, false) && purger->waiting.count == 1) {
        gs_background_request(&purger->job, GS_PURGE_GATHER_MS);
    }
    pthread_mutex_unlock(&purger->lock);
}

/* Under the lock: the keys of the next call, a list. */
static struct key *take(struct gs_purger *purger) {
    struct key *taken = purger->first;
    struct key **end = &purger->first;
    for (size_t bytes = 0, count = 0;
         *end != NULL && count < GS_PURGE_CALL_KEYS_MAX && bytes + (*end)->entry.key.length < GS_PURGE_CALL_BYTES_MAX;
         end = &(*end)->next, count++) {
        bytes += (*end)->entry.key.length + 1;
        gs_table_remove(&purger->waiting, &(*end)->entry);
    }
    struct key *others = *end;
    *end = NULL;
    purger->first = others;
    purger->last = others != NULL ? purger->last : NULL;
    return taken;
}

static void free_keys(struct key *keys) {
    while (keys != NULL) {
        struct key *next = keys->next;
        free(keys);
        keys = next;
    }
}

static size_t on_body(char *bytes, size_t size, size_t count, void *context) {
    (void)bytes;
    (void)context;
    return size * count;
}

static int on_progress(void *context, curl_off_t a, curl_off_t b, curl_off_t c, curl_off_t d) {
    struct gs_purger *purger = context;
    (void)a, (void)b, (void)c, (void)d;
    return purger->job.is_stopping ? 1 : 0;
}

/* Returns true if the cache has confirmed the purge. */
static bool send_purge(struct gs_purger *purger, const struct key *keys) {
    struct gs_buffer body = {0};
    struct gs_buffer header = {0};
    gs_json_object(&body, NULL);
    gs_json_array(&body, "keys");
    gs_buffer_text(&header, "Surrogate-Key:");
    for (const struct key *key = keys; key != NULL; key = key->next) {
        gs_json_slice(&body, NULL, key->entry.key);
        gs_buffer_byte(&header, ' ');
        gs_buffer_append(&header, key->entry.key.bytes, key->entry.key.length);
    }
    gs_json_end_array(&body);
    gs_json_end_object(&body);
    gs_buffer_byte(&header, '\0');
    struct curl_slist first = {.data = (char *)header.bytes, .next = purger->headers};
    long status = 0;
    curl_off_t retry_s = 0;
    purger->reason[0] = '\0';
    curl_easy_setopt(purger->curl, CURLOPT_POSTFIELDS, body.bytes);
    curl_easy_setopt(purger->curl, CURLOPT_POSTFIELDSIZE, (long)body.length);
    curl_easy_setopt(purger->curl, CURLOPT_HTTPHEADER, &first);
    const CURLcode code = curl_easy_perform(purger->curl);
    curl_easy_getinfo(purger->curl, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_getinfo(purger->curl, CURLINFO_RETRY_AFTER, &retry_s);
    retry_s = retry_s < GS_PURGE_RETRY_AFTER_MAX_S ? retry_s : GS_PURGE_RETRY_AFTER_MAX_S;
    purger->retry_after_ms = retry_s > 0 ? 1000 * (uint64_t)retry_s : 0;
    gs_buffer_close(&body);
    gs_buffer_close(&header);
    if (code != CURLE_OK && purger->reason[0] == '\0') {
        snprintf(purger->reason, sizeof purger->reason, "%s", curl_easy_strerror(code));
    } else if (code == CURLE_OK) {
        snprintf(purger->reason, sizeof purger->reason, "it returned %ld", status);
    }
    return code == CURLE_OK && status >= 200 && status < 300;
}

/* The caller holds the lock, which is released during the HTTP call. */
static bool purge_next(struct gs_purger *purger) {
    struct key *keys = take(purger);
    pthread_mutex_unlock(&purger->lock);
    bool purged = send_purge(purger, keys);
    pthread_mutex_lock(&purger->lock);
    uint64_t repeat_ms = gs_mono_ms() + GS_PURGE_REPEAT_MS;
    while (keys != NULL) {
        struct key *key = keys;
        keys = key->next;
        if (purged && !key->is_repetition) {
            key->next = NULL;
            key->repeat_ms = repeat_ms;
            *purger->sent_end = key;
            purger->sent_end = &key->next;
            continue;
        }
        if (!purged) {
            (void)put(purger, key->entry.key, key->is_repetition);
        }
        free(key);
    }
    return purged;
}

/* Under the lock: queues the repetitions that are due. */
static void queue_repetitions(struct gs_purger *purger) {
    uint64_t now_ms = gs_mono_ms();
    while (purger->sent != NULL && purger->sent->repeat_ms <= now_ms) {
        struct key *key = purger->sent;
        purger->sent = key->next;
        (void)put(purger, key->entry.key, true);
        free(key);
    }
    purger->sent_end = purger->sent != NULL ? purger->sent_end : &purger->sent;
}

/* Under the lock. */
static uint64_t next_call_ms(const struct gs_purger *purger) {
    if (purger->first != NULL) {
        return GS_PURGE_GATHER_MS;
    }
    const uint64_t now_ms = gs_mono_ms();
    return purger->sent == NULL
               ? GS_BACKGROUND_NEVER
               : GS_PURGE_GATHER_MS + (purger->sent->repeat_ms > now_ms ? purger->sent->repeat_ms - now_ms : 0);
}

static void step(void *context) {
    struct gs_purger *purger = context;
    const bool was_failing = gs_background_is_failing(&purger->job);
    pthread_mutex_lock(&purger->lock);
    queue_repetitions(purger);
    const bool purged = purger->first == NULL || purge_next(purger);
    gs_background_request(&purger->job, next_call_ms(purger));
    pthread_mutex_unlock(&purger->lock);
    gs_job_health_report(GS_JOB_ID_PURGE, purged ? 0 : GS_EIO, purger->reason);
    if (!purged) {
        const uint64_t asked_ms = purger->retry_after_ms;
        gs_background_retry(&purger->job, asked_ms > GS_PURGE_PAUSE_MS ? asked_ms : GS_PURGE_PAUSE_MS,
                            asked_ms > GS_PURGE_PAUSE_MAX_MS ? asked_ms : GS_PURGE_PAUSE_MAX_MS);
    }
    if (!purged && !was_failing && !purger->job.is_stopping) {
        gs_log(GS_LOG_WARNING, "purge_failed", "cannot notify the cache at GS_PURGE_URL of changes: %s; retrying",
               purger->reason);
    } else if (purged && was_failing) {
        gs_log(GS_LOG_INFO, "purge_back", "the cache at GS_PURGE_URL accepts change notifications again");
    }
}

static const struct gs_background_kind kind = {.step = step};

static bool prepare(struct gs_purger *purger, const char *url, const char *header) {
    purger->curl = curl_easy_init();
    purger->headers = curl_slist_append(NULL, "Content-Type: application/json");
    purger->headers = curl_slist_append(purger->headers, "Expect:");
    purger->headers = header != NULL ? curl_slist_append(purger->headers, header) : purger->headers;
    if (curl_easy_setopt(purger->curl, CURLOPT_URL, url) != CURLE_OK) {
        return false;
    }
    curl_easy_setopt(purger->curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(purger->curl, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(purger->curl, CURLOPT_TIMEOUT_MS, (long)GS_PURGE_TIMEOUT_MS);
    curl_easy_setopt(purger->curl, CURLOPT_WRITEFUNCTION, on_body);
    curl_easy_setopt(purger->curl, CURLOPT_ERRORBUFFER, purger->reason);
    curl_easy_setopt(purger->curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(purger->curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl_easy_setopt(purger->curl, CURLOPT_XFERINFODATA, purger);
    if (gs_url_is_loopback(url)) {
        curl_easy_setopt(purger->curl, CURLOPT_PROXY, "");
    }
    return true;
}

void gs_purger_free(struct gs_purger *purger) {
    if (purger == NULL) {
        return;
    }
    gs_background_close(&purger->job);
    curl_easy_cleanup(purger->curl);
    curl_slist_free_all(purger->headers);
    free_keys(purger->first);
    free_keys(purger->sent);
    gs_table_close(&purger->waiting);
    pthread_mutex_destroy(&purger->lock);
    free(purger);
}

struct gs_purger *gs_purger_new(const char *url, const char *header) {
    struct gs_purger *purger = calloc(1, sizeof *purger);
    purger->sent_end = &purger->sent;
    curl_global_init(CURL_GLOBAL_DEFAULT);
    pthread_mutex_init(&purger->lock, NULL);
    randombytes_buf(purger->waiting.secret, sizeof purger->waiting.secret);
    if (!prepare(purger, url, header) || !gs_background_start(&purger->job, &kind, purger, GS_BACKGROUND_NEVER)) {
        gs_purger_free(purger);
        return NULL;
    }
    return purger;
}
