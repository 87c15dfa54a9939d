#include "node/model/priors.h"

#include <string.h>

/* The key and the heads follow. */
struct header {
    uint64_t version;
    uint32_t key_length, head_count;
};

void gs_priors_add(struct gs_buffer *priors, struct gs_slice key, uint64_t version, const struct gs_context *context) {
    const struct header header = {.version = version, .key_length = (uint32_t)key.length, .head_count = context->count};
    gs_buffer_append(priors, &header, sizeof header);
    gs_buffer_append(priors, key.bytes, key.length);
    for (uint32_t i = 0; i < context->count; i++) {
        const gs_origin *origin = &context->entries[i].origin;
        const struct gs_prior_head head = {.origin = *origin, .seq = gs_context_seq(context, origin)};
        gs_buffer_append(priors, &head, sizeof head);
    }
}

static struct gs_slice take(struct gs_slice *bytes, size_t length) {
    const struct gs_slice front = gs_slice_make(bytes->bytes, length);
    *bytes = gs_slice_make(bytes->bytes + length, bytes->length - length);
    return front;
}

bool gs_priors_next(struct gs_slice *priors, struct gs_prior *ret_prior) {
    struct header header;
    if (priors->length == 0) {
        return false;
    }
    memcpy(&header, take(priors, sizeof header).bytes, sizeof header);
    ret_prior->version = header.version;
    ret_prior->key = take(priors, header.key_length);
    ret_prior->heads = take(priors, header.head_count * sizeof(struct gs_prior_head));
    return true;
}

bool gs_prior_next_head(struct gs_slice *heads, struct gs_prior_head *ret_head) {
    if (heads->length == 0) {
        return false;
    }
    memcpy(ret_head, take(heads, sizeof *ret_head).bytes, sizeof *ret_head);
    return true;
}
