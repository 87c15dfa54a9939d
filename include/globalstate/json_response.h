/* Parses a node's response, which can contain many values of the greatest size. This header is not installed. */
#ifndef GLOBALSTATE_JSON_RESPONSE_H
#define GLOBALSTATE_JSON_RESPONSE_H

#include <globalstate/json.h>

/* Like gs_json_parse, but accepts any number of values, and the deepest state inside a few more levels. */
int gs_json_parse_response(struct gs_slice text, struct gs_buffer *out, struct gs_problem *problem);

#endif
