/* The names of the environment's variables. A misspelled name would be a setting that silently does nothing. */
#ifndef GS_NODE_RUNTIME_CONFIG_ENVIRONMENT_H
#define GS_NODE_RUNTIME_CONFIG_ENVIRONMENT_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

#define GS_UNKNOWN_ADVICE "CHANGELOG.md lists those that were removed, and `globalstate serve --help` the valid ones"

/* Removes the byte-order mark before a name, which the first line of an environment file can have, unless that name is
 * also set without the mark. Call it before any thread starts. */
void gs_environment_skip_marks(void);

/* Appends a struct gs_problem to `rejected` for each variable that differs from one of the `names` only in stray
 * characters or in case, and with `rejects_unknown` for any other one that begins with GS_. The problem's field is the
 * variable's name, up to a colon, after which a secret could follow. */
void gs_environment_check(const char *const *names, size_t count, bool rejects_unknown, struct gs_buffer *rejected);

#endif
