/* Splits the JSON of an event into a template and its arguments (README.md). A template has only punctuation, the names
 * of operations, and those keys and path segments that consist of letters, '_' and '-'. It never has a value. */
#ifndef GS_NODE_STORE_POSTGRES_COMPACT_EVENT_TEMPLATE_H
#define GS_NODE_STORE_POSTGRES_COMPACT_EVENT_TEMPLATE_H

#include <globalstate/memory.h>

#include <stdbool.h>

enum {
    GS_TEMPLATE_SEPARATOR = 31, /* between texts; JSON has no control characters */
    GS_TEMPLATE_TEXTS_MAX = 100,
    GS_TEMPLATE_JSON_MAX = 4096
};

/* Zero-initialize it. Errors are those of the buffers. */
struct gs_event_template {
    struct gs_buffer pattern; /* the JSON with one marker byte for each argument; equal for equal templates */
    struct gs_buffer numbers; /* each ends with a comma */
    struct gs_slice texts[GS_TEMPLATE_TEXTS_MAX]; /* distinct and borrowed; the first is the aggregate's id */
    uint32_t text_count;
};

/* `json` has ops, data and metadata, with separators between them. Returns false if it is too large for a template. */
bool gs_event_template_split(struct gs_event_template *template, struct gs_slice json, struct gs_slice id);
/* Appends three columns with the arguments of format() for ops, data and metadata. An absent one is NULL. */
void gs_event_template_put(const struct gs_event_template *template, struct gs_buffer *row);
void gs_event_template_close(struct gs_event_template *template);

#endif
