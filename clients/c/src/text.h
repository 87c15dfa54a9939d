/* A growing, NUL-terminated text. Zero-initialize it, and free `bytes` at the end. */
#ifndef GS_CLIENTS_C_TEXT_H
#define GS_CLIENTS_C_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct gs_text {
    char *bytes; /* NULL until the first append */
    size_t length, capacity;
    bool failed; /* an append ran out of memory since the last clear or set */
};

void gs_text_clear(struct gs_text *text);
/* gs_text_append appends bytes to the text, and gs_text_set replaces the text. Both return 0 or GS_ENOMEM. gs_text_set
 * treats NULL as "", and leaves the text unchanged if it fails. */
int gs_text_append(struct gs_text *text, const char *bytes, size_t length);
int gs_text_set(struct gs_text *text, const char *value);
const char *gs_text_or_empty(const struct gs_text *text);

/* The gs_text_add functions append a value to the text. If memory runs out, they set text->failed. */
void gs_text_add(struct gs_text *text, const char *value);
void gs_text_add_integer(struct gs_text *text, int64_t value);
/* Appends `before` and then the value as a JSON string. */
void gs_text_add_quoted(struct gs_text *text, const char *before, const char *value);
/* Appends `before` and then the percent-encoded value. */
void gs_text_add_escaped(struct gs_text *text, const char *before, const char *value);

uint64_t gs_text_hash(const char *text, size_t length);
bool gs_text_starts_with(const char *text, const char *prefix);
/* Returns true if the text has only printable ASCII characters. NULL counts as "". */
bool gs_text_is_printable(const char *text);

#endif
