/* A container's header holds its size, so JSON is converted in two passes: the first one counts. */
#include "node/service/request/message_pack.h"

#include <globalstate/json.h>

#include <msgpack.h>
#include <stdlib.h>
#include <string.h>

enum { NUMBER_MAX = 1024 /* characters, as in gs_json_parse */ };

static int append(void *out, const char *bytes, size_t length) {
    gs_buffer_append(out, bytes, length);
    return 0; /* the buffer records a failure */
}

static msgpack_packer packer_of(struct gs_buffer *out) {
    return (msgpack_packer){.data = out, .callback = append};
}

void gs_msgpack_write_map(struct gs_buffer *out, uint32_t count) {
    msgpack_packer packer = packer_of(out);
    (void)msgpack_pack_map(&packer, count);
}

void gs_msgpack_write_text(struct gs_buffer *out, struct gs_slice text) {
    msgpack_packer packer = packer_of(out);
    (void)msgpack_pack_str(&packer, text.length);
    (void)msgpack_pack_str_body(&packer, text.bytes, text.length);
}

void gs_msgpack_write_uint(struct gs_buffer *out, uint64_t number) {
    msgpack_packer packer = packer_of(out);
    (void)msgpack_pack_uint64(&packer, number);
}

/* The offset of the quote that ends the string which begins at `at`. */
static size_t string_end(struct gs_slice json, size_t at) {
    for (at++; at < json.length && json.bytes[at] != '"'; at++) {
        at += json.bytes[at] == '\\' ? 1 : 0;
    }
    return at < json.length ? at : json.length - 1;
}

/* Containers in the order in which they open. Number 0 stands for the whole text. */
struct containers {
    struct container {
        uint32_t size, parent;
    } * items;
    uint32_t count, capacity;
};

static void open_container(struct containers *all, struct gs_memory *memory, uint32_t parent) {
    gs_array_grow(memory, &all->items, all->count, &all->capacity, 32, sizeof *all->items);
    all->items[all->count++] = (struct container){.parent = parent};
}

static void count_elements(struct gs_slice json, struct gs_memory *memory, struct containers *all) {
    uint32_t open = 0;
    open_container(all, memory, 0);
    for (size_t at = 0; at < json.length; at++) {
        const uint8_t byte = json.bytes[at];
        struct container *container = &all->items[open];
        if (byte == '}' || byte == ']') {
            open = container->parent;
        } else if (byte == ',' || (byte > ' ' && container->size == 0)) {
            container->size++;
        }
        if (byte == '"') {
            at = string_end(json, at);
        } else if (byte == '{' || byte == '[') {
            open_container(all, memory, open);
            open = all->count - 1;
        }
    }
}

/* `literal` includes its quotes. */
static void write_string(struct gs_slice literal, struct gs_buffer *out) {
    if (literal.length >= 2 && memchr(literal.bytes, '\\', literal.length) == NULL) {
        gs_msgpack_write_text(out, gs_slice_make(literal.bytes + 1, literal.length - 2));
    } else if (gs_json_parse((const char *)literal.bytes, literal.length, 0, out, NULL) != 0 && out->failed == 0) {
        out->failed = GS_EINVAL;
    }
}

/* Returns the length of the number at the start of `rest`. */
static size_t write_number(struct gs_slice rest, msgpack_packer *packer) {
    char text[NUMBER_MAX + 1];
    bool is_integer = true;
    size_t length = 0;
    for (; length < rest.length && length < NUMBER_MAX; length++) {
        const char c = (char)rest.bytes[length];
        if (c == '.' || c == 'e' || c == 'E' || c == '+') {
            is_integer = false;
        } else if (c != '-' && (c < '0' || c > '9')) {
            break;
        }
        text[length] = c;
    }
    text[length] = '\0';
    if (!is_integer) {
        (void)msgpack_pack_double(packer, strtod(text, NULL));
    } else if (text[0] == '-') {
        (void)msgpack_pack_int64(packer, strtoll(text, NULL, 10));
    } else {
        (void)msgpack_pack_uint64(packer, strtoull(text, NULL, 10));
    }
    return length;
}

static void write_values(struct gs_slice json, const struct container *next, struct gs_buffer *out) {
    msgpack_packer packer = packer_of(out);
    for (size_t at = 0, length; at < json.length; at += length) {
        const uint8_t byte = json.bytes[at];
        length = 1;
        if (byte == '"') {
            length = string_end(json, at) + 1 - at;
            write_string(gs_slice_make(json.bytes + at, length), out);
        } else if (byte == '{') {
            (void)msgpack_pack_map(&packer, (next++)->size);
        } else if (byte == '[') {
            (void)msgpack_pack_array(&packer, (next++)->size);
        } else if (byte == '-' || (byte >= '0' && byte <= '9')) {
            length = write_number(gs_slice_make(json.bytes + at, json.length - at), &packer);
        } else if (byte == 't' || byte == 'f' || byte == 'n') {
            (void)(byte == 't' ? msgpack_pack_true : byte == 'f' ? msgpack_pack_false : msgpack_pack_nil)(&packer);
            length = byte == 'f' ? 5 : 4;
        }
    }
}

void gs_msgpack_from_json(struct gs_slice json, struct gs_buffer *out) {
    struct containers all = {0};
    count_elements(json, out->memory, &all);
    write_values(json, all.items + 1, out);
    gs_memory_free(out->memory, all.items, all.capacity * sizeof *all.items);
}
