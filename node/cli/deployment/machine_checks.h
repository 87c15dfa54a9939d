/* Checks whether a node could start on this machine, and continues after each mistake. */
#ifndef GS_NODE_CLI_DEPLOYMENT_MACHINE_CHECKS_H
#define GS_NODE_CLI_DEPLOYMENT_MACHINE_CHECKS_H

#include <globalstate/memory.h>

#define GS_PACKAGE_SETTINGS "/etc/globalstate/globalstate.env"

/* Writes the elements of the array `findings`. The settings are those of the file `path` and of the proxy.env beside
 * it, or of the environment if `path` is NULL. The call changes the environment, and for GS_PACKAGE_SETTINGS it changes
 * from root to the service's user. */
void gs_machine_check(const char *path, struct gs_buffer *out);

#endif
