/* Encodes values as keys whose byte order is the order of the values.
 *
 * The order is null, false, true, numbers, strings, other values (objects and arrays), and finally a missing value.
 * Numbers are compared exactly: 1 equals 1.0, and 9007199254740993 is greater than 9007199254740992. Strings sort by
 * Unicode code point. Strings that share their first GS_INDEX_TEXT_MAX bytes have distinct, adjacent keys in an
 * unspecified order.
 *
 * No key is a prefix of another, so an appended aggregate id only breaks ties. */
#ifndef GS_NODE_CORE_INDEX_KEY_H
#define GS_NODE_CORE_INDEX_KEY_H

#include <globalstate/codec.h>

enum { GS_INDEX_TEXT_MAX = 256 };

/* The first byte of a key. */
enum gs_index_kind {
    GS_INDEX_NULL = 0x10,
    GS_INDEX_BOOLEAN = 0x20,
    GS_INDEX_NUMBER = 0x30,
    GS_INDEX_TEXT = 0x40,
    GS_INDEX_OTHER = 0x50,
    GS_INDEX_NONE = 0x60,
    GS_INDEX_ELEMENT = 0x80 /* a flag that marks the key of a collection's element */
};

/* Appends to `out` the index key of `value`, which is canonical MessagePack. An empty slice stands for a missing
 * value. */
void gs_index_key_write(struct gs_slice value, bool is_element, struct gs_buffer *out);

#endif
