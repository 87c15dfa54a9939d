#include "node/verdicts/detection.h"

#include "node/history/locate.h"
#include "node/verdicts/duplicate.h"
#include "node/verdicts/evaluate.h"
#include "node/verdicts/violation_record.h"

#include <stdlib.h>
#include <string.h>

enum {
    EVENTS_MAX = 8192,       /* that one run passes */
    WORK_MAX = 8192,         /* of the evaluator, after which a run validates no further event */
    DAMAGED_ROUNDS_MAX = 60, /* time for the log to be repaired; then the event is passed without validation */
    PATIENCE_MS = 3600000,   /* for the violation record of another region that is running */
    STAGGER_SHARE = 16,      /* each further region waits longer by this share of that time */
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
    if (error == 0 && !is_next) { /* the sweep may have passed the record of a flagged event, which closes it */
        bool exists = false;
        bool is_compensation = false;
        error = gs_violation_record_exists(run->past, &violating, &exists, &is_compensation);
        violating.findings.length = exists && !is_compensation ? 0 : violating.findings.length;
    }
    /* A sweep without saved progress, as after an upgrade, meets violations that people have since corrected or built
     * on. Their compensation would also undo the later events that depend on them. One that has been compensated must
     * still not count against later events. */
    if (error == 0 && violating.compensates &&
        gs_hlc_ms(violating.clock) + LOOK_BACK_MS < gs_hlc_ms(run->detection->sweep.began)) {
        bool exists = false;
        violating.compensates = false;
        error = gs_violation_record_exists(run->past, &violating, &exists, &violating.compensates);
    }
    if (error == 0 && violating.findings.length > 0 && !gs_duplicate_precedes(logged, &violating, violation_set)) {
        gs_violation_set_add(violation_set, &violating, logged->event);
    }
    gs_buffer_close(&violating.findings);
    return error;
}

/* Drops a violation without a record, because the late event may have made room for its event. */
static int withdraw(struct run *run, const struct gs_event_cursor *passed) {
    struct gs_violation_set *violation_set = &run->detection->violation_set;
    struct gs_violating_event *found =
        gs_violation_set_find(violation_set, &passed->record->head.origin, passed->event->seq);
    bool exists = found == NULL || found->findings.length == 0;
    const int error = exists ? 0 : gs_violation_record_exists(run->past, found, &exists, NULL);
    if (error == 0 && !exists) {
        gs_violation_set_resolve(violation_set, found, GS_VIOLATION_STAYS);
        gs_violation_set_collect(violation_set);
    }
    return error;
}

static int validate_again(struct run *run, const struct gs_event_cursor *passed) {
    const int error = withdraw(run, passed);
    gs_evaluator_clear(&run->evaluator);
    return error != 0 || gs_violation_set_is_full(&run->detection->violation_set) ? error
                                                                                  : validate(run, passed, false);
}

/* If `passed` is a compensation, excludes its violating event from the states before it again. */
static int reopen(struct run *run, const struct gs_event_cursor *passed) {
    struct gs_violation_set *violation_set = &run->detection->violation_set;
    struct gs_violating_event violating = {.found_ms = run->now_ms, .compensates = true, .is_reopened = true};
    if (gs_violation_record_read(passed->event, &violating.event) != GS_VIOLATION_COMPENSATED ||
        gs_violation_set_find(violation_set, &violating.event.origin, violating.event.seq) != NULL) {
        return 0;
    }
    struct gs_event_cursor logged = {.past = run->past};
    int error = gs_event_cursor_find(&logged, &violating.event.origin, violating.event.seq);
    if (error == 0) {
        violating.clock = logged.event->clock;
        violating.position = logged.record->position;
        gs_violation_set_add(violation_set, &violating, logged.event);
    }
    gs_event_cursor_close(&logged);
    return error;
}

typedef int (*visit_fn)(struct run *run, const struct gs_event_cursor *passed);

static int visit_if_passed(struct run *run, const struct gs_history_entry *entry, visit_fn visit) {
    struct gs_event_cursor logged = {.past = run->past};
    int error = gs_event_cursor_seek(&logged, entry->position, entry->event);
    const struct gs_sweep_cursor *cursor =
        error == 0 ? gs_sweep_find(&run->detection->sweep, &logged.record->head.origin) : NULL;
    if (cursor != NULL && logged.event->seq <= cursor->seq) {
        error = visit(run, &logged);
    }
    gs_event_cursor_close(&logged);
    return error == GS_ENOTFOUND ? 0 : error;
}

/* Visits the passed events that `change` has overtaken, among the aggregate's last OVERTAKEN_MAX. */
static int visit_overtaken(struct run *run, const struct gs_event_change *change, visit_fn visit) {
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
        error = overtaken ? visit_if_passed(run, entry, visit) : 0;
    }
    return error;
}

static int visit_all_overtaken(struct run *run, const struct gs_event_cursor *late, visit_fn visit) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < late->event->change_count; i++) {
        const struct gs_event_change *change = &late->event->changes[i];
        error = gs_event_cursor_owns(late, change) ? visit_overtaken(run, change, visit) : 0;
    }
    gs_evaluator_clear(&run->evaluator);
    return error;
}

/* An event is late if later ones have been passed: its origin was unknown then, and had not yet caught up. That is a
 * new region, or one that lost its disk. Other regions may have had the event in time, so the result must be theirs. */
static int validate_late(struct run *run, const struct gs_event_cursor *late) {
    struct gs_violation_set *violation_set = &run->detection->violation_set;
    run->evaluator.earlier_position = 0;
    gs_violation_set_collect(violation_set);
    int error = visit_all_overtaken(run, late, reopen);
    error = error != 0 ? error : validate(run, late, true);
    error = error != 0 ? error : visit_all_overtaken(run, late, validate_again);
    for (uint32_t i = 0; i < violation_set->count; i++) {
        if (violation_set->items[i]->is_reopened && violation_set->items[i]->state == GS_VIOLATION_OPEN) {
            gs_violation_set_resolve(violation_set, violation_set->items[i], GS_VIOLATION_COMPENSATED);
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

/* Returns this region's place among those that write, or -1 if it may not record violations now. */
static int find_rank(const struct gs_sweep *sweep) {
    int rank = 0;
    for (uint32_t i = 0; i < sweep->count; i++) {
        if (!sweep->cursors[i].facts->is_complete && sweep->cursors[i].facts->may_write) {
            return rank;
        }
        rank += !sweep->cursors[i].facts->is_complete;
    }
    return -1;
}

/* Returns the time up to which all other regions are known to have run. In an idle cluster, only links show that. */
static uint64_t find_awaited_ms(struct gs_detection *detection, const struct gs_verdict_exchange *facts,
                                uint64_t patience_ms) {
    detection->linked_ms = !facts->reaches_writers     ? 0
                           : detection->linked_ms != 0 ? detection->linked_ms
                                                       : facts->now_ms;
    const bool is_linked = detection->linked_ms != 0 && facts->now_ms > detection->linked_ms + patience_ms;
    return is_linked ? facts->now_ms : gs_hlc_ms(facts->final_clock);
}

/* Ends the wait for violations that need not, or cannot, be waited for. Their writer may never record them, if it no
 * longer has the past. The other regions then adopt them, one after another so that they write one record. A region
 * that has just skipped events does not, because it may lack a pending compensation that makes the event valid.
 *
 * A full set cannot wait until the sweep reaches the records of flagged events. It retains those that are being
 * compensated, because later events would seem to break rules with them. */
static int end_waits(struct run *run, const struct gs_verdict_exchange *facts) {
    struct gs_detection *detection = run->detection;
    const int rank = find_rank(&detection->sweep);
    uint64_t patience_ms = detection->patience_ms != 0 ? detection->patience_ms : PATIENCE_MS;
    patience_ms += rank > 0 ? patience_ms / STAGGER_SHARE * (uint64_t)rank : 0;
    const uint64_t awaited_ms = find_awaited_ms(detection, facts, patience_ms);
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
                             awaited_ms > violating->found_ms + patience_ms &&
                             awaited_ms > detection->recorded_ms + patience_ms;
        if (overdue && !decided && violating->found_ms > detection->gap_ms + patience_ms) {
            violating->is_adopted = rank >= 0 && !facts->has_drains;
        } else if (full && decided ? !is_open || !violating->compensates || violating->is_adopted : overdue) {
            gs_violation_set_resolve(&detection->violation_set, violating, GS_VIOLATION_STAYS);
            detection->changed = true;
        }
    }
    gs_violation_set_collect(&detection->violation_set);
    return error;
}

/* Records up to the base of the log may be gone. */
static int skip_to_base(struct run *run) {
    struct gs_sweep *sweep = &run->detection->sweep;
    struct gs_base base = {0};
    int error = run->past->reader->methods->base(run->past->reader, &base);
    for (uint32_t i = 0; error == 0 && i < sweep->count; i++) {
        const uint64_t seq = gs_vector_seq(&base.heads, &sweep->cursors[i].origin);
        run->detection->gap_ms = seq > sweep->cursors[i].seq ? run->now_ms : run->detection->gap_ms;
        gs_sweep_skip(&sweep->cursors[i], seq);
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
    int error = skip_to_base(run);
    error = error != 0 ? error : sweep_on(run, facts->final_clock);
    detection->damaged_rounds = run->met_damage ? detection->damaged_rounds + 1 : 0;
    gs_evaluator_clear(&run->evaluator);
    error = error != 0 ? error : end_waits(run, facts);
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
    *detection = (struct gs_detection){.calls = detection->calls,
                                       .patience_ms = detection->patience_ms,
                                       .scripts = detection->scripts,
                                       .violation_set = detection->violation_set};
}
