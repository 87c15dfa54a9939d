#include "node/cli/backend/schema_location.h"

#include "node/base/items.h"
#include "node/cli/files.h"

#include <stdlib.h>
#include <string.h>

static bool skip_prefix(const char **text, const char *prefix) {
    const bool matches = strncmp(*text, prefix, strlen(prefix)) == 0;
    *text += matches ? strlen(prefix) : 0;
    return matches;
}

bool gs_schema_locate_lua(const char *directory, const struct gs_schema_file *file, const char *detail,
                          struct gs_lua_location *ret_location) {
    struct gs_lua_location location;
    struct gs_slice name = gs_characters_of(file->name);
    char *end = NULL;
    const bool is_library = skip_prefix(&detail, "library \"");
    const bool is_check = !is_library && skip_prefix(&detail, "the check of \"");
    const enum gs_file_kind kind = is_library ? GS_FILE_LIBRARY : is_check ? GS_FILE_TYPE : file->kind;
    if (is_library || is_check) {
        name = gs_slice_make(detail, strcspn(detail, "\""));
        detail += name.length;
    }
    if (!skip_prefix(&detail, is_library ? "\", line " : is_check ? "\" failed: line " : "line ")) {
        return false;
    }
    location.line = strtoul(detail, &end, 10);
    location.message = end;
    if (!skip_prefix(&location.message, ": ") ||
        gs_schema_folder_path(directory, kind, name, ".lua", location.path, NULL) != 0) {
        return false;
    }
    *ret_location = location;
    return true;
}

/* Removes the first segment of `pointer` if it is `key`. */
static bool skip_segment(struct gs_slice *pointer, struct gs_slice key) {
    size_t at = 1;
    for (size_t i = 0; i < key.length; i++) {
        const bool is_escaped = at + 1 < pointer->length && pointer->bytes[at] == '~';
        if (at >= pointer->length || key.bytes[i] != (!is_escaped                     ? pointer->bytes[at]
                                                      : pointer->bytes[at + 1] == '1' ? '/'
                                                                                      : '~')) {
            return false;
        }
        at += is_escaped ? 2 : 1;
    }
    if (at < pointer->length && pointer->bytes[at] != '/') {
        return false;
    }
    *pointer = gs_slice_make(pointer->bytes + at, pointer->length - at);
    return true;
}

static unsigned long find_line(struct gs_slice text, struct gs_slice pointer) {
    struct gs_slice string = {0};
    unsigned long line = 1;
    unsigned long found = 0;
    long depth = 0;
    long matched = 0; /* the number of segments found */
    for (size_t i = 0; i < text.length && pointer.length > 0; i++) {
        const uint8_t byte = text.bytes[i];
        line += byte == '\n';
        depth += (byte == '{' || byte == '[') - (byte == '}' || byte == ']');
        if (byte == '"') {
            const size_t start = ++i;
            while (i < text.length && text.bytes[i] != '"') {
                i += text.bytes[i] == '\\' ? 2 : 1;
            }
            string = gs_slice_make(text.bytes + start, i - start);
        } else if (byte == ':' && depth <= matched) {
            break;
        } else if (byte == ':' && depth == matched + 1 && skip_segment(&pointer, string)) {
            matched++;
            found = line;
        }
    }
    return found;
}

unsigned long gs_schema_locate_member(const char *path, struct gs_slice pointer) {
    struct gs_buffer text = {0};
    const bool is_read = gs_file_read(path, GS_SCHEMA_FILE_BYTES_MAX, &text, NULL) == 0;
    const unsigned long line = is_read ? find_line(gs_contents_of(&text), pointer) : 0;
    gs_buffer_close(&text);
    return line;
}
