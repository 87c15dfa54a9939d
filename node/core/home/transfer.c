/* Writes the events that create, transfer, lend and end the home of an aggregate. */
#include "node/core/write/transfer.h"
#include "node/base/assertion.h"
#include "node/core/drain/drain.h"
#include "node/core/home/home.h"
#include "node/core/home/loans.h"
#include "node/core/log/group.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/write/write.h"

#include <string.h>

static const struct gs_slice field = {(const uint8_t *)"home", 4};
static const struct gs_slice lender_field = {(const uint8_t *)GS_LENDER_FIELD, sizeof GS_LENDER_FIELD - 1};
static const struct gs_op end_loan = {.kind = GS_OP_UNSET, .path = {.depth = 1, .names = &lender_field}};

/* `expected` is NULL for a home that does not exist. */
static bool is_held_by(const struct gs_core *core, struct gs_slice type, struct gs_slice id,
                       const struct gs_origin_state *expected) {
    const struct gs_origin_state *holder = NULL;
    return gs_home_read_holder(core, type, id, &holder) == 0 && holder == expected;
}

/* Without ops, the record is deleted together with its right. */
static int write_ops(struct gs_core *core, struct gs_slice type, struct gs_slice id, const char *event_type,
                     const struct gs_op *ops, uint32_t count) {
    char record[GS_ID_BYTES_MAX];
    const struct gs_write_change change = {.aggregate_type = gs_home_record_type(type, record),
                                           .aggregate_id = id,
                                           .kind = count > 0 ? GS_WRITE_OPS : GS_WRITE_DELETE,
                                           .ops = ops,
                                           .op_count = count};
    const struct gs_write write = {.event_type = gs_slice_make(event_type, strlen(event_type)),
                                   .internal = true,
                                   .change_count = 1,
                                   .changes = &change};
    return gs_write_own(core, &write);
}

static const struct gs_op create = {
    .kind = GS_OP_CREATE, .path = {.depth = 1, .names = &field}, .type = GS_TYPE_BOUNDED_COUNTER, .initial = 1};

static struct gs_op make_transfer(const gs_origin *to) {
    static const uint8_t one = 1; /* the canonical encoding of 1 */
    return (struct gs_op){.kind = GS_OP_TRANSFER,
                          .path = {.depth = 1, .names = &field},
                          .value = {&one, 1},
                          .target = *to,
                          .has_target = true};
}

int gs_home_begin(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    GS_ASSERT(is_held_by(core, type, id, NULL)); /* step 1 of README.md: a home is created once */
    return write_ops(core, type, id, "gs.home.begun", &create, 1);
}

int gs_home_give(struct gs_core *core, struct gs_slice type, struct gs_slice id, const gs_origin *to) {
    /* Step 2: only the holder transfers a home. In a drained region, gs_write_own rejects the transfer. */
    GS_ASSERT(gs_drain_is_on(core) || is_held_by(core, type, id, core->origins.self));
    const struct gs_op op = make_transfer(to);
    return write_ops(core, type, id, "gs.home.moved", &op, 1);
}

int gs_home_begin_for(struct gs_core *core, struct gs_slice type, struct gs_slice id, const gs_origin *to) {
    GS_ASSERT(is_held_by(core, type, id, NULL));
    const struct gs_op ops[] = {create, make_transfer(to)};
    return write_ops(core, type, id, "gs.home.begun", ops, 2);
}

int gs_home_adopt(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    static const uint8_t one = 1;
    const struct gs_origin_state *holder = NULL;
    if (gs_drains_open_count(core) == 0 || gs_home_recorded_holder(core, type, id, &holder) != 0 || holder == NULL ||
        !gs_drain_acts_for(core, &core->origins.self->origin, &holder->origin)) {
        return 0;
    }
    const struct gs_op op = {.kind = GS_OP_TAKEOVER,
                             .path = {.depth = 1, .names = &field},
                             .value = {&one, 1},
                             .target = holder->origin,
                             .has_target = true};
    return write_ops(core, type, id, "gs.home.moved", &op, 1);
}

static int write_loan(struct gs_core *core, struct gs_slice type, struct gs_slice id, const char *lender,
                      const gs_origin *to) {
    struct gs_buffer name = {0};
    gs_write_str(&name, lender, strlen(lender));
    const struct gs_op ops[] = {{.kind = GS_OP_SET, .path = end_loan.path, .value = {name.bytes, name.length}},
                                make_transfer(to)};
    const int error = write_ops(core, type, id, "gs.home.moved", ops, 2);
    gs_buffer_close(&name);
    return error;
}

int gs_home_lend(struct gs_core *core, struct gs_slice type, struct gs_slice id, const gs_origin *to) {
    GS_ASSERT(gs_drain_is_on(core) || is_held_by(core, type, id, core->origins.self));
    const struct gs_origin_state *holder = NULL;
    /* The home of a drained region returns to that region, which has it again after the drain. */
    const bool is_drained = gs_home_recorded_holder(core, type, id, &holder) == 0 && holder != NULL &&
                            gs_drain_of_region(core, holder->region) != NULL;
    return write_loan(core, type, id, is_drained ? holder->region : core->origins.self->region, to);
}

int gs_home_keep(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    const int error = gs_home_adopt(core, type, id);
    return error != 0 || gs_loan_lender(core, type, id) == NULL
               ? error
               : write_ops(core, type, id, "gs.home.moved", &end_loan, 1);
}

/* The events must be in the commit of the borrowing write, which can hold a further batch. */
static int make_room(struct gs_core *core, uint32_t events) {
    return core->log.writer.count + events > GS_BATCH_EVENTS_MAX ? gs_group_seal_own(core, &core->log.open) : 0;
}

int gs_home_claim(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    const int error = make_room(core, 2);
    return error != 0 ? error : gs_home_keep(core, type, id);
}

int gs_home_send(struct gs_core *core, struct gs_slice type, struct gs_slice id, const char *region) {
    GS_ASSERT(region != NULL && (gs_drain_is_on(core) || is_held_by(core, type, id, core->origins.self)));
    struct gs_op ops[] = {make_transfer(&core->origins.self->origin), end_loan};
    struct gs_problem problem;
    ops[0].has_target = false; /* the name selects the region's present incarnation */
    ops[0].target_name = gs_slice_make(region, strlen(region));
    if (gs_slice_is(ops[0].target_name, core->origins.self->region) ||
        gs_transfer_admit(core, ops[0].target_name, "", &problem) != 0) {
        return gs_home_claim(core, type, id);
    }
    const int error = make_room(core, 1);
    return error != 0 ? error : write_ops(core, type, id, "gs.home.moved", ops, 2);
}

int gs_home_return(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    return gs_home_send(core, type, id, gs_loan_lender(core, type, id));
}

int gs_home_end(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    GS_ASSERT(is_held_by(core, type, id, core->origins.self));
    return write_ops(core, type, id, "gs.home.ended", NULL, 0);
}
