#include "node/runtime/jobs/saved_keys.h"

#include "gossip/bytes.h"
#include "node/store/note_place.h"
#include "node/store/shared.h"

#include <sodium.h>
#include <string.h>

static const char note_name[] = "provider-keys";

enum { HASH_SIZE = 32, HEAD_SIZE = HASH_SIZE + 8 };

/* A URL may contain a password, so only its hash is saved. */
static void hash_url(const char *url, uint8_t ret_hash[HASH_SIZE]) {
    crypto_generichash(ret_hash, HASH_SIZE, (const uint8_t *)url, strlen(url), NULL, 0);
}

static void encode(const char *url, const struct gs_saved_keys *keys, struct gs_buffer *out) {
    uint8_t head[HEAD_SIZE];
    hash_url(url, head);
    gs_put_be(head + HASH_SIZE, keys->fetched_ms, HEAD_SIZE - HASH_SIZE);
    gs_buffer_append(out, head, sizeof head);
    gs_buffer_append(out, keys->text.bytes, keys->text.length);
}

static void decode(struct gs_slice bytes, const char *url, struct gs_saved_keys *ret_keys) {
    uint8_t hash[HASH_SIZE];
    hash_url(url, hash);
    if (bytes.length <= HEAD_SIZE || memcmp(bytes.bytes, hash, sizeof hash) != 0) {
        return;
    }
    gs_buffer_append(&ret_keys->text, bytes.bytes + HEAD_SIZE, bytes.length - HEAD_SIZE);
    ret_keys->fetched_ms = gs_get_be(bytes.bytes + HASH_SIZE, HEAD_SIZE - HASH_SIZE);
}

void gs_saved_keys_read(const char *directory, const char *url, struct gs_saved_keys *ret_keys) {
    struct gs_buffer bytes = {0};
    if (gs_notes_read(directory, note_name, &bytes) == 0) {
        decode(gs_slice_make(bytes.bytes, bytes.length), url, ret_keys);
    }
    gs_buffer_close(&bytes);
}

int gs_saved_keys_write(const char *directory, const char *url, const struct gs_saved_keys *keys) {
    struct gs_buffer bytes = {0};
    encode(url, keys, &bytes);
    int error = gs_notes_put(directory, note_name, gs_slice_make(bytes.bytes, bytes.length));
    gs_buffer_close(&bytes);
    return error;
}

int gs_saved_keys_read_shared(const char *database_url, const char *url, struct gs_saved_keys *ret_keys) {
    struct gs_buffer bytes = {0};
    const int error = gs_note_look(database_url, note_name, &bytes, NULL);
    decode(gs_slice_make(bytes.bytes, bytes.length), url, ret_keys);
    gs_buffer_close(&bytes);
    return error == GS_ENOTFOUND || error == GS_ECORRUPT ? 0 : error;
}

int gs_saved_keys_write_shared(const char *database_url, const char *url, const struct gs_saved_keys *keys) {
    struct gs_buffer bytes = {0};
    struct gs_shared *shared = NULL;
    encode(url, keys, &bytes);
    gs_shared_open(database_url, GS_SHARED_WRITER, &shared);
    int error = 0;
    if (shared != NULL) {
        error = shared->methods->put_note(shared, note_name, gs_slice_make(bytes.bytes, bytes.length), NULL);
    }
    gs_shared_close(shared);
    gs_buffer_close(&bytes);
    return error;
}
