#include "node/store/index/pieces.h"

#include "gossip/bytes.h"
#include "node/store/store.h"

#include <string.h>

enum {
    LIST_MARK = 0xc1,
    LISTED_SIZE = GS_PIECE_HASH_SIZE + 4,
    PIECE_MIN = 8 * 1024,
    PIECE_BITS = 14, /* After the minimum length, one position in 2^14 ends a piece. */
    PIECE_MAX = 128 * 1024,
    /* The storage for older states per event, which balances replay time against decoding time. */
    BYTES_AN_EVENT = 1024
};

static uint64_t scatter(uint8_t byte) {
    uint64_t mixed = (byte + UINT64_C(1)) * UINT64_C(0x9e3779b97f4a7c15);
    return (mixed ^ mixed >> 31) * UINT64_C(0xbf58476d1ce4e5b9);
}

/* Where it ends depends on the 64 bytes before. */
static size_t first_length(struct gs_slice bytes) {
    size_t most = bytes.length < PIECE_MAX ? bytes.length : PIECE_MAX;
    uint64_t rolling = 0;
    for (size_t at = PIECE_MIN - 64; at < most; at++) {
        rolling = (rolling << 1) + scatter(bytes.bytes[at]);
        if (rolling >> (64 - PIECE_BITS) == 0 && at >= PIECE_MIN) {
            return at + 1;
        }
    }
    return most;
}

static void hash_piece(struct gs_slice bytes, uint8_t ret_hash[GS_PIECE_HASH_SIZE]) {
    gs_hash16("gs-piece-v1", "", 0, bytes.bytes, bytes.length, ret_hash);
}

void gs_pieces_split(struct gs_slice *rest, struct gs_buffer *list, struct gs_pieces *ret_pieces) {
    if (list->length == 0) {
        gs_buffer_byte(list, LIST_MARK);
    }
    for (ret_pieces->count = 0; ret_pieces->count < GS_PIECES_AT_ONCE && rest->length > 0; ret_pieces->count++) {
        struct gs_piece *piece = &ret_pieces->pieces[ret_pieces->count];
        uint8_t length[4];
        piece->bytes = gs_slice_make(rest->bytes, first_length(*rest));
        hash_piece(piece->bytes, piece->hash);
        gs_put_be(length, piece->bytes.length, sizeof length);
        gs_buffer_append(list, piece->hash, sizeof piece->hash);
        gs_buffer_append(list, length, sizeof length);
        *rest = gs_slice_make(rest->bytes + piece->bytes.length, rest->length - piece->bytes.length);
    }
}

bool gs_pieces_is_list(struct gs_slice row) {
    return row.length > 0 && row.bytes[0] == LIST_MARK;
}

uint32_t gs_pieces_count(struct gs_slice list) {
    return (uint32_t)((list.length - 1) / LISTED_SIZE);
}

const uint8_t *gs_pieces_hash(struct gs_slice list, uint32_t place) {
    return list.bytes + 1 + (size_t)place * LISTED_SIZE;
}

static size_t length_at(struct gs_slice list, uint32_t place) {
    return gs_get_be(gs_pieces_hash(list, place) + GS_PIECE_HASH_SIZE, 4);
}

bool gs_pieces_make(struct gs_slice list, struct gs_slice state) {
    size_t at = 0;
    for (uint32_t i = 0; i < gs_pieces_count(list); at += length_at(list, i++)) {
        uint8_t hash[GS_PIECE_HASH_SIZE];
        if (length_at(list, i) > state.length - at) {
            return false;
        }
        hash_piece(gs_slice_make(state.bytes + at, length_at(list, i)), hash);
        if (memcmp(hash, gs_pieces_hash(list, i), sizeof hash) != 0) {
            return false;
        }
    }
    return at == state.length;
}

uint64_t gs_pieces_spacing(struct gs_slice row) {
    uint64_t bytes = 0;
    for (uint32_t i = 0; gs_pieces_is_list(row) && i < gs_pieces_count(row); i++) {
        bytes += length_at(row, i);
    }
    return bytes / BYTES_AN_EVENT > GS_KEEP_SPACING ? bytes / BYTES_AN_EVENT : GS_KEEP_SPACING;
}

static int write_ahead(struct gs_store *store, struct gs_keep_state *state, void (*between)(void *context),
                       void *context) {
    struct gs_slice rest = gs_slice_make(state->state.bytes, state->state.length);
    struct gs_buffer list = {0};
    int error = 0;
    while (error == 0 && rest.length > 0) {
        struct gs_pieces pieces;
        gs_pieces_split(&rest, &list, &pieces);
        error = store->methods->add_pieces(store, state, &pieces);
        between(context);
    }
    gs_buffer_close(&state->state);
    state->state = list;
    return error;
}

int gs_pieces_keep(struct gs_store *store, struct gs_keep *keep, void (*between)(void *context), void *context) {
    bool more = store->methods->add_pieces != NULL;
    int error = 0;
    for (uint32_t i = 0; more && error == 0 && i < keep->count; i++) {
        if (keep->states[i].state.length >= GS_KEEP_LARGE) {
            error = write_ahead(store, &keep->states[i], between, context);
        }
    }
    error = error != 0 ? error : store->methods->keep(store, keep);
    /* The sweep also runs after a failure, which a full disk may have caused. The next checkpoint sweeps the rest. */
    while (more && store->methods->sweep_pieces(store, &more) == 0 && more) {
        between(context);
    }
    return error;
}
