/* Rollbacks in worlds of mixed versions: counters below /cnt are led back to how some node showed them once, by several
 * nodes at a time. That all come to the same is for the checks of every world. The same rollbacks restore the
 * `once` names of /reward, which is checked here. */
#include "tests/simulation/checks.h"

#include <stdio.h>
#include <string.h>

struct look {
    uint8_t digit;
    struct gs_aggregate *copy;
};

static int copy_aggregate(void *context, struct gs_slice type, struct gs_slice id, uint64_t version,
                          const struct gs_aggregate *aggregate) {
    struct look *look = context;
    (void)version;
    if (sim_is_internal(type) || id.bytes[0] != look->digit) {
        return 0;
    }
    look->copy = gs_aggregate_clone(aggregate, NULL);
    return 1;
}

static const struct gs_slice reward = {(const uint8_t *)"reward", 6};

/* An origin that no node has. */
static struct gs_stamp probe(uint64_t seq) {
    return (struct gs_stamp){.origin = {{0xff}}, .seq = seq, .clock = 1};
}

static bool would_count(const struct gs_aggregate *aggregate, unsigned gift) {
    static const uint8_t one = 1;
    char name[16];
    snprintf(name, sizeof name, "gift-%u", gift);
    const struct gs_op op = {.kind = GS_OP_INCREMENT_ONCE,
                             .path = {.depth = 1, .names = &reward},
                             .value = gs_slice_make(&one, 1),
                             .member = gs_slice_make(name, strlen(name))};
    const struct gs_stamp stamp = probe(2);
    struct gs_arena arena = {0};
    struct gs_delta delta = {0};
    bool counts = gs_aggregate_prepare(aggregate, &op, 1, &stamp, "", &arena, &delta, NULL) == 0 && delta.count > 0;
    gs_arena_close(&arena);
    return counts;
}

/* After the rollback a name that was unused counts. One that was used does not, unless only another node had used it.
 */
static void check_names(struct sim_world *world, const struct gs_aggregate *now, const struct gs_aggregate *past,
                        const struct gs_write_change *change) {
    const struct gs_stamp stamp = probe(1);
    struct gs_aggregate *after = gs_aggregate_clone(now, NULL);
    struct gs_arena arena = {0};
    struct gs_delta delta;
    bool applied = gs_aggregate_prepare(now, change->ops, change->op_count, &stamp, "", &arena, &delta, NULL) == 0 &&
                   gs_aggregate_apply(after, &delta) == 0;
    for (unsigned gift = 0; applied && gift < SIM_GIFTS; gift++) {
        bool then = would_count(past, gift);
        if (would_count(after, gift) != then && (then || !would_count(now, gift))) {
            sim_fail(world, "names: gift-%u of t/%c was %s, and is not after the rollback", gift,
                     change->aggregate_id.bytes[0], then ? "unused" : "used");
        }
    }
    gs_arena_close(&arena);
    gs_aggregate_free(after);
}

void sim_once_add_reward(struct gs_command *command) {
    struct gs_write_change *change = (struct gs_write_change *)command->request.write.writes[0].changes;
    struct gs_op *ops = gs_arena_alloc(&command->arena, 2 * sizeof *ops);
    ops[0] = ops[1] = change->ops[0];
    ops[1].path = (struct gs_path){.depth = 1, .names = &reward};
    change->ops = ops;
    change->op_count = 2;
}

void sim_once_name_change(struct gs_command *command) {
    struct gs_write_change *change = (struct gs_write_change *)command->request.write.writes[0].changes;
    struct gs_op *ops = (struct gs_op *)change->ops;
    change->once = ops[0].member;
    ops[0].kind = GS_OP_INCREMENT;
    ops[0].member = (struct gs_slice){0};
}

void sim_once_lead_back(struct sim_world *world, const struct sim_node *node, struct gs_command *command) {
    struct gs_write_change *change = (struct gs_write_change *)command->request.write.writes[0].changes;
    struct look look = {.digit = change->aggregate_id.bytes[0]};
    struct gs_aggregate **kept = &world->kept[look.digit - '0'];
    struct gs_op *ops = NULL;
    uint32_t count = 0;
    gs_core_visit(node->core, copy_aggregate, &look);
    change->op_count = 0;
    if (look.copy != NULL && *kept != NULL &&
        gs_aggregate_inverse(look.copy, *kept, &command->arena, &ops, &count, NULL) == 0 &&
        gs_aggregate_inverse_names(look.copy, *kept, &command->arena, &ops, &count) == 0) {
        const char *exemption = NULL;
        for (uint32_t i = 0; i < count; i++) {
            if (ops[i].path.depth == 0) { /* It would reset /n, whose sum is checked. */
                exemption = "the rollback deletes the whole aggregate, which clients leave out";
            }
            if ((ops[i].once != NULL && gs_slice_is(ops[i].path.names[0], "cnt")) ||
                (ops[i].path.depth > 0 && gs_slice_compare(ops[i].path.names[0], reward) == 0)) {
                ops[change->op_count++] = ops[i];
            }
        }
        change->ops = ops;
        if (sim_judges(world, SIM_CHECK_NAMES, exemption)) {
            check_names(world, look.copy, *kept, change);
        }
    }
    if (*kept == NULL || sim_chance(&world->rng, 30)) {
        gs_aggregate_free(*kept);
        *kept = look.copy;
    } else {
        gs_aggregate_free(look.copy);
    }
}

void sim_once_close(struct sim_world *world) {
    for (uint32_t i = 0; i < SIM_AGGREGATES; i++) {
        gs_aggregate_free(world->kept[i]);
    }
}
