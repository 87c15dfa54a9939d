/* The selection of fields for a reader that wants a state only while it is small. If the document certainly exceeds
 * GS_VIEW_LARGE, the view is a part (`is_part`) with an empty state. Otherwise it has all fields. */
#ifndef GS_NODE_MODEL_IF_SMALL_H
#define GS_NODE_MODEL_IF_SMALL_H

#include "node/model/view.h"

extern const struct gs_view_fields gs_fields_if_small;

static inline bool gs_fields_are_if_small(const struct gs_view_fields *fields) {
    return fields->paths == gs_fields_if_small.paths;
}

#endif
