/* Copies schema violations into the results of commands, and decodes stored violation records. */
#ifndef GS_NODE_MODEL_VIOLATIONS_H
#define GS_NODE_MODEL_VIOLATIONS_H

#include <globalstate/schema.h>

/* Copies the violations and everything that they point to into `arena`. */
void gs_violations_copy(const struct gs_violations *violations, struct gs_arena *arena, struct gs_violations *ret_copy);

/* The aggregate and the event that a violation record is about. */
struct gs_violation_subject {
    struct gs_slice type, id, actor;
    gs_hlc clock; /* the event's timestamp, rounded down to a millisecond */
};

/* Extracts the aggregate, actor and time from the stored `value` of a violation record. The result borrows from
 * `value`. Returns false if `value` is not a violation record. */
bool gs_violation_subject(struct gs_slice value, struct gs_violation_subject *ret_subject);

#endif
