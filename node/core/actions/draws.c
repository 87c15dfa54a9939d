#include "node/core/actions/draws.h"

#include "node/base/items.h"
#include "node/base/secret_types.h"
#include "node/core/actions/call.h"
#include "node/core/actions/definitions.h"
#include "node/core/actions/private.h"
#include "node/core/actions/seeding.h"
#include "node/core/core.h"
#include "node/core/home/home.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/forms.h"
#include "node/core/replica.h"
#include "node/core/rules/size_limit.h"
#include "node/core/show/erased_subjects.h"
#include "node/core/state/cells.h"
#include "node/core/waits/waits.h"
#include "node/core/write/write.h"

#include <globalstate/json.h>

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { KEY_BYTES = 16, SLOTS = 4096, ROLL_WAIT_MS = 1000 /* the default of the header Wait */ };

/* A record. An absent member is an empty text. */
struct gs_draw {
    gs_hlc clock; /* in a slot: later than all events at that time, and not later than the next */
    char id[2 * KEY_BYTES + 1];
    char seed[2 * GS_SCRIPT_SEED_BYTES + 1]; /* in hexadecimal */
    char overgrown[2 * GS_ID_BYTES_MAX + 2]; /* "type/id" */
};

/* Timers with other arguments are other jobs, which one failing draw must not stop. */
static struct gs_draw make_empty(const struct gs_action_call *call) {
    const struct gs_slice parts[] = {call->player, gs_call_action(call), call->args};
    struct gs_draw draw = {0};
    uint8_t key[KEY_BYTES];
    crypto_generichash_state state;
    (void)crypto_generichash_init(&state, NULL, 0, KEY_BYTES);
    for (size_t i = 0; i < (call->hooks != NULL ? 3 : 2); i++) {
        (void)crypto_generichash_update(&state, parts[i].bytes, parts[i].length);
        (void)crypto_generichash_update(&state, (const uint8_t *)"", 1);
    }
    (void)crypto_generichash_final(&state, key, KEY_BYTES);
    (void)sodium_bin2hex(draw.id, sizeof draw.id, key, sizeof key);
    return draw;
}

static bool is_protected(const struct gs_command *command) {
    const struct gs_action_call *call = command->request.write.call;
    return call->player.length > 0 && !call->is_dry_run && command->request.write.repeat == NULL;
}

static bool redraws(struct gs_core *core, const struct gs_action_call *call) {
    const struct gs_action_definition *definition = gs_actions_definition(core, gs_call_action(call));
    return definition != NULL && definition->redraws;
}

static size_t locate_slot(const struct gs_draw *draw) {
    return strtoul(draw->id + sizeof draw->id - sizeof "ffff", NULL, 16) % SLOTS;
}

/* Returns NULL unless a slot has the record. */
static struct gs_draw *find_slot(const struct gs_calls *calls, const struct gs_draw *draw) {
    struct gs_draw *slot = calls->unwritten != NULL ? &calls->unwritten[locate_slot(draw)] : NULL;
    return slot != NULL && strcmp(slot->id, draw->id) == 0 ? slot : NULL;
}

static void copy_member(const struct gs_buffer *state, const char *name, char *ret_text, size_t size) {
    const struct gs_slice value = gs_map_text(gs_slice_make(state->bytes, state->length), name);
    if (value.length > 0 && value.length < size) {
        memcpy(ret_text, value.bytes, value.length);
    }
}

/* Fills an empty record from its aggregate or its slot, whichever is newer. An evicted aggregate counts as empty. */
static void read_record(const struct gs_core *core, const struct gs_action_call *call, struct gs_draw *draw) {
    const struct gs_cell *cell = gs_cell_find(core, gs_characters_of(GS_DRAW_TYPE), gs_characters_of(draw->id));
    const struct gs_draw *slot = find_slot(core->calls, draw);
    if (cell == NULL && slot == NULL) {
        return;
    }
    const gs_hlc erased = gs_core_erasure_cutoff(core, call->player);
    const gs_hlc cutoff = erased > core->calls->seeding.since ? erased : core->calls->seeding.since;
    if (slot != NULL && slot->clock > cutoff && (cell == NULL || slot->clock > cell->updated)) {
        *draw = *slot;
    } else if (cell != NULL && cell->aggregate != NULL && cell->updated > cutoff) {
        struct gs_buffer state = {0};
        gs_aggregate_write_value(cell->aggregate, &state);
        copy_member(&state, "seed", draw->seed, sizeof draw->seed);
        copy_member(&state, "overgrown", draw->overgrown, sizeof draw->overgrown);
        gs_buffer_close(&state);
    }
}

/* Returns as gs_write_own. */
static int write_record(struct gs_core *core, const struct gs_draw *draw) {
    const char *const members[] = {"overgrown", draw->overgrown, "seed", draw->seed};
    struct gs_buffer state = {0};
    gs_write_map(&state, 2);
    for (size_t i = 0; i < sizeof members / sizeof *members; i++) {
        gs_write_str(&state, members[i], strlen(members[i]));
    }
    const bool is_empty = draw->seed[0] == '\0' && draw->overgrown[0] == '\0';
    const struct gs_write_change change = {.aggregate_type = gs_characters_of(GS_DRAW_TYPE),
                                           .aggregate_id = gs_characters_of(draw->id),
                                           .kind = is_empty ? GS_WRITE_DELETE : GS_WRITE_PUT,
                                           .document = gs_slice_make(state.bytes, state.length)};
    const struct gs_write write = {
        .event_type = gs_characters_of(GS_DRAW_TYPE), .internal = true, .change_count = 1, .changes = &change};
    int error = gs_forms_may_write(core, GS_FORM_ANSWERS) ? gs_forms_join(core) : GS_EBUSY;
    error = error != 0 ? error : gs_write_own(core, &write);
    gs_buffer_close(&state);
    return error;
}

/* A seed from the record is looked up for each run, because a call in another region may have spent it meanwhile. */
int gs_draws_choose_seed(struct gs_action_run *run) {
    struct gs_call_draw *own = &run->call->progress.draw;
    if (!own->has_drawn || !own->is_new) {
        gs_seeding_choose_draws(run->core, run->call, own->seed);
    }
    if (!is_protected(run->command)) {
        return 0;
    }
    struct gs_draw draw = make_empty(run->call);
    struct gs_cell *cell = gs_cell_find(run->core, gs_characters_of(GS_DRAW_TYPE), gs_characters_of(draw.id));
    if (cell != NULL) {
        const struct gs_action_target target = {
            .key = {gs_characters_of(GS_DRAW_TYPE),
                    gs_characters_of(gs_arena_copy(run->arena, draw.id, sizeof draw.id))},
            .cell = cell};
        const int error = gs_action_run_load(run, gs_arena_copy(run->arena, &target, sizeof target));
        if (error != 0) {
            return error;
        }
    }
    read_record(run->core, run->call, &draw);
    own->is_new = (own->has_drawn && own->is_new) || draw.seed[0] == '\0' || redraws(run->core, run->call);
    if (!own->is_new) {
        (void)sodium_hex2bin(own->seed, sizeof own->seed, draw.seed, strlen(draw.seed), NULL, NULL, NULL);
    }
    return 0;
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
    struct gs_draw draw = make_empty(run->call);
    read_record(run->core, run->call, &draw);
    const char *slash = strchr(draw.overgrown, '/');
    if (slash == NULL) {
        return 0;
    }
    const char *copy = gs_arena_copy(run->arena, draw.overgrown, sizeof draw.overgrown);
    const size_t length = (size_t)(slash - draw.overgrown);
    const struct gs_script_target name = {gs_slice_make(copy, length), gs_characters_of(copy + length + 1)};
    struct gs_action_target *target = NULL;
    int error = gs_action_run_find(run, &name, &target, &result->problem);
    error = error != 0 ? error : gs_action_run_load(run, target);
    if (error == 0 && target->state != NULL) {
        error = gs_size_limit_check(run->core, run->call->write.limits, name.type, target->state, 1, result);
    }
    run->call->progress.draw.has_shrunk = error == 0;
    return error;
}

void gs_draws_note(struct gs_command *command) {
    struct gs_action_call *call = command->request.write.call;
    if (!call->progress.draw.has_drawn && is_protected(command) && command->player.length > 0) {
        allow_wait(command);
    }
    call->progress.draw.has_drawn = is_protected(command);
}

int gs_draws_admit(struct gs_action_run *run, bool has_drawn, struct gs_write_result *result) {
    struct gs_action_call *call = run->call;
    const bool is_limited = has_drawn && is_protected(run->command) && call->write.limits != NULL;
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
        gs_table_insert_new(&core->calls->holding, &draw->entry, &earlier);
        if (earlier == NULL) {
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

/* Returns true if the call's outcome changes the record. A seed that came from the record is never written back. */
static bool apply_outcome(struct gs_core *core, const struct gs_command *command, struct gs_draw *draw) {
    const struct gs_action_call *call = command->request.write.call;
    const struct gs_call_draw *own = &call->progress.draw;
    const struct gs_write_result *result = command->error == 0 ? command->result.write.items : NULL;
    const bool is_spent = result != NULL && result->error == 0 && own->is_used;
    const struct gs_draw old = *draw;
    if (result != NULL && result->replayed) {
        return false; /* the region that executed the call has changed the record */
    }
    if (redraws(core, call) || (is_spent && !own->is_new)) {
        draw->seed[0] = '\0';
    } else if (!is_spent && own->is_new && draw->seed[0] == '\0') {
        (void)sodium_bin2hex(draw->seed, sizeof draw->seed, own->seed, sizeof own->seed);
    }
    if (is_spent && own->overgrown != NULL) {
        const struct gs_write_change *grown = own->overgrown;
        snprintf(draw->overgrown, sizeof draw->overgrown, "%.*s/%.*s", (int)grown->aggregate_type.length,
                 (const char *)grown->aggregate_type.bytes, (int)grown->aggregate_id.length,
                 (const char *)grown->aggregate_id.bytes);
    } else if (own->has_shrunk) {
        draw->overgrown[0] = '\0';
    }
    return strcmp(draw->seed, old.seed) != 0 || strcmp(draw->overgrown, old.overgrown) != 0;
}

int gs_draws_settle(struct gs_core *core, struct gs_command *command, bool may_write) {
    struct gs_action_call *call = command->request.write.call;
    struct gs_call_draw *own = &call->progress.draw;
    if (!own->has_drawn) {
        return 0;
    }
    if (own->order != 0) {
        gs_table_remove(&core->calls->holding, &own->entry);
    }
    if (own->order != 0 && core->stats.waiting[GS_WAIT_DRAW] > 0) {
        gs_waits_wake(core);
    }
    own->has_drawn = false;
    own->order = 0;
    struct gs_draw draw = make_empty(call);
    read_record(core, call, &draw);
    if (!apply_outcome(core, command, &draw)) {
        return 0;
    }
    struct gs_draw *slot = find_slot(core->calls, &draw);
    if (slot != NULL) {
        slot->id[0] = '\0';
    }
    const int error = may_write ? write_record(core, &draw) : GS_EBUSY;
    if (error != GS_EBUSY && error != GS_EINVAL) {
        own->has_written = true;
        command->progress.write.group = core->log.open.number;
        return error;
    }
    core->calls->unwritten = core->calls->unwritten != NULL ? core->calls->unwritten : calloc(SLOTS, sizeof draw);
    draw.clock = gs_clocks_hlc(core) + 1;
    core->calls->unwritten[locate_slot(&draw)] = draw;
    return 0;
}

int gs_draws_step(struct gs_core *core, const struct gs_update *update) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && core->calls->open_count > 0 && i < update->answer_count; i++) {
        struct gs_command *command = update->answers[i];
        if (command->kind == GS_COMMAND_WRITE && command->request.write.call != NULL) {
            error = gs_draws_settle(core, command, true);
        }
    }
    return error;
}

void gs_draws_close(struct gs_core *core) {
    free(core->calls->unwritten);
    gs_table_close(&core->calls->holding);
}
