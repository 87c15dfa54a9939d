/* Validates one event against the schemas at that event, and against the state from all earlier events except those to
 * be compensated.
 *
 * A change is validated if its writer had not applied some earlier event on its aggregate. If the schema says
 * "compensate", it is also validated during an episode (violation_set.h) on that aggregate. Every other change was
 * validated against the same state when it was written. */
#ifndef GS_NODE_VERDICTS_EVALUATE_H
#define GS_NODE_VERDICTS_EVALUATE_H

#include "node/core/rules/rules.h"
#include "node/verdicts/survivors.h"

enum {
    GS_EVALUATOR_STATES = 32,    /* The number of aggregates whose states are cached. */
    GS_EVALUATOR_SCHEMAS = 32,   /* The number of types whose rules are cached. */
    GS_FINDING_VIOLATIONS = 100, /* The limit on violations listed in one violation record. */
};

/* The caches of one pass of the sweep over one reader. The caller zeroes it and sets the borrowed members. */
struct gs_evaluator {
    const struct gs_past *past;
    const struct gs_sweep *sweep;
    struct gs_violation_set *violation_set;
    const struct gs_script_calls *calls; /* NULL: no check is run */
    struct gs_scripts *scripts;
    uint64_t earlier_position; /* The records up to this position precede every validated event and every violation. */
    uint64_t work;             /* The work done so far, in units of about one record read. */

    struct gs_cached_state {
        struct gs_event_change of; /* Only the names are set. They are in the arena of `survivors`. */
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
struct gs_rule_finding {
    uint32_t change;
    struct gs_slice violations; /* a JSON array */
    struct gs_slice summary;    /* the rules and paths, for people */
};

/* Reads the next finding; false at the end, or if the bytes are not findings. */
bool gs_rule_finding_read(struct gs_reader *reader, struct gs_rule_finding *ret_finding);

/* Appends the rules that the event breaks to the violation's `findings`, and sets its `compensates`. `is_next` means
 * that this is the sweep's next event; otherwise every change is validated. A change whose history is no longer stored
 * is skipped. Errors: GS_ECORRUPT, GS_EIO, GS_ENOMEM. */
int gs_evaluate(struct gs_evaluator *evaluator, const struct gs_logged_event *validated, bool is_next,
                struct gs_violating_event *violating);
/* Updates the caches when the sweep passes an event. */
void gs_evaluator_pass(struct gs_evaluator *evaluator, const struct gs_event *event);
/* Empties the caches. Call it at the end, and whenever an episode loses members or an event is validated out of
 * order. */
void gs_evaluator_clear(struct gs_evaluator *evaluator);

#endif
