/* Emits annotations for the Lua language server (https://luals.github.io/wiki/annotations/). They are comments. */
#include "node/cli/backend/generate/emitters.h"

#include <string.h>

struct emitter {
    struct gs_buffer *out;
    const char *root; /* the identifier of the current type, action or table */
    const char *role; /* "State", "Args", "Result" or "Row" */
};

/* The language server does not decode escapes, so a name that needs one stays undeclared. */
static bool is_plain(struct gs_slice text) {
    for (size_t i = 0; i < text.length; i++) {
        if (text.bytes[i] < ' ' || strchr("\"'`\\", text.bytes[i]) != NULL) {
            return false;
        }
    }
    return text.length > 0;
}

static void write_class(const struct emitter *emitter, const struct gs_gen_field *map) {
    const char *const parts[] = {emitter->root, emitter->role, map->suffix};
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        for (const char *at = parts[i]; *at != '\0'; at++) {
            gs_buffer_byte(emitter->out, *at == '\\' ? '.' : (uint8_t)*at); /* it begins a Unicode escape */
        }
    }
}

static void write_type(const struct emitter *emitter, const struct gs_gen_field *field) {
    static const char *const names[] = {
        [GS_GEN_JSON] = "any",      [GS_GEN_SCALAR] = "Scalar",         [GS_GEN_SCALAR_OR_ARRAY] = "any",
        [GS_GEN_STRING] = "string", [GS_GEN_STRING_OR_NULL] = "string", [GS_GEN_INTEGER] = "integer",
        [GS_GEN_FLOAT] = "number",  [GS_GEN_ANY_NUMBER] = "number",     [GS_GEN_BOOLEAN] = "boolean",
        [GS_GEN_SCORE] = "Score",
    };
    if (field->kind == GS_GEN_MAP) {
        write_class(emitter, field);
    } else if (field->element != NULL) {
        write_type(emitter, field->element);
    } else {
        gs_buffer_text(emitter->out, names[field->value]);
    }
    gs_buffer_text(emitter->out, field->is_array || field->element != NULL ? "[]" : "");
}

static void write_member(const struct emitter *emitter, const struct gs_gen_field *member) {
    const char *text = member->name.literal + 1;
    const size_t length = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789");
    const bool is_word = text[length] == '"' && text[0] > '9' &&
                         !gs_gen_is_listed("private protected public package", member->name.text);
    if (is_plain(member->name.text)) {
        gs_buffer_printf(emitter->out, "---@field %s%.*s%s%s ", is_word ? "" : "[\"", (int)member->name.text.length,
                         (const char *)member->name.text.bytes, is_word ? "" : "\"]", member->is_required ? "" : "?");
        write_type(emitter, member);
        gs_buffer_byte(emitter->out, '\n');
    }
}

static void write_map(const void *context, const struct gs_gen_field *map) {
    const struct emitter *emitter = context;
    gs_buffer_text(emitter->out, "\n---@class ");
    write_class(emitter, map);
    gs_buffer_byte(emitter->out, '\n');
    for (uint32_t i = 0; i < map->member_count; i++) {
        write_member(emitter, &map->members[i]);
    }
    if (map->wildcard != NULL) {
        gs_buffer_text(emitter->out, map->has_integer_keys ? "---@field [integer] " : "---@field [string|integer] ");
        write_type(emitter, map->wildcard);
        gs_buffer_byte(emitter->out, '\n');
    }
}

static void write_roots(struct gs_buffer *out, const struct gs_gen_field *roots, uint32_t count, const char *role) {
    for (uint32_t i = 0; i < count; i++) {
        const struct emitter emitter = {out, roots[i].name.identifier, role};
        gs_gen_visit_maps(&roots[i], write_map, &emitter);
        if (roots[i].kind != GS_GEN_MAP) {
            gs_buffer_text(out, "\n---@alias ");
            write_class(&emitter, &roots[i]);
            gs_buffer_text(out, " any\n");
        }
    }
}

/* Writes an overload for each root, which its name selects. */
static void write_overloads(struct gs_buffer *out, const struct gs_gen_field *roots, uint32_t count, const char *role,
                            const char *middle, const char *end) {
    for (uint32_t i = 0; i < count; i++) {
        gs_buffer_printf(out, "---@overload fun(name: %s%s", roots[i].name.literal, middle);
        write_class(&(struct emitter){out, roots[i].name.identifier, role}, &roots[i]);
        gs_buffer_printf(out, "%s\n", end);
    }
}

void gs_gen_emit_lua(const struct gs_gen_model *model, struct gs_buffer *out) {
    gs_buffer_text(out, gs_gen_support_lua);
    gs_buffer_text(out, "\n---Returns the state as a read-only table, or nil.\n"
                        "---@param name string The type.\n---@param id string\n---@return unknown\n");
    write_overloads(out, model->types, model->type_count, "State", ", id: string): ", "?");
    gs_buffer_text(out,
                   "function ctx.read(name, id) end\n"
                   "\n---Returns a table's rows by id, or the list of the rows that have `value` in `column`.\n"
                   "---With \"*\" and no value, it lists all rows in the order of the file.\n"
                   "---@param name string\n---@param column? string\n---@param value? Scalar\n---@return unknown\n");
    write_overloads(out, model->tables, model->table_count, "Row", "): table<string|integer, ", ">");
    write_overloads(out, model->tables, model->table_count, "Row", ", column: string, value: Scalar): ", "[]");
    write_overloads(out, model->tables, model->table_count, "Row", ", column: \"*\"): ", "[]");
    gs_buffer_text(out, "function ctx.data(name, column, value) end\n");
    write_roots(out, model->types, model->type_count, "State");
    write_roots(out, model->tables, model->table_count, "Row");
    write_roots(out, model->args, model->action_count, "Args");
    write_roots(out, model->results, model->action_count, "Result");
}
