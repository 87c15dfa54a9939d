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
        struct gs_slice bytes; /* The piece's content, which points into the encoded state. */
    } pieces[GS_PIECES_AT_ONCE];
};

/* Splits up to GS_PIECES_AT_ONCE pieces off the front of `rest`, the nonempty remainder of an encoded state. Appends
 * their hashes and lengths to `list`, which may be empty. */
void gs_pieces_split(struct gs_slice *rest, struct gs_buffer *list, struct gs_pieces *ret_pieces);

bool gs_pieces_is_list(struct gs_slice row);
uint32_t gs_pieces_count(struct gs_slice list);
const uint8_t *gs_pieces_hash(struct gs_slice list, uint32_t place);
/* True if `state` consists of exactly the pieces whose hashes and lengths are in `list`, in that order. */
bool gs_pieces_make(struct gs_slice list, struct gs_slice state);
/* Returns how many events may lie between two states of an aggregate that are retained for historical reads. The number
 * is higher for large states. `row` is the newest state, or its list of pieces. */
uint64_t gs_pieces_spacing(struct gs_slice row);

/* Writes a checkpoint with gs_store_methods.keep, after storing its large states in pieces and replacing them with
 * lists of these pieces. After every few pieces that it writes or deletes, it calls `between`, which may append to,
 * read and truncate the store. */
int gs_pieces_keep(struct gs_store *store, struct gs_keep *keep, void (*between)(void *context), void *context);

#endif
