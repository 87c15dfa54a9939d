/* Values as bytes that sort as the values do, so that an index is a sorted list of bytes.
 *
 * The order: null, false, true, numbers, texts, other values (objects and arrays), and last that there is no value.
 * Numbers are compared exactly: 1 and 1.0 are the same, and 9007199254740993 is more than 9007199254740992. Texts are
 * in the order of their Unicode code points; two that begin with the same GS_INDEX_TEXT_MAX bytes are told apart, and
 * stand next to each other in an order of their own.
 *
 * No key begins with another one, so what is appended to equal keys (the id of the aggregate) orders them. */
#ifndef GS_NODE_CORE_INDEX_KEY_H
#define GS_NODE_CORE_INDEX_KEY_H

#include <globalstate/codec.h>

enum { GS_INDEX_TEXT_MAX = 256 };

/* What a key begins with. */
enum gs_index_kind {
    GS_INDEX_NULL = 0x10,
    GS_INDEX_BOOLEAN = 0x20,
    GS_INDEX_NUMBER = 0x30,
    GS_INDEX_TEXT = 0x40,
    GS_INDEX_OTHER = 0x50,
    GS_INDEX_NONE = 0x60,
    GS_INDEX_ELEMENT = 0x80 /* added: not the value itself, but an element of it */
};

/* Appends the key of a canonical value; of the empty slice, that of no value. */
void gs_index_key_write(struct gs_slice value, bool is_element, struct gs_buffer *out);

#endif
