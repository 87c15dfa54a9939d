#include "crdt/types/elements.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stddef.h>
#include <stdlib.h>

static int compare_element(const void *key, const void *item) {
    return gs_slice_compare(*(const struct gs_slice *)key, gs_element_value(item));
}

static void element_free(struct gs_element *element, struct gs_memory *memory) {
    gs_dot_set_close(&element->dots, memory);
    gs_memory_free(memory, element, offsetof(struct gs_element, bytes) + element->length);
}

struct gs_element *gs_elements_find(const struct gs_ordered *elements, struct gs_slice value) {
    return gs_ordered_find(elements, compare_element, &value);
}

struct gs_ordered_cursor gs_elements_seek(const struct gs_ordered *elements, struct gs_slice value) {
    return gs_ordered_seek(elements, compare_element, &value);
}

struct gs_slice gs_element_respell(struct gs_slice value, uint8_t bytes[GS_RESPELLED_SIZE]) {
    int64_t integer = 0;
    if (!gs_whole_read(value, &integer)) {
        return (struct gs_slice){0};
    }
    struct gs_buffer other = {.bytes = bytes, .capacity = GS_RESPELLED_SIZE}; /* has room: nothing is allocated */
    if (gs_is_integer(value)) {
        gs_write_double(&other, (double)integer);
    } else {
        gs_write_int(&other, integer);
    }
    return gs_slice_make(other.bytes, other.length);
}

/* A whole number in its other spelling, or NULL. */
static struct gs_element *find_respelled(const struct gs_ordered *elements, struct gs_slice value) {
    uint8_t bytes[GS_RESPELLED_SIZE];
    struct gs_slice other = gs_element_respell(value, bytes);
    struct gs_element *element = other.length > 0 ? gs_elements_find(elements, other) : NULL;
    return element && gs_number_compare(gs_element_value(element), value) == 0 ? element : NULL;
}

struct gs_element *gs_elements_find_same(const struct gs_ordered *elements, struct gs_slice value) {
    struct gs_element *element = gs_elements_find(elements, value);
    return element ? element : find_respelled(elements, value);
}

bool gs_elements_begin_with(const struct gs_ordered *elements, uint32_t limit, struct gs_slice value) {
    const struct gs_element *both[] = {gs_elements_find(elements, value), find_respelled(elements, value)};
    bool found = false;
    for (int i = 0; i < 2 && !found; i++) {
        struct gs_slice key = both[i] ? gs_element_value(both[i]) : value;
        found = both[i] && gs_ordered_before(elements, compare_element, &key) < limit;
    }
    return found;
}

/* The element, created without dots if need be; NULL when out of memory. */
static struct gs_element *obtain(struct gs_ordered *elements, struct gs_memory *memory, struct gs_slice value) {
    struct gs_element *element = gs_elements_find(elements, value);
    if (element) {
        return element;
    }
    size_t size = offsetof(struct gs_element, bytes) + value.length;
    element = gs_memory_alloc(memory, size);
    if (!element) {
        return NULL;
    }
    element->dots = (struct gs_dot_set){0};
    element->length = (uint32_t)value.length;
    memcpy(element->bytes, value.bytes, value.length);
    if (gs_ordered_insert(elements, memory, compare_element, &value, element) != 0) {
        gs_memory_free(memory, element, size);
        return NULL;
    }
    return element;
}

int gs_elements_copy_same(struct gs_ordered *elements, struct gs_memory *memory, const struct gs_ordered *from,
                          struct gs_slice value) {
    static const struct gs_context nothing;
    const struct gs_joining joining = {.memory = memory, .mine = &nothing, .theirs = &nothing};
    const struct gs_element *both[] = {gs_elements_find(from, value), find_respelled(from, value)};
    int error = 0;
    for (int i = 0; i < 2 && error == 0; i++) {
        if (both[i]) {
            struct gs_element *copy = obtain(elements, memory, gs_element_value(both[i]));
            error = copy ? gs_dot_set_join(&copy->dots, &both[i]->dots, &joining) : GS_ENOMEM;
        }
    }
    return error;
}

/* Takes the element out and frees it. */
static void drop(struct gs_ordered *elements, struct gs_memory *memory, struct gs_element *element) {
    struct gs_slice value = gs_element_value(element);
    gs_ordered_remove(elements, memory, compare_element, &value);
    element_free(element, memory);
}

static void prune(struct gs_ordered *elements, struct gs_memory *memory, struct gs_element *element) {
    if (element->dots.count == 0) {
        drop(elements, memory, element);
    }
}

struct gs_element *gs_elements_next(const struct gs_ordered *elements, const struct gs_element *element) {
    struct gs_slice key = element ? gs_element_value(element) : (struct gs_slice){0};
    return gs_ordered_after(elements, compare_element, &key);
}

void gs_elements_close(struct gs_ordered *elements, struct gs_memory *memory) {
    struct gs_ordered_cursor cursor = {.ordered = elements};
    struct gs_element *element = NULL;
    while ((element = gs_ordered_next(&cursor))) {
        element_free(element, memory);
    }
    gs_ordered_close(elements, memory);
}

bool gs_elements_is_empty(const struct gs_ordered *elements) {
    struct gs_ordered_cursor cursor = {.ordered = elements};
    return !gs_ordered_next(&cursor);
}

int gs_elements_add(struct gs_ordered *elements, const struct gs_applying *applying, struct gs_slice value) {
    if (applying->seen && gs_context_contains(applying->seen, &applying->dot)) {
        return 0;
    }
    struct gs_element *element = obtain(elements, applying->memory, value);
    if (!element) {
        return GS_ENOMEM;
    }
    int error = gs_dot_set_add(&element->dots, applying->memory, &applying->dot);
    prune(elements, applying->memory, element);
    return error;
}

void gs_elements_subtract(struct gs_ordered *elements, struct gs_memory *memory, struct gs_slice value,
                          const gs_dot *dots, uint32_t count) {
    struct gs_element *element = gs_elements_find(elements, value);
    if (element) {
        gs_dot_set_subtract(&element->dots, memory, dots, count);
        prune(elements, memory, element);
    }
}

void gs_elements_subtract_all(struct gs_ordered *elements, struct gs_memory *memory, const gs_dot *dots,
                              uint32_t count) {
    struct gs_element *next = gs_elements_next(elements, NULL);
    while (next) {
        struct gs_element *element = next;
        next = gs_elements_next(elements, element);
        gs_dot_set_subtract(&element->dots, memory, dots, count);
        prune(elements, memory, element);
    }
}

int gs_elements_join(struct gs_ordered *elements, const struct gs_ordered *other, const struct gs_joining *joining) {
    static const struct gs_dot_set none;
    int error = 0;
    struct gs_element *next = gs_elements_next(elements, NULL);
    while (next && error == 0) {
        struct gs_element *element = next;
        next = gs_elements_next(elements, element);
        if (!gs_elements_find(other, gs_element_value(element))) {
            error = gs_dot_set_join(&element->dots, &none, joining);
            prune(elements, joining->memory, element);
        }
    }
    struct gs_ordered_cursor cursor = {.ordered = other};
    struct gs_element *theirs = NULL;
    while (error == 0 && (theirs = gs_ordered_next(&cursor))) {
        struct gs_element *mine = obtain(elements, joining->memory, gs_element_value(theirs));
        if (!mine) {
            return GS_ENOMEM;
        }
        error = gs_dot_set_join(&mine->dots, &theirs->dots, joining);
        prune(elements, joining->memory, mine);
    }
    return error;
}

void gs_elements_retain(struct gs_ordered *elements, struct gs_memory *memory, const struct gs_context *seen) {
    struct gs_element *next = gs_elements_next(elements, NULL);
    while (next) {
        struct gs_element *element = next;
        next = gs_elements_next(elements, element);
        gs_dot_set_retain(&element->dots, memory, seen);
        prune(elements, memory, element);
    }
}

void gs_elements_encode(const struct gs_ordered *elements, const struct gs_encoding *encoding) {
    struct gs_ordered_cursor cursor = {.ordered = elements};
    const struct gs_element *element = NULL;
    gs_write_array(encoding->out, 2 * gs_ordered_count(elements));
    while ((element = gs_ordered_next(&cursor))) {
        gs_buffer_append(encoding->out, element->bytes, element->length);
        gs_dots_encode(gs_dot_set_dots(&element->dots), element->dots.count, encoding);
    }
}

void gs_elements_decode(struct gs_ordered *elements, struct gs_decoding *decoding) {
    struct gs_reader *reader = decoding->reader;
    uint32_t count = gs_read_array(reader, UINT32_MAX);
    if (count % 2 != 0) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
    struct gs_slice previous = {0};
    for (uint32_t i = 0; i < count / 2 && reader->error == 0; i++) {
        struct gs_slice value = gs_read_value(reader);
        if (reader->error != 0) {
            return;
        }
        if (!gs_is_scalar(value) || gs_slice_compare(previous, value) >= 0) {
            gs_reader_fail(reader, GS_EFORMAT);
            return;
        }
        previous = value;
        struct gs_element *element = obtain(elements, decoding->memory, value);
        if (!element) {
            gs_reader_fail(reader, GS_ENOMEM);
            return;
        }
        gs_dot_set_decode(&element->dots, decoding);
        if (element->dots.count == 0) {
            gs_reader_fail(reader, GS_EFORMAT);
        }
    }
}

static uint32_t count_dots(const struct gs_ordered *elements) {
    struct gs_ordered_cursor cursor = {.ordered = elements};
    const struct gs_element *element = NULL;
    uint32_t count = 0;
    while ((element = gs_ordered_next(&cursor))) {
        count += element->dots.count;
    }
    return count;
}

/* The dots of the first elements, `left` at most. */
static uint32_t copy_dots(const struct gs_ordered *elements, gs_dot *to, uint32_t left) {
    struct gs_ordered_cursor cursor = {.ordered = elements};
    const struct gs_element *element = NULL;
    uint32_t copied = 0;
    while (copied < left && (element = gs_ordered_next(&cursor))) {
        uint32_t count = element->dots.count < left - copied ? element->dots.count : left - copied;
        memcpy(to + copied, gs_dot_set_dots(&element->dots), count * sizeof(*to));
        copied += count;
    }
    return copied;
}

int gs_elements_collect(const struct gs_ordered *first, const struct gs_ordered *second,
                        struct gs_collecting *collecting, struct gs_cleared *ret_cleared) {
    uint32_t all = count_dots(first) + (second ? count_dots(second) : 0);
    uint32_t count = gs_collecting_take(collecting, all, GS_COLLECTED_DOT);
    gs_dot *dots = gs_arena_alloc(collecting->arena, ((size_t)count + 1) * sizeof(*dots));
    if (!dots) {
        return GS_ENOMEM;
    }
    uint32_t copied = copy_dots(first, dots, count);
    if (second) {
        copy_dots(second, dots + copied, count - copied);
    }
    qsort(dots, count, sizeof(*dots), gs_dot_order);
    ret_cleared->dots = dots;
    ret_cleared->dot_count = count;
    return 0;
}

/* What people see: elements in the order of their encoding, and the ops that lead to an array. */

static bool is_shown(const struct gs_element *element, const struct gs_ordered *hidden) {
    return !hidden || !gs_elements_find(hidden, gs_element_value(element));
}

static const struct gs_element *next_shown(struct gs_ordered_cursor *cursor, const struct gs_ordered *hidden) {
    const struct gs_element *element = gs_ordered_next(cursor);
    while (element && !is_shown(element, hidden)) {
        element = gs_ordered_next(cursor);
    }
    return element;
}

void gs_elements_write_value(const struct gs_ordered *elements, const struct gs_ordered *hidden,
                             struct gs_buffer *out) {
    struct gs_ordered_cursor cursor = {.ordered = elements};
    uint32_t count = 0;
    while (next_shown(&cursor, hidden)) {
        count++;
    }
    gs_write_array(out, count);
    cursor = (struct gs_ordered_cursor){.ordered = elements};
    const struct gs_element *element = NULL;
    while ((element = next_shown(&cursor, hidden))) {
        gs_buffer_append(out, element->bytes, element->length);
    }
}

void gs_elements_write_json(const struct gs_ordered *elements, const struct gs_ordered *hidden, struct gs_buffer *out) {
    struct gs_ordered_cursor cursor = {.ordered = elements};
    const struct gs_element *element = NULL;
    gs_buffer_byte(out, '[');
    for (bool first = true; (element = next_shown(&cursor, hidden)); first = false) {
        gs_buffer_text(out, first ? "" : ",");
        gs_json_write(gs_element_value(element), out);
    }
    gs_buffer_byte(out, ']');
}

/* Where nothing is hidden, places are known without a walk. */
static bool hides(const struct gs_ordered *hidden) {
    return hidden && !gs_ordered_is_empty(hidden);
}

uint32_t gs_elements_count(const struct gs_ordered *elements, const struct gs_ordered *hidden) {
    struct gs_ordered_cursor cursor = {.ordered = elements};
    uint32_t count = hides(hidden) ? 0 : gs_ordered_count(elements);
    while (hides(hidden) && next_shown(&cursor, hidden)) {
        count++;
    }
    return count;
}

bool gs_elements_place(const struct gs_ordered *elements, const struct gs_ordered *hidden, struct gs_slice value,
                       uint32_t *ret_place) {
    const struct gs_element *wanted = gs_elements_find_same(elements, value);
    if (!wanted || !is_shown(wanted, hidden)) {
        return false;
    }
    struct gs_slice key = gs_element_value(wanted);
    struct gs_ordered_cursor cursor = {.ordered = elements};
    uint32_t place = hides(hidden) ? 0 : gs_ordered_before(elements, compare_element, &key);
    while (hides(hidden) && next_shown(&cursor, hidden) != wanted) {
        place++;
    }
    *ret_place = place;
    return true;
}

void gs_elements_write_entries(const struct gs_ordered *elements, const struct gs_ordered *hidden, uint32_t from,
                               uint32_t count, struct gs_buffer *out) {
    struct gs_ordered_cursor cursor = gs_ordered_cursor_at(elements, hides(hidden) ? 0 : from);
    const struct gs_element *element = NULL;
    for (uint32_t i = hides(hidden) ? 0 : from; i < from + count && (element = next_shown(&cursor, hidden)); i++) {
        if (i >= from) {
            gs_json_object(out, NULL);
            gs_json_value(out, "value", gs_element_value(element));
            gs_json_end_object(out);
        }
    }
}

/* The key is the shortest beginning of the next element that sorts after the element before the gap. */
void gs_elements_mark(const struct gs_ordered *elements, const struct gs_ordered *hidden, uint32_t place,
                      struct gs_buffer *out) {
    struct gs_ordered_cursor cursor = gs_ordered_cursor_at(elements, hides(hidden) ? 0 : place - 1);
    for (uint32_t i = 1; hides(hidden) && i < place; i++) {
        (void)next_shown(&cursor, hidden);
    }
    const struct gs_element *last = next_shown(&cursor, hidden);
    const struct gs_element *next = next_shown(&cursor, hidden);
    uint32_t same = 0;
    while (same < last->length && same + 1 < next->length && last->bytes[same] == next->bytes[same]) {
        same++;
    }
    gs_buffer_append(out, next->bytes, same + 1);
}

uint32_t gs_elements_before(const struct gs_ordered *elements, const struct gs_ordered *hidden, struct gs_slice key) {
    if (!hides(hidden)) {
        return gs_ordered_before(elements, compare_element, &key);
    }
    struct gs_ordered_cursor cursor = {.ordered = elements};
    uint32_t place = 0;
    for (const struct gs_element *e = NULL; (e = next_shown(&cursor, hidden)) && compare_element(&key, e) > 0;) {
        place++;
    }
    return place;
}

static int compare_slices(const void *a, const void *b) {
    return gs_slice_compare(*(const struct gs_slice *)a, *(const struct gs_slice *)b);
}

/* The scalars of an array, sorted; GS_ETYPE if `value` is no array of scalars. */
static int read_scalars(struct gs_slice value, struct gs_arena *arena, struct gs_slice **ret_scalars,
                        uint32_t *ret_count) {
    if (gs_value_kind(value) != GS_KIND_ARRAY) {
        return GS_ETYPE;
    }
    struct gs_reader reader = gs_value_open(value);
    uint32_t count = gs_read_array(&reader, UINT32_MAX);
    struct gs_slice *scalars = gs_arena_alloc(arena, ((size_t)count + 1) * sizeof(*scalars));
    if (!scalars) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < count; i++) {
        enum gs_kind kind = gs_peek_kind(&reader);
        if (kind == GS_KIND_ARRAY || kind == GS_KIND_MAP) {
            return GS_ETYPE;
        }
        if (gs_whole_settle(gs_read_value(&reader), arena, &scalars[i]) != 0) {
            return GS_ENOMEM;
        }
    }
    if (reader.error != 0) {
        return reader.error;
    }
    qsort(scalars, count, sizeof(*scalars), compare_slices);
    *ret_scalars = scalars;
    *ret_count = count;
    return 0;
}

/* True if the array has the element, in either spelling of a number. */
static bool is_wanted(const struct gs_element *element, const struct gs_slice *wanted, uint32_t count,
                      struct gs_arena *arena) {
    struct gs_slice here = gs_element_value(element);
    struct gs_slice whole = here;
    return bsearch(&here, wanted, count, sizeof(here), compare_slices) ||
           (gs_whole_settle(here, arena, &whole) == 0 && bsearch(&whole, wanted, count, sizeof(whole), compare_slices));
}

static int remove_surplus(const struct gs_ordered *elements, const struct gs_ordered *hidden,
                          const struct gs_path *path, const struct gs_slice *wanted, uint32_t count,
                          struct gs_op_list *list) {
    struct gs_ordered_cursor cursor = {.ordered = elements};
    const struct gs_element *element = NULL;
    int error = 0;
    while (error == 0 && (element = next_shown(&cursor, hidden))) {
        struct gs_slice here = gs_element_value(element);
        if (!is_wanted(element, wanted, count, list->arena)) {
            /* Copied: the op must outlive the element. */
            const uint8_t *bytes = gs_arena_copy(list->arena, here.bytes, here.length);
            error = bytes ? gs_op_list_push(list, GS_OP_REMOVE, path, gs_slice_make(bytes, here.length)) : GS_ENOMEM;
        }
    }
    return error;
}

int gs_elements_diff(const struct gs_ordered *elements, const struct gs_ordered *hidden, const struct gs_path *path,
                     struct gs_slice value, struct gs_op_list *list) {
    struct gs_slice *wanted = NULL;
    uint32_t count = 0;
    int error = read_scalars(value, list->arena, &wanted, &count);
    for (uint32_t i = 0; i < count && error == 0; i++) {
        bool again = i > 0 && gs_slice_compare(wanted[i - 1], wanted[i]) == 0;
        const struct gs_element *element = again ? NULL : gs_elements_find_same(elements, wanted[i]);
        if (!again && (!element || !is_shown(element, hidden))) {
            error = gs_op_list_push(list, GS_OP_ADD, path, wanted[i]);
        }
    }
    /* Last, so that the set does not vanish in between. */
    return error != 0 ? error : remove_surplus(elements, hidden, path, wanted, count, list);
}
