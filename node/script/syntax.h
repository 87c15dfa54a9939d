/* Finds Lua syntax that is not allowed in a check. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_SYNTAX_H
#define GS_NODE_SCRIPT_SYNTAX_H

#include <globalstate/memory.h>

/* Returns the line of the first forbidden construct and sets `*ret_reason`, or returns 0. These are forbidden:
 * - `^` with an exponent other than 2 in a check, because a power's last digit depends on the processor;
 * - `...`, because one instruction can copy any number of values.
 * Comments and strings are skipped, and syntax errors are left to the compiler. */
int gs_syntax_find_forbidden(struct gs_slice text, bool is_action, const char **ret_reason);

#endif
