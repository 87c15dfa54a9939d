#include "node/core/rules/access.h"

#include "node/base/id_subjects.h"
#include "node/core/replica.h"
#include "node/core/rules/readers.h"
#include "node/core/rules/rules.h"
#include "node/core/state/cells.h"
#include "node/core/volatile/volatile.h"
#include "node/model/command.h"
#include "node/model/op_properties.h"

#include <globalstate/fields.h>
#include <globalstate/json.h>
#include <globalstate/traits.h>

#include <stdio.h>
#include <stdlib.h>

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
            (void)gs_readers_reject(key->aggregate_type, key->aggregate_id, &command->problem);
            return gs_id_subjects_explain(&player, &command->problem);
        }
    }
    return 0;
}

/* `ret_names` receives the names of the result. The path must be shorter than the limit. */
static struct gs_path append_name(const struct gs_path *path, struct gs_slice name,
                                  struct gs_slice ret_names[GS_PATH_DEPTH_MAX]) {
    GS_ASSERT(path->depth < GS_PATH_DEPTH_MAX);
    for (uint32_t i = 0; i < path->depth; i++) {
        ret_names[i] = path->names[i];
    }
    ret_names[path->depth] = name;
    return (struct gs_path){.depth = path->depth + 1, .names = ret_names};
}

/* The type of the field that precedes a `{me}`: as stored, or else as declared, or else 0. */
static int find_parent_type(const struct subject *subject, const struct gs_path *parent) {
    const int stored = subject->aggregate != NULL ? gs_aggregate_field(subject->aggregate, parent, NULL) : 0;
    const struct gs_schema_field *declared = gs_schema_find(&subject->rules->schema, parent);
    if (stored != 0 || declared != NULL) {
        return stored != 0 ? stored : (int)declared->type;
    }
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    const struct gs_path own = append_name(parent, gs_player_id(subject->player), names);
    return parent->depth == 0 || gs_schema_find(&subject->rules->schema, &own) != NULL ? GS_TYPE_MAP : 0;
}

/* The one member of a set or leaderboard that a client's operation changes; empty for any other operation. */
static struct gs_slice member_of(const struct gs_op *op) {
    if (gs_op_names_member((int)op->kind)) {
        return op->member;
    }
    if (!gs_op_has(op->kind, GS_OPS_NAMES_ELEMENT) || gs_value_kind(op->value) != GS_KIND_STR) {
        return (struct gs_slice){0};
    }
    struct gs_reader reader;
    gs_reader_init(&reader, op->value.bytes, op->value.length);
    return gs_read_str(&reader, SIZE_MAX);
}

/* Matches `{me}` at `index`: a key in the operation's stored path, or its member if that path ends there. */
static bool matches_me(const struct subject *subject, const struct gs_op *op, const struct gs_path *stored,
                       uint32_t index) {
    const bool is_key = index < stored->depth;
    if (gs_slice_compare(is_key ? stored->names[index] : member_of(op), gs_player_id(subject->player)) != 0) {
        return false;
    }
    const int type = find_parent_type(subject, &(struct gs_path){.depth = index, .names = stored->names});
    return type == 0 || (is_key ? type == GS_TYPE_MAP : gs_access_type_has_members(type));
}

/* Stored names are compared, so every name of a renamed field has the same permissions. */
static bool is_at_or_below(const struct subject *subject, const struct gs_op *op, const struct gs_path *above) {
    struct gs_slice names[2][GS_PATH_DEPTH_MAX];
    const struct gs_path stored = gs_access_resolve(&subject->rules->schema, subject->aggregate, &op->path, names[0]);
    const struct gs_path top = gs_access_resolve(&subject->rules->schema, subject->aggregate, above, names[1]);
    bool matches = stored.depth + 1 >= top.depth;
    for (uint32_t i = 0; i < top.depth && matches; i++) {
        if (gs_slice_is(top.names[i], GS_ACCESS_ME)) {
            matches = matches_me(subject, op, &stored, i);
        } else {
            matches = i < stored.depth &&
                      (gs_slice_is(top.names[i], "*") || gs_slice_compare(top.names[i], stored.names[i]) == 0);
        }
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

/* True if the list is "*", or names a set, a map or an array. Also true when out of memory. */
static bool is_group(const struct subject *subject, const struct gs_access_list *who) {
    bool found = who->anybody;
    for (uint32_t i = 0; i < who->field_count && !found; i++) {
        struct gs_slice names[GS_PATH_DEPTH_MAX];
        const struct gs_path path =
            gs_access_resolve(&subject->rules->schema, subject->aggregate, &who->fields[i], names);
        const int type = gs_aggregate_field(subject->aggregate, &path, NULL);
        found = gs_type_has(type, GS_TRAIT_ROSTER);
        if (type == GS_TYPE_REGISTER) {
            struct gs_buffer value = {0};
            (void)gs_aggregate_field(subject->aggregate, &path, &value);
            found = value.failed != 0 || gs_value_kind(gs_slice_make(value.bytes, value.length)) == GS_KIND_ARRAY;
            gs_buffer_close(&value);
        }
    }
    return found;
}

/* True if a `set` replaces a map with something that lacks one of its keys, or is no map. The map is not scanned. */
static bool removes_keys(const struct subject *subject, const struct gs_op *op) {
    struct gs_slice names[2][GS_PATH_DEPTH_MAX];
    const struct gs_path map = gs_access_resolve(&subject->rules->schema, subject->aggregate, &op->path, names[0]);
    if (map.depth == GS_PATH_DEPTH_MAX || gs_aggregate_field(subject->aggregate, &map, NULL) != GS_TYPE_MAP) {
        return false;
    }
    if (gs_value_kind(op->value) != GS_KIND_MAP) {
        return true;
    }
    struct gs_reader reader;
    uint32_t kept = 0;
    gs_reader_init(&reader, op->value.bytes, op->value.length);
    for (uint32_t left = gs_read_map(&reader, UINT32_MAX); left > 0; left--) {
        const struct gs_path key = append_name(&map, gs_read_str(&reader, SIZE_MAX), names[1]);
        kept += gs_aggregate_field(subject->aggregate, &key, NULL) != 0 ? 1 : 0;
        (void)gs_skip_value(&reader);
    }
    return kept < gs_aggregate_count_entries(subject->aggregate, &map);
}

/* A search of the fields that a `set` removes from a map. */
struct removal {
    const struct subject *subject;
    const struct gs_access_list *who;
    const struct gs_op *op;
    const struct gs_readers *named; /* see gs_readers_list_registers */
    struct gs_reader kept;          /* at the next key of the new value */
    uint32_t kept_left;
    bool is_removed; /* the key of the map at or below which the search is */
};

/* The stored keys must arrive in ascending order, which is also that of the new value's keys. */
static bool keeps_key(struct removal *removal, struct gs_slice key) {
    for (; removal->kept_left > 0; removal->kept_left--) {
        struct gs_reader next = removal->kept;
        const int order = gs_slice_compare(gs_read_str(&next, SIZE_MAX), key);
        if (order >= 0) {
            return order == 0;
        }
        (void)gs_skip_value(&next);
        removal->kept = next;
    }
    return false;
}

/* True if any rule of the type other than "*" admits the player with this `sub`. */
static bool is_listed(const struct removal *removal, struct gs_slice sub) {
    const struct subject *subject = removal->subject;
    const struct gs_schema *schema = &subject->rules->schema;
    const struct gs_access *access = &subject->rules->access;
    const struct gs_player_names player = gs_player_from_sub(sub);
    bool found = gs_readers_include(removal->named, &player);
    for (uint32_t i = 0; i <= access->write_count && !found; i++) {
        const struct gs_access_list *list = i < access->write_count ? &access->writes[i].who : &access->read;
        found = list->by_id && gs_player_has_name(&player, subject->id);
        for (uint32_t j = 0; j < list->field_count && !found; j++) {
            struct gs_slice names[GS_PATH_DEPTH_MAX];
            const struct gs_path path = gs_access_resolve(schema, subject->aggregate, &list->fields[j], names);
            const struct gs_access_list one = {.fields = &list->fields[j], .field_count = 1};
            found = gs_aggregate_field(subject->aggregate, &path, NULL) != GS_TYPE_REGISTER &&
                    gs_access_admits(&one, schema, subject->id, subject->aggregate, &player);
        }
    }
    return found;
}

/* Under the rule "*", every key can be a player's `sub`, unless the schema declares it by name. */
static int find_other_player(void *context, const struct gs_path *path, int type) {
    struct removal *removal = context;
    const struct subject *subject = removal->subject;
    const struct gs_slice key = path->names[path->depth - 1];
    const bool is_top = path->depth == removal->op->path.depth + 1;
    (void)type;
    removal->is_removed = is_top ? !keeps_key(removal, key) : removal->is_removed;
    if (!removal->is_removed || gs_player_has_name(subject->player, key)) {
        return 0;
    }
    const struct gs_schema_field *declared = gs_schema_find(&subject->rules->schema, path);
    const bool is_named = declared != NULL && !gs_slice_is(declared->path.names[path->depth - 1], "*");
    return gs_is_player_id(key) || (is_top && removal->who->anybody && !is_named) || is_listed(removal, key);
}

/* True also when out of memory. */
static bool removes_other_player(const struct subject *subject, const struct gs_access_list *who,
                                 const struct gs_op *op) {
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    const struct gs_path map = gs_access_resolve(&subject->rules->schema, subject->aggregate, &op->path, names);
    struct gs_readers *named = gs_readers_list_registers(subject->rules, subject->aggregate);
    struct removal removal = {.subject = subject, .who = who, .op = op, .named = named};
    gs_reader_init(&removal.kept, op->value.bytes, op->value.length);
    removal.kept_left = gs_value_kind(op->value) == GS_KIND_MAP ? gs_read_map(&removal.kept, UINT32_MAX) : 0;
    const bool found =
        named == NULL || gs_aggregate_visit_fields(subject->aggregate, &map, find_other_player, &removal) != 0;
    free(named);
    return found;
}

/* In a map that a rule opens to a group, a key that names a player belongs to that player. */
static bool needs_unset(const struct subject *subject, const struct gs_access_write *write, const struct gs_op *op) {
    const struct gs_path *path = &write->path;
    return op->kind == GS_OP_SET && subject->aggregate != NULL && op->path.depth == path->depth && path->depth > 0 &&
           !gs_slice_is(path->names[path->depth - 1], "*") && !gs_access_path_has_me(path) &&
           removes_keys(subject, op) && is_group(subject, &write->who) &&
           removes_other_player(subject, &write->who, op);
}

/* Those of the `admitting` rules that list the operation and cover its path. */
static uint64_t find_covering(const struct subject *subject, uint64_t admitting, const struct gs_op *op) {
    uint64_t bits = 0;
    for (uint32_t i = 0; i < GS_ACCESS_PATHS_MAX && admitting >> i != 0; i++) {
        const struct gs_access_write *write = &subject->rules->access.writes[i];
        if ((admitting >> i & 1) != 0 && gs_access_has_op(write->ops, gs_op_name((int)op->kind)) &&
            is_at_or_below(subject, op, &write->path)) {
            bits |= UINT64_C(1) << i;
        }
    }
    return bits;
}

static bool may_apply(const struct subject *subject, uint64_t admitting, const struct gs_op *op) {
    const uint64_t covering = find_covering(subject, admitting, op);
    if (covering == 0) {
        return false;
    }
    for (uint32_t i = 0; i < subject->rules->access.write_count; i++) {
        if ((covering >> i & 1) != 0 && !needs_unset(subject, &subject->rules->access.writes[i], op)) {
            return true;
        }
    }
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    const struct gs_op unset_any = {.kind = GS_OP_UNSET, .path = append_name(&op->path, gs_slice_make("*", 1), names)};
    return find_covering(subject, admitting, &unset_any) != 0;
}

/* Only a player whom a rule admits can conclude from the problem that the aggregate exists. */
static int reject_op(const struct subject *subject, uint64_t admitting, const struct gs_op *op, const char *field,
                     struct gs_write_result *result) {
    if (op->kind == GS_OP_SET && find_covering(subject, admitting, op) != 0) {
        return gs_problem_set(&result->problem, GS_EACCESS, field,
                              "this \"set\" removes a key that may belong to another player, which requires the "
                              "permission \"unset\": keep the key, or add \"unset\" to the \"ops\" of the access rule");
    }
    (void)gs_problem_set(&result->problem, GS_EACCESS, field,
                         "the access rules of the type do not allow this player to use \"%s\" at this path",
                         gs_op_name((int)op->kind));
    return gs_id_subjects_explain(subject->player, &result->problem);
}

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
            return reject_op(subject, admitting, op, field, result);
        }
        changes = changes || !is_guard;
    }
    return changes ? 0
                   : gs_problem_set(&result->problem, GS_EACCESS, "/ops",
                                    "a player's write needs an operation that the access rules of the type allow");
}

int gs_access_admit_write(const struct gs_core *core, struct gs_command *command, uint32_t index) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    if (command->player.length == 0 || command->request.write.call != NULL) {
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
