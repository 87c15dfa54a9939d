#include "node/core/rules/access.h"

#include "node/base/id_subjects.h"
#include "node/base/items.h"
#include "node/core/peers/joining.h"
#include "node/core/replica.h"
#include "node/core/rules/readers.h"
#include "node/core/rules/rules.h"
#include "node/core/state/cells.h"
#include "node/core/volatile/volatile.h"
#include "node/model/command.h"
#include "node/model/op_properties.h"
#include "node/model/paths.h"

#include <globalstate/fields.h>
#include <globalstate/json.h>
#include <globalstate/traits.h>

#include <stdio.h>
#include <stdlib.h>

enum { COMPARED_MAX = 200000 /* stored entries, after which a write's `set` operations may compare no more */ };

/* One player and the present state of one aggregate. */
struct subject {
    const struct gs_player_names *player;
    struct gs_slice id;
    const struct gs_rules *rules;         /* NULL: the type has none */
    const struct gs_aggregate *aggregate; /* NULL: it does not exist, or has expired */
    uint64_t *compared;                   /* counts the stored entries that the `set` operations of a write compare */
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
    return gs_op_has(op->kind, GS_OPS_NAMES_ELEMENT) ? gs_item_text(op->value) : (struct gs_slice){0};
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

/* True if the list is "*", or names a set, a map or an array. */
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
            found = gs_value_kind(gs_slice_make(value.bytes, value.length)) == GS_KIND_ARRAY;
            gs_buffer_close(&value);
        }
    }
    return found;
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

enum owner { OWNER_UNKNOWN, OWNER_NONE, OWNER_SELF, OWNER_OTHER };

/* A search of the stored fields for something of another player that a `set` removes. */
struct removal {
    const struct subject *subject;
    uint64_t admitting;
    const struct gs_access_write *write; /* the rule that allows the `set` */
    struct gs_readers *named;            /* see gs_readers_list_registers; owned, and built on demand */
    struct level {
        struct gs_reader kept; /* at the next key of the field's new value */
        uint32_t kept_left;
        enum owner owner;
    } levels[GS_PATH_DEPTH_MAX + 1]; /* the current field and the maps above it, by depth */
};

/* Returns the key's new value, which is empty if the key is removed. The keys must arrive in ascending order. */
static struct gs_slice next_value(struct level *map, struct gs_slice key) {
    for (; map->kept_left > 0; map->kept_left--) {
        struct gs_reader next = map->kept;
        const int order = gs_slice_compare(gs_read_str(&next, SIZE_MAX), key);
        if (order >= 0) {
            return order == 0 ? gs_skip_value(&next) : (struct gs_slice){0};
        }
        (void)gs_skip_value(&next);
        map->kept = next;
    }
    return (struct gs_slice){0};
}

/* True if any rule of the type other than "*" admits the player with this `sub`. */
static bool is_listed(struct removal *removal, struct gs_slice sub) {
    const struct subject *subject = removal->subject;
    const struct gs_schema *schema = &subject->rules->schema;
    const struct gs_access *access = &subject->rules->access;
    const struct gs_player_names player = gs_player_from_sub(sub);
    if (removal->named == NULL) {
        removal->named = gs_readers_list_registers(subject->rules, subject->aggregate);
    }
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

static bool names_other_player(struct removal *removal, struct gs_slice name) {
    return name.length > 0 && !gs_player_has_name(removal->subject->player, name) &&
           (gs_is_player_id(name) || is_listed(removal, name));
}

/* Under the rule "*", every key of the rule's map can be a player's `sub`, unless the schema declares it by name. A
 * player may have chosen its `sub`, so only its id makes the keys further down its own. */
static enum owner owner_of_key(struct removal *removal, const struct gs_path *path) {
    const struct subject *subject = removal->subject;
    const struct gs_path *rule = &removal->write->path;
    const struct gs_slice key = path->names[path->depth - 1];
    if (path->depth <= rule->depth && !gs_slice_is(rule->names[path->depth - 1], "*")) {
        return OWNER_NONE;
    }
    if (gs_player_has_name(subject->player, key)) {
        return gs_is_player_id(key) ? OWNER_SELF : OWNER_NONE;
    }
    const struct gs_schema_field *declared = gs_schema_find(&subject->rules->schema, path);
    const bool is_named = declared != NULL && !gs_slice_is(declared->path.names[path->depth - 1], "*");
    const bool is_top =
        rule->depth > 0 && path->depth == rule->depth + 1 && !gs_slice_is(rule->names[rule->depth - 1], "*");
    return (is_top && removal->write->who.anybody && !is_named) || names_other_player(removal, key) ? OWNER_OTHER
                                                                                                    : OWNER_NONE;
}

/* A field belongs to the first player that its path names. */
static enum owner find_owner(struct removal *removal, const struct gs_path *path) {
    enum owner owner = OWNER_NONE;
    for (uint32_t depth = 1; depth <= path->depth && owner == OWNER_NONE; depth++) {
        struct level *level = &removal->levels[depth];
        if (level->owner == OWNER_UNKNOWN) {
            level->owner = owner_of_key(removal, &(struct gs_path){.depth = depth, .names = path->names});
        }
        owner = level->owner;
    }
    return owner;
}

static bool permits(const struct removal *removal, enum gs_op_kind kind, const struct gs_path *path) {
    return find_covering(removal->subject, removal->admitting, &(struct gs_op){.kind = kind, .path = *path}) != 0;
}

static int compare_slices(const void *a, const void *b) {
    return gs_slice_compare(*(const struct gs_slice *)a, *(const struct gs_slice *)b);
}

/* Returns the sorted elements of an array, or a leaderboard's members. The caller frees them. */
static struct gs_slice *list_entries(struct gs_slice array, int type, uint32_t *ret_count) {
    struct gs_reader reader;
    gs_reader_init(&reader, array.bytes, array.length);
    reader.nodes_left = UINT32_MAX;
    *ret_count = gs_value_kind(array) == GS_KIND_ARRAY ? gs_read_array(&reader, UINT32_MAX) : 0;
    struct gs_slice *entries = calloc((size_t)*ret_count + 1, sizeof *entries);
    for (uint32_t i = 0; i < *ret_count; i++) {
        entries[i] = gs_skip_value(&reader);
        entries[i] = type == GS_TYPE_LEADERBOARD ? gs_map_get(entries[i], "member") : entries[i];
    }
    qsort(entries, *ret_count, sizeof *entries, compare_slices);
    return entries;
}

/* True if `value` lacks an entry of another player's collection, or a member that names another player. */
static bool removes_entry(struct removal *removal, const struct gs_path *path, int type, struct gs_slice value) {
    const enum owner owner = find_owner(removal, path);
    const bool has_members = gs_access_type_has_members(type);
    if (owner == OWNER_SELF || (owner == OWNER_NONE && !has_members) || permits(removal, GS_OP_UNSET, path) ||
        permits(removal, has_members ? GS_OP_REMOVE : GS_OP_DELETE, path)) {
        return false;
    }
    struct gs_buffer stored = {0};
    uint32_t old_count = 0;
    uint32_t new_count = 0;
    (void)gs_aggregate_field(removal->subject->aggregate, path, &stored);
    struct gs_slice *old = list_entries(gs_slice_make(stored.bytes, stored.length), type, &old_count);
    struct gs_slice *new = list_entries(value, type, &new_count);
    bool found = false;
    *removal->subject->compared += old_count;
    for (uint32_t i = 0, j = 0; !found && i < old_count; i++) {
        while (j < new_count && gs_slice_compare(new[j], old[i]) < 0) {
            j++;
        }
        const bool stays = j < new_count && gs_slice_compare(new[j], old[i]) == 0;
        j += stays;
        found = !stays && (owner == OWNER_OTHER || names_other_player(removal, gs_item_text(old[i])));
    }
    free(old);
    free(new);
    gs_buffer_close(&stored);
    return found;
}

/* True if the field's new `value`, which is empty if the field is removed, needs a permission that the player lacks. */
static bool enter_field(struct removal *removal, const struct gs_path *path, int type, struct gs_slice value) {
    struct level *level = &removal->levels[path->depth];
    gs_reader_init(&level->kept, value.bytes, value.length);
    level->kept.nodes_left = UINT32_MAX;
    level->kept_left = gs_value_kind(value) == GS_KIND_MAP ? gs_read_map(&level->kept, UINT32_MAX) : 0;
    level->owner = OWNER_UNKNOWN;
    ++*removal->subject->compared;
    if (value.length == 0 && find_owner(removal, path) == OWNER_OTHER) {
        return !permits(removal, GS_OP_UNSET, path);
    }
    return type != GS_TYPE_MAP && gs_type_has(type, GS_TRAIT_COLLECTION) && removes_entry(removal, path, type, value);
}

static int visit_field(void *context, const struct gs_path *path, int type) {
    struct removal *removal = context;
    const struct gs_slice value = next_value(&removal->levels[path->depth - 1], path->names[path->depth - 1]);
    return enter_field(removal, path, type, value);
}

/* Under a rule for a group, a `set` removes something of another player only if the player may remove it explicitly. */
static bool lacks_removal(const struct subject *subject, uint64_t admitting, const struct gs_access_write *write,
                          const struct gs_op *op) {
    if (op->kind != GS_OP_SET || subject->aggregate == NULL || gs_access_path_has_me(&write->path)) {
        return false;
    }
    const struct gs_schema *schema = &subject->rules->schema;
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    const struct gs_path path = gs_access_resolve(schema, subject->aggregate, &op->path, names);
    const int type = path.depth > 0 ? gs_aggregate_field(subject->aggregate, &path, NULL) : GS_TYPE_MAP;
    if (!gs_type_has(type, GS_TRAIT_COLLECTION) || !is_group(subject, &write->who)) {
        return false;
    }
    struct removal removal = {.subject = subject, .admitting = admitting, .write = write};
    struct gs_arena arena = {0};
    struct gs_slice value = op->value;
    const bool lacks =
        !permits(&removal, GS_OP_UNSET, &path) &&
        ((path.depth == 0 && gs_value_kind(value) == GS_KIND_MAP &&
          gs_schema_store_document(schema, subject->aggregate, &arena, &value, &(struct gs_problem){0}) != 0) ||
         enter_field(&removal, &path, type, value) ||
         gs_aggregate_visit_fields(subject->aggregate, &path, visit_field, &removal) != 0);
    gs_arena_close(&arena);
    free(removal.named);
    return lacks;
}

static bool may_apply(const struct subject *subject, uint64_t admitting, const struct gs_op *op) {
    const uint64_t covering = find_covering(subject, admitting, op);
    for (uint32_t i = 0; i < GS_ACCESS_PATHS_MAX && covering >> i != 0; i++) {
        if ((covering >> i & 1) != 0 && !lacks_removal(subject, admitting, &subject->rules->access.writes[i], op)) {
            return true;
        }
    }
    return false;
}

/* Only a player whom a rule admits can conclude from the problem that the aggregate exists. */
static int reject_op(const struct subject *subject, uint64_t admitting, const struct gs_op *op, const char *field,
                     struct gs_write_result *result) {
    if (op->kind == GS_OP_SET && find_covering(subject, admitting, op) != 0) {
        return gs_problem_set(&result->problem, GS_EACCESS, field,
                              "this \"set\" removes something that may belong to another player, which requires the "
                              "permission \"unset\": keep it, or add \"unset\" to the \"ops\" of the access rule");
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
        const uint64_t compared = *subject->compared;
        if (is_guard ? !result->may_read : !may_apply(subject, admitting, op)) {
            char field[GS_PROBLEM_FIELD_MAX];
            (void)snprintf(field, sizeof field, "/ops/%u", (unsigned)i);
            return reject_op(subject, admitting, op, field, result);
        }
        if (compared > COMPARED_MAX && *subject->compared > compared) { /* each `set` is compared with the old state */
            return gs_problem_set(&result->problem, GS_ETOOBIG, "/ops",
                                  "the write replaces shared collections too often: set each of them only once");
        }
        changes = changes || !is_guard;
    }
    return changes ? 0
                   : gs_problem_set(&result->problem, GS_EACCESS, "/ops",
                                    "a player's write needs an operation that the access rules of the type allow");
}

/* Returns a field that a rule names, and in which the operation could undo a concurrent removal, or NULL. */
static const struct gs_path *find_endangered(const struct subject *subject, const struct gs_op *op) {
    const struct gs_schema *schema = &subject->rules->schema;
    struct gs_slice names[2][GS_PATH_DEPTH_MAX];
    const struct gs_path written = gs_access_resolve(schema, subject->aggregate, &op->path, names[0]);
    const struct gs_path *field = NULL;
    for (uint32_t i = 0; op->kind != GS_OP_REQUIRE && (field = gs_access_field(&subject->rules->access, i)) != NULL;
         i++) {
        const struct gs_path stored = gs_access_resolve(schema, subject->aggregate, field, names[1]);
        if (gs_paths_overlap(&written, &stored) &&
            gs_access_may_restore(schema, field, gs_characters_of(gs_op_name((int)op->kind)))) {
            return field;
        }
    }
    return NULL;
}

/* Only a stored schema can allow such a write, because a deployment rejects it. */
static int check_removals(const struct gs_core *core, const struct subject *subject,
                          const struct gs_write_change *change, struct gs_problem *problem) {
    const bool is_safe = subject->rules->at_home || subject->rules->volatile_ttl_ms > 0;
    for (uint32_t i = 0; !is_safe && i < change->op_count; i++) {
        const struct gs_path *field = find_endangered(subject, &change->ops[i]);
        if (field != NULL && gs_joining_has_others(core)) {
            struct gs_buffer pointer = {0};
            gs_path_write(field, &pointer);
            (void)gs_problem_set(problem, GS_EACCESS, "/ops",
                                 "players cannot write \"%.*s\", because it grants access, and the write could undo a "
                                 "removal in another region: the type's schema needs \"writes\":\"home\"",
                                 (int)(pointer.length < 64 ? pointer.length : 64), (const char *)pointer.bytes);
            gs_buffer_close(&pointer);
            return GS_EACCESS;
        }
    }
    return 0;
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
    struct subject subject = find_subject(core, &player, change->aggregate_type, change->aggregate_id);
    subject.compared = &(uint64_t){0};
    result->may_read = may_read(&subject);
    result->error = check_ops(&subject, change, result);
    result->error = result->error != 0 ? result->error : check_removals(core, &subject, change, &result->problem);
    return result->error;
}
