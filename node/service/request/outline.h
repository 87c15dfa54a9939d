/* `?outline=10`: of every object and array in a state the first ten entries, for who does not know what it holds.
 *
 *     {…,"state":{"board":[…ten…],"name":"Winter"},"sizes":{"/board":100000},…}
 *
 * The router cuts the answer, after `fields` (fields.h): a route takes part by naming the parameter in its document.
 * That spares the network and the client. The node still writes the state once for each version that is asked for. */
#ifndef GS_NODE_SERVICE_OUTLINE_H
#define GS_NODE_SERVICE_OUTLINE_H

#include "node/service/context.h"

#include <globalstate/aggregate.h>
#include <globalstate/schema.h>

bool gs_outline_is_wanted(const struct gs_request *request);

/* Cuts a successful answer: a state document, or a list whose `items` are some. GS_ENOMEM. */
int gs_outline_cut(const struct gs_request *request, struct gs_response *response);

/* Appends the member "types":{"/gold":"counter",…}, of the first `most` fields of each map. GS_ENOMEM. */
int gs_outline_write_types(const struct gs_aggregate *aggregate, const struct gs_schema *renames, uint64_t most,
                           struct gs_buffer *out);

#endif
