/* A streaming JSON writer, whose calls mirror the document:
 *
 *     gs_json_object(out, NULL);                      {
 *     gs_json_text(out, "region", region);              "region":"eu-west",
 *     gs_json_array(out, "peers");                      "peers":[
 *     for (…)
 *         gs_json_uint(out, NULL, peers[i].seq);          7,9
 *     gs_json_end_array(out);                           ],
 *     gs_json_time(out, "since", since_ms);             "since":"2026-01-31T12:00:00.000Z"
 *     gs_json_end_object(out);                        }
 *
 * `name` is the member's name within an object. It is NULL for an array element, a whole document, and the value after
 * gs_json_key. It is not escaped, so use gs_json_key for names that come from data.
 *
 * The writer has no state: it inserts a comma exactly if the previous byte ends a value. Independent functions can
 * therefore write parts of one document, and callers may append whole JSON texts between calls. Other text before a
 * document, such as "data: ", must end with a space or newline.
 *
 * The buffer records failures, so check `out->failed` at the end. */
#ifndef GLOBALSTATE_JSON_DOCUMENT_H
#define GLOBALSTATE_JSON_DOCUMENT_H

#include <globalstate/hlc.h>
#include <globalstate/memory.h>

#include <stdbool.h>

void gs_json_object(struct gs_buffer *out, const char *name);
void gs_json_end_object(struct gs_buffer *out);
void gs_json_array(struct gs_buffer *out, const char *name);
void gs_json_end_array(struct gs_buffer *out);

void gs_json_null(struct gs_buffer *out, const char *name);
void gs_json_bool(struct gs_buffer *out, const char *name, bool value);
void gs_json_int(struct gs_buffer *out, const char *name, int64_t value);
void gs_json_uint(struct gs_buffer *out, const char *name, uint64_t value);
/* Writes exactly `decimals` digits after the point. A non-finite value fails the buffer with GS_EINVAL. */
void gs_json_decimal(struct gs_buffer *out, const char *name, double value, int decimals);

/* These write UTF-8 text as an escaped JSON string. A NULL `text` is written as null, and an empty slice as "". */
void gs_json_text(struct gs_buffer *out, const char *name, const char *text);
void gs_json_slice(struct gs_buffer *out, const char *name, struct gs_slice text);
/* Writes a formatted string of at most 255 bytes. A longer one fails the buffer with GS_EINVAL. */
void gs_json_format(struct gs_buffer *out, const char *name, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void gs_json_hex(struct gs_buffer *out, const char *name, const void *bytes, size_t length);
/* These write a Unix time or an event's clock in RFC 3339 format, in UTC with milliseconds. */
void gs_json_time(struct gs_buffer *out, const char *name, uint64_t ms);
void gs_json_clock(struct gs_buffer *out, const char *name, gs_hlc clock);

/* Writes a value that is in the canonical binary encoding (codec.h) as JSON. An empty slice is written as null. */
void gs_json_value(struct gs_buffer *out, const char *name, struct gs_slice value);
/* Copies existing JSON text unchanged. The empty slice is written as null. */
void gs_json_raw(struct gs_buffer *out, const char *name, struct gs_slice json);

/* Writes a comma if needed, and the name, for a value that another function writes next. */
void gs_json_name(struct gs_buffer *out, const char *name);
/* Writes an escaped member name. Write its value next, with NULL as the name. */
void gs_json_key(struct gs_buffer *out, struct gs_slice key);
/* These begin and end a JSON string. Between the two calls, the caller appends the content to `out`. The content must
 * not need escaping. */
void gs_json_open_text(struct gs_buffer *out, const char *name);
void gs_json_close_text(struct gs_buffer *out);
/* Like gs_json_close_text, but ends a member name. Write its value next, with NULL as the name. */
void gs_json_close_key(struct gs_buffer *out);

#endif
