#define _GNU_SOURCE /* memmem */
#include "node/cli/backend/schema_type_lint.h"

#include "node/base/items.h"
#include "node/cli/backend/schema_location.h"
#include "node/script/tokens.h"

#include <globalstate/delta.h>

#include <stdio.h>
#include <string.h>

/* Removes the first segment of a JSON Pointer, and returns it with its slash. */
static struct gs_slice take_segment(struct gs_slice *pointer) {
    size_t length = 1;
    while (length < pointer->length && pointer->bytes[length] != '/') {
        length++;
    }
    const struct gs_slice segment = gs_slice_make(pointer->bytes, length);
    *pointer = gs_slice_make(pointer->bytes + length, pointer->length - length);
    return segment;
}

static bool covers(struct gs_slice rule, struct gs_slice field) {
    bool matches = true;
    while (matches && rule.length > 0 && field.length > 0) {
        const struct gs_slice allowed = take_segment(&rule);
        const struct gs_slice declared = take_segment(&field);
        matches = gs_slice_is(allowed, "/*") || gs_slice_is(declared, "/*") || gs_slice_compare(allowed, declared) == 0;
    }
    return matches && rule.length == 0;
}

static bool players_may_set(struct gs_slice schema, struct gs_slice field) {
    bool may_set = false;
    for (struct gs_items rule = gs_items_of(gs_map_get(gs_map_get(schema, "access"), "write")); gs_items_next(&rule);) {
        for (struct gs_items op = gs_items_of(gs_map_get(rule.value, "ops")); gs_items_next(&op);) {
            may_set = may_set || (gs_slice_is(gs_item_text(op.value), "set") && covers(rule.name, field));
        }
    }
    return may_set;
}

static bool limits_only_length(struct gs_slice field) {
    return gs_slice_is(gs_map_text(field, "type"), "register") && gs_map_get(field, "maxLength").length > 0 &&
           gs_map_get(field, "value").length == 0 && gs_map_get(field, "maxBytes").length == 0 &&
           gs_map_get(field, "transitions").length == 0;
}

/* JSON has no comments, so the type's check accepts the rule. */
static bool requires_below_wildcard(struct gs_slice name, struct gs_slice field, struct gs_slice check) {
    char mark[PATH_MAX];
    (void)snprintf(mark, sizeof mark, "-- strict: accept %.*s", (int)name.length, (const char *)name.bytes);
    bool has_wildcard = false;
    while (!has_wildcard && name.length > 0) {
        has_wildcard = gs_slice_is(take_segment(&name), "/*");
    }
    return has_wildcard && gs_item_is_true(gs_map_get(field, "required")) &&
           (check.length == 0 || memmem(check.bytes, check.length, mark, strlen(mark)) == NULL);
}

static int warn_of_field(const char *json, const char *before, struct gs_slice name, const char *after,
                         struct gs_schema_folder *folder) {
    struct gs_buffer pointer = {0};
    gs_buffer_text(&pointer, "/fields");
    gs_path_write(&(struct gs_path){.depth = 1, .names = &name}, &pointer);
    const unsigned long line = gs_schema_locate_member(json, gs_contents_of(&pointer));
    gs_buffer_close(&pointer);
    return gs_schema_folder_say(folder, &folder->traps, "%s:%lu: %s %.*s %s", json, line, before, (int)name.length,
                                (const char *)name.bytes, after);
}

/* Returns the line on which a check names the operation `delete`, or 0 if it also names `update`. */
static int find_lone_delete(struct gs_slice source) {
    int line = 0;
    bool reads_ops = false;
    for (struct gs_token token = {0}; (token = gs_token_next(source, token)).kind != GS_TOKEN_END;) {
        const struct gs_slice text = token.kind == GS_TOKEN_STRING ? gs_token_plain_text(token) : token.text;
        if (gs_slice_is(text, "update")) {
            return 0;
        }
        if (line == 0 && gs_slice_is(text, "delete") && !gs_token_accepts_warnings(source, token, token.line)) {
            line = token.line;
        }
        reads_ops = reads_ops || gs_slice_is(text, "ops");
    }
    return reads_ops ? line : 0;
}

int gs_schema_type_lint(const char *directory, const struct gs_schema_file *type, struct gs_schema_folder *folder) {
    const struct gs_slice name = gs_characters_of(type->name);
    char json[PATH_MAX];
    char lua[PATH_MAX];
    bool has_log = false;
    int error = 0;
    if (gs_schema_folder_path(directory, GS_FILE_TYPE, name, ".json", json, NULL) != 0 ||
        gs_schema_folder_path(directory, GS_FILE_TYPE, name, ".lua", lua, NULL) != 0) {
        return 0;
    }
    for (struct gs_items field = gs_items_of(gs_map_get(type->definition, "fields"));
         error == 0 && gs_items_next(&field);) {
        has_log = has_log || gs_slice_is(gs_map_text(field.value, "type"), "log");
        if (limits_only_length(field.value) && players_may_set(type->definition, field.name)) {
            error = warn_of_field(json, "a player can set", field.name,
                                  "to a number, a boolean or a short array despite \"maxLength\"; add "
                                  "\"value\":\"string\", or \"maxBytes\" if that is intended",
                                  folder);
        }
        if (error == 0 && requires_below_wildcard(field.name, field.value, gs_map_text(type->definition, "check"))) {
            error = warn_of_field(json, "\"required\" on", field.name,
                                  "accepts an entry without that field, and forbids removing an entry with it; test "
                                  "the field in the type's check, or add \"-- strict: accept PATH\" there",
                                  folder);
        }
    }
    const int line = has_log ? find_lone_delete(gs_map_text(type->definition, "check")) : 0;
    return error != 0 || line == 0
               ? error
               : gs_schema_folder_say(folder, &folder->traps,
                                      "%s%s%d: the check names \"delete\" but not \"update\", so it sees a PUT's edit "
                                      "of a log entry as a delete and an append; add a branch for \"update\"",
                                      type->has_inline_check ? json : lua,
                                      type->has_inline_check ? ", /check, line " : ":", line);
}
