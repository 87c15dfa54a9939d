#include "node/cli/backend/generate/model.h"

#include "node/base/items.h"
#include "node/core/rules/rules.h"
#include "node/model/action.h"

#include <globalstate/json.h>
#include <globalstate/traits.h>

#include <stdlib.h>
#include <string.h>

/* A tree without inherited members always has fewer fields. With them, its size can be exponential in its depth. */
enum { TREE_FIELDS_MAX = 2 * GS_SCHEMA_FIELDS_MAX * GS_PATH_DEPTH_MAX };

/* Regions can exceed a counter's limits together, so this bound leaves a wide margin below 2^53. */
static const double small_limit_max = 1e14;

struct builder {
    struct gs_arena *arena;
    const struct gs_schema *schema;
    bool inherits; /* a named map also gets the members that are declared for its wildcard sibling */
    uint32_t field_count;
    struct gs_slice path[GS_PATH_DEPTH_MAX];
};

static const struct {
    const char *name;
    bool is_generic;
} classes[] = {
    [GS_GEN_UNDECLARED] = {"UndeclaredField", false},
    [GS_GEN_MAP] = {"MapField", false},
    [GS_GEN_REGISTER] = {"RegisterField", true},
    [GS_GEN_MULTI_REGISTER] = {"MultiRegisterField", true},
    [GS_GEN_COUNTER] = {"CounterField", false},
    [GS_GEN_BOUNDED_COUNTER] = {"BoundedCounterField", false},
    [GS_GEN_MAX] = {"MaxField", true},
    [GS_GEN_MIN] = {"MinField", true},
    [GS_GEN_FLAG] = {"FlagField", false},
    [GS_GEN_SET] = {"SetField", true},
    [GS_GEN_LIST] = {"ListField", true},
    [GS_GEN_LOG] = {"LogField", true},
    [GS_GEN_LEADERBOARD] = {"LeaderboardField", false},
    [GS_GEN_ESTIMATE] = {"HyperLogLogField", false},
};

/* The kind of each field type, and its value if no rule restricts it. */
static const struct {
    enum gs_gen_kind kind;
    enum gs_gen_value value;
} types[] = {
    [GS_TYPE_MAP] = {GS_GEN_MAP, GS_GEN_JSON},
    [GS_TYPE_LIST] = {GS_GEN_LIST, GS_GEN_JSON},
    [GS_TYPE_SET] = {GS_GEN_SET, GS_GEN_SCALAR},
    [GS_TYPE_SET_RW] = {GS_GEN_SET, GS_GEN_SCALAR},
    [GS_TYPE_BOUNDED_COUNTER] = {GS_GEN_BOUNDED_COUNTER, GS_GEN_INTEGER},
    [GS_TYPE_COUNTER] = {GS_GEN_COUNTER, GS_GEN_INTEGER},
    [GS_TYPE_LEADERBOARD] = {GS_GEN_LEADERBOARD, GS_GEN_SCORE},
    [GS_TYPE_MAX] = {GS_GEN_MAX, GS_GEN_ANY_NUMBER},
    [GS_TYPE_MIN] = {GS_GEN_MIN, GS_GEN_ANY_NUMBER},
    [GS_TYPE_FLAG_EW] = {GS_GEN_FLAG, GS_GEN_BOOLEAN},
    [GS_TYPE_FLAG_DW] = {GS_GEN_FLAG, GS_GEN_BOOLEAN},
    [GS_TYPE_HYPERLOGLOG] = {GS_GEN_ESTIMATE, GS_GEN_INTEGER},
    [GS_TYPE_MVREGISTER] = {GS_GEN_MULTI_REGISTER, GS_GEN_SCALAR_OR_ARRAY},
    [GS_TYPE_REGISTER] = {GS_GEN_REGISTER, GS_GEN_SCALAR_OR_ARRAY},
    [GS_TYPE_LOG] = {GS_GEN_LOG, GS_GEN_JSON},
};
_Static_assert(sizeof types / sizeof types[0] == GS_TYPE_COUNT, "every field type needs a kind");

const char *gs_gen_field_class(enum gs_gen_kind kind) {
    return classes[kind].name;
}

bool gs_gen_is_generic(enum gs_gen_kind kind) {
    return classes[kind].is_generic;
}

bool gs_gen_has_required(const struct gs_gen_field *map) {
    for (uint32_t i = 0; i < map->member_count; i++) {
        if (map->members[i].is_required) {
            return true;
        }
    }
    return false;
}

void gs_gen_visit_maps(const struct gs_gen_field *field,
                       void (*visit)(const void *context, const struct gs_gen_field *map), const void *context) {
    while (field != NULL && field->element != NULL) {
        field = field->element;
    }
    if (field == NULL || field->kind != GS_GEN_MAP) {
        return;
    }
    visit(context, field);
    for (uint32_t i = 0; i < field->member_count; i++) {
        gs_gen_visit_maps(&field->members[i], visit, context);
    }
    gs_gen_visit_maps(field->wildcard, visit, context);
}

static struct gs_gen_field *new_fields(uint32_t count, struct gs_arena *arena) {
    const size_t size = (count > 0 ? count : 1) * sizeof(struct gs_gen_field);
    struct gs_gen_field *fields = gs_arena_alloc(arena, size);
    return memset(fields, 0, size);
}

static int compare_fields(const void *a, const void *b) {
    return gs_slice_compare(((const struct gs_gen_field *)a)->name.text, ((const struct gs_gen_field *)b)->name.text);
}

/* Sorts the fields of one scope, and completes their names. */
static void name_fields(struct gs_gen_field *fields, uint32_t count, struct gs_arena *arena) {
    struct gs_gen_name **names = (struct gs_gen_name **)calloc((size_t)count + 1, sizeof(struct gs_gen_name *));
    qsort(fields, count, sizeof *fields, compare_fields);
    for (uint32_t i = 0; i < count; i++) {
        names[i] = &fields[i].name;
    }
    gs_gen_names_assign(names, count, arena);
    free((void *)names);
}

static bool is_small(struct gs_slice limit) {
    struct gs_reader reader;
    if (limit.length == 0) {
        return false;
    }
    gs_reader_init(&reader, limit.bytes, limit.length);
    const double number = gs_value_kind(limit) == GS_KIND_INT ? (double)gs_read_int(&reader) : gs_read_double(&reader);
    return number >= -small_limit_max && number <= small_limit_max;
}

static void describe_value(const struct gs_schema_field *rule, struct gs_gen_field *field) {
    static const enum gs_gen_value declared[] = {[GS_SCHEMA_STRING] = GS_GEN_STRING,
                                                 [GS_SCHEMA_INTEGER] = GS_GEN_INTEGER,
                                                 [GS_SCHEMA_NUMBER] = GS_GEN_FLOAT,
                                                 [GS_SCHEMA_BOOLEAN] = GS_GEN_BOOLEAN};
    const bool has_limit = rule->min.length > 0 || rule->max.length > 0;
    const bool starts_at_zero = rule->type == GS_TYPE_BOUNDED_COUNTER && rule->min.length == 0;
    field->kind = types[rule->type].kind;
    field->value = rule->value != GS_SCHEMA_ANY                  ? declared[rule->value]
                   : rule->transitions.length > 0                ? GS_GEN_STRING
                   : rule->max_length > 0                        ? GS_GEN_STRING_OR_NULL
                   : has_limit && rule->type == GS_TYPE_REGISTER ? GS_GEN_ANY_NUMBER
                                                                 : types[rule->type].value;
    field->is_array = gs_type_has((int)rule->type, GS_TRAIT_ELEMENTS) || field->kind == GS_GEN_LEADERBOARD;
    field->fits_double = (starts_at_zero || is_small(rule->min)) && is_small(rule->max);
}

/* The empty string stands for an absent field. */
static void add_choice(struct gs_slice text, struct gs_gen_field *field, uint32_t *capacity, struct gs_arena *arena) {
    const char *literal = gs_gen_literal(text, arena);
    gs_arena_grow(arena, (void *)&field->choices, field->choice_count, capacity, 8, sizeof(const char *));
    bool is_new = text.length > 0;
    for (uint32_t i = 0; i < field->choice_count && is_new; i++) {
        is_new = strcmp(field->choices[i], literal) != 0;
    }
    if (is_new) {
        field->choices[field->choice_count++] = literal;
    }
}

static void read_choices(struct gs_slice transitions, struct gs_gen_field *field, struct gs_arena *arena) {
    uint32_t capacity = 0;
    for (struct gs_items from = gs_items_of(transitions); gs_items_next(&from);) {
        add_choice(from.name, field, &capacity, arena);
        for (struct gs_items to = gs_items_of(from.value); gs_items_next(&to);) {
            add_choice(gs_item_text(to.value), field, &capacity, arena);
        }
    }
}

static bool is_wildcard(struct gs_slice name) {
    return gs_slice_is(name, "*");
}

static void describe_field(const struct gs_schema_field *rule, const struct gs_path *path, struct gs_gen_field *field,
                           struct gs_arena *arena) {
    describe_value(rule, field);
    field->type_name = gs_type_name((int)rule->type);
    field->is_required = rule->required;
    field->has_integer_keys = rule->has_integer_keys;
    for (uint32_t i = 0; i < rule->path.depth; i++) { /* Below a wildcard, `required` only prevents removal. */
        field->is_required = field->is_required && !is_wildcard(rule->path.names[i]);
    }
    if (rule->index) {
        struct gs_buffer text = {0};
        gs_path_write(path, &text);
        field->index = gs_gen_literal(gs_slice_make(text.bytes, text.length), arena);
        gs_buffer_close(&text);
    }
    field->former = rule->was.bytes != NULL ? gs_gen_literal(rule->was, arena) : NULL;
    if (rule->transitions.length > 0) {
        read_choices(rule->transitions, field, arena);
    }
}

/* A rule's path has the stored name of a renamed field, but generated code uses the current one. */
static struct gs_slice name_at(const struct gs_schema_field *rule, uint32_t depth) {
    return depth == 0 && rule->rename != NULL ? rule->rename->names[0] : rule->path.names[depth];
}

/* True if the rule is for a field inside the map at the first `depth` names of the builder's path. */
static bool is_inside(const struct builder *builder, const struct gs_schema_field *rule, uint32_t depth) {
    bool matches = rule->path.depth > depth;
    for (uint32_t i = 0; i < depth && matches; i++) {
        const struct gs_slice name = name_at(rule, i);
        matches = gs_slice_compare(name, builder->path[i]) == 0 || (builder->inherits && is_wildcard(name));
    }
    return matches;
}

static void add_member(struct gs_gen_field *map, struct gs_slice name, uint32_t *capacity, struct gs_arena *arena) {
    for (uint32_t i = 0; i < map->member_count; i++) {
        if (gs_slice_compare(map->members[i].name.text, name) == 0) {
            return;
        }
    }
    gs_arena_grow(arena, (void *)&map->members, map->member_count, capacity, 2, sizeof *map->members);
    map->members[map->member_count++] = (struct gs_gen_field){.name.text = name};
}

static int build_field(struct builder *builder, const struct gs_gen_field *parent, uint32_t depth,
                       struct gs_gen_field *field);

static int build_map(struct builder *builder, uint32_t depth, struct gs_gen_field *map) {
    uint32_t capacity = 0;
    bool has_wildcard = false;
    int error = 0;
    map->kind = GS_GEN_MAP;
    for (uint32_t i = 0; i < builder->schema->count; i++) {
        const struct gs_schema_field *rule = &builder->schema->fields[i];
        if (is_inside(builder, rule, depth)) {
            const struct gs_slice name = name_at(rule, depth);
            has_wildcard = has_wildcard || is_wildcard(name);
            if (!is_wildcard(name)) {
                add_member(map, name, &capacity, builder->arena);
            }
        }
    }
    if (map->member_count > 0) {
        name_fields(map->members, map->member_count, builder->arena);
    }
    for (uint32_t i = 0; i < map->member_count && error == 0; i++) {
        error = build_field(builder, map, depth + 1, &map->members[i]);
    }
    map->is_required = map->is_required || gs_gen_has_required(map);
    const bool allows_anything = map->member_count == 0 && (depth > 0 || !builder->schema->closed);
    if (error != 0 || (!has_wildcard && !allows_anything)) {
        return error;
    }
    map->wildcard = new_fields(1, builder->arena);
    map->wildcard->name = (struct gs_gen_name){.text = gs_slice_make("*", 1), .literal = "\"*\"", .identifier = "item"};
    return has_wildcard ? build_field(builder, map, depth + 1, map->wildcard) : 0;
}

/* Completes a field that has only its name. Returns 0 or GS_ETOOBIG if the tree is too large. */
static int build_field(struct builder *builder, const struct gs_gen_field *parent, uint32_t depth,
                       struct gs_gen_field *field) {
    if (++builder->field_count > TREE_FIELDS_MAX) {
        return GS_ETOOBIG;
    }
    builder->path[depth - 1] = field->name.text;
    const struct gs_path path = {.depth = depth, .names = builder->path};
    const struct gs_schema_field *rule = gs_schema_find(builder->schema, &path);
    if (rule != NULL) {
        describe_field(rule, &path, field, builder->arena);
    }
    if (rule != NULL && rule->type != GS_TYPE_MAP) {
        return 0;
    }
    field->suffix = gs_gen_nested_suffix(parent->suffix, field->name.identifier, builder->arena);
    return build_map(builder, depth, field);
}

static struct gs_gen_field root_of(const struct gs_schema_file *file) {
    return (struct gs_gen_field){.name.text = gs_slice_make(file->name, strlen(file->name)), .suffix = ""};
}

static int build_type(const struct gs_schema_file *file, struct gs_gen_field *root, struct gs_arena *arena,
                      struct gs_problem *problem) {
    struct gs_rules rules;
    if (strncmp(file->name, "gs.", 3) == 0 && file->name[3] != '\0') {
        return gs_problem_set(problem, GS_EINVAL, NULL, "types that begin with gs. are reserved for internal use");
    }
    int error = gs_rules_read(file->definition, arena, &rules, problem);
    if (error != 0) {
        return error;
    }
    *root = root_of(file);
    error = build_map(&(struct builder){.arena = arena, .schema = &rules.schema, .inherits = true}, 0, root);
    if (error == GS_ETOOBIG) {
        *root = root_of(file);
        error = build_map(&(struct builder){.arena = arena, .schema = &rules.schema}, 0, root);
    }
    return error;
}

static void build_declared(const struct gs_declaration *declaration, struct gs_gen_field *field,
                           struct gs_arena *arena);

/* `declaration` may be NULL for any value. */
static void build_nested(const struct gs_declaration *declaration, const struct gs_gen_field *parent,
                         struct gs_gen_field *field, struct gs_arena *arena) {
    field->suffix = gs_gen_nested_suffix(parent->suffix, field->name.identifier, arena);
    if (declaration != NULL) {
        build_declared(declaration, field, arena);
    }
}

static void build_collection(const struct gs_declaration *declaration, struct gs_gen_field *field,
                             struct gs_arena *arena) {
    const uint32_t count = declaration->count;
    field->kind = declaration->kinds == GS_DECLARES_LIST ? GS_GEN_LIST : GS_GEN_MAP;
    field->members = new_fields(count + 1, arena);
    for (; field->member_count < count; field->member_count++) {
        field->members[field->member_count].name.text = declaration->members[field->member_count].rule.declared;
    }
    name_fields(field->members, count, arena); /* they are sorted already */
    for (uint32_t i = 0; i < count; i++) {
        build_nested(&declaration->members[i], field, &field->members[i], arena);
    }
    if (declaration->is_closed) {
        return;
    }
    struct gs_gen_field *item = &field->members[count];
    item->name.identifier = "item";
    *(field->kind == GS_GEN_LIST ? &field->element : &field->wildcard) = item;
    build_nested(declaration->items, field, item, arena);
}

/* Completes a field that has its name and its suffix. */
static void build_declared(const struct gs_declaration *declaration, struct gs_gen_field *field,
                           struct gs_arena *arena) {
    field->is_required = declaration->rule.required;
    if (declaration->kinds == GS_DECLARES_LIST || declaration->kinds == GS_DECLARES_OBJECT) {
        build_collection(declaration, field, arena);
    } else if (declaration->kinds == 0) {
        describe_value(&declaration->rule, field);
        /* Unlike a register, an argument can be an object, and null counts as absent. */
        field->value = field->value == GS_GEN_SCALAR_OR_ARRAY  ? GS_GEN_JSON
                       : field->value == GS_GEN_STRING_OR_NULL ? GS_GEN_STRING
                                                               : field->value;
    }
}

static int build_action(const struct gs_schema_file *file, struct gs_gen_field *args, struct gs_gen_field *result,
                        struct gs_arena *arena, struct gs_problem *problem) {
    struct gs_action_definition definition;
    *args = *result = root_of(file);
    int error = gs_action_check_name(args->name.text, problem);
    error = error != 0 ? error : gs_action_definition_read(file->definition, arena, &definition, problem);
    if (error == 0 && definition.args.length > 0) {
        build_declared(&definition.arguments, args, arena);
    }
    if (error == 0 && definition.result.length > 0) {
        build_declared(&definition.results, result, arena);
    }
    return error;
}

static enum gs_gen_value widen(const struct gs_gen_field *column, bool is_first, struct gs_slice cell) {
    const enum gs_kind kind = gs_value_kind(cell);
    const enum gs_gen_value value = kind == GS_KIND_STR      ? GS_GEN_STRING
                                    : kind == GS_KIND_INT    ? GS_GEN_INTEGER
                                    : kind == GS_KIND_DOUBLE ? GS_GEN_FLOAT
                                    : kind == GS_KIND_BOOL   ? GS_GEN_BOOLEAN
                                                             : GS_GEN_JSON;
    const bool are_numbers = (value == GS_GEN_INTEGER || value == GS_GEN_FLOAT) &&
                             (column->value == GS_GEN_INTEGER || column->value == GS_GEN_FLOAT);
    return is_first || value == column->value ? value : are_numbers ? GS_GEN_FLOAT : GS_GEN_JSON;
}

/* Infers the type of each column from its cells. A wildcard stands for the columns beyond COLUMNS_MAX. */
static void build_row(const struct gs_schema_table *table, struct gs_gen_field *root, struct gs_arena *arena) {
    enum { COLUMNS_MAX = 256 };
    uint32_t cells[COLUMNS_MAX] = {0};
    uint32_t rows = 0;
    *root = (struct gs_gen_field){.name.text = gs_characters_of(table->name),
                                  .kind = GS_GEN_MAP,
                                  .suffix = "",
                                  .members = new_fields(COLUMNS_MAX + 1, arena)};
    for (struct gs_items row = gs_items_of(table->rows); gs_items_next(&row); rows++) {
        for (struct gs_items cell = gs_items_of(row.value); gs_items_next(&cell);) {
            uint32_t at = 0;
            while (at < root->member_count && gs_slice_compare(root->members[at].name.text, cell.name) != 0) {
                at++;
            }
            if (at == COLUMNS_MAX) {
                root->wildcard = &root->members[at];
            } else if (gs_value_kind(cell.value) != GS_KIND_NIL) {
                root->member_count += at == root->member_count;
                root->members[at].name.text = cell.name;
                root->members[at].value = widen(&root->members[at], cells[at]++ == 0, cell.value);
            }
        }
    }
    for (uint32_t i = 0; i < root->member_count; i++) {
        root->members[i].is_required = cells[i] == rows;
    }
    name_fields(root->members, root->member_count, arena);
}

int gs_gen_model_build(struct gs_schema_folder *folder, struct gs_gen_model *ret_model,
                       const struct gs_schema_file **ret_failed, struct gs_problem *problem) {
    struct gs_arena *arena = &folder->arena;
    struct gs_gen_model model = {.types = new_fields(folder->count, arena),
                                 .args = new_fields(folder->count, arena),
                                 .results = new_fields(folder->count, arena),
                                 .tables = new_fields(folder->table_count, arena)};
    const struct gs_schema_file *file = NULL;
    int error = 0;
    for (uint32_t i = 0; i < folder->count && error == 0; i++) {
        file = &folder->files[i];
        if (file->kind == GS_FILE_TYPE) {
            error = build_type(file, &model.types[model.type_count++], arena, problem);
        } else {
            const uint32_t at = model.action_count++;
            error = build_action(file, &model.args[at], &model.results[at], arena, problem);
        }
    }
    if (error != 0) {
        *ret_failed = file;
        return error;
    }
    for (; model.table_count < folder->table_count; model.table_count++) {
        build_row(&folder->tables[model.table_count], &model.tables[model.table_count], arena);
    }
    name_fields(model.tables, model.table_count, arena);
    name_fields(model.types, model.type_count, arena);
    name_fields(model.args, model.action_count, arena);
    name_fields(model.results, model.action_count, arena);
    *ret_model = model;
    return 0;
}
