/* The encoding of text that people and their tools supply: request bodies, messages and files.
 *
 * The library reads UTF-8 only. These functions find a byte-order mark, and name other encodings for error messages.
 * They borrow their input and allocate nothing. */
#ifndef GLOBALSTATE_TEXT_H
#define GLOBALSTATE_TEXT_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

/* The encoding that a byte-order mark at the start of `text` declares: "UTF-8", "UTF-16LE", "UTF-16BE", "UTF-32LE" or
 * "UTF-32BE", in static storage, with the mark's length in `*ret_length`. NULL if there is no mark. */
const char *gs_text_mark(struct gs_slice text, size_t *ret_length);

/* Returns the name of the encoding if `text` is UTF-16 or UTF-32, and otherwise NULL. Without a byte-order mark, the
 * encoding is recognized by the zero bytes of leading ASCII characters (RFC 4627 section 3). */
const char *gs_text_wide_encoding(struct gs_slice text);

/* Returns `text` without a leading UTF-8 byte-order mark. */
struct gs_slice gs_text_skip_mark(struct gs_slice text);

/* Returns 0, or GS_EUTF8 if `text` is UTF-16 or UTF-32. The problem's detail names the encoding and begins with
 * `subject`, such as "the text" or a file name. Constant time. */
int gs_text_refuse_wide(struct gs_slice text, const char *subject, struct gs_problem *problem);

/* If a text that a parser rejected is not valid UTF-8, appends the first invalid byte and the likely encoding to the
 * problem's detail. `problem` may be NULL. */
void gs_text_explain(struct gs_slice text, struct gs_problem *problem);

/* Parses user-supplied JSON like gs_json_parse (json.h), but skips a UTF-8 byte-order mark (RFC 8259 section 8.1). If
 * the text is not UTF-8, the error names its encoding. Byte offsets in errors count from the end of the mark. */
int gs_text_parse_json(struct gs_slice text, int depth_max, struct gs_buffer *out, struct gs_problem *problem);

#endif
