/* Emits TypeScript. A state is the node's JSON without conversion, so its members keep their exact names. */
#include "node/cli/backend/generate/emitters.h"

#include <string.h>

/* The members of every class of fields. */
static const char reserved[] = "at expire path require set unset __proto__";
/* If an object lacks one of these members, reading it returns a function of Object.prototype. */
static const char inherited[] =
    "constructor hasOwnProperty isPrototypeOf propertyIsEnumerable toLocaleString toString valueOf";

struct emitter {
    struct gs_buffer *out;
    const char *root; /* the identifier of the current type or action */
    const char *role; /* "State", "Args" or "Result" */
};

static void write_key(struct gs_buffer *out, const struct gs_gen_name *name) {
    const char *text = name->literal + 1;
    const size_t length = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_$0123456789");
    if (length > 0 && text[length] == '"' && (text[0] < '0' || text[0] > '9')) {
        gs_buffer_append(out, text, length);
    } else {
        gs_buffer_text(out, name->literal);
    }
}

/* In an object literal, only a computed key makes __proto__ an ordinary member. */
static void write_literal_key(struct gs_buffer *out, const struct gs_gen_name *name) {
    if (gs_slice_is(name->text, "__proto__")) {
        gs_buffer_printf(out, "[%s]", name->literal);
    } else {
        write_key(out, name);
    }
}

/* "set" becomes "set_", so "set_" must become "set__". */
static bool needs_underscore(struct gs_slice name) {
    while (!gs_gen_is_listed(reserved, name) && !gs_gen_is_listed(inherited, name)) {
        if (name.length == 0 || name.bytes[--name.length] != '_') {
            return false;
        }
    }
    return true;
}

static void write_value(struct gs_buffer *out, const struct gs_gen_field *field) {
    static const char *const names[] = {
        [GS_GEN_JSON] = "unknown",
        [GS_GEN_SCALAR] = "Scalar",
        [GS_GEN_SCALAR_OR_ARRAY] = "Scalar | unknown[]",
        [GS_GEN_STRING] = "string",
        [GS_GEN_STRING_OR_NULL] = "string | null",
        [GS_GEN_INTEGER] = "Int",
        [GS_GEN_FLOAT] = "number | bigint",
        [GS_GEN_ANY_NUMBER] = "number | bigint",
        [GS_GEN_BOOLEAN] = "boolean",
        [GS_GEN_SCORE] = "Score",
    };
    for (uint32_t i = 0; i < field->choice_count; i++) {
        gs_buffer_printf(out, "%s%s", i > 0 ? " | " : "", field->choices[i]);
    }
    if (field->choice_count == 0) {
        gs_buffer_text(out, field->fits_double ? "number" : names[field->value]);
    }
}

static void write_type(const struct emitter *emitter, const struct gs_gen_field *field) {
    struct gs_buffer *out = emitter->out;
    if (field->kind == GS_GEN_MAP) {
        gs_buffer_printf(out, "%s%s%s", emitter->root, emitter->role, field->suffix);
    } else if (field->element != NULL) {
        gs_buffer_text(out, strcmp(emitter->role, "Args") == 0 ? "ReadonlyArray<" : "Array<");
        write_type(emitter, field->element);
        gs_buffer_byte(out, '>');
    } else {
        gs_buffer_text(out, field->is_array ? "Array<" : "");
        write_value(out, field);
        gs_buffer_text(out, field->is_array ? ">" : "");
        gs_buffer_text(out, field->kind == GS_GEN_MAX || field->kind == GS_GEN_MIN ? " | null" : "");
    }
}

static void write_member_type(const struct emitter *emitter, const struct gs_gen_field *member) {
    write_type(emitter, member);
    if (!member->is_required && gs_gen_is_listed(inherited, member->name.text)) {
        gs_buffer_printf(emitter->out, " | Object[%s]", member->name.literal);
    }
}

/* An index signature must include the types of the named members. */
static void write_index_signature(const struct emitter *emitter, const struct gs_gen_field *map) {
    gs_buffer_text(emitter->out, map->has_integer_keys ? "    [key: number]: " : "    [key: string]: ");
    write_type(emitter, map->wildcard);
    for (uint32_t i = 0; i < map->member_count; i++) {
        gs_buffer_text(emitter->out, " | ");
        write_member_type(emitter, &map->members[i]);
    }
    gs_buffer_text(emitter->out, map->member_count > 0 ? " | undefined;\n" : ";\n");
}

static void write_interface(const struct emitter *emitter, const struct gs_gen_field *map) {
    struct gs_buffer *out = emitter->out;
    const bool is_alias = map->has_integer_keys; /* Object.entries would lose the types of such an interface. */
    gs_buffer_printf(out, "\nexport %s %s%s%s %s{\n", is_alias ? "type" : "interface", emitter->root, emitter->role,
                     map->suffix, is_alias ? "= " : "");
    for (uint32_t i = 0; i < map->member_count; i++) {
        const struct gs_gen_field *member = &map->members[i];
        if (member->former != NULL) {
            gs_buffer_printf(out, "    /** The former name was %s. */\n", member->former);
        }
        gs_buffer_text(out, "    ");
        write_key(out, &member->name);
        gs_buffer_text(out, member->is_required ? ": " : "?: ");
        write_member_type(emitter, member);
        gs_buffer_text(out, ";\n");
    }
    if (map->wildcard != NULL) {
        write_index_signature(emitter, map);
    } else if (map->member_count == 0) {
        gs_buffer_text(out, "    [key: string]: never;\n");
    }
    gs_buffer_text(out, is_alias ? "};\n" : "}\n");
}

static void write_new_field(const struct emitter *emitter, const struct gs_gen_field *field, const char *key) {
    struct gs_buffer *out = emitter->out;
    if (field->kind == GS_GEN_MAP) {
        gs_buffer_printf(out, "new %sFields%s", emitter->root, field->suffix);
    } else {
        gs_buffer_printf(out, "new %s", gs_gen_field_class(field->kind));
    }
    if (gs_gen_is_generic(field->kind)) {
        gs_buffer_byte(out, '<');
        write_value(out, field);
        gs_buffer_byte(out, '>');
    }
    gs_buffer_printf(out, "(this.path + gs.pointer(%s));", key);
}

static void write_fields(const struct emitter *emitter, const struct gs_gen_field *map) {
    struct gs_buffer *out = emitter->out;
    gs_buffer_printf(out, "\nexport class %sFields%s extends %s<%sState%s> {\n", emitter->root, map->suffix,
                     map->suffix[0] == '\0' ? "RootField" : "MapField", emitter->root, map->suffix);
    for (uint32_t i = 0; i < map->member_count; i++) {
        const struct gs_gen_field *member = &map->members[i];
        gs_buffer_text(out, "    readonly ");
        write_key(out, &member->name);
        gs_buffer_text(out, needs_underscore(member->name.text) ? "_ = " : " = ");
        write_new_field(emitter, member, member->name.literal);
        gs_buffer_byte(out, '\n');
    }
    if (map->wildcard != NULL) {
        gs_buffer_printf(out, "    at(key: %s) { return ", map->has_integer_keys ? "Int" : "string");
        write_new_field(emitter, map->wildcard, map->has_integer_keys ? "key.toString()" : "key");
        gs_buffer_text(out, " }\n");
    }
    gs_buffer_text(out, "}\n");
}

static void write_map(const void *context, const struct gs_gen_field *field) {
    const struct emitter *emitter = context;
    write_interface(emitter, field);
    if (strcmp(emitter->role, "State") == 0) {
        write_fields(emitter, field);
    }
}

/* Returns the number of filters. */
static uint32_t write_filters(struct gs_buffer *out, const struct gs_gen_field *field) {
    uint32_t count = 0;
    if (field->index != NULL) {
        const bool is_untyped = field->value == GS_GEN_JSON || field->value == GS_GEN_SCALAR_OR_ARRAY;
        const char *operators = field->is_array ? "\"has\"" : is_untyped ? "Comparison | \"has\"" : "Comparison";
        gs_buffer_printf(out, "\n    | readonly [%s, %s, ", field->index, operators);
        write_value(out, is_untyped ? &(struct gs_gen_field){.value = GS_GEN_SCALAR} : field);
        gs_buffer_byte(out, ']');
        count++;
    }
    for (uint32_t i = 0; i < field->member_count; i++) {
        count += write_filters(out, &field->members[i]);
    }
    return count;
}

static void write_declarations(struct gs_buffer *out, const struct gs_gen_field *root, const char *role,
                               const char *undeclared) {
    if (root->kind == GS_GEN_MAP) {
        gs_gen_visit_maps(root, write_map, &(struct emitter){out, root->name.identifier, role});
    } else {
        gs_buffer_printf(out, "\nexport type %s%s = %s;\n", root->name.identifier, role, undeclared);
    }
}

static void write_call(struct gs_buffer *out, const struct gs_gen_field *args, const struct gs_gen_field *result) {
    const char *name = args->name.identifier;
    const bool may_be_null = result->kind == GS_GEN_MAP && !gs_gen_has_required(result);
    gs_buffer_text(out, "            ");
    write_literal_key(out, &args->name);
    gs_buffer_printf(out,
                     ": (args%s: %sArgs, options?: gs.ActionOptions) =>\n"
                     "                client.callAction<%sResult%s>(%s, args, options),\n",
                     gs_gen_has_required(args) ? "" : "?", name, name, may_be_null ? " | null" : "",
                     args->name.literal);
}

static void write_client(struct gs_buffer *out, const struct gs_gen_model *model) {
    gs_buffer_text(out, "\n/** The types and actions of the schema, on top of a client. */\n"
                        "export class TypedClient {\n"
                        "    readonly client: gs.GlobalState;\n"
                        "    readonly states;\n"
                        "    readonly actions;\n\n"
                        "    constructor(client: gs.GlobalState) {\n"
                        "        this.client = client;\n"
                        "        this.states = {\n");
    for (uint32_t i = 0; i < model->type_count; i++) {
        const struct gs_gen_name *name = &model->types[i].name;
        gs_buffer_text(out, "            ");
        write_literal_key(out, name);
        gs_buffer_printf(out, ": new Aggregates<%sState, %sFields, %sFilter>(client, %s, new %sFields(\"\")),\n",
                         name->identifier, name->identifier, name->identifier, name->literal, name->identifier);
    }
    gs_buffer_text(out, "        } as const;\n        this.actions = {\n");
    for (uint32_t i = 0; i < model->action_count; i++) {
        write_call(out, &model->args[i], &model->results[i]);
    }
    gs_buffer_text(out, "        } as const;\n    }\n}\n");
}

void gs_gen_emit_typescript(const struct gs_gen_model *model, struct gs_buffer *out) {
    gs_buffer_text(out, "/* eslint-disable */\n");
    gs_buffer_text(out, gs_gen_support_ts);
    for (uint32_t i = 0; i < model->type_count; i++) {
        const struct gs_gen_field *type = &model->types[i];
        gs_gen_visit_maps(type, write_map, &(struct emitter){out, type->name.identifier, "State"});
        gs_buffer_printf(out, "\nexport type %sFilter =", type->name.identifier);
        gs_buffer_text(out, write_filters(out, type) > 0 ? ";\n" : " never;\n");
    }
    for (uint32_t i = 0; i < model->action_count; i++) {
        write_declarations(out, &model->args[i], "Args", "object");
        write_declarations(out, &model->results[i], "Result", "unknown");
    }
    write_client(out, model);
}
