/* Set, remove-wins: an element is in while it has an add and no remove. Adds and removes both leave a dot, and each
 * supersedes the adds and removes of the element that its writer saw; so of an add and a remove that did not see each
 * other the remove wins, even if the remover had never seen the element, and such an element is reported as a conflict
 * (remove_wins). An unset of the field takes away adds and removes alike. (Bieniusa et al. 2012; antidote_crdt_set_rw.)
 *
 * Hidden adds and removes are not in the canonical form. They stay until an unset or a purge names them: a replica that
 * dropped them by itself, stable or not, could not name them in a later add, and the others would keep it hidden.
 * Store: two collections of elements with DotSets, allocated with the first element. An element that has one remove and
 * no add is packed instead, and reads never see it. */
#include "crdt/types/set_rw.h"
#include "crdt/types/elements.h"
#include "crdt/types/purge.h"
#include "crdt/types/removals.h"

#include <stdlib.h>

struct gs_set_rw {
    struct gs_ordered adds;
    struct gs_ordered removes;
    struct gs_removals packed; /* of elements that are in neither collection */
};

enum { KEPT_REMOVES = 128 }; /* of each origin: they still defeat the adds of a region that was restored */

static const struct gs_set_rw nothing;

static const struct gs_set_rw *read_store(const union gs_store *store) {
    return store->set_rw ? store->set_rw : &nothing;
}

/* The collections to write to; NULL when out of memory. */
static struct gs_set_rw *obtain(union gs_store *store, struct gs_memory *memory) {
    if (!store->set_rw) {
        store->set_rw = gs_memory_zalloc(memory, sizeof(*store->set_rw));
    }
    return store->set_rw;
}

static int add_remove(struct gs_set_rw *set, struct gs_memory *memory, const struct gs_removal *removal) {
    return gs_elements_add(&set->removes, &(struct gs_applying){.memory = memory, .dot = removal->dot}, removal->value);
}

/* Moves the element to `removes` if it is packed. 0 or GS_ENOMEM (then unchanged). */
static int unpack(struct gs_set_rw *set, struct gs_memory *memory, struct gs_slice value) {
    struct gs_removal removal = {.value = value};
    if (!gs_removals_find(&set->packed, value, &removal.dot)) {
        return 0;
    }
    int error = add_remove(set, memory, &removal);
    if (error == 0) {
        gs_removals_delete(&set->packed, memory, value);
    }
    return error;
}

/* Packs an element of `removes`, if it qualifies and memory allows. `removed` may be NULL. */
static void pack(struct gs_set_rw *set, struct gs_memory *memory, const struct gs_element *removed, bool is_last) {
    if (removed && removed->dots.count == 1 && !gs_elements_find(&set->adds, gs_element_value(removed))) {
        const struct gs_removal removal = {gs_element_value(removed), *gs_dot_set_dots(&removed->dots)};
        if (gs_removals_add(&set->packed, memory, &removal, is_last) == 0) {
            gs_elements_subtract(&set->removes, memory, removal.value, &removal.dot, 1);
        }
    }
}

static void pack_all(struct gs_set_rw *set, struct gs_memory *memory) {
    const bool is_ascending = set->packed.count == 0;
    for (const struct gs_element *removed = gs_elements_next(&set->removes, NULL), *next = NULL; removed;
         removed = next) {
        next = gs_elements_next(&set->removes, removed);
        pack(set, memory, removed, is_ascending);
    }
}

/* Iterates over the removes of both forms, in the order of their elements. */
struct removes {
    struct gs_ordered_cursor elements;
    struct gs_removals_cursor removals;
    const struct gs_element *element; /* the next of each form */
    struct gs_removal removal;
    bool has_removal;
};

static struct removes begin_removes(const struct gs_set_rw *set) {
    struct removes removes = {.elements.ordered = &set->removes, .removals.removals = &set->packed};
    removes.element = gs_ordered_next(&removes.elements);
    removes.has_removal = gs_removals_next(&removes.removals, &removes.removal);
    return removes;
}

/* `ret_dots` is borrowed, and must not be closed. */
static bool next_remove(struct removes *removes, struct gs_slice *ret_value, struct gs_dot_set *ret_dots) {
    const struct gs_element *element = removes->element;
    if (removes->has_removal && (!element || gs_slice_compare(removes->removal.value, gs_element_value(element)) < 0)) {
        *ret_value = removes->removal.value;
        *ret_dots = (struct gs_dot_set){.count = 1, .as.one = removes->removal.dot};
        removes->has_removal = gs_removals_next(&removes->removals, &removes->removal);
        return true;
    }
    if (element) {
        *ret_value = gs_element_value(element);
        *ret_dots = element->dots;
        removes->element = gs_ordered_next(&removes->elements);
    }
    return element != NULL;
}

/* Copies the removes of both forms into an empty collection. 0 or GS_ENOMEM. */
static int list_removes(struct gs_ordered *all, struct gs_memory *memory, const struct gs_set_rw *set) {
    struct removes removes = begin_removes(set);
    struct gs_slice value;
    struct gs_dot_set dots;
    int error = 0;
    while (error == 0 && next_remove(&removes, &value, &dots)) {
        for (uint32_t i = 0; i < dots.count && error == 0; i++) {
            error =
                gs_elements_add(all, &(struct gs_applying){.memory = memory, .dot = gs_dot_set_dots(&dots)[i]}, value);
        }
    }
    return error;
}

/* Moves all packed elements to `removes`. 0 or GS_ENOMEM (then unchanged). */
static int unpack_all(struct gs_set_rw *set, struct gs_memory *memory) {
    struct gs_ordered all = {0};
    int error = list_removes(&all, memory, set);
    gs_elements_close(error == 0 ? &set->removes : &all, memory);
    if (error == 0) {
        set->removes = all;
        gs_removals_close(&set->packed, memory);
    }
    return error;
}

static void close_store(union gs_store *store, struct gs_memory *memory) {
    if (store->set_rw) {
        gs_elements_close(&store->set_rw->adds, memory);
        gs_elements_close(&store->set_rw->removes, memory);
        gs_removals_close(&store->set_rw->packed, memory);
        gs_memory_free(memory, store->set_rw, sizeof(*store->set_rw));
        store->set_rw = NULL;
    }
}

static bool is_empty(const union gs_store *store) {
    const struct gs_set_rw *set = read_store(store);
    return gs_elements_is_empty(&set->adds) && gs_elements_is_empty(&set->removes) && set->packed.count == 0;
}

static bool is_in(const struct gs_set_rw *set, const struct gs_element *added) {
    return !gs_elements_find(&set->removes, gs_element_value(added));
}

static bool has(const union gs_store *store, struct gs_slice value) {
    const struct gs_set_rw *set = read_store(store);
    const struct gs_element *added = gs_elements_find_same(&set->adds, value);
    return added && is_in(set, added);
}

static bool is_alive(const union gs_store *store) {
    const struct gs_set_rw *set = read_store(store);
    struct gs_ordered_cursor cursor = {.ordered = &set->adds};
    const struct gs_element *element = gs_ordered_next(&cursor);
    while (element && !is_in(set, element)) {
        element = gs_ordered_next(&cursor);
    }
    return element != NULL;
}

/* Copies all but the packed elements into an empty set. 0 or GS_ENOMEM. */
static int copy_unpacked(struct gs_set_rw *copy, struct gs_memory *memory, const struct gs_set_rw *set) {
    static const struct gs_context unseen;
    const struct gs_joining joining = {.memory = memory, .mine = &unseen, .theirs = &unseen};
    int error = gs_elements_join(&copy->adds, &set->adds, &joining);
    return error != 0 ? error : gs_elements_join(&copy->removes, &set->removes, &joining);
}

/* Copies the packed removes of a value, in both spellings of a number, to the `removes` of `copy`. 0 or GS_ENOMEM. */
static int copy_packed(struct gs_set_rw *copy, struct gs_memory *memory, const struct gs_set_rw *set,
                       struct gs_slice value) {
    uint8_t bytes[GS_RESPELLED_SIZE];
    struct gs_removal both[] = {{.value = value}, {.value = gs_element_respell(value, bytes)}};
    int error = 0;
    for (int i = 0; i < 2 && error == 0; i++) {
        if (both[i].value.length > 0 && gs_removals_find(&set->packed, both[i].value, &both[i].dot)) {
            error = add_remove(copy, memory, &both[i]);
        }
    }
    return error;
}

int gs_set_rw_copy_for(union gs_store *copy, struct gs_memory *memory, const union gs_store *store,
                       const struct gs_op *const *ops, uint32_t count) {
    struct gs_set_rw *set = obtain(copy, memory);
    int error = set ? copy_unpacked(set, memory, read_store(store)) : GS_ENOMEM;
    for (uint32_t i = 0; i < count && error == 0; i++) {
        error = ops[i]->kind != GS_OP_REQUIRE ? copy_packed(set, memory, read_store(store), ops[i]->value) : 0;
    }
    return error;
}

size_t gs_set_rw_tombstone_bytes(const union gs_store *store) {
    const struct gs_set_rw *set = read_store(store);
    struct gs_ordered_cursor cursor = {.ordered = &set->removes};
    size_t bytes = sizeof(*set) + gs_removals_bytes(&set->packed);
    for (const struct gs_element *removed = NULL; (removed = gs_ordered_next(&cursor));) {
        bytes += sizeof(void *) + sizeof(*removed) + removed->length + removed->dots.capacity * sizeof(gs_dot);
    }
    return bytes;
}

bool gs_set_rw_mentions(const union gs_store *store, struct gs_slice value) {
    const struct gs_set_rw *set = read_store(store);
    uint8_t bytes[GS_RESPELLED_SIZE];
    const struct gs_slice respelled = gs_element_respell(value, bytes);
    gs_dot dot;
    return gs_elements_find_same(&set->adds, value) || gs_elements_find_same(&set->removes, value) ||
           gs_removals_find(&set->packed, value, &dot) ||
           (respelled.length > 0 && gs_removals_find(&set->packed, respelled, &dot));
}

bool gs_set_rw_is_crowded(const union gs_store *store) {
    const struct gs_removals *packed = &read_store(store)->packed;
    return packed->count >= KEPT_REMOVES * (packed->origins.count + 1);
}

static int join(union gs_store *store, const union gs_store *other, const struct gs_joining *joining) {
    if (!store->set_rw && !other->set_rw) {
        return 0;
    }
    struct gs_set_rw *set = obtain(store, joining->memory);
    if (!set) {
        return GS_ENOMEM;
    }
    const struct gs_set_rw *theirs = read_store(other);
    if (joining->mine->count == 0 && is_empty(store)) {
        int error = copy_unpacked(set, joining->memory, theirs);
        return error != 0 ? error : gs_removals_copy(&set->packed, joining->memory, &theirs->packed);
    }
    struct gs_ordered removes = {0};
    int error = unpack_all(set, joining->memory);
    error = error != 0 ? error : list_removes(&removes, joining->memory, theirs);
    error = error != 0 ? error : gs_elements_join(&set->adds, &theirs->adds, joining);
    error = error != 0 ? error : gs_elements_join(&set->removes, &removes, joining);
    gs_elements_close(&removes, joining->memory);
    pack_all(set, joining->memory);
    return error;
}

static bool is_seen(const void *seen, const gs_dot *dot) {
    return gs_context_contains(seen, dot);
}

static void retain(union gs_store *store, struct gs_memory *memory, const struct gs_context *seen) {
    if (store->set_rw) {
        gs_elements_retain(&store->set_rw->adds, memory, seen);
        gs_elements_retain(&store->set_rw->removes, memory, seen);
        gs_removals_filter(&store->set_rw->packed, memory, is_seen, seen);
    }
}

const struct gs_ordered *gs_set_rw_adds(const union gs_store *store) {
    return &read_store(store)->adds;
}

static uint32_t count_entries(const union gs_store *store) {
    return gs_elements_count(&read_store(store)->adds, &read_store(store)->removes);
}

static bool find_entry(const union gs_store *store, struct gs_slice value, uint32_t *ret_place) {
    return gs_elements_place(&read_store(store)->adds, &read_store(store)->removes, value, ret_place);
}

static void write_entries(const union gs_store *store, uint32_t from, uint32_t count, struct gs_buffer *out) {
    gs_elements_write_entries(&read_store(store)->adds, &read_store(store)->removes, from, count, out);
}

static void mark(const union gs_store *store, uint32_t place, struct gs_buffer *out) {
    gs_elements_mark(&read_store(store)->adds, &read_store(store)->removes, place, out);
}

static bool seek(const union gs_store *store, struct gs_slice key, uint32_t *ret_place) {
    *ret_place = gs_elements_before(&read_store(store)->adds, &read_store(store)->removes, key);
    return true;
}

static const struct gs_type_entries places = {
    .count = count_entries, .find = find_entry, .write = write_entries, .mark = mark, .seek = seek};

static void write_value(const union gs_store *store, struct gs_buffer *out) {
    const struct gs_set_rw *set = read_store(store);
    gs_elements_write_value(&set->adds, &set->removes, out);
}

static void write_json(const union gs_store *store, struct gs_buffer *out) {
    const struct gs_set_rw *set = read_store(store);
    gs_elements_write_json(&set->adds, &set->removes, out);
}

/* The canonical form has the present elements and their dots. The full form has all adds and removes. */
static void encode(const union gs_store *store, const struct gs_encoding *encoding) {
    const struct gs_set_rw *set = read_store(store);
    struct gs_buffer *out = encoding->out;
    if (encoding->form == GS_ENCODE_FULL) {
        gs_write_array(out, 2);
        gs_elements_encode(&set->adds, encoding);
        gs_write_array(out, 2 * (gs_ordered_count(&set->removes) + set->packed.count));
        struct gs_slice value;
        struct gs_dot_set dots;
        for (struct removes removes = begin_removes(set); next_remove(&removes, &value, &dots);) {
            gs_buffer_append(out, value.bytes, value.length);
            gs_dots_encode(gs_dot_set_dots(&dots), dots.count, encoding);
        }
        return;
    }
    struct gs_ordered_cursor cursor = {.ordered = &set->adds};
    const struct gs_element *element = NULL;
    uint32_t count = 0;
    while ((element = gs_ordered_next(&cursor))) {
        count += is_in(set, element);
    }
    gs_write_array(out, 2 * count);
    cursor = (struct gs_ordered_cursor){.ordered = &set->adds};
    while ((element = gs_ordered_next(&cursor))) {
        if (is_in(set, element)) {
            gs_buffer_append(out, element->bytes, element->length);
            gs_dots_encode(gs_dot_set_dots(&element->dots), element->dots.count, encoding);
        }
    }
}

static void decode(union gs_store *store, struct gs_decoding *decoding) {
    gs_read_array_exact(decoding->reader, 2);
    struct gs_set_rw *set = decoding->reader->error == 0 ? obtain(store, decoding->memory) : NULL;
    if (!set) {
        gs_reader_fail(decoding->reader, GS_ENOMEM);
        return;
    }
    gs_elements_decode(&set->adds, decoding);
    gs_elements_decode(&set->removes, decoding);
    pack_all(set, decoding->memory);
}

static int clear(union gs_store *store, const struct gs_cleared *cleared, struct gs_memory *memory);

static int apply(union gs_store *store, const struct gs_applying *applying) {
    const struct gs_change *change = applying->change;
    if (gs_change_is_purge(change)) {
        return clear(store, &(struct gs_cleared){.dots = change->dots, .dot_count = change->dot_count},
                     applying->memory);
    }
    struct gs_set_rw *set = obtain(store, applying->memory);
    if (!set || unpack(set, applying->memory, change->value) != 0) {
        return GS_ENOMEM;
    }
    struct gs_ordered *side = change->kind == GS_OP_ADD_RW ? &set->adds : &set->removes;
    int error = gs_elements_add(side, applying, change->value);
    if (error == 0) {
        gs_elements_subtract(&set->adds, applying->memory, change->value, change->dots, change->dot_count);
        gs_elements_subtract(&set->removes, applying->memory, change->value, change->dots, change->dot_count);
    }
    pack(set, applying->memory, gs_elements_find(&set->removes, change->value), false);
    return error;
}

int gs_set_rw_plan_purge(const union gs_store *store, struct gs_arena *arena, struct gs_change *purge) {
    struct gs_removals_cursor cursor = {.removals = &read_store(store)->packed};
    gs_dot *dots = gs_arena_alloc(arena, (cursor.removals->count + (size_t)1) * sizeof(*dots));
    uint32_t count = 0;
    if (!dots) {
        return GS_ENOMEM;
    }
    for (struct gs_removal removal; gs_removals_next(&cursor, &removal);) {
        dots[count++] = removal.dot;
    }
    qsort(dots, count, sizeof(*dots), gs_dot_order);
    for (uint32_t i = 0; i + KEPT_REMOVES < count && purge->dot_count < 2 * GS_PURGE_DOTS_MAX; i++) {
        if (gs_origin_equal(&dots[i].origin, &dots[i + KEPT_REMOVES].origin)) {
            dots[purge->dot_count++] = dots[i];
        }
    }
    purge->dots = dots;
    return 0;
}

static int collect(const union gs_store *store, struct gs_collecting *collecting, struct gs_cleared *ret_cleared) {
    const struct gs_set_rw *set = read_store(store);
    int error = gs_elements_collect(&set->adds, &set->removes, collecting, ret_cleared);
    if (error != 0 || set->packed.count == 0 || (collecting->left == 0 && ret_cleared->dot_count > 0)) {
        return error;
    }
    const uint32_t count = ret_cleared->dot_count + gs_collecting_take(collecting, set->packed.count, GS_COLLECTED_DOT);
    gs_dot *dots = gs_arena_alloc(collecting->arena, count * sizeof(*dots));
    if (!dots) {
        return GS_ENOMEM;
    }
    memcpy(dots, ret_cleared->dots, ret_cleared->dot_count * sizeof(*dots));
    struct gs_removals_cursor cursor = {.removals = &set->packed};
    for (struct gs_removal removal; ret_cleared->dot_count < count && gs_removals_next(&cursor, &removal);) {
        dots[ret_cleared->dot_count++] = removal.dot;
    }
    qsort(dots, count, sizeof(*dots), gs_dot_order);
    ret_cleared->dots = dots;
    return 0;
}

static bool is_spared(const void *context, const gs_dot *dot) {
    const struct gs_cleared *cleared = context;
    return cleared->dot_count == 0 || !bsearch(dot, cleared->dots, cleared->dot_count, sizeof(*dot), gs_dot_order);
}

static int clear(union gs_store *store, const struct gs_cleared *cleared, struct gs_memory *memory) {
    if (store->set_rw) {
        gs_elements_subtract_all(&store->set_rw->adds, memory, cleared->dots, cleared->dot_count);
        gs_elements_subtract_all(&store->set_rw->removes, memory, cleared->dots, cleared->dot_count);
        gs_removals_filter(&store->set_rw->packed, memory, is_spared, cleared);
    }
    return 0;
}

/* Supersedes the element's observed adds and removes, in sorted order. Removing an absent element still defeats
 * concurrent adds. */
static int supersede(const struct gs_set_rw *set, const struct gs_op *op, struct gs_arena *arena,
                     struct gs_change *change) {
    const struct gs_element *sides[] = {gs_elements_find(&set->adds, op->value),
                                        gs_elements_find(&set->removes, op->value)};
    if (!sides[0] && !sides[1]) {
        sides[0] = gs_elements_find_same(&set->adds, op->value);
        sides[1] = gs_elements_find_same(&set->removes, op->value);
    }
    const struct gs_element *there = sides[0] ? sides[0] : sides[1];
    if (there) { /* Use the stored encoding. */
        change->value = gs_slice_make(gs_arena_copy(arena, there->bytes, there->length), there->length);
    }
    struct gs_dot_set seen = {0};
    int error = there && !change->value.bytes ? GS_ENOMEM : 0;
    for (int i = 0; i < 2 && error == 0; i++) {
        const gs_dot *dots = sides[i] ? gs_dot_set_dots(&sides[i]->dots) : NULL;
        for (uint32_t j = 0; sides[i] && j < sides[i]->dots.count && error == 0; j++) {
            error = gs_dot_set_add(&seen, arena->memory, &dots[j]);
        }
    }
    if (error == 0 && seen.count > 0) {
        change->dots = gs_arena_copy(arena, gs_dot_set_dots(&seen), seen.count * sizeof(gs_dot));
        change->dot_count = seen.count;
        error = change->dots ? 0 : GS_ENOMEM;
    }
    gs_dot_set_close(&seen, arena->memory);
    return error != 0 ? error : 1;
}

static int resolve(const union gs_store *store, const struct gs_op *op, const gs_origin *writer, struct gs_arena *arena,
                   struct gs_change *change) {
    (void)writer;
    const struct gs_set_rw *set = store ? read_store(store) : &nothing;
    struct gs_set_rw element = {.adds = set->adds}; /* borrows the adds */
    int error = gs_elements_copy_same(&element.removes, arena->memory, &set->removes, op->value);
    error = error != 0 ? error : copy_packed(&element, arena->memory, set, op->value);
    error = error != 0 ? error : supersede(&element, op, arena, change);
    gs_elements_close(&element.removes, arena->memory);
    return error;
}

static int diff(const union gs_store *store, const struct gs_path *path, struct gs_slice value,
                struct gs_op_list *list) {
    const struct gs_set_rw *set = read_store(store);
    return gs_elements_diff(&set->adds, &set->removes, path, value, list);
}

static void describe(const struct gs_element *element, const char *op, struct gs_conflict_value *values) {
    const gs_dot *dots = gs_dot_set_dots(&element->dots);
    for (uint32_t i = 0; i < element->dots.count; i++) {
        values[i] = (struct gs_conflict_value){
            .op = op, .dot = dots[i], .type = GS_TYPE_SET_RW, .value = gs_element_value(element)};
    }
}

/* An element that is added and removed side by side: the removes, which win, come first. */
static int visit_element(const struct gs_set_rw *set, const struct gs_element *added, const struct gs_path *path,
                         struct gs_memory *memory, gs_conflict_fn visit, void *context) {
    const struct gs_element *removed = added ? gs_elements_find(&set->removes, gs_element_value(added)) : NULL;
    if (!removed) {
        return 0;
    }
    uint32_t count = removed->dots.count + added->dots.count;
    struct gs_conflict_value *values = gs_memory_alloc(memory, count * sizeof(*values));
    if (!values) {
        return GS_ENOMEM;
    }
    describe(removed, "remove", values);
    describe(added, "add", values + removed->dots.count);
    struct gs_conflict conflict = {
        .path = *path, .type = GS_TYPE_SET_RW, .rule = "remove_wins", .count = count, .values = values};
    int result = visit(context, &conflict);
    gs_memory_free(memory, values, count * sizeof(*values));
    return result;
}

static int visit_conflicts(const union gs_store *store, const struct gs_path *path, const struct gs_change *met,
                           struct gs_memory *memory, gs_conflict_fn visit, void *context) {
    const struct gs_set_rw *set = read_store(store);
    struct gs_ordered_cursor cursor = {.ordered = &set->adds};
    const struct gs_element *added = NULL;
    int result = 0;
    if (met) {
        return visit_element(set, gs_elements_find(&set->adds, met->value), path, memory, visit, context);
    }
    while (result == 0 && (added = gs_ordered_next(&cursor))) {
        result = visit_element(set, added, path, memory, visit, context);
    }
    return result;
}

const struct gs_type_ops gs_type_set_rw = {
    .name = "set_rw",
    .traits = GS_TRAIT_ELEMENTS | GS_TRAIT_COLLECTION | GS_TRAIT_SETTABLE | GS_TRAIT_INDEXABLE | GS_TRAIT_ROSTER |
              GS_TRAIT_MEMBER_RULE,
    .opaque = "continues into a set: use contains on the set",
    .takes = "an array of strings, numbers, true, false and null",
    .visit_conflicts = visit_conflicts,
    .close = close_store,
    .is_empty = is_empty,
    .is_alive = is_alive,
    .join = join,
    .retain = retain,
    .has = has,
    .entries = &places,
    .write_value = write_value,
    .write_json = write_json,
    .encode = encode,
    .decode = decode,
    .apply = apply,
    .collect = collect,
    .clear = clear,
    .resolve = resolve,
    .diff = diff,
};

const struct gs_kind_info gs_kind_add_rw = {
    .op = "add",
    .type = GS_TYPE_SET_RW,
    .parts = GS_PART_DOTS | GS_PART_VALUE,
    .traits = GS_KIND_WHOLE,
    .member = "value",
    .fits = gs_is_scalar,
};

const struct gs_kind_info gs_kind_purge_members = {
    .op = "purge", .type = GS_TYPE_SET_RW, .parts = GS_PART_DOTS, .traits = GS_KIND_TAKES | GS_KIND_OWN};

const struct gs_kind_info gs_kind_remove_rw = {
    .op = "remove",
    .type = GS_TYPE_SET_RW,
    .parts = GS_PART_DOTS | GS_PART_VALUE,
    .traits = GS_KIND_WHOLE,
    .member = "value",
    .fits = gs_is_scalar,
};
