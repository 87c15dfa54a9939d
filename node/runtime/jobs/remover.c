/* The queue of the remover, and the scheduling of its rounds. removal_round.c has the steps. */
#include "node/runtime/jobs/remover.h"

#include "node/base/clock.h"
#include "node/base/system/job_health.h"
#include "node/base/system/log.h"
#include "node/base/table.h"
#include "node/model/ownership.h"
#include "node/runtime/jobs/removal_round.h"
#include "node/store/reason.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum {
    PAUSE_MS = 1,      /* between two steps, in which commits have the store to themselves */
    BUSY_MS = 50,      /* before a step that met a reader or another writer is repeated */
    RETRY_MS = 1000,   /* before a step that failed is repeated */
    FAILURES_MAX = 10, /* consecutive failures after which the other aggregates are processed */
    LOG_EVERY_MS = 60000
};

struct item {
    struct gs_table_entry entry; /* key: "type/id" */
    struct item *next;
    /* If only Redis remains to be done, the version up to which the store is done. Otherwise 0. */
    uint64_t stored_version;
    bool has_failed;
    uint8_t name[];
};

struct check {
    struct gs_redis_read read;
    struct gs_remover *remover;
};

struct gs_remover {
    struct gs_remover_config config;
    struct gs_store_thread *store; /* NULL: detached */
    struct gs_table queued;
    struct item *first, *last; /* the newest first, so that the reports of a start delay no new erasure */
    struct gs_pooled_job pooled;

    struct item *items[GS_ROUND_AGGREGATES]; /* the round's items; owned, and not in `queued` */
    uint32_t item_count;
    struct gs_removal_round round;
    bool is_stale; /* the round belongs to an earlier store */
    bool is_writing;
    int error; /* the result of the step on the thread pool */
    uint32_t failures;
    uint64_t next_log_mono_ms;
    struct check checks[GS_ROUND_AGGREGATES];
    uint32_t open_checks;
    bool redis_failed;
};

static void continue_in(struct gs_remover *remover, uint64_t ms) {
    gs_background_request(&remover->pooled.job, ms);
}

static struct gs_erased_state state_of(const struct item *item, struct gs_shard own) {
    const struct gs_slice name = item->entry.key;
    const size_t type_length = (size_t)((const uint8_t *)memchr(name.bytes, '/', name.length) - name.bytes);
    struct gs_erased_state state = {.type = gs_slice_make(name.bytes, type_length),
                                    .id = gs_slice_make(name.bytes + type_length + 1, name.length - type_length - 1),
                                    .version = item->stored_version};
    state.is_foreign = gs_is_foreign(own, state.type, state.id);
    return state;
}

/* Takes the item. A newer report of the same aggregate makes it unnecessary. */
static void requeue(struct gs_remover *remover, struct item *item) {
    struct gs_table_entry *newer = NULL;
    gs_table_insert_new(&remover->queued, &item->entry, &newer);
    if (newer != NULL) {
        free(item);
        return;
    }
    item->next = NULL;
    *(remover->first != NULL ? &remover->last->next : &remover->first) = item;
    remover->last = item;
}

/* With `again`, the aggregates that are not finished go to the end of the queue. */
static void end_round(struct gs_remover *remover, bool again) {
    const struct gs_removal_round *round = &remover->round;
    for (uint32_t i = 0; i < remover->item_count; i++) {
        struct item *item = remover->items[i];
        uint32_t at = 0;
        while (at < round->count && round->states[at].type.bytes != item->name) {
            at++;
        }
        if (again && at < round->count) {
            item->stored_version = round->stage >= GS_STAGE_REDIS ? round->states[at].version : 0;
            requeue(remover, item);
        } else {
            free(item);
        }
    }
    gs_buffer_close(&remover->round.rewrites);
    remover->item_count = 0;
    remover->failures = 0;
    remover->is_stale = false;
}

static void begin_round(struct gs_remover *remover) {
    struct gs_removal_round *round = &remover->round;
    const bool is_stored = remover->first->stored_version > 0;
    *round =
        (struct gs_removal_round){.config = &remover->config, .stage = is_stored ? GS_STAGE_REDIS : GS_STAGE_SELECT};
    while (remover->first != NULL && round->count < GS_ROUND_AGGREGATES &&
           (remover->first->stored_version > 0) == is_stored) {
        struct item *item = remover->first;
        remover->first = item->next;
        gs_table_remove(&remover->queued, &item->entry);
        remover->items[remover->item_count++] = item;
        round->states[round->count++] = state_of(item, remover->config.shard);
    }
}

static void report(struct gs_remover *remover, int error, const char *reason) {
    for (uint32_t i = 0; i < remover->item_count; i++) {
        remover->items[i]->has_failed = true;
    }
    gs_job_health_report(GS_JOB_ID_ERASURE, error, reason);
    if (gs_mono_ms() >= remover->next_log_mono_ms) {
        remover->next_log_mono_ms = gs_mono_ms() + LOG_EVERY_MS;
        gs_log(GS_LOG_WARNING, "removal_delayed",
               "the values of an erased aggregate cannot be removed yet: %s; the node keeps trying", reason);
    }
}

/* The completion of other aggregates says nothing about one that has failed and is still queued. */
static void finish_round(struct gs_remover *remover) {
    bool has_recovered = remover->first == NULL;
    for (uint32_t i = 0; i < remover->item_count; i++) {
        has_recovered = has_recovered || remover->items[i]->has_failed;
    }
    if (has_recovered) {
        gs_job_health_report(GS_JOB_ID_ERASURE, 0, NULL);
    }
    end_round(remover, false);
}

static void end_step(struct gs_remover *remover, int error) {
    if (error == 0 || remover->is_stale) {
        remover->failures = 0;
        continue_in(remover, PAUSE_MS);
        return;
    }
    const bool is_busy = error == GS_EBUSY || error == GS_EOVERLOADED;
    remover->failures++;
    if (is_busy && remover->failures < FAILURES_MAX * RETRY_MS / BUSY_MS) {
        continue_in(remover, BUSY_MS);
        return;
    }
    const char *detail = remover->round.problem.detail;
    report(remover, error,
           remover->round.stage == GS_STAGE_MARK && error == GS_EBUSY ? "the database's statistics are not yet renewed"
           : remover->round.stage >= GS_STAGE_STATES && error == GS_EBUSY
               ? "a long read transaction is open in the database"
           : !is_busy && detail[0] != '\0' ? detail
                                           : gs_error_message(error));
    if (remover->failures >= FAILURES_MAX) {
        end_round(remover, true);
    }
    continue_in(remover, RETRY_MS);
}

static void read_step(void *context) {
    struct gs_remover *remover = context;
    remover->error = gs_removal_round_read(&remover->round);
}

static void on_read(void *context) {
    struct gs_remover *remover = context;
    end_step(remover, remover->error);
}

static int write_step(struct gs_store *store, void *context) {
    struct gs_removal_round *round = &((struct gs_remover *)context)->round;
    const int error = gs_removal_round_write(round, store);
    return error != 0 ? gs_problem_set(&round->problem, error, NULL, "%s", gs_store_reason(store, error)) : 0;
}

static void on_written(void *context, int error) {
    struct gs_remover *remover = context;
    remover->is_writing = false;
    end_step(remover, error);
}

static bool has_value(const struct gs_redis_read *read, struct gs_slice bytes) {
    (void)read;
    return bytes.length > 0;
}

static void on_checked(struct gs_redis_read *read, enum gs_redis_outcome outcome, struct gs_slice bytes) {
    struct gs_remover *remover = ((struct check *)read)->remover;
    (void)bytes;
    remover->redis_failed = remover->redis_failed || outcome != GS_REDIS_MISS;
    if (--remover->open_checks > 0) {
        return;
    }
    if (!remover->redis_failed || remover->is_stale) {
        remover->round.stage = GS_STAGE_MARK;
        continue_in(remover, PAUSE_MS);
        return;
    }
    report(remover, GS_ESTORE, "Redis is unavailable, or rejects writes");
    end_round(remover, true);
    continue_in(remover, remover->first != NULL && remover->first->stored_version == 0 ? PAUSE_MS : RETRY_MS);
}

/* The entries are overwritten, because the node's Redis user needs no permission for DEL. A put has no result, so each
 * entry is read back. */
static void empty_redis(struct gs_remover *remover) {
    const struct gs_removal_round *round = &remover->round;
    remover->redis_failed = false;
    remover->open_checks = round->count;
    for (uint32_t i = 0; i < round->count; i++) {
        const struct gs_erased_state *state = &round->states[i];
        const struct gs_slice key = gs_slice_make(state->type.bytes, state->type.length + 1 + state->id.length);
        remover->checks[i] =
            (struct check){.read = {.key = key, .is_wanted = has_value, .done = on_checked}, .remover = remover};
        gs_redis_put(remover->config.redis, key, gs_slice_make("", 0));
        gs_redis_get(remover->config.redis, &remover->checks[i].read);
    }
}

/* Returns true if the step is a read, for the thread pool. */
static bool begin_step(struct gs_remover *remover) {
    struct gs_removal_round *round = &remover->round;
    int error = 0;
    if (round->stage == GS_STAGE_WRITERS) {
        const bool is_idle = remover->config.writers_are_idle(remover->config.context);
        round->stage = is_idle ? GS_STAGE_STATES : round->stage;
        end_step(remover, is_idle ? 0 : GS_EBUSY);
    } else if (round->stage == GS_STAGE_REDIS && remover->config.redis != NULL) {
        empty_redis(remover);
    } else if (round->stage == GS_STAGE_SELECT || round->stage == GS_STAGE_READ || round->stage == GS_STAGE_ASIDES) {
        return true;
    } else {
        round->stage = round->stage == GS_STAGE_REDIS ? GS_STAGE_MARK : round->stage;
        error = gs_store_thread_call(remover->store, write_step, on_written, remover);
        remover->is_writing = error == 0;
    }
    if (error != 0) {
        end_step(remover, error);
    }
    return false;
}

static bool prepare(void *context) {
    struct gs_remover *remover = context;
    if (remover->store == NULL || remover->is_writing || remover->open_checks > 0) {
        return false;
    }
    if (remover->is_stale || (remover->item_count > 0 && remover->round.stage == GS_STAGE_DONE)) {
        finish_round(remover);
    }
    if (remover->item_count == 0 && remover->first != NULL) {
        begin_round(remover);
    }
    return remover->item_count > 0 && begin_step(remover);
}

static const struct gs_background_kind kind = {.prepare = prepare, .step = read_step, .done = on_read};

struct gs_remover *gs_remover_new(const struct gs_remover_config *config) {
    struct gs_remover *remover = calloc(1, sizeof *remover);
    remover->config = *config;
    randombytes_buf(remover->queued.secret, sizeof remover->queued.secret);
    gs_background_pool_add(config->pool, &remover->pooled, &kind, remover, GS_BACKGROUND_NEVER);
    return remover;
}

static void add(struct gs_remover *remover, struct gs_slice name) {
    struct item *item = (struct item *)gs_table_find(&remover->queued, name);
    if (item != NULL) {
        item->stored_version = 0;
        return;
    }
    item = calloc(1, sizeof *item + name.length);
    memcpy(item->name, name.bytes, name.length);
    item->entry.key = gs_slice_make(item->name, name.length);
    gs_table_insert(&remover->queued, &item->entry);
    item->next = remover->first;
    remover->last = remover->first == NULL ? item : remover->last;
    remover->first = item;
}

void gs_remover_add(struct gs_remover *remover, struct gs_store_thread *store, const struct gs_slice *names,
                    uint32_t count) {
    /* Otherwise a step is under way or requested, and its pause must not be shortened. */
    const bool is_idle = remover->store == NULL || (remover->first == NULL && remover->item_count == 0);
    if (remover->store == NULL) {
        remover->is_writing = false; /* the earlier store thread has ended without a completion */
    }
    remover->store = store;
    for (uint32_t i = 0; i < count; i++) {
        add(remover, names[i]);
    }
    if (is_idle) {
        continue_in(remover, PAUSE_MS);
    }
}

void gs_remover_detach(struct gs_remover *remover) {
    if (remover == NULL) {
        return;
    }
    remover->store = NULL;
    remover->is_stale = true;
    while (remover->first != NULL) {
        struct item *item = remover->first;
        remover->first = item->next;
        gs_table_remove(&remover->queued, &item->entry);
        free(item);
    }
}

void gs_remover_free(struct gs_remover *remover) {
    if (remover != NULL) {
        end_round(remover, false);
        gs_table_close(&remover->queued);
        free(remover);
    }
}
