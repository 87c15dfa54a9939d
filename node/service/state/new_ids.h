/* Changes of aggregates whose IDs the core chooses (node/core/write/new_id.h). */
#ifndef GS_NODE_SERVICE_STATE_NEW_IDS_H
#define GS_NODE_SERVICE_STATE_NEW_IDS_H

#include "node/service/context.h"

enum { GS_NEW_ID_PREFIX_MAX = GS_ID_BYTES_MAX - GS_NEW_ID_DIGITS };

/* Gives a change of the command the ID `prefix` (copied), followed by digits that the core replaces. Returns 0 or
 * GS_ENOMEM. */
int gs_new_ids_add(const struct gs_request *request, struct gs_command *command, struct gs_slice prefix,
                   struct gs_write_change *change);

/* Lists the aggregates that the command has created in `fault->created`, which stays empty without memory. */
void gs_new_ids_report(struct gs_request *request, const struct gs_command *command, struct gs_fault *fault);

#endif
