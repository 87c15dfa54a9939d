#include "node/cli/backend/schema_text.h"

#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/core/rules/schema_split.h"

#include <globalstate/codec.h>
#include <globalstate/json.h>
#include <globalstate/whole.h>

#include <sodium.h>
#include <string.h>

enum { LOOKAHEAD_LINES = 64 };

/* A canonical map, read in the order of its names. */
struct members {
    struct gs_items items;
    bool is_top; /* the schema itself */
    bool has;    /* `name` and `value` are valid */
    struct gs_slice name, value;
};

static void advance(struct members *members) {
    members->has = false;
    while (!members->has && gs_items_next(&members->items)) {
        members->name = members->items.name;
        members->value = members->items.value;
        members->has = !(members->is_top && gs_schema_adds(members->name));
    }
}

static struct members members_of(struct gs_slice map, bool is_top) {
    struct members members = {.is_top = is_top};
    members.items = gs_items_of(gs_value_kind(map) == GS_KIND_MAP ? map : (struct gs_slice){0});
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
        if (gs_slice_is(members.name, "fields") || gs_slice_is(members.name, "args")) {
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
    gs_buffer_close(&line);
}

/* Removes the first line from `text`, and returns it with its line feed. */
static struct gs_slice take_line(struct gs_slice *text) {
    if (text->length == 0) {
        return *text;
    }
    const uint8_t *end = memchr(text->bytes, '\n', text->length);
    const struct gs_slice line =
        gs_slice_make(text->bytes, end == NULL ? text->length : (size_t)(end - text->bytes) + 1);
    *text = gs_slice_make(text->bytes + line.length, text->length - line.length);
    return line;
}

bool gs_schema_text_same_source(struct gs_slice a, struct gs_slice b) {
    size_t i = 0;
    size_t j = 0;
    for (; i < a.length && j < b.length; i++, j++) {
        i += a.bytes[i] == '\r' && i + 1 < a.length && a.bytes[i + 1] == '\n';
        j += b.bytes[j] == '\r' && j + 1 < b.length && b.bytes[j + 1] == '\n';
        if (a.bytes[i] != b.bytes[j]) {
            return false;
        }
    }
    return i == a.length && j == b.length;
}

/* Counts the lines of each text that precede the closest common line. */
static void count_differing(struct gs_slice old, struct gs_slice new, unsigned ret_counts[2]) {
    unsigned best = LOOKAHEAD_LINES;
    ret_counts[0] = ret_counts[1] = 1;
    for (unsigned i = 0; i < best; i++) {
        const struct gs_slice line = take_line(&old);
        struct gs_slice rest = new;
        for (unsigned j = 0; i + j < best; j++) {
            if (gs_schema_text_same_source(line, take_line(&rest))) {
                best = i + j;
                ret_counts[0] = i;
                ret_counts[1] = j;
            }
        }
    }
}

/* Appends the lines in which two versions of a Lua source differ. Of a new or removed source, it appends the size. */
static void compare_sources(const struct members *old, const struct members *new, int order, bool shows_lines,
                            struct gs_buffer *out) {
    const struct members *named = order <= 0 ? old : new;
    struct gs_slice texts[2] = {gs_item_text(old->value), gs_item_text(new->value)};
    unsigned numbers[2] = {1, 1};
    gs_buffer_printf(out, "  %c %s", order < 0 ? '-' : order > 0 ? '+' : '~', named->is_top ? "" : "library ");
    gs_terminal_escape(named->name, out);
    gs_buffer_printf(out, " (%zu bytes)\n", texts[order < 0 ? 0 : 1].length);
    while (shows_lines && order == 0 && texts[0].length + texts[1].length > 0) {
        unsigned counts[2];
        count_differing(texts[0], texts[1], counts);
        for (int side = 0; side < 2; side++) {
            if (counts[0] + counts[1] == 0) {
                (void)take_line(&texts[side]);
                numbers[side]++;
            }
            for (unsigned i = 0; i < counts[side] && texts[side].length > 0; i++) {
                struct gs_slice line = take_line(&texts[side]);
                while (line.length > 0 &&
                       (line.bytes[line.length - 1] == '\n' || line.bytes[line.length - 1] == '\r')) {
                    line.length--;
                }
                gs_buffer_printf(out, "    %c %u: ", "-+"[side], numbers[side]++);
                for (; line.length > 0 && line.bytes[0] == '\t';
                     line = gs_slice_make(line.bytes + 1, line.length - 1)) {
                    gs_buffer_text(out, "    ");
                }
                gs_terminal_escape(line, out);
                gs_buffer_byte(out, '\n');
            }
        }
    }
}

/* Records a change of a library in `shown`, and returns true unless it is there already. */
static bool is_first(const struct members *old, const struct members *new, struct gs_buffer *shown) {
    uint8_t hashes[2][crypto_generichash_BYTES_MIN];
    (void)crypto_generichash(hashes[0], sizeof hashes[0], old->value.bytes, old->value.length, NULL, 0);
    (void)crypto_generichash(hashes[1], sizeof hashes[1], new->value.bytes, new->value.length, NULL, 0);
    for (size_t at = 0; at < shown->length; at += sizeof hashes) {
        if (memcmp(shown->bytes + at, hashes, sizeof hashes) == 0) {
            return false;
        }
    }
    gs_buffer_append(shown, hashes, sizeof hashes);
    return true;
}

enum level { TOP, FIELDS, LIBRARIES };

/* At the top, `fields` and `lib` are left out. */
static void compare_members(struct gs_slice before, struct gs_slice after, enum level level, struct gs_buffer *shown,
                            struct gs_buffer *out) {
    const bool is_top = level == TOP;
    struct members old = members_of(before, is_top);
    struct members new = members_of(after, is_top);
    while (old.has || new.has) {
        int order = !old.has ? 1 : !new.has ? -1 : gs_slice_compare(old.name, new.name);
        const struct gs_slice name = order <= 0 ? old.name : new.name;
        bool is_nested = is_top && (gs_slice_is(name, "fields") || gs_slice_is(name, "lib"));
        bool differs = !is_nested && (order != 0 || !gs_value_same(old.value, new.value));
        if (differs &&
            (level == LIBRARIES || (is_top && (gs_slice_is(name, "check") || gs_slice_is(name, "source"))))) {
            const bool are_texts = order == 0 && gs_value_kind(old.value) == gs_value_kind(new.value);
            if (!are_texts || !gs_schema_text_same_source(gs_item_text(old.value), gs_item_text(new.value))) {
                compare_sources(&old, &new, order,
                                shown != NULL && (is_top || order != 0 || is_first(&old, &new, shown)), out);
            }
            differs = false;
        }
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

void gs_schema_text_compare(struct gs_slice before, struct gs_slice after, struct gs_buffer *shown,
                            struct gs_buffer *out) {
    compare_members(before, after, TOP, shown, out);
    compare_members(gs_map_get(before, "fields"), gs_map_get(after, "fields"), FIELDS, shown, out);
    compare_members(gs_map_get(before, "lib"), gs_map_get(after, "lib"), LIBRARIES, shown, out);
}

bool gs_schema_text_equal(struct gs_slice a, struct gs_slice b) {
    struct gs_buffer differences = {0};
    if (a.length == 0 || b.length == 0) {
        return a.length == b.length;
    }
    gs_schema_text_compare(a, b, NULL, &differences);
    const bool is_equal = differences.length == 0;
    gs_buffer_close(&differences);
    return is_equal;
}
