#include "node/sheet/text.h"

#include <errno.h>
#include <iconv.h>
#include <stdlib.h>
#include <string.h>

enum { BLOCK = 64 * 1024, GROWTH = 3 /* UTF-8 bytes that one byte may become */ };

int gs_sheet_text_open(struct gs_sheet_text *text, const struct gs_sheet_source *source,
                       const struct gs_sheet_encoding *encoding) {
    *text = (struct gs_sheet_text){.source = source, .offset = encoding->mark, .is_utf8 = encoding->is_utf8};
    if (text->is_utf8) {
        return 0;
    }
    iconv_t converter = iconv_open("UTF-8", encoding->name);
    if (converter == (iconv_t)-1) {
        return GS_EINVAL;
    }
    text->converter = converter;
    text->raw = malloc(BLOCK);
    if (text->raw == NULL) {
        gs_sheet_text_close(text);
        return GS_ENOMEM;
    }
    return 0;
}

void gs_sheet_text_close(struct gs_sheet_text *text) {
    if (text->converter != NULL) {
        iconv_close((iconv_t)text->converter);
    }
    free(text->raw);
    free(text->bytes);
    *text = (struct gs_sheet_text){0};
}

/* Room for a block behind the window's end, its rest moved to the front. */
static int make_room(struct gs_sheet_text *text) {
    size_t room = text->is_utf8 ? BLOCK : BLOCK * GROWTH;
    if (text->at > 0) {
        memmove(text->bytes, text->bytes + text->at, text->end - text->at);
        text->end -= text->at;
        text->at = 0;
    }
    if (text->end + room > text->capacity) {
        size_t capacity = (text->end + room) * 2;
        uint8_t *longer = realloc(text->bytes, capacity);
        if (longer == NULL) {
            return GS_ENOMEM;
        }
        text->bytes = longer;
        text->capacity = capacity;
    }
    return 0;
}

/* Turns what is in `raw` into text; an unfinished character stays for the next time. */
static void convert(struct gs_sheet_text *text) {
    char *in = (char *)text->raw;
    char *out = (char *)text->bytes + text->end;
    size_t in_left = text->raw_length;
    size_t out_left = text->capacity - text->end;
    while (in_left > 0 && out_left > 0 &&
           iconv((iconv_t)text->converter, &in, &in_left, &out, &out_left) == (size_t)-1 &&
           (errno == EILSEQ || (errno == EINVAL && text->ended))) {
        *out++ = (char)0xff;
        out_left--;
        in++;
        in_left--;
    }
    memmove(text->raw, in, in_left);
    text->raw_length = in_left;
    text->end = text->capacity - out_left;
}

int gs_sheet_text_more(struct gs_sheet_text *text) {
    size_t before = text->end - text->at;
    int error = make_room(text);
    while (error == 0 && !text->ended && text->end - text->at == before) {
        uint8_t *to = text->is_utf8 ? text->bytes + text->end : text->raw + text->raw_length;
        size_t room = text->is_utf8 ? BLOCK : BLOCK - text->raw_length;
        ptrdiff_t got = text->source->read(text->source->context, text->offset, to, room);
        if (got < 0) {
            return (int)got;
        }
        text->offset += (uint64_t)got;
        text->ended = got == 0;
        if (text->is_utf8) {
            text->end += (size_t)got;
        } else {
            text->raw_length += (size_t)got;
            convert(text);
        }
    }
    return error;
}
