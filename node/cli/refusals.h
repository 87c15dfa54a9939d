/* The events of a batch that POST /events has refused, one after another, out of its answer 207. */
#ifndef GS_NODE_CLI_REFUSALS_H
#define GS_NODE_CLI_REFUSALS_H

#include "node/cli/http_client.h"

#include <globalstate/codec.h>

struct gs_refusals {
    uint32_t event;          /* its number in the batch */
    struct gs_slice problem; /* its problem document, a value; until the close */
    struct gs_buffer answer; /* owned */
    struct gs_reader reader;
    uint32_t next, count;
};

/* `count`: the events that were sent. An answer of another status has none, nor has one that cannot be read. */
void gs_refusals_open(struct gs_refusals *ret_refusals, const struct gs_http_answer *answer, uint32_t count);
/* False: there are no more. */
bool gs_refusals_next(struct gs_refusals *refusals);
void gs_refusals_close(struct gs_refusals *refusals);

/* The status that the event would have got alone; 0 if the problem names none. */
long gs_refusal_status(struct gs_slice problem);
/* In one line: what is wrong, or the first rule that was broken. */
void gs_refusal_explain(struct gs_slice problem, char *ret_text, size_t size);

#endif
