#include "node/cli/backend/schema_type_lint.h"

#include "node/base/items.h"
#include "node/script/tokens.h"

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

void gs_schema_type_lint(const char *directory, const struct gs_schema_file *type, struct gs_schema_folder *folder) {
    const struct gs_slice name = gs_characters_of(type->name);
    char json[PATH_MAX];
    char lua[PATH_MAX];
    bool has_log = false;
    if (gs_schema_folder_path(directory, GS_FILE_TYPE, name, ".json", json, NULL) != 0 ||
        gs_schema_folder_path(directory, GS_FILE_TYPE, name, ".lua", lua, NULL) != 0) {
        return;
    }
    for (struct gs_items field = gs_items_of(gs_map_get(type->definition, "fields")); gs_items_next(&field);) {
        has_log = has_log || gs_slice_is(gs_map_text(field.value, "type"), "log");
    }
    const int line = has_log ? find_lone_delete(gs_map_text(type->definition, "check")) : 0;
    if (line != 0) {
        gs_schema_folder_say(folder, &folder->traps,
                             "%s%s%d: the check names \"delete\" but not \"update\", so it sees a PUT's edit "
                             "of a log entry as a delete and an append; add a branch for \"update\"",
                             type->has_inline_check ? json : lua, type->has_inline_check ? ", /check, line " : ":",
                             line);
    }
}
