/* Finds the version that an aggregate had when this region applied a version of its type's schema. */
#ifndef GS_NODE_SERVICE_LIVE_SCHEMA_POINT_H
#define GS_NODE_SERVICE_LIVE_SCHEMA_POINT_H

#include "node/history/past.h"

struct gs_schema_point {
    uint64_t position; /* the position of the record with the schema's event */
    /* the aggregate's version before the schema changed, or 0 if the log has no earlier event of the aggregate */
    uint64_t version;
};

/* Finds the log position at which the type's schema reached `schema_version`, and the aggregate's version at that
 * point. Returns 0, GS_ENOTFOUND if the reader does not see the schema's event yet, GS_EGONE if retention has removed
 * it, or an error of the store. */
int gs_schema_point_find(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id,
                         uint64_t schema_version, struct gs_schema_point *ret_point);

#endif
