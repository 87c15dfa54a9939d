/* Iterates over a JSON text without copying it. The text comes from a node, so the iterator does not report syntax
 * errors, but it never reads outside the text. */
#ifndef GS_CLIENTS_C_JSON_H
#define GS_CLIENTS_C_JSON_H

#include "text.h"

/* A borrowed part of a JSON text. */
struct gs_json_part {
    const char *at; /* NULL if the part is absent */
    size_t length;
};

struct gs_json_items {
    struct gs_json_part name;  /* the member's name, with escapes but without quotes; absent in an array */
    struct gs_json_part value; /* the member's value, or the array's element */
    const char *next, *end;    /* private */
};

/* Returns an iterator before the first member or element of `json`. A scalar has no items. */
struct gs_json_items gs_json_items(struct gs_json_part json);
bool gs_json_next(struct gs_json_items *items);

/* Returns the value at a JSON Pointer in `json`. The result's `at` is NULL if there is no such value. */
struct gs_json_part gs_json_at(struct gs_json_part json, const char *pointer);
struct gs_json_part gs_json_whole(const char *json);
/* Returns true if the value is this string. `text` must not need escapes. */
bool gs_json_is_text(struct gs_json_part value, const char *text);
bool gs_json_is_name(struct gs_json_part name, const char *text);
/* Returns the integer, or `otherwise` if the value is not an integer. */
int64_t gs_json_integer(struct gs_json_part value, int64_t otherwise);
/* Appends the JSON string `value` to `out`, unescaped and without quotes. Appends nothing if `value` is not a
 * string. */
void gs_json_decode(struct gs_json_part value, struct gs_text *out);
/* Returns true if the text is exactly one JSON value in valid UTF-8, nested at most `depth_max` deep. */
bool gs_json_is_valid(const char *json, int depth_max);

#endif
