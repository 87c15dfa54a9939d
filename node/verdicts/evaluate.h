/* Judges one event: against the schemas as of that event, and the state that the earlier events make without those that
 * are to be compensated.
 *
 * A change is judged if its writer had not applied some earlier event on its aggregate. If the schema says
 * "compensate", it is also judged while an episode (breaches.h) is under way there. Every other change was judged
 * against the same state when it was written. */
#ifndef GS_NODE_VERDICTS_EVALUATE_H
#define GS_NODE_VERDICTS_EVALUATE_H

#include "node/core/rules/rules.h"
#include "node/verdicts/survivors.h"

enum {
    GS_EVALUATOR_STATES = 32,    /* aggregates whose states follow the sweep in memory */
    GS_EVALUATOR_SCHEMAS = 32,   /* types whose rules do */
    GS_FINDING_VIOLATIONS = 100, /* that a verdict lists at most */
};

/* The caches of one pass of the sweep over one reader. The caller zeroes it and sets the borrowed members. */
struct gs_evaluator {
    const struct gs_past *past;
    const struct gs_sweep *sweep;
    struct gs_breaches *breaches;
    const struct gs_script_calls *calls; /* NULL: no check is run */
    struct gs_scripts *scripts;
    uint64_t earlier_position; /* the records up to this one precede every event that is judged, and every breach */
    uint64_t work;             /* done so far, in units of about one record that is read */

    struct gs_cached_state {
        struct gs_event_change of; /* only its names, in the arena of `survivors` */
        struct gs_survivors survivors;
        uint64_t used;
    } states[GS_EVALUATOR_STATES];
    struct gs_cached_rules {
        struct gs_slice type; /* in `arena`; empty: the slot is free */
        struct gs_arena arena;
        bool exists;
        struct gs_rules rules;
        uint64_t used;
    } schemas[GS_EVALUATOR_SCHEMAS];
    uint64_t uses;
};

/* Replaces the texts of a violation record that could quote values of a personal type. */
#define GS_PERSONAL_DETAIL "details are not recorded for a personal type"

/* What one change of an event breaks. Findings are encoded one after another as [change, violations, summary]. */
struct gs_finding {
    uint32_t change;
    struct gs_slice violations; /* a JSON array */
    struct gs_slice summary;    /* the rules and paths, for people */
};

/* Reads the next finding; false at the end, or if the bytes are not findings. */
bool gs_finding_read(struct gs_reader *reader, struct gs_finding *ret_finding);

/* Appends what the event breaks to `breach->findings`, and sets `breach->compensates`. `is_next`: the sweep is about to
 * pass it; else every change is judged. A change whose past is no longer stored is not judged. GS_ECORRUPT, GS_EIO,
 * GS_ENOMEM. */
int gs_evaluate(struct gs_evaluator *evaluator, const struct gs_logged_event *judged, bool is_next,
                struct gs_breach *breach);
/* The sweep passes the event: the caches follow. */
void gs_evaluator_pass(struct gs_evaluator *evaluator, const struct gs_event *event);
/* Empties the caches: at the end, and whenever an episode has lost members or an event is judged out of order. */
void gs_evaluator_clear(struct gs_evaluator *evaluator);

#endif
