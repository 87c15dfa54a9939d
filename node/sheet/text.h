/* A file as UTF-8 text, whatever its encoding: a window that moves forward over it. Bytes that are no text in the
 * file's encoding become 0xff, which no UTF-8 has, so that who reads a row can refuse it. */
#ifndef GS_NODE_SHEET_TEXT_H
#define GS_NODE_SHEET_TEXT_H

#include "node/sheet/encoding.h"

#include <stdbool.h>

struct gs_sheet_text {
    const struct gs_sheet_source *source; /* borrowed */
    uint8_t *bytes;                       /* the window: what was read, and not yet done with, is [at, end) */
    size_t at, end, capacity;
    uint64_t offset; /* in the file, of what is read next */
    bool ended;      /* the file has no more */
    bool is_utf8;
    void *converter; /* of iconv */
    uint8_t *raw;    /* what it has not taken yet */
    size_t raw_length;
};

/* 0, GS_ENOMEM, or GS_EINVAL for an encoding that iconv does not know. */
int gs_sheet_text_open(struct gs_sheet_text *text, const struct gs_sheet_source *source,
                       const struct gs_sheet_encoding *encoding);
void gs_sheet_text_close(struct gs_sheet_text *text);
/* Reads on: afterwards there is more between `at` and `end`, or `ended` is set. The window may have moved. 0, GS_EIO or
 * GS_ENOMEM. */
int gs_sheet_text_more(struct gs_sheet_text *text);

#endif
