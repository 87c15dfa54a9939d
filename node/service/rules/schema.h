/* Lets a deployment validate a change of a schema as PUT and DELETE /schema/{type} do. */
#ifndef GS_NODE_SERVICE_RULES_SCHEMA_H
#define GS_NODE_SERVICE_RULES_SCHEMA_H

#include "node/model/commands/backend.h"
#include "node/service/request/request.h"

/* Rejects an invalid schema, and what only a stored one may say, to which a rollback can return. The errors are those
 * of gs_rules_read. */
int gs_schema_check_new(struct gs_slice document, struct gs_problem *problem);
/* Validates the `type`, `document` and `restored_links` of `plan`, fills in its other members, and continues with
 * `next`. It stores nothing. `plan` must outlive the wait. `force` is that of the PUT. */
int gs_await_schema_plan(struct gs_request *request, struct gs_schema_plan *plan, bool force, gs_step_fn next,
                         struct gs_fault *fault);

#endif
