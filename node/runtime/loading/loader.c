#include "node/runtime/loading/loader.h"

#include "node/base/clock.h"
#include "node/base/system/log.h"
#include "node/history/past.h"
#include "node/store/outage.h"

#include <globalstate/packer.h>

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>

enum {
    ROUND_MAX = 256,             /* the most states in one read transaction */
    DELIVERY_BYTES = 192 * 1024, /* the state bytes that the core receives in one step of a few milliseconds */
    DECODERS_MAX = 6,            /* decoding and packing a state takes about five times as long as using it */
    DECODED_BYTES_MIN = 1024,    /* a smaller state is not worth waking a thread, so the core decodes it */
    SILENT_MS = 2000,            /* the timeout for an unresponsive store */
    POLL_MS = 100                /* the interval at which that timeout is checked */
};

struct job {
    struct gs_redis_read read; /* the first member, so that its pointer can be cast to the job */
    struct gs_loader *loader;
    struct job *next;
    struct gs_core_load load; /* its type and id point into `name` */
    struct gs_buffer state;
    struct gs_aggregate *decoded; /* owned; NULL if the core must decode `state` */
    int error;
    bool is_rebuilt, from_redis;
    bool given_up;                   /* the load has timed out; only the loop uses this flag */
    uint32_t store;                  /* the value of gs_loader.store when the load was requested */
    char name[GS_CORE_NAME_MAX + 1]; /* "type/id" */
};

struct queue {
    struct job *first, **end;
};

struct gs_loader {
    gs_loader_fn loaded;
    void *context;
    struct gs_redis *redis;           /* owned; NULL: there is none */
    struct gs_history_reader *own;    /* the loop's reader, for gs_loader_fetch */
    struct gs_history_reader *reader; /* the thread owns this reader during a round */
    uint64_t redis_reads;             /* jobs that are with Redis */
    uint32_t store;                   /* counts detached stores, so that their loads can be discarded */
    _Atomic bool silent;              /* the store is unresponsive, so loads fail at once until a probe succeeds */
    struct job *probe; /* a load that only tests the store; NULL while it runs, or if the store responds */
    struct job *late;  /* a state whose rebuild finished after the timeout, retained for the retry */
    uv_timer_t timer;
    pthread_t thread;
    _Atomic uint64_t progress_ms; /* when the thread began to read, or last received data from the store */
    pthread_mutex_t lock;         /* guards all following members */
    pthread_cond_t news;
    struct queue wanted, undecoded, done;
    pthread_cond_t decodable;
    pthread_t decoders[DECODERS_MAX]; /* started on demand, and joined by `thread` */
    uint32_t decoder_count, undecoded_count, idle_decoders;
    struct job *round; /* what is being read */
    bool stopping, ended, busy;
    struct gs_loader_stats stats;
    uv_async_t wake;
    void (*closed)(void *context);
    void *closed_context;
    bool is_putting; /* the loop is within gs_loader_put, which wakes the thread at its end; only the loop uses it */
};

static void queue_init(struct queue *queue) {
    queue->first = NULL;
    queue->end = &queue->first;
}

static void queue_put(struct queue *queue, struct job *job) {
    job->next = NULL;
    *queue->end = job;
    queue->end = &job->next;
}

static struct job *queue_take(struct queue *queue) {
    struct job *first = queue->first;
    queue_init(queue);
    return first;
}

/* Takes the first jobs, up to the one whose state exceeds `bytes` in total. */
static struct job *queue_take_bytes(struct queue *queue, size_t bytes) {
    struct job *first = queue->first;
    struct job **end = &first;
    for (size_t taken = 0; *end != NULL && taken < bytes; end = &(*end)->next) {
        taken += (*end)->state.length;
    }
    if (*end == NULL) {
        return queue_take(queue);
    }
    queue->first = *end;
    *end = NULL;
    return first;
}

static void free_jobs(struct job *job) {
    while (job != NULL) {
        struct job *next = job->next;
        gs_buffer_close(&job->state);
        gs_aggregate_free(job->decoded);
        free(job);
        job = next;
    }
}

/* The hash that a state with these bytes would have. */
static void name_state(const struct gs_core_load *load, struct gs_slice bytes, uint8_t ret_hash[GS_KEEP_HASH_SIZE]) {
    struct gs_keep_state state = {.type = load->type,
                                  .id = load->id,
                                  .version = load->version,
                                  .position = load->position,
                                  .updated = load->updated,
                                  .state = {.bytes = (uint8_t *)(uintptr_t)bytes.bytes, .length = bytes.length}};
    gs_keep_state_hash(&state);
    memcpy(ret_hash, state.hash, GS_KEEP_HASH_SIZE);
}

static bool is_named(const struct gs_core_load *load) {
    static const uint8_t none[GS_KEEP_HASH_SIZE];
    return memcmp(load->hash, none, sizeof none) != 0;
}

static bool is_indexed(struct gs_history_reader *reader, uint64_t position) {
    uint64_t last = 0;
    uint64_t indexed = 0;
    return reader->methods->extent(reader, &last, &indexed) == 0 && indexed >= position;
}

/* Rebuilds the requested version from the log. The index may have to catch up first. */
static int rebuild(struct gs_history_reader *reader, const struct gs_core_load *load, struct gs_buffer *ret_state) {
    const struct gs_past past = {.reader = reader};
    const struct gs_past_point point = {.kind = GS_POINT_VERSION, .version = load->version};
    struct gs_past_state state = {0};
    struct gs_problem problem = {0};
    int error = gs_past_rebuild(&past, load->type, load->id, &point, &state, &problem);
    if (error == 0) {
        gs_aggregate_encode(state.aggregate, GS_ENCODE_FULL, ret_state);
    }
    gs_past_state_close(&state);
    if (error == GS_ENOTFOUND) {
        return is_indexed(reader, load->position) ? GS_ECORRUPT : GS_ESTORE;
    }
    return error;
}

/* Readers also return GS_EIO if the store is unavailable. */
static int map_reader_error(int error) {
    return error == GS_EIO ? GS_ESTORE : error;
}

/* The caller must have begun a read transaction. */
static int read_state(struct gs_history_reader *reader, const struct gs_core_load *load, struct gs_buffer *ret_state,
                      bool *ret_is_rebuilt) {
    struct gs_kept_state kept = {.state = *ret_state};
    int error = reader->methods->state(reader, load->type, load->id, load->version, &kept);
    *ret_state = kept.state;
    *ret_is_rebuilt = false;
    if (error == 0 && kept.version == load->version) {
        return 0;
    }
    if (error != 0 && error != GS_ENOTFOUND && error != GS_ECORRUPT) {
        return error;
    }
    const char *fault = error == GS_ECORRUPT ? "damaged" : "missing";
    *ret_is_rebuilt = true;
    ret_state->length = 0;
    error = rebuild(reader, load, ret_state);
    if (error == 0) {
        gs_log(GS_LOG_WARNING, "damage_forgotten",
               "the checkpointed state of %.*s/%.*s was %s and has been rebuilt from the log", (int)load->type.length,
               (const char *)load->type.bytes, (int)load->id.length, (const char *)load->id.bytes, fault);
    }
    return error;
}

static void work_round(struct gs_loader *loader, struct gs_history_reader *reader, struct job *round) {
    struct gs_history_key keys[ROUND_MAX];
    uint32_t count = 0;
    for (const struct job *job = round; job != NULL; job = job->next) {
        keys[count++] = (struct gs_history_key){job->load.type, job->load.id, job->load.version};
    }
    int error = reader->methods->begin(reader);
    if (error == 0 && reader->methods->expect_keys != NULL) {
        reader->methods->expect_keys(reader, keys, count);
    }
    for (struct job *job = round; job != NULL; job = job->next) {
        job->error =
            map_reader_error(error != 0 ? error : read_state(reader, &job->load, &job->state, &job->is_rebuilt));
        loader->progress_ms = job->error == 0 ? gs_mono_ms() : loader->progress_ms;
    }
    if (error == 0) {
        reader->methods->end(reader);
    }
}

/* Takes up to ROUND_MAX pending loads. */
static struct job *take_round(struct gs_loader *loader) {
    struct job *round = loader->wanted.first;
    struct job **end = &round;
    for (int i = 0; i < ROUND_MAX && *end != NULL; i++) {
        end = &(*end)->next;
    }
    loader->wanted.first = *end;
    if (*end == NULL) {
        queue_init(&loader->wanted);
    }
    *end = NULL;
    return round;
}

static void *run_decoder(void *context) {
    struct gs_loader *loader = context;
    (void)prctl(PR_SET_NAME, "decoder");
    pthread_mutex_lock(&loader->lock);
    while (!loader->stopping) {
        struct job *job = queue_take_bytes(&loader->undecoded, 1);
        if (job == NULL) {
            pthread_cond_wait(&loader->decodable, &loader->lock);
            continue;
        }
        loader->undecoded_count--;
        loader->idle_decoders--;
        pthread_mutex_unlock(&loader->lock);
        /* After a failure, the core decodes the state again, and reports the error. */
        if (gs_aggregate_decode(job->state.bytes, job->state.length, NULL, &job->decoded) == 0 &&
            !job->load.is_transient) {
            gs_aggregate_pack(job->decoded);
        }
        pthread_mutex_lock(&loader->lock);
        loader->idle_decoders++;
        queue_put(&loader->done, job);
        uv_async_send(&loader->wake);
    }
    pthread_mutex_unlock(&loader->lock);
    return NULL;
}

/* Passes a job that has been read to a decoder, or else to the loop. The caller holds the lock. */
static void finish(struct gs_loader *loader, struct job *job) {
    bool decodes = job->error == 0 && !job->given_up && job->state.length >= DECODED_BYTES_MIN && !loader->stopping;
    if (decodes && loader->idle_decoders <= loader->undecoded_count && loader->decoder_count < DECODERS_MAX &&
        pthread_create(&loader->decoders[loader->decoder_count], NULL, run_decoder, loader) == 0) {
        loader->decoder_count++;
        loader->idle_decoders++;
    }
    if (decodes && loader->decoder_count > 0) {
        queue_put(&loader->undecoded, job);
        loader->undecoded_count++;
        pthread_cond_signal(&loader->decodable);
    } else {
        queue_put(&loader->done, job);
        uv_async_send(&loader->wake);
    }
}

static void *run(void *context) {
    struct gs_loader *loader = context;
    (void)prctl(PR_SET_NAME, "loader");
    pthread_mutex_lock(&loader->lock);
    while (!loader->stopping) {
        struct job *round = loader->reader != NULL ? take_round(loader) : NULL;
        if (round == NULL) {
            pthread_cond_wait(&loader->news, &loader->lock);
            continue;
        }
        struct gs_history_reader *reader = loader->reader;
        loader->busy = true;
        loader->round = round;
        loader->progress_ms = gs_mono_ms();
        pthread_mutex_unlock(&loader->lock);
        work_round(loader, reader, round);
        pthread_mutex_lock(&loader->lock);
        if (loader->reader != reader) { /* the reader's store was detached */
            reader->methods->close(reader);
        }
        loader->busy = false;
        loader->round = NULL;
        while (round != NULL) {
            struct job *next = round->next;
            finish(loader, round);
            round = next;
        }
    }
    pthread_cond_broadcast(&loader->decodable);
    pthread_mutex_unlock(&loader->lock);
    for (uint32_t i = 0; i < loader->decoder_count; i++) {
        (void)pthread_join(loader->decoders[i], NULL);
    }
    pthread_mutex_lock(&loader->lock);
    loader->ended = true;
    uv_async_send(&loader->wake);
    pthread_mutex_unlock(&loader->lock);
    return NULL;
}

static void count(struct gs_loader *loader, const struct job *job) {
    loader->stats.waiting--;
    loader->stats.failed += job->error != 0 ? 1 : 0;
    loader->stats.rebuilt += job->error == 0 && job->is_rebuilt ? 1 : 0;
    *(job->from_redis ? &loader->stats.from_redis : &loader->stats.from_store) += job->error == 0 ? 1 : 0;
}

/* Copies a state from the store to Redis for the next load. */
static void fill_redis(struct gs_loader *loader, const struct job *job) {
    if (loader->redis != NULL && !job->from_redis && job->error == 0 && !job->is_rebuilt && is_named(&job->load) &&
        job->state.length < GS_KEEP_LARGE) {
        gs_redis_put(loader->redis, job->read.key, gs_slice_make(job->state.bytes, job->state.length));
    }
}

static void ask_thread(struct gs_loader *loader, struct job *job) {
    pthread_mutex_lock(&loader->lock);
    queue_put(&loader->wanted, job);
    if (!loader->is_putting) {
        pthread_cond_broadcast(&loader->news);
    }
    pthread_mutex_unlock(&loader->lock);
}

/* Handles results that arrive after their timeout. They show whether the store responds again. */
static struct job *take_late(struct gs_loader *loader, struct job *jobs) {
    struct queue in_time;
    queue_init(&in_time);
    while (jobs != NULL) {
        struct job *next = jobs->next;
        jobs->next = NULL;
        if (jobs->store != loader->store) { /* the thread is free for the current store */
            loader->silent = false;
            free_jobs(jobs);
        } else if (!jobs->given_up) {
            queue_put(&in_time, jobs);
        } else if (jobs->error == GS_ESTORE && loader->silent && loader->probe == NULL) {
            loader->probe = jobs;
        } else {
            bool keeps = jobs->error == 0 && jobs->is_rebuilt;
            loader->silent = loader->silent && jobs->error == GS_ESTORE;
            free_jobs(keeps ? loader->late : jobs);
            loader->late = keeps ? jobs : loader->late;
        }
        jobs = next;
    }
    return in_time.first;
}

static void on_timer(uv_timer_t *timer);

/* In an outage, the reader gives up before SILENT_MS. That opens the breaker too, and the first of the answered jobs
 * becomes the probe. Returns the jobs to free. */
static struct job *open_breaker_in_outage(struct gs_loader *loader, struct job *jobs) {
    if (jobs == NULL || jobs->error != GS_ESTORE || jobs->store != loader->store || loader->silent ||
        loader->probe != NULL || !gs_outage_is_detected()) {
        return jobs;
    }
    struct job *rest = jobs->next;
    jobs->next = NULL;
    jobs->given_up = true;
    loader->probe = jobs;
    loader->silent = true;
    (void)uv_timer_start(&loader->timer, on_timer, POLL_MS, POLL_MS);
    return rest;
}

static void deliver(struct gs_loader *loader, struct job *jobs) {
    struct gs_core_loaded items[ROUND_MAX];
    for (struct job *job = jobs; job != NULL && job->store == loader->store;) { /* the core may give up in between */
        uint32_t filled = 0;
        for (; job != NULL && filled < ROUND_MAX; job = job->next) {
            items[filled++] = (struct gs_core_loaded){.type = job->load.type,
                                                      .id = job->load.id,
                                                      .error = job->error,
                                                      .is_rebuilt = job->is_rebuilt,
                                                      .level = job->from_redis ? 2 : 3,
                                                      .state = gs_slice_make(job->state.bytes, job->state.length),
                                                      .decoded = &job->decoded};
            fill_redis(loader, job);
        }
        loader->loaded(loader->context, items, filled);
    }
    free_jobs(open_breaker_in_outage(loader, jobs));
}

static void close_redis(struct gs_loader *loader);

static void on_wake(uv_async_t *wake) {
    struct gs_loader *loader = wake->data;
    pthread_mutex_lock(&loader->lock);
    struct job *done = queue_take_bytes(&loader->done, loader->ended ? SIZE_MAX : DELIVERY_BYTES);
    if (loader->done.first != NULL) {
        uv_async_send(wake);
    }
    for (const struct job *job = done; job != NULL; job = job->next) {
        if (!job->given_up && job->store == loader->store) {
            count(loader, job);
        }
    }
    bool ended = loader->ended;
    loader->ended = false;
    pthread_mutex_unlock(&loader->lock);
    deliver(loader, take_late(loader, done));
    if (ended) {
        (void)pthread_join(loader->thread, NULL);
        close_redis(loader);
    }
}

/* Fails all pending loads after the store has timed out. The thread still owns its current jobs. Only their names are
 * read here, which stay valid until the thread is done. */
static void give_up(struct gs_loader *loader) {
    struct gs_core_loaded items[ROUND_MAX];
    uint32_t count = 0;
    pthread_mutex_lock(&loader->lock);
    for (struct job *job = loader->round; job != NULL; job = job->next) {
        if (!job->given_up && job->store == loader->store) {
            items[count++] = (struct gs_core_loaded){.type = job->load.type, .id = job->load.id, .error = GS_ESTORE};
            job->given_up = true;
        }
    }
    if (loader->round == NULL) { /* the store has just responded */
        pthread_mutex_unlock(&loader->lock);
        return;
    }
    struct job *wanted = queue_take(&loader->wanted);
    for (struct job *job = wanted; job != NULL; job = job->next) {
        job->error = GS_ESTORE;
        loader->stats.waiting--;
        loader->stats.failed++;
    }
    loader->stats.waiting -= count;
    loader->stats.failed += count;
    pthread_mutex_unlock(&loader->lock);
    loader->silent = true;
    if (count > 0) {
        loader->loaded(loader->context, items, count);
    }
    deliver(loader, wanted);
}

static void on_timer(uv_timer_t *timer) {
    struct gs_loader *loader = timer->data;
    pthread_mutex_lock(&loader->lock);
    bool is_late = loader->round != NULL && gs_mono_ms() - loader->progress_ms >= SILENT_MS;
    bool rests = loader->round == NULL && loader->wanted.first == NULL;
    pthread_mutex_unlock(&loader->lock);
    if (is_late && !loader->silent) {
        give_up(loader);
    } else if (loader->probe != NULL) {
        struct job *probe = loader->probe;
        loader->probe = NULL;
        probe->error = 0;
        probe->state.length = 0;
        ask_thread(loader, probe);
    } else if (rests && !loader->silent) {
        uv_timer_stop(timer);
    }
}

struct gs_loader *gs_loader_new(uv_loop_t *loop, gs_loader_fn loaded, void *context) {
    struct gs_loader *loader = calloc(1, sizeof *loader);
    loader->loaded = loaded;
    loader->context = context;
    loader->wake.data = loader;
    queue_init(&loader->wanted);
    queue_init(&loader->undecoded);
    queue_init(&loader->done);
    pthread_mutex_init(&loader->lock, NULL);
    pthread_cond_init(&loader->news, NULL);
    pthread_cond_init(&loader->decodable, NULL);
    loader->timer.data = loader;
    if (uv_async_init(loop, &loader->wake, on_wake) != 0) {
        free(loader);
        return NULL;
    }
    (void)uv_timer_init(loop, &loader->timer); /* never fails */
    if (pthread_create(&loader->thread, NULL, run, loader) != 0) {
        loader->stopping = true; /* gs_loader_close has no thread to end */
    }
    return loader;
}

void gs_loader_set_redis(struct gs_loader *loader, struct gs_redis *redis) {
    loader->redis = redis;
}

struct gs_redis *gs_loader_redis(const struct gs_loader *loader) {
    return loader->redis;
}

int gs_loader_attach(struct gs_loader *loader, struct gs_store *store) {
    struct gs_history_reader *reader = NULL;
    int error = store->methods->open_history(store, &loader->own);
    error = error != 0 ? error : store->methods->open_history(store, &reader);
    pthread_mutex_lock(&loader->lock);
    loader->reader = reader;
    pthread_mutex_unlock(&loader->lock);
    if (error != 0) {
        gs_loader_detach(loader);
    }
    return error;
}

void gs_loader_forget(struct gs_loader *loader) {
    pthread_mutex_lock(&loader->lock);
    struct job *wanted = queue_take(&loader->wanted);
    struct job *undecoded = queue_take(&loader->undecoded);
    struct job *done = queue_take(&loader->done);
    loader->undecoded_count = 0;
    loader->store++;
    loader->stats.waiting = loader->redis_reads;
    pthread_mutex_unlock(&loader->lock);
    free_jobs(wanted);
    free_jobs(undecoded);
    free_jobs(done);
    free_jobs(loader->probe);
    free_jobs(loader->late);
    loader->probe = loader->late = NULL;
    loader->silent = false; /* the next store may be responsive */
}

void gs_loader_detach(struct gs_loader *loader) {
    gs_loader_forget(loader);
    pthread_mutex_lock(&loader->lock);
    struct gs_history_reader *reader = loader->busy ? NULL : loader->reader; /* else the thread closes it */
    loader->reader = NULL;
    pthread_mutex_unlock(&loader->lock);
    if (reader != NULL) {
        reader->methods->close(reader);
    }
    if (loader->own != NULL) {
        loader->own->methods->close(loader->own);
        loader->own = NULL;
    }
}

/* Defers the result, because the callback must not run during the request. */
static void respond_later(struct gs_loader *loader, struct job *job) {
    pthread_mutex_lock(&loader->lock);
    finish(loader, job);
    pthread_mutex_unlock(&loader->lock);
}

/* Returns true if the late result satisfies this load. */
static bool take_from_late(struct gs_loader *loader, struct job *job) {
    struct job *late = loader->late;
    if (late == NULL || strcmp(late->name, job->name) != 0 || late->load.version != job->load.version) {
        return false;
    }
    job->state = late->state;
    job->is_rebuilt = true;
    late->state = (struct gs_buffer){0};
    free_jobs(late);
    loader->late = NULL;
    return true;
}

static void ask_store(struct gs_loader *loader, struct job *job) {
    if (take_from_late(loader, job)) {
        respond_later(loader, job);
        return;
    }
    if (loader->silent) {
        job->error = GS_ESTORE;
        respond_later(loader, job);
        return;
    }
    ask_thread(loader, job);
    if (!uv_is_active((const uv_handle_t *)&loader->timer)) {
        (void)uv_timer_start(&loader->timer, on_timer, POLL_MS, POLL_MS);
    }
}

static void on_redis(struct gs_redis_read *read, enum gs_redis_outcome outcome, struct gs_slice bytes) {
    struct job *job = (struct job *)read;
    struct gs_loader *loader = job->loader;
    loader->redis_reads--;
    if (job->store != loader->store) {
        pthread_mutex_lock(&loader->lock);
        loader->stats.waiting--;
        pthread_mutex_unlock(&loader->lock);
        free_jobs(job);
        return;
    }
    if (outcome != GS_REDIS_HIT) {
        ask_store(loader, job);
        return;
    }
    gs_buffer_append(&job->state, bytes.bytes, bytes.length);
    job->error = 0;
    job->from_redis = true;
    respond_later(loader, job);
}

static bool is_wanted(const struct gs_redis_read *read, struct gs_slice bytes) {
    const struct job *job = (const struct job *)read;
    uint8_t hash[GS_KEEP_HASH_SIZE];
    name_state(&job->load, bytes, hash);
    return memcmp(hash, job->load.hash, sizeof hash) == 0;
}

static void put(struct gs_loader *loader, const struct gs_core_load *load) {
    struct job *job = calloc(1, sizeof *job);
    job->loader = loader;
    job->store = loader->store;
    job->load = *load;
    const struct gs_slice key = gs_history_name(load->type, load->id, (uint8_t *)job->name);
    job->load.type = gs_slice_make(job->name, load->type.length);
    job->load.id = gs_slice_make(job->name + load->type.length + 1, load->id.length);
    job->read = (struct gs_redis_read){.key = key, .is_wanted = is_wanted, .done = on_redis};
    pthread_mutex_lock(&loader->lock);
    loader->stats.waiting++;
    pthread_mutex_unlock(&loader->lock);
    if (loader->redis != NULL && is_named(load)) {
        loader->redis_reads++;
        gs_redis_get(loader->redis, &job->read);
    } else {
        ask_store(loader, job);
    }
}

/* If each load woke the thread, it could keep pace with this loop, and send a statement for each. */
void gs_loader_put(struct gs_loader *loader, const struct gs_core_load *loads, uint32_t count) {
    if (count == 0) {
        return;
    }
    loader->is_putting = true;
    for (uint32_t i = 0; i < count; i++) {
        put(loader, &loads[i]);
    }
    loader->is_putting = false;
    pthread_cond_broadcast(&loader->news);
}

int gs_loader_fetch(void *context, const struct gs_core_load *load, struct gs_buffer *ret_state, bool *ret_is_rebuilt) {
    struct gs_loader *loader = context;
    struct gs_history_reader *reader = loader->own;
    if (reader == NULL || loader->silent) {
        return GS_ESTORE; /* the loop must not wait for an unresponsive store */
    }
    int error = reader->methods->begin(reader);
    if (error == 0) {
        error = read_state(reader, load, ret_state, ret_is_rebuilt);
        reader->methods->end(reader);
    }
    if (error == 0 && *ret_is_rebuilt) {
        pthread_mutex_lock(&loader->lock);
        loader->stats.rebuilt++;
        pthread_mutex_unlock(&loader->lock);
    }
    return map_reader_error(error);
}

void gs_loader_kept(struct gs_loader *loader, const struct gs_keep *keep) {
    for (uint32_t i = 0; loader->redis != NULL && i < keep->count; i++) {
        const struct gs_keep_state *state = &keep->states[i];
        uint8_t key[GS_HISTORY_NAME_BYTES_MAX];
        if (state->state.length < GS_KEEP_LARGE) {
            gs_redis_put(loader->redis, gs_history_name(state->type, state->id, key),
                         gs_slice_make(state->state.bytes, state->state.length));
        }
    }
}

void gs_loader_get_stats(struct gs_loader *loader, struct gs_loader_stats *ret_stats) {
    pthread_mutex_lock(&loader->lock);
    *ret_stats = loader->stats;
    ret_stats->is_silent = loader->silent;
    pthread_mutex_unlock(&loader->lock);
}

static void on_closed(uv_handle_t *handle) {
    struct gs_loader *loader = handle->data;
    void (*closed)(void *) = loader->closed;
    void *context = loader->closed_context;
    free_jobs(queue_take(&loader->wanted));
    free_jobs(queue_take(&loader->undecoded));
    free_jobs(queue_take(&loader->done));
    pthread_cond_destroy(&loader->decodable);
    pthread_cond_destroy(&loader->news);
    pthread_mutex_destroy(&loader->lock);
    free(loader);
    closed(context);
}

static void on_timer_closed(uv_handle_t *timer) {
    uv_close((uv_handle_t *)&((struct gs_loader *)timer->data)->wake, on_closed);
}

static void close_handles(void *context) {
    uv_close((uv_handle_t *)&((struct gs_loader *)context)->timer, on_timer_closed);
}

/* Pending Redis reads complete first. */
static void close_redis(struct gs_loader *loader) {
    if (loader->redis != NULL) {
        gs_redis_close(loader->redis, close_handles, loader);
    } else {
        close_handles(loader);
    }
}

void gs_loader_close(struct gs_loader *loader, void (*closed)(void *context), void *context) {
    if (loader == NULL) {
        closed(context);
        return;
    }
    pthread_mutex_lock(&loader->lock);
    bool runs = !loader->stopping;
    loader->stopping = true;
    pthread_cond_broadcast(&loader->news);
    pthread_mutex_unlock(&loader->lock);
    loader->closed = closed;
    loader->closed_context = context;
    if (!runs) {
        close_redis(loader);
    } /* otherwise this happens when the thread ends, so that an unresponsive store does not block the loop */
}
