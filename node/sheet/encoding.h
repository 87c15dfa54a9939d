/* In which encoding a file is written: by its byte-order mark, by its zeros, by what UTF-8 allows. A file of an old
 * code page says nothing of that kind. There, each page is asked whether its reading makes words of one alphabet:
 * "Müller" does, "Mьller" and "MŸller" do not. If several different readings do, nothing is guessed: the problem shows
 * them. */
#ifndef GS_NODE_SHEET_ENCODING_H
#define GS_NODE_SHEET_ENCODING_H

#include "node/sheet/source.h"

#include <stdbool.h>

struct gs_sheet_encoding {
    char name[32];  /* as iconv has it */
    uint32_t mark;  /* bytes of the byte-order mark, which are no text */
    bool is_utf8;   /* nothing to convert */
    bool from_page; /* an old code page, known by its words alone */
};

/* Reads the whole source. `wanted`: the name that a person gave, or NULL. GS_EIO; GS_EINVAL, with what to do in
 * `problem->detail`: several pages fit, none does, or the file is no text (a workbook, an archive). */
int gs_sheet_encoding_find(const struct gs_sheet_source *source, const char *wanted,
                           struct gs_sheet_encoding *ret_encoding, struct gs_problem *problem);

#endif
