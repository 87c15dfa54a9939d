/* Recognizes the environment variables that Kubernetes and Docker links add to a container for each service. A service
 * whose name begins with `gs` produces variables that begin with GS_ but are not settings. */
#ifndef GS_NODE_CONFIG_INJECTED_H
#define GS_NODE_CONFIG_INJECTED_H

#include <stdbool.h>

/* Returns true if `entry` (NAME=VALUE, as in `environ`) looks like a variable that Kubernetes or Docker adds for a
 * service. No setting may have a name for which this returns true. */
bool gs_variable_is_injected(const char *entry);

#endif
