#include "node/model/access_loss.h"

#include "gossip/batch.h"

#include <stdio.h>

struct gs_access_loss gs_access_loss_from(const struct gs_reader_change *change) {
    struct gs_access_loss loss = {.version = change->is_loss && !change->is_volatile ? change->version : 0};
    if (change->document.length > 0) {
        char key[(2 * GS_ID_BYTES_MAX) + 2];
        const int length =
            snprintf(key, sizeof key, "%.*s/%.*s", (int)change->type.length, (const char *)change->type.bytes,
                     (int)change->id.length, (const char *)change->id.bytes);
        loss.state = gs_view_new(gs_slice_make(key, (size_t)length), change->document, change->etag);
    }
    if (loss.state != NULL) {
        loss.state->version = change->version;
        loss.state->exists = loss.state->is_volatile = true;
        (void)snprintf(loss.state->etag, GS_ETAG_SIZE, "%s", (const char *)loss.state->tag.bytes);
    }
    return loss;
}
