/* Retries the waiting commands after a relevant change, or when their time is up. */
#include "node/core/home/home.h"
#include "node/core/replica.h"
#include "node/core/show/show.h"
#include "node/core/waits/private.h"
#include "node/core/waits/waits.h"
#include "node/core/write/write.h"

/* Each retried command finishes or is added again after its predecessors, which preserves the order in place. */
int gs_waits_step(struct gs_core *core, struct gs_update *update) {
    struct gs_waits *waits = core->waits;
    waits->started_mono_ms = waits->started_mono_ms != 0 ? waits->started_mono_ms : core->mono_ms;
    if (waits->count == 0 || (!waits->news && core->mono_ms < waits->look_mono_ms)) {
        waits->news = false;
        return 0;
    }
    uint32_t count = waits->count;
    int error = 0;
    waits->count = 0;
    waits->news = waits->any_reads = false;
    for (uint32_t i = 0; i < count; i++) {
        struct gs_wait wait = waits->list[i];
        if (error != 0) {
            waits->list[waits->count++] = wait;
        } else if (wait.is_stored) {
            error = gs_elsewhere_retry(core, &wait, update);
        } else if (wait.reads) {
            error = gs_read_command(core, wait.command, update);
        } else if (wait.homes && gs_homes_are_as_before(core, &wait)) {
            error = gs_waits_add(core, &wait, update);
        } else {
            error = gs_write_command(core, wait.command, update);
        }
    }
    return error;
}
