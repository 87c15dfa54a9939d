/* A bounded text of distinct lines, with a line feed between them and a zero byte at the end. */
#ifndef GS_NODE_SCRIPT_LINES_H
#define GS_NODE_SCRIPT_LINES_H

#include <globalstate/memory.h>

#include <string.h>

#define GS_LINES_CUT "... (cut)"

/* Removes the first line from `rest`, which must not be empty, and returns it. */
static inline struct gs_slice gs_lines_take(struct gs_slice *rest) {
    const uint8_t *end = memchr(rest->bytes, '\n', rest->length);
    const struct gs_slice line = gs_slice_make(rest->bytes, end != NULL ? (size_t)(end - rest->bytes) : rest->length);
    const size_t taken = line.length + (end != NULL ? 1 : 0);
    *rest = gs_slice_make(rest->bytes + taken, rest->length - taken);
    return line;
}

/* Appends the line unless the text has it. If the text would then need more than `capacity` bytes, or leave no space
 * for the line GS_LINES_CUT, it appends that one instead. */
static inline void gs_lines_add(char *text, size_t capacity, struct gs_slice line) {
    size_t length = strlen(text);
    if (length + 1 + line.length + 1 + sizeof GS_LINES_CUT > capacity) {
        line = gs_slice_make(GS_LINES_CUT, sizeof GS_LINES_CUT - 1);
    }
    for (struct gs_slice rest = gs_slice_make(text, length); rest.length > 0;) {
        if (gs_slice_compare(gs_lines_take(&rest), line) == 0) {
            return;
        }
    }
    if (length + 1 + line.length < capacity) {
        text[length] = '\n';
        length += length > 0 ? 1 : 0;
        memcpy(text + length, line.bytes, line.length);
        text[length + line.length] = '\0';
    }
}

#endif
