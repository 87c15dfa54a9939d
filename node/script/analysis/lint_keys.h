/* Finds the places where numbers as keys make JSON differ from a Lua table: a string key that is compared with a
 * number, a sequence of rows that is visited in the order of texts, and a map of ids that would become a list. It also
 * finds a list that is used like a map, and the reverse. */
#ifndef GS_NODE_SCRIPT_ANALYSIS_LINT_KEYS_H
#define GS_NODE_SCRIPT_ANALYSIS_LINT_KEYS_H

#include "node/script/analysis/facts.h"

bool gs_lint_keys_is_string(struct gs_shape shape);

/* Returns the first variable of a `for` loop over `iterator`. */
struct gs_shape gs_lint_keys_of(struct gs_facts *facts, struct gs_shape iterator);

/* Records that the code adds `key` to `table`. With the unknown shape, the table is never reported. */
void gs_lint_keys_note(struct gs_facts *facts, struct gs_shape table, struct gs_shape key, int line);

/* These report a mistake at `line`: in `table[key]`, in a loop, in `a == b`, in the result of `run`, and in a value for
 * a field. */
void gs_lint_keys_check_index(struct gs_facts *facts, struct gs_shape table, struct gs_shape key, int line);
void gs_lint_keys_check_order(struct gs_facts *facts, struct gs_shape iterator, int line);
void gs_lint_keys_check_equality(struct gs_facts *facts, struct gs_shape a, struct gs_shape b, int line);
void gs_lint_keys_check_result(struct gs_facts *facts, struct gs_shape result, int line);
void gs_lint_keys_check_stored(struct gs_facts *facts, struct gs_shape field, struct gs_shape value, int line);

#endif
