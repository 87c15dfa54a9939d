/* Iterates over the rejected events in a 207 response to POST /events. */
#ifndef GS_NODE_CLI_REFUSALS_H
#define GS_NODE_CLI_REFUSALS_H

#include "node/base/items.h"
#include "node/cli/http_client.h"

struct gs_refusals {
    uint32_t event;          /* the current event's index in the batch */
    struct gs_slice problem; /* the event's problem document as MessagePack; valid until gs_refusals_close */
    struct gs_buffer answer; /* the parsed response body; owned */
    struct gs_items events;
    uint32_t next, count;
};

/* Starts iterating over the rejected events in a response to POST /events. `count` is the number of events sent. The
 * iterator is empty if the response is malformed or its status is not 207. */
void gs_refusals_open(struct gs_refusals *ret_refusals, const struct gs_http_answer *answer, uint32_t count);
/* Advances to the next rejected event. Returns false after the last one. */
bool gs_refusals_next(struct gs_refusals *refusals);
void gs_refusals_close(struct gs_refusals *refusals);

/* Returns the HTTP status that a rejected event of a batch would have received as a separate request, or 0 if its
 * problem document has none. */
long gs_refusal_status(struct gs_slice problem);
/* Writes one line that describes the problem, or the first violated rule. */
void gs_refusal_explain(struct gs_slice problem, char *ret_text, size_t size);

#endif
