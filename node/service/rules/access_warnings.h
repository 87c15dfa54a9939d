/* Finds access rules that are valid but may admit nobody, or may admit a removed player again. They cause warnings
 * instead of errors, because stored schemas have such rules. */
#ifndef GS_NODE_SERVICE_RULES_ACCESS_WARNINGS_H
#define GS_NODE_SERVICE_RULES_ACCESS_WARNINGS_H

#include "node/core/rules/rules.h"

/* Appends warnings about the schema's access rules to `out`, as elements of the `warnings` array in the response of
 * `PUT /schema/{type}`. A failure is recorded in `out`. */
void gs_access_warnings_write(const struct gs_rules *rules, const char *region, struct gs_buffer *out);

#endif
