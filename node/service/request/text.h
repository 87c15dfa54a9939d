/* Small questions about bytes, for this folder. */
#ifndef GS_NODE_SERVICE_TEXT_H
#define GS_NODE_SERVICE_TEXT_H

#include <globalstate/memory.h>

#include <stdbool.h>
#include <string.h>
#include <strings.h>

static inline struct gs_slice gs_text_slice(const char *text) {
    return gs_slice_make(text, strlen(text));
}

/* Copies the bytes into `arena`, which must have no budget. The copy's `bytes` are never NULL, even if it is empty. */
static inline struct gs_slice gs_text_copy(struct gs_arena *arena, struct gs_slice text) {
    return gs_slice_make(gs_arena_copy(arena, text.bytes, text.length), text.length);
}

/* Copies the buffer's bytes into `arena` likewise, and closes the buffer. */
static inline struct gs_slice gs_text_move(struct gs_arena *arena, struct gs_buffer *buffer) {
    const struct gs_slice copy = gs_text_copy(arena, gs_slice_make(buffer->bytes, buffer->length));
    gs_buffer_close(buffer);
    return copy;
}

/* gs_buffer_text for a string literal. It is inlined, so that the length and the copy are compiled as constants. */
static inline __attribute__((always_inline)) void gs_text_append(struct gs_buffer *out, const char *literal) {
    const size_t length = strlen(literal);
    if (length < out->capacity - out->length) {
        memcpy(out->bytes + out->length, literal, length);
        out->length += length;
    } else {
        gs_buffer_append(out, literal, length);
    }
}

/* Compares two header names. Most names differ in their first letter, which is cheaper to compare than the rest. */
static inline bool gs_text_is_name(const char *name, const char *wanted) {
    return (name[0] | ' ') == (wanted[0] | ' ') && strcasecmp(name, wanted) == 0;
}

/* gs_slice_is but for ASCII case. `text` must not be empty. */
static inline bool gs_slice_is_nocase(struct gs_slice slice, const char *text) {
    return slice.length == strlen(text) && strncasecmp((const char *)slice.bytes, text, slice.length) == 0;
}

/* Without blanks and tabs at both ends. */
static inline struct gs_slice gs_slice_trim(struct gs_slice slice) {
    while (slice.length > 0 && (slice.bytes[0] == ' ' || slice.bytes[0] == '\t')) {
        slice = gs_slice_make(slice.bytes + 1, slice.length - 1);
    }
    while (slice.length > 0 && (slice.bytes[slice.length - 1] == ' ' || slice.bytes[slice.length - 1] == '\t')) {
        slice.length--;
    }
    return slice;
}

/* Cuts the part before the next `separator` off `rest` (trimmed); false when nothing is left. */
static inline bool gs_slice_next(struct gs_slice *rest, char separator, struct gs_slice *ret_part) {
    if (rest->bytes == NULL) {
        return false;
    }
    const uint8_t *at = rest->length == 0 ? NULL : memchr(rest->bytes, separator, rest->length);
    size_t length = at == NULL ? rest->length : (size_t)(at - rest->bytes);
    *ret_part = gs_slice_trim(gs_slice_make(rest->bytes, length));
    *rest = at == NULL ? (struct gs_slice){0} : gs_slice_make(at + 1, rest->length - length - 1);
    return true;
}

/* Parses a number of 1 to 18 digits. */
static inline bool gs_digits_parse(struct gs_slice text, uint64_t *ret_number) {
    uint64_t number = 0;
    bool ok = text.length >= 1 && text.length <= 18;
    for (size_t i = 0; ok && i < text.length; i++) {
        ok = text.bytes[i] >= '0' && text.bytes[i] <= '9';
        number = number * 10 + (uint64_t)(text.bytes[i] - '0');
    }
    if (ok) {
        *ret_number = number;
    }
    return ok;
}

#endif
