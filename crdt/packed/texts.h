/* Caches the JSON of the fields that cannot be packed, such as lists and logs, between renderings of an aggregate.
 *
 * A field refers to its text by gs_field.text, which every change of the field or below it resets. A rendering ends
 * with gs_texts_sweep, which frees the texts of the fields that have changed or no longer exist. Texts are allocated in
 * the aggregate's memory. If that runs out, fewer fields are cached. */
#ifndef GS_CRDT_PACKED_TEXTS_H
#define GS_CRDT_PACKED_TEXTS_H

#include "crdt/dots/dot_map.h"

/* A field as a JSON member with a leading comma. */
struct gs_text {
    struct gs_field *field; /* It may have been freed, unless `is_used` is set. */
    uint8_t *bytes;
    uint32_t length, capacity;
    uint8_t edits; /* The calls of gs_text_renew since the text was last copied. */
    bool is_used;
};

/* Set `memory`, which is borrowed, and zero the other members. */
struct gs_texts {
    struct gs_memory *memory;
    struct gs_text *list;
    uint32_t count, capacity;
    size_t bytes; /* The part of `memory` that the cache uses. */
};

/* Returns the field's text, which is valid until a text is added or swept, or NULL. */
struct gs_text *gs_texts_find(const struct gs_texts *texts, const struct gs_field *field);
/* Appends the field's text to `out`. Returns false if it has none. */
bool gs_texts_copy(struct gs_texts *texts, const struct gs_field *field, struct gs_buffer *out);
/* Stores a copy of `json` as the text of a field that has none. */
void gs_texts_add(struct gs_texts *texts, const struct gs_field *field, struct gs_slice json);
/* Frees the texts that were neither copied nor added since the previous call. No field may have been freed since its
 * text was copied or added. */
void gs_texts_sweep(struct gs_texts *texts);
void gs_texts_close(struct gs_texts *texts);

/* These edit the text of a field that has just changed. gs_text_insert returns false if the text would be too long or
 * memory runs out. The field has no text until gs_text_renew declares that it is current again. */
void gs_text_remove(struct gs_text *text, size_t from, size_t end);
bool gs_text_insert(struct gs_texts *texts, struct gs_text *text, size_t at, struct gs_slice json);
void gs_text_renew(const struct gs_texts *texts, struct gs_text *text);

#endif
