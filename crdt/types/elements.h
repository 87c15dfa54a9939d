/* DotMap from elements to DotSets: scalars, each kept by dots; the store of sets (Almeida, Shoker, Baquero 2018,
 * section 7.2). An element without dots is pruned. */
#ifndef GS_CRDT_ELEMENTS_H
#define GS_CRDT_ELEMENTS_H

#include "crdt/types/type.h"

struct gs_element {
    struct gs_dot_set dots;
    uint32_t length;
    uint8_t bytes[]; /* the canonical value */
};

static inline struct gs_slice gs_element_value(const struct gs_element *element) {
    return gs_slice_make(element->bytes, element->length);
}

enum { GS_RESPELLED_SIZE = 16 };
/* The nearest float to an integer, or the integer of a whole float, in `bytes`; empty for any other value. */
struct gs_slice gs_element_respell(struct gs_slice value, uint8_t bytes[GS_RESPELLED_SIZE]);

/* All functions take the ordered collection that is the store: of struct gs_element, owned, sorted by encoding. */
void gs_elements_close(struct gs_ordered *elements, struct gs_memory *memory);
bool gs_elements_is_empty(const struct gs_ordered *elements);
/* The element or NULL. */
struct gs_element *gs_elements_find(const struct gs_ordered *elements, struct gs_slice value);
/* The first element after `element` (the first of all if NULL), or NULL. Safe while elements are dropped. */
struct gs_element *gs_elements_next(const struct gs_ordered *elements, const struct gs_element *element);
/* Stands before it, or where it would be. */
struct gs_ordered_cursor gs_elements_seek(const struct gs_ordered *elements, struct gs_slice value);
/* The element that a client means by `value`: it, or, if it is a whole number that stands there in its other spelling,
 * that; or NULL. */
struct gs_element *gs_elements_find_same(const struct gs_ordered *elements, struct gs_slice value);
/* True if one of the first `limit` elements is the value, in either spelling. */
bool gs_elements_begin_with(const struct gs_ordered *elements, uint32_t limit, struct gs_slice value);
/* Copies what `from` has of the value, in both spellings. 0 or GS_ENOMEM: then the copy may only be closed. */
int gs_elements_copy_same(struct gs_ordered *elements, struct gs_memory *memory, const struct gs_ordered *from,
                          struct gs_slice value);
/* Adds the dot of `applying`, unless it has been seen, to the element `value`. 0 or GS_ENOMEM (then unchanged). */
int gs_elements_add(struct gs_ordered *elements, const struct gs_applying *applying, struct gs_slice value);
/* Takes `dots`, sorted, from the element `value`, if it is in. */
void gs_elements_subtract(struct gs_ordered *elements, struct gs_memory *memory, struct gs_slice value,
                          const gs_dot *dots, uint32_t count);
/* Takes `dots` from all elements. */
void gs_elements_subtract_all(struct gs_ordered *elements, struct gs_memory *memory, const gs_dot *dots,
                              uint32_t count);
int gs_elements_join(struct gs_ordered *elements, const struct gs_ordered *other, const struct gs_joining *joining);
void gs_elements_retain(struct gs_ordered *elements, struct gs_memory *memory, const struct gs_context *seen);

/* [element, dots, element, dots, …] without the head; the count is the caller's. */
void gs_elements_encode(const struct gs_ordered *elements, const struct gs_encoding *encoding);
/* The whole array. */
void gs_elements_decode(struct gs_ordered *elements, struct gs_decoding *decoding);

/* All dots of one or two stores (`second` may be NULL), sorted, in `arena`. 0 or GS_ENOMEM. */
int gs_elements_collect(const struct gs_ordered *first, const struct gs_ordered *second,
                        struct gs_collecting *collecting, struct gs_cleared *ret_cleared);

/* Appends the elements that are not in `hidden` (NULL: none is hidden), as a canonical array and as JSON. */
void gs_elements_write_value(const struct gs_ordered *elements, const struct gs_ordered *hidden, struct gs_buffer *out);
void gs_elements_write_json(const struct gs_ordered *elements, const struct gs_ordered *hidden, struct gs_buffer *out);
/* The entries of a set (struct gs_type_entries) of the elements that are not in `hidden`. */
uint32_t gs_elements_count(const struct gs_ordered *elements, const struct gs_ordered *hidden);
bool gs_elements_place(const struct gs_ordered *elements, const struct gs_ordered *hidden, struct gs_slice value,
                       uint32_t *ret_place);
void gs_elements_write_entries(const struct gs_ordered *elements, const struct gs_ordered *hidden, uint32_t from,
                               uint32_t count, struct gs_buffer *out);
void gs_elements_mark(const struct gs_ordered *elements, const struct gs_ordered *hidden, uint32_t place,
                      struct gs_buffer *out);
uint32_t gs_elements_before(const struct gs_ordered *elements, const struct gs_ordered *hidden, struct gs_slice key);
/* Removes and adds that lead from what is shown to the array `value`. GS_ETYPE if it is no array of scalars. */
int gs_elements_diff(const struct gs_ordered *elements, const struct gs_ordered *hidden, const struct gs_path *path,
                     struct gs_slice value, struct gs_op_list *list);

#endif
