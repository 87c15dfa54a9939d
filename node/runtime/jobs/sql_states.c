#include "node/runtime/jobs/sql_states.h"

#include "node/base/clock.h"
#include "node/base/system/job_health.h"
#include "node/core/index/external.h"
#include "node/core/state/cells.h"
#include "node/model/internal_types.h"
#include "node/runtime/config/type_list.h"
#include "node/store/engine.h"
#include "node/store/state_table.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    TICK_MS = 250,    /* names become due at multiples of this time, so that they share statements */
    PROBE_MS = 5000,  /* an idle job tests its connection, because the server may have lost rows in a failover */
    GATHER_MS = 1000, /* from a first change to its write, because more changes often follow at once */
    RETRY_MS = 1000,
    NAMES_MAX = 128 * 1024, /* a scan finds the changes of further aggregates */
    REJECTED_MAX = 1024,    /* a scan after RESCAN_MS finds further rejected rows */
    RESCAN_MS = 3600000,
    READS_MAX = 64,
    READS_AT_ONCE = 8,       /* limits the memory if large states follow small ones */
    READ_BYTES = 1024 * 1024 /* of one step; `reads_max` estimates how many states fit */
};

/* The queues, by priority. FOUND has the results of a scan. */
enum queue { ERASED, RESTING, CHANGED, FOUND, FAILED, REJECTED, WRITING, QUEUES };
/* A scan first lists the table's rows, and then looks for the aggregates that have none. */
enum task { NOTHING, LIST, FIND_MISSING, WRITE };

struct item {
    struct gs_table_entry entry; /* key: "type/id" */
    TAILQ_ENTRY(item) link;
    uint64_t due_ms;
    enum queue queue;
    bool is_outdated, is_erased, is_rejected, needs_rest;
    uint8_t name[];
};

struct gs_sql_states {
    struct gs_sql_states_config config;
    struct gs_pooled_job pooled;
    struct gs_state_table *table; /* NULL when the job has ended */
    struct gs_table items;
    TAILQ_HEAD(, item) queues[QUEUES];
    size_t erasures;                   /* the items with `is_erased` */
    size_t rejections;                 /* the items with `is_rejected` */
    char rejection[GS_JOB_REASON_MAX]; /* the last one */
    uint64_t scan_due_ms, probe_due_ms, retry_due_ms;
    enum task scan;
    uint8_t cursor[GS_CELL_KEY_MAX];
    size_t cursor_length;

    /* The remaining members belong to the current step. */
    enum task task;
    struct gs_state_page page;
    struct gs_slice last; /* the last name that a step of the scan covers, in the page's arena; empty at the end */
    uint32_t reads_max;
    uint32_t taken; /* the rows to write, of which the page counts only those that were read */
    int read_error, table_error;
};

static void enqueue(struct gs_sql_states *job, struct item *item, enum queue queue) {
    const uint64_t delays_ms[QUEUES] = {[RESTING] = job->config.interval_ms,
                                        [CHANGED] = GATHER_MS,
                                        [FAILED] = RETRY_MS,
                                        [REJECTED] = job->config.interval_ms};
    TAILQ_REMOVE(&job->queues[item->queue], item, link);
    item->queue = item->is_erased && queue != WRITING ? ERASED : queue;
    item->due_ms = (gs_mono_ms() + delays_ms[item->queue]) / TICK_MS * TICK_MS;
    TAILQ_INSERT_TAIL(&job->queues[item->queue], item, link);
}

static void drop(struct gs_sql_states *job, struct item *item) {
    job->erasures -= item->is_erased ? 1 : 0;
    job->rejections -= item->is_rejected ? 1 : 0;
    TAILQ_REMOVE(&job->queues[item->queue], item, link);
    gs_table_remove(&job->items, &item->entry);
    free(item);
}

static void request_scan(struct gs_sql_states *job, uint64_t delay_ms) {
    const uint64_t due_ms = gs_mono_ms() + delay_ms;
    job->scan_due_ms = due_ms < job->scan_due_ms ? due_ms : job->scan_due_ms;
}

/* A name that is already queued keeps its place. Returns NULL if there is no room. */
static struct item *mark_outdated(struct gs_sql_states *job, struct gs_slice name, enum queue queue) {
    struct item *item = (struct item *)gs_table_find(&job->items, name);
    if (item == NULL) {
        if (queue == CHANGED && job->items.count >= NAMES_MAX) {
            request_scan(job, job->config.interval_ms / 2);
            return NULL;
        }
        item = calloc(1, sizeof *item + name.length);
        item->entry.key = gs_slice_make(memcpy(item->name, name.bytes, name.length), name.length);
        gs_table_insert(&job->items, &item->entry);
        TAILQ_INSERT_TAIL(&job->queues[item->queue], item, link);
        enqueue(job, item, queue);
    } else if (item->queue == REJECTED && queue == CHANGED) {
        enqueue(job, item, RESTING);
    }
    item->is_outdated = true;
    item->needs_rest = item->needs_rest || queue == CHANGED;
    return item;
}

static bool is_listed(const struct gs_sql_states *job, struct gs_slice name) {
    struct gs_slice type, id;
    return job->config.types != NULL && gs_name_split(name, &type, &id) && gs_type_list_has(job->config.types, type);
}

/* Returns 0 if the aggregate must have no row. */
static uint64_t stamp_of(const struct gs_sql_states *job, struct gs_slice name) {
    return is_listed(job, name) ? gs_external_stamp(*job->config.core, name) : 0;
}

static void on_changed(void *context, struct gs_slice name) {
    struct gs_sql_states *job = context;
    struct gs_slice type, id;
    if (is_listed(job, name)) {
        (void)mark_outdated(job, name, CHANGED);
    } else if (gs_name_split(name, &type, &id) && gs_slice_is(type, GS_SCHEMA_TYPE) &&
               gs_type_list_has(job->config.types, id)) {
        request_scan(job, 0);
    }
}

/* Fills the page with up to `rows_max` due names of the queues `first` to `last`, and returns true if there are any. */
static bool take_due(struct gs_sql_states *job, enum queue first, enum queue last, uint32_t rows_max) {
    const uint64_t now_ms = gs_mono_ms();
    uint32_t reads = 0;
    for (enum queue queue = first; queue <= last; queue++) {
        struct item *next = TAILQ_FIRST(&job->queues[queue]);
        while (next != NULL && next->due_ms <= now_ms && job->page.count < rows_max && reads < job->reads_max) {
            struct item *item = next;
            next = TAILQ_NEXT(item, link);
            if (!item->is_outdated) {
                drop(job, item);
                continue;
            }
            const uint64_t stamp = stamp_of(job, item->entry.key);
            job->page.rows[job->page.count++] = (struct gs_state_row){.name = item->entry.key, .stamp = stamp};
            reads += stamp != 0 ? 1 : 0;
            item->is_outdated = false;
            enqueue(job, item, WRITING);
        }
    }
    return job->page.count > 0;
}

/* Fills the page with the listed aggregates among the core's next names. */
static void take_names(struct gs_sql_states *job) {
    job->last = gs_slice_make(job->cursor, job->cursor_length);
    for (uint32_t i = 0; i < GS_STATE_PAGE_ROWS; i++) {
        struct gs_slice type, id;
        job->last = gs_external_next(*job->config.core, job->last);
        if (!gs_name_split(job->last, &type, &id)) {
            break;
        }
        uint8_t *copy = gs_arena_copy(&job->page.arena, job->last.bytes, job->last.length);
        job->last.bytes = copy;
        if (is_listed(job, job->last)) {
            job->page.rows[job->page.count++] = (struct gs_state_row){.name = job->last};
        } else {
            copy[type.length + 1] = UINT8_MAX; /* sorts after all ids of the type */
        }
    }
}

/* A core that is catching up may still lack most aggregates, whose rows a scan would delete. */
static enum task choose_task(struct gs_sql_states *job) {
    if (job->scan == NOTHING && job->scan_due_ms <= gs_mono_ms()) {
        job->scan = LIST;
        job->scan_due_ms = UINT64_MAX;
    }
    if (take_due(job, ERASED, ERASED, GS_STATE_PAGE_ROWS) || take_due(job, RESTING, FOUND, GS_STATE_PAGE_ROWS)) {
        return WRITE;
    }
    const bool has_room = job->items.count < NAMES_MAX + GS_STATE_PAGE_ROWS; /* failed names can accumulate */
    if (job->scan != NOTHING && has_room && !gs_core_is_catching_up(*job->config.core)) {
        if (job->scan != LIST) {
            take_names(job);
        }
        return job->scan;
    }
    /* Each failed name is retried alone, so that a state that always fails delays no other. */
    const enum queue last = job->retry_due_ms <= gs_mono_ms() ? REJECTED : FAILED;
    return take_due(job, FAILED, last, 1) || job->probe_due_ms <= gs_mono_ms() ? WRITE : NOTHING;
}

static bool prepare(void *context) {
    struct gs_sql_states *job = context;
    gs_arena_close(&job->page.arena);
    job->page.count = 0;
    job->read_error = job->table_error = 0;
    job->task = *job->config.core != NULL ? choose_task(job) : NOTHING;
    if (job->task == NOTHING) {
        gs_background_request(&job->pooled.job, TICK_MS);
    }
    return job->task != NOTHING;
}

/* In a document (node/model/render/document.c), `state` follows the vector clock and precedes the servers' part, and
 * `updatedAt` follows that part. */
static void fill_row(struct gs_state_row *row, const struct gs_view *view) {
    static const char state_name[] = "},\"state\":", time_name[] = ",\"updatedAt\":\"";
    const uint8_t *json = view->json.bytes;
    const uint8_t *state = memchr(json, '}', view->servers_part.begin); /* no id or region has a brace */
    const uint8_t *time = json + view->servers_part.end;
    GS_ASSERT(state != NULL && memcmp(state, state_name, strlen(state_name)) == 0);
    GS_ASSERT(memcmp(time, time_name, strlen(time_name)) == 0);
    state += strlen(state_name);
    time += strlen(time_name);
    const uint8_t *time_end = memchr(time, '"', (size_t)(json + view->json.length - time));
    row->version = view->version;
    row->state = gs_slice_make(state, (size_t)(json + view->servers_part.begin - state));
    row->updated_at = gs_slice_make(time, (size_t)(time_end - time));
}

/* Reads the next few of the taken rows, and adds them to the page. The command owns their states. */
static int read_rows(struct gs_sql_states *job, struct gs_command *read, size_t *bytes) {
    struct gs_read_key keys[READS_AT_ONCE];
    struct gs_state_row *rows[READS_AT_ONCE];
    uint32_t count = 0;
    while (job->page.count < job->taken && count < READS_AT_ONCE) {
        struct gs_state_row *row = &job->page.rows[job->page.count++];
        if (row->stamp != 0 && gs_name_split(row->name, &keys[count].aggregate_type, &keys[count].aggregate_id)) {
            rows[count++] = row;
        }
    }
    if (count > 0) {
        read->request.read = (struct gs_read_request){.keys = keys, .count = count};
        gs_gateway_call(job->config.gateway, read);
    }
    size_t fitting = job->reads_max + count < READS_MAX ? job->reads_max + count : READS_MAX;
    for (uint32_t i = 0; read->error == 0 && i < count; i++) {
        const struct gs_view *view = read->result.read.views[i];
        if (view->exists && !view->is_volatile) {
            fill_row(rows[i], view);
            *bytes += view->json.length;
            fitting = fitting * view->json.length > READ_BYTES ? READ_BYTES / view->json.length : fitting;
        }
    }
    job->reads_max = fitting > 0 ? (uint32_t)fitting : 1;
    return read->error;
}

/* A state can be newer than its stamp. Its name is then outdated again, so the row is corrected. */
static void write_rows(struct gs_sql_states *job) {
    struct gs_command *reads[READS_MAX];
    size_t count = 0, bytes = 0;
    job->taken = job->page.count;
    for (job->page.count = 0; job->read_error == 0 && job->page.count < job->taken && bytes < READ_BYTES; count++) {
        reads[count] = gs_command_new(GS_COMMAND_READ);
        job->read_error = read_rows(job, reads[count], &bytes);
    }
    job->table_error = job->read_error == 0 ? job->table->write(job->table, &job->page) : 0;
    while (count > 0) {
        gs_command_free(reads[--count]);
    }
}

static void step(void *context) {
    struct gs_sql_states *job = context;
    struct gs_state_page *page = &job->page;
    if (job->task == WRITE) {
        write_rows(job);
    } else if (job->task == FIND_MISSING) {
        job->table_error = job->table->find_missing(job->table, page);
    } else {
        job->table_error = job->table->list(job->table, gs_slice_make(job->cursor, job->cursor_length), page);
        job->last = page->count == GS_STATE_PAGE_ROWS ? page->rows[page->count - 1].name : (struct gs_slice){0};
    }
}

static void advance_scan(struct gs_sql_states *job) {
    for (const struct gs_state_row *row = job->page.rows; row < job->page.rows + job->page.count; row++) {
        if (row->stamp != stamp_of(job, row->name)) {
            (void)mark_outdated(job, row->name, FOUND);
        }
    }
    job->cursor_length = job->last.length < sizeof job->cursor ? job->last.length : sizeof job->cursor;
    if (job->cursor_length > 0) {
        memcpy(job->cursor, job->last.bytes, job->cursor_length);
    } else {
        job->scan = job->scan == LIST && job->config.types != NULL ? FIND_MISSING : NOTHING;
    }
}

/* Records whether the server has rejected the item's state. Returns true if the item is to be retried for that. */
static bool note_rejection(struct gs_sql_states *job, struct item *item, bool is_rejected) {
    job->rejections -= item->is_rejected ? 1 : 0;
    item->is_rejected = is_rejected && job->rejections < REJECTED_MAX;
    job->rejections += item->is_rejected ? 1 : 0;
    if (is_rejected) {
        (void)snprintf(job->rejection, sizeof job->rejection, "current_states has rows whose state is NULL: %s",
                       job->table->reason);
        job->retry_due_ms = gs_mono_ms() + RETRY_MS;
        if (!item->is_rejected) {
            request_scan(job, RESCAN_MS);
        }
    }
    return item->is_rejected;
}

static void finish_writing(struct gs_sql_states *job, int error) {
    const bool is_outage = job->table_error == GS_ESTORE || error == GS_EOVERLOADED; /* no row is the cause */
    for (uint32_t i = job->page.count; i < job->taken; i++) {
        enqueue(job, mark_outdated(job, job->page.rows[i].name, FOUND), FOUND);
    }
    for (struct item *item = TAILQ_FIRST(&job->queues[WRITING]), *next = NULL; item != NULL; item = next) {
        next = TAILQ_NEXT(item, link);
        if (error != 0) {
            item->is_outdated = true;
            enqueue(job, item, is_outage ? FOUND : FAILED);
        } else if (note_rejection(job, item, job->table_error == GS_EINVAL)) {
            enqueue(job, item, item->is_outdated ? RESTING : REJECTED);
            item->is_outdated = true;
        } else if (!item->is_erased && job->items.count > NAMES_MAX) { /* busy names must leave room for the scan */
            request_scan(job, job->config.interval_ms / 2);
            drop(job, item);
        } else if (item->is_outdated || (item->needs_rest && !item->is_erased)) {
            enqueue(job, item, RESTING);
        } else {
            drop(job, item);
        }
    }
}

static void close_table(void *context) {
    struct gs_sql_states *job = context;
    if (job->table != NULL) {
        job->table->close(job->table);
        job->table = NULL;
    }
}

static void done(void *context) {
    struct gs_sql_states *job = context;
    const int error = job->read_error != 0 ? job->read_error : job->table_error != GS_EINVAL ? job->table_error : 0;
    if (job->task == WRITE) {
        finish_writing(job, error);
    } else if (error == 0 && *job->config.core != NULL) {
        advance_scan(job);
    }
    if (job->table_error == GS_ESTORE) {
        request_scan(job, 0);
    }
    if (error == 0 && job->rejections > 0) {
        gs_job_health_report(GS_JOB_ID_SQL_STATES, GS_EINVAL, job->rejection);
    } else if (error != 0 || TAILQ_EMPTY(&job->queues[FAILED])) {
        gs_job_health_report(GS_JOB_ID_SQL_STATES, error, job->table_error != 0 ? job->table->reason : NULL);
    }
    job->probe_due_ms = gs_mono_ms() + (error != 0 ? 0 : PROBE_MS);
    if (job->config.types == NULL && job->scan == NOTHING && job->scan_due_ms == UINT64_MAX && job->items.count == 0) {
        close_table(job);
    } else {
        gs_background_request(&job->pooled.job, error == 0 ? 1 : job->table_error == GS_ESTORE ? RETRY_MS : TICK_MS);
    }
}

static const struct gs_background_kind kind = {.prepare = prepare, .step = step, .done = done, .ended = close_table};

void gs_sql_states_start(const struct gs_sql_states_config *config, struct gs_sql_states **ret_job) {
    const struct gs_store_engine *engine = gs_store_engine_of(config->database_url, NULL);
    if (engine == NULL || engine->open_state_table == NULL) {
        return;
    }
    struct gs_sql_states *job = calloc(1, sizeof *job);
    struct gs_state_table *table = engine->open_state_table(config->database_url);
    job->config = *config;
    job->table = table;
    job->reads_max = 1;
    randombytes_buf(job->items.secret, sizeof job->items.secret);
    for (int i = 0; i < QUEUES; i++) {
        TAILQ_INIT(&job->queues[i]);
    }
    gs_background_pool_add(config->pool, &job->pooled, &kind, job, 0);
    *ret_job = job;
}

void gs_sql_states_free(struct gs_sql_states *job) {
    if (job == NULL) {
        return;
    }
    for (int i = 0; i < QUEUES; i++) {
        for (struct item *item = TAILQ_FIRST(&job->queues[i]), *next = NULL; item != NULL; item = next) {
            next = TAILQ_NEXT(item, link);
            free(item);
        }
    }
    gs_table_close(&job->items);
    gs_arena_close(&job->page.arena);
    free(job);
}

void gs_sql_states_attach(struct gs_sql_states *job) {
    if (job != NULL && job->config.types != NULL) {
        gs_external_observe(*job->config.core, on_changed, job);
        request_scan(job, 0);
        for (struct item *item = TAILQ_FIRST(&job->queues[RESTING]); item != NULL; item = TAILQ_NEXT(item, link)) {
            item->due_ms = 0; /* its row may show a write that the new core has dropped */
        }
    }
}

void gs_sql_states_erase(struct gs_sql_states *job, const struct gs_slice *names, uint32_t count) {
    for (uint32_t i = 0; job != NULL && job->table != NULL && i < count; i++) {
        struct item *item = mark_outdated(job, names[i], ERASED);
        job->erasures += item->is_erased ? 0 : 1;
        item->is_erased = true;
        enqueue(job, item, item->queue);
    }
}

bool gs_sql_states_is_erasing(const struct gs_sql_states *job) {
    return job != NULL && job->erasures > 0;
}
