/* The queue of entries, and the thread that writes them. Lists of rows go one way:
 *
 *     add → queue (sums are added up) → flight → engine
 *      └──→ repeats (repeats.h) ──↑
 *
 * A list in flight is offered to the engine until it is written or lost; what comes meanwhile waits in the queue. */
#include "node/base/system/job_health.h"
#include "node/base/system/queue_delay.h"
#include "node/store/audit/engine.h"

#include "node/base/clock.h"
#include "node/base/system/background.h"
#include "node/store/audit/file.h"
#include "node/store/audit/repeats.h"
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

enum { CROWD = 128 /* The number of sums per turn beyond which repeated reads are counted outside the queue. */ };

/* A turn lasts WRITE_EVERY_MS. A transaction on a server has high fixed costs, so it stores several turns. They must
 * take less than the second of entries that a crash may lose. */
enum { TURNS_FOR_A_SERVER = 3 };

struct gs_audit {
    struct gs_background job;
    uint64_t retention_ms;
    uint64_t turns;   /* between two writes */
    uint64_t trim_ms; /* when the job next removes old entries, on the monotonic clock */

    pthread_mutex_t writing; /* guards what follows, and comes before the other one */
    struct gs_audit_engine *engine;
    struct gs_audit_row *flight;
    struct gs_arena flight_rows; /* holds them */
    uint32_t flight_count;
    uint64_t batch; /* of the flight */

    pthread_mutex_t lock; /* guards the rest */
    struct gs_audit_row *first, *last;
    struct gs_arena rows; /* holds them */
    uint32_t count;
    size_t bytes;
    uint64_t queued_ms; /* when `first` was added, on the monotonic clock */
    bool away;          /* the thread's last attempt found the engine unavailable */
    struct gs_table sums;
    bool delays_counts;
    struct gs_audit_repeats repeats;
    uint64_t lost; /* for want of memory or of room, or refused */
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
    if (row == NULL) {
        return NULL;
    }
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

/* With the lock. Adds `count` entries, of which `entry` is the newest, to a sum in the queue. Returns false if the
 * queue does not have that sum. */
static bool add_to_sum(struct gs_audit *audit, const struct gs_audit_entry *entry, struct gs_slice key,
                       uint64_t count) {
    struct gs_audit_row *row = (struct gs_audit_row *)gs_table_find(&audit->sums, key);
    if (row != NULL) {
        row->count += count;
        row->last_ms = entry->time_ms;
    }
    return row != NULL;
}

/* With the lock. Returns NULL when out of memory. */
static struct gs_audit_row *add_row(struct gs_audit *audit, const struct gs_audit_entry *entry, struct gs_slice key) {
    struct gs_audit_row *row = row_new(audit, entry, key);
    if (row == NULL || (row->summed && gs_table_insert(&audit->sums, &row->entry) != 0)) {
        audit->lost++;
        return NULL;
    }
    push(audit, row);
    return row;
}

/* With the lock. The queue's limits do not apply, because it takes off next. */
static void add_repeats(void *context, const struct gs_audit_entry *last, struct gs_slice key, uint64_t count) {
    struct gs_audit_row *row = add_to_sum(context, last, key, count) ? NULL : add_row(context, last, key);
    if (row != NULL) {
        row->count = count;
    }
}

enum repeats { DUE_REPEATS, ALL_REPEATS };

/* With `writing`: the queue takes off, if nothing is in flight. */
static void take_off(struct gs_audit *audit, enum repeats which) {
    if (audit->flight != NULL) {
        return;
    }
    pthread_mutex_lock(&audit->lock);
    gs_audit_repeats_release(&audit->repeats, which == ALL_REPEATS ? GS_AUDIT_REPEATS_CYCLE : audit->turns, add_repeats,
                             audit);
    say_lost(audit);
    /* An entry is not late before its turn has come. */
    gs_queue_delay_note(GS_QUEUE_AUDIT, audit->count > 0 ? audit->queued_ms + audit->turns * WRITE_EVERY_MS : 0,
                        gs_mono_ms());
    audit->flight = audit->first;
    audit->flight_count = audit->count;
    audit->flight_rows = audit->rows;
    audit->rows = (struct gs_arena){0};
    audit->first = audit->last = NULL;
    audit->count = 0;
    audit->bytes = 0;
    gs_table_close(&audit->sums);
    pthread_mutex_unlock(&audit->lock);
    audit->batch++;
}

/* With `writing`. 0, or GS_ESTORE: it stays in flight. */
static int land(struct gs_audit *audit) {
    int error = 0;
    if (audit->flight != NULL) {
        error = audit->engine->methods->write(audit->engine, audit->flight, audit->batch);
        gs_job_health_report(GS_JOB_ID_AUDIT, error, audit->engine->reason);
    }
    if (error == GS_ESTORE) {
        return error;
    }
    if (error != 0) {
        pthread_mutex_lock(&audit->lock);
        audit->lost += audit->flight_count;
        pthread_mutex_unlock(&audit->lock);
    }
    gs_arena_close(&audit->flight_rows);
    audit->flight = NULL;
    return 0;
}

/* With `writing`: all that waits. */
static int write_all(struct gs_audit *audit, enum repeats which) {
    int error = land(audit); /* of an earlier attempt */
    if (error == 0) {
        take_off(audit, which);
        error = land(audit);
    }
    return error;
}

static void step(void *context) {
    struct gs_audit *audit = context;
    pthread_mutex_lock(&audit->writing);
    const bool away = write_all(audit, DUE_REPEATS) != 0;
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
    audit->away = away;
    const uint64_t pause_ms =
        audit->lost > 0 || audit->repeats.sums.count > 0 ? audit->turns * WRITE_EVERY_MS : IDLE_MS;
    pthread_mutex_unlock(&audit->lock);
    if (away) {
        gs_background_retry(&audit->job, RETRY_EVERY_MS, RETRY_EVERY_MS);
    } else {
        gs_background_request(&audit->job, has_work ? WRITE_EVERY_MS : pause_ms);
    }
}

static void write_rest(void *context) {
    struct gs_audit *audit = context;
    if (!gs_background_is_failing(&audit->job)) { /* else what waits is not worth the wait for it */
        pthread_mutex_lock(&audit->writing);
        (void)write_all(audit, ALL_REPEATS);
        pthread_mutex_unlock(&audit->writing);
    }
}

static const struct gs_background_kind job_kind = {
    .step = step, .ended = write_rest, .name = "audit-log", .is_low_priority = true};

static int start(struct gs_audit_engine *engine, uint64_t retention_ms, struct gs_audit **ret_audit,
                 struct gs_problem *problem) {
    struct gs_audit *audit = calloc(1, sizeof *audit);
    if (audit == NULL) {
        engine->methods->close(engine);
        return gs_problem_set(problem, GS_ENOMEM, NULL, "%s", gs_error_message(GS_ENOMEM));
    }
    audit->engine = engine;
    audit->turns = engine->methods->local ? 1 : TURNS_FOR_A_SERVER;
    audit->retention_ms = retention_ms;
    randombytes_buf(audit->sums.secret, sizeof audit->sums.secret);
    gs_audit_repeats_open(&audit->repeats);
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

void gs_audit_delay_counts(struct gs_audit *audit) {
    pthread_mutex_lock(&audit->lock);
    audit->delays_counts = true;
    pthread_mutex_unlock(&audit->lock);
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
    gs_audit_repeats_close(&audit->repeats);
    pthread_mutex_destroy(&audit->lock);
    pthread_mutex_destroy(&audit->writing);
    free(audit);
}

/* With the lock. Returns false, and does nothing, if the entry needs a row and the queue is full. */
static bool add(struct gs_audit *audit, const struct gs_audit_entry *entry, struct gs_slice key) {
    if (key.length > 0 && (gs_audit_repeats_count(&audit->repeats, entry, key) || add_to_sum(audit, entry, key, 1))) {
        return true;
    }
    if (audit->away ? audit->count >= GS_AUDIT_WAITING_MAX : audit->bytes >= GS_AUDIT_BACKLOG_BYTES) {
        return false;
    }
    const struct gs_audit_row *row = add_row(audit, entry, key);
    const bool may_delay = entry->kind == GS_AUDIT_READ && audit->delays_counts;
    if (row != NULL && row->summed && may_delay && audit->sums.count > audit->turns * CROWD) {
        gs_audit_repeats_watch(&audit->repeats, key);
    }
    return true;
}

/* Every request comes through here. Rows come from an arena, which calls the allocator once for hundreds of them. */
void gs_audit_add(struct gs_audit *audit, const struct gs_audit_entry *entry) {
    if (audit == NULL) {
        return;
    }
    uint8_t texts[TEXTS][GS_AUDIT_TEXT_MAX];
    uint8_t id_and_reason[GS_AUDIT_ID_AND_REASON_MAX];
    uint8_t key[GS_AUDIT_SUM_KEY_MAX];
    struct gs_audit_entry kept = *entry;
    bool summed = (entry->kind == GS_AUDIT_READ || entry->kind == GS_AUDIT_REFUSAL) && entry->reason.length == 0;
    kept.subject = clean(entry->subject, texts[0]);
    kept.address = clean(entry->address, texts[1]);
    kept.action = clean(entry->action, texts[2]);
    kept.code = clean(entry->code, texts[3]);
    kept.target = summed ? (struct gs_slice){0} : clean(entry->target, texts[4]);
    kept.request_id = summed ? (struct gs_slice){0} : join_request(entry, id_and_reason);
    kept.traceparent = kept.reason = (struct gs_slice){0};
    const struct gs_slice sum = summed ? gs_audit_sum_key(&kept, key) : (struct gs_slice){0};
    pthread_mutex_lock(&audit->lock);
    bool added = add(audit, &kept, sum);
    if (!added && audit->engine->methods->local) {
        pthread_mutex_unlock(&audit->lock);
        pthread_mutex_lock(&audit->writing);
        (void)write_all(audit, DUE_REPEATS); /* what it does not write counts as lost below */
        pthread_mutex_unlock(&audit->writing);
        pthread_mutex_lock(&audit->lock);
        added = add(audit, &kept, sum);
    }
    audit->lost += added ? 0 : 1;
    pthread_mutex_unlock(&audit->lock);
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
    int error = write_all(audit, ALL_REPEATS);
    gs_buffer_byte(out, '[');
    error = error != 0 ? error : audit->engine->methods->query(audit->engine, query, out, ret_next);
    audit->engine->fails_fast = false;
    pthread_mutex_unlock(&audit->writing);
    gs_buffer_byte(out, ']');
    return error != 0 ? error : out->failed;
}
