#include "crdt/types/excerpt.h"
#include "crdt/types/release.h"

#include <string.h>

/* The generations and markers of a series share the beginning of its id (release.c). */
enum { FAMILY_SIZE = 10, LINES_FEW = 8 };

static gs_origin id_of_rest(void) {
    gs_origin id;
    memset(id.bytes, 0xff, sizeof(id.bytes));
    return id;
}

static void add_line(struct gs_excerpt *excerpt, const struct gs_line *line) {
    if (excerpt->error == 0 && !gs_once_find(&excerpt->once, line->series, &line->id)) {
        excerpt->error = gs_once_join_line(&excerpt->once, excerpt->memory, line);
    }
}

struct gs_excerpt gs_excerpt_open(int type, const union gs_store *store, struct gs_memory *memory) {
    const struct gs_pool *pool = type == GS_TYPE_BOUNDED_COUNTER && store->bounded ? store->bounded->pool : NULL;
    const struct gs_once *all = type == GS_TYPE_COUNTER ? store->counter.once : pool ? &pool->granted : NULL;
    bool is_large = all && (all->count > LINES_FEW || (all->count > 0 && all->lines[0].count > LINES_FEW));
    return (struct gs_excerpt){.type = type, .store = *store, .all = is_large ? all : NULL, .memory = memory};
}

/* The index of the first line that does not come before the family of `id`. */
static uint32_t find_family(const struct gs_once *all, const gs_origin *id) {
    uint32_t low = 0;
    uint32_t high = all->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (all->lines[middle].series && memcmp(all->lines[middle].id.bytes, id->bytes, FAMILY_SIZE) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static void add_family(struct gs_excerpt *excerpt, const gs_origin *id) {
    const gs_origin rest = id_of_rest();
    const struct gs_once *all = excerpt->all = gs_series_are_related(id, &rest) ? NULL : excerpt->all;
    for (uint32_t i = all ? find_family(all, id) : 0;
         all && i < all->count && all->lines[i].series && gs_series_are_related(&all->lines[i].id, id); i++) {
        add_line(excerpt, &all->lines[i]);
    }
}

void gs_excerpt_add_name(struct gs_excerpt *excerpt, struct gs_slice name) {
    if (excerpt->all && name.length > 0) {
        const struct gs_once_name read = gs_once_name_read(name);
        add_family(excerpt, &read.series);
    }
}

void gs_excerpt_add_lines(struct gs_excerpt *excerpt, const struct gs_once *once) {
    for (uint32_t i = 0; excerpt->all && once && i < once->count && once->lines[i].series; i++) {
        add_family(excerpt, &once->lines[i].id);
    }
}

/* Adds the lines of origins and the sum of the other series. False if one step cannot hold that sum. */
static bool complete(struct gs_excerpt *excerpt) {
    const struct gs_once *all = excerpt->all;
    bool on = false;
    gs_wide rest = gs_once_added(all, &on) - gs_once_added(&excerpt->once, &on);
    if (!all->is_summed || rest != gs_wide_clamp(rest)) {
        return false;
    }
    if (all->places_on > excerpt->once.places_on) {
        struct gs_step step = {.to.seq = 1, .turn = 1, .amount = (int64_t)rest};
        add_line(excerpt, &(struct gs_line){.id = id_of_rest(), .series = true, .count = 1, .steps = &step});
    }
    for (uint32_t i = all->count; i > 0 && !all->lines[i - 1].series; i--) {
        add_line(excerpt, &all->lines[i - 1]);
    }
    return true;
}

int gs_excerpt_copy(struct gs_excerpt *excerpt, union gs_store *copy) {
    static const struct gs_context nothing;
    const struct gs_joining joining = {.memory = excerpt->memory, .mine = &nothing, .theirs = &nothing};
    union gs_store store = excerpt->store;
    struct gs_pool pool;
    struct gs_bounded_counter bounded;
    bool is_partial = excerpt->all && complete(excerpt);
    if (is_partial && excerpt->type == GS_TYPE_COUNTER) {
        store.counter.once = &excerpt->once;
    } else if (is_partial) {
        bounded = *store.bounded;
        pool = (struct gs_pool){.granted = excerpt->once, .drawn = bounded.pool->drawn};
        bounded.pool = &pool;
        store.bounded = &bounded;
    }
    int error = excerpt->error != 0 ? excerpt->error : gs_type_find(excerpt->type)->join(copy, &store, &joining);
    gs_once_close(&excerpt->once, excerpt->memory);
    return error;
}
