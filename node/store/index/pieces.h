/* Stores large checkpointed states in pieces, in the same way for every SQL engine.
 *
 * A state of at least GS_KEEP_LARGE bytes is split by content-defined chunking (Xia et al., "FastCDC", USENIX ATC
 * 2016), so unchanged data yields pieces that are already stored. Pieces are written a few at a time before the
 * checkpoint, whose row then holds their list instead of the state:
 *
 *     list := 0xc1, which no msgpack begins with ‖ (BLAKE2b-128 of the piece ‖ its length, 4 bytes) …
 *
 * The row's hash covers the list, and the list covers the pieces. Readers of a store get whole states. */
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

/* Splits the next pieces off `rest`, which must not be empty, and appends them to `list`, which may be empty. */
void gs_pieces_split(struct gs_slice *rest, struct gs_buffer *list, struct gs_pieces *ret_pieces);

bool gs_pieces_is_list(struct gs_slice row);
uint32_t gs_pieces_count(struct gs_slice list);
const uint8_t *gs_pieces_hash(struct gs_slice list, uint32_t place);
/* True if these bytes are the pieces of the list, one after another. */
bool gs_pieces_make(struct gs_slice list, struct gs_slice state);
/* Returns how many events apart checkpointed states may be for historical reads. `row` is the newest state or its list
 * of pieces. */
uint64_t gs_pieces_spacing(struct gs_slice row);

/* Like gs_store_methods.keep, but replaces the checkpoint's large states with lists of pieces. After every few pieces
 * that it writes or deletes, it calls `between`, which may append to, read and truncate the store. */
int gs_pieces_keep(struct gs_store *store, struct gs_keep *keep, void (*between)(void *context), void *context);

#endif
