#include "node/core/rules/access.h"

#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/volatile/volatile.h"
#include "node/model/command.h"

#include <stdio.h>

/* One player and the present state of one aggregate. */
struct subject {
    const struct gs_player_names *player;
    struct gs_slice id;
    const struct gs_rules *rules;         /* NULL: the type has none */
    const struct gs_aggregate *aggregate; /* NULL: it does not exist, or has expired */
};

const struct gs_aggregate *gs_access_state(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    const struct gs_aggregate *aggregate = NULL;
    if (gs_volatile_ttl_ms(core, type) > 0) {
        const struct gs_volatile_cell *cell = gs_volatile_find(core, type, id);
        aggregate = cell != NULL ? cell->aggregate : NULL;
    } else {
        const struct gs_cell *cell = gs_cell_find(core, type, id);
        aggregate = cell != NULL && !cell->expired ? cell->aggregate : NULL;
    }
    return aggregate != NULL && gs_aggregate_exists(aggregate) ? aggregate : NULL;
}

static struct subject find_subject(const struct gs_core *core, const struct gs_player_names *player,
                                   struct gs_slice type, struct gs_slice id) {
    return (struct subject){
        .player = player, .id = id, .rules = gs_rules_find(core, type), .aggregate = gs_access_state(core, type, id)};
}

static bool admits(const struct subject *subject, const struct gs_access_list *list) {
    return gs_access_admits(list, &subject->rules->schema, subject->id, subject->aggregate, subject->player);
}

static bool may_read(const struct subject *subject) {
    return subject->rules != NULL && admits(subject, &subject->rules->access.read);
}

bool gs_access_may_read(const struct gs_core *core, struct gs_slice player, struct gs_slice type, struct gs_slice id) {
    const struct gs_player_names names = gs_player_from_sub(player);
    const struct subject subject = find_subject(core, &names, type, id);
    return may_read(&subject);
}

int gs_access_admit_read(const struct gs_core *core, struct gs_command *command) {
    GS_ASSERT_KIND(command, GS_COMMAND_READ);
    if (command->player.length == 0) {
        return 0;
    }
    const struct gs_player_names player = gs_player_from_sub(command->player);
    for (uint32_t i = 0; i < command->request.read.count; i++) {
        const struct gs_read_key *key = &command->request.read.keys[i];
        const struct subject subject = find_subject(core, &player, key->aggregate_type, key->aggregate_id);
        if (!may_read(&subject)) {
            return gs_readers_reject(key->aggregate_type, key->aggregate_id, &command->problem);
        }
    }
    return 0;
}

/* Stored names are compared, so every name of a renamed field has the same permissions. */
static bool is_at_or_below(const struct subject *subject, const struct gs_path *path, const struct gs_path *above) {
    struct gs_slice names[2][GS_PATH_DEPTH_MAX];
    const struct gs_path stored = gs_access_resolve(&subject->rules->schema, subject->aggregate, path, names[0]);
    const struct gs_path top = gs_access_resolve(&subject->rules->schema, subject->aggregate, above, names[1]);
    bool matches = stored.depth >= top.depth;
    for (uint32_t i = 0; i < top.depth && matches; i++) {
        matches = gs_slice_is(top.names[i], "*") || gs_slice_compare(top.names[i], stored.names[i]) == 0;
    }
    return matches;
}

/* The rules of `write` that admit the player, one bit each. Only the rule "id" creates, and only a volatile one. */
static uint64_t find_admitting(const struct subject *subject) {
    _Static_assert(GS_ACCESS_PATHS_MAX <= 64, "each path has a bit");
    uint64_t bits = 0;
    for (uint32_t i = 0; subject->rules != NULL && i < subject->rules->access.write_count; i++) {
        const struct gs_access_list *who = &subject->rules->access.writes[i].who;
        const bool creates =
            subject->rules->volatile_ttl_ms > 0 && who->by_id && gs_player_has_name(subject->player, subject->id);
        bits |= creates || (subject->aggregate != NULL && admits(subject, who)) ? UINT64_C(1) << i : 0;
    }
    return bits;
}

static bool may_apply(const struct subject *subject, uint64_t admitting, const struct gs_op *op) {
    for (uint32_t i = 0; i < GS_ACCESS_PATHS_MAX && admitting >> i != 0; i++) {
        const struct gs_access_write *write = &subject->rules->access.writes[i];
        if ((admitting >> i & 1) != 0 && gs_access_has_op(write->ops, gs_op_name((int)op->kind)) &&
            is_at_or_below(subject, &op->path, &write->path)) {
            return true;
        }
    }
    return false;
}

/* The problem does not say whether the aggregate exists, or which rule has failed. */
static int check_ops(const struct subject *subject, const struct gs_write_change *change,
                     struct gs_write_result *result) {
    const uint64_t admitting = find_admitting(subject);
    bool changes = false;
    for (uint32_t i = 0; i < change->op_count; i++) {
        const struct gs_op *op = &change->ops[i];
        const bool is_guard = op->kind == GS_OP_REQUIRE;
        if (is_guard ? !result->may_read : !may_apply(subject, admitting, op)) {
            char field[GS_PROBLEM_FIELD_MAX];
            (void)snprintf(field, sizeof field, "/ops/%u", (unsigned)i);
            return gs_problem_set(&result->problem, GS_EACCESS, field,
                                  "the access rules of the type do not allow this player to use \"%s\" at this path",
                                  gs_op_name((int)op->kind));
        }
        changes = changes || !is_guard;
    }
    return changes ? 0
                   : gs_problem_set(&result->problem, GS_EACCESS, "/ops",
                                    "a player's write needs an operation that the access rules of the type allow");
}

int gs_access_admit_write(const struct gs_core *core, struct gs_command *command, uint32_t index) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    if (command->player.length == 0) {
        return 0;
    }
    const struct gs_write *write = &command->request.write.writes[index];
    struct gs_write_result *result = &command->result.write.items[index];
    /* Writes of a batch would have to be evaluated against each other's results. */
    if (command->request.write.count != 1 || write->change_count != 1 || write->changes[0].kind != GS_WRITE_OPS) {
        result->error = gs_problem_set(&result->problem, GS_EACCESS, NULL, "a player can only patch one aggregate");
        return result->error;
    }
    const struct gs_write_change *change = &write->changes[0];
    const struct gs_player_names player = gs_player_from_sub(command->player);
    const struct subject subject = find_subject(core, &player, change->aggregate_type, change->aggregate_id);
    result->may_read = may_read(&subject);
    result->error = check_ops(&subject, change, result);
    return result->error;
}
