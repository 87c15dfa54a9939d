/* A sparse matrix of a bounded counter's running totals, such as the rights that one origin has transferred to another.
 * A *cell* is the total for one pair of origins (from, to). Only `from` writes it, and it only grows, so a merge takes
 * the maximum of each cell. */
#ifndef GS_CRDT_RIGHTS_CELLS_H
#define GS_CRDT_RIGHTS_CELLS_H

#include <globalstate/dot.h>
#include <globalstate/memory.h>

struct gs_decoding;
struct gs_encoding;

struct gs_rights_cell {
    gs_origin from; /* The origin that writes the cell. */
    gs_origin to;
    int64_t total; /* The total is positive, because cells at 0 are not stored. */
};

/* A bounded counter's running totals for pairs of origins, sorted by (from, to). Zero-initialize this structure. */
struct gs_rights_cells {
    struct gs_rights_cell *list; /* owned */
    uint32_t count;
    uint32_t capacity;
};

/* Returns the total for the pair of origins (`from`, `to`), or 0 if none is stored. */
int64_t gs_rights_cells_find(const struct gs_rights_cells *cells, const gs_origin *from, const gs_origin *to);
/* Raises the stored total for the origins (cell->from, cell->to) to at least cell->total. Returns 0, or GS_ENOMEM with
 * `cells` unchanged. */
int gs_rights_cells_raise(struct gs_rights_cells *cells, struct gs_memory *memory, const struct gs_rights_cell *cell);
/* Merges `other` into `cells`, taking the greater total for each pair of origins. Returns 0, or GS_ENOMEM after a
 * partial merge. */
int gs_rights_cells_join(struct gs_rights_cells *cells, const struct gs_rights_cells *other, struct gs_memory *memory);
void gs_rights_cells_close(struct gs_rights_cells *cells, struct gs_memory *memory);

/* The encoding is a flat sequence of (from, to, total). With `own`, `to` equals `from` and is omitted. */
void gs_rights_cells_encode(const struct gs_rights_cells *cells, bool own, const struct gs_encoding *encoding);
void gs_rights_cells_decode(struct gs_rights_cells *cells, bool own, struct gs_decoding *decoding);
int gs_rights_cells_visit(const struct gs_rights_cells *cells, int (*visit)(void *context, const gs_origin *origin),
                          void *context);

#endif
