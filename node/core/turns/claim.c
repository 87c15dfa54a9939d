/* Claims and releases turns, and makes a rollback wait until this region has the turns of all its aggregates. */
#include "node/base/items.h"
#include "node/core/cold/cold.h"
#include "node/core/exchange/update.h"
#include "node/core/home/home.h"
#include "node/core/peers/members.h"
#include "node/core/replica.h"
#include "node/core/state/idempotency.h"
#include "node/core/turns/private.h"
#include "node/core/turns/turns.h"
#include "node/core/waits/waits.h"
#include "node/core/write/write.h"
#include "node/core/write/writers.h"
#include "node/model/op_properties.h"

enum { POLL_MS = 20, RIVALS_MAX = GS_CORE_PEERS_MAX };

/* The other regions whose fields a turn record has. */
struct rivals {
    struct gs_buffer value; /* of the record; the names borrow from it */
    struct gs_slice names[RIVALS_MAX];
    uint32_t count;
};

/* True if the change would count twice if two regions wrote it. */
static bool needs_turn(const struct gs_write_change *change) {
    for (uint32_t i = 0; change->kind == GS_WRITE_BACK && i < change->op_count; i++) {
        const struct gs_op *op = &change->ops[i];
        if (gs_op_has(op->kind, GS_OPS_NEEDS_TURN) || (op->kind == GS_OP_CREATE && op->initial > op->bound)) {
            return true;
        }
    }
    return false;
}

/* The entry for a change that needs a turn. With `add`, a missing entry is added if there is room. Otherwise NULL. */
static struct gs_turn *find_turn(struct gs_core *core, const struct gs_write_change *change, bool add) {
    struct gs_turns *turns = core->turns;
    struct gs_turn added = {.until_mono_ms = core->mono_ms + GS_TURN_LINGER_MS};
    if (!needs_turn(change)) {
        return NULL;
    }
    gs_turn_id(change->aggregate_type, change->aggregate_id, added.id);
    struct gs_turn *turn = gs_turns_find(core, gs_characters_of(added.id));
    if (turn == NULL && add && turns->count < GS_TURNS_MAX) {
        gs_array_reserve((void **)&turns->list, &turns->capacity, turns->count, sizeof *turns->list);
        turn = &turns->list[turns->count++];
        *turn = added;
    }
    return turn;
}

/* False if the record cannot be read now. The caller closes `ret_rivals->value` in any case. */
static bool read_rivals(struct gs_core *core, const struct gs_turn *turn, struct rivals *ret_rivals) {
    struct gs_cell *cell = gs_cell_find(core, gs_characters_of(GS_TURN_TYPE), gs_characters_of(turn->id));
    struct gs_reader reader;
    *ret_rivals = (struct rivals){0};
    if (cell == NULL) {
        return true;
    }
    if (gs_cold_fetch(core, cell) != 0) {
        return false;
    }
    gs_aggregate_write_value(cell->aggregate, &ret_rivals->value);
    gs_reader_init(&reader, ret_rivals->value.bytes, ret_rivals->value.length);
    for (uint32_t left = gs_read_map(&reader, UINT32_MAX); left > 0 && ret_rivals->count < RIVALS_MAX; left--) {
        struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        (void)gs_read_value(&reader);
        if (reader.error == 0 && !gs_slice_is(name, core->origins.self->region)) {
            ret_rivals->names[ret_rivals->count++] = name;
        }
    }
    return true;
}

/* The name of a linked region among the rivals, or with NULL among all regions. NULL if there is none. */
static const char *find_linked(const struct gs_core *core, const struct rivals *rivals) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        bool matches = rivals == NULL;
        for (uint32_t j = 0; !matches && j < rivals->count; j++) {
            matches = gs_slice_is(rivals->names[j], trusted->region);
        }
        if (matches && gs_turns_is_linked(core, trusted)) {
            return trusted->region;
        }
    }
    return NULL;
}

/* The name of a region whose claim this region must wait for before it claims, or NULL. */
static const char *find_blocker(struct gs_core *core, struct gs_turn *turn) {
    struct rivals rivals;
    const char *region = read_rivals(core, turn, &rivals) ? find_linked(core, &rivals) : NULL;
    gs_buffer_close(&rivals.value);
    if (region != NULL && turn->blocked_mono_ms == 0) {
        turn->blocked_mono_ms = core->mono_ms;
    }
    return core->mono_ms - turn->blocked_mono_ms < GS_TURN_PATIENCE_MS + gs_detector_detour(core) ? region : NULL;
}

/* The errors of gs_write_own. */
static int write_record(struct gs_core *core, const struct gs_turn *turn, struct gs_slice actor,
                        const struct gs_op *ops, uint32_t op_count) {
    return gs_write_own_ops(core, "gs.rollback.turn", actor, gs_characters_of(GS_TURN_TYPE), gs_characters_of(turn->id),
                            ops, op_count);
}

/* If the claim cannot be written now, the turn stays as it is. 0 or a failure of the core. */
static int claim(struct gs_core *core, struct gs_turn *turn, struct gs_slice actor) {
    const struct gs_slice region = gs_characters_of(core->origins.self->region);
    struct gs_op ops[RIVALS_MAX + 1];
    struct gs_buffer time = {0};
    struct rivals rivals;
    int error = read_rivals(core, turn, &rivals) ? gs_forms_join(core) : GS_EBUSY;
    gs_write_uint(&time, core->now_ms);
    for (uint32_t i = 0; i < rivals.count; i++) {
        ops[i] = (struct gs_op){.kind = GS_OP_UNSET, .path = {.depth = 1, .names = &rivals.names[i]}};
    }
    ops[rivals.count] = (struct gs_op){
        .kind = GS_OP_SET, .path = {.depth = 1, .names = &region}, .value = gs_slice_make(time.bytes, time.length)};
    error = error != 0 ? error : write_record(core, turn, actor, ops, rivals.count + 1);
    if (error == 0) {
        turn->origin = core->origins.self->origin;
        turn->seq = core->log.writer.first_seq + core->log.writer.count - 1;
        turn->is_void = false;
        turn->blocked_mono_ms = 0;
    }
    gs_buffer_close(&time);
    gs_buffer_close(&rivals.value);
    return error == GS_EBUSY || error == GS_EINVAL ? 0 : error;
}

/* A release that cannot be written is not repeated: the next claim of any region removes the field. */
static int release(struct gs_core *core, struct gs_turn *turn) {
    const struct gs_slice region = gs_characters_of(core->origins.self->region);
    const struct gs_op op = {.kind = GS_OP_UNSET, .path = {.depth = 1, .names = &region}};
    const bool may_write = gs_writer_may(core, GS_WRITER_TURNS);
    int error = turn->seq != 0 && may_write ? write_record(core, turn, (struct gs_slice){0}, &op, 1) : 0;
    turn->seq = 0;
    turn->is_void = false;
    return error == GS_EBUSY || error == GS_EINVAL ? 0 : error;
}

int gs_turns_tick(struct gs_core *core, struct gs_update *update) {
    struct gs_turns *turns = core->turns;
    int error = 0;
    (void)update;
    for (uint32_t i = turns->count; error == 0 && i-- > 0;) {
        bool has_ended = core->mono_ms >= turns->list[i].until_mono_ms;
        error = has_ended || turns->list[i].is_void ? release(core, &turns->list[i]) : 0;
        if (has_ended) {
            turns->list[i] = turns->list[--turns->count];
        }
    }
    return error;
}

static void retain_turns(struct gs_core *core, const struct gs_write *write, uint64_t ms) {
    for (uint32_t i = 0; i < write->change_count; i++) {
        struct gs_turn *turn = find_turn(core, &write->changes[i], false);
        if (turn != NULL) {
            turn->until_mono_ms = core->mono_ms + ms;
        }
    }
}

void gs_turns_finish(struct gs_core *core, const struct gs_command *command) {
    if (core->turns->count > 0 && command->result.write.items[0].error != GS_EVERSIONCONFLICT) {
        retain_turns(core, &command->request.write.writes[0], 0);
    }
}

static uint64_t current_version(const struct gs_core *core, const struct gs_write_change *change) {
    const struct gs_cell *cell = gs_cell_find(core, change->aggregate_type, change->aggregate_id);
    return cell != NULL ? cell->version : 0;
}

/* A write that names a future version fails its precondition, and a write with a known key is only replayed. */
static bool must_take_turns(struct gs_core *core, const struct gs_command *command) {
    const struct gs_write *write = &command->request.write.writes[0];
    bool needed = false;
    for (uint32_t i = 0; i < write->change_count && !needed; i++) {
        const struct gs_write_change *change = &write->changes[i];
        needed = needs_turn(change) && change->precondition.has_version &&
                 change->precondition.version <= current_version(core, change);
    }
    return needed && gs_idempotency_known(core, command, 0) == NULL && find_linked(core, NULL) != NULL;
}

/* What prevents a write from being carried out. */
struct obstacle {
    const char *region; /* NULL: this region itself */
    const char *reason; /* NULL: nothing does */
};

/* Finds a claim of another region to wait for. The write's other claims lapse meanwhile, which prevents deadlock.
 * `*ret_is_outdated`: the write has waited for another region, and its precondition no longer holds. */
static struct obstacle await_rivals(struct gs_core *core, const struct gs_write *write, bool *ret_is_outdated) {
    for (uint32_t i = 0; i < write->change_count; i++) {
        const struct gs_write_change *change = &write->changes[i];
        struct gs_turn *turn = find_turn(core, change, true);
        if (turn == NULL && needs_turn(change)) {
            return (struct obstacle){.reason = "has too many rollbacks in progress"};
        }
        if (turn == NULL || gs_turn_is_claimed(core, turn)) {
            continue;
        }
        turn->until_mono_ms = core->mono_ms + GS_TURN_LINGER_MS;
        const char *region = find_blocker(core, turn);
        if (region != NULL) {
            return (struct obstacle){.region = region, .reason = "is rolling back the same aggregate"};
        }
        if (turn->blocked_mono_ms != 0 && change->precondition.has_version &&
            change->precondition.version < current_version(core, change)) {
            turn->blocked_mono_ms = 0;
            *ret_is_outdated = true;
            break;
        }
    }
    return (struct obstacle){0};
}

/* Claims the turns that are not claimed yet. Every change that needs a turn must have an entry. */
static int await_confirmations(struct gs_core *core, const struct gs_write *write, struct obstacle *obstacle) {
    int error = 0;
    retain_turns(core, write, GS_TURN_LINGER_MS);
    for (uint32_t i = 0; error == 0 && i < write->change_count; i++) {
        struct gs_turn *turn = find_turn(core, &write->changes[i], false);
        if (turn == NULL) {
            continue;
        }
        error = gs_turn_is_claimed(core, turn) ? 0 : claim(core, turn, write->actor);
        if (!gs_turn_is_claimed(core, turn)) {
            *obstacle = (struct obstacle){.reason = "cannot announce the rollback to the other regions"};
            continue;
        }
        const char *region = gs_turn_find_unconfirmed(core, turn);
        if (region != NULL) {
            *obstacle = (struct obstacle){.region = region, .reason = "is linked but has not confirmed the rollback"};
        }
    }
    return error;
}

/* The time that the command may wait for rights and homes begins when it has its turns. */
static int wait_or_reject(struct gs_core *core, struct gs_command *command, const struct obstacle *obstacle) {
    uint32_t wait_ms = command->wait_ms > POLL_MS ? command->wait_ms : POLL_MS;
    command->progress.write.until_mono_ms = core->mono_ms + wait_ms;
    command->progress.write.home_until_mono_ms =
        core->mono_ms + (wait_ms > GS_HOME_WAIT_MS ? wait_ms : GS_HOME_WAIT_MS);
    bool is_late = core->mono_ms - command->progress.write.began_mono_ms >= GS_TURN_WAIT_MS;
    if (!is_late && gs_waits_may(core, command)) {
        return gs_gate_wait(command, GS_WAIT_ROLLBACK, core->mono_ms + POLL_MS);
    }
    if (is_late) {
        gs_problem_set(&command->problem, GS_EOVERLOADED, NULL, "the aggregate was not changed: region %s %s",
                       obstacle->region != NULL ? obstacle->region : core->origins.self->region, obstacle->reason);
    }
    return gs_gate_reject(command, gs_waits_are_shut(core) ? GS_ESHUTDOWN : GS_EOVERLOADED);
}

int gs_turns_await(struct gs_core *core, struct gs_command *command) {
    const struct gs_write *write = &command->request.write.writes[0];
    bool is_outdated = false;
    if (command->progress.write.in_parts) { /* the first part was written with the turn */
        retain_turns(core, write, GS_TURN_LINGER_MS);
        return GS_GATE_PASS;
    }
    if (command->request.write.count != 1 || !must_take_turns(core, command)) {
        return GS_GATE_PASS;
    }
    struct obstacle obstacle = await_rivals(core, write, &is_outdated);
    int error = obstacle.reason == NULL && !is_outdated ? await_confirmations(core, write, &obstacle) : 0;
    const bool is_blocked = error == 0 && obstacle.reason != NULL;
    if (!is_blocked && command->progress.write.until_mono_ms > core->mono_ms + command->wait_ms) {
        /* The extension that let the command poll for its turns must not let it wait for rights. */
        command->progress.write.until_mono_ms = core->mono_ms + command->wait_ms;
    }
    return is_blocked ? wait_or_reject(core, command, &obstacle) : error;
}
