/* Whether a peer's batch spends rights of bounded counters that its origin does not hold.
 *
 * An origin's rights are what its own log says, and what others gave it. Its log is here up to the batch; what it was
 * given and knew of is here too, since its deps are. Of what it did not know of, nodes may have more or less for a
 * while: rights only ever grow by it, so a batch that is held is tried again when rights have moved, and in the end all
 * nodes come to the same. */
#include "node/core/closing/closing.h"
#include "node/core/drain/drain.h"
#include "node/core/receive/apply.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/foreign.h"
#include "node/model/op_properties.h"

#include <globalstate/rights.h>

#include <stdlib.h>

struct claim {
    const struct gs_cell *cell;
    uint32_t order; /* in the batch */
    const struct gs_delta *delta;
};

static bool is_on_bounded(const struct gs_change *change) {
    return gs_op_has(change->kind, GS_OPS_CHANGES_SHARE | GS_OPS_FILLS_POOL | GS_OPS_DRAWS_POOL | GS_OPS_MOVES_RIGHTS);
}

static bool names_bounded(const struct gs_delta *delta) {
    for (uint32_t i = 0; i < delta->count; i++) {
        if (is_on_bounded(&delta->changes[i])) {
            return true;
        }
    }
    return false;
}

bool gs_rights_move(const struct gs_delta *delta) {
    for (uint32_t i = 0; i < delta->count; i++) {
        if (gs_op_has(delta->changes[i].kind, GS_OPS_OFFERS_RIGHTS)) {
            return true;
        }
    }
    return false;
}

bool gs_rights_only_move(const struct gs_delta *delta) {
    bool only = delta->count > 0;
    for (uint32_t i = 0; only && i < delta->count; i++) {
        only = gs_op_has(delta->changes[i].kind, GS_OPS_MOVES_RIGHTS);
    }
    return only;
}

/* An heir takes over only from what the log has closed, and passed to it: its own closing is behind it in its own log,
 * and so is, among what that depends on, all that the origin ever wrote. Otherwise the writer must act for a drained
 * origin. */
static bool inherits_all(const struct gs_core *core, const struct gs_delta *delta) {
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (change->kind == GS_OP_TAKEOVER && !gs_closing_inherits(core, &change->target, &delta->origin) &&
            !gs_drain_acts_for(core, &delta->origin, &change->target)) {
            return false;
        }
    }
    return true;
}

static int compare_claims(const void *a, const void *b) {
    const struct claim *x = a;
    const struct claim *y = b;
    if (x->cell != y->cell) {
        return (uintptr_t)x->cell < (uintptr_t)y->cell ? -1 : 1;
    }
    return x->order < y->order ? -1 : x->order > y->order;
}

static int check_claims(struct claim *claims, const struct gs_delta **deltas, uint32_t count) {
    int error = 0;
    if (count > 0) {
        qsort(claims, count, sizeof *claims, compare_claims);
    }
    for (uint32_t i = 0; i < count; i++) {
        deltas[i] = claims[i].delta;
    }
    for (uint32_t first = 0, next = 0; first < count && error == 0; first = next) {
        while (next < count && claims[next].cell == claims[first].cell) {
            next++;
        }
        const struct gs_cell *cell = claims[first].cell;
        if (cell->warm->check_seq != GS_CHECK_SEQ_ERASED) {
            error = gs_aggregate_check_rights(cell->aggregate, deltas + first, next - first);
        }
    }
    return error;
}

int gs_rights_check(const struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *events) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < head->count; i++) {
        for (uint32_t j = 0; j < events[i].change_count; j++) {
            if (!gs_drain_allows(core, &events[i].changes[j])) {
                return GS_ECLOSING;
            }
            count += names_bounded(&events[i].changes[j].delta);
        }
    }
    if (count == 0) {
        return 0;
    }
    struct claim *claims = calloc(count, sizeof *claims + sizeof(const struct gs_delta *));
    uint32_t found = 0;
    for (uint32_t i = 0; i < head->count; i++) {
        for (uint32_t j = 0; j < events[i].change_count; j++) {
            const struct gs_event_change *change = &events[i].changes[j];
            if (!inherits_all(core, &change->delta)) {
                free(claims);
                return GS_ECLOSING;
            }
            if (names_bounded(&change->delta) && !gs_change_is_foreign(core, change)) {
                claims[found] = (struct claim){.cell = gs_cell_find(core, change->aggregate_type, change->aggregate_id),
                                               .order = found,
                                               .delta = &change->delta};
                found++;
            }
        }
    }
    int error = check_claims(claims, (const struct gs_delta **)(claims + count), found);
    free(claims);
    return error;
}
