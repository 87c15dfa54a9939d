/* The functions through which other folders read and change the state of index/. They only look up and record, so every
 * layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/core/index/indexes.h"
#include "node/core/index/private.h"
#include "node/core/replica.h"

void gs_indexes_note_schema_change(struct gs_core *core) {
    core->indexes->look = true;
}
