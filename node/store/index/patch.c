/* The search indexes the aligned blocks of the body, looks up each unmatched position of the state, and extends a match
 * in both directions. */
#include "node/store/index/patch.h"

#include "gossip/bytes.h"
#include "node/model/keep.h"

#include <globalstate/codec.h>

#include <stdlib.h>
#include <string.h>

enum {
    TAG = 0xc0,
    HEADER_SIZE = 5,
    BLOCK = 32,
    SLOTS_PER_BLOCK = 4,
    OVERSHOOT = 4 * BLOCK /* how far the search may pass the start of a match before it finds the match */
};

struct search {
    struct gs_slice body, state;
    uint32_t *offsets; /* of the body's blocks, by hash; a colliding block replaces the earlier one */
    size_t slots;
};

bool gs_is_patch(struct gs_slice stored) {
    return stored.length >= HEADER_SIZE && stored.bytes[0] == TAG;
}

static void write_header(size_t length, struct gs_buffer *out) {
    uint8_t header[HEADER_SIZE] = {TAG};
    gs_put_be(header + 1, length, 4);
    out->length = 0;
    gs_buffer_append(out, header, sizeof header);
}

static void write_step(struct gs_slice literal, size_t offset, size_t count, struct gs_buffer *out) {
    gs_write_bin(out, literal.bytes, literal.length);
    gs_write_uint(out, offset);
    gs_write_uint(out, count);
}

static uint32_t *slot_of(const struct search *search, const uint8_t *block) {
    uint64_t words[BLOCK / 8];
    uint64_t hash = 0;
    memcpy(words, block, BLOCK);
    for (size_t i = 0; i < BLOCK / 8; i++) {
        hash = (hash ^ (hash >> 32) ^ words[i]) * UINT64_C(0x9e3779b97f4a7c15);
    }
    return &search->offsets[((hash >> 32) * search->slots) >> 32];
}

/* The number of equal bytes from these offsets on. */
static size_t match_length(const struct search *search, size_t from, size_t at) {
    const struct gs_slice body = search->body;
    const struct gs_slice state = search->state;
    const size_t rest = from < body.length ? body.length - from : 0;
    const size_t most = rest < state.length - at ? rest : state.length - at;
    size_t count = 0;
    while (count + 8 <= most && memcmp(body.bytes + from + count, state.bytes + at + count, 8) == 0) {
        count += 8;
    }
    while (count < most && body.bytes[from + count] == state.bytes[at + count]) {
        count++;
    }
    return count;
}

static int write_steps(const struct search *search, size_t limit, struct gs_buffer *out) {
    const struct gs_slice state = search->state;
    size_t done = 0;     /* bytes of the state that the steps so far produce */
    size_t copy_end = 0; /* the offset in the body at which the last step ended */
    size_t at = 0;
    while (at + BLOCK <= state.length && out->length + (at - done) <= limit + OVERSHOOT) {
        size_t from = copy_end + (at - done); /* most changes keep the length of a value */
        size_t count = match_length(search, from, at);
        if (count < BLOCK) {
            from = *slot_of(search, state.bytes + at);
            count = match_length(search, from, at);
        }
        if (count < BLOCK) {
            at++;
            continue;
        }
        for (; at > done && from > 0 && state.bytes[at - 1] == search->body.bytes[from - 1]; at--, from--) {
            count++;
        }
        write_step(gs_slice_make(state.bytes + done, at - done), from, count, out);
        done = at = at + count;
        copy_end = from + count;
    }
    if (done < state.length) {
        write_step(gs_slice_make(state.bytes + done, state.length - done), 0, 0, out);
    }
    return out->length > limit ? GS_ETOOBIG : 0;
}

int gs_patch_make(struct gs_slice body, struct gs_slice state, size_t limit, struct gs_buffer *out) {
    struct search search = {.body = body, .state = state, .slots = body.length / BLOCK * SLOTS_PER_BLOCK + 1};
    search.offsets = calloc(search.slots, sizeof *search.offsets);
    for (size_t from = 0; from + BLOCK <= body.length; from += BLOCK) {
        *slot_of(&search, body.bytes + from) = (uint32_t)from;
    }
    write_header(state.length, out);
    int error = write_steps(&search, limit, out);
    free(search.offsets);
    return error;
}

void gs_patch_make_identity(size_t length, struct gs_buffer *out) {
    write_header(length, out);
    write_step(gs_slice_make("", 0), 0, length, out);
}

int gs_patch_apply(struct gs_slice body, struct gs_slice patch, struct gs_buffer *out) {
    const uint64_t length = gs_is_patch(patch) ? gs_get_be(patch.bytes + 1, 4) : UINT64_MAX;
    if (length >= GS_KEEP_LARGE) {
        return GS_ECORRUPT;
    }
    struct gs_reader reader;
    gs_reader_init(&reader, patch.bytes + HEADER_SIZE, patch.length - HEADER_SIZE);
    reader.nodes_left = UINT32_MAX;
    out->length = 0;
    while (reader.at < reader.end) {
        const struct gs_slice literal = gs_read_bin(&reader, GS_KEEP_LARGE);
        const size_t from = gs_read_u32(&reader, GS_KEEP_LARGE);
        const size_t count = gs_read_u32(&reader, GS_KEEP_LARGE);
        if (reader.error != 0 || from + count > body.length || out->length + literal.length + count > length) {
            return GS_ECORRUPT;
        }
        gs_buffer_append(out, literal.bytes, literal.length);
        if (count > 0) {
            gs_buffer_append(out, body.bytes + from, count);
        }
    }
    return out->length == length ? 0 : GS_ECORRUPT;
}
