/* How a `set` becomes changes: of a scalar or array, of an object member by member, and on fields of other types. */
#include "crdt/aggregate/preparing.h"
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"

#include <globalstate/json.h>

#include <stdio.h>

static int unset(struct gs_preparing *preparing, const struct gs_path *path) {
    return gs_preparing_resolve(preparing, &(struct gs_op){.kind = GS_OP_UNSET, .path = *path});
}

static int make_map(struct gs_preparing *preparing, const struct gs_path *path) {
    struct gs_change change = {.kind = GS_OP_MAKE_MAP, .path = *path};
    return gs_preparing_emit(preparing, &change);
}

/* Names that the map shows and the object lacks, copied: unsetting them frees the fields. */
static int list_surplus(struct gs_preparing *preparing, const struct gs_dot_map *map, uint32_t depth,
                        struct gs_slice object, struct gs_slice **ret_names, uint32_t *ret_count) {
    uint32_t count = gs_dot_map_count(map);
    struct gs_slice *names = gs_arena_alloc(preparing->arena, ((size_t)count + 1) * sizeof(*names));
    if (!names) {
        return GS_ENOMEM;
    }
    struct gs_reader reader = gs_value_open(object);
    uint32_t keys_left = gs_read_map(&reader, UINT32_MAX);
    struct gs_slice key = {0};
    bool has_key = false;
    uint32_t surplus = 0;
    for (struct gs_field *f = NULL; (f = gs_level_next_shown(map, f, depth));) {
        struct gs_slice name = gs_field_name(f);
        while ((!has_key || gs_slice_compare(key, name) < 0) && keys_left > 0) {
            key = gs_read_str(&reader, SIZE_MAX);
            gs_read_nested(&reader);
            has_key = true;
            keys_left--;
        }
        if (!has_key || gs_slice_compare(key, name) != 0) {
            const uint8_t *copy = gs_arena_copy(preparing->arena, name.bytes, name.length);
            if (!copy) {
                return GS_ENOMEM;
            }
            names[surplus++] = gs_slice_make(copy, name.length);
        }
    }
    *ret_names = names;
    *ret_count = surplus;
    return 0;
}

static int unset_names(struct gs_preparing *preparing, const struct gs_path *path, const struct gs_slice *names,
                       uint32_t count) {
    int error = 0;
    for (uint32_t i = 0; i < count && error == 0; i++) {
        struct gs_path below;
        error = gs_path_append(path, names[i], preparing->arena, &below);
        error = error != 0 ? error : unset(preparing, &below);
    }
    return error;
}

/* True for a root with an expiry time or timers, which are not removed together with its visible fields. */
static bool has_hidden(const struct gs_path *path, const struct gs_dot_map *map) {
    return path->depth == 0 && gs_dot_map_shown(map, gs_expiry_path.names[0]);
}

/* Appends the op that sets a register below `parent` to its present value. Other fields and NULL are ignored. */
static int save_register(const struct gs_field *field, const struct gs_path *parent, struct gs_op_list *list) {
    const struct gs_entry *entry =
        field && field->type == GS_TYPE_REGISTER ? gs_store_fun_latest(&field->store.fun) : NULL;
    if (!entry) {
        return 0;
    }
    struct gs_path path;
    struct gs_slice name = gs_field_name(field);
    struct gs_slice value = gs_entry_value(entry);
    name.bytes = gs_arena_copy(list->arena, name.bytes, name.length);
    value.bytes = gs_arena_copy(list->arena, value.bytes, value.length);
    int error = name.bytes && value.bytes ? gs_path_append(parent, name, list->arena, &path) : GS_ENOMEM;
    return error != 0 ? error : gs_op_list_push(list, GS_OP_SET, &path, value);
}

static int save_hidden(const struct gs_dot_map *root, struct gs_op_list *list) {
    const struct gs_dot_map *timers = gs_root_timers(root);
    int error = save_register(gs_dot_map_find_alive(root, gs_expiry_path.names[0], GS_TYPE_REGISTER),
                              &(struct gs_path){0}, list);
    for (const struct gs_field *f = NULL; timers && error == 0 && (f = gs_dot_map_next_alive(timers, f));) {
        error = save_register(f, &gs_expiry_path, list);
    }
    return error;
}

/* Takes the map away and makes it again. */
static int empty_at_once(struct gs_preparing *preparing, const struct gs_path *path, const struct gs_dot_map *map) {
    struct gs_op_list hidden = {.arena = preparing->arena};
    if (has_hidden(path, map) && save_hidden(map, &hidden) != 0) {
        return GS_ENOMEM;
    }
    int error =
        gs_preparing_resolve(preparing, &(struct gs_op){.kind = GS_OP_UNSET, .path = *path, .type = GS_TYPE_MAP});
    error = error != 0 ? error : make_map(preparing, path);
    return error != 0 ? error : gs_preparing_resolve_list(preparing, &hidden);
}

static int set_new_member(struct gs_preparing *preparing, const struct gs_path *path, struct gs_slice value);

/* How a map that is being set relates to the state. Nothing is in or below a new map, and nothing reads it later, so
 * the scratch need not see its registers, counters and nested maps. */
enum newness {
    MAP_ANY,
    MAP_NEW,
    MAP_NEW_IN_DOCUMENT, /* from here on, the encoding has been checked with the enclosing object */
    MAP_IN_NEW
};

/* Sets a map's members; `map` is what is there, NULL if nothing is. What the object lacks goes last: a map without
 * presence would vanish in between, and a field of another type under its name would then be in the way. */
static int set_members(struct gs_preparing *preparing, const struct gs_path *path, const struct gs_dot_map *map,
                       struct gs_slice object, enum newness newness) {
    struct gs_reader reader = gs_value_open(object);
    uint32_t count = gs_read_map(&reader, UINT32_MAX);
    if (count > 0 && path->depth == GS_PATH_DEPTH_MAX) {
        return gs_preparing_fail(preparing, GS_EDEPTH, "/value", path,
                                 "would contain maps nested deeper than the limit of 16 path segments");
    }
    int error = 0;
    /* A part cannot set hidden fields again, and a base version may have timers that have fired since. */
    bool cannot_restore = preparing->left < SIZE_MAX || (preparing->now && map && gs_root_timers(map));
    /* An expiry time that is set again would win over a concurrent renewal. */
    cannot_restore = cannot_restore || preparing->stamp->retains_expiry ||
                     (map && path->depth == 0 && !gs_root_has_plain_expiry(map));
    if (map && count == 0 && gs_dot_map_count(map) > GS_OPS_PER_EVENT_MAX &&
        !(cannot_restore && has_hidden(path, map))) {
        return empty_at_once(preparing, path, map);
    }
    if (!map || (count == 0 && map->presence.count == 0)) {
        struct gs_dot_map *scratch = preparing->scratch;
        preparing->scratch = newness == MAP_IN_NEW ? NULL : scratch;
        error = make_map(preparing, path);
        preparing->scratch = scratch;
    }
    struct gs_slice *surplus = NULL;
    uint32_t surplus_count = 0;
    if (error == 0 && map) {
        error = list_surplus(preparing, map, path->depth, object, &surplus, &surplus_count);
    }
    for (uint32_t i = 0; i < count && error == 0; i++) {
        struct gs_path below;
        struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        struct gs_slice value = newness >= MAP_NEW_IN_DOCUMENT ? gs_skip_value(&reader) : gs_read_nested(&reader);
        if (reader.error != 0) {
            return gs_preparing_fail(preparing, GS_EINVAL, "/value", path, "is set to a value that is not canonical");
        }
        error = gs_path_append(path, name, preparing->arena, &below);
        if (error == 0 && (error = gs_path_check(&(struct gs_path){.depth = 1, .names = &name})) != 0) {
            gs_preparing_fail(preparing, error, "/value", path, gs_path_error_message(error));
        }
        if (error == 0 && below.depth == 1 && gs_expiry_is_at(&below)) {
            error = gs_preparing_fail(preparing, GS_EPATH, "/value", &below, gs_expiry_reserved);
        }
        if (error == 0) {
            error = newness == MAP_ANY ? gs_preparing_set(preparing, &below, value, true)
                                       : set_new_member(preparing, &below, value);
        }
    }
    return error != 0 ? error : unset_names(preparing, path, surplus, surplus_count);
}

/* Why a value does not fit a type, for a person. `list`: what was found on the way there; may be NULL. */
static int refuse_value(struct gs_preparing *preparing, const struct gs_path *path, int type, int error,
                        const struct gs_op_list *list) {
    if (error == GS_EOVERFLOW) {
        return gs_preparing_fail(preparing, error, "/value", path, "cannot reach this value with one 64-bit increment");
    }
    if (error != GS_ETYPE) {
        return error;
    }
    if (list && list->reason[0]) {
        return gs_preparing_fail(preparing, error, "/value", path, list->reason);
    }
    char message[120];
    const char *takes = gs_type_find(type)->takes;
    snprintf(message, sizeof(message), "is of type %s, which %s%s", gs_type_name(type),
             takes ? "can only be set to " : "cannot hold this value", takes ? takes : "");
    return gs_preparing_fail(preparing, error, "/value", path, message);
}

/* True if nothing is under the name, and neither a later op nor an initial value of the schema can read it. */
static bool is_new_and_unread(const struct gs_preparing *preparing, const struct gs_path *path,
                              const struct gs_place *place) {
    const struct gs_schema *schema = preparing->stamp->schema;
    bool is = preparing->scratch && !preparing->now && preparing->number + 1 == preparing->op_count &&
              !(place->parent && gs_dot_map_next_named(place->parent, place->name, NULL));
    for (uint32_t i = 0; is && schema && i < schema->count; i++) {
        is = !gs_schema_gives(&schema->fields[i]) ||
             gs_slice_compare(schema->fields[i].path.names[0], path->names[0]) != 0;
    }
    return is;
}

static int set_map(struct gs_preparing *preparing, const struct gs_path *path, const struct gs_place *place,
                   struct gs_slice object, bool in_document) {
    const struct gs_field *map = place->parent ? gs_dot_map_find_alive(place->parent, place->name, GS_TYPE_MAP) : NULL;
    if (!map && place->shown && place->shown->type != GS_TYPE_REGISTER) {
        return refuse_value(preparing, path, place->shown->type, GS_ETYPE, NULL);
    }
    const struct gs_schema_field *wanted = place->shown ? NULL : gs_schema_find(preparing->stamp->schema, path);
    if (wanted && wanted->type != GS_TYPE_MAP) {
        return refuse_value(preparing, path, (int)wanted->type, GS_ETYPE, NULL);
    }
    const enum newness newness = !is_new_and_unread(preparing, path, place) ? MAP_ANY
                                 : in_document                              ? MAP_NEW_IN_DOCUMENT
                                                                            : MAP_NEW;
    int error = !map && place->shown ? unset(preparing, path) : 0;
    return error != 0 ? error : set_members(preparing, path, map ? map->store.map : NULL, object, newness);
}

/* A value on any type but map and register: the ops that lead there. */
static int set_by_diff(struct gs_preparing *preparing, const struct gs_path *path, const struct gs_field *field,
                       struct gs_slice value) {
    struct gs_op_list list = {.arena = preparing->arena};
    int error = gs_field_lead_to(field, path, value, &list);
    return error != 0 ? refuse_value(preparing, path, field->type, error, &list)
                      : gs_preparing_resolve_list(preparing, &list);
}

/* A value where nothing is yet, and the schema says what is to be: made, then led to the value. */
static int set_new(struct gs_preparing *preparing, const struct gs_path *path, const struct gs_place *place,
                   const struct gs_schema_field *wanted, struct gs_slice value) {
    struct gs_op_list list = {.arena = preparing->arena};
    union gs_store empty;
    struct gs_dot_map empty_map = {0};
    memset(&empty, 0, sizeof(empty));
    if (gs_type_find((int)wanted->type)->open) {
        empty.map = &empty_map;
    }
    bool created_first = gs_type_find((int)wanted->type)->needs_create;
    int error = created_first ? 0 : gs_type_find((int)wanted->type)->diff(&empty, path, value, &list);
    if (error != 0) {
        return refuse_value(preparing, path, (int)wanted->type, error, &list);
    }
    if (list.count == 0) {
        int64_t initial = wanted->initial;
        bool is_first = wanted->once && gs_whole_read(value, &initial) && initial >= wanted->bound;
        error = gs_preparing_create_wanted(preparing, path, place, wanted, is_first ? initial : wanted->initial);
    }
    struct gs_dot_map *scratch = preparing->scratch;
    if (list.count == 1 && place->parent && place->parent->presence.count > 0 &&
        is_new_and_unread(preparing, path, place)) {
        preparing->scratch = NULL; /* such as the insertion of a whole list */
    }
    error = error != 0 ? error : gs_preparing_resolve_list(preparing, &list);
    preparing->scratch = scratch;
    return error != 0 || !created_first ? error : gs_preparing_set(preparing, path, value, true);
}

static int set_new_member(struct gs_preparing *preparing, const struct gs_path *path, struct gs_slice value) {
    const struct gs_schema_field *wanted = gs_schema_find(preparing->stamp->schema, path);
    const enum gs_kind kind = gs_value_kind(value);
    const int type = wanted ? (int)wanted->type : kind == GS_KIND_MAP ? GS_TYPE_MAP : GS_TYPE_REGISTER;
    if (type == GS_TYPE_MAP && kind == GS_KIND_MAP) {
        return set_members(preparing, path, NULL, value, MAP_IN_NEW);
    }
    const bool is_one_change = type == GS_TYPE_COUNTER ? kind == GS_KIND_INT
                                                       : type == GS_TYPE_REGISTER && kind != GS_KIND_MAP &&
                                                             (kind != GS_KIND_ARRAY || gs_value_is_readable(value));
    if (!is_one_change) {
        return gs_preparing_set(preparing, path, value, true);
    }
    const struct gs_op op = {
        .kind = type == GS_TYPE_COUNTER ? GS_OP_INCREMENT : GS_OP_SET, .path = *path, .value = value};
    struct gs_dot_map *scratch = preparing->scratch;
    preparing->scratch = NULL;
    const int error = gs_preparing_resolve_field(preparing, &op, (int)op.kind, NULL);
    preparing->scratch = scratch;
    return error;
}

int gs_preparing_set(struct gs_preparing *preparing, const struct gs_path *path, struct gs_slice value,
                     bool in_document) {
    bool is_map = gs_value_kind(value) == GS_KIND_MAP;
    if (path->depth == 0) {
        const struct gs_dot_map *root = gs_root_is_alive(preparing->view) ? preparing->view : NULL;
        return is_map ? set_members(preparing, path, root, value, MAP_ANY)
                      : gs_preparing_fail(preparing, GS_ETYPE, "/value", path,
                                          "is the aggregate itself and can only be set to an object");
    }
    struct gs_place place;
    int error = gs_preparing_find(preparing, path, &place);
    if (error != 0) {
        return error;
    }
    if (is_map) {
        return set_map(preparing, path, &place, value, in_document);
    }
    if (!gs_value_is_readable(value)) {
        return gs_preparing_fail(preparing, GS_EDEPTH, "/value", path,
                                 "is set to a value nested deeper than 16 levels");
    }
    const struct gs_schema_field *declared =
        place.shown && place.shown->type == GS_TYPE_MAP ? gs_schema_find(preparing->stamp->schema, path) : NULL;
    if (declared && declared->type != GS_TYPE_MAP && declared->type != GS_TYPE_REGISTER) {
        /* The value replaces the map, so it makes a new field, which gets the declared type. */
        error = unset(preparing, path);
        error = error != 0 ? error : gs_preparing_find(preparing, path, &place);
        if (error != 0) {
            return error;
        }
    }
    struct gs_op op = {.kind = GS_OP_SET, .path = *path, .value = value};
    const struct gs_schema_field *wanted = place.shown ? NULL : gs_schema_find(preparing->stamp->schema, path);
    int type = place.shown ? place.shown->type : wanted ? (int)wanted->type : GS_TYPE_REGISTER;
    int kind = gs_type_set_kind(type, in_document);
    if (kind >= 0) {
        return gs_preparing_resolve_field(preparing, &op, kind, place.shown);
    }
    if (type == GS_TYPE_MAP && wanted) {
        return gs_preparing_fail(preparing, GS_ETYPE, "/value", path,
                                 "is declared as a map and can only be set to an object");
    }
    if (type == GS_TYPE_MAP) {
        error = unset(preparing, path);
        return error != 0 ? error : gs_preparing_resolve_field(preparing, &op, GS_OP_SET, NULL);
    }
    if (wanted) {
        return set_new(preparing, path, &place, wanted, value);
    }
    return set_by_diff(preparing, path, place.shown, value);
}
