#include "node/model/action.h"

#include "gossip/batch.h"

#include <globalstate/json.h>
#include <globalstate/value_rule.h>
#include <globalstate/whole.h>

#include <string.h>

static bool begins_with(struct gs_slice text, const char *prefix) {
    return text.length >= strlen(prefix) && memcmp(text.bytes, prefix, strlen(prefix)) == 0;
}

int gs_action_check_name(struct gs_slice name, struct gs_problem *problem) {
    if (!gs_id_valid(name)) {
        return gs_problem_set(problem, GS_EINVAL, "name", "must be 1 to %d letters, digits or the characters _ . : -",
                              GS_ID_BYTES_MAX);
    }
    return begins_with(name, "gs.") || begins_with(name, "state.")
               ? gs_problem_set(problem, GS_EINVAL, "name", "names that begin with \"gs.\" or \"state.\" are reserved")
               : 0;
}

static int out_of_memory(struct gs_problem *problem) {
    return gs_problem_set(problem, GS_ENOMEM, NULL, "%s", gs_error_message(GS_ENOMEM));
}

/* Rejects the top-level member `name`. */
static int reject_member(struct gs_slice name, const char *detail, struct gs_problem *problem) {
    struct gs_buffer field = {0};
    gs_path_write(&(struct gs_path){.depth = 1, .names = &name}, &field);
    gs_buffer_byte(&field, '\0');
    (void)gs_problem_set(problem, GS_EINVAL, field.failed == 0 ? (const char *)field.bytes : NULL, "%s", detail);
    gs_buffer_close(&field);
    return GS_EINVAL;
}

static int read_declarations(struct gs_slice map, const char *field, struct gs_arena *arena,
                             struct gs_schema *ret_rules, struct gs_problem *problem) {
    struct gs_reader reader;
    gs_reader_init(&reader, map.bytes, map.length);
    const uint32_t count = gs_read_map(&reader, UINT32_MAX);
    if (reader.error != 0) {
        return gs_problem_set(problem, GS_EINVAL, field,
                              "must be an object, like {\"count\":{\"value\":\"integer\",\"min\":1}}");
    }
    if (count > GS_ACTION_DECLARATIONS_MAX || map.length > GS_ACTION_DECLARATIONS_BYTES_MAX) {
        return gs_problem_set(problem, GS_ETOOBIG, field, "may have at most %d members and %d bytes",
                              GS_ACTION_DECLARATIONS_MAX, GS_ACTION_DECLARATIONS_BYTES_MAX);
    }
    struct gs_schema_field *rules = gs_arena_alloc(arena, (count + 1) * sizeof *rules);
    if (rules == NULL) {
        return out_of_memory(problem);
    }
    int error = 0;
    for (uint32_t i = 0; i < count && error == 0; i++) {
        const struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        error = gs_value_rule_read(field, name, gs_skip_value(&reader), &rules[i], problem);
    }
    if (error == 0) {
        *ret_rules = (struct gs_schema){.count = count, .fields = rules, .closed = true};
    }
    return error;
}

static int read_member(struct gs_slice name, struct gs_slice value, struct gs_arena *arena,
                       struct gs_action_definition *definition, struct gs_problem *problem) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    if (gs_slice_is(name, "source")) {
        definition->source = gs_read_str(&reader, SIZE_MAX);
        return 0;
    }
    if (gs_slice_is(name, "players")) {
        definition->players = gs_read_bool(&reader);
        return reader.error == 0 ? 0 : reject_member(name, "must be true or false", problem);
    }
    if (gs_slice_is(name, "storedIn")) {
        int64_t regions = 0;
        const bool is_valid = gs_whole_read(value, &regions) && regions >= 1 && regions <= GS_ACTION_STORED_IN_MAX;
        definition->stored_in = (uint32_t)regions;
        return is_valid ? 0 : reject_member(name, "must be a number of regions from 1 to 999", problem);
    }
    if (gs_slice_is(name, "lib")) { /* the compiler validates its members */
        definition->lib = value;
        return gs_value_kind(value) == GS_KIND_MAP
                   ? 0
                   : reject_member(name, "must be an object that maps names to sources", problem);
    }
    if (gs_slice_is(name, "args")) {
        definition->args = value;
        return read_declarations(value, "/args", arena, &definition->arguments, problem);
    }
    if (gs_slice_is(name, "result")) {
        definition->result = value;
        return read_declarations(value, "/result", arena, &(struct gs_schema){0}, problem);
    }
    return reject_member(name, "is unknown: an action may have source, players, args, result, storedIn and lib",
                         problem);
}

int gs_action_definition_read(struct gs_slice document, struct gs_arena *arena,
                              struct gs_action_definition *ret_definition, struct gs_problem *problem) {
    struct gs_action_definition definition = {0};
    struct gs_reader reader;
    if (document.length > GS_ACTION_BYTES_MAX) {
        return gs_problem_set(problem, GS_ETOOBIG, NULL, "the definition has more than %d bytes", GS_ACTION_BYTES_MAX);
    }
    gs_reader_init(&reader, document.bytes, document.length);
    uint32_t left = gs_read_map(&reader, UINT32_MAX);
    int error =
        reader.error == 0 ? 0 : gs_problem_set(problem, GS_EINVAL, NULL, "an action must be an object with \"source\"");
    for (; left > 0 && error == 0; left--) {
        const struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        error = read_member(name, gs_skip_value(&reader), arena, &definition, problem);
    }
    if (error == 0 && definition.source.length == 0) {
        error = gs_problem_set(problem, GS_EINVAL, "/source", "must be a string: function run(ctx, args) … end");
    }
    if (error == 0) {
        *ret_definition = definition;
    }
    return error;
}

/* Sets `values[i]` to the argument for the rule i. Both the arguments and the rules are sorted by name. A null counts
 * as absent, because the function cannot tell the two apart. */
static int match_args(const struct gs_schema *rules, struct gs_slice args, struct gs_slice *values,
                      struct gs_problem *problem) {
    struct gs_reader reader;
    uint32_t at = 0;
    gs_reader_init(&reader, args.bytes, args.length);
    for (uint32_t left = gs_read_map(&reader, UINT32_MAX); left > 0; left--) {
        const struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        const struct gs_slice value = gs_skip_value(&reader);
        while (at < rules->count && gs_slice_compare(rules->fields[at].declared, name) != 0) {
            at++;
        }
        if (at == rules->count) {
            return reject_member(name, "is not an argument of this action", problem);
        }
        values[at] = gs_value_kind(value) != GS_KIND_NIL ? value : (struct gs_slice){0};
    }
    return 0;
}

static bool is_integer_as_float(const struct gs_schema_field *rule, struct gs_slice value) {
    return rule->value == GS_SCHEMA_INTEGER && value.length > 0 && gs_value_kind(value) == GS_KIND_DOUBLE;
}

/* `values` point into `*args`, in ascending order. */
static int convert_integers(const struct gs_schema *rules, const struct gs_slice *values, struct gs_arena *arena,
                            struct gs_slice *args) {
    struct gs_buffer out = {0};
    const uint8_t *rest = args->bytes;
    for (uint32_t i = 0; i < rules->count; i++) {
        int64_t integer = 0;
        if (is_integer_as_float(&rules->fields[i], values[i]) && gs_whole_read(values[i], &integer)) {
            gs_buffer_append(&out, rest, (size_t)(values[i].bytes - rest));
            gs_write_int(&out, integer);
            rest = values[i].bytes + values[i].length;
        }
    }
    if (rest == args->bytes) {
        return 0;
    }
    gs_buffer_append(&out, rest, (size_t)(args->bytes + args->length - rest));
    const void *copy = out.failed == 0 ? gs_arena_copy(arena, out.bytes, out.length) : NULL;
    *args = copy != NULL ? gs_slice_make(copy, out.length) : *args;
    gs_buffer_close(&out);
    return copy != NULL ? 0 : GS_ENOMEM;
}

int gs_action_check_args(const struct gs_action_definition *definition, struct gs_arena *arena, struct gs_slice *args,
                         struct gs_problem *problem) {
    const struct gs_schema *rules = &definition->arguments;
    if (!rules->closed) {
        return 0;
    }
    struct gs_slice values[GS_ACTION_DECLARATIONS_MAX] = {{0}};
    struct gs_violations violations = {.arena = arena};
    int error = match_args(rules, *args, values, problem);
    for (uint32_t i = 0; i < rules->count && error == 0; i++) {
        error = gs_value_rule_check(&rules->fields[i], values[i], &violations);
        if (violations.count > 0) {
            error = reject_member(rules->fields[i].declared, violations.items[0].detail, problem);
        }
    }
    error = error != 0 ? error : convert_integers(rules, values, arena, args);
    return error == GS_ENOMEM ? out_of_memory(problem) : error;
}
