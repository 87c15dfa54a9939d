/* Copies the core's data into a result. Everything that these functions return is in the report's arena. */
#ifndef GS_NODE_CORE_SHOW_REPORT_H
#define GS_NODE_CORE_SHOW_REPORT_H

#include "gossip/vector.h"
#include "node/model/names.h"

struct gs_context;
struct gs_core;

struct gs_report {
    const struct gs_core *core;
    struct gs_arena *arena;
};

/* Returns `count` items that are filled with zeros. */
void *gs_report_array(struct gs_report *report, size_t count, size_t size);
struct gs_slice gs_report_slice(struct gs_report *report, struct gs_slice bytes);
/* Copies the string into the report's arena. Returns NULL if `text` is NULL. */
const char *gs_report_text(struct gs_report *report, const char *text);
struct gs_origin_label gs_report_origin(const struct gs_report *report, const gs_origin *origin);
/* Copies a version vector into the report's arena, with names instead of origin ids. Omits an origin if it is closed
 * (it writes no more events) and every live member has applied its closing. */
struct gs_named_vector gs_report_vector(struct gs_report *report, const struct gs_vector *vector);
/* Copies an aggregate's vector clock from `context` into the report's arena, with names instead of origin ids. */
struct gs_named_vector gs_report_context(struct gs_report *report, const struct gs_context *context);

#endif
