/* Cancels the duplicates that the core reports (node/core/rules/duplicates.h).
 *
 * One gs.rollback event cancels a duplicate on all of its aggregates, together with the other events of its atomic
 * batch. A duplicate that was spent also gets a violation record. It stays in effect if its cancellation would break a
 * bound or a rule, or is impossible. */
#ifndef GS_NODE_VERDICTS_DUPLICATE_H
#define GS_NODE_VERDICTS_DUPLICATE_H

#include "node/history/event_cursor.h"
#include "node/model/verdicts.h"
#include "node/verdicts/violation_set.h"

/* The progress through the exchange's duplicates. Zero it before use. */
struct gs_cancellations {
    uint32_t next;
    uint32_t postponed;        /* the number of those before `next` that a later round must try again */
    uint32_t conflicts;        /* of the next one's writes */
    struct gs_problem refusal; /* why the next one cannot be canceled; code 0: it may be */
};

/* Call it in each round. The round continues behind the postponed duplicates, so that these delay no others. */
void gs_cancellations_begin(struct gs_cancellations *progress, const struct gs_verdict_exchange *facts);
/* Returns the next write, which the caller owns; or NULL. */
struct gs_command *gs_cancellations_next(struct gs_cancellations *progress, const struct gs_past *past,
                                         const struct gs_verdict_exchange *facts);
/* Takes the response to that write. Returns true if it has settled a duplicate. */
bool gs_cancellations_answer(struct gs_cancellations *progress, const struct gs_command *write);

/* True if the cursor's event, which `violating` describes, repeats a valid event that closely precedes it. The two
 * break the rule only until that one is canceled, and a compensation would leave neither. */
bool gs_duplicate_precedes(const struct gs_event_cursor *later, const struct gs_violating_event *violating,
                           const struct gs_violation_set *violation_set);

#endif
