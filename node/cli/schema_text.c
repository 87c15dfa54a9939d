#include "node/cli/schema_text.h"

#include "node/base/system/terminal.h"
#include "node/core/rules/schema_split.h"

#include <globalstate/codec.h>
#include <globalstate/json.h>
#include <globalstate/whole.h>

/* A canonical map, read in the order of its names. */
struct members {
    struct gs_reader reader;
    uint32_t left;
    bool is_top; /* the schema itself */
    bool has;    /* `name` and `value` are valid */
    struct gs_slice name, value;
};

static void advance(struct members *members) {
    members->has = false;
    while (members->left > 0 && !members->has) {
        members->left--;
        members->name = gs_read_str(&members->reader, SIZE_MAX);
        members->value = gs_skip_value(&members->reader);
        members->has = members->reader.error == 0 && !(members->is_top && gs_schema_adds(members->name));
    }
}

static struct members members_of(struct gs_slice map, bool is_top) {
    struct members members = {.is_top = is_top};
    gs_reader_init(&members.reader, map.bytes, map.length);
    members.left = gs_value_kind(map) == GS_KIND_MAP ? gs_read_map(&members.reader, UINT32_MAX) : 0;
    advance(&members);
    return members;
}

static void begin_member(const struct members *members, bool is_first, const char *indent, struct gs_buffer *out) {
    gs_buffer_printf(out, "%s\n%s", is_first ? "" : ",", indent);
    gs_json_write_string(members->name.bytes, members->name.length, out);
    gs_buffer_text(out, ": ");
}

static void write_fields(struct gs_slice map, struct gs_buffer *out) {
    bool is_first = true;
    gs_buffer_byte(out, '{');
    for (struct members fields = members_of(map, false); fields.has; advance(&fields), is_first = false) {
        begin_member(&fields, is_first, "    ", out);
        gs_json_write(fields.value, out);
    }
    gs_buffer_text(out, is_first ? "}" : "\n  }");
}

void gs_schema_text_write(struct gs_slice schema, struct gs_buffer *out) {
    bool is_first = true;
    gs_buffer_byte(out, '{');
    for (struct members members = members_of(schema, true); members.has; advance(&members), is_first = false) {
        begin_member(&members, is_first, "  ", out);
        if (gs_slice_is(members.name, "fields")) {
            write_fields(members.value, out);
        } else {
            gs_json_write(members.value, out);
        }
    }
    gs_buffer_text(out, is_first ? "}\n" : "\n}\n");
}

static void write_line(char sign, const struct members *members, struct gs_buffer *out) {
    struct gs_buffer line = {0};
    gs_buffer_printf(&line, "  %c ", sign);
    gs_buffer_append(&line, members->name.bytes, members->name.length);
    gs_buffer_byte(&line, ' ');
    gs_json_write(members->value, &line);
    gs_terminal_escape(gs_slice_make(line.bytes, line.length), out);
    gs_buffer_byte(out, '\n');
    out->failed = out->failed != 0 ? out->failed : line.failed;
    gs_buffer_close(&line);
}

/* At the top, `fields` is left out. */
static void compare_members(struct gs_slice before, struct gs_slice after, bool is_top, struct gs_buffer *out) {
    struct members old = members_of(before, is_top);
    struct members new = members_of(after, is_top);
    while (old.has || new.has) {
        int order = !old.has ? 1 : !new.has ? -1 : gs_slice_compare(old.name, new.name);
        bool is_fields = is_top && gs_slice_is(order <= 0 ? old.name : new.name, "fields");
        bool differs = !is_fields && (order != 0 || !gs_value_same(old.value, new.value));
        if (order <= 0) {
            if (differs) {
                write_line('-', &old, out);
            }
            advance(&old);
        }
        if (order >= 0) {
            if (differs) {
                write_line('+', &new, out);
            }
            advance(&new);
        }
    }
}

void gs_schema_text_compare(struct gs_slice before, struct gs_slice after, struct gs_buffer *out) {
    compare_members(before, after, true, out);
    compare_members(gs_map_get(before, "fields"), gs_map_get(after, "fields"), false, out);
}
