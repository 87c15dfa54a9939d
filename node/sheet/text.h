/* A sliding window over a file, converted to UTF-8. Bytes that are invalid in the file's encoding become 0xff, which
 * never occurs in UTF-8, so that the parser can reject their row. */
#ifndef GS_NODE_SHEET_TEXT_H
#define GS_NODE_SHEET_TEXT_H

#include "node/sheet/encoding.h"

#include <stdbool.h>

struct gs_sheet_text {
    const struct gs_sheet_source *source; /* The input file; borrowed. */
    uint8_t *bytes; /* The buffered UTF-8 text, of which the range [at, end) is not consumed yet. */
    size_t at, end, capacity;
    uint64_t offset; /* The file offset of the next read. */
    bool ended;      /* The end of the file was reached. */
    bool is_utf8;
    void *converter; /* The iconv descriptor. */
    uint8_t *raw;    /* The input that iconv has not converted yet. */
    size_t raw_length;
};

/* Prepares to read `source` as UTF-8 text. Returns 0, GS_ENOMEM, or GS_EINVAL if iconv does not support the
 * encoding. */
int gs_sheet_text_open(struct gs_sheet_text *text, const struct gs_sheet_source *source,
                       const struct gs_sheet_encoding *encoding);
void gs_sheet_text_close(struct gs_sheet_text *text);
/* Reads more of the file into `text->bytes`, which invalidates pointers into it. Sets `text->ended` at the end of the
 * file. Returns 0, GS_EIO or GS_ENOMEM. */
int gs_sheet_text_more(struct gs_sheet_text *text);

#endif
