#include "node/core/waits/confirmations.h"

#include "gossip/bytes.h"
#include "node/core/replica.h"
#include "node/core/waits/private.h"

#include <string.h>

/* The numbers in the keys are big-endian. `number` makes each key unique. */
struct need_key {
    uint8_t regions;
    gs_origin origin;
    uint8_t seq[8], number[8];
};

struct gs_confirmation {
    struct gs_table_entry by_time, by_need;
    struct gs_command *command;
    size_t bytes;
    bool awaits_event;
    struct need_key need;
    struct {
        uint8_t mono_ms[8], number[8];
    } time;
};

#define OWNER(entry, member) ((struct gs_confirmation *)((char *)(entry)-offsetof(struct gs_confirmation, member)))

static struct gs_confirmation *admit(struct gs_core *core, struct gs_command *command) {
    const size_t bytes = gs_command_write_bytes(command);
    const size_t most = (size_t)GS_CONFIRMATIONS_BYTES_MAX / 4 * (command->player.length > 0 ? 3 : 4);
    const bool fits =
        core->waits->stored.bytes + bytes <= most || gs_waits_count(core, GS_LINE_STORED) < command->waits_max;
    struct gs_confirmation *it = fits ? gs_arena_alloc(&command->arena, sizeof *it) : NULL;
    if (it != NULL) {
        *it = (struct gs_confirmation){.by_time.key = gs_slice_make(&it->time, sizeof it->time),
                                       .by_need.key = gs_slice_make(&it->need, sizeof it->need),
                                       .command = command,
                                       .bytes = bytes,
                                       .need.regions = (uint8_t)command->request.write.stored_in};
        gs_put_be(it->need.number, ++core->waits->stored.last_number, 8);
        gs_put_be(it->time.number, core->waits->stored.last_number, 8);
    }
    return it;
}

bool gs_confirmations_add(struct gs_core *core, struct gs_command *command, const struct gs_head *awaited,
                          struct gs_update *update) {
    struct gs_stored_waits *all = &core->waits->stored;
    struct gs_confirmation *it = command->wait.confirmation != NULL ? command->wait.confirmation : admit(core, command);
    if (it == NULL || core->waits->shut) {
        return false;
    }
    const uint64_t until_ms = command->progress.write.until_mono_ms;
    const uint64_t retry_ms = core->mono_ms + GS_WAIT_RETRY_MS;
    gs_gate_wait(command, GS_WAIT_STORED_IN, until_ms < retry_ms ? until_ms : retry_ms);
    command->wait.confirmation = it;
    it->awaits_event = awaited != NULL;
    it->need.origin = awaited != NULL ? awaited->origin : (gs_origin){0};
    gs_put_be(it->need.seq, awaited != NULL ? awaited->seq : 0, 8);
    gs_put_be(it->time.mono_ms, command->wait.deadline_mono_ms, 8);
    gs_order_insert(&all->by_time, &it->by_time);
    gs_order_insert(&all->by_need, &it->by_need);
    all->bytes += it->bytes;
    gs_waits_add(core, command, update);
    return true;
}

static struct gs_command *take(struct gs_core *core, const struct gs_confirmation *it) {
    gs_order_remove(&core->waits->stored.by_time, it->by_time.key);
    gs_order_remove(&core->waits->stored.by_need, it->by_need.key);
    core->waits->stored.bytes -= it->bytes;
    gs_waits_remove(core, it->command);
    return it->command;
}

static struct gs_confirmation *find_earliest(const struct gs_core *core) {
    struct gs_order_place place;
    struct gs_table_entry *first = gs_order_from(&core->waits->stored.by_time, gs_slice_make("", 0), &place);
    return first != NULL ? OWNER(first, by_time) : NULL;
}

static struct gs_confirmation *find_after(const struct gs_core *core, const struct need_key *key) {
    struct gs_order_place place;
    struct gs_table_entry *next = gs_order_after(&core->waits->stored.by_need, gs_slice_make(key, sizeof *key), &place);
    return next != NULL ? OWNER(next, by_need) : NULL;
}

void gs_confirmations_retry(struct gs_core *core, bool has_news,
                            void (*resume)(struct gs_core *, struct gs_command *, struct gs_update *),
                            struct gs_update *update) {
    struct need_key cursor = {0};
    struct gs_confirmation *it = NULL;
    while (has_news && (it = find_after(core, &cursor)) != NULL) {
        cursor = it->need;
        resume(core, take(core, it), update);
        if (it->command->wait.is_queued && it->awaits_event && memcmp(&cursor, &it->need, sizeof cursor) == 0) {
            gs_put_be(cursor.seq, UINT64_MAX, 8);
        }
    }
    while (gs_waits_count(core, GS_LINE_STORED) > 0 && (it = find_earliest(core)) != NULL &&
           (core->waits->shut || it->command->wait.deadline_mono_ms <= core->mono_ms)) {
        resume(core, take(core, it), update);
    }
}

uint64_t gs_confirmations_deadline(const struct gs_core *core) {
    if (gs_waits_count(core, GS_LINE_STORED) == 0) {
        return UINT64_MAX;
    }
    return core->waits->news ? core->mono_ms : find_earliest(core)->command->wait.deadline_mono_ms;
}

void gs_confirmations_close(struct gs_core *core) {
    gs_order_close(&core->waits->stored.by_time);
    gs_order_close(&core->waits->stored.by_need);
}
