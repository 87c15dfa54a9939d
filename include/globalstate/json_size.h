/* Tells whether an aggregate's JSON is large, without writing it. */
#ifndef GLOBALSTATE_JSON_SIZE_H
#define GLOBALSTATE_JSON_SIZE_H

#include <globalstate/aggregate.h>

/* Returns true if gs_aggregate_write_json would certainly write more than `limit` bytes. The function adds up the
 * sizes of names and encoded values until they pass the limit, so it can miss JSON that is only somewhat larger. */
bool gs_aggregate_json_exceeds(const struct gs_aggregate *aggregate, uint16_t limit);

#endif
