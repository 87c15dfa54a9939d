/* Applies the value rules of a schema's register to a value that is not part of an aggregate, such as an argument. */
#ifndef GLOBALSTATE_VALUE_RULE_H
#define GLOBALSTATE_VALUE_RULE_H

#include <globalstate/schema.h>

/* Parses `declaration`, a canonical map with any of `value`, `min`, `max`, `maxLength` and `optional`. The rule borrows
 * `declaration`, and has `name` as its member `declared`. Returns 0 or GS_EINVAL. The problem's field is below the JSON
 * Pointer `parent`, as in "/args/count/min". */
int gs_value_rule_read(const char *parent, struct gs_slice name, struct gs_slice declaration,
                       struct gs_schema_field *ret_rule, struct gs_problem *problem);

/* Adds a violation if the canonical `value` breaks the rule. An empty `value` is absent. Returns 0 or GS_ENOMEM. */
int gs_value_rule_check(const struct gs_schema_field *rule, struct gs_slice value, struct gs_violations *violations);

#endif
