/* Reviews the access rules of a new schema. A rule that admits nobody, lets players overwrite each other's keys, or can
 * admit a removed player again is an error. One that only may do so causes a warning. Stored schemas are not reviewed.
 */
#ifndef GS_NODE_SERVICE_RULES_ACCESS_WARNINGS_H
#define GS_NODE_SERVICE_RULES_ACCESS_WARNINGS_H

#include "node/core/rules/rules.h"

/* Returns 0 or GS_EINVAL. Unless `out` is NULL, appends the warnings to it, as elements of the `warnings` array in the
 * response of `PUT /schema/{type}`. */
int gs_access_review(const struct gs_rules *rules, const char *region, struct gs_buffer *out,
                     struct gs_problem *problem);

#endif
