#include "node/verdicts/validator.h"

#include "node/script/script.h"
#include "node/verdicts/compensation.h"
#include "node/verdicts/detection.h"
#include "node/verdicts/duplicate.h"
#include "node/verdicts/progress.h"
#include "node/verdicts/repair.h"
#include "node/verdicts/violation_record.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    SAVE_EVERY_MS = 2000,
    PROGRESS_BYTES_MAX = 16 * 1024 * 1024, /* of a note */
    CONFLICTS_MAX = 5                      /* compensations of one violation in a round that another write forestalls */
};

struct gs_validator {
    struct gs_detection detection;
    struct gs_repairs repairs;
    struct gs_cancellations cancellations;
    struct gs_verdict_exchange exchange;
    uint64_t instance; /* of the core that `detection` belongs to */
    uint64_t saved_ms;
    uint64_t round;
    bool is_idle;
    bool has_settled;                     /* this round has settled a duplicate */
    bool has_written;                     /* the last response was that of a violation record that was written */
    struct gs_command *facts;             /* the first command of the round; owned */
    struct gs_command *write;             /* the violation record under way; owned */
    struct gs_violating_event *violating; /* that it is about; NULL for a repair or a duplicate */
    uint32_t conflicts;                   /* of its compensation */
    struct gs_problem refusal;            /* why it cannot be compensated; code 0: it may be */
    struct gs_past_records read;          /* records of the current step */
};

struct gs_validator *gs_validator_new(const struct gs_script_calls *calls) {
    struct gs_validator *validator = calloc(1, sizeof *validator);
    if (calls != NULL) {
        (void)calls->open(NULL, &validator->detection.scripts);
    }
    validator->detection.calls = calls;
    return validator;
}

void gs_validator_set_secret(struct gs_validator *validator, const uint8_t secret[16]) {
    struct gs_violation_set *set = &validator->detection.violation_set;
    memcpy(set->by_event.secret, secret, sizeof set->by_event.secret);
    memcpy(set->episodes.secret, secret, sizeof set->episodes.secret);
}

void gs_validator_limit_compensations(struct gs_validator *validator, uint32_t limit) {
    validator->detection.violation_set.limit = limit;
}

void gs_validator_limit_patience(struct gs_validator *validator, uint64_t patience_ms) {
    validator->detection.patience_ms = patience_ms;
}

static void end_round(struct gs_validator *validator) {
    gs_command_free(validator->write);
    gs_command_free(validator->facts);
    gs_buffer_close(&validator->exchange.progress);
    validator->write = validator->facts = NULL;
    validator->violating = NULL;
}

void gs_validator_free(struct gs_validator *validator) {
    if (validator == NULL) {
        return;
    }
    end_round(validator);
    gs_detection_reset(&validator->detection);
    gs_repairs_close(&validator->repairs);
    if (validator->detection.calls != NULL) {
        validator->detection.calls->close(validator->detection.scripts);
    }
    free(validator);
}

static void offer_progress(struct gs_validator *validator) {
    struct gs_verdict_exchange *exchange = &validator->exchange;
    bool is_recent = exchange->now_ms >= validator->saved_ms && exchange->now_ms - validator->saved_ms < SAVE_EVERY_MS;
    if (!validator->detection.changed || is_recent) {
        return;
    }
    gs_validator_progress_write(&validator->detection.sweep, &validator->detection.violation_set, &exchange->progress);
    if (exchange->progress.length > PROGRESS_BYTES_MAX) {
        gs_buffer_close(&exchange->progress);
        return;
    }
    exchange->position = validator->detection.position;
    exchange->clock = validator->detection.sweep.clock;
    validator->detection.changed = false;
    validator->saved_ms = exchange->now_ms;
}

struct gs_command *gs_validator_begin(struct gs_validator *validator) {
    end_round(validator);
    validator->round++;
    validator->has_written = validator->has_settled = validator->repairs.is_behind = false;
    validator->facts = gs_command_new(GS_COMMAND_ORIGINS);
    validator->exchange.instance = validator->instance;
    validator->exchange.checked = &validator->repairs.checked;
    validator->facts->request.origins.verdicts = &validator->exchange;
    offer_progress(validator);
    return validator->facts;
}

bool gs_validator_needs_log(const struct gs_validator *validator) {
    return validator->facts != NULL && validator->facts->error == 0 &&
           (validator->exchange.has_schemas || validator->exchange.has_due_rollbacks ||
            validator->exchange.duplicate_count > 0);
}

/* True if the sweep has passed events that this log lacks: the progress is that of another log. */
static bool is_ahead(const struct gs_sweep *sweep) {
    for (uint32_t i = 0; i < sweep->count; i++) {
        if (sweep->cursors[i].seq > sweep->cursors[i].facts->seq) {
            return true;
        }
    }
    return false;
}

static int restore(struct gs_validator *validator, const struct gs_past *past) {
    struct gs_detection *detection = &validator->detection;
    const struct gs_buffer *saved = &validator->exchange.progress;
    gs_detection_reset(detection);
    gs_repairs_close(&validator->repairs);
    int error = past->reader == NULL || saved->length == 0
                    ? 0
                    : gs_validator_progress_read(gs_slice_make(saved->bytes, saved->length), past, &detection->sweep,
                                                 &detection->violation_set);
    if (error == 0) {
        gs_sweep_begin(&detection->sweep, validator->facts);
    }
    if (error != 0 || is_ahead(&detection->sweep)) {
        gs_detection_reset(detection);
    }
    if (error != 0 && error != GS_EFORMAT) {
        return error;
    }
    validator->instance = validator->exchange.instance;
    return 0;
}

/* Without any schema the log is not read. A schema that is still to arrive is later than all acknowledged events. */
static void skip_acknowledged(struct gs_sweep *sweep) {
    for (uint32_t i = 0; i < sweep->count; i++) {
        gs_sweep_skip(&sweep->cursors[i], sweep->cursors[i].facts->acknowledged);
    }
}

static bool has_passed_all(const struct gs_detection *detection) {
    for (uint32_t i = 0; i < detection->sweep.count; i++) {
        if (detection->sweep.cursors[i].seq < detection->sweep.cursors[i].facts->seq) {
            return false;
        }
    }
    return detection->violation_set.count == 0;
}

static int detect(struct gs_validator *validator, const struct gs_past *past) {
    struct gs_detection *detection = &validator->detection;
    int error = validator->instance != validator->exchange.instance ? restore(validator, past) : 0;
    if (error == 0) {
        gs_sweep_begin(&detection->sweep, validator->facts);
    }
    if (error == 0 && !validator->exchange.has_schemas) {
        skip_acknowledged(&detection->sweep);
    } else if (error == 0) {
        error = gs_detection_run(detection, past, &validator->exchange);
    }
    detection->is_behind = detection->is_behind && error == 0;
    validator->is_idle = error == 0 && !validator->exchange.has_rollbacks &&
                         (!validator->exchange.has_schemas || has_passed_all(detection));
    return error;
}

/* Leaves `validator->violating` set if it needs another write in this round. */
static void take_response(struct gs_validator *validator) {
    const struct gs_command *answered = validator->write;
    struct gs_violating_event *violating = validator->violating;
    int error = answered->error != 0 ? answered->error : answered->result.write.items[0].error;
    bool compensated = violating->compensates && validator->refusal.code == 0;
    validator->has_written = error == 0;
    if (error == 0 || error == GS_EPRECONDITION) { /* the violation record existed */
        gs_violation_set_mark_decided(&validator->detection.violation_set, violating);
        validator->violating = NULL;
    } else if (compensated && !gs_compensation_is_transient(error)) {
        gs_compensation_refuse(&validator->refusal, error,
                               answered->error != 0 ? &answered->problem : &answered->result.write.items[0].problem);
    } else if (error != GS_EVERSIONCONFLICT || ++validator->conflicts == CONFLICTS_MAX) {
        validator->violating = NULL;
    }
    gs_command_free(validator->write);
    validator->write = NULL;
}

/* The violation whose violation record this region owes, and has not tried to write for the longest time. */
static struct gs_violating_event *choose_violation(const struct gs_validator *validator) {
    const struct gs_detection *detection = &validator->detection;
    struct gs_violating_event *chosen = NULL;
    for (uint32_t i = 0; i < detection->violation_set.count; i++) {
        struct gs_violating_event *violating = detection->violation_set.items[i];
        if (violating->findings.length == 0 ||
            violating->tried_round >= (chosen != NULL ? chosen->tried_round : validator->round)) {
            continue;
        }
        const struct gs_sweep_cursor *writer = gs_sweep_find(&detection->sweep, &violating->event.origin);
        /* A compensation waits for the writes of regions that had not seen the violation, so that it undoes none. */
        bool is_due = writer != NULL && writer->facts->may_write &&
                      (!violating->compensates || violating->event.seq <= writer->facts->acknowledged);
        chosen = is_due || violating->is_adopted ? violating : chosen;
    }
    return chosen;
}

static void flag(struct gs_validator *validator, const struct gs_past *past, const struct gs_event *event) {
    const struct gs_problem *refusal = &validator->refusal;
    char reason[GS_PROBLEM_FIELD_MAX + GS_PROBLEM_DETAIL_MAX + 2];
    struct gs_write *write = NULL;
    struct gs_write_change *changes = NULL;
    snprintf(reason, sizeof reason, "%s%s%s", refusal->field, refusal->field[0] != '\0' ? ": " : "", refusal->detail);
    validator->write = gs_violation_record_command(past, validator->violating, event, false,
                                                   refusal->code != 0 ? reason : NULL, &write, &changes);
}

/* Sets `validator->write`, unless the violation record exists or cannot be written now. */
static void prepare_write(struct gs_validator *validator, const struct gs_past *past) {
    struct gs_violating_event *violating = validator->violating;
    struct gs_event_cursor logged = {.past = past};
    bool exists = false;
    int error = gs_violation_record_exists(past, violating, &exists, NULL);
    if (error == 0 && !exists) {
        error = gs_event_cursor_find(&logged, &violating->event.origin, violating->event.seq);
    }
    if (exists || error == GS_ENOTFOUND) {
        gs_violation_set_mark_decided(&validator->detection.violation_set, violating);
    } else if (error == 0 && violating->compensates && validator->refusal.code == 0) {
        struct gs_problem problem = {0};
        error = gs_compensation_command(&logged, violating, &validator->write, &problem);
        if (error != 0 && !gs_compensation_is_transient(error)) {
            gs_compensation_refuse(&validator->refusal, error, &problem);
            flag(validator, past, logged.event);
        }
    } else if (error == 0) {
        flag(validator, past, logged.event);
    }
    gs_event_cursor_close(&logged);
}

static void prepare_next(struct gs_validator *validator, const struct gs_past *past) {
    while (validator->write == NULL) {
        if (validator->violating == NULL) {
            validator->violating = choose_violation(validator);
            validator->conflicts = 0;
            validator->refusal = (struct gs_problem){0};
        }
        if (validator->violating == NULL) {
            validator->has_written = false;
            return;
        }
        if (validator->violating->is_adopted && validator->violating->compensates) {
            gs_problem_set(&validator->refusal, GS_EGONE, NULL, "its region has not found the violation");
        }
        validator->violating->tried_round = validator->round;
        prepare_write(validator, past);
        validator->violating = validator->write != NULL ? validator->violating : NULL;
    }
}

struct gs_command *gs_validator_step(struct gs_validator *validator, struct gs_history_reader *reader) {
    const struct gs_past past = {.reader = reader,
                                 .origins = validator->facts->result.origins.names,
                                 .origin_count = validator->facts->result.origins.count,
                                 .shard = validator->facts->result.origins.shard,
                                 .records = &validator->read,
                                 .defers_versions = true,
                                 .keeps_actors = true};
    int error = validator->facts->error != 0 || (reader == NULL && gs_validator_needs_log(validator)) ? GS_EBUSY : 0;
    bool may_repair = validator->exchange.has_due_rollbacks;
    if (validator->write != NULL && validator->write->request.write.writes->idempotency.present) {
        validator->has_settled |= gs_cancellations_answer(&validator->cancellations, validator->write);
        gs_command_free(validator->write);
        validator->write = NULL;
        may_repair = false;
    } else if (validator->write != NULL && validator->violating == NULL) {
        const struct gs_command *repair = validator->write;
        may_repair = gs_repairs_answer(&validator->repairs,
                                       repair->error != 0 ? repair->error : repair->result.write.items[0].error);
        gs_command_free(validator->write);
        validator->write = NULL;
    } else if (validator->write != NULL) {
        take_response(validator);
    } else if (error == 0) {
        gs_cancellations_begin(&validator->cancellations, &validator->exchange);
        error = detect(validator, &past);
    }
    if (error == 0 && reader != NULL) {
        prepare_next(validator, &past);
        if (validator->write == NULL && may_repair) {
            validator->write = gs_repairs_next(&validator->repairs, &past, &validator->exchange);
        }
        if (validator->write == NULL) {
            validator->write = gs_cancellations_next(&validator->cancellations, &past, &validator->exchange);
        }
    } else if (error != 0) {
        validator->is_idle = validator->has_written = validator->detection.is_behind = false;
    }
    gs_past_records_close(&validator->read);
    return validator->write;
}

bool gs_validator_is_repeating(const struct gs_validator *validator) {
    return validator->write != NULL &&
           (validator->conflicts > 0 || validator->refusal.code != 0 || validator->cancellations.refusal.code != 0);
}

bool gs_validator_is_behind(const struct gs_validator *validator) {
    return validator->detection.is_behind || validator->has_written || validator->has_settled ||
           validator->repairs.is_behind;
}

bool gs_validator_found_damage(const struct gs_validator *validator) {
    return validator->detection.damaged_rounds == 1;
}

uint64_t gs_validator_take_skipped(struct gs_validator *validator) {
    const uint64_t skipped = validator->detection.skipped;
    validator->detection.skipped = 0;
    return skipped;
}

bool gs_validator_is_idle(const struct gs_validator *validator) {
    return validator->is_idle;
}
