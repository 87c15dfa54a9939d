/* The functions through which other folders read and change the state of rules/. They only look up and record, so every
 * layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/core/replica.h"
#include "node/core/rules/private.h"
#include "node/core/rules/rules.h"

struct gs_gains *gs_rules_gains(struct gs_core *core) {
    return &core->rules->gains;
}
