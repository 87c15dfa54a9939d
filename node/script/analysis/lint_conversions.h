/* Finds code that converts a table's key in place, as in `t[tostring(k)] = t[k]; t[k] = nil`. Both forms are one key in
 * an action, so such code removes the only member. */
#ifndef GS_NODE_SCRIPT_ANALYSIS_LINT_CONVERSIONS_H
#define GS_NODE_SCRIPT_ANALYSIS_LINT_CONVERSIONS_H

#include "node/script/analysis/facts.h"

/* Reports an error if the statement at the parser's position begins such a conversion. */
void gs_lint_conversions_check(struct gs_facts *facts);

#endif
