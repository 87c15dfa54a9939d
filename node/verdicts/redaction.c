#define _GNU_SOURCE /* memmem */
#include "node/verdicts/redaction.h"

#include "node/verdicts/evaluate.h"

#include <string.h>

static bool is_digit(char byte) {
    return byte >= '0' && byte <= '9';
}

static bool is_in_word(char byte) {
    return is_digit(byte) || (uint8_t)byte >= 0x80 || ((byte | 0x20) >= 'a' && (byte | 0x20) <= 'z');
}

/* Copies `text`, but writes "…" for each word from `begin` to `end` that `known` lacks. */
static const char *mask(const char *text, const char *begin, const char *end, struct gs_slice known, bool keeps_numbers,
                        struct gs_arena *arena) {
    struct gs_buffer out = {};
    gs_buffer_append(&out, text, (size_t)(begin - text));
    for (size_t length = 0; begin < end; begin += length) {
        bool is_number = keeps_numbers;
        for (length = 0; begin + length < end && is_in_word(begin[length]); length++) {
            is_number = is_number && is_digit(begin[length]);
        }
        const bool is_short = length <= 2 && (uint8_t)*begin < 0x80;
        length += length == 0;
        if (is_short || is_number || (known.length > 0 && memmem(known.bytes, known.length, begin, length) != NULL)) {
            gs_buffer_append(&out, begin, length);
        } else {
            gs_buffer_text(&out, "…");
        }
    }
    gs_buffer_append(&out, end, strlen(end) + 1);
    const char *masked = gs_arena_copy(arena, out.bytes, out.length);
    gs_buffer_close(&out);
    return masked;
}

/* A long value is cut off before its closing quote, so only the rule's own conclusion marks its end. */
static const char *mask_quoted(const char *text, struct gs_slice known, struct gs_arena *arena) {
    const char *begin = strchr(text, '"');
    const char *end = begin != NULL ? strstr(strrchr(text, '"'), "; the schema requires ") : NULL;
    return begin != NULL ? mask(text, begin, end != NULL ? end : text + strlen(text), known, false, arena) : text;
}

void gs_redact_violations(const struct gs_rules *rules, struct gs_violations *violations) {
    for (struct gs_violation *each = violations->items; each < violations->items + violations->count; each++) {
        const struct gs_schema_field *field = gs_schema_find(&rules->schema, &each->path);
        const char *detail = each->detail;
        uint32_t depth = each->path.depth > 0 ? 1 : 0;
        while (!rules->personal && depth < each->path.depth && gs_id_valid(each->path.names[depth])) {
            depth++;
        }
        each->path.depth = depth;
        if (rules->personal) {
            each->detail = GS_PERSONAL_DETAIL;
        } else if (strcmp(each->rule, "check") == 0) {
            each->detail = mask(detail, detail, detail + strlen(detail), rules->check, true, violations->arena);
        } else {
            each->detail =
                mask_quoted(detail, field != NULL ? field->transitions : (struct gs_slice){}, violations->arena);
        }
    }
}

const char *gs_redact_reason(const char *reason, struct gs_arena *arena) {
    return mask_quoted(reason, (struct gs_slice){}, arena);
}
