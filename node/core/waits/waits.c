#include "node/core/waits/waits.h"
#include "node/core/exchange/update.h"
#include "node/core/home/home.h"
#include "node/core/replica.h"
#include "node/core/timers/timers.h"
#include "node/core/waits/private.h"
#include "node/model/op_properties.h"

#include <stdlib.h>

bool gs_waits_may(const struct gs_core *core, const struct gs_command *command) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    /* The calls that queue for a home must not keep the one that has it from waiting for rights. */
    const bool has_homes = command->request.write.call != NULL && command->result.write.items != NULL &&
                           command->result.write.items[0].at_home;
    const uint32_t most = command->waits_max * (has_homes ? GS_HOME_WAITS_SHARE : 1);
    return !core->waits->shut && core->mono_ms < command->progress.write.until_mono_ms &&
           core->waits->count < GS_WAITS_MAX && core->waits->count < most + gs_timers_waiting_count(core);
}

int gs_waits_add(struct gs_core *core, const struct gs_wait *wait, struct gs_update *update) {
    struct gs_waits *waits = core->waits;
    if (gs_array_reserve((void **)&waits->list, &waits->capacity, waits->count, sizeof *waits->list) != 0 ||
        gs_update_wait(update, wait->command) != 0) {
        return GS_ENOMEM;
    }
    uint64_t look = core->mono_ms + GS_WAIT_RETRY_MS;
    uint64_t until = wait->reads   ? wait->command->progress.read.until_mono_ms
                     : wait->homes ? wait->command->progress.write.home_until_mono_ms
                                   : wait->command->progress.write.until_mono_ms;
    waits->any_reads = waits->any_reads || wait->reads;
    look = until < look ? until : look;
    look = wait->look_mono_ms != 0 && wait->look_mono_ms < look ? wait->look_mono_ms : look;
    waits->look_mono_ms = waits->count == 0 || look < waits->look_mono_ms ? look : waits->look_mono_ms;
    waits->list[waits->count++] = *wait;
    return 0;
}

uint64_t gs_waits_deadline(const struct gs_core *core) {
    return core->waits->count == 0 ? UINT64_MAX : core->waits->news ? core->mono_ms : core->waits->look_mono_ms;
}

/* Waiting commands are retried when another region changes a bounded counter, or when this region gains rights. */
void gs_waits_notice(struct gs_core *core, const struct gs_delta *delta) {
    if (core->waits->count == 0) {
        return;
    }
    core->waits->news = core->waits->news || core->waits->any_reads;
    bool ours = gs_origin_equal(&delta->origin, &core->origins.self->origin);
    for (uint32_t i = 0; !core->waits->news && i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        bool bounded = gs_op_has(change->kind, GS_OPS_CHANGES_SHARE | GS_OPS_MOVES_RIGHTS);
        core->waits->news = change->kind == GS_OP_GRANT_ONCE ||
                            (bounded && (!ours || (change->by > 0 && change->kind != GS_OP_TRANSFER)));
    }
}

void gs_waits_fail(struct gs_core *core, int error, bool all, struct gs_update *update) {
    struct gs_waits *waits = core->waits;
    uint32_t count = waits->count;
    waits->count = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct gs_wait wait = waits->list[i];
        if (wait.is_stored && !all) {
            waits->list[waits->count++] = wait;
            continue;
        }
        if (wait.is_stored) {
            waits->shut = true;
            (void)gs_elsewhere_retry(core, &wait, update);
            continue;
        }
        wait.command->error = gs_command_abandon_error(wait.command, error);
        (void)gs_update_answer(update, wait.command);
    }
}

void gs_waits_close(struct gs_core *core) {
    for (uint32_t i = 0; i < core->waits->count; i++) {
        gs_vector_close(&core->waits->list[i].needed);
    }
    free(core->waits->list);
    *core->waits = (struct gs_waits){0};
}
