/* The queue of entries, and the thread that writes them. Lists of rows go one way:
 *
 *     add → queue (sums are added up) → flight → engine
 *
 * A list in flight is offered to the engine until it is written or lost; what comes meanwhile waits in the queue.
 *
 * Each flight carries the coverage that holds once it is stored. Normally, that reaches up to the oldest request in
 * progress, and no event is read. After a start or a loss, there is a *gap*, and it advances only with the source. */
#include "node/base/system/job_health.h"
#include "node/base/system/queue_delay.h"
#include "node/store/audit/engine.h"

#include "node/base/clock.h"
#include "node/base/system/background.h"
#include "node/store/audit/file.h"
#include "node/store/engines.h"
#include "node/store/outage.h"
#include "node/store/removal_clock.h"

#include <globalstate/codec.h>
#include <globalstate/hlc.h>
#include <globalstate/json_document.h>

#include <inttypes.h>
#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { WRITE_EVERY_MS = 200, RETRY_EVERY_MS = 1000, IDLE_MS = 5000, TRIM_EVERY_MS = 300000, TEXTS = 5 };

enum {
    WAKE_AT = GS_AUDIT_WAITING_MAX / 4
}; /* waiting entries at which the thread writes without waiting for its turn */

/* Without writes, the coverage follows the wall clock at this distance, so that a start has little to search. */
enum { IDLE_COVERAGE_MS = 300000 };

enum { SLICES_FOR_A_QUERY = 4, SUM_KEY_MAX = 3 * (GS_AUDIT_TEXT_MAX + 1 + sizeof(uint64_t)) };

/* A turn lasts WRITE_EVERY_MS. A transaction on a server has high fixed costs, so it stores several turns. They must
 * take less than the second of entries that a crash may lose. */
enum { TURNS_FOR_A_SERVER = 3 };

TAILQ_HEAD(requests, gs_audit_request);

struct gs_audit {
    struct gs_background job;
    uint64_t retention_ms;
    uint64_t turns;   /* between two writes */
    uint64_t trim_ms; /* when the job next removes old entries, on the monotonic clock */

    pthread_mutex_t writing; /* guards what follows, and comes before the other one */
    struct gs_audit_engine *engine;
    struct gs_audit_row *flight;
    struct gs_arena flight_rows; /* holds them */
    uint32_t flight_count;       /* of those that cannot be derived */
    uint64_t batch;              /* of the flight */
    bool is_flying;              /* a flight may have only a coverage */
    struct gs_audit_source *source;
    bool has_coverage; /* it has been read */
    struct gs_audit_coverage stored, flight_coverage;
    struct gs_audit_erasure erasure; /* in progress, unless its count is 0 */
    struct gs_buffer erasing;        /* holds its subjects */

    pthread_mutex_t lock; /* guards the rest */
    struct gs_audit_row *first, *last;
    struct gs_arena rows; /* holds them */
    uint32_t count;
    size_t bytes;
    uint64_t queued_ms; /* when `first` was added, on the monotonic clock */
    bool away;          /* the thread's last attempt found the engine unavailable */
    struct gs_table sums;
    uint32_t derivable;               /* the rows of the queue that the source can replace */
    struct gs_buffer spans;           /* the events that the queue covers */
    bool is_awaited;                  /* a request waits for the queue */
    struct requests writers, waiters; /* in the order of their arrival */
    gs_hlc newest;                    /* of the own events that are known to be committed */
    gs_hlc gap_end;  /* no later event has lost its entry; UINT64_MAX until the source has found the last event */
    uint64_t losses; /* flights */
    uint64_t lost;   /* for want of room, or refused */
    struct gs_buffer erasures; /* that wait, as an array of struct gs_subject_cutoff */
    int erasure_error;
};

static const char *const kind_names[GS_AUDIT_KINDS] = {"write", "admin", "read", "refusal"};

const char *gs_audit_kind_name(enum gs_audit_kind kind) {
    return kind_names[kind];
}

int gs_audit_kind_parse(struct gs_slice name) {
    for (int i = 0; i < GS_AUDIT_KINDS; i++) {
        if (name.length == strlen(kind_names[i]) && memcmp(name.bytes, kind_names[i], name.length) == 0) {
            return i;
        }
    }
    return -1;
}

/* How long the character is that begins there; 0: it is none that every engine takes. */
static size_t character(const uint8_t *bytes, size_t left) {
    for (size_t length = 1; length <= 4 && length <= left; length++) {
        if (gs_utf8_valid(bytes, length)) {
            return bytes[0] != 0 ? length : 0;
        }
    }
    return 0;
}

/* Whether all bytes are ASCII characters other than NUL. Tests eight bytes at a time. */
static bool is_plain(struct gs_slice text) {
    uint64_t seen = 0;
    size_t at = 0;
    for (uint64_t word = 0; at + sizeof word <= text.length; at += sizeof word) {
        memcpy(&word, text.bytes + at, sizeof word);
        seen |= word | (word - UINT64_C(0x0101010101010101));
    }
    for (; at < text.length; at++) {
        seen |= text.bytes[at] | (uint8_t)(text.bytes[at] - 1);
    }
    return (seen & UINT64_C(0x8080808080808080)) == 0;
}

/* Cut, and with a "?" for every byte that is no text: a path may hold anything. */
static struct gs_slice clean_up_to(struct gs_slice text, uint8_t *space, size_t size) {
    size_t at = 0;
    while (at < text.length && at < size) {
        size_t length = character(text.bytes + at, text.length - at);
        if (at + length > size) {
            break;
        }
        if (length > 0) {
            memcpy(space + at, text.bytes + at, length);
        } else {
            space[at] = '?';
        }
        at += length > 0 ? length : 1;
    }
    return gs_slice_make(space, at);
}

static struct gs_slice clean(struct gs_slice text, uint8_t space[GS_AUDIT_TEXT_MAX]) {
    return text.length <= GS_AUDIT_TEXT_MAX && is_plain(text) ? text : clean_up_to(text, space, GS_AUDIT_TEXT_MAX);
}

/* The column request_id holds "ID[@TRACEPARENT][ REASON]". show_request splits the parts again. */
static struct gs_slice join_request(const struct gs_audit_entry *entry, uint8_t space[GS_AUDIT_ID_AND_REASON_MAX]) {
    if (entry->traceparent.length == 0 && entry->reason.length == 0) {
        return clean(entry->request_id, space);
    }
    size_t length = clean_up_to(entry->request_id, space, GS_AUDIT_TEXT_MAX).length;
    if (entry->traceparent.length > 0 && length < GS_AUDIT_TEXT_MAX) {
        space[length++] = '@';
        length += clean_up_to(entry->traceparent, space + length, GS_AUDIT_TEXT_MAX - length).length;
    }
    if (entry->reason.length > 0) {
        space[length++] = ' ';
        length += clean_up_to(entry->reason, space + length, GS_AUDIT_REASON_MAX).length;
    }
    return gs_slice_make(space, length);
}

static struct gs_slice put(uint8_t **at, struct gs_slice text) {
    struct gs_slice copy = gs_slice_make(*at, text.length);
    if (text.length > 0) {
        memcpy(*at, text.bytes, text.length);
    }
    *at += text.length;
    return copy;
}

/* With the lock. */
static struct gs_audit_row *row_new(struct gs_audit *audit, const struct gs_audit_entry *entry, struct gs_slice key) {
    size_t texts = entry->subject.length + entry->address.length + entry->action.length + entry->target.length +
                   entry->code.length + entry->request_id.length;
    struct gs_audit_row *row = gs_arena_alloc(&audit->rows, sizeof *row + texts + key.length);
    audit->bytes += sizeof *row + texts + key.length;
    uint8_t *at = row->text;
    *row = (struct gs_audit_row){.kept = *entry};
    row->kept.subject = put(&at, entry->subject);
    row->kept.address = put(&at, entry->address);
    row->kept.action = put(&at, entry->action);
    row->kept.target = put(&at, entry->target);
    row->kept.code = put(&at, entry->code);
    row->kept.request_id = put(&at, entry->request_id);
    row->entry.key = put(&at, key);
    row->summed = key.length > 0;
    row->last_ms = entry->time_ms;
    row->count = entry->is_reference ? 0 : 1;
    return row;
}

/* With the lock. */
static void push(struct gs_audit *audit, struct gs_audit_row *row) {
    *(audit->last != NULL ? &audit->last->next : &audit->first) = row;
    audit->last = row;
    if (++audit->count == 1) {
        audit->queued_ms = gs_mono_ms();
        gs_background_request(&audit->job, audit->turns * WRITE_EVERY_MS);
    } else if (audit->count == WAKE_AT) {
        gs_background_hurry(&audit->job);
    }
}

/* With the lock: an entry that says how many there should have been. */
static void say_lost(struct gs_audit *audit) {
    const struct gs_audit_entry entry = {.kind = GS_AUDIT_ADMIN,
                                         .time_ms = gs_wall_ms(),
                                         .subject = gs_slice_make("globalstate", 11),
                                         .action = gs_slice_make("audit.lost", 10),
                                         .status = 503};
    struct gs_audit_row *row = audit->lost > 0 ? row_new(audit, &entry, (struct gs_slice){0}) : NULL;
    if (row != NULL) {
        row->count = audit->lost;
        audit->lost = 0;
        push(audit, row);
    }
}

/* The key that all entries of one sum share. The texts contain no NUL. */
static struct gs_slice sum_key(const struct gs_audit_entry *entry, uint8_t space[SUM_KEY_MAX]) {
    const uint64_t numbers[] = {(uint64_t)entry->kind, (uint64_t)entry->status, entry->time_ms / GS_AUDIT_MINUTE_MS};
    const struct gs_slice parts[] = {entry->subject, entry->action, entry->code};
    uint8_t *at = space;
    for (size_t i = 0; i < 3; i++) {
        (void)put(&at, parts[i]);
        *at++ = 0;
    }
    (void)put(&at, gs_slice_make(numbers, sizeof numbers));
    return gs_slice_make(space, (size_t)(at - space));
}

/* With the lock. Returns false if the queue does not have that sum. */
static bool add_to_sum(struct gs_audit *audit, const struct gs_audit_entry *entry, struct gs_slice key) {
    struct gs_audit_row *row = (struct gs_audit_row *)gs_table_find(&audit->sums, key);
    if (row != NULL) {
        row->count++;
        row->last_ms = entry->time_ms;
    }
    return row != NULL;
}

/* With the lock. */
static void add_row(struct gs_audit *audit, const struct gs_audit_entry *entry, struct gs_slice key) {
    struct gs_audit_row *row = row_new(audit, entry, key);
    if (row->summed) {
        gs_table_insert(&audit->sums, &row->entry);
    }
    push(audit, row);
}

static gs_hlc later(gs_hlc a, gs_hlc b) {
    return a > b ? a : b;
}

/* With the lock. No request in progress has an event up to the result. */
static gs_hlc settled_clock(const struct gs_audit *audit) {
    const struct gs_audit_request *oldest = TAILQ_FIRST(&audit->writers);
    return oldest != NULL ? oldest->floor : audit->newest;
}

/* With `writing`. */
static bool has_gap(struct gs_audit *audit) {
    pthread_mutex_lock(&audit->lock);
    const bool result = audit->gap_end > audit->stored.clock;
    pthread_mutex_unlock(&audit->lock);
    return result;
}

/* With both locks. A blanked sum becomes a single entry, because those of two subjects would have the same key. */
static void blank_queue(struct gs_audit *audit) {
    struct gs_erased *erased = audit->source != NULL ? audit->source->erased : NULL;
    char target[GS_AUDIT_TARGET_SIZE];
    for (struct gs_audit_row *row = gs_erased_generation(erased) > 0 ? audit->first : NULL; row != NULL;
         row = row->next) {
        if (gs_audit_entry_blank(erased, &row->kept, target)) {
            row->kept.target.bytes = gs_arena_copy(&audit->rows, row->kept.target.bytes, row->kept.target.length);
            row->summed = false;
        }
    }
}

/* With `writing`: the queue takes off. The source has added the missing entries up to `derived`. */
static void take_off(struct gs_audit *audit, gs_hlc derived) {
    pthread_mutex_lock(&audit->lock);
    say_lost(audit);
    blank_queue(audit);
    /* An entry is not late before its turn has come. */
    gs_queue_delay_note(GS_QUEUE_AUDIT, audit->count > 0 ? audit->queued_ms + audit->turns * WRITE_EVERY_MS : 0,
                        gs_mono_ms());
    gs_hlc clock = audit->gap_end > audit->stored.clock ? derived : settled_clock(audit);
    const uint64_t now_ms = gs_wall_ms();
    if (audit->gap_end <= audit->stored.clock && TAILQ_EMPTY(&audit->writers) &&
        now_ms > gs_hlc_ms(audit->stored.clock) + 2 * (uint64_t)IDLE_COVERAGE_MS) {
        derived = clock = later(clock, gs_hlc_from_ms(now_ms - IDLE_COVERAGE_MS));
    }
    struct gs_buffer spans = audit->spans;
    audit->is_flying = audit->count > 0 || (audit->has_coverage && derived > audit->stored.clock);
    audit->engine->syncs = audit->is_awaited;
    audit->flight = audit->first;
    audit->flight_count = audit->count - audit->derivable;
    audit->flight_rows = audit->rows;
    audit->rows = (struct gs_arena){0};
    audit->spans = (struct gs_buffer){0};
    audit->first = audit->last = NULL;
    audit->count = audit->derivable = 0;
    audit->bytes = 0;
    audit->is_awaited = false;
    gs_table_close(&audit->sums);
    pthread_mutex_unlock(&audit->lock);
    gs_buffer_close(&audit->flight_coverage.spans);
    audit->flight_coverage = gs_audit_coverage_extend(&audit->stored, clock, &spans);
    audit->engine->coverage = audit->has_coverage ? &audit->flight_coverage : NULL;
    gs_buffer_close(&spans);
    audit->batch++;
}

/* With `writing`. 0, or GS_ESTORE: it stays in flight. */
static int land(struct gs_audit *audit) {
    if (!audit->is_flying) {
        return 0;
    }
    const int error = audit->engine->methods->write(audit->engine, audit->flight, audit->batch);
    gs_job_health_report(GS_JOB_ID_AUDIT, error, audit->engine->reason);
    if (error == GS_ESTORE) {
        return error;
    }
    if (error != 0) {
        pthread_mutex_lock(&audit->lock);
        audit->lost += audit->flight_count;
        audit->losses++;
        audit->gap_end = later(audit->gap_end, audit->newest);
        pthread_mutex_unlock(&audit->lock);
    } else if (audit->engine->coverage != NULL) {
        gs_buffer_close(&audit->stored.spans);
        audit->stored = audit->flight_coverage;
        audit->flight_coverage = (struct gs_audit_coverage){0};
    }
    gs_arena_close(&audit->flight_rows);
    audit->is_flying = false;
    return 0;
}

/* With `writing`. A standby must wait with this until its predecessor has ended. */
static int read_coverage(struct gs_audit *audit, bool is_active) {
    pthread_mutex_lock(&audit->lock);
    is_active = is_active || audit->spans.length > 0;
    pthread_mutex_unlock(&audit->lock);
    if (audit->has_coverage || !is_active) {
        return 0;
    }
    const int error = audit->engine->methods->read_coverage(audit->engine, &audit->stored);
    gs_job_health_report(GS_JOB_ID_AUDIT, error, audit->engine->reason);
    audit->has_coverage = error == 0;
    if (audit->source != NULL) { /* the next write may wait for a lock */
        audit->source->hold(audit->source, audit->stored.clock + 1);
    }
    return error;
}

/* With `writing`: all that waits. */
static int write_all(struct gs_audit *audit) {
    int error = land(audit); /* of an earlier attempt */
    error = error != 0 ? error : read_coverage(audit, audit->source != NULL && audit->source->is_open(audit->source));
    if (error == 0) {
        take_off(audit, 0);
        error = land(audit);
    }
    return error;
}

/* With `writing`. Writes all that waits, and then derives a part of the gap. Returns 1 if that should go on at once, 0,
 * or GS_ESTORE. */
static int fill_gap(struct gs_audit *audit) {
    pthread_mutex_lock(&audit->lock);
    const gs_hlc until = settled_clock(audit); /* first, so that the entries up to it are stored or lost below */
    pthread_mutex_unlock(&audit->lock);
    const uint64_t losses = audit->losses;
    int error = write_all(audit);
    if (error != 0 || audit->losses != losses || audit->source == NULL || !audit->has_coverage || !has_gap(audit)) {
        return error;
    }
    const gs_hlc after = audit->stored.clock;
    struct gs_audit_gap gap = {
        .audit = audit, .after = after, .until = later(after, until), .reached = after, .newest = UINT64_MAX};
    gs_audit_coverage_list(&audit->stored, &gap.spans);
    audit->source->derive(audit->source, &gap);
    gs_buffer_close(&gap.spans);
    pthread_mutex_lock(&audit->lock);
    if (audit->gap_end == UINT64_MAX && gap.newest != UINT64_MAX) {
        audit->gap_end = audit->newest = later(audit->newest, gap.newest);
    }
    const bool has_more = gap.newest == UINT64_MAX || gap.reached < settled_clock(audit);
    pthread_mutex_unlock(&audit->lock);
    take_off(audit, gap.reached > after ? gap.reached : 0);
    error = land(audit);
    return error != 0 ? error : gap.has_read && has_more && audit->losses == losses && has_gap(audit);
}

/* With `writing`. Ends the waits that began before this attempt, and returns like fill_gap. */
static int write_for_waiters(struct gs_audit *audit) {
    struct requests waiters = TAILQ_HEAD_INITIALIZER(waiters);
    pthread_mutex_lock(&audit->lock);
    TAILQ_CONCAT(&waiters, &audit->waiters, link);
    pthread_mutex_unlock(&audit->lock);
    const uint64_t losses = audit->losses;
    audit->engine->fails_fast = !TAILQ_EMPTY(&waiters);
    const int result = fill_gap(audit);
    audit->engine->fails_fast = false;
    pthread_mutex_lock(&audit->lock);
    audit->away = result < 0 || audit->losses != losses;
    pthread_mutex_unlock(&audit->lock);
    for (struct gs_audit_request *each = TAILQ_FIRST(&waiters), *next; each != NULL; each = next) {
        next = TAILQ_NEXT(each, link);
        each->has_failed = result < 0 || each->losses != audit->losses;
        each->wake(each->context);
    }
    return result;
}

/* With `writing`. The next job has the waiting erasures, except those that an earlier one has finished. */
static void begin_erasure(struct gs_audit *audit) {
    gs_buffer_close(&audit->erasing);
    pthread_mutex_lock(&audit->lock);
    audit->erasing = audit->erasures;
    audit->erasures = (struct gs_buffer){0};
    pthread_mutex_unlock(&audit->lock);
    struct gs_subject_cutoff *subjects = (void *)audit->erasing.bytes;
    audit->erasure = (struct gs_audit_erasure){.erased = audit->source->erased, .subjects = subjects};
    for (size_t i = 0; i < audit->erasing.length / sizeof *subjects; i++) {
        struct gs_subject_removal removal;
        (void)gs_erased_subject_status(audit->erasure.erased, subjects[i].id, &removal);
        if (removal.audited < subjects[i].cutoff) {
            subjects[audit->erasure.count++] = subjects[i];
        }
    }
}

/* With `writing`, and after all that waited was written. Returns like gs_audit_engine_methods.blank. */
static int erase(struct gs_audit *audit) {
    struct gs_audit_erasure *job = &audit->erasure;
    if (job->count == 0) {
        begin_erasure(audit);
    }
    if (job->count == 0) {
        return 0;
    }
    const int result = audit->engine->methods->blank(audit->engine, job);
    for (; result == 0 && job->count > 0; job->count--) {
        const struct gs_subject_cutoff *subject = &job->subjects[job->count - 1];
        gs_erased_report_removal(job->erased, subject->id, (struct gs_subject_removal){.audited = subject->cutoff});
    }
    return result == 0 ? 1 : result; /* other erasures may wait */
}

void gs_audit_erase(struct gs_audit *audit, const struct gs_subject_cutoff *subjects, uint32_t count) {
    pthread_mutex_lock(&audit->lock);
    gs_buffer_append(&audit->erasures, subjects, count * sizeof *subjects);
    pthread_mutex_unlock(&audit->lock);
    gs_background_request(&audit->job, 0);
}

int gs_audit_erasure_error(struct gs_audit *audit) {
    pthread_mutex_lock(&audit->lock);
    const int error = audit->away ? GS_ESTORE : audit->erasure_error;
    pthread_mutex_unlock(&audit->lock);
    return error;
}

static void step(void *context) {
    struct gs_audit *audit = context;
    pthread_mutex_lock(&audit->writing);
    const bool goes_on = write_for_waiters(audit) > 0;
    const bool away = audit->away;
    const bool is_behind = audit->source != NULL && has_gap(audit);
    if (audit->source != NULL) {
        audit->source->hold(audit->source, away || is_behind ? audit->stored.clock + 1 : 0);
    }
    /* A gap is filled first, because a start may derive entries before it has found the erased subjects. */
    const int erasing = away || is_behind || audit->source == NULL ? 0 : erase(audit);
    uint64_t now = gs_removal_clock_ms();
    bool has_work = !away && audit->engine->methods->tend != NULL && audit->engine->methods->tend(audit->engine);
    if (!away && audit->retention_ms != 0 && now > audit->retention_ms && gs_mono_ms() >= audit->trim_ms) {
        const int result = audit->engine->methods->trim(audit->engine, now - audit->retention_ms);
        gs_job_health_report(GS_JOB_ID_AUDIT_RETENTION, result < 0 ? result : 0, audit->engine->reason);
        audit->trim_ms = result > 0 ? 0 : gs_mono_ms() + (result < 0 ? IDLE_MS : TRIM_EVERY_MS);
        has_work = has_work || result > 0;
    }
    pthread_mutex_unlock(&audit->writing);
    pthread_mutex_lock(&audit->lock);
    const uint64_t pause_ms = audit->lost > 0 || audit->count > 0 ? audit->turns * WRITE_EVERY_MS : IDLE_MS;
    audit->erasure_error = erasing < 0 && erasing != GS_EBUSY ? erasing : 0;
    pthread_mutex_unlock(&audit->lock);
    if (away) {
        gs_background_retry(&audit->job, RETRY_EVERY_MS, RETRY_EVERY_MS);
    } else {
        gs_background_request(&audit->job, goes_on || erasing > 0                 ? 1
                                           : has_work || is_behind || erasing < 0 ? WRITE_EVERY_MS
                                                                                  : pause_ms);
    }
}

static void write_rest(void *context) {
    struct gs_audit *audit = context;
    if (!gs_background_is_failing(&audit->job)) { /* else what waits is not worth the wait for it */
        pthread_mutex_lock(&audit->writing);
        (void)write_all(audit);
        pthread_mutex_unlock(&audit->writing);
    }
}

static const struct gs_background_kind job_kind = {
    .step = step, .ended = write_rest, .name = "audit-log", .is_low_priority = true};

static int start(struct gs_audit_engine *engine, uint64_t retention_ms, struct gs_audit **ret_audit,
                 struct gs_problem *problem) {
    struct gs_audit *audit = calloc(1, sizeof *audit);
    audit->engine = engine;
    audit->turns = engine->methods->local ? 1 : TURNS_FOR_A_SERVER;
    audit->retention_ms = retention_ms;
    randombytes_buf(audit->sums.secret, sizeof audit->sums.secret);
    TAILQ_INIT(&audit->writers);
    TAILQ_INIT(&audit->waiters);
    audit->gap_end = UINT64_MAX;
    randombytes_buf(&audit->batch, sizeof audit->batch);
    audit->batch >>= 2; /* other than those of an earlier process, and a number in every engine */
    pthread_mutex_init(&audit->lock, NULL);
    pthread_mutex_init(&audit->writing, NULL);
    if (!gs_background_start(&audit->job, &job_kind, audit, WRITE_EVERY_MS)) {
        gs_audit_close(audit);
        return gs_problem_set(problem, GS_EIO, NULL, "cannot start the audit log's thread");
    }
    *ret_audit = audit;
    return 0;
}

int gs_audit_open(const char *url, const char *directory, uint64_t retention_ms, struct gs_audit **ret_audit,
                  struct gs_problem *problem) {
    struct gs_audit_engine *engine = NULL;
    const struct gs_store_engine *store = gs_store_engine_of(url, NULL);
    if (store != NULL && store->open_audit == gs_audit_sqlite_open && directory != NULL) {
        engine = gs_audit_file_open(directory);
    }
    int error = engine == NULL ? gs_store_open_audit(url, directory, &engine, problem) : 0;
    return error != 0 ? error : start(engine, retention_ms, ret_audit, problem);
}

void gs_audit_set_source(struct gs_audit *audit, struct gs_audit_source *source) {
    if (audit != NULL) {
        pthread_mutex_lock(&audit->writing);
        pthread_mutex_lock(&audit->lock);
        blank_queue(audit); /* the last entries are written without a source */
        pthread_mutex_unlock(&audit->lock);
        audit->source = source;
        if (source != NULL) {
            source->hold(source, 1);
        }
        pthread_mutex_unlock(&audit->writing);
    }
}

void gs_audit_close(struct gs_audit *audit) {
    if (audit == NULL) {
        return;
    }
    gs_background_close(&audit->job);
    audit->engine->methods->close(audit->engine);
    gs_arena_close(&audit->flight_rows);
    gs_arena_close(&audit->rows);
    gs_table_close(&audit->sums);
    gs_buffer_close(&audit->spans);
    gs_buffer_close(&audit->erasures);
    gs_buffer_close(&audit->erasing);
    gs_buffer_close(&audit->stored.spans);
    gs_buffer_close(&audit->flight_coverage.spans);
    pthread_mutex_destroy(&audit->lock);
    pthread_mutex_destroy(&audit->writing);
    free(audit);
}

/* An entry as the engines take it. */
struct cleaned {
    struct gs_audit_entry kept;
    struct gs_slice sum; /* its key, or empty */
    uint8_t texts[TEXTS][GS_AUDIT_TEXT_MAX];
    uint8_t id_and_reason[GS_AUDIT_ID_AND_REASON_MAX];
    uint8_t key[SUM_KEY_MAX];
};

static void clean_entry(const struct gs_audit_entry *entry, struct cleaned *out) {
    struct gs_audit_entry kept = *entry;
    bool summed = (entry->kind == GS_AUDIT_READ || entry->kind == GS_AUDIT_REFUSAL) && entry->reason.length == 0;
    kept.subject = clean(entry->subject, out->texts[0]);
    kept.address = clean(entry->address, out->texts[1]);
    kept.action = clean(entry->action, out->texts[2]);
    kept.code = clean(entry->code, out->texts[3]);
    kept.target = summed ? (struct gs_slice){0} : clean(entry->target, out->texts[4]);
    kept.request_id = summed ? (struct gs_slice){0} : join_request(entry, out->id_and_reason);
    kept.traceparent = kept.reason = (struct gs_slice){0};
    out->kept = kept;
    out->sum = summed ? sum_key(&kept, out->key) : (struct gs_slice){0};
}

static bool is_full(const struct gs_audit *audit) {
    return audit->away ? audit->count >= GS_AUDIT_WAITING_MAX : audit->bytes >= GS_AUDIT_BACKLOG_BYTES;
}

/* With the lock. Returns false, and does nothing, if the request needs a row and the queue is full. */
static bool add(struct gs_audit *audit, const struct gs_audit_entry *entry, const struct cleaned *cleaned,
                const struct gs_audit_request *request) {
    const uint32_t count = audit->count;
    const bool needs_rows = request->path_count > 0 || request->spans.length > 0;
    if (needs_rows && is_full(audit)) {
        return false;
    }
    if (cleaned->sum.length == 0 || !add_to_sum(audit, &cleaned->kept, cleaned->sum)) {
        if (is_full(audit)) {
            return false;
        }
        add_row(audit, &cleaned->kept, cleaned->sum);
    }
    uint8_t id_and_reason[GS_AUDIT_ID_AND_REASON_MAX];
    uint8_t path[GS_AUDIT_TEXT_MAX];
    struct gs_audit_entry reference = cleaned->kept;
    reference.kind = GS_AUDIT_WRITE;
    reference.is_reference = true;
    if (cleaned->sum.length > 0 && request->path_count > 0) {
        reference.request_id = join_request(entry, id_and_reason);
    }
    for (size_t i = 0; i < request->path_count; i++) {
        reference.target = clean(request->paths[i], path);
        add_row(audit, &reference, (struct gs_slice){0});
    }
    gs_buffer_append(&audit->spans, request->spans.bytes, request->spans.length);
    audit->derivable += request->spans.length > 0 ? audit->count - count : 0;
    return true;
}

void gs_audit_begin_request(struct gs_audit *audit, struct gs_audit_request *request) {
    if (!request->has_begun) {
        request->has_begun = true;
        pthread_mutex_lock(&audit->lock);
        request->floor = audit->newest;
        TAILQ_INSERT_TAIL(&audit->writers, request, link);
        pthread_mutex_unlock(&audit->lock);
    }
}

/* Every request comes through here. Rows come from an arena, which calls the allocator once for hundreds of them. */
bool gs_audit_add_request(struct gs_audit *audit, const struct gs_audit_entry *entry,
                          struct gs_audit_request *request) {
    const struct gs_audit_span *spans = (const void *)request->spans.bytes;
    const size_t span_count = request->spans.length / sizeof *spans;
    struct cleaned cleaned;
    if (entry != NULL) {
        clean_entry(entry, &cleaned);
    }
    pthread_mutex_lock(&audit->lock);
    bool added = entry == NULL || add(audit, entry, &cleaned, request);
    if (!added && audit->engine->methods->local && !audit->away) {
        pthread_mutex_unlock(&audit->lock);
        pthread_mutex_lock(&audit->writing);
        (void)write_all(audit); /* what it does not write counts as lost below */
        pthread_mutex_unlock(&audit->writing);
        pthread_mutex_lock(&audit->lock);
        added = add(audit, entry, &cleaned, request);
    }
    for (size_t i = 0; i < span_count; i++) {
        audit->newest = later(audit->newest, spans[i].last);
    }
    if (!added && span_count > 0) {
        audit->gap_end = later(audit->gap_end, audit->newest);
    }
    audit->lost += !added && span_count == 0;
    if (request->has_begun) {
        TAILQ_REMOVE(&audit->writers, request, link);
    }
    const bool waits = added && request->wake != NULL;
    request->has_failed = !added;
    if (waits) {
        request->losses = audit->losses;
        audit->is_awaited = true;
        TAILQ_INSERT_TAIL(&audit->waiters, request, link);
        gs_background_hurry(&audit->job);
    }
    pthread_mutex_unlock(&audit->lock);
    return waits;
}

void gs_audit_add(struct gs_audit *audit, const struct gs_audit_entry *entry) {
    if (audit != NULL) {
        (void)gs_audit_add_request(audit, entry, &(struct gs_audit_request){0});
    }
}

/* The queue's limits do not apply, because it takes off next. */
void gs_audit_add_derived(struct gs_audit *audit, const struct gs_audit_entry *entry) {
    struct cleaned cleaned;
    clean_entry(entry, &cleaned);
    pthread_mutex_lock(&audit->lock);
    add_row(audit, &cleaned.kept, cleaned.sum);
    audit->derivable++;
    pthread_mutex_unlock(&audit->lock);
}

bool gs_audit_is_away(struct gs_audit *audit) {
    pthread_mutex_lock(&audit->lock);
    const bool away = audit->away;
    pthread_mutex_unlock(&audit->lock);
    return away;
}

static void show_text(const char *name, struct gs_slice text, struct gs_buffer *out) {
    if (text.length > 0) {
        gs_json_slice(out, name, text);
    }
}

/* Ends `text` before the first separator, and returns the text after that separator. */
static struct gs_slice split_off(struct gs_slice *text, char separator) {
    const uint8_t *at = text->length > 0 ? memchr(text->bytes, separator, text->length) : NULL;
    if (at == NULL) {
        return (struct gs_slice){0};
    }
    const struct gs_slice rest = gs_slice_make(at + 1, text->length - (size_t)(at + 1 - text->bytes));
    text->length = (size_t)(at - text->bytes);
    return rest;
}

static void show_request(struct gs_slice column, struct gs_buffer *out) {
    const struct gs_slice reason = split_off(&column, ' ');
    const struct gs_slice traceparent = split_off(&column, '@');
    show_text("requestId", column, out);
    show_text("traceparent", traceparent, out);
    show_text("reason", reason, out);
}

void gs_audit_show(const struct gs_audit_shown *row, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_uint(out, "number", row->number);
    gs_json_time(out, "time", row->time_ms);
    gs_json_time(out, "lastTime", row->last_ms);
    gs_json_slice(out, "kind", row->kind);
    gs_json_slice(out, "subject", row->subject);
    gs_json_slice(out, "address", row->address);
    gs_json_slice(out, "action", row->action);
    show_text("target", row->target, out);
    gs_json_int(out, "status", row->status);
    show_text("code", row->code, out);
    show_request(row->request_id, out);
    gs_json_uint(out, "count", row->count > 0 ? row->count : 1);
    gs_json_end_object(out);
}

bool gs_audit_query_has_references(const struct gs_audit_query *query) {
    const size_t length = strlen(GS_AUDIT_AGGREGATES);
    return query->target.length >= length && memcmp(query->target.bytes, GS_AUDIT_AGGREGATES, length) == 0;
}

/* Takes `writing`, unless its holder is waiting for a database that does not respond. */
static bool lock_for_query(struct gs_audit *audit) {
    const uint64_t begun_ms = gs_mono_ms();
    do {
        const uint64_t until_ms = gs_wall_ms() + GS_OUTAGE_CHECK_MS;
        const struct timespec until = {.tv_sec = (time_t)(until_ms / 1000),
                                       .tv_nsec = (long)(until_ms % 1000) * 1000000};
        if (pthread_mutex_timedlock(&audit->writing, &until) == 0) {
            return true;
        }
    } while (!gs_outage_ends_wait(begun_ms));
    return false;
}

int gs_audit_query(struct gs_audit *audit, const struct gs_audit_query *query, struct gs_buffer *out,
                   uint64_t *ret_next) {
    if (!lock_for_query(audit)) {
        return GS_ESTORE;
    }
    audit->engine->fails_fast = true;
    int error = 1;
    for (int i = 0; error > 0 && i < SLICES_FOR_A_QUERY; i++) {
        error = fill_gap(audit);
    }
    gs_buffer_byte(out, '[');
    error = error < 0 ? error : audit->engine->methods->query(audit->engine, query, out, ret_next);
    audit->engine->fails_fast = false;
    pthread_mutex_unlock(&audit->writing);
    gs_buffer_byte(out, ']');
    return error;
}
