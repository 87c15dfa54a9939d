#include "node/model/revision.h"

#include "node/base/items.h"

#include <sodium.h>

void gs_part_name(struct gs_slice bytes, char ret_name[GS_PART_NAME_SIZE]) {
    uint8_t hash[GS_PART_NAME_SIZE / 2];
    (void)crypto_generichash(hash, sizeof hash, bytes.bytes, bytes.length, NULL, 0);
    (void)sodium_bin2hex(ret_name, GS_PART_NAME_SIZE, hash, sizeof hash);
}

bool gs_revision_is_hex(struct gs_slice text, size_t size) {
    bool is_hex = text.length == size - 1;
    for (size_t i = 0; is_hex && i < text.length; i++) {
        is_hex = (text.bytes[i] >= '0' && text.bytes[i] <= '9') || (text.bytes[i] >= 'a' && text.bytes[i] <= 'f');
    }
    return is_hex;
}

bool gs_part_is_map(struct gs_slice bytes) {
    struct gs_reader reader;
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    const struct gs_slice value = gs_read_value(&reader);
    return gs_reader_finish(&reader) == 0 && gs_value_kind(value) == GS_KIND_MAP;
}

static int write_source(struct gs_slice part, gs_part_read_fn fetch, void *context, struct gs_buffer *out) {
    struct gs_buffer text = {0};
    int error = fetch(context, gs_item_text(part), &text);
    error = error != 0 || gs_utf8_valid(text.bytes, text.length) ? error : GS_EFORMAT;
    gs_write_str(out, text.bytes, text.length);
    gs_buffer_close(&text);
    return error;
}

int gs_revision_expand(struct gs_slice skeleton, gs_part_read_fn fetch, void *context, struct gs_buffer *out) {
    struct gs_items member = gs_items_of(skeleton);
    int error = gs_part_is_map(skeleton) ? 0 : GS_EFORMAT;
    gs_write_map(out, member.left);
    while (error == 0 && gs_items_next(&member)) {
        struct gs_items library = gs_items_of(member.value);
        gs_write_str(out, member.name.bytes, member.name.length);
        if (gs_slice_is(member.name, "source")) {
            error = write_source(member.value, fetch, context, out);
        } else if (gs_slice_is(member.name, "lib") && library.is_map) {
            gs_write_map(out, library.left);
            while (error == 0 && gs_items_next(&library)) {
                gs_write_str(out, library.name.bytes, library.name.length);
                error = write_source(library.value, fetch, context, out);
            }
        } else {
            gs_buffer_append(out, member.value.bytes, member.value.length);
        }
    }
    return error;
}
