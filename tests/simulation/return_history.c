#include "tests/simulation/return_history.h"

#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/model/erasure.h"
#include "tests/simulation/chain_players.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/sessions.h"
#include "tests/simulation/suspension_play.h"
#include "tests/simulation/verdicts.h"

#include <globalstate/fields.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define OP(name, path, rest) "{'op':'" name "','path':'/" path "'" rest "}"
#define CREATE(path, type) OP("create", path, ",'type':'" type "'") ","
#define SCHEMA(members) "[" OP("set", "schema", ",'value':[{" members "}]") "]"
#define RULES "'fields':{'/c':{'type':'counter','min':0,'max':12},'/s':{'type':'set','maxSize':2}}"

/* "#" stands for a number from 1 to 4, and "@" for one that only this step has. */
static const char *const edits[] = {
    OP("set", "r", ",'value':@"),
    OP("increment", "c", ",'by':#"),
    OP("increment", "c", ",'by':-#"),
    OP("add", "s", ",'value':#"),
    OP("remove", "s", ",'value':#"), /* the edits up to here suit the types with rules */
    OP("unset", "r", ""),
    OP("unset", "c", ""),
    OP("unset", "s", ""),
    OP("increment", "c", ",'by':#,'once':'gift-@'"),
    CREATE("v", "mvregister") OP("set", "v", ",'value':#"),
    CREATE("w", "set_rw") OP("add", "w", ",'value':#"),
    CREATE("w", "set_rw") OP("remove", "w", ",'value':#"),
    OP("enable", "e", ""),
    OP("disable", "e", ""),
    CREATE("d", "flag_dw") OP("enable", "d", ""),
    CREATE("d", "flag_dw") OP("disable", "d", ""),
    OP("max", "x", ",'by':#"),
    OP("min", "n", ",'by':#"),
    OP("observe", "h", ",'value':@"),
    OP("score", "k", ",'member':'a','by':#"),
    OP("score", "k", ",'member':'a','to':#"),
    OP("score", "k", ",'member':'b','by':#"),
    OP("reset", "k", ",'season':@"),
    OP("unset", "k", ""),
    OP("append", "g", ",'value':@,'keep':3"),
    OP("append", "g", ",'value':@,'keep':3"),
    OP("delete", "g", ",'index':0"),
    OP("unset", "g", ""),
    OP("insert", "q", ",'index':0,'value':@"),
    OP("unset", "q", ""),
    OP("set", "m/a", ",'value':@"),
    OP("increment", "m/b/c", ",'by':#"),
    OP("unset", "m/b", ""),
    OP("unset", "m", ""),
    CREATE("b", "bounded_counter") OP("increment", "b", ",'by':#"),
    CREATE("b", "bounded_counter") OP("increment", "b", ",'by':#,'once':'grant-@'"),
};
enum { RULED_EDITS = 5, EDITS = sizeof edits / sizeof edits[0], PLAIN_EDITS = EDITS - 2 };

/* It needs only the rights that it creates, so other steps do not decide whether it is accepted. */
static const char spend[] =
    CREATE("p", "bounded_counter") OP("increment", "p", ",'by':2") "," OP("increment", "p", ",'by':-1");

const char *sim_target_type(enum sim_target target) {
    return target == SIM_OWNED         ? SIM_HERO
           : target == SIM_FLAGGED     ? SIM_PILE
           : target == SIM_COMPENSATED ? SIM_BAG
                                       : SIM_THING;
}

const char *sim_target_id(enum sim_target target) {
    static const char *const ids[SIM_TARGETS] = {"0", "1", "2", "3", "4", "5", "6"};
    return ids[target];
}

const char *sim_target_schema(enum sim_target target) {
    return target == SIM_OWNED         ? SCHEMA("'writes':'home'")
           : target == SIM_FLAGGED     ? SCHEMA("'personal':true,'onRemoteBreach':'flag'," RULES)
           : target == SIM_COMPENSATED ? SCHEMA("'onRemoteBreach':'compensate'," RULES)
                                       : NULL;
}

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static uint32_t below(struct sim_history *history, uint32_t bound) {
    return (uint32_t)sim_below(&history->rng, bound);
}

static void append(struct sim_rng *rng, char *out, const char *pattern, uint32_t unique) {
    size_t length = strlen(out);
    for (const char *at = pattern; *at != '\0'; at++) {
        const size_t left = SIM_STEP_TEXT_MAX - length;
        length += (size_t)(*at == '#'   ? snprintf(out + length, left, "%u", 1 + (uint32_t)sim_below(rng, 4))
                           : *at == '@' ? snprintf(out + length, left, "%u", unique)
                                        : snprintf(out + length, left, "%c", *at));
    }
}

void sim_edit_append(struct sim_rng *rng, bool has_rights, uint32_t unique, char ops[SIM_STEP_TEXT_MAX]) {
    append(rng, ops, edits[sim_below(rng, has_rights ? EDITS : PLAIN_EDITS)], unique);
}

/* Draws an edit that the log stores as a difference from the writer's state, like a PUT. Each episode has its own list,
 * because the order of concurrent insertions depends on the origins' ids. */
static void append_relative_edit(struct sim_history *history, const struct sim_world *world, struct sim_step *step,
                                 uint32_t episode, uint32_t unique) {
    char name[] = {'l', (char)('0' + episode), '\0'};
    char edit[SIM_STEP_TEXT_MAX];
    struct gs_core *core = world->nodes[step->node].core;
    struct gs_cell *cell = gs_cell_find(core, text(SIM_THING), text(sim_target_id(SIM_DOCUMENT)));
    const struct gs_slice field = text(name);
    const uint32_t length = cell != NULL && cell->aggregate != NULL
                                ? gs_aggregate_count_entries(cell->aggregate, &(struct gs_path){1, &field})
                                : 0;
    static const char *const others[] = {OP("set", "m", ",'value':{'a':#}"), OP("score", "k", ",'member':'a','max':#"),
                                         OP("score", "k", ",'member':'b','min':#"), OP("remove", "k", ",'value':'a'")};
    if (below(history, 3) == 0) {
        (void)snprintf(edit, sizeof edit, "%s", others[below(history, 4)]);
    } else if (length > 0 && below(history, 4) == 0) {
        (void)snprintf(edit, sizeof edit, OP("delete", "%s", ",'index':%u"), name, below(history, length));
    } else {
        (void)snprintf(edit, sizeof edit, OP("insert", "%s", ",'index':%u,'values':[@,-@]"), name,
                       below(history, length + 1));
    }
    append(&history->rng, step->texts[0], edit, unique);
}

/* A history prefers some of the edits, so that its steps meet. */
static const char *draw_edit(struct sim_history *history, uint64_t seed, enum sim_target target) {
    if (target >= SIM_COMPENSATED) {
        return edits[1 + below(history, RULED_EDITS - 1)];
    }
    const uint32_t count = target <= SIM_MIXED_TOO ? EDITS : PLAIN_EDITS;
    return edits[below(history, 4) == 0 ? below(history, count) : (seed % count + below(history, 8)) % count];
}

static bool draw_expiry(struct sim_history *history, uint64_t seed, enum sim_side side) {
    const bool is_limited = history->renews_once && side != SIM_CONNECTED;
    const bool is_barred = is_limited && (history->has_renewed || side == SIM_CUT_OFF + seed / 16 % 2);
    const bool sets = !is_barred && below(history, 2) == 0;
    history->has_renewed |= sets && is_limited;
    return sets;
}

static void draw_ops(struct sim_history *history, const struct sim_world *world, struct sim_step *step,
                     uint32_t episode, uint32_t unique) {
    static const char *const expiries[] = {",{'op':'expire','inSeconds':1}", ",{'op':'expire','inSeconds':3600}",
                                           ",{'op':'expire','at':null}"};
    const enum sim_target target = step->targets[0];
    history->has_renewed &= unique % SIM_SIDES != SIM_CONNECTED;
    const bool sets_expiry = target == SIM_EXPIRING && draw_expiry(history, world->plan.seed, unique % SIM_SIDES);
    const uint32_t expiry = below(history, 5) % 3;
    if (target <= SIM_MIXED_TOO && below(history, 6) == 0) {
        step->targets[step->count++] = step->node == SIM_VICTIM && below(history, 2) ? SIM_OWNED : !target;
    }
    for (uint32_t i = 0; i < step->count; i++) {
        append(&history->rng, step->texts[i], "[", 0);
        if (target == SIM_DOCUMENT && below(history, 2) == 0) {
            append_relative_edit(history, world, step, episode, unique);
        } else {
            append(&history->rng, step->texts[i], draw_edit(history, world->plan.seed, step->targets[i]), unique);
        }
        if (step->targets[i] <= SIM_MIXED_TOO && below(history, 4) == 0) {
            append(&history->rng, step->texts[i], ",", 0);
            const bool spends = step->node == SIM_VICTIM && below(history, 3) > 0;
            append(&history->rng, step->texts[i], spends ? spend : draw_edit(history, world->plan.seed, target),
                   unique);
        }
        append(&history->rng, step->texts[i], sets_expiry ? expiries[expiry] : "", 0);
        append(&history->rng, step->texts[i], "]", 0);
    }
}

/* Returns an earlier step on a mixed aggregate that the node has, or with `of_victim` one that it lacks; or 0. An heir
 * rightly cancels amounts whose rights a partition keeps out of reach, so the law does not cover those rollbacks. */
static uint32_t draw_earlier(struct sim_history *history, uint32_t node, uint32_t cut_at, bool of_victim) {
    for (int tries = 0; tries < 20 && history->count > 1; tries++) {
        const uint32_t number = 1 + below(history, history->count - 1);
        const struct sim_step *step = &history->steps[number];
        const bool is_lacking = cut_at > 0 && number >= cut_at && (step->node == SIM_VICTIM) != (node == SIM_VICTIM);
        if (step->is_applied && step->kind == SIM_STEP_OPS && step->targets[0] <= SIM_MIXED_TOO && step->count == 1 &&
            step->key == number && is_lacking == of_victim &&
            (cut_at == 0 || of_victim || strstr(step->texts[0], "bounded") == NULL)) {
            return number;
        }
    }
    return 0;
}

bool sim_script_add(struct sim_step *script, const char *line) {
    char *rest = NULL;
    const unsigned long number = strtoul(line, &rest, 10);
    const unsigned long node = strtoul(rest, &rest, 10);
    const unsigned long target = strtoul(rest, &rest, 10);
    if (number == 0 || number >= SIM_STEPS_MAX || node >= SIM_REGIONS || target >= SIM_TARGETS || *rest++ != ' ' ||
        strlen(rest) >= SIM_STEP_TEXT_MAX) {
        return false;
    }
    struct sim_step *step = &script[number];
    *step = (struct sim_step){.node = (uint32_t)node, .count = 1, .targets = {(enum sim_target)target}};
    step->kind = *rest == '[' ? SIM_STEP_OPS : *rest == '{' ? SIM_STEP_PUT : SIM_STEP_ERASE;
    (void)snprintf(step->texts[0], sizeof step->texts[0], "%s", rest);
    return step->kind != SIM_STEP_ERASE || strcmp(rest, "erase") == 0;
}

static void follow_script(struct sim_history *history) {
    static const struct sim_step filler = {
        .node = SIM_VICTIM, .count = 1, .targets = {SIM_DOCUMENT}, .texts = {"[" OP("increment", "c", ",'by':1") "]"}};
    const uint32_t number = history->count++;
    history->steps[number] = history->script[number].count > 0 ? history->script[number] : filler;
    history->steps[number].key = number;
}

void sim_history_draw(struct sim_history *history, const struct sim_world *world, uint32_t episode, uint32_t cut_at) {
    if (history->script != NULL) {
        follow_script(history);
        return;
    }
    static const enum sim_target targets[] = {SIM_MIXED,    SIM_MIXED,    SIM_MIXED,       SIM_MIXED_TOO,
                                              SIM_DOCUMENT, SIM_EXPIRING, SIM_COMPENSATED, SIM_FLAGGED};
    const uint32_t number = history->count;
    struct sim_step *step = &history->steps[number];
    const uint32_t choice = below(history, 100);
    /* Half of the steps of a history are on one kind of aggregate. */
    const uint64_t place = below(history, 2) ? world->plan.seed / 2 % 8 : below(history, 8);
    *step = (struct sim_step){.node = below(history, 5) < 3 ? SIM_VICTIM : below(history, SIM_VICTIM),
                              .count = 1,
                              .targets = {targets[place]},
                              .key = number};
    const enum sim_side side = cut_at == 0 ? SIM_CONNECTED : step->node == SIM_VICTIM ? SIM_CUT_OFF : SIM_MAJORITY;
    const uint32_t earlier = draw_earlier(history, step->node, cut_at, choice < 8 && side == SIM_MAJORITY);
    if (choice < 8 && side == SIM_MAJORITY && earlier > 0) {
        const uint32_t node = step->node;
        *step = history->steps[earlier];
        step->node = node;
        step->is_applied = false;
    } else if (choice >= 8 && choice < (cut_at > 0 ? 11 : 28) && earlier > 0 &&
               (world->plan.retention_ms == 0 || (cut_at > 0 && earlier >= cut_at))) {
        /* The law requires that both runs still have the canceled event, and only a cut stops retention in both. */
        step->kind = SIM_STEP_ROLLBACK;
        step->canceled = earlier;
        step->is_impatient = cut_at > 0;
        step->targets[0] = history->steps[earlier].targets[0];
    } else if (choice == 99 && cut_at > 0) {
        step->kind = SIM_STEP_ERASE;
        step->targets[0] = below(history, 2) ? SIM_MIXED_TOO : SIM_FLAGGED;
    } else if (step->targets[0] == SIM_DOCUMENT && side == SIM_MAJORITY && number < cut_at + SIM_STEPS_MUTE) {
        step->kind = SIM_STEP_DELETE; /* an insertion would make the victim's indexes depend on the ids of origins */
        append(&history->rng, step->texts[0], "{}", number);
    } else if (choice >= 80 && step->targets[0] == SIM_DOCUMENT) {
        step->kind = choice >= 94 ? SIM_STEP_DELETE : SIM_STEP_PUT;
        append(&history->rng, step->texts[0], "{'r':@,'c':#,'s':[#],'m':{'a':#}}", number);
    } else {
        draw_ops(history, world, step, episode, number * SIM_SIDES + side);
    }
    history->count++;
}

struct gs_command *sim_step_command(const struct sim_step *step) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_arena *arena = &command->arena;
    struct gs_write *write = gs_arena_alloc(arena, sizeof *write);
    struct gs_write_change *changes = gs_arena_alloc(arena, 2 * sizeof *changes);
    char actor[16];
    (void)snprintf(actor, sizeof actor, "%u", step->key);
    *write = (struct gs_write){.event_type = text("deed"), .change_count = step->count, .changes = changes};
    for (uint32_t i = 0; i < step->count; i++) {
        struct gs_op *ops = NULL;
        changes[i] = (struct gs_write_change){.aggregate_type = text(sim_target_type(step->targets[i])),
                                              .aggregate_id = text(sim_target_id(step->targets[i])),
                                              .prefix = ""};
        if (step->kind == SIM_STEP_OPS &&
            gs_ops_parse(sim_session_parse(arena, step->texts[i]), "", arena, &ops, &changes[i].op_count, NULL) != 0) {
            abort();
        }
        changes[i].ops = ops;
    }
    if (step->kind == SIM_STEP_PUT || step->kind == SIM_STEP_DELETE) {
        changes->kind = step->kind == SIM_STEP_PUT ? GS_WRITE_PUT : GS_WRITE_DELETE;
        changes->document = sim_session_parse(arena, step->texts[0]);
    }
    const struct gs_erasure_record erasure = {changes->aggregate_type, changes->aggregate_id, .reason = text("test"),
                                              .by = text("operator"), .at_ms = 1};
    if (step->kind == SIM_STEP_ERASE) {
        gs_erasure_write(&erasure, arena, write);
    }
    write->actor = sim_copy_text(arena, actor);
    write->idempotency.present = step->kind == SIM_STEP_OPS;
    memcpy(write->idempotency.key, &step->key, sizeof step->key);
    command->request.write.writes = write;
    command->request.write.count = 1;
    return command;
}
