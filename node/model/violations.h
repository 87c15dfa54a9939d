/* Rule violations in results. */
#ifndef GS_NODE_MODEL_VIOLATIONS_H
#define GS_NODE_MODEL_VIOLATIONS_H

#include <globalstate/schema.h>

/* Copies the violations and everything that they point to into `arena`. 0 or GS_ENOMEM; after a failure, `ret_copy` is
 * empty. */
int gs_violations_copy(const struct gs_violations *violations, struct gs_arena *arena, struct gs_violations *ret_copy);

/* The aggregate that a violation record is about. `value` is the record's register /violation, and the results borrow
 * from it. False if it is no such value. */
bool gs_violation_subject(struct gs_slice value, struct gs_slice *ret_type, struct gs_slice *ret_id);

#endif
