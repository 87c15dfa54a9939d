/* Begins a new incarnation once a clock that was ahead has been corrected (clocks.h). */
#include "node/core/identity/incarnation.h"
#include "node/core/peers/clocks.h"
#include "node/core/receive/ack.h"
#include "node/core/replica.h"
#include "node/core/write/writers.h"

int gs_clocks_tick(struct gs_core *core, struct gs_update *update) {
    (void)update;
    if (!gs_writer_may(core, GS_WRITER_CLOCKS) || core->log.writer.count > 0 || core->log.open.own_count > 0 ||
        core->log.flight.own_count > 0 || !gs_clocks_life_is_ahead(core)) {
        return 0;
    }
    gs_clocks_settle(core);
    if (!gs_clocks_life_is_ahead(core)) {
        return 0; /* no batch was signed with the future time */
    }
    gs_ack_schedule(core, 0); /* the peers wait for the first batch of the new incarnation */
    return gs_core_reincarnate(core);
}
