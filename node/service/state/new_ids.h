/* Helpers for writes that create an aggregate whose id the node chooses (node/core/write/new_id.h). */
#ifndef GS_NODE_SERVICE_STATE_NEW_IDS_H
#define GS_NODE_SERVICE_STATE_NEW_IDS_H

#include "node/service/context.h"

enum { GS_NEW_ID_PREFIX_MAX = GS_ID_BYTES_MAX - GS_NEW_ID_DIGITS };

/* Makes `change` create an aggregate whose id the node chooses. The id is a copy of `prefix`, followed by placeholder
 * digits that are replaced when the command runs. */
void gs_new_ids_add(const struct gs_request *request, struct gs_command *command, struct gs_slice prefix,
                    struct gs_write_change *change);

/* Sets `fault->created` to a JSON array of the aggregates whose ids the node chose for this command. */
void gs_new_ids_report(struct gs_request *request, const struct gs_command *command, struct gs_fault *fault);

#endif
