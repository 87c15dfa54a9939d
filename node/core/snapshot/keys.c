#include "node/core/snapshot/keys.h"

#include "node/core/core.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/forms.h"
#include "node/core/replica.h"
#include "node/core/snapshot/private.h"

enum { PAGE_BYTES = 4 * 1024 * 1024 /* a page ends with the entry that reaches this size */, RETRY_MS = 1000 };

bool gs_keys_are_paged(const struct gs_core *core, const struct gs_peer_state *peer) {
    return core->config.key_files != NULL && core->config.reads >= GS_FORM_ANSWERS &&
           peer->admission.level >= GS_FORM_ANSWERS;
}

/* Reads at most one file, because the core blocks meanwhile. */
static int read_more(const struct gs_core *core, struct gs_keys_sender *sender) {
    const struct gs_key_files *files = core->config.key_files;
    sender->entries.length = sender->sent = 0;
    if (sender->until_ms == 0) {
        gs_idempotency_write_next(core, &sender->memory, PAGE_BYTES, &sender->entries);
        if (sender->entries.length > 0) {
            return 0;
        }
        const uint64_t clock_ms = gs_hlc_ms(gs_clocks_hlc(core));
        sender->until_ms = clock_ms > core->now_ms ? clock_ms : core->now_ms;
    }
    const int error = files != NULL ? files->read_next(files->context, &sender->file, &sender->entries) : GS_ENOTFOUND;
    if (error == GS_ENOTFOUND || sender->file.newest_ms > sender->until_ms) {
        return GS_ENOTFOUND;
    }
    if (gs_clocks_have_passed(core, sender->file.newest_ms + core->config.idempotency_ms)) {
        sender->entries.length = 0;
        return 0;
    }
    return error;
}

static struct gs_reader read_from(const uint8_t *bytes, size_t length) {
    struct gs_reader reader;
    gs_reader_init(&reader, bytes, length);
    reader.nodes_left = UINT32_MAX;
    return reader;
}

/* The receiver gets the keys of later events with its log. It needs the revocations as much as the sender does. */
int gs_keys_write_page(const struct gs_core *core, struct gs_keys_sender *sender, const struct gs_vector *cut,
                       struct gs_buffer *out) {
    const int error = sender->sent < sender->entries.length ? 0 : read_more(core, sender);
    if (error != 0 || sender->entries.length == 0) {
        return error;
    }
    struct gs_arena arena = {0};
    struct gs_reader reader = read_from(sender->entries.bytes + sender->sent, sender->entries.length - sender->sent);
    while (reader.error == 0 && reader.at < reader.end && out->length < PAGE_BYTES) {
        const uint8_t *start = reader.at;
        const struct gs_idempotency_entry *entry = gs_idempotency_read(&reader, &arena);
        if (entry != NULL &&
            (entry->seq == GS_IDEMPOTENCY_REVOKED || entry->seq <= gs_vector_seq(cut, &entry->origin))) {
            gs_buffer_append(out, start, (size_t)(reader.at - start));
        }
    }
    sender->sent = (size_t)(reader.at - sender->entries.bytes);
    gs_arena_close(&arena);
    return reader.error == 0 ? 0 : GS_EIO;
}

bool gs_keys_take_page(struct gs_keys_receiver *receiver, const struct gs_snapshot *message) {
    struct gs_arena arena = {0};
    struct gs_reader reader = read_from(message->body.bytes, message->body.length);
    while (reader.error == 0 && reader.at < reader.end) {
        (void)gs_idempotency_read(&reader, &arena);
    }
    gs_arena_close(&arena);
    if (reader.error == 0) {
        gs_buffer_append(&receiver->page, message->body.bytes, message->body.length);
        receiver->has_last_page = message->is_last;
    }
    return reader.error == 0;
}

bool gs_keys_store_page(struct gs_core *core, struct gs_update *update) {
    struct gs_keys_receiver *receiver = &core->bootstrap->keys;
    if (receiver->page.length > 0 && !receiver->is_storing && core->mono_ms >= receiver->retry_mono_ms) {
        gs_buffer_append(&update->requests, receiver->page.bytes, receiver->page.length);
        receiver->is_storing = true;
    }
    return receiver->page.length == 0 && !receiver->is_storing;
}

void gs_keys_stored(struct gs_core *core, int error) {
    struct gs_keys_receiver *receiver = &core->bootstrap->keys;
    if (receiver->is_storing && error == 0) {
        gs_buffer_close(&receiver->page);
    }
    receiver->retry_mono_ms = error != 0 ? core->mono_ms + RETRY_MS : 0;
    receiver->is_storing = false;
}
