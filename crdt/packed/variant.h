/* Stores both encodings of a packed field whose canonical encoding differs from its full one, as that of a list does.
 *
 * The result is the full encoding with a mark in its first byte, followed by the part of the canonical encoding that
 * differs. It is held only in memory. A field with equal encodings is stored without a mark. */
#ifndef GS_CRDT_PACKED_VARIANT_H
#define GS_CRDT_PACKED_VARIANT_H

#include <globalstate/aggregate.h>

/* `out` holds a field's full encoding of `full_length` bytes, followed by its canonical encoding. This replaces them
 * with the stored form. Each encoding must be shorter than 64 KiB. */
void gs_variant_merge(struct gs_buffer *out, size_t full_length);
/* Converts the stored form, of at most GS_SLOT_BYTES_MAX bytes, to one encoding in place. Returns its length. */
size_t gs_variant_select(uint8_t *bytes, size_t length, enum gs_encode_form form);

#endif
