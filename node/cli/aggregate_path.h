/* Builds the HTTP request path for an aggregate that is named on the command line. */
#ifndef GS_NODE_CLI_AGGREGATE_PATH_H
#define GS_NODE_CLI_AGGREGATE_PATH_H

#include <stdbool.h>

enum { GS_AGGREGATE_PATH_SIZE = 320 };

/* Converts the command-line argument "TYPE/ID" to the request path "/state/TYPE/ID/CALL", where CALL is `call`, the
 * command's name. If the argument is malformed, prints a usage error and returns false. */
bool gs_aggregate_path(const char *argument, const char *call, char ret_path[GS_AGGREGATE_PATH_SIZE]);

#endif
