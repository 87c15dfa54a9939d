#include "node/runtime/jobs/verdicts.h"

#include "node/base/clock.h"
#include "node/base/system/log.h"
#include "node/history/pool.h"
#include "node/script/script.h"
#include "node/verdicts/validator.h"

#include <sodium.h>
#include <stdlib.h>

enum {
    ROUND_EVERY_MS = 1000,
    ROUND_MS = 500 /* a round starts no new work after this time, because a stopping node waits for it */
};

struct gs_verdicts {
    struct gs_gateway *gateway;
    struct gs_validator *judge;
    struct gs_pooled_job pooled;
};

/* Other readers wait while one is lent, so none is held while a command is with the core. */
static struct gs_command *step(struct gs_verdicts *verdicts) {
    struct gs_history_pool *pool = gs_gateway_history(verdicts->gateway);
    struct gs_history_reader *reader = NULL;
    bool lent =
        pool != NULL && gs_validator_needs_log(verdicts->judge) && gs_history_borrow_for_job(pool, true, &reader) == 0;
    if (lent) {
        gs_history_use_feed(pool, reader);
    }
    struct gs_command *next = gs_validator_step(verdicts->judge, lent ? reader : NULL);
    if (lent) {
        gs_history_return_from_job(pool, reader);
    }
    if (lent && gs_validator_found_damage(verdicts->judge)) {
        gs_history_pool_note_damage(pool);
    }
    const uint64_t skipped = gs_validator_take_skipped(verdicts->judge);
    if (skipped > 0) {
        gs_log(GS_LOG_WARNING, "validation_skipped", "cannot validate %llu changes: a history is damaged",
               (unsigned long long)skipped);
    }
    return next;
}

static void run_round(void *context) {
    struct gs_verdicts *verdicts = context;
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

static void done(void *context) {
    struct gs_verdicts *verdicts = context;
    if (gs_validator_is_behind(verdicts->judge)) {
        gs_background_request(&verdicts->pooled.job, 0);
    }
}

static void ended(void *context) {
    gs_validator_free(((struct gs_verdicts *)context)->judge);
    free(context);
}

static const struct gs_background_kind kind = {
    .step = run_round, .done = done, .ended = ended, .is_low_priority = true, .period_ms = ROUND_EVERY_MS};

void gs_verdicts_start(struct gs_background_pool *pool, struct gs_gateway *gateway) {
    struct gs_verdicts *verdicts = calloc(1, sizeof *verdicts);
    struct gs_validator *judge = gs_validator_new(&gs_script_calls);
    uint8_t secret[16];
    randombytes_buf(secret, sizeof secret);
    gs_validator_set_secret(judge, secret);
    *verdicts = (struct gs_verdicts){.gateway = gateway, .judge = judge};
    gs_background_pool_add(pool, &verdicts->pooled, &kind, verdicts, ROUND_EVERY_MS);
}
