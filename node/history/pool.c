#include "node/history/pool.h"

#include "node/base/clock.h"
#include "node/base/system/queue_delay.h"
#include "node/history/fed_reader.h"
#include "node/history/pool_renewal.h"
#include "node/model/truncation.h"
#include "node/store/index/published_ops.h"
#include "node/store/outage.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <time.h>

enum {
    AUDIT_WAIT_MS = 3000,
    INDEX_LOOK_MS = 1,
    INDEX_QUERY_MS = 20,    /* between two queries of an index whose own thread reports that it is still behind */
    JOBS_BUSY_MS = 500,     /* after so long without a pause, jobs get no further reader until they have paused */
    JOBS_PAUSE_MS = 30,     /* long enough for a checkpoint and the commit after it, or for an attempt to scrub */
    JOBS_PATIENCE_MS = 2000 /* a job waits at most so long for the others to return their readers */
};

struct gs_history_pool {
    pthread_mutex_t lock;
    pthread_cond_t returned;
    struct gs_history_reader *idle[GS_HISTORY_READERS];
    struct gs_history_reader *lent[GS_HISTORY_READERS]; /* of the attached store */
    uint32_t idle_count, lent_count;
    struct gs_history_reader *follower; /* of the attached store; NULL: there is none */
    bool following;                     /* it is lent */
    _Atomic uint64_t generation;
    _Atomic uint64_t lost_before; /* the log lacks events of the generations below this one */
    _Atomic uint64_t hold_drops;
    uint64_t holds_epoch; /* in which `holds` were collected */
    struct gs_buffer holds;
    bool attached;
    const struct gs_store *store;               /* borrowed while it is attached */
    uint32_t job_count;                         /* of the readers that jobs have or are waiting for */
    uint64_t jobs_resumed_ms, jobs_returned_ms; /* the end of their last pause, and their last return of a reader */
    struct gs_breaker breaker;
    void (*hurry)(void *context);
    void *hurry_context;
    atomic_bool met_damage, met_index_damage;
    _Atomic gs_hlc unaudited;
    struct gs_erased *erased; /* owned */
};

struct gs_history_pool *gs_history_pool_new(void) {
    struct gs_history_pool *pool = calloc(1, sizeof *pool);
    pool->erased = gs_erased_new();
    gs_breaker_set(&pool->breaker, 0);
    pthread_mutex_init(&pool->lock, NULL);
    gs_mono_cond_init(&pool->returned);
    return pool;
}

void gs_history_pool_free(struct gs_history_pool *pool) {
    if (pool == NULL) {
        return;
    }
    gs_history_pool_detach(pool);
    pthread_cond_destroy(&pool->returned);
    pthread_mutex_destroy(&pool->lock);
    gs_erased_free(pool->erased);
    gs_buffer_close(&pool->holds);
    free(pool);
}

struct gs_erased *gs_history_pool_erased(struct gs_history_pool *pool) {
    return pool->erased;
}

static int open_reader(const struct gs_history_pool *pool, struct gs_store *store,
                       struct gs_history_reader **ret_reader) {
    int error = store->methods->open_history(store, ret_reader);
    if (error == 0) {
        (*ret_reader)->erased = pool->erased;
        (*ret_reader)->publishing = calloc(1, sizeof(struct gs_publishing_cache));
    }
    return error;
}

static void close_reader(struct gs_history_reader *reader) {
    free(reader->publishing);
    reader->methods->close(reader);
}

int gs_history_pool_attach(struct gs_history_pool *pool, struct gs_store *store) {
    int error = 0;
    pthread_mutex_lock(&pool->lock);
    while (error == 0 && pool->idle_count < GS_HISTORY_READERS) {
        error = open_reader(pool, store, &pool->idle[pool->idle_count]);
        pool->idle_count += error == 0 ? 1 : 0;
    }
    error = error == 0 ? open_reader(pool, store, &pool->follower) : error;
    pool->attached = error == 0;
    pool->store = store;
    pthread_mutex_unlock(&pool->lock);
    if (error != 0) {
        gs_history_pool_detach(pool);
    }
    return error;
}

void gs_history_pool_set_hurry(struct gs_history_pool *pool, void (*hurry)(void *context), void *context) {
    pthread_mutex_lock(&pool->lock);
    pool->hurry = hurry;
    pool->hurry_context = context;
    pthread_mutex_unlock(&pool->lock);
}

void gs_history_pool_set_breaker(struct gs_history_pool *pool, uint32_t threshold) {
    pthread_mutex_lock(&pool->lock);
    gs_breaker_set(&pool->breaker, threshold);
    pthread_mutex_unlock(&pool->lock);
}

void gs_history_pool_breaker(struct gs_history_pool *pool, struct gs_breaker *ret_breaker) {
    pthread_mutex_lock(&pool->lock);
    *ret_breaker = pool->breaker;
    pthread_mutex_unlock(&pool->lock);
}

void gs_history_pool_detach(struct gs_history_pool *pool) {
    pthread_mutex_lock(&pool->lock);
    while (pool->idle_count > 0) {
        struct gs_history_reader *reader = pool->idle[--pool->idle_count];
        close_reader(reader);
    }
    if (pool->follower != NULL && !pool->following) {
        close_reader(pool->follower);
    }
    pool->follower = NULL;
    pool->following = false;
    pool->lent_count = 0;
    pool->attached = false;
    gs_breaker_succeeded(&pool->breaker); /* of the next store nothing is known */
    pool->hurry = NULL;
    pthread_cond_broadcast(&pool->returned);
    pthread_mutex_unlock(&pool->lock);
}

static bool is_past(const struct timespec *deadline) {
    struct timespec now = gs_mono_after(0);
    return now.tv_sec > deadline->tv_sec || (now.tv_sec == deadline->tv_sec && now.tv_nsec >= deadline->tv_nsec);
}

/* Whoever gets one says how it went (note). */
static int take(struct gs_history_pool *pool, const struct timespec *deadline, struct gs_history_reader **ret_reader) {
    int error = 0;
    pthread_mutex_lock(&pool->lock);
    const uint64_t begun_ms = gs_mono_ms();
    uint64_t now_ms = begun_ms;
    while (error == 0 && pool->attached && pool->idle_count == 0 && !gs_breaker_refuses(&pool->breaker, now_ms)) {
        error = pthread_cond_timedwait(&pool->returned, &pool->lock, deadline);
        now_ms = gs_mono_ms();
    }
    gs_queue_delay_note(GS_QUEUE_HISTORY, begun_ms, now_ms);
    if (pool->attached && error != 0) {
        error = GS_EOVERLOADED;
    } else if (!pool->attached || !gs_breaker_try(&pool->breaker, now_ms)) {
        error = GS_ESTORE;
    } else {
        *ret_reader = pool->lent[pool->lent_count++] = pool->idle[--pool->idle_count];
        (*ret_reader)->generation = pool->generation;
    }
    pthread_mutex_unlock(&pool->lock);
    return error;
}

/* Did the store answer? Others may wait for a reader in vain. */
static void note(struct gs_history_pool *pool, bool answered) {
    pthread_mutex_lock(&pool->lock);
    if (answered) {
        gs_breaker_succeeded(&pool->breaker);
    } else {
        gs_breaker_failed(&pool->breaker, gs_mono_ms());
        pthread_cond_broadcast(&pool->returned);
    }
    pthread_mutex_unlock(&pool->lock);
}

void gs_history_hurry(struct gs_history_pool *pool) {
    pthread_mutex_lock(&pool->lock);
    if (pool->hurry != NULL) {
        pool->hurry(pool->hurry_context);
    }
    pthread_mutex_unlock(&pool->lock);
}

uint64_t gs_history_indexed(struct gs_history_pool *pool) {
    pthread_mutex_lock(&pool->lock);
    const uint64_t position = pool->attached ? pool->store->projected : 0;
    pthread_mutex_unlock(&pool->lock);
    return position;
}

static bool is_projecting(struct gs_history_pool *pool, uint64_t position) {
    pthread_mutex_lock(&pool->lock);
    const bool is_behind = pool->attached && pool->store->methods->projects_apart && pool->store->projected < position;
    pthread_mutex_unlock(&pool->lock);
    return is_behind;
}

/* Begins cuts until one is indexed as far as the log reached at the first. */
static int settle(struct gs_history_pool *pool, struct gs_history_reader *reader, const struct timespec *deadline) {
    static const struct timespec pause = {.tv_nsec = INDEX_LOOK_MS * 1000000L};
    const uint64_t begun_ms = gs_mono_ms();
    uint64_t wanted = 0;
    for (;;) {
        uint64_t last = 0;
        uint64_t indexed = 0;
        int error = reader->methods->begin(reader);
        if (error == 0) {
            error = reader->methods->extent(reader, &last, &indexed);
        }
        wanted = wanted == 0 ? last : wanted;
        if (error == 0 && indexed >= wanted) {
            return 0;
        }
        reader->methods->end(reader);
        if (error != 0 || is_past(deadline) || gs_outage_ends_wait(begun_ms)) {
            return error != 0 ? error : GS_EOVERLOADED;
        }
        gs_history_hurry(pool);
        const uint64_t query_ms = gs_mono_ms() + INDEX_QUERY_MS;
        do {
            nanosleep(&pause, NULL);
        } while (gs_mono_ms() < query_ms && is_projecting(pool, wanted));
    }
}

static int borrow(struct gs_history_pool *pool, bool settles, uint32_t wait_ms, struct gs_history_reader **ret_reader) {
    struct gs_history_reader *reader = NULL;
    struct timespec deadline = gs_mono_after(wait_ms);
    int error = take(pool, &deadline, &reader);
    if (error != 0) {
        return error;
    }
    error = settles ? settle(pool, reader, &deadline) : reader->methods->begin(reader);
    note(pool, error != GS_ESTORE && error != GS_EIO);
    if (error != 0) {
        gs_history_return(pool, reader);
        return error;
    }
    *ret_reader = reader;
    return 0;
}

int gs_history_borrow(struct gs_history_pool *pool, struct gs_history_reader **ret_reader) {
    return borrow(pool, true, GS_HISTORY_WAIT_MS, ret_reader);
}

int gs_history_borrow_until(struct gs_history_pool *pool, uint64_t until_ms, struct gs_history_reader **ret_reader) {
    const uint64_t now_ms = gs_mono_ms();
    const uint64_t left_ms = until_ms == 0 ? GS_HISTORY_WAIT_MS : until_ms > now_ms ? until_ms - now_ms : 0;
    return borrow(pool, true, left_ms < GS_HISTORY_WAIT_MS ? (uint32_t)left_ms : GS_HISTORY_WAIT_MS, ret_reader);
}

int gs_history_borrow_early(struct gs_history_pool *pool, struct gs_history_reader **ret_reader) {
    return borrow(pool, false, GS_HISTORY_WAIT_MS, ret_reader);
}

void gs_history_return(struct gs_history_pool *pool, struct gs_history_reader *reader) {
    gs_decoded_records_clear(&reader->publishing->records);
    reader->methods->end(reader);
    if (reader->index_is_damaged) {
        reader->index_is_damaged = false;
        atomic_store(&pool->met_index_damage, true);
    }
    pthread_mutex_lock(&pool->lock);
    uint32_t at = 0;
    while (at < pool->lent_count && pool->lent[at] != reader) {
        at++;
    }
    if (reader == pool->follower) {
        pool->following = false;
    } else if (at < pool->lent_count) {
        pool->lent[at] = pool->lent[--pool->lent_count];
        pool->idle[pool->idle_count++] = reader;
        pthread_cond_signal(&pool->returned);
    } else {
        close_reader(reader); /* of a store that is gone */
    }
    pthread_mutex_unlock(&pool->lock);
}

static void begin_job(struct gs_history_pool *pool) {
    static const struct timespec pause = {.tv_nsec = JOBS_PAUSE_MS / 6 * 1000000L};
    pthread_mutex_lock(&pool->lock);
    const uint64_t begun_ms = gs_mono_ms();
    for (uint64_t now_ms = begun_ms;; now_ms = gs_mono_ms()) {
        const bool has_paused = pool->job_count == 0 && now_ms - pool->jobs_returned_ms >= JOBS_PAUSE_MS;
        if (has_paused || now_ms - begun_ms >= JOBS_PATIENCE_MS) {
            pool->jobs_resumed_ms = now_ms;
        }
        if (now_ms - pool->jobs_resumed_ms < JOBS_BUSY_MS || !pool->attached) {
            break;
        }
        pthread_mutex_unlock(&pool->lock);
        nanosleep(&pause, NULL);
        pthread_mutex_lock(&pool->lock);
    }
    pool->job_count++;
    pthread_mutex_unlock(&pool->lock);
}

void gs_history_end_job(struct gs_history_pool *pool) {
    pthread_mutex_lock(&pool->lock);
    pool->job_count--;
    pool->jobs_returned_ms = gs_mono_ms();
    pthread_mutex_unlock(&pool->lock);
}

int gs_history_borrow_for_job(struct gs_history_pool *pool, bool settles, struct gs_history_reader **ret_reader) {
    begin_job(pool);
    const int error = borrow(pool, settles, GS_HISTORY_WAIT_MS, ret_reader);
    if (error != 0) {
        gs_history_end_job(pool);
    }
    return error;
}

void gs_history_return_from_job(struct gs_history_pool *pool, struct gs_history_reader *reader) {
    gs_history_return(pool, reader);
    gs_history_end_job(pool);
}

int gs_history_renew(struct gs_history_pool *pool, struct gs_history_reader *reader, bool *is_job) {
    uint64_t last = 0;
    uint64_t before = 0;
    uint64_t indexed = 0;
    int error = reader->methods->extent(reader, &last, &before);
    gs_decoded_records_clear(&reader->publishing->records);
    reader->methods->end(reader);
    if (*is_job) {
        gs_history_end_job(pool);
    }
    begin_job(pool);
    *is_job = true;
    error = error != 0 ? error : reader->methods->begin(reader);
    error = error != 0 ? error : reader->methods->extent(reader, &last, &indexed);
    bool is_lent = false;
    pthread_mutex_lock(&pool->lock);
    for (uint32_t i = 0; i < pool->lent_count; i++) {
        is_lent |= pool->lent[i] == reader;
    }
    pthread_mutex_unlock(&pool->lock);
    return error == 0 && (!is_lent || indexed < before) ? GS_ESTORE : error;
}

void gs_history_use_feed(struct gs_history_pool *pool, struct gs_history_reader *reader) {
    pthread_mutex_lock(&pool->lock);
    for (uint32_t i = 0; i < pool->lent_count; i++) {
        if (pool->lent[i] == reader && pool->store->feed != NULL) {
            gs_fed_reader_attach(reader, pool->store->feed, &pool->generation);
        }
    }
    pthread_mutex_unlock(&pool->lock);
}

int gs_history_follow(struct gs_history_pool *pool, struct gs_history_reader **ret_reader) {
    pthread_mutex_lock(&pool->lock);
    struct gs_history_reader *reader = pool->follower;
    int error = reader == NULL ? GS_ESTORE : pool->following ? GS_EOVERLOADED : 0;
    if (error == 0) {
        pool->following = true;
        reader->generation = pool->generation;
    }
    pthread_mutex_unlock(&pool->lock);
    if (error != 0) {
        return error;
    }
    error = reader->methods->begin(reader);
    if (error != 0) {
        gs_history_return(pool, reader);
        return error;
    }
    *ret_reader = reader;
    return 0;
}

uint64_t gs_history_generation(struct gs_history_pool *pool) {
    return pool->generation;
}

bool gs_history_went_back(struct gs_history_pool *pool, uint64_t generation) {
    return generation < pool->lost_before;
}

void gs_history_raise_generation(struct gs_history_pool *pool, bool went_back) {
    if (went_back) { /* a thread that sees the new generation must also see the loss */
        pool->lost_before = pool->generation + 1;
    }
    pool->generation++;
}

uint64_t gs_history_holds_epoch(struct gs_history_pool *pool) {
    return pool->generation + pool->hold_drops;
}

void gs_history_set_holds(struct gs_history_pool *pool, uint64_t epoch, struct gs_buffer *holds) {
    pthread_mutex_lock(&pool->lock);
    gs_buffer_close(&pool->holds);
    pool->holds = *holds;
    pool->holds_epoch = epoch;
    pthread_mutex_unlock(&pool->lock);
    *holds = (struct gs_buffer){0};
}

void gs_history_drop_holds(struct gs_history_pool *pool) {
    pool->hold_drops++;
}

void gs_history_await_audit(struct gs_history_pool *pool) {
    const uint64_t until_ms = gs_mono_ms() + AUDIT_WAIT_MS;
    while (pool->unaudited != 0 && gs_mono_ms() < until_ms) {
        (void)nanosleep(&(struct timespec){.tv_nsec = 5000000}, NULL);
    }
}

void gs_history_hold_unaudited(struct gs_history_pool *pool, gs_hlc clock) {
    pool->unaudited = clock;
}

bool gs_history_pool_is_attached(struct gs_history_pool *pool) {
    pthread_mutex_lock(&pool->lock);
    const bool is_attached = pool->attached;
    pthread_mutex_unlock(&pool->lock);
    return is_attached;
}

void gs_history_limit_truncation(struct gs_history_pool *pool, struct gs_truncation *truncation) {
    pthread_mutex_lock(&pool->lock);
    if (pool->holds.length > 0 && pool->holds_epoch == gs_history_holds_epoch(pool)) {
        gs_buffer_append(&truncation->holds, pool->holds.bytes, pool->holds.length);
    }
    truncation->unaudited = pool->unaudited;
    if (truncation->holds.length == 0) { /* also if the copy has failed */
        truncation->low = 0;
    }
    pthread_mutex_unlock(&pool->lock);
}

void gs_history_pool_note_damage(struct gs_history_pool *pool) {
    atomic_store(&pool->met_damage, true);
}

bool gs_history_pool_met_damage(struct gs_history_pool *pool) {
    return atomic_exchange(&pool->met_damage, false);
}

bool gs_history_pool_met_index_damage(struct gs_history_pool *pool) {
    return atomic_exchange(&pool->met_index_damage, false);
}
