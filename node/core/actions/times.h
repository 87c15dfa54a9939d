/* Lets an action use milliseconds since 1970 where the HTTP API has times as text. */
#ifndef GS_NODE_CORE_ACTIONS_TIMES_H
#define GS_NODE_CORE_ACTIONS_TIMES_H

#include <globalstate/aggregate.h>

/* Parses an array of operations like gs_ops_parse, but also accepts a number as the `at` of an `expire`. */
int gs_action_parse_ops(struct gs_slice array, struct gs_arena *arena, struct gs_op **ret_ops, uint32_t *ret_count,
                        struct gs_problem *problem);
/* Adds `timeMs` to each entry that has a `time` in a canonical page of entries. */
void gs_action_add_entry_times(struct gs_buffer *page);

#endif
