#include "node/runtime/jobs/verdicts.h"

#include "node/base/clock.h"
#include "node/base/system/priority.h"
#include "node/history/pool.h"
#include "node/script/script.h"
#include "node/verdicts/validator.h"

#include <stdlib.h>

enum {
    ROUND_EVERY_MS = 1000,
    ROUND_MS = 500 /* a round starts no new work after this time, because a stopping node waits for it */
};

struct gs_verdicts {
    struct gs_gateway *gateway;
    struct gs_validator *judge; /* used by the round's thread while `working` */
    uv_timer_t timer;
    uv_work_t work;
    bool working, closing;
    void (*closed)(void *context);
    void *closed_context;
};

/* Other readers wait while one is lent, so none is held while a command is with the core. */
static struct gs_command *step(struct gs_verdicts *verdicts) {
    struct gs_history_pool *pool = gs_gateway_history(verdicts->gateway);
    struct gs_history_reader *reader = NULL;
    bool lent = pool != NULL && gs_validator_needs_log(verdicts->judge) && gs_history_borrow(pool, &reader) == 0;
    struct gs_command *next = gs_validator_step(verdicts->judge, lent ? reader : NULL);
    if (lent) {
        gs_history_return(pool, reader);
    }
    if (lent && gs_validator_found_damage(verdicts->judge)) {
        gs_history_pool_note_damage(pool);
    }
    return next;
}

static void run_round(struct gs_verdicts *verdicts) {
    struct gs_command *command = gs_validator_begin(verdicts->judge);
    if (command == NULL) {
        return;
    }
    gs_gateway_call(verdicts->gateway, command);
    command = step(verdicts);
    uint64_t end_ms = gs_mono_ms() + ROUND_MS;
    while (command != NULL && (gs_mono_ms() < end_ms || gs_validator_is_repeating(verdicts->judge))) {
        gs_gateway_call(verdicts->gateway, command);
        command = step(verdicts);
    }
}

static void on_work(uv_work_t *work) {
    const struct gs_priority_before before = gs_priority_background();
    run_round(work->data);
    gs_priority_resume(&before);
}

static void on_timer_closed(uv_handle_t *handle) {
    struct gs_verdicts *verdicts = handle->data;
    void (*closed)(void *) = verdicts->closed;
    void *context = verdicts->closed_context;
    gs_validator_free(verdicts->judge);
    free(verdicts);
    closed(context);
}

static void on_timer(uv_timer_t *timer);

static void on_worked(uv_work_t *work, int status) {
    struct gs_verdicts *verdicts = work->data;
    (void)status;
    verdicts->working = false;
    if (verdicts->closing) {
        uv_close((uv_handle_t *)&verdicts->timer, on_timer_closed);
    } else if (gs_validator_is_behind(verdicts->judge)) {
        on_timer(&verdicts->timer);
    }
}

static void on_timer(uv_timer_t *timer) {
    struct gs_verdicts *verdicts = timer->data;
    if (!verdicts->working && !verdicts->closing) {
        verdicts->working = uv_queue_work(timer->loop, &verdicts->work, on_work, on_worked) == 0;
    }
}

struct gs_verdicts *gs_verdicts_new(uv_loop_t *loop, struct gs_gateway *gateway) {
    struct gs_verdicts *verdicts = calloc(1, sizeof *verdicts);
    struct gs_validator *judge = gs_validator_new(&gs_script_calls);
    if (verdicts == NULL || judge == NULL) {
        free(verdicts);
        gs_validator_free(judge);
        return NULL;
    }
    *verdicts = (struct gs_verdicts){.gateway = gateway, .judge = judge};
    uv_timer_init(loop, &verdicts->timer);
    verdicts->timer.data = verdicts->work.data = verdicts;
    uv_timer_start(&verdicts->timer, on_timer, ROUND_EVERY_MS, ROUND_EVERY_MS);
    return verdicts;
}

void gs_verdicts_close(struct gs_verdicts *verdicts, void (*closed)(void *context), void *context) {
    if (verdicts == NULL) {
        closed(context);
        return;
    }
    verdicts->closing = true;
    verdicts->closed = closed;
    verdicts->closed_context = context;
    uv_timer_stop(&verdicts->timer);
    if (!verdicts->working) {
        uv_close((uv_handle_t *)&verdicts->timer, on_timer_closed);
    }
}
