#include "node/cli/aggregate_path.h"

#include "gossip/batch.h"
#include "node/cli/command_line.h"

#include <stdio.h>
#include <string.h>

bool gs_aggregate_path(const char *argument, const char *call, char ret_path[GS_AGGREGATE_PATH_SIZE]) {
    const char *slash = strchr(argument, '/');
    if (slash == NULL || !gs_id_valid(gs_slice_make(argument, (size_t)(slash - argument))) ||
        !gs_id_valid(gs_slice_make(slash + 1, strlen(slash + 1)))) {
        (void)gs_cli_usage(call, "name the aggregate as TYPE/ID, such as player/ada, not \"%s\"", argument);
        return false;
    }
    (void)snprintf(ret_path, GS_AGGREGATE_PATH_SIZE, "/state/%s/%s", argument, call);
    return true;
}
