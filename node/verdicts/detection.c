#include "node/verdicts/detection.h"

#include "node/history/locate.h"
#include "node/verdicts/evaluate.h"
#include "node/verdicts/violation_record.h"

#include <stdlib.h>
#include <string.h>

enum {
    EVENTS_MAX = 8192,       /* that one run passes */
    WORK_MAX = 8192,         /* of the evaluator, after which a run validates no further event */
    DAMAGED_ROUNDS_MAX = 60, /* time for the log to be repaired; then the event is passed without validation */
    PATIENCE_MS = 3600000,   /* for the violation record of another region that is running */
    LOOK_BACK_MS = 3600000,  /* before the sweep began; older violations are only flagged */
    OVERTAKEN_MAX = 1000,    /* events of an aggregate that are validated again after a late one */
    PAGE = 64
};

struct run {
    struct gs_detection *detection;
    const struct gs_past *past;
    uint64_t now_ms;
    bool met_damage;
    struct gs_evaluator evaluator;
};

static int validate(struct run *run, const struct gs_event_cursor *logged, bool is_next) {
    struct gs_violation_set *violation_set = &run->detection->violation_set;
    struct gs_violating_event violating = {.event = {.origin = logged->record->head.origin, .seq = logged->event->seq},
                                           .clock = logged->event->clock,
                                           .position = logged->record->position,
                                           .found_ms = run->now_ms};
    if (gs_violation_set_find(violation_set, &violating.event.origin, violating.event.seq) != NULL) {
        return 0;
    }
    int error = gs_evaluate(&run->evaluator, logged, is_next, &violating);
    /* A sweep without saved progress, as after an upgrade, meets violations that people have since corrected or built
     * on. Their compensation would also undo the later events that depend on them. One that has been compensated must
     * still not count against later events. */
    if (error == 0 && violating.compensates &&
        gs_hlc_ms(violating.clock) + LOOK_BACK_MS < gs_hlc_ms(run->detection->sweep.began)) {
        bool exists = false;
        violating.compensates = false;
        error = gs_violation_record_exists(run->past, &violating, &exists, &violating.compensates);
    }
    if (error == 0 && violating.findings.length > 0) {
        error = gs_violation_set_add(violation_set, &violating, logged->event);
    }
    gs_buffer_close(&violating.findings);
    return error;
}

static int validate_again(struct run *run, const struct gs_history_entry *entry) {
    struct gs_event_cursor logged = {.past = run->past};
    int error = gs_event_cursor_seek(&logged, entry->position, entry->event);
    const struct gs_sweep_cursor *cursor =
        error == 0 ? gs_sweep_find(&run->detection->sweep, &logged.record->head.origin) : NULL;
    if (cursor != NULL && logged.event->seq <= cursor->seq &&
        !gs_violation_set_is_full(&run->detection->violation_set)) {
        gs_evaluator_clear(&run->evaluator);
        error = validate(run, &logged, false);
    }
    gs_event_cursor_close(&logged);
    return error == GS_ENOTFOUND ? 0 : error;
}

/* Validates the passed events again that `change` has overtaken, among the aggregate's last OVERTAKEN_MAX. */
static int validate_overtaken(struct run *run, const struct gs_event_change *change) {
    struct gs_history_reader *reader = run->past->reader;
    struct gs_history_range range = {0};
    struct gs_versions versions;
    uint64_t schemas = 0;
    int error = reader->methods->version(reader, gs_slice_make(GS_SCHEMA_TYPE, strlen(GS_SCHEMA_TYPE)),
                                         change->aggregate_type, &schemas);
    if (error != 0 || schemas == 0) {
        return error;
    }
    error = reader->methods->version(reader, change->aggregate_type, change->aggregate_id, &range.last);
    range.first = range.last > OVERTAKEN_MAX ? range.last - OVERTAKEN_MAX + 1 : 1;
    gs_versions_begin(&versions, reader, change->aggregate_type, change->aggregate_id, range, PAGE);
    for (const struct gs_history_entry *entry; (entry = gs_versions_next(&versions, &error)) != NULL;) {
        bool overtaken = entry->clock >= change->delta.clock && entry->clock <= run->detection->sweep.clock;
        error = overtaken ? validate_again(run, entry) : 0;
    }
    return error;
}

/* An event is late if later ones have been passed: its origin was unknown then, and had not yet caught up. That is a
 * new region, or one that lost its disk. */
static int validate_late(struct run *run, const struct gs_event_cursor *late) {
    run->evaluator.earlier_position = 0;
    gs_evaluator_clear(&run->evaluator);
    int error = validate(run, late, true);
    for (uint32_t i = 0; error == 0 && i < late->event->change_count; i++) {
        const struct gs_event_change *change = &late->event->changes[i];
        if (gs_event_cursor_owns(late, change)) {
            error = validate_overtaken(run, change);
        }
    }
    gs_evaluator_clear(&run->evaluator);
    return error;
}

static void close_violation(struct run *run, const struct gs_event *event) {
    struct gs_violation_set *violation_set = &run->detection->violation_set;
    struct gs_event_name name;
    enum gs_violation_state state = gs_violation_record_read(event, &name);
    struct gs_violating_event *violating =
        state != GS_VIOLATION_OPEN ? gs_violation_set_find(violation_set, &name.origin, name.seq) : NULL;
    if (violating != NULL && violating->state == GS_VIOLATION_OPEN) {
        gs_violation_set_resolve(violation_set, violating, state);
        gs_violation_set_mark_decided(violation_set, violating);
        if (violating->compensates) {
            gs_evaluator_clear(&run->evaluator);
        }
    }
}

/* True if `error` is damage that has had its time to be repaired. */
static bool is_lasting_damage(struct run *run, int error) {
    run->met_damage = run->met_damage || error == GS_ECORRUPT;
    return error == GS_ECORRUPT && run->detection->damaged_rounds >= DAMAGED_ROUNDS_MAX;
}

static int pass(struct run *run, const struct gs_event_cursor *next) {
    struct gs_detection *detection = run->detection;
    bool is_late = next->event->change_count > 0 && next->event->clock < detection->sweep.clock;
    int error = is_late ? validate_late(run, next) : validate(run, next, true);
    if (error != 0 && !is_lasting_damage(run, error)) {
        return error;
    }
    detection->changed = true;
    detection->skipped += error != 0;
    gs_evaluator_pass(&run->evaluator, next->event);
    close_violation(run, next->event);
    gs_sweep_pass(&detection->sweep, next);
    return 0;
}

/* Gives up the violations that need not, or cannot, be waited for. Another region may never write a violation record
 * if it no longer has the past. A full set cannot wait until the sweep reaches the records of flagged events. It
 * retains those that are being compensated, because later events would seem to break rules with them. */
static int give_up(struct run *run, gs_hlc final_clock) {
    struct gs_detection *detection = run->detection;
    bool full = gs_violation_set_is_full(&detection->violation_set);
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < detection->violation_set.count; i++) {
        struct gs_violating_event *violating = detection->violation_set.items[i];
        const struct gs_sweep_cursor *writer = gs_sweep_find(&detection->sweep, &violating->event.origin);
        bool is_recorded = false;
        if (full && violating->findings.length > 0) {
            error = gs_violation_record_exists(run->past, violating, &is_recorded, NULL);
        }
        if (is_recorded) {
            gs_violation_set_mark_decided(&detection->violation_set, violating);
            detection->recorded_ms = run->now_ms;
        }
        const bool decided = violating->findings.length == 0;
        const bool is_open = violating->state == GS_VIOLATION_OPEN;
        const bool owed = !decided && writer != NULL && writer->facts->is_ours;
        const bool overdue = is_open && !owed && !detection->is_behind &&
                             gs_hlc_ms(final_clock) > violating->found_ms + PATIENCE_MS &&
                             gs_hlc_ms(final_clock) > detection->recorded_ms + PATIENCE_MS;
        if (full && decided ? !is_open || !violating->compensates : overdue) {
            gs_violation_set_resolve(&detection->violation_set, violating, GS_VIOLATION_STAYS);
            detection->changed = true;
        }
    }
    gs_violation_set_collect(&detection->violation_set);
    return error;
}

/* Records up to the base of the log may be gone. */
static int skip_to_base(struct gs_sweep *sweep, const struct gs_past *past) {
    struct gs_base base = {0};
    int error = past->reader->methods->base(past->reader, &base);
    for (uint32_t i = 0; error == 0 && i < sweep->count; i++) {
        gs_sweep_skip(&sweep->cursors[i], gs_vector_seq(&base.heads, &sweep->cursors[i].origin));
    }
    gs_base_close(&base);
    return error;
}

static int sweep_on(struct run *run, gs_hlc final_clock) {
    struct gs_detection *detection = run->detection;
    for (uint32_t passed = 0;; passed++) {
        const struct gs_event_cursor *next = NULL;
        int error = gs_sweep_peek(&detection->sweep, run->past, final_clock, &next);
        if (is_lasting_damage(run, error)) {
            gs_sweep_pass_damaged(&detection->sweep, run->past);
            detection->changed = true;
            error = gs_sweep_peek(&detection->sweep, run->past, final_clock, &next);
        }
        detection->is_behind = next != NULL && (passed >= EVENTS_MAX || run->evaluator.work >= WORK_MAX);
        if (error != 0 || next == NULL || detection->is_behind || gs_violation_set_is_full(&detection->violation_set)) {
            return error;
        }
        error = pass(run, next);
        if (error != 0) {
            return error;
        }
    }
}

/* Records that arrived after the core described the origins may lie anywhere after `facts->stored_position`. */
static void update_position(struct gs_detection *detection, const struct gs_verdict_exchange *facts) {
    uint64_t position = gs_sweep_position(&detection->sweep, facts->stored_position);
    for (uint32_t i = 0; i < detection->violation_set.count; i++) {
        uint64_t needed = detection->violation_set.items[i]->position;
        position = needed <= position ? needed - 1 : position;
    }
    detection->changed = detection->changed || position != detection->position;
    detection->position = position;
}

int gs_detection_run(struct gs_detection *detection, const struct gs_past *past,
                     const struct gs_verdict_exchange *facts) {
    struct run *run = calloc(1, sizeof *run);
    if (run == NULL) {
        return GS_ENOMEM;
    }
    run->detection = detection;
    run->past = past;
    run->now_ms = facts->now_ms;
    run->evaluator.past = past;
    run->evaluator.sweep = &detection->sweep;
    run->evaluator.violation_set = &detection->violation_set;
    run->evaluator.calls = detection->calls;
    run->evaluator.scripts = detection->scripts;
    run->evaluator.earlier_position = detection->position;
    detection->sweep.began = detection->sweep.began != 0 ? detection->sweep.began : facts->final_clock;
    int error = skip_to_base(&detection->sweep, past);
    error = error != 0 ? error : sweep_on(run, facts->final_clock);
    detection->damaged_rounds = run->met_damage ? detection->damaged_rounds + 1 : 0;
    detection->skipped += run->evaluator.skipped;
    gs_evaluator_clear(&run->evaluator);
    error = error != 0 ? error : give_up(run, facts->final_clock);
    if (error == 0) {
        update_position(detection, facts);
    }
    gs_sweep_end(&detection->sweep);
    free(run);
    return error;
}

void gs_detection_reset(struct gs_detection *detection) {
    gs_sweep_close(&detection->sweep);
    gs_violation_set_close(&detection->violation_set);
    *detection = (struct gs_detection){
        .calls = detection->calls, .scripts = detection->scripts, .violation_set = detection->violation_set};
}
