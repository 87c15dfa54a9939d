/* Finds the paths of operations that can lose their last name unnoticed, and would then address the parent.
 *
 * At run time, `ctx.change` detects a nil at the end of one constructor (literal.h). It cannot tell other forms from a
 * path that is meant to be short: a last expression without a value, an appended nil, or a copy. This analysis follows
 * each `path` back to where it is built, through the variables, parameters and results of an action and its libraries.
 * It identifies functions and members by their names alone. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_ANALYSIS_PATH_LINT_H
#define GS_NODE_SCRIPT_ANALYSIS_PATH_LINT_H

#include "node/script/analysis/facts.h"

/* Appends to the findings of an action. It raises a Lua error if memory runs out,
 * or if its work exceeds a limit that is linear in the size of the sources. The findings so far then remain. */
void gs_path_lint(struct gs_facts *facts);

#endif
