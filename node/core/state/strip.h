/* Removes the values of erased aggregates from the records that the core holds outside the log: quarantined batches,
 * and the batches of a dropped fork branch that wait to be imported. Their metadata files are written again. */
#ifndef GS_NODE_CORE_STATE_STRIP_H
#define GS_NODE_CORE_STATE_STRIP_H

#include <globalstate/memory.h>

#include <stdbool.h>

struct gs_core;

/* Appends the record without the values of erased aggregates, if it has any. A record that cannot be decoded counts as
 * unchanged. 0 or GS_ENOMEM. */
int gs_strip_record(const struct gs_core *core, struct gs_slice record, struct gs_buffer *out, bool *ret_changed);

#endif
