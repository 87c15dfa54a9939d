#include "node/cli/deployment/settings_file.h"

#include "node/runtime/health/findings.h"
#include "node/script/lines.h"

#include <globalstate/json.h>
#include <globalstate/text.h>

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct gs_slice trim(const uint8_t *begin, const uint8_t *end) {
    while (begin < end && isspace(*begin)) {
        begin++;
    }
    while (begin < end && isspace(end[-1])) {
        end--;
    }
    return gs_slice_make(begin, (size_t)(end - begin));
}

bool gs_settings_parse_line(struct gs_slice line, struct gs_slice *ret_name, struct gs_slice *ret_value) {
    line = trim(line.bytes, line.bytes + line.length);
    *ret_name = *ret_value = gs_slice_make("", 0);
    if (line.length == 0 || line.bytes[0] == '#' || line.bytes[0] == ';') {
        return true;
    }
    const uint8_t *equals = memchr(line.bytes, '=', line.length);
    const struct gs_slice name = trim(line.bytes, equals != NULL ? equals : line.bytes);
    for (size_t i = 0; i < name.length; i++) {
        if (!isalnum(name.bytes[i]) && name.bytes[i] != '_') {
            return false;
        }
    }
    if (name.length == 0) {
        return false;
    }
    const struct gs_slice value = trim(equals + 1, line.bytes + line.length);
    const bool is_quoted = value.length > 0 && (value.bytes[0] == '\'' || value.bytes[0] == '"');
    if (is_quoted && (value.length < 2 || value.bytes[value.length - 1] != value.bytes[0])) {
        return false;
    }
    *ret_name = name;
    *ret_value = is_quoted ? gs_slice_make(value.bytes + 1, value.length - 2) : value;
    return true;
}

struct gs_slice gs_settings_find(struct gs_slice text, const char *name) {
    struct gs_slice found = gs_slice_make("", 0);
    while (text.length > 0) {
        struct gs_slice each;
        struct gs_slice value;
        if (gs_settings_parse_line(gs_lines_take(&text), &each, &value) && gs_slice_is(each, name)) {
            found = value;
        }
    }
    return found;
}

void gs_settings_check_marks(const char *path, struct gs_buffer *out) {
    FILE *file = fopen(path, "re");
    char *line = NULL;
    size_t size = 0;
    for (unsigned number = 1; file != NULL && getline(&line, &size, file) > 0; number++) {
        const struct gs_slice rest = gs_text_skip_mark(gs_slice_make(line, strlen(line)));
        struct gs_slice name;
        struct gs_slice value;
        if (rest.length < strlen(line) && gs_settings_parse_line(rest, &name, &value) && name.length > 0) {
            gs_setup_finding_add(out, NULL, "setting_unused",
                                 "%s, line %u: systemd ignores %.*s, because a byte-order mark precedes it", path,
                                 number, (int)name.length, (const char *)name.bytes);
        }
    }
    free(line);
    if (file != NULL) {
        (void)fclose(file);
    }
}
