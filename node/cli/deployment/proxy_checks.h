/* Checks the settings and the certificate of a region's proxy. */
#ifndef GS_NODE_CLI_DEPLOYMENT_PROXY_CHECKS_H
#define GS_NODE_CLI_DEPLOYMENT_PROXY_CHECKS_H

#include <globalstate/memory.h>

/* Writes elements of the array `findings`. `node` is the content of the node's settings file `path`. The call does
 * nothing unless proxy.env is beside that file. */
void gs_proxy_check(const char *path, struct gs_slice node, struct gs_buffer *out);

#endif
