#include "causal.h"

#include <stdlib.h>
#include <string.h>

int gs_causal_add(struct gs_causal *causal, const char *text, const struct gs_region *region) {
    if (causal->count == causal->capacity) {
        size_t capacity = causal->capacity * 2 + 8;
        struct gs_causal_token *grown = realloc(causal->tokens, capacity * sizeof *grown);
        if (grown == NULL) {
            return GS_ENOMEM;
        }
        causal->tokens = grown;
        causal->capacity = capacity;
    }
    struct gs_text copy = {0};
    if (gs_text_set(&copy, text) != 0) {
        return GS_ENOMEM;
    }
    causal->tokens[causal->count++] =
        (struct gs_causal_token){.text = copy.bytes, .serial = ++causal->serial, .region = region};
    return 0;
}

void gs_causal_clear(struct gs_causal *causal) {
    for (size_t i = 0; i < causal->count; i++) {
        free(causal->tokens[i].text);
    }
    free(causal->tokens);
    *causal = (struct gs_causal){.serial = causal->serial};
}

int gs_causal_record(struct gs_causal *causal, const struct gs_region *region, uint64_t sent_at, uint64_t carried,
                     const struct gs_client_response *response) {
    const char *text = gs_text_or_empty(&response->causal_token);
    bool has_token = text[0] != '\0' && gs_text_is_printable(text);
    size_t count = causal->count, kept = 0;
    if (has_token && gs_causal_add(causal, text, region) != 0) {
        return GS_ENOMEM;
    }
    for (size_t i = 0; i < causal->count; i++) {
        struct gs_causal_token token = causal->tokens[i];
        token.region = token.serial == carried && response->status < 400 ? region : token.region;
        if (has_token && i < count && token.region == region &&
            (token.serial <= sent_at || (i == count - 1 && strcmp(token.text, text) == 0))) {
            free(token.text);
        } else {
            causal->tokens[kept++] = token;
        }
    }
    causal->count = kept;
    return 0;
}

int gs_causal_repair(struct gs_causal *causal, uint64_t carried, const char *rest) {
    bool is_new = false;
    for (size_t i = 0; i < causal->count; i++) {
        struct gs_causal_token *token = &causal->tokens[i];
        struct gs_text copy = {0};
        if (gs_text_hash(token->text, strlen(token->text)) != carried) {
            continue;
        }
        if (gs_text_set(&copy, rest) != 0) {
            return GS_ENOMEM;
        }
        free(token->text);
        *token = (struct gs_causal_token){.text = copy.bytes, .serial = token->serial};
        is_new = is_new || token->serial > causal->reported;
    }
    return is_new;
}
