/* Paths of requests about the aggregate that a command line names. */
#ifndef GS_NODE_CLI_AGGREGATE_PATH_H
#define GS_NODE_CLI_AGGREGATE_PATH_H

#include <stdbool.h>

enum { GS_AGGREGATE_PATH_SIZE = 320 };

/* Writes "/state/TYPE/ID/CALL" for the argument "TYPE/ID". If the argument is not that, prints the usage error of
 * `call`, which is also the command's name, and returns false. */
bool gs_aggregate_path(const char *argument, const char *call, char ret_path[GS_AGGREGATE_PATH_SIZE]);

#endif
