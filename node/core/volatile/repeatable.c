#include "node/core/volatile/repeatable.h"

#include "node/model/op_properties.h"
#include "node/model/paths.h"

#include <globalstate/traits.h>

/* A named increment and a reset take effect only the first time. A retry would repeat an earlier operation that
 * overwrites the same field, and then omit them. */
static bool follows_overwrite(const struct gs_op *ops, uint32_t index) {
    for (uint32_t i = 0; i < index; i++) {
        if (gs_op_has(ops[i].kind, GS_OPS_OVERWRITES) && gs_paths_overlap(&ops[i].path, &ops[index].path)) {
            return true;
        }
    }
    return false;
}

/* NULL if the operation is idempotent. Otherwise the words that follow its name in the error message. */
static const char *why_not_repeatable(const struct gs_op *ops, uint32_t index) {
    static const char overwritten[] = " after another write to its field";
    switch (ops[index].kind) {
    case GS_OP_INCREMENT:
    case GS_OP_INCREMENT_ONCE:
        if (ops[index].member.length == 0) {
            return " without \"once\"";
        }
        return follows_overwrite(ops, index) ? overwritten : NULL;
    case GS_OP_RESET:
        return follows_overwrite(ops, index) ? overwritten : NULL;
    case GS_OP_SCORE_BY:
        return " with \"by\"";
    default:
        return gs_op_is_idempotent((int)ops[index].kind) ? NULL : "";
    }
}

int gs_volatile_check_repeatable(const struct gs_write *write, struct gs_problem *problem) {
    for (uint32_t i = 0; i < write->change_count; i++) {
        const struct gs_write_change *change = &write->changes[i];
        for (uint32_t j = 0; change->kind == GS_WRITE_OPS && change->once.length == 0 && j < change->op_count; j++) {
            const char *why = why_not_repeatable(change->ops, j);
            if (why != NULL) {
                return gs_problem_set(problem, GS_EVOLATILE, "Idempotency-Key",
                                      "the aggregate is volatile, so a retry is executed again, and \"%s\"%s (%s/%u) "
                                      "is not idempotent: send the write without a key",
                                      gs_op_name((int)change->ops[j].kind), why,
                                      change->prefix != NULL ? change->prefix : "", (unsigned)j);
            }
        }
    }
    return 0;
}
