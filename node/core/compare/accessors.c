/* The functions through which other folders read and change the state of compare/. They only look up and record, so
 * every layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/base/assertion.h"
#include "node/core/compare/compare.h"
#include "node/core/compare/private.h"
#include "node/core/replica.h"

struct gs_comparison *gs_compares_at(const struct gs_core *core, int index) {
    GS_ASSERT(index >= 0 && index < GS_COMPARES_MAX);
    return core->compares->sessions[index];
}
