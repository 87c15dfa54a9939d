#include "node/runtime/repair/verifier.h"

#include "node/base/clock.h"
#include "node/base/system/log.h"
#include "node/core/cold/scan.h"

#include <stdlib.h>

enum {
    STEP_STATES = 64,
    PAUSE_FACTOR = 2, /* the pause after a step, in multiples of its duration: the job takes a third of a core */
    DELAY_MS = 100,
    RETRY_MAX_MS = 4000
};

struct state {
    struct state *next;
    struct gs_slice type, id;
    uint64_t version;
    bool is_damaged;
};

struct gs_verifier {
    struct gs_pooled_job pooled;
    struct gs_history_pool *history;
    struct gs_core *const *core;
    void (*repaired)(void *context);
    void *context;
    struct gs_arena arena; /* this member and the following ones belong to the step */
    struct state *states;
    int error;
    uint64_t took_ms;
};

static void add_state(void *context, struct gs_slice type, struct gs_slice id, uint64_t version) {
    struct gs_verifier *verifier = context;
    struct state *state = gs_arena_alloc(&verifier->arena, sizeof *state);
    type.bytes = gs_arena_copy(&verifier->arena, type.bytes, type.length);
    id.bytes = gs_arena_copy(&verifier->arena, id.bytes, id.length);
    *state = (struct state){.next = verifier->states, .type = type, .id = id, .version = version};
    verifier->states = state;
}

static bool prepare(void *context) {
    struct gs_verifier *verifier = context;
    gs_arena_close(&verifier->arena);
    verifier->states = NULL;
    return *verifier->core != NULL && gs_scan_list(*verifier->core, STEP_STATES, add_state, verifier);
}

static void step(void *context) {
    struct gs_verifier *verifier = context;
    struct gs_history_reader *reader = NULL;
    struct gs_kept_state kept = {0};
    const uint64_t begun_ms = gs_mono_ms();
    int error = gs_history_borrow_for_job(verifier->history, false, &reader);
    for (struct state *it = verifier->states; error == 0 && it != NULL; it = it->next) {
        error = reader->methods->state(reader, it->type, it->id, it->version, &kept);
        it->is_damaged = error == GS_ECORRUPT || error == GS_ENOTFOUND || (error == 0 && kept.version != it->version);
        error = verifier->pooled.job.is_stopping ? GS_ESHUTDOWN : it->is_damaged ? 0 : error;
    }
    if (reader != NULL) {
        gs_history_return_from_job(verifier->history, reader);
    }
    gs_buffer_close(&kept.state);
    verifier->error = error;
    verifier->took_ms = gs_mono_ms() - begun_ms;
}

/* The core may have been replaced during the step. The new one has listed nothing, so it does not advance. */
static void done(void *context) {
    struct gs_verifier *verifier = context;
    struct gs_core *core = *verifier->core;
    bool is_complete = verifier->error == 0 && core != NULL && !verifier->pooled.job.is_stopping;
    bool has_repaired = false;
    for (const struct state *it = verifier->states; is_complete && it != NULL; it = it->next) {
        is_complete = !it->is_damaged || gs_scan_repair(core, it->type, it->id);
        has_repaired = has_repaired || it->is_damaged;
    }
    if (!is_complete) {
        gs_background_retry(&verifier->pooled.job, DELAY_MS, RETRY_MAX_MS);
    } else if (gs_scan_advance(core)) {
        gs_log(GS_LOG_INFO, "states_verified", "the verification of the checkpointed states is complete");
    } else {
        gs_background_request(&verifier->pooled.job, 1 + PAUSE_FACTOR * verifier->took_ms);
    }
    if (has_repaired) {
        verifier->repaired(verifier->context);
    }
}

static void ended(void *context) {
    gs_arena_close(&((struct gs_verifier *)context)->arena);
    free(context);
}

static const struct gs_background_kind kind = {.prepare = prepare, .step = step, .done = done, .ended = ended};

struct gs_verifier *gs_verifier_new(struct gs_background_pool *pool, struct gs_history_pool *history,
                                    struct gs_core *const *core, void (*repaired)(void *context), void *context) {
    struct gs_verifier *verifier = calloc(1, sizeof *verifier);
    *verifier = (struct gs_verifier){.history = history, .core = core, .repaired = repaired, .context = context};
    gs_background_pool_add(pool, &verifier->pooled, &kind, verifier, GS_BACKGROUND_NEVER);
    return verifier;
}

void gs_verifier_tick(struct gs_verifier *verifier) {
    if (gs_scan_is_pending(*verifier->core)) {
        gs_background_request(&verifier->pooled.job, DELAY_MS);
    }
}
