/* A sliding window over a file, converted to UTF-8. The file's encoding is that of its byte-order mark, or else the one
 * that the user names, or else UTF-8. */
#ifndef GS_NODE_SHEET_TEXT_H
#define GS_NODE_SHEET_TEXT_H

#include "node/sheet/source.h"

struct gs_sheet_text {
    const struct gs_sheet_source *source; /* The input file; borrowed. */
    const char *encoding;                 /* Its name for iconv; borrowed. */
    uint8_t *bytes; /* The buffered UTF-8 text, of which the range [at, end) is not consumed yet. */
    size_t at, end, capacity;
    size_t mark;     /* The length of the byte-order mark. */
    uint64_t offset; /* The file offset of the next read. */
    bool ended;      /* The end of the file was reached. */
    void *converter; /* The iconv descriptor. */
};

/* Verifies that all of `source` is text. `encoding` may be NULL. Returns 0, GS_EIO, GS_EUTF8 if a line is invalid in
 * the encoding, or GS_EINVAL if the encoding is unknown or the file is a workbook or an archive. `problem` has the
 * remedies. Close `text` also after an error. */
int gs_sheet_text_open(struct gs_sheet_text *text, const struct gs_sheet_source *source, const char *encoding,
                       struct gs_problem *problem);
void gs_sheet_text_close(struct gs_sheet_text *text);
/* Empties the window, and returns to the beginning of the file. */
void gs_sheet_text_rewind(struct gs_sheet_text *text);
/* Reads more of the file into `text->bytes`, which invalidates pointers into it. Sets `text->ended` at the end of the
 * file. Returns 0, GS_EIO, or GS_EUTF8 if the file was changed after it was opened. */
int gs_sheet_text_more(struct gs_sheet_text *text);

#endif
