#include "gossip/volatile_message.h"

#include "gossip/message.h"
#include "gossip/message_impl.h"

#include <stdlib.h>

enum {
    ITEM_ELEMENTS = 7,
    ITEM_BYTES_MIN = 2 + 2 + 1 + 18 + 1 + 1 + 2 /* names of one letter, small numbers, no state */
};

static void read_clocks(struct gs_reader *reader, struct gs_volatile_item *ret_item) {
    if (gs_peek_kind(reader) != GS_KIND_ARRAY) {
        ret_item->clock = gs_read_uint(reader);
        return;
    }
    const uint32_t count = gs_read_array(reader, 3);
    ret_item->access_clock = gs_read_uint(reader);
    ret_item->clock = gs_read_uint(reader);
    if (count == 3) {
        ret_item->removals = gs_read_bin(reader, (size_t)(GS_VOLATILE_REMOVALS_MAX + 1) * GS_VOLATILE_REMOVAL_SIZE);
    }
    const bool is_whole = count == 3
                              ? ret_item->removals.length % GS_VOLATILE_REMOVAL_SIZE == GS_VOLATILE_REMOVAL_SIZE / 2
                              : count == 2 && ret_item->access_clock != 0;
    if (!is_whole || ret_item->access_clock >= ret_item->clock) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
}

static void read_item(struct gs_reader *reader, struct gs_volatile_item *ret_item) {
    ret_item->type = gs_read_str(reader, GS_ID_BYTES_MAX);
    ret_item->id = gs_read_str(reader, GS_ID_BYTES_MAX);
    read_clocks(reader, ret_item);
    gs_read_bin_exact(reader, ret_item->origin.bytes, GS_ORIGIN_SIZE);
    ret_item->version = gs_read_uint(reader);
    ret_item->left_ms = gs_read_u32(reader, GS_VOLATILE_TTL_MAX_MS);
    ret_item->state = gs_read_bin(reader, GS_VOLATILE_STATE_MAX);
    bool valid = gs_id_valid(ret_item->type) && gs_id_valid(ret_item->id) && ret_item->clock > 0 &&
                 ret_item->clock <= GS_SEQ_MAX && ret_item->version > 0 && ret_item->version <= GS_SEQ_MAX;
    if (!valid) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
}

int gs_volatile_message_read(struct gs_reader *reader, uint32_t length, struct gs_volatile_message *ret_message) {
    if (length != 6) {
        return gs_reader_fail(reader, GS_EFORMAT);
    }
    ret_message->number = gs_read_uint(reader);
    ret_message->seen = gs_read_uint(reader);
    ret_message->missed = gs_read_uint(reader);
    ret_message->relay = gs_read_u32(reader, 1) != 0;
    uint32_t flat = gs_read_array(reader, ITEM_ELEMENTS * GS_VOLATILE_ITEMS_MAX);
    uint32_t count = flat / ITEM_ELEMENTS;
    if (flat % ITEM_ELEMENTS != 0 || (count > 0) != (ret_message->number > 0) ||
        !gs_reader_may_hold(reader, count, ITEM_BYTES_MIN)) {
        return gs_reader_fail(reader, GS_EFORMAT);
    }
    if (reader->error != 0 || count == 0) {
        return reader->error;
    }
    ret_message->items = calloc(count, sizeof *ret_message->items);
    ret_message->count = count;
    for (uint32_t i = 0; i < count && reader->error == 0; i++) {
        read_item(reader, &ret_message->items[i]);
    }
    return reader->error;
}

void gs_volatile_message_close(struct gs_volatile_message *message) {
    free(message->items);
    *message = (struct gs_volatile_message){0};
}

void gs_volatile_item_write(const struct gs_volatile_item *item, struct gs_buffer *out) {
    gs_write_str(out, item->type.bytes, item->type.length);
    gs_write_str(out, item->id.bytes, item->id.length);
    if (item->access_clock != 0 || item->removals.length > 0) {
        gs_write_array(out, item->removals.length > 0 ? 3 : 2);
        gs_write_uint(out, item->access_clock);
    }
    gs_write_uint(out, item->clock);
    if (item->removals.length > 0) {
        gs_write_bin(out, item->removals.bytes, item->removals.length);
    }
    gs_write_bin(out, item->origin.bytes, GS_ORIGIN_SIZE);
    gs_write_uint(out, item->version);
    gs_write_uint(out, item->left_ms);
    gs_write_bin(out, item->state.bytes, item->state.length);
}

void gs_message_write_volatile(const struct gs_volatile_message *message, struct gs_slice items,
                               struct gs_buffer *out) {
    gs_write_array(out, 6);
    gs_write_uint(out, GS_MESSAGE_VOLATILE);
    gs_write_uint(out, message->number);
    gs_write_uint(out, message->seen);
    gs_write_uint(out, message->missed);
    gs_write_uint(out, message->relay ? 1 : 0);
    gs_write_array(out, ITEM_ELEMENTS * message->count);
    gs_buffer_append(out, items.bytes, items.length);
}
