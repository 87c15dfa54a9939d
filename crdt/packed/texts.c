#include "crdt/packed/texts.h"

#include <string.h>

enum { TEXTS_MAX = (1 << GS_FIELD_TEXT_BITS) - 1, TEXT_BYTES_MAX = 64 * 1024 };

struct gs_text {
    struct gs_field *field; /* may have been freed, unless `is_used` is set */
    uint8_t *bytes;
    uint32_t length;
    bool is_used;
};

static void number_field(const struct gs_texts *texts, uint32_t index) {
    texts->list[index].field->text = (index + 1) & TEXTS_MAX;
}

bool gs_texts_copy(struct gs_texts *texts, const struct gs_field *field, struct gs_buffer *out) {
    /* A field that one rendering skipped still has the number of its freed text. */
    struct gs_text *text = field->text > 0 && field->text <= texts->count ? &texts->list[field->text - 1] : NULL;
    if (!text || text->field != field) {
        return false;
    }
    text->is_used = true;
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
        texts->list[texts->count] = (struct gs_text){
            .field = (struct gs_field *)field, .bytes = bytes, .length = (uint32_t)json.length, .is_used = true};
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
        gs_memory_free(texts->memory, text->bytes, text->length);
        texts->bytes -= text->length;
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
