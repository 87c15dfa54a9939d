/* Detects a file's encoding from its byte-order mark, its zero bytes or its validity as UTF-8. Otherwise it tests which
 * legacy code pages yield words in a single alphabet: "Müller" passes, but "Mьller" and "MŸller" do not. If several
 * different decodings pass, it reports them instead of guessing. */
#ifndef GS_NODE_SHEET_ENCODING_H
#define GS_NODE_SHEET_ENCODING_H

#include "node/sheet/source.h"

#include <stdbool.h>

struct gs_sheet_encoding {
    char name[32];  /* The encoding's name for iconv. */
    uint32_t mark;  /* The length of the byte-order mark. */
    bool is_utf8;   /* The file is already UTF-8, and needs no conversion. */
    bool from_page; /* The encoding is a legacy code page that was inferred from the words. */
};

/* Reads the whole source to detect its encoding. `wanted` is the user's choice, or NULL. Returns GS_EIO, or GS_EINVAL
 * with a remedy in `problem->detail` if no single code page fits or the file is not text (a workbook or archive). */
int gs_sheet_encoding_find(const struct gs_sheet_source *source, const char *wanted,
                           struct gs_sheet_encoding *ret_encoding, struct gs_problem *problem);

#endif
