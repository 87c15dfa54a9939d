/* Writes the events that create, transfer and end the home of an aggregate. */
#include "node/core/home/home.h"
#include "node/core/replica.h"
#include "node/core/write/write.h"

#include <string.h>

static const struct gs_slice field = {(const uint8_t *)"home", 4};

/* `op` NULL: all of it goes, with the right. */
static int write_op(struct gs_core *core, struct gs_slice type, struct gs_slice id, const char *event_type,
                    const struct gs_op *op) {
    char record[GS_ID_BYTES_MAX];
    const struct gs_write_change change = {.aggregate_type = gs_home_record_type(type, record),
                                           .aggregate_id = id,
                                           .kind = op != NULL ? GS_WRITE_OPS : GS_WRITE_DELETE,
                                           .ops = op,
                                           .op_count = op != NULL ? 1 : 0};
    const struct gs_write write = {.event_type = gs_slice_make(event_type, strlen(event_type)),
                                   .internal = true,
                                   .change_count = 1,
                                   .changes = &change};
    return gs_write_own(core, &write);
}

int gs_home_begin(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    const struct gs_op op = {.kind = GS_OP_CREATE,
                             .path = {.depth = 1, .names = &field},
                             .type = GS_TYPE_BOUNDED_COUNTER,
                             .bound = 0,
                             .initial = 1};
    return write_op(core, type, id, "gs.home.begun", &op);
}

int gs_home_give(struct gs_core *core, struct gs_slice type, struct gs_slice id, const gs_origin *to) {
    static const uint8_t one = 1; /* canonical */
    const struct gs_op op = {.kind = GS_OP_TRANSFER,
                             .path = {.depth = 1, .names = &field},
                             .value = {&one, 1},
                             .target = *to,
                             .has_target = true};
    return write_op(core, type, id, "gs.home.moved", &op);
}

int gs_home_end(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    return write_op(core, type, id, "gs.home.ended", NULL);
}
