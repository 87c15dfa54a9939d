#include "node/insight/feed.h"
#include "gossip/peek.h"

#include <globalstate/error.h>

#include <pthread.h>
#include <sodium.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

enum { SLACK_MS = 60000 /* The allowed difference between an event's timestamp and its storage time. */ };

/* A queue item: records, or the version vector with which a core starts. */
struct parcel {
    struct parcel *next;
    uint64_t now_ms;
    bool is_start;
    struct gs_vector stored;      /* owned */
    struct gs_fed_commit *commit; /* a reference, unless `is_start` */
};

struct name {
    gs_origin origin;
    char region[GS_FEED_NAME_SIZE];
};

/* Events of an origin that are stored and not counted. */
struct gap {
    gs_origin origin;
    uint64_t after, last;
    bool told; /* gs_insight_feed_lacks has reported the gap. */
};

struct gs_insight_feed {
    pthread_mutex_t queue_lock; /* Guards the members below. The loop takes no other lock. */
    struct parcel *first, **end;
    size_t bytes;
    struct name *names; /* owned */
    uint32_t name_count, name_capacity;

    pthread_mutex_t look_lock; /* Guards the members below. */
    struct gs_insight *insight;
    char region[GS_FEED_NAME_SIZE];
    struct gs_shard shard;
    struct gs_vector counted; /* The last counted event of each origin. */
    struct gap gaps[GS_FEED_GAPS_MAX];
    uint32_t gap_count;
    uint64_t missing_ms; /* All uncounted events were stored after this time. */
    uint64_t last_ms;    /* when the last of what was counted was stored; 0: nothing was */
    uint64_t whole_ms;   /* Since this time, only the gaps are uncounted. It is UINT64_MAX until the log is read. */
    uint64_t gap_end_ms; /* No gap is later than this time. */
    uint64_t conflict;
    atomic_uint_least64_t alarms, postponed_mono_ms; /* used without the lock */
};

static void copy_region(char to[GS_FEED_NAME_SIZE], const char *name) {
    size_t length = strcspn(name, "~");
    length = length < GS_FEED_NAME_SIZE ? length : GS_FEED_NAME_SIZE - 1;
    memcpy(to, name, length);
    to[length] = '\0';
}

/* Sketches cannot subtract events, so after a loss everything is counted again. Returns false when out of memory. */
static bool reset(struct gs_insight_feed *feed) {
    uint8_t secret[16];
    randombytes_buf(secret, sizeof secret);
    struct gs_insight *insight = gs_insight_new(secret);
    if (insight == NULL) {
        return false;
    }
    gs_insight_free(feed->insight);
    feed->insight = insight;
    gs_vector_close(&feed->counted);
    feed->gap_count = 0;
    feed->last_ms = feed->gap_end_ms = feed->conflict = 0;
    feed->missing_ms = feed->whole_ms = UINT64_MAX;
    return true;
}

struct gs_insight_feed *gs_insight_feed_new(const char *region, struct gs_shard shard) {
    struct gs_insight_feed *feed = calloc(1, sizeof *feed);
    if (!reset(feed)) {
        free(feed);
        return NULL;
    }
    copy_region(feed->region, region);
    feed->shard = shard;
    feed->end = &feed->first;
    pthread_mutex_init(&feed->queue_lock, NULL);
    pthread_mutex_init(&feed->look_lock, NULL);
    return feed;
}

static void free_parcel(struct parcel *parcel) {
    gs_vector_close(&parcel->stored);
    gs_fed_commit_release(parcel->commit);
    free(parcel);
}

void gs_insight_feed_free(struct gs_insight_feed *feed) {
    if (feed == NULL) {
        return;
    }
    while (feed->first != NULL) {
        struct parcel *parcel = feed->first;
        feed->first = parcel->next;
        free_parcel(parcel);
    }
    free(feed->names);
    gs_vector_close(&feed->counted);
    gs_insight_free(feed->insight);
    pthread_mutex_destroy(&feed->queue_lock);
    pthread_mutex_destroy(&feed->look_lock);
    free(feed);
}

void gs_insight_feed_name(struct gs_insight_feed *feed, const gs_origin *origin, const char *name) {
    pthread_mutex_lock(&feed->queue_lock);
    uint32_t at = 0;
    while (at < feed->name_count && !gs_origin_equal(&feed->names[at].origin, origin)) {
        at++;
    }
    if (at == feed->name_count) {
        gs_array_grow(NULL, &feed->names, feed->name_count, &feed->name_capacity, 8, sizeof *feed->names);
        feed->names[feed->name_count++].origin = *origin;
    }
    copy_region(feed->names[at].region, name);
    pthread_mutex_unlock(&feed->queue_lock);
}

static void put(struct gs_insight_feed *feed, struct parcel *parcel) {
    pthread_mutex_lock(&feed->queue_lock);
    *feed->end = parcel;
    feed->end = &parcel->next;
    feed->bytes += parcel->is_start ? 0 : gs_fed_commit_bytes(parcel->commit);
    pthread_mutex_unlock(&feed->queue_lock);
}

void gs_insight_feed_start(struct gs_insight_feed *feed, const struct gs_vector *stored, uint64_t now_ms) {
    struct parcel *parcel = calloc(1, sizeof *parcel);
    gs_vector_copy(&parcel->stored, stored);
    parcel->is_start = true;
    parcel->now_ms = now_ms;
    put(feed, parcel);
}

void gs_insight_feed_stored(struct gs_insight_feed *feed, struct gs_fed_commit *commit, int error, uint64_t now_ms) {
    pthread_mutex_lock(&feed->queue_lock);
    bool fits = commit != NULL && feed->bytes + gs_fed_commit_bytes(commit) <= GS_FEED_BYTES_MAX;
    pthread_mutex_unlock(&feed->queue_lock);
    if (fits && error == 0) {
        struct parcel *parcel = malloc(sizeof *parcel);
        *parcel = (struct parcel){.now_ms = now_ms, .commit = gs_fed_commit_retain(commit)};
        put(feed, parcel);
    }
}

static void find_region(struct gs_insight_feed *feed, const gs_origin *origin, char ret_region[GS_FEED_NAME_SIZE]) {
    pthread_mutex_lock(&feed->queue_lock);
    memcpy(ret_region, "unknown", sizeof "unknown");
    for (uint32_t i = 0; i < feed->name_count; i++) {
        if (gs_origin_equal(&feed->names[i].origin, origin)) {
            memcpy(ret_region, feed->names[i].region, GS_FEED_NAME_SIZE);
        }
    }
    pthread_mutex_unlock(&feed->queue_lock);
}

/* Events `after` + 1 … `last` of the origin are not counted; later ones are stamped `end_ms` or later. */
static void miss(struct gs_insight_feed *feed, const gs_origin *origin, uint64_t after, uint64_t last,
                 uint64_t end_ms) {
    uint64_t stored_ms = feed->last_ms > SLACK_MS ? feed->last_ms - SLACK_MS : 0;
    feed->missing_ms = stored_ms < feed->missing_ms ? stored_ms : feed->missing_ms;
    feed->gap_end_ms = end_ms > feed->gap_end_ms ? end_ms : feed->gap_end_ms;
    if (feed->gap_count < GS_FEED_GAPS_MAX) {
        feed->gaps[feed->gap_count++] = (struct gap){.origin = *origin, .after = after, .last = last};
    } else {
        feed->whole_ms = feed->gap_end_ms;
    }
}

static int count_to(struct gs_insight_feed *feed, const gs_origin *origin, uint64_t seq) {
    const struct gs_head head = {.origin = *origin, .seq = seq};
    return gs_vector_set(&feed->counted, &head);
}

/* A core's initial events were written before it started, possibly by a commit with an uncertain outcome. */
static void begin(struct gs_insight_feed *feed, const struct parcel *parcel) {
    if (!gs_vector_covers(&parcel->stored, &feed->counted)) {
        (void)reset(feed); /* Without memory, the lost events remain counted. */
    }
    for (uint32_t i = 0; i < parcel->stored.count; i++) {
        const struct gs_head *head = &parcel->stored.heads[i];
        uint64_t counted = gs_vector_seq(&feed->counted, &head->origin);
        if (counted < head->seq && count_to(feed, &head->origin, head->seq) == 0) {
            miss(feed, &head->origin, counted, head->seq, parcel->now_ms);
        }
    }
    if (feed->gap_count == 0 && feed->whole_ms == UINT64_MAX) {
        feed->whole_ms = 0; /* the log is empty */
    }
}

static int see(struct gs_insight_feed *feed, const struct gs_record *record, const struct gs_batch_head *head,
               bool is_old, uint64_t now_ms) {
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    char region[GS_FEED_NAME_SIZE];
    int error = gs_batch_decode(head, &arena, &events);
    error = error != 0 ? error : gs_record_attach_sealed(record, events, head->count);
    error = error != 0 ? error : gs_record_peek_detached(record, events, head->count);
    if (error == 0) {
        find_region(feed, &head->origin, region);
        const struct gs_insight_source source = {.region = region,
                                                 .is_ours = strcmp(region, feed->region) == 0,
                                                 .is_old = is_old,
                                                 .now_ms = now_ms,
                                                 .shard = feed->shard};
        uint64_t before = gs_insight_anomalies(feed->insight);
        gs_insight_see(feed->insight, events, head->count, &source);
        if (source.is_ours && feed->gap_count == 0) {
            atomic_fetch_add(&feed->alarms, gs_insight_anomalies(feed->insight) - before);
        }
    }
    gs_arena_close(&arena);
    return error;
}

static void see_stored(struct gs_insight_feed *feed, const struct gs_record *record, const struct gs_batch_head *head,
                       uint64_t now_ms) {
    uint64_t counted = gs_vector_seq(&feed->counted, &head->origin);
    if (head->first_seq <= counted) {
        return;
    }
    if (head->first_seq > counted + 1) {
        miss(feed, &head->origin, counted, head->first_seq - 1, gs_hlc_ms(head->clock_first));
    }
    if (count_to(feed, &head->origin, gs_batch_last_seq(head)) == 0) {
        (void)see(feed, record, head, false, now_ms); /* Without memory, the events are not counted. */
    }
}

static void open_parcel(struct gs_insight_feed *feed, const struct parcel *parcel) {
    struct gs_reader reader;
    gs_reader_init(&reader, parcel->commit->records.bytes, parcel->commit->records.length);
    reader.nodes_left = UINT32_MAX;
    while (reader.at < reader.end) {
        struct gs_record record;
        struct gs_batch_head head;
        if (gs_record_read(&reader, &record) != 0 ||
            gs_batch_read_head(record.batch.bytes, record.batch.length, &head) != 0) {
            return; /* This cannot happen, because the core encoded the record. */
        }
        see_stored(feed, &record, &head, parcel->now_ms);
    }
}

static void read_queue(struct gs_insight_feed *feed) {
    pthread_mutex_lock(&feed->queue_lock);
    struct parcel *parcel = feed->first;
    feed->first = NULL;
    feed->end = &feed->first;
    feed->bytes = 0;
    pthread_mutex_unlock(&feed->queue_lock);
    while (parcel != NULL) {
        struct parcel *next = parcel->next;
        if (parcel->is_start) {
            begin(feed, parcel);
        } else {
            open_parcel(feed, parcel);
        }
        feed->last_ms = parcel->now_ms;
        free_parcel(parcel);
        parcel = next;
    }
}

struct gs_insight *gs_insight_feed_lock(struct gs_insight_feed *feed) {
    pthread_mutex_lock(&feed->look_lock);
    read_queue(feed);
    bool whole = feed->gap_count == 0 && feed->whole_ms != UINT64_MAX;
    gs_insight_set_since(feed->insight, whole ? feed->whole_ms : feed->gap_end_ms);
    return feed->insight;
}

void gs_insight_feed_unlock(struct gs_insight_feed *feed) {
    pthread_mutex_unlock(&feed->look_lock);
}

uint64_t gs_insight_feed_alarms(const struct gs_insight_feed *feed) {
    return atomic_load(&feed->alarms);
}

uint64_t *gs_insight_feed_conflict(struct gs_insight_feed *feed) {
    return &feed->conflict;
}

void gs_insight_feed_postpone(struct gs_insight_feed *feed, uint64_t mono_ms) {
    atomic_store(&feed->postponed_mono_ms, mono_ms);
}

uint64_t gs_insight_feed_postponed_until(const struct gs_insight_feed *feed) {
    return atomic_load(&feed->postponed_mono_ms);
}

bool gs_insight_feed_lacks(struct gs_insight_feed *feed, uint64_t *ret_since_ms) {
    (void)gs_insight_feed_lock(feed);
    bool lacks = feed->gap_count > 0;
    *ret_since_ms = feed->missing_ms;
    for (uint32_t i = 0; i < feed->gap_count; i++) {
        feed->gaps[i].told = true;
    }
    gs_insight_feed_unlock(feed);
    return lacks;
}

/* Batches are counted whole or not at all, so one that begins in a gap is in it. */
static bool is_missing(const struct gs_insight_feed *feed, const struct gs_batch_head *head) {
    for (uint32_t i = 0; i < feed->gap_count; i++) {
        const struct gap *gap = &feed->gaps[i];
        if (gap->told && gs_origin_equal(&gap->origin, &head->origin) && head->first_seq > gap->after &&
            head->first_seq <= gap->last) {
            return true;
        }
    }
    return false;
}

int gs_insight_feed_fill(struct gs_insight_feed *feed, struct gs_slice bytes) {
    struct gs_record record;
    struct gs_batch_head head;
    int error = gs_record_parse(bytes, &record);
    error = error == 0 ? gs_batch_read_head(record.batch.bytes, record.batch.length, &head) : error;
    if (error == 0) {
        pthread_mutex_lock(&feed->look_lock);
        error = is_missing(feed, &head) ? see(feed, &record, &head, true, feed->last_ms) : 0;
        pthread_mutex_unlock(&feed->look_lock);
    }
    return error;
}

void gs_insight_feed_filled(struct gs_insight_feed *feed, uint64_t since_ms) {
    pthread_mutex_lock(&feed->look_lock);
    uint32_t left = 0;
    bool is_whole = since_ms <= feed->missing_ms && feed->whole_ms != UINT64_MAX; /* else the log has less than that */
    for (uint32_t i = 0; i < feed->gap_count; i++) {
        feed->gaps[left] = feed->gaps[i];
        left += feed->gaps[i].told ? 0 : 1;
    }
    is_whole = is_whole || left == feed->gap_count; /* the caller's gaps were dropped by a reset */
    feed->gap_count = left;
    feed->missing_ms = left > 0 ? feed->missing_ms : UINT64_MAX;
    feed->whole_ms = is_whole ? feed->whole_ms : since_ms;
    pthread_mutex_unlock(&feed->look_lock);
}
