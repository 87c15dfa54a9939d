#include "node/cli/show.h"

#include "node/base/items.h"
#include "node/base/system/terminal.h"

void gs_show_text(struct gs_slice map, const char *member, char *ret_text, size_t size) {
    const struct gs_slice text = gs_map_text(map, member);
    (void)snprintf(ret_text, size, "%.*s", (int)text.length, text.length > 0 ? (const char *)text.bytes : "");
}

uint64_t gs_show_number(struct gs_slice map, const char *member) {
    struct gs_slice value = gs_map_get(map, member);
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return gs_value_kind(value) == GS_KIND_INT ? gs_read_uint(&reader) : 0;
}

bool gs_show_flag(struct gs_slice map, const char *member) {
    return gs_item_is_true(gs_map_get(map, member));
}

struct gs_items gs_show_items(struct gs_slice map, const char *member) {
    return gs_items_of(gs_map_get(map, member));
}

static void print(struct gs_slice text, const char *after) {
    gs_print("%.*s", (int)text.length, text.length > 0 ? (const char *)text.bytes : "");
    gs_print_lines(stdout, gs_characters_of(after));
}

void gs_show_print_text(struct gs_slice map, const char *member, const char *after) {
    print(gs_map_text(map, member), after);
}

void gs_show_print_json(struct gs_slice map, const char *member, const char *after) {
    gs_show_print_value(gs_map_get(map, member), after);
}

void gs_show_print_value(struct gs_slice value, const char *after) {
    struct gs_buffer out = {0};
    if (value.length > 0) {
        gs_json_write(value, &out);
    }
    print(gs_contents_of(&out), after);
    gs_buffer_close(&out);
}
