/* Caches the JSON of the fields that cannot be packed, such as lists and logs, between renderings of an aggregate.
 *
 * A field refers to its text by gs_field.text, which every change of the field or below it resets. A rendering ends
 * with gs_texts_sweep, which frees the texts of the fields that have changed or no longer exist. Texts are allocated in
 * the aggregate's memory. If that runs out, fewer fields are cached. */
#ifndef GS_CRDT_PACKED_TEXTS_H
#define GS_CRDT_PACKED_TEXTS_H

#include "crdt/dots/dot_map.h"

struct gs_text;

/* Set `memory`, which is borrowed, and zero the other members. */
struct gs_texts {
    struct gs_memory *memory;
    struct gs_text *list;
    uint32_t count, capacity;
    size_t bytes; /* The part of `memory` that the cache uses. */
};

/* Appends the field's text to `out`. Returns false if it has none. */
bool gs_texts_copy(struct gs_texts *texts, const struct gs_field *field, struct gs_buffer *out);
/* Stores a copy of `json` as the text of a field that has none. */
void gs_texts_add(struct gs_texts *texts, const struct gs_field *field, struct gs_slice json);
/* Frees the texts that were neither copied nor added since the previous call. No field may have been freed since its
 * text was copied or added. */
void gs_texts_sweep(struct gs_texts *texts);
void gs_texts_close(struct gs_texts *texts);

#endif
