/* Iterates over the rejected events in a 207 response to POST /events. */
#ifndef GS_NODE_CLI_REFUSALS_H
#define GS_NODE_CLI_REFUSALS_H

#include "node/cli/http_client.h"

#include <globalstate/codec.h>

struct gs_refusals {
    uint32_t event;          /* the current event's index in the batch */
    struct gs_slice problem; /* the event's problem document as a canonical value; valid until gs_refusals_close */
    struct gs_buffer answer; /* owned */
    struct gs_reader reader;
    uint32_t next, count;
};

/* `count` is the number of events sent. The iterator is empty if the response is malformed or has another status. */
void gs_refusals_open(struct gs_refusals *ret_refusals, const struct gs_http_answer *answer, uint32_t count);
/* Advances to the next rejected event. Returns false after the last one. */
bool gs_refusals_next(struct gs_refusals *refusals);
void gs_refusals_close(struct gs_refusals *refusals);

/* The status that the event would have got alone; 0 if the problem names none. */
long gs_refusal_status(struct gs_slice problem);
/* Writes one line that describes the problem, or the first violated rule. */
void gs_refusal_explain(struct gs_slice problem, char *ret_text, size_t size);

#endif
