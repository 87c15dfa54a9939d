#include "crdt/packed/texts.h"

#include <string.h>

enum { TEXTS_MAX = (1 << GS_FIELD_TEXT_BITS) - 1, TEXT_BYTES_MAX = 64 * 1024, SPARE_BYTES = 64 };

static void number_field(const struct gs_texts *texts, uint32_t index) {
    texts->list[index].field->text = (index + 1) & TEXTS_MAX;
}

struct gs_text *gs_texts_find(const struct gs_texts *texts, const struct gs_field *field) {
    /* A field that one rendering skipped still has the number of its freed text. */
    struct gs_text *text = field->text > 0 && field->text <= texts->count ? &texts->list[field->text - 1] : NULL;
    return text && text->field == field ? text : NULL;
}

bool gs_texts_copy(struct gs_texts *texts, const struct gs_field *field, struct gs_buffer *out) {
    struct gs_text *text = gs_texts_find(texts, field);
    if (!text) {
        return false;
    }
    text->is_used = true;
    text->edits = 0;
    gs_buffer_append(out, text->bytes, text->length);
    return true;
}

void gs_texts_add(struct gs_texts *texts, const struct gs_field *field, struct gs_slice json) {
    const size_t used = texts->memory->used;
    bool fits =
        texts->count < TEXTS_MAX && json.length <= TEXT_BYTES_MAX &&
        gs_array_grow(texts->memory, &texts->list, texts->count, &texts->capacity, 4, sizeof(*texts->list)) == 0;
    uint8_t *bytes = fits ? gs_memory_alloc(texts->memory, json.length) : NULL;
    if (bytes) {
        memcpy(bytes, json.bytes, json.length);
        texts->list[texts->count] = (struct gs_text){.field = (struct gs_field *)field,
                                                     .bytes = bytes,
                                                     .length = (uint32_t)json.length,
                                                     .capacity = (uint32_t)json.length,
                                                     .is_used = true};
        number_field(texts, texts->count++);
    }
    texts->bytes += texts->memory->used - used;
}

void gs_texts_sweep(struct gs_texts *texts) {
    for (uint32_t i = texts->count; i-- > 0;) {
        struct gs_text *text = &texts->list[i];
        if (text->is_used) {
            text->is_used = false;
            continue;
        }
        gs_memory_free(texts->memory, text->bytes, text->capacity);
        texts->bytes -= text->capacity;
        if (i < --texts->count) {
            *text = texts->list[texts->count];
            number_field(texts, i);
        }
    }
}

void gs_texts_close(struct gs_texts *texts) {
    gs_texts_sweep(texts);
    gs_memory_free(texts->memory, texts->list, texts->capacity * sizeof(*texts->list));
}

void gs_text_remove(struct gs_text *text, size_t from, size_t end) {
    memmove(text->bytes + from, text->bytes + end, text->length - end);
    text->length -= (uint32_t)(end - from);
}

bool gs_text_insert(struct gs_texts *texts, struct gs_text *text, size_t at, struct gs_slice json) {
    const size_t length = text->length + json.length;
    if (length > text->capacity) {
        const size_t capacity = length + SPARE_BYTES;
        uint8_t *bytes =
            length <= TEXT_BYTES_MAX ? gs_memory_resize(texts->memory, text->bytes, text->capacity, capacity) : NULL;
        if (!bytes) {
            return false;
        }
        texts->bytes += capacity - text->capacity;
        text->bytes = bytes;
        text->capacity = (uint32_t)capacity;
    }
    memmove(text->bytes + at + json.length, text->bytes + at, text->length - at);
    memcpy(text->bytes + at, json.bytes, json.length);
    text->length = (uint32_t)length;
    return true;
}

void gs_text_renew(const struct gs_texts *texts, struct gs_text *text) {
    text->edits++;
    number_field(texts, (uint32_t)(text - texts->list));
}
