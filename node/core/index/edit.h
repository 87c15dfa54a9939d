/* Changes of single values of an aggregate that is in an index, in O(log n). gs_index_put replaces all of them. */
#ifndef GS_NODE_CORE_INDEX_EDIT_H
#define GS_NODE_CORE_INDEX_EDIT_H

#include "node/core/index/index.h"

/* False if the index has no element of this field for the aggregate. */
bool gs_indexed_may_have_elements(const struct gs_indexed *indexed, uint32_t field);
/* These set `*changed` if the index changes, and leave it otherwise. 0 or GS_ENOMEM. */
int gs_index_set_value(struct gs_index *index, struct gs_indexed *indexed, const struct gs_index_value *value,
                       bool *changed);
int gs_index_set_element(struct gs_index *index, struct gs_indexed *indexed, const struct gs_index_value *element,
                         bool is_member, bool *changed);

#endif
