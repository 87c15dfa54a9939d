/* Large kept states in pieces, the same in every SQL engine.
 *
 * A state of GS_KEEP_LARGE bytes or more is cut where its bytes say (Xia et al., "FastCDC", USENIX ATC 2016), so what
 * has not changed since an earlier version gives pieces that are there already. They are written a few at a time, ahead
 * of the keep, whose row then has their list in the place of the state:
 *
 *     list := 0xc1, which no msgpack begins with ‖ (BLAKE2b-128 of the piece ‖ its length, 4 bytes) …
 *
 * The row's hash covers the list, the list the pieces. Readers of a store get whole states. */
#ifndef GS_NODE_STORE_INDEX_PIECES_H
#define GS_NODE_STORE_INDEX_PIECES_H

#include "node/model/keep.h"

struct gs_store;

enum { GS_PIECE_HASH_SIZE = 16, GS_PIECES_AT_ONCE = 8 };

struct gs_pieces {
    uint32_t count;
    struct gs_piece {
        uint8_t hash[GS_PIECE_HASH_SIZE];
        struct gs_slice bytes; /* borrowed from the state */
    } pieces[GS_PIECES_AT_ONCE];
};

/* Cuts the next ones off `rest`, which is not empty, and adds them to the list, which may be. */
void gs_pieces_cut(struct gs_slice *rest, struct gs_buffer *list, struct gs_pieces *ret_pieces);

bool gs_pieces_is_list(struct gs_slice row);
uint32_t gs_pieces_count(struct gs_slice list);
const uint8_t *gs_pieces_hash(struct gs_slice list, uint32_t place);
/* True if these bytes are the pieces of the list, one after another. */
bool gs_pieces_make(struct gs_slice list, struct gs_slice state);
/* Kept states this many events apart are near enough for who looks back; `row` is the newest, or its list. */
uint64_t gs_pieces_spacing(struct gs_slice row);

/* gs_store_methods.keep, for a keep with large states, which become their lists. After each few pieces that are
 * written, or swept out, `between` may append to the store, read it and truncate it. */
int gs_pieces_keep(struct gs_store *store, struct gs_keep *keep, void (*between)(void *context), void *context);

#endif
