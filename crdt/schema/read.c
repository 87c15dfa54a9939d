/* Parses a schema document. Each member must be known, have the right type, and be consistent with the others. */
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"
#include "crdt/encoding/number.h"

#include <globalstate/json.h>
#include <globalstate/schema.h>
#include <globalstate/traits.h>
#include <globalstate/value_rule.h>

#include <stdio.h>
#include <string.h>

struct reading {
    struct gs_arena *arena;
    struct gs_problem *problem;
    const char *parent;      /* the JSON Pointer of the object that contains the declaration */
    struct gs_slice pointer; /* "/gold": the field that is read, as the document names it */
    struct gs_slice field;   /* The field's declaration. */
    struct gs_schema_field *into;
};

/* Rejects `member` of the current field. */
static int reject(const struct reading *reading, int code, const char *member, const char *text) {
    struct gs_buffer place = {0};
    gs_buffer_text(&place, reading->parent);
    gs_path_write(&(struct gs_path){.depth = 1, .names = &reading->pointer}, &place);
    gs_buffer_printf(&place, "%s%s", member[0] != '\0' ? "/" : "", member);
    gs_buffer_byte(&place, '\0');
    gs_problem_set(reading->problem, code, place.failed ? reading->parent : (const char *)place.bytes, "%s", text);
    gs_buffer_close(&place);
    return code;
}

/* Rejects `member` with `text` and the names of all types that have one of `traits`: "… max, min and register". */
static int reject_type(const struct reading *reading, const char *member, const char *text, uint32_t traits,
                       const char *conjunction) {
    char message[GS_PROBLEM_DETAIL_MAX];
    const char *separator = " ";
    int last = GS_TYPE_COUNT - 1;
    while (last > 0 && !gs_type_has(last, traits)) {
        last--;
    }
    size_t length = (size_t)snprintf(message, sizeof message, "%s", text);
    for (int type = 1; type <= last && length < sizeof message; type++) {
        if (gs_type_has(type, traits)) {
            length += (size_t)snprintf(message + length, sizeof message - length, "%s%s",
                                       type == last ? conjunction : separator, gs_type_name(type));
            separator = ", ";
        }
    }
    return reject(reading, GS_EINVAL, member, message);
}

static const char *const value_names[] = {"", "string", "integer", "number", "boolean"};

static int read_value(const struct reading *reading, struct gs_slice value) {
    struct gs_slice name = {0};
    if (!gs_type_has((int)reading->into->type, GS_TRAIT_VALUE_RULE)) {
        return reject_type(reading, "value", "applies only to", GS_TRAIT_VALUE_RULE, " and ");
    }
    for (int i = GS_SCHEMA_STRING; gs_text_read(value, &name) && i <= GS_SCHEMA_BOOLEAN; i++) {
        if (gs_slice_is(name, value_names[i])) {
            reading->into->value = (enum gs_schema_value)i;
            return 0;
        }
    }
    return reject(reading, GS_EINVAL, "value", "must be \"string\", \"integer\", \"number\" or \"boolean\"");
}

static int read_flag(const struct reading *reading, struct gs_slice value, const char *member, bool *ret_flag) {
    if (gs_value_kind(value) != GS_KIND_BOOL) {
        return reject(reading, GS_ETYPE, member, "must be true or false");
    }
    *ret_flag = value.bytes[0] == 0xc3;
    return 0;
}

static int read_cap(const struct reading *reading, struct gs_slice value, const char *member, uint32_t *ret_cap) {
    int64_t cap = 0;
    if (!gs_whole_read(value, &cap) || cap < 1 || cap > UINT32_MAX) {
        return reject(reading, GS_ETYPE, member, "must be a positive integer");
    }
    *ret_cap = (uint32_t)cap;
    return 0;
}

static int read_limit(const struct reading *reading, struct gs_slice value, const char *member,
                      struct gs_slice *ret_limit) {
    if (!gs_type_has((int)reading->into->type, GS_TRAIT_LIMIT_RULES)) {
        return reject(reading, GS_EINVAL, member, "applies only to fields that hold a single number");
    }
    if (!gs_is_number(value)) {
        return reject(reading, GS_ETYPE, member, "must be a number");
    }
    bool bound = reading->into->type == GS_TYPE_BOUNDED_COUNTER && ret_limit == &reading->into->min;
    if (bound && !gs_whole_read(value, &reading->into->bound)) {
        return reject(reading, GS_ETYPE, member, "must be a 64-bit integer");
    }
    *ret_limit = value;
    return 0;
}

static int read_initial(const struct reading *reading, struct gs_slice value) {
    if (reading->into->type != GS_TYPE_BOUNDED_COUNTER) {
        return reject(reading, GS_EINVAL, "initial", "applies only to bounded counters");
    }
    reading->into->has_initial = true;
    return gs_whole_read(value, &reading->into->initial)
               ? 0
               : reject(reading, GS_ETYPE, "initial", "must be a 64-bit integer");
}

static int read_gain(const struct reading *reading, struct gs_slice value) {
    int64_t seconds = 0;
    if (!gs_type_has((int)reading->into->type, GS_TRAIT_GAIN_RULE)) {
        return reject(reading, GS_EINVAL, "maxGain", "applies only to counters");
    }
    bool fits = gs_value_kind(value) == GS_KIND_MAP && gs_value_count(value) == 2 &&
                gs_whole_read(gs_map_get(value, "by"), &reading->into->gain_by) && reading->into->gain_by >= 0 &&
                gs_whole_read(gs_map_get(value, "perSeconds"), &seconds) && seconds >= 1 &&
                seconds <= GS_SCHEMA_GAIN_SECONDS_MAX;
    reading->into->gain_seconds = (uint32_t)seconds;
    return fits ? 0
                : reject(reading, GS_EINVAL, "maxGain",
                         "must be {\"by\": 0 or more, \"perSeconds\": 1 to 86400}, both integers");
}

static bool is_list_of_texts(struct gs_slice value) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    if (!gs_is_array(value)) {
        return false;
    }
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0; left--) {
        if (gs_value_kind(gs_read_value(&reader)) != GS_KIND_STR) {
            return false;
        }
    }
    return true;
}

/* Reads transitions such as {"":["open"],"open":["done"]}. A final state needs no entry. */
static int read_transitions(const struct reading *reading, struct gs_slice value) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    if (reading->into->type != GS_TYPE_REGISTER) {
        return reject(reading, GS_EINVAL, "transitions", "applies only to registers");
    }
    bool fits = gs_value_kind(value) == GS_KIND_MAP;
    for (uint32_t left = fits ? gs_read_map(&reader, UINT32_MAX) : 0; left > 0 && fits; left--) {
        (void)gs_read_str(&reader, SIZE_MAX);
        fits = is_list_of_texts(gs_read_value(&reader));
    }
    reading->into->transitions = value;
    return fits ? 0
                : reject(reading, GS_EINVAL, "transitions",
                         "must be an object that maps each string to the array of strings that may follow it");
}

/* "/oldname": the field stays where it is, and has two names. */
static int read_was(const struct reading *reading, struct gs_slice value) {
    struct gs_schema_field *into = reading->into;
    struct gs_slice text = {0};
    struct gs_path old = {0};
    int error = gs_text_read(value, &text) ? gs_path_parse(text, reading->arena, &old) : GS_EPATH;
    if (error == GS_ENOMEM) {
        return error;
    }
    bool fits = error == 0 && old.depth == 1 && into->path.depth == 1 && !gs_slice_is(old.names[0], "*") &&
                !gs_slice_is(into->path.names[0], "*") && gs_slice_compare(old.names[0], into->path.names[0]) != 0 &&
                !gs_expiry_is_at(&old);
    if (!fits) {
        return reject(reading, GS_EINVAL, "was", "must be the path of another top-level field, like \"/oldname\"");
    }
    into->was = old.names[0];
    into->path = old;
    return 0;
}

static int read_ties(const struct reading *reading, struct gs_slice value) {
    struct gs_slice name = {0};
    if (reading->into->type != GS_TYPE_LEADERBOARD) {
        return reject(reading, GS_EINVAL, "ties", "applies only to leaderboards");
    }
    reading->into->first_wins_ties = gs_text_read(value, &name) && gs_slice_is(name, "first");
    return reading->into->first_wins_ties
               ? 0
               : reject(reading, GS_EINVAL, "ties", "must be \"first\"; omit it to rank ties by name");
}

static int read_keys(const struct reading *reading, struct gs_slice value) {
    struct gs_slice name = {0};
    if (reading->into->type != GS_TYPE_MAP) {
        return reject(reading, GS_EINVAL, "keys", "applies only to maps");
    }
    reading->into->has_integer_keys = gs_text_read(value, &name) && gs_slice_is(name, "integer");
    return reading->into->has_integer_keys
               ? 0
               : reject(reading, GS_EINVAL, "keys", "must be \"integer\"; omit it to allow any string");
}

static int read_member(const struct reading *reading, struct gs_slice name, struct gs_slice value) {
    struct gs_schema_field *into = reading->into;
    if (gs_slice_is(name, "type")) {
        return 0; /* read before the others */
    }
    if (gs_slice_is(name, "value")) {
        return read_value(reading, value);
    }
    if (gs_slice_is(name, "required")) {
        return read_flag(reading, value, "required", &into->required);
    }
    if (gs_slice_is(name, "immutable")) {
        return read_flag(reading, value, "immutable", &into->immutable);
    }
    if (gs_slice_is(name, "maxLength")) {
        return read_cap(reading, value, "maxLength", &into->max_length);
    }
    if (gs_slice_is(name, "maxBytes")) {
        return into->type == GS_TYPE_MAP || gs_type_has((int)into->type, GS_TRAIT_ANY_VALUE | GS_TRAIT_ELEMENTS)
                   ? read_cap(reading, value, "maxBytes", &into->max_bytes)
                   : reject(reading, GS_EINVAL, "maxBytes", "applies only to registers, sets, lists, logs and maps");
    }
    if (gs_slice_is(name, "maxSize")) {
        return gs_type_has((int)into->type, GS_TRAIT_COLLECTION | GS_TRAIT_MULTI_VALUE)
                   ? read_cap(reading, value, "maxSize", &into->max_size)
                   : reject(reading, GS_EINVAL, "maxSize", "applies only to sets, lists, logs, maps and leaderboards");
    }
    if (gs_slice_is(name, "keep")) {
        return into->type == GS_TYPE_LOG
                   ? read_cap(reading, value, "keep", &into->keep)
                   : reject(reading, GS_EINVAL, "keep", "applies only to logs, as in {\"type\":\"log\",\"keep\":100}");
    }
    if (gs_slice_is(name, "ties")) {
        return read_ties(reading, value);
    }
    if (gs_slice_is(name, "keys")) {
        return read_keys(reading, value);
    }
    if (gs_slice_is(name, "min")) {
        return read_limit(reading, value, "min", &into->min);
    }
    if (gs_slice_is(name, "max")) {
        return read_limit(reading, value, "max", &into->max);
    }
    if (gs_slice_is(name, "initial")) {
        return read_initial(reading, value);
    }
    if (gs_slice_is(name, "maxGain")) {
        return read_gain(reading, value);
    }
    if (gs_slice_is(name, "transitions")) {
        return read_transitions(reading, value);
    }
    if (gs_slice_is(name, "was")) {
        return read_was(reading, value);
    }
    if (gs_slice_is(name, "index")) {
        return read_flag(reading, value, "index", &into->index);
    }
    char member[GS_NAME_BYTES_MAX + 1];
    snprintf(member, sizeof member, "%.*s", (int)(name.length < 64 ? name.length : 64), (const char *)name.bytes);
    return gs_slice_is(name, "public")
               ? reject(reading, GS_EINVAL, member, "is not supported for individual fields")
               : reject(reading, GS_EINVAL, member,
                        "is unknown: a field may have type, value, required, immutable, maxLength, maxSize, min, max, "
                        "maxBytes, keep, keys, ties, initial, maxGain, transitions, was and index");
}

/* Every bounded counter has an initial value, which defaults to its minimum. */
static int settle_initial(const struct reading *reading) {
    struct gs_schema_field *into = reading->into;
    int64_t most = 0;
    into->initial = into->has_initial ? into->initial : into->bound;
    into->once = into->type == GS_TYPE_BOUNDED_COUNTER;
    if (into->initial < into->bound) {
        return reject(reading, GS_EINVAL, "initial", "is less than \"min\"");
    }
    bool above = into->once && into->max.length > 0 && gs_whole_read(into->max, &most) && into->initial > most;
    return above ? reject(reading, GS_EINVAL, "initial", "is greater than \"max\"") : 0;
}

/* Validates the constraints that involve several members. */
static int check_field(const struct reading *reading) {
    const struct gs_schema_field *into = reading->into;
    bool text = gs_type_has((int)into->type, GS_TRAIT_ANY_VALUE | GS_TRAIT_ELEMENTS) &&
                (into->value == GS_SCHEMA_ANY || into->value == GS_SCHEMA_STRING);
    bool number = into->value != GS_SCHEMA_STRING && into->value != GS_SCHEMA_BOOLEAN;
    if (into->max_length > 0 && !text) {
        return reject(reading, GS_EINVAL, "maxLength",
                      "applies only to registers, sets, lists and logs that hold strings; for a map, use maxBytes");
    }
    if (into->transitions.length > 0 && !text) {
        return reject(reading, GS_EINVAL, "transitions", "applies only to registers that hold strings");
    }
    if ((into->min.length > 0 || into->max.length > 0) && !number) {
        return reject(reading, GS_EINVAL, into->min.length > 0 ? "min" : "max",
                      "applies only to numbers, but \"value\" does not allow numbers");
    }
    if (into->min.length > 0 && into->max.length > 0 && gs_number_compare(into->min, into->max) > 0) {
        return reject(reading, GS_EINVAL, "max", "is less than \"min\"");
    }
    if (into->immutable && into->transitions.length > 0) {
        return reject(reading, GS_EINVAL, "immutable", "contradicts \"transitions\"");
    }
    if (into->index && !gs_schema_may_index(into)) {
        return reject(reading, GS_EINVAL, "index", "is not supported for paths with *, for maps or for leaderboards");
    }
    return settle_initial(reading);
}

static int read_field(const struct reading *reading) {
    struct gs_schema_field *into = reading->into;
    *into = (struct gs_schema_field){0};
    int error = gs_path_parse(reading->pointer, reading->arena, &into->path);
    if (error != 0 || into->path.depth == 0) {
        return error == GS_ENOMEM
                   ? error
                   : reject(reading, GS_EPATH, "", "the name must be the path of a field, like \"/gold\"");
    }
    into->declared = into->path.names[0];
    struct gs_slice type = {0};
    if (gs_value_kind(reading->field) != GS_KIND_MAP) {
        return reject(reading, GS_EINVAL, "", "must be an object, like {\"type\":\"counter\"}");
    }
    into->type = gs_text_read(gs_map_get(reading->field, "type"), &type) ? (enum gs_type)gs_type_named(type) : 0;
    if (into->type == 0) {
        return reject_type(reading, "type", "must be", UINT32_MAX, " or ");
    }
    struct gs_reader reader;
    gs_reader_init(&reader, reading->field.bytes, reading->field.length);
    for (uint32_t left = gs_read_map(&reader, UINT32_MAX); left > 0 && error == 0; left--) {
        struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        error = read_member(reading, name, gs_read_value(&reader));
    }
    return error != 0 ? error : check_field(reading);
}

/* No field is named twice, by its own name or another's old one. */
static int check_names(const struct gs_schema_field *fields, uint32_t count, struct gs_problem *problem) {
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t j = 0; j < count && fields[i].was.bytes; j++) {
            const struct gs_path *other = &fields[j].path;
            bool same = i != j && other->depth == 1 &&
                        (gs_slice_compare(other->names[0], fields[i].was) == 0 ||
                         gs_slice_compare(other->names[0], fields[i].declared) == 0);
            if (same) {
                return gs_problem_set(problem, GS_EINVAL, "/fields",
                                      "two fields have the name \"/%.*s\": a name in \"was\" remains reserved, so give "
                                      "the other field a different name",
                                      (int)other->names[0].length, (const char *)other->names[0].bytes);
            }
        }
    }
    return 0;
}

static int check_indexes(const struct gs_schema *schema, struct gs_problem *problem) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < schema->count; i++) {
        count += schema->fields[i].index ? 1 : 0;
    }
    return count <= GS_SCHEMA_INDEXES_MAX
               ? 0
               : gs_problem_set(problem, GS_ETOOBIG, "/fields", "%u fields have an index; the maximum is %d",
                                (unsigned)count, GS_SCHEMA_INDEXES_MAX);
}

/* Only maps have fields. Stored schemas of version 0.2 may break that below the new name of a field, and must stay
 * readable, so the node rejects only new ones. */
static int check_parents(const struct gs_schema *schema, struct gs_problem *problem) {
    for (uint32_t i = 0; i < schema->count; i++) {
        struct gs_path above = schema->fields[i].path;
        bool is_renamed = gs_slice_compare(schema->fields[i].declared, above.names[0]) != 0;
        while (--above.depth > (is_renamed ? 1U : 0U)) {
            const struct gs_schema_field *parent = gs_schema_find(schema, &above);
            if (parent != NULL && parent->type != GS_TYPE_MAP) {
                struct gs_buffer path = {0};
                gs_path_write(&schema->fields[i].path, &path);
                gs_buffer_byte(&path, '\0');
                gs_problem_set(problem, GS_EINVAL, "/fields", "\"%s\" is inside a %s, which has no fields",
                               path.failed ? "" : (const char *)path.bytes, gs_type_name((int)parent->type));
                gs_buffer_close(&path);
                return GS_EINVAL;
            }
        }
    }
    return 0;
}

static int read_fields(struct gs_slice fields, struct gs_arena *arena, struct gs_schema *schema,
                       struct gs_problem *problem) {
    struct gs_reader reader;
    gs_reader_init(&reader, fields.bytes, fields.length);
    if (gs_value_kind(fields) != GS_KIND_MAP) {
        return gs_problem_set(problem, GS_EINVAL, "/fields",
                              "must be an object that maps the path of each field to its definition");
    }
    uint32_t count = gs_read_map(&reader, UINT32_MAX);
    if (count > GS_SCHEMA_FIELDS_MAX) {
        return gs_problem_set(problem, GS_ETOOBIG, "/fields", "has %u fields; the maximum is %d", (unsigned)count,
                              GS_SCHEMA_FIELDS_MAX);
    }
    struct gs_schema_field *list = gs_arena_alloc(arena, (count + 1) * sizeof(*list));
    if (!list) {
        return gs_problem_set(problem, GS_ENOMEM, "", "%s", gs_error_message(GS_ENOMEM));
    }
    int error = 0;
    struct reading reading = {.arena = arena, .problem = problem, .parent = "/fields"};
    for (uint32_t i = 0; i < count && error == 0; i++) {
        reading.pointer = gs_read_str(&reader, SIZE_MAX);
        reading.field = gs_read_value(&reader);
        reading.into = &list[i];
        error = read_field(&reading);
    }
    if (error == 0) {
        schema->fields = list;
        schema->count = count;
        error = check_names(list, count, problem);
        if (error == 0 && gs_schema_inherit(schema, (struct gs_slice){0}, arena) != 0) {
            error = gs_problem_set(problem, GS_ENOMEM, "", "%s", gs_error_message(GS_ENOMEM));
        }
        error = error != 0 ? error : check_parents(schema, problem);
        error = error != 0 ? error : check_indexes(schema, problem);
    }
    return error;
}

int gs_schema_read(struct gs_slice document, struct gs_arena *arena, struct gs_schema *ret_schema,
                   struct gs_problem *problem) {
    struct gs_schema schema = {0};
    if (document.length > GS_SCHEMA_BYTES_MAX) {
        return gs_problem_set(problem, GS_ETOOBIG, "", "the schema has more than %d bytes", GS_SCHEMA_BYTES_MAX);
    }
    if (gs_value_kind(document) != GS_KIND_MAP) {
        return gs_problem_set(problem, GS_EINVAL, "", "a schema must be an object with \"fields\"");
    }
    struct gs_slice fields = gs_map_get(document, "fields");
    struct gs_slice closed = gs_map_get(document, "closed");
    if (closed.length > 0 && gs_value_kind(closed) != GS_KIND_BOOL) {
        return gs_problem_set(problem, GS_ETYPE, "/closed", "must be true or false");
    }
    schema.closed = closed.length > 0 && closed.bytes[0] == 0xc3;
    int error = fields.length > 0 ? read_fields(fields, arena, &schema, problem) : 0;
    if (error == 0) {
        *ret_schema = schema;
    }
    return error;
}

static int read_value_member(const struct reading *reading, struct gs_slice name, struct gs_slice value) {
    if (gs_slice_is(name, "optional")) {
        bool is_optional = false;
        const int error = read_flag(reading, value, "optional", &is_optional);
        reading->into->required = !is_optional;
        return error;
    }
    if (gs_slice_is(name, "value") || gs_slice_is(name, "min") || gs_slice_is(name, "max") ||
        gs_slice_is(name, "maxLength")) {
        return read_member(reading, name, value);
    }
    return reject(reading, GS_EINVAL, "", "may have only the members value, min, max, maxLength and optional");
}

int gs_value_rule_read(const char *parent, struct gs_slice name, struct gs_slice declaration,
                       struct gs_schema_field *ret_rule, struct gs_problem *problem) {
    struct gs_schema_field rule = {.declared = name, .type = GS_TYPE_REGISTER, .required = true};
    struct gs_problem cause = {0};
    const struct reading reading = {
        .problem = &cause, .parent = parent, .pointer = name, .field = declaration, .into = &rule};
    struct gs_reader reader;
    gs_reader_init(&reader, declaration.bytes, declaration.length);
    uint32_t left = gs_read_map(&reader, UINT32_MAX);
    int error =
        reader.error == 0 ? 0 : reject(&reading, GS_EINVAL, "", "must be an object, like {\"value\":\"integer\"}");
    for (; left > 0 && error == 0; left--) {
        const struct gs_slice member = gs_read_str(&reader, SIZE_MAX);
        error = read_value_member(&reading, member, gs_read_value(&reader));
    }
    if (error != 0 || check_field(&reading) != 0) {
        return gs_problem_set(problem, GS_EINVAL, cause.field, "%s", cause.detail);
    }
    *ret_rule = rule;
    return 0;
}
