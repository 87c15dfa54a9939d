#include "node/verdicts/judge.h"

#include "node/script/script.h"
#include "node/verdicts/compensation.h"
#include "node/verdicts/detection.h"
#include "node/verdicts/progress.h"
#include "node/verdicts/verdict.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    SAVE_EVERY_MS = 2000,
    PROGRESS_BYTES_MAX = 16 * 1024 * 1024, /* of a note */
    CONFLICTS_MAX = 5                      /* compensations of one breach in a round that another write forestalls */
};

struct gs_judge {
    struct gs_detection detection;
    struct gs_verdict_exchange exchange;
    uint64_t instance; /* of the core that `detection` belongs to */
    uint64_t saved_ms;
    uint64_t round;
    bool is_idle;
    bool has_written;            /* the last answer was that of a verdict that was written */
    struct gs_command *facts;    /* the first command of the round; owned */
    struct gs_command *write;    /* the verdict under way; owned */
    struct gs_breach *breach;    /* that it is about */
    uint32_t conflicts;          /* of its compensation */
    struct gs_problem refusal;   /* why it cannot be compensated; code 0: it may be */
    struct gs_past_records read; /* records of the current step */
};

struct gs_judge *gs_judge_new(const struct gs_script_calls *calls) {
    struct gs_judge *judge = calloc(1, sizeof *judge);
    if (judge == NULL || (calls != NULL && calls->open(NULL, &judge->detection.scripts) != 0)) {
        free(judge);
        return NULL;
    }
    judge->detection.calls = calls;
    return judge;
}

static void end_round(struct gs_judge *judge) {
    gs_command_free(judge->write);
    gs_command_free(judge->facts);
    gs_buffer_close(&judge->exchange.progress);
    judge->write = judge->facts = NULL;
    judge->breach = NULL;
}

void gs_judge_free(struct gs_judge *judge) {
    if (judge == NULL) {
        return;
    }
    end_round(judge);
    gs_detection_reset(&judge->detection);
    if (judge->detection.calls != NULL) {
        judge->detection.calls->close(judge->detection.scripts);
    }
    free(judge);
}

static void offer_progress(struct gs_judge *judge) {
    struct gs_verdict_exchange *exchange = &judge->exchange;
    bool is_recent = exchange->now_ms >= judge->saved_ms && exchange->now_ms - judge->saved_ms < SAVE_EVERY_MS;
    if (!judge->detection.changed || is_recent) {
        return;
    }
    gs_progress_write(&judge->detection.sweep, &judge->detection.breaches, &exchange->progress);
    if (exchange->progress.failed != 0 || exchange->progress.length > PROGRESS_BYTES_MAX) {
        gs_buffer_close(&exchange->progress);
        return;
    }
    exchange->position = judge->detection.position;
    exchange->clock = judge->detection.sweep.clock;
    judge->detection.changed = false;
    judge->saved_ms = exchange->now_ms;
}

struct gs_command *gs_judge_begin(struct gs_judge *judge) {
    end_round(judge);
    judge->round++;
    judge->has_written = false;
    judge->facts = gs_command_new(GS_COMMAND_ORIGINS);
    if (judge->facts != NULL) {
        judge->exchange.instance = judge->instance;
        judge->facts->request.origins.verdicts = &judge->exchange;
        offer_progress(judge);
    }
    return judge->facts;
}

bool gs_judge_needs_log(const struct gs_judge *judge) {
    return judge->facts != NULL && judge->facts->error == 0 && judge->exchange.has_schemas;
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

static int restore(struct gs_judge *judge, const struct gs_past *past) {
    struct gs_detection *detection = &judge->detection;
    const struct gs_buffer *saved = &judge->exchange.progress;
    gs_detection_reset(detection);
    int error = past->reader == NULL || saved->length == 0
                    ? 0
                    : gs_progress_read(gs_slice_make(saved->bytes, saved->length), past, &detection->sweep,
                                       &detection->breaches);
    error = error != 0 ? error : gs_sweep_begin(&detection->sweep, judge->facts);
    if (error != 0 || is_ahead(&detection->sweep)) {
        gs_detection_reset(detection);
    }
    if (error != 0 && error != GS_EFORMAT) {
        return error;
    }
    judge->instance = judge->exchange.instance;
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
    return detection->breaches.count == 0;
}

static int detect(struct gs_judge *judge, const struct gs_past *past) {
    struct gs_detection *detection = &judge->detection;
    int error = judge->instance != judge->exchange.instance ? restore(judge, past) : 0;
    error = error != 0 ? error : gs_sweep_begin(&detection->sweep, judge->facts);
    if (error == 0 && !judge->exchange.has_schemas) {
        skip_acknowledged(&detection->sweep);
    } else if (error == 0) {
        error = gs_detection_run(detection, past, &judge->exchange);
    }
    detection->is_behind = detection->is_behind && error == 0;
    judge->is_idle = error == 0 && (!judge->exchange.has_schemas || has_passed_all(detection));
    return error;
}

/* True if the same write may succeed later: the fault is not the event's. */
static bool is_transient(int error) {
    static const int transient[] = {GS_ENOMEM,   GS_EOVERLOADED,      GS_ESTORE,     GS_EIO,
                                    GS_EBUSY,    GS_ECLOCK,           GS_EUNCERTAIN, GS_ESHUTDOWN,
                                    GS_ERETIRED, GS_EVERSIONCONFLICT, GS_EHOME,      GS_EDRAINING};
    for (size_t i = 0; i < sizeof transient / sizeof transient[0]; i++) {
        if (error == transient[i]) {
            return true;
        }
    }
    return false;
}

static void refuse(struct gs_judge *judge, int error, const struct gs_problem *problem) {
    judge->refusal = *problem;
    if (problem->code == 0) {
        gs_problem_set(&judge->refusal, error, NULL, "%s", gs_error_message(error));
    }
}

/* Leaves `judge->breach` set if it needs another write in this round. */
static void take_answer(struct gs_judge *judge) {
    const struct gs_command *answered = judge->write;
    struct gs_breach *breach = judge->breach;
    int error = answered->error != 0 ? answered->error : answered->result.write.items[0].error;
    bool compensated = breach->compensates && judge->refusal.code == 0;
    judge->has_written = error == 0;
    breach->was_refused = error == 0 && judge->refusal.code != 0;
    if (error == 0 || error == GS_EPRECONDITION) { /* the verdict existed */
        gs_breaches_mark_decided(&judge->detection.breaches, breach);
        judge->breach = NULL;
    } else if (compensated && !is_transient(error)) {
        refuse(judge, error, answered->error != 0 ? &answered->problem : &answered->result.write.items[0].problem);
    } else if (error != GS_EVERSIONCONFLICT || ++judge->conflicts == CONFLICTS_MAX) {
        judge->breach = NULL;
    }
    gs_command_free(judge->write);
    judge->write = NULL;
}

/* The breach whose verdict this region owes, and has not tried to write for the longest time. */
static struct gs_breach *choose_breach(const struct gs_judge *judge) {
    const struct gs_detection *detection = &judge->detection;
    struct gs_breach *chosen = NULL;
    for (uint32_t i = 0; i < detection->breaches.count; i++) {
        struct gs_breach *breach = detection->breaches.items[i];
        if (breach->findings.length == 0 ||
            breach->tried_round >= (chosen != NULL ? chosen->tried_round : judge->round)) {
            continue;
        }
        const struct gs_sweep_cursor *writer = gs_sweep_find(&detection->sweep, &breach->event.origin);
        /* A compensation waits for the writes of regions that had not seen the breach, so that it undoes none. */
        bool is_due = writer != NULL && writer->facts->may_write &&
                      (!breach->compensates || breach->event.seq <= writer->facts->acknowledged);
        chosen = is_due ? breach : chosen;
    }
    return chosen;
}

static void flag(struct gs_judge *judge, const struct gs_past *past, const struct gs_event *event) {
    const struct gs_problem *refusal = &judge->refusal;
    char reason[GS_PROBLEM_FIELD_MAX + GS_PROBLEM_DETAIL_MAX + 2];
    struct gs_write *write = NULL;
    struct gs_write_change *changes = NULL;
    snprintf(reason, sizeof reason, "%s%s%s", refusal->field, refusal->field[0] != '\0' ? ": " : "", refusal->detail);
    judge->write =
        gs_verdict_command(past, judge->breach, event, false, refusal->code != 0 ? reason : NULL, &write, &changes);
}

/* Sets `judge->write`, unless the verdict exists or cannot be written now. */
static void prepare_write(struct gs_judge *judge, const struct gs_past *past) {
    struct gs_breach *breach = judge->breach;
    struct gs_past_record record = {0};
    struct gs_logged_event logged = {0};
    bool exists = false;
    int error = gs_verdict_exists(past, breach, &exists);
    if (error == 0 && !exists) {
        error = gs_sweep_load(past, &breach->event.origin, breach->event.seq, &record, &logged);
    }
    if (exists || error == GS_EGONE) {
        gs_breaches_mark_decided(&judge->detection.breaches, breach);
    } else if (error == 0 && breach->compensates && judge->refusal.code == 0) {
        const struct gs_compensation compensation = {.past = past,
                                                     .breaches = &judge->detection.breaches,
                                                     .breach = breach,
                                                     .event = logged.event,
                                                     .earlier_position = judge->detection.position};
        struct gs_problem problem = {0};
        error = gs_compensation_command(&compensation, &judge->write, &problem);
        if (error != 0 && !is_transient(error)) {
            refuse(judge, error, &problem);
            flag(judge, past, logged.event);
        }
    } else if (error == 0) {
        flag(judge, past, logged.event);
    }
    gs_past_record_close(&record);
}

static void prepare_next(struct gs_judge *judge, const struct gs_past *past) {
    while (judge->write == NULL) {
        if (judge->breach == NULL) {
            judge->breach = choose_breach(judge);
            judge->conflicts = 0;
            judge->refusal = (struct gs_problem){0};
        }
        if (judge->breach == NULL) {
            judge->has_written = false;
            return;
        }
        judge->breach->tried_round = judge->round;
        prepare_write(judge, past);
        judge->breach = judge->write != NULL ? judge->breach : NULL;
    }
}

struct gs_command *gs_judge_step(struct gs_judge *judge, struct gs_history_reader *reader) {
    const struct gs_past past = {.reader = reader,
                                 .origins = judge->facts->result.origins.names,
                                 .origin_count = judge->facts->result.origins.count,
                                 .records = &judge->read,
                                 .keeps_actors = true};
    int error = judge->facts->error != 0 || (reader == NULL && judge->exchange.has_schemas) ? GS_EBUSY : 0;
    if (judge->write != NULL) {
        take_answer(judge);
    } else if (error == 0) {
        error = detect(judge, &past);
    }
    if (error == 0 && reader != NULL) {
        prepare_next(judge, &past);
    } else if (error != 0) {
        judge->is_idle = judge->has_written = judge->detection.is_behind = false;
    }
    gs_past_records_close(&judge->read);
    return judge->write;
}

bool gs_judge_is_repeating(const struct gs_judge *judge) {
    return judge->write != NULL && (judge->conflicts > 0 || judge->refusal.code != 0);
}

bool gs_judge_is_behind(const struct gs_judge *judge) {
    return judge->detection.is_behind || judge->has_written;
}

bool gs_judge_found_damage(const struct gs_judge *judge) {
    return judge->detection.damaged_rounds == 1;
}

bool gs_judge_is_idle(const struct gs_judge *judge) {
    return judge->is_idle;
}
