#include "crdt/types/entry_id.h"

#include <globalstate/json_document.h>

enum { ORIGIN_DIGITS = 2 * GS_ORIGIN_SIZE, ID_LENGTH_MAX = ORIGIN_DIGITS + 1 + 20 + 1 + 10 };

static const char digits[] = "0123456789abcdef";

static char *prepend_number(char *at, uint64_t number) {
    do {
        *--at = digits[number % 10];
        number /= 10;
    } while (number > 0);
    *--at = '-';
    return at;
}

/* The result is the end of `text`. */
static struct gs_slice format(const gs_dot *id, char text[ID_LENGTH_MAX]) {
    char *at = prepend_number(prepend_number(text + ID_LENGTH_MAX, id->at.index), id->at.seq);
    for (size_t i = GS_ORIGIN_SIZE; i > 0; i--) {
        *--at = digits[id->origin.bytes[i - 1] & 0xf];
        *--at = digits[id->origin.bytes[i - 1] >> 4];
    }
    return gs_slice_make(at, (size_t)(text + ID_LENGTH_MAX - at));
}

static unsigned read_digit(uint8_t character) {
    return (character >= 'a' ? character - 'a' + 10U : character) & 0xfU;
}

/* Any text is read as some dot, and is then compared with the id of that dot. */
bool gs_entry_id_parse(struct gs_slice text, gs_dot *ret_id) {
    char canonical[ID_LENGTH_MAX];
    gs_dot id = {.at.seq = 0};
    size_t at = ORIGIN_DIGITS + 1;
    if (text.length <= at || text.length > ID_LENGTH_MAX) {
        return false;
    }
    for (size_t i = 0; i < GS_ORIGIN_SIZE; i++) {
        id.origin.bytes[i] = (uint8_t)(read_digit(text.bytes[2 * i]) << 4 | read_digit(text.bytes[2 * i + 1]));
    }
    for (; at < text.length && text.bytes[at] != '-'; at++) {
        id.at.seq = id.at.seq * 10 + read_digit(text.bytes[at]);
    }
    for (at++; at < text.length; at++) {
        id.at.index = id.at.index * 10 + read_digit(text.bytes[at]);
    }
    if (gs_slice_compare(format(&id, canonical), text) != 0) {
        return false;
    }
    *ret_id = id;
    return true;
}

int gs_entry_id_format(const gs_dot *id, struct gs_arena *arena, struct gs_slice *ret_text) {
    char *text = gs_arena_alloc(arena, ID_LENGTH_MAX);
    if (text) {
        *ret_text = format(id, text);
    }
    return text ? 0 : GS_ENOMEM;
}

void gs_entry_id_write(struct gs_buffer *out, const char *name, const gs_dot *id) {
    char buffer[ID_LENGTH_MAX];
    const struct gs_slice text = format(id, buffer);
    gs_json_open_text(out, name);
    gs_buffer_append(out, text.bytes, text.length);
    gs_json_close_text(out);
}

void gs_entry_ids_write(struct gs_buffer *out, const gs_dot *ids, uint32_t count) {
    gs_json_array(out, "ids");
    for (uint32_t i = 0; i < count; i++) {
        gs_entry_id_write(out, NULL, &ids[i]);
    }
    gs_json_end_array(out);
}

void gs_entry_ids_write_new(const struct gs_delta *delta, const struct gs_change *change, struct gs_buffer *out) {
    gs_dot id = {.origin = delta->origin, .at = {delta->seq, change->index}};
    const uint32_t count = gs_change_last_index(change) - change->index + 1;
    gs_json_array(out, "ids");
    for (uint32_t i = 0; i < count; i++, id.at.index++) {
        gs_entry_id_write(out, NULL, change->kind == GS_OP_RESTORE ? &change->ids[i] : &id);
    }
    gs_json_end_array(out);
    if (change->kind != GS_OP_INSERT) {
        gs_json_time(out, "time", gs_hlc_ms(change->placed > 0 ? change->placed : delta->clock));
    }
}

int gs_asked_id(const struct gs_asked *asked, struct gs_op *op) {
    struct gs_slice text;
    gs_dot id;
    if (!gs_asked_text(asked, "id", &text) || !gs_entry_id_parse(text, &id)) {
        return gs_asked_refuse(asked, GS_EINVAL, "/id", "\"id\" must be an id that the route \"entries\" has returned");
    }
    op->count = 1;
    op->ids = gs_arena_copy(gs_asked_arena(asked), &id, sizeof(id));
    return op->ids ? 0 : gs_asked_refuse(asked, GS_ENOMEM, "", gs_error_message(GS_ENOMEM));
}
