/* Rule violations in results. */
#ifndef GS_NODE_MODEL_VIOLATIONS_H
#define GS_NODE_MODEL_VIOLATIONS_H

#include <globalstate/schema.h>

/* Copies the violations and everything that they point to into `arena`. 0 or GS_ENOMEM; after a failure, `ret_copy` is
 * empty. */
int gs_violations_copy(const struct gs_violations *violations, struct gs_arena *arena, struct gs_violations *ret_copy);

/* The aggregate and the event that a violation record is about. */
struct gs_violation_subject {
    struct gs_slice type, id, actor;
    gs_hlc clock; /* rounded down to a millisecond */
};

/* Reads the register of a violation record, from which the result borrows. False if `value` is something else. */
bool gs_violation_subject(struct gs_slice value, struct gs_violation_subject *ret_subject);

#endif
