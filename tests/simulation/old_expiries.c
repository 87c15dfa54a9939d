#include "tests/simulation/old_expiries.h"

#include "node/core/state/cells.h"
#include "node/core/state/expiry.h"
#include "node/core/write/write.h"
#include "node/model/event_types.h"
#include "tests/simulation/homes.h"

#include <globalstate/expiry.h>

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static const char *reporting_type;

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

void sim_old_expiries_report(const char *type) {
    reporting_type = type;
}

int __real_gs_write_own(struct gs_core *core, const struct gs_write *write);
int __wrap_gs_write_own(struct gs_core *core, const struct gs_write *write);

int __wrap_gs_write_own(struct gs_core *core, const struct gs_write *write) {
    if (reporting_type == NULL || !gs_slice_is(write->event_type, GS_EXPIRY_ANNOUNCED_EVENT_TYPE) ||
        !gs_slice_is(write->changes->aggregate_type, reporting_type)) {
        return __real_gs_write_own(core, write);
    }
    struct gs_write_change change = write->changes[0];
    struct gs_write report = *write;
    struct gs_buffer value = {0};
    struct gs_expiry expiry;
    assert_true(
        gs_aggregate_expiry(gs_cell_find(core, change.aggregate_type, change.aggregate_id)->aggregate, &expiry));
    const struct gs_op op = gs_expiry_announcement(expiry.at_ms, true, &value);
    change.ops = &op;
    report.changes = &change;
    report.event_type = text(GS_EXPIRED_EVENT_TYPE);
    const int error = __real_gs_write_own(core, &report);
    gs_buffer_close(&value);
    return error;
}

void sim_old_expiry_delete(struct sim_world *world, uint32_t node, const char *id, const char *event_type) {
    struct gs_core *core = world->nodes[node].core;
    const struct gs_write_change change = {
        .aggregate_type = text(SIM_THING), .aggregate_id = text(id), .kind = GS_WRITE_DELETE, .leaves_shares = true};
    const struct gs_write write = {
        .event_type = text(event_type), .internal = true, .change_count = 1, .changes = &change};
    assert_int_equal(gs_write_own(core, &write), 0);
    gs_expiry_hide_rights(core, gs_cell_find(core, change.aggregate_type, change.aggregate_id));
    sim_node_step(world, &world->nodes[node], &(struct gs_core_event){.type = GS_CORE_TICK});
    sim_run(world, 20);
}
