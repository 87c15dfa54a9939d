/* `?outline=10` truncates each object and array in a state to ten entries, for clients that explore unknown data.
 *
 *     {…,"state":{"board":[…ten…],"name":"Winter"},"sizes":{"/board":100000},…}
 *
 * The router truncates the response after it applies `fields` (fields.h), for each route that declares the parameter.
 * This saves work for the network and the client, but the node still renders each requested version once in full. */
#ifndef GS_NODE_SERVICE_OUTLINE_H
#define GS_NODE_SERVICE_OUTLINE_H

#include "node/service/context.h"

#include <globalstate/aggregate.h>
#include <globalstate/schema.h>

bool gs_outline_is_wanted(const struct gs_request *request);

/* Truncates each object and array in the response's states to the number of entries in the `outline` parameter. The
 * response must be successful, and be a state document or have state documents as its `items`. */
void gs_outline_cut(const struct gs_request *request, struct gs_response *response);

/* Appends the JSON member "types":{"/gold":"counter",…}, which gives the types of the aggregate's fields. It lists only
 * the first `most` fields of each map. */
void gs_outline_write_types(const struct gs_aggregate *aggregate, const struct gs_schema *renames, uint64_t most,
                            struct gs_buffer *out);

#endif
