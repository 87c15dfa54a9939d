/* Validates one event against the schemas in effect at its time. The state that it uses results from all earlier
 * events, except violating events that are to be compensated (reverted).
 *
 * A change is validated if its writer had not applied some earlier event on its aggregate. If the schema says
 * "compensate", it is also validated while a compensation on that aggregate is outstanding (an episode; see
 * violation_set.h). So is every change that a return from a suspension has merged. Every other change was already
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

/* Caches aggregate states and schemas while a series of events is validated with one log reader. The caller zeroes it
 * and sets its pointers, which are borrowed. */
struct gs_evaluator {
    const struct gs_past *past;
    const struct gs_sweep *sweep;
    struct gs_violation_set *violation_set;
    const struct gs_script_calls *calls; /* The functions that run Lua checks, or NULL to skip the checks. */
    struct gs_scripts *scripts;
    /* A log position up to which all records are older than the events to validate and all tracked violations. Searches
     * of the history stop there. */
    uint64_t earlier_position;
    uint64_t work; /* The work done so far, in units of about one record read. */

    struct gs_cached_state {
        struct gs_survivors survivors;
        uint64_t used;
    } states[GS_EVALUATOR_STATES];
    struct gs_cached_rules {
        struct gs_slice type; /* The aggregate type, allocated in `arena`. It is empty if this cache slot is free. */
        struct gs_arena arena;
        bool exists;
        struct gs_rules rules;
        uint64_t used;
    } schemas[GS_EVALUATOR_SCHEMAS];
    uint64_t uses;
};

/* Sets `exists` and `rules` of the zeroed `cached` to the rules of the change's type as of its event. The caller closes
 * its arena. Returns the errors of gs_past_rebuild. */
int gs_rules_at_change(const struct gs_past *past, const struct gs_event_change *change,
                       struct gs_cached_rules *cached);

/* A violation record for a type with personal data has this text instead of details, which could quote personal
 * values. */
#define GS_PERSONAL_DETAIL "details are not recorded for a personal type"

/* A finding: the rules that an event breaks in one aggregate. `change` is an index into the event's changes. Findings
 * are encoded one after another as [change, violations, summary]. */
struct gs_rule_finding {
    uint32_t change;
    struct gs_slice violations; /* The broken rules, as a JSON array. */
    struct gs_slice summary;    /* A human-readable list of the broken rules and their field paths. */
};

void gs_rule_finding_write(uint32_t change, struct gs_slice violations, struct gs_slice summary, struct gs_buffer *out);
/* Reads the next finding; false at the end, or if the bytes are not findings. */
bool gs_rule_finding_read(struct gs_reader *reader, struct gs_rule_finding *ret_finding);

/* Validates an event. Appends the broken rules to `violating->findings`, and sets `violating->compensates` if the event
 * must be reverted. `is_next` means that the event is the next in timestamp order, so changes that their writer
 * validated against the same state are skipped. A change whose history is no longer stored is always skipped. One whose
 * history is too long gets the rule "unvalidated". Errors: GS_ECORRUPT, GS_EIO, GS_ENOMEM. */
int gs_evaluate(struct gs_evaluator *evaluator, const struct gs_event_cursor *validated, bool is_next,
                struct gs_violating_event *violating);
/* Applies an event to the cached states. Call it for each event in timestamp order, after validating the event. */
void gs_evaluator_pass(struct gs_evaluator *evaluator, const struct gs_event *event);
/* Frees the cached states and schemas. Call it after the last use, whenever a violating event stops being excluded from
 * the states, and whenever an event is validated out of order. */
void gs_evaluator_clear(struct gs_evaluator *evaluator);

#endif
