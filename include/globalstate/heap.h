/* The operations of a binary min-heap, on an array that the caller owns and grows. The first item is the least.
 * The library and the server share this header, and it is not installed.
 *
 * GS_HEAP_DEFINE defines them once per source file, so that comparisons are inlined. `Heap` is a struct type whose
 * member `items` is an array of `Item`. The caller supplies two functions:
 *
 *     bool precedes(const Heap *heap, const Item *left, const Item *right);  a strict order
 *     void store(Heap *heap, uint32_t index, Item item);                     assigns the item, and may record its index
 *
 * Each operation treats `index` as a hole, and stores `item` where it belongs, in O(log n). An item never passes an
 * equal one. `count` includes the hole, and is less than 2^31.
 *
 *     heap_sift_up    for an item that is appended, or whose key decreased
 *     heap_sift_down  for an item that replaces the first, or whose key increased
 *     heap_replace    for any item */
#ifndef GLOBALSTATE_HEAP_H
#define GLOBALSTATE_HEAP_H

#include <stdint.h>

/* NOLINTBEGIN(bugprone-macro-parentheses): a type cannot be in parentheses. */
#define GS_HEAP_DEFINE(Heap, Item, items, precedes, store)                                                    \
    static inline uint32_t heap_raise_hole(Heap *heap, uint32_t index, Item item) {                           \
        for (; index > 0 && precedes(heap, &item, &heap->items[(index - 1) / 2]); index = (index - 1) / 2) {  \
            store(heap, index, heap->items[(index - 1) / 2]);                                                 \
        }                                                                                                     \
        return index;                                                                                         \
    }                                                                                                         \
    __attribute__((unused)) static void heap_sift_up(Heap *heap, uint32_t index, Item item) {                 \
        store(heap, heap_raise_hole(heap, index, item), item);                                                \
    }                                                                                                         \
    static void heap_sift_down(Heap *heap, uint32_t count, uint32_t index, Item item) {                       \
        for (uint32_t child = (2 * index) + 1; child < count; child = (2 * index) + 1) {                      \
            if (child + 1 < count && precedes(heap, &heap->items[child + 1], &heap->items[child])) {          \
                child++;                                                                                      \
            }                                                                                                 \
            if (!precedes(heap, &heap->items[child], &item)) {                                                \
                break;                                                                                        \
            }                                                                                                 \
            store(heap, index, heap->items[child]);                                                           \
            index = child;                                                                                    \
        }                                                                                                     \
        store(heap, index, item);                                                                             \
    }                                                                                                         \
    __attribute__((unused)) static void heap_replace(Heap *heap, uint32_t count, uint32_t index, Item item) { \
        heap_sift_down(heap, count, heap_raise_hole(heap, index, item), item);                                \
    }
/* NOLINTEND(bugprone-macro-parentheses) */

#endif
