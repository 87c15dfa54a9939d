#include "node/core/actions/draws.h"

#include "node/core/actions/call.h"
#include "node/core/actions/definitions.h"
#include "node/core/actions/private.h"
#include "node/core/actions/seeding.h"
#include "node/core/home/home.h"
#include "node/core/replica.h"
#include "node/core/rules/size_limit.h"
#include "node/core/waits/waits.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { KEY_BYTES = 16, ROLL_WAIT_MS = 1000 /* the default of the header Wait */ };

/* What an earlier call has left for the next call of its player and action. */
struct gs_draw {
    struct gs_table_entry entry;
    struct gs_draw *older, *newer;
    uint8_t key[KEY_BYTES];
    uint8_t seed[GS_SCRIPT_SEED_BYTES];
    bool has_seed;
    uint8_t type_length, id_length; /* of the overgrown aggregate, or 0 */
    uint8_t name[];                 /* its type, followed by its id */
};

/* Timers with other arguments are other jobs, which one failing draw must not stop. */
static void make_key(const struct gs_action_call *call, uint8_t ret_key[KEY_BYTES]) {
    const struct gs_slice parts[] = {call->player, gs_call_action(call), call->args};
    crypto_generichash_state state;
    (void)crypto_generichash_init(&state, NULL, 0, KEY_BYTES);
    for (size_t i = 0; i < (call->hooks != NULL ? 3 : 2); i++) {
        (void)crypto_generichash_update(&state, parts[i].bytes, parts[i].length);
        (void)crypto_generichash_update(&state, (const uint8_t *)"", 1);
    }
    (void)crypto_generichash_final(&state, ret_key, KEY_BYTES);
}

static bool is_protected(const struct gs_action_call *call) {
    return call->player.length > 0 && !call->is_dry_run;
}

static bool redraws(struct gs_core *core, const struct gs_action_call *call) {
    const struct gs_action_definition *definition = gs_actions_definition(core, gs_call_action(call));
    return definition != NULL && definition->redraws;
}

static struct gs_draw *find(const struct gs_calls *calls, const struct gs_action_call *call) {
    uint8_t key[KEY_BYTES];
    if (calls->draws.count == 0 || !is_protected(call)) {
        return NULL;
    }
    make_key(call, key);
    return (struct gs_draw *)gs_table_find(&calls->draws, gs_slice_make(key, sizeof key));
}

static void drop(struct gs_calls *calls, struct gs_draw *draw) {
    gs_table_remove(&calls->draws, &draw->entry);
    *(draw->older != NULL ? &draw->older->newer : &calls->oldest_draw) = draw->newer;
    *(draw->newer != NULL ? &draw->newer->older : &calls->newest_draw) = draw->older;
    free(draw);
}

/* Replaces `old`, which may be NULL, and from which `overgrown` may borrow. Without memory, nothing is recorded. */
static void record(struct gs_calls *calls, const struct gs_action_call *call, struct gs_draw *old, bool keeps_seed,
                   struct gs_read_key overgrown) {
    const struct gs_slice type = overgrown.aggregate_type;
    const struct gs_slice id = overgrown.aggregate_id;
    struct gs_draw *draw = keeps_seed || type.length > 0 ? calloc(1, sizeof *draw + type.length + id.length) : NULL;
    if (draw != NULL && type.length > 0) {
        draw->type_length = (uint8_t)type.length;
        draw->id_length = (uint8_t)id.length;
        memcpy(draw->name, type.bytes, type.length);
        memcpy(draw->name + type.length, id.bytes, id.length);
    }
    if (old != NULL || (draw != NULL && calls->draws.count == GS_DRAWS_MAX)) {
        drop(calls, old != NULL ? old : calls->oldest_draw);
    }
    if (draw == NULL) {
        return;
    }
    make_key(call, draw->key);
    draw->entry.key = gs_slice_make(draw->key, sizeof draw->key);
    draw->has_seed = keeps_seed;
    memcpy(draw->seed, call->progress.draw.seed, sizeof draw->seed);
    if (gs_table_insert(&calls->draws, &draw->entry) != 0) {
        free(draw);
        return;
    }
    draw->older = calls->newest_draw;
    *(draw->older != NULL ? &draw->older->newer : &calls->oldest_draw) = draw;
    calls->newest_draw = draw;
}

static struct gs_read_key overgrown_of(const struct gs_draw *draw) {
    return draw == NULL ? (struct gs_read_key){0}
                        : (struct gs_read_key){gs_slice_make(draw->name, draw->type_length),
                                               gs_slice_make(draw->name + draw->type_length, draw->id_length)};
}

const uint8_t *gs_draws_seed(struct gs_core *core, struct gs_action_call *call) {
    if (!call->progress.draw.has_drawn) {
        const struct gs_draw *draw = find(core->calls, call);
        gs_seeding_choose_draws(core, call, call->progress.draw.seed);
        if (draw != NULL && draw->has_seed && !redraws(core, call)) {
            memcpy(call->progress.draw.seed, draw->seed, sizeof draw->seed);
        }
    }
    return call->progress.draw.seed;
}

/* A short Wait, or other waiting writes of the player, would fail only those outcomes that need another region. */
static void allow_wait(struct gs_command *command) {
    const uint64_t until_ms = command->progress.write.began_mono_ms + ROLL_WAIT_MS;
    if (command->progress.write.until_mono_ms < until_ms) {
        command->progress.write.until_mono_ms = until_ms;
    }
    command->waits_max *= 2;
}

static int check_overgrown(struct gs_action_run *run, struct gs_write_result *result) {
    struct gs_draw *draw = find(run->core->calls, run->call);
    if (draw == NULL || draw->type_length == 0) {
        return 0;
    }
    const uint8_t *copy = gs_arena_copy(run->arena, draw->name, (size_t)draw->type_length + draw->id_length);
    if (copy == NULL) {
        return GS_ENOMEM;
    }
    const struct gs_script_target name = {gs_slice_make(copy, draw->type_length),
                                          gs_slice_make(copy + draw->type_length, draw->id_length)};
    struct gs_action_target *target = NULL;
    int error = gs_action_run_find(run, &name, &target, &result->problem);
    error = error != 0 ? error : gs_action_run_load(run, target);
    if (error == 0 && target->state != NULL) {
        error = gs_size_limit_check(run->core, run->call->write.limits, name.type, target->state, 1, result);
    }
    if (error == 0) {
        draw->type_length = draw->id_length = 0;
    }
    return error;
}

void gs_draws_note(struct gs_command *command) {
    struct gs_action_call *call = command->request.write.call;
    if (!call->progress.draw.has_drawn && is_protected(call) && command->player.length > 0) {
        allow_wait(command);
    }
    call->progress.draw.has_drawn = is_protected(call);
}

int gs_draws_admit(struct gs_action_run *run, bool has_drawn, struct gs_write_result *result) {
    struct gs_action_call *call = run->call;
    const bool is_limited = has_drawn && is_protected(call) && call->write.limits != NULL;
    call->progress.draw.is_used = has_drawn;
    call->progress.draw.overgrown = NULL;
    call->write.ret_overgrown = is_limited ? &call->progress.draw.overgrown : NULL;
    return is_limited ? check_overgrown(run, result) : 0;
}

void gs_draws_hold(struct gs_core *core, struct gs_action_call *call) {
    struct gs_call_draw *draw = &call->progress.draw;
    struct gs_table_entry *earlier = NULL;
    if (draw->has_drawn && draw->order == 0) {
        draw->entry.key = call->player;
        if (gs_table_insert_new(&core->calls->holding, &draw->entry, &earlier) == 0 && earlier == NULL) {
            draw->order = ++core->calls->hold_count;
        }
    }
}

/* Only a call that began to hold earlier holds back another such call, so they cannot wait for each other. */
static bool is_held(const struct gs_calls *calls, const struct gs_action_call *call, struct gs_slice player) {
    const struct gs_call_draw *holder = player.length > 0 ? (void *)gs_table_find(&calls->holding, player) : NULL;
    return holder != NULL &&
           (call == NULL || call->progress.draw.order == 0 || holder->order < call->progress.draw.order);
}

/* An aggregate belongs to the player whose id is its id, or precedes "::" in its id. */
static struct gs_slice owner_of(struct gs_slice id) {
    const uint8_t *colon = memchr(id.bytes, ':', id.length);
    return colon != NULL ? gs_slice_make(id.bytes, (size_t)(colon - id.bytes)) : id;
}

static bool changes_held_player(const struct gs_calls *calls, const struct gs_command *command) {
    for (uint32_t i = command->progress.write.next; i < command->request.write.count; i++) {
        const struct gs_write *write = &command->request.write.writes[i];
        for (uint32_t j = 0; !write->internal && j < write->change_count; j++) {
            if (is_held(calls, command->request.write.call, owner_of(write->changes[j].aggregate_id))) {
                return true;
            }
        }
    }
    return false;
}

/* A player can delay only its own requests without limit. */
int gs_draws_await(struct gs_core *core, struct gs_command *command) {
    const struct gs_action_call *call = command->request.write.call;
    struct gs_write_progress *progress = &command->progress.write;
    if (core->calls->holding.count == 0 || (call != NULL && call->is_dry_run) || gs_calls_is_duplicate(core, command)) {
        return GS_GATE_PASS;
    }
    const bool has_player = is_held(core->calls, call, call != NULL ? call->player : command->player);
    const bool is_own = has_player && (call == NULL || call->hooks == NULL);
    const uint64_t until_ms = is_own ? UINT64_MAX : progress->began_mono_ms + GS_HOME_WAIT_MS;
    if (core->mono_ms >= until_ms || !(has_player || changes_held_player(core->calls, command))) {
        return GS_GATE_PASS;
    }
    if (!gs_homes_may_wait(core, command)) {
        return is_own ? gs_gate_reject(command, GS_EOVERLOADED) : GS_GATE_PASS;
    }
    /* The command's own waits begin afterward. It needs no homes meanwhile, which the holding call may be waiting for.
     */
    const uint64_t resumed_ms = core->mono_ms + GS_WAIT_RETRY_MS;
    progress->until_mono_ms = resumed_ms + command->wait_ms;
    progress->home_until_mono_ms =
        resumed_ms + (command->wait_ms > GS_HOME_WAIT_MS ? command->wait_ms : GS_HOME_WAIT_MS);
    progress->in_line = false;
    return gs_gate_wait(command, GS_WAIT_DRAW, until_ms);
}

void gs_draws_settle(struct gs_core *core, const struct gs_command *command) {
    struct gs_action_call *call = command->request.write.call;
    struct gs_call_draw *draw = &call->progress.draw;
    if (!draw->has_drawn) {
        return;
    }
    if (draw->order != 0) {
        gs_table_remove(&core->calls->holding, &draw->entry);
    }
    if (draw->order != 0 && core->stats.waiting[GS_WAIT_DRAW] > 0) {
        gs_waits_wake(core);
    }
    const struct gs_write_result *result = command->error == 0 ? command->result.write.items : NULL;
    const bool is_spent = result != NULL && result->error == 0 && (draw->is_used || result->replayed);
    struct gs_draw *old = find(core->calls, call);
    const struct gs_write_change *grown = is_spent && !result->replayed ? draw->overgrown : NULL;
    record(core->calls, call, old, !is_spent && !redraws(core, call),
           grown != NULL ? (struct gs_read_key){grown->aggregate_type, grown->aggregate_id} : overgrown_of(old));
    draw->has_drawn = false;
    draw->order = 0;
}

void gs_draws_forget(struct gs_core *core) {
    while (core->calls->oldest_draw != NULL) {
        drop(core->calls, core->calls->oldest_draw);
    }
}

void gs_draws_close(struct gs_core *core) {
    struct gs_calls *calls = core->calls;
    gs_draws_forget(core);
    gs_table_close(&calls->draws);
    gs_table_close(&calls->holding);
}
