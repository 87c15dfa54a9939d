#include "node/sheet/text.h"

#include <globalstate/text.h>

#include <errno.h>
#include <iconv.h>
#include <stdlib.h>
#include <string.h>

enum { BLOCK = 64 * 1024, ROOM = 3 * BLOCK /* for the UTF-8 of a block */ };

#define REMEDIES "save the file as CSV UTF-8, or name its encoding, as in --encoding "

void gs_sheet_text_close(struct gs_sheet_text *text) {
    if (text->converter != NULL) {
        iconv_close(text->converter);
    }
    free(text->bytes);
    *text = (struct gs_sheet_text){0};
}

void gs_sheet_text_rewind(struct gs_sheet_text *text) {
    (void)iconv(text->converter, NULL, NULL, NULL, NULL);
    text->at = text->end = 0;
    text->offset = text->mark;
    text->ended = false;
}

int gs_sheet_text_more(struct gs_sheet_text *text) {
    const size_t kept = text->end - text->at;
    if (kept + ROOM > text->capacity) {
        text->capacity = (kept + ROOM) * 2;
        uint8_t *longer = realloc(text->bytes, text->capacity);
        text->bytes = longer;
    }
    memmove(text->bytes, text->bytes + text->at, kept);
    text->at = 0;
    text->end = kept;
    while (!text->ended && text->end == kept) {
        char block[BLOCK];
        const ptrdiff_t got = text->source->read(text->source->context, text->offset, block, sizeof block);
        if (got < 0) {
            return (int)got;
        }
        /* At the end, a null input flushes the converter. An unfinished character is read again with the next block. */
        char *in = got > 0 ? block : NULL;
        char *out = (char *)text->bytes + text->end;
        size_t in_left = (size_t)got;
        size_t out_left = ROOM;
        const bool has_stopped = iconv(text->converter, &in, &in_left, &out, &out_left) == (size_t)-1;
        text->offset += (size_t)got - in_left;
        text->end += ROOM - out_left;
        text->ended = got == 0;
        if (has_stopped && (errno == EILSEQ || in_left == (size_t)got)) {
            return GS_EUTF8;
        }
    }
    return 0;
}

static int refuse_binary(struct gs_slice head, struct gs_problem *problem) {
    static const char *const others[][2] = {
        {"PK\x03\x04", "a workbook or an archive; open it and save the sheet as CSV (UTF-8)"},
        {"\xd0\xcf\x11\xe0", "a workbook; open it and save the sheet as CSV (UTF-8)"},
        {"\x1f\x8b", "compressed; decompress it first (gunzip)"},
        {"%PDF", "a PDF; export the table as CSV from the program that created it"}};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        if (head.length >= strlen(others[i][0]) && memcmp(head.bytes, others[i][0], strlen(others[i][0])) == 0) {
            return gs_problem_set(problem, GS_EINVAL, "", "the file is %s", others[i][1]);
        }
    }
    return 0;
}

static int verify(struct gs_sheet_text *text, struct gs_problem *problem) {
    unsigned long long feeds = 0;
    unsigned long long returns = 0;
    int error = 0;
    for (gs_sheet_text_rewind(text); error == 0 && !text->ended; text->at = text->end) {
        error = gs_sheet_text_more(text);
        for (size_t i = 0; i < text->end; i++) {
            feeds += text->bytes[i] == '\n';
            returns += text->bytes[i] == '\r';
        }
    }
    return error != GS_EUTF8
               ? error
               : gs_problem_set(problem, error, "", "line %llu is not %s; " REMEDIES "WINDOWS-1252, CP932 or GBK",
                                1 + (feeds > returns ? feeds : returns), text->encoding);
}

int gs_sheet_text_open(struct gs_sheet_text *text, const struct gs_sheet_source *source, const char *encoding,
                       struct gs_problem *problem) {
    uint8_t bytes[4];
    *text = (struct gs_sheet_text){.source = source};
    const ptrdiff_t got = source->read(source->context, 0, bytes, sizeof bytes);
    const struct gs_slice head = gs_slice_make(bytes, got > 0 ? (size_t)got : 0);
    if (refuse_binary(head, problem) != 0) {
        return GS_EINVAL;
    }
    const char *marked = gs_text_mark(head, &text->mark);
    if (marked == NULL && encoding == NULL && gs_text_wide_encoding(head) != NULL) { /* its zero bytes are valid */
        return gs_problem_set(problem, GS_EUTF8, "", "line 1 is not UTF-8; " REMEDIES "%s",
                              gs_text_wide_encoding(head));
    }
    text->encoding = marked != NULL ? marked : encoding != NULL ? encoding : "UTF-8";
    iconv_t converter = iconv_open("UTF-8", text->encoding);
    if (converter == (iconv_t)-1) {
        return gs_problem_set(problem, GS_EINVAL, "",
                              "unknown encoding \"%s\"; `iconv -l` lists the supported encodings", text->encoding);
    }
    text->converter = converter;
    return verify(text, problem);
}
