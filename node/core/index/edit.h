/* Updates one indexed value of an aggregate at a time, in O(log n). In contrast, gs_index_put replaces all of the
 * aggregate's values. */
#ifndef GS_NODE_CORE_INDEX_EDIT_H
#define GS_NODE_CORE_INDEX_EDIT_H

#include "node/core/index/index.h"

/* True if the index may hold elements of a set, list or array for this field of the aggregate. False if it certainly
 * holds none. */
bool gs_indexed_may_have_elements(const struct gs_indexed *indexed, uint32_t field);
/* gs_index_set_value replaces the indexed value of one field. gs_index_set_element adds one element of a collection, or
 * removes it if `is_member` is false. Both set `*changed` if the index changes, never clear it. */
void gs_index_set_value(struct gs_index *index, struct gs_indexed *indexed, const struct gs_index_value *value,
                        bool *changed);
void gs_index_set_element(struct gs_index *index, struct gs_indexed *indexed, const struct gs_index_value *element,
                          bool is_member, bool *changed);

#endif
