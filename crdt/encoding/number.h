/* What kind of value a canonical value is, and numbers compared exactly. */
#ifndef GS_CRDT_NUMBER_H
#define GS_CRDT_NUMBER_H

#include <globalstate/codec.h>
#include <globalstate/whole.h>

/* False for the empty slice, all of them. A scalar is no array and no map; a number is an integer or a float. */
bool gs_is_scalar(struct gs_slice value);
bool gs_is_array(struct gs_slice value);
bool gs_is_integer(struct gs_slice value);
bool gs_is_number(struct gs_slice value);
/* True for an array with at least one element. */
bool gs_is_filled_array(struct gs_slice value);
/* True if peers can read the value with gs_read_value, which limits its depth and its number of nodes. */
bool gs_value_is_readable(struct gs_slice value);
/* The number of elements of an array or members of a map; 0 for any other value. */
uint32_t gs_value_count(struct gs_slice value);
/* Copies the buffer's bytes into `arena`, and closes the buffer. GS_ENOMEM if the buffer or the copy has failed. */
int gs_value_keep(struct gs_buffer *buffer, struct gs_arena *arena, struct gs_slice *ret_value);
/* True, with the text, if the value is one. */
bool gs_text_read(struct gs_slice value, struct gs_slice *ret_text);
/* One value as an array of one, in `arena`. 0 or GS_ENOMEM. */
int gs_value_wrap(struct gs_slice value, struct gs_arena *arena, struct gs_slice *ret_array);
/* Order of two numbers as numbers: 1 equals 1.0, and no integer is rounded on the way. */
int gs_number_compare(struct gs_slice a, struct gs_slice b);
/* The integer that `value` encodes; false if it is something else. For a client's input, use gs_whole_read. */
bool gs_integer_read(struct gs_slice value, int64_t *ret_integer);
/* `value`, or, if it is a whole number written as a float, the integer, in `arena`. 0 or GS_ENOMEM. */
int gs_whole_settle(struct gs_slice value, struct gs_arena *arena, struct gs_slice *ret_value);

/* A reader without a limit on the number of nodes. A state may show a larger value than one op can contain. */
static inline struct gs_reader gs_value_open(struct gs_slice value) {
    const uint8_t *at = value.length > 0 ? value.bytes : (const uint8_t *)"";
    return (struct gs_reader){.at = at, .end = at + value.length, .nodes_left = UINT32_MAX};
}

#endif
