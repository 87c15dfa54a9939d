/* The names of the environment's variables. A misspelled name would be a setting that silently does nothing. */
#ifndef GS_NODE_RUNTIME_CONFIG_ENVIRONMENT_H
#define GS_NODE_RUNTIME_CONFIG_ENVIRONMENT_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

#define GS_UNKNOWN_ADVICE "CHANGELOG.md lists those that were removed, and `globalstate serve --help` the valid ones"

/* Removes the byte-order mark before a name, which the first line of an environment file can have, unless that name is
 * also set without the mark. Call it before any thread starts. */
void gs_environment_skip_marks(void);

/* Appends a struct gs_problem to `rejected` for each variable that is not one of the `names`, but begins with GS_, or
 * differs from one only in stray characters or in case. The problem's field is the variable's name. */
void gs_environment_check(const char *const *names, size_t count, struct gs_buffer *rejected);

#endif
