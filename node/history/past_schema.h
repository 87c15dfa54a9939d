/* Finds the schema that a type had at the time of an event. If retention has removed that schema, the oldest retained
 * one stands for it. Errors are those of gs_past_rebuild. */
#ifndef GS_NODE_HISTORY_PAST_SCHEMA_H
#define GS_NODE_HISTORY_PAST_SCHEMA_H

#include "node/history/past.h"

#include <globalstate/schema.h>

struct gs_rules;

/* Reads the schema of `event`'s time into `arena`, or the newest one if `event` is NULL. The result is NULL if the type
 * had none. */
int gs_past_read_schema(const struct gs_past *past, struct gs_slice type, const struct gs_delta *event,
                        struct gs_arena *arena, const struct gs_schema **ret_schema, struct gs_problem *problem);
/* The same with the settings of the whole type. */
int gs_past_read_rules(const struct gs_past *past, struct gs_slice type, const struct gs_delta *event,
                       struct gs_arena *arena, const struct gs_rules **ret_rules, struct gs_problem *problem);

/* A cache for events in the order of their timestamps. The caller zeroes it, and sets `past`, which is borrowed. */
struct gs_past_schemas {
    const struct gs_past *past;
    struct gs_arena arena;
    struct gs_cached_schema *first;
};

/* As gs_past_read_schema. The result lives as long as the cache. */
int gs_past_schemas_find(struct gs_past_schemas *schemas, struct gs_slice type, const struct gs_delta *event,
                         const struct gs_schema **ret_schema);
void gs_past_schemas_close(struct gs_past_schemas *schemas);

#endif
