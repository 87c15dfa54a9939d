/* The amounts that an `unset` removes from counters. */
#include "crdt/aggregate/preparing.h"
#include "crdt/delta/path.h"
#include "crdt/types/counter.h"

#include <globalstate/amounts.h>

/* A list of increments, and the `unset` for which it is being extended. */
struct amounts {
    struct gs_arena *arena;
    struct gs_change *list;
    uint32_t count, capacity;
    const struct gs_dot_map *view; /* the writer's state; NULL for a reader */
    const struct gs_change *stated, *stated_end;
    uint32_t index;
};

static int push(struct amounts *amounts, const struct gs_change *change) {
    if (gs_arena_grow(amounts->arena, &amounts->list, amounts->count, &amounts->capacity, 4, sizeof *change) != 0) {
        return GS_ENOMEM;
    }
    amounts->list[amounts->count++] = *change;
    return 0;
}

/* The marks include what a rollback or an earlier concurrent removal has canceled. The writer then states the amount.
 */
static int add_counter(struct amounts *amounts, const struct gs_path *path, const struct gs_cleared *cleared) {
    gs_wide by = cleared->once ? gs_once_effect(cleared->once) : 0;
    for (uint32_t i = 0; i < cleared->mark_count; i++) {
        by -= cleared->marks[i].total;
    }
    bool is_needed = by != 0;
    if (amounts->view) {
        const gs_wide sum = gs_counter_sum(&gs_dot_map_field_at(amounts->view, path, GS_TYPE_COUNTER)->store.counter);
        is_needed = by != -sum;
        by = -sum;
    } else if (amounts->stated < amounts->stated_end && gs_path_compare(&amounts->stated->path, path) == 0) {
        by = amounts->stated++->by;
        is_needed = by != 0;
    }
    const struct gs_change change = {
        .kind = GS_OP_INCREMENT, .index = amounts->index, .path = *path, .by = gs_wide_clamp(by), .fresh = true};
    return is_needed ? push(amounts, &change) : 0;
}

static int add_field(struct amounts *amounts, const struct gs_path *path, const struct gs_cleared *cleared) {
    int error = cleared->type == GS_TYPE_COUNTER ? add_counter(amounts, path, cleared) : 0;
    for (uint32_t i = 0; cleared->type == GS_TYPE_MAP && i < cleared->child_count && error == 0; i++) {
        const struct gs_cleared *child = &cleared->children[i];
        struct gs_path below;
        if (child->type == GS_TYPE_COUNTER || child->type == GS_TYPE_MAP) {
            error = gs_path_append(path, child->name, amounts->arena, &below);
            error = error != 0 ? error : add_field(amounts, &below, child);
        }
    }
    return error;
}

static int add_unset(struct amounts *amounts, const struct gs_change *unset) {
    int error = 0;
    for (uint32_t i = 0; i < unset->cleared_count && error == 0; i++) {
        error = add_field(amounts, &unset->path, &unset->cleared[i]);
    }
    return error;
}

int gs_preparing_state_amounts(struct gs_preparing *preparing, const struct gs_change *unset) {
    struct amounts amounts = {.arena = preparing->arena,
                              .list = preparing->attempts,
                              .count = preparing->attempt_count,
                              .capacity = preparing->attempt_capacity,
                              .view = preparing->view,
                              .index = preparing->next_index};
    const int error = add_unset(&amounts, unset);
    preparing->attempts = amounts.list;
    preparing->attempt_count = amounts.count;
    preparing->attempt_capacity = amounts.capacity;
    return error;
}

int gs_delta_omit_amounts(struct gs_delta *delta, struct gs_arena *arena) {
    struct amounts rest = {.arena = arena};
    int error = 0;
    for (uint32_t i = 0; i < delta->attempt_count && error == 0; i++) {
        error = gs_attempt_is_amount(&delta->attempts[i]) ? 0 : push(&rest, &delta->attempts[i]);
    }
    delta->attempts = rest.list;
    delta->attempt_count = rest.count;
    return error;
}

static bool states_amount(const struct gs_delta *delta) {
    bool any = false;
    for (uint32_t i = 0; i < delta->attempt_count && !any; i++) {
        any = gs_attempt_is_amount(&delta->attempts[i]);
    }
    return any;
}

int gs_delta_state_first_amount(struct gs_delta *delta, struct gs_arena *arena) {
    struct amounts found = {.arena = arena};
    const uint32_t count = states_amount(delta) ? 0 : delta->count;
    int error = 0;
    for (uint32_t i = 0; i < count && found.count == 0 && error == 0; i++) {
        found.index = delta->changes[i].index;
        error = delta->changes[i].kind == GS_OP_UNSET ? add_unset(&found, &delta->changes[i]) : 0;
    }
    if (error != 0 || found.count == 0) {
        return error;
    }
    struct amounts all = {.arena = arena};
    uint32_t next = 0;
    for (; next < delta->attempt_count && delta->attempts[next].index <= found.index && error == 0; next++) {
        error = push(&all, &delta->attempts[next]);
    }
    error = error != 0 ? error : push(&all, found.list);
    for (; next < delta->attempt_count && error == 0; next++) {
        error = push(&all, &delta->attempts[next]);
    }
    delta->attempts = all.list;
    delta->attempt_count = all.count;
    return error;
}

int gs_delta_show_amounts(struct gs_delta *delta, struct gs_arena *arena) {
    if (!states_amount(delta)) {
        return 0;
    }
    struct amounts shown = {.arena = arena};
    uint32_t end = 0;
    int error = 0;
    for (const struct gs_change *it = delta->changes; it < delta->changes + delta->count && error == 0; it++) {
        shown.stated = shown.stated_end = NULL;
        for (; end < delta->attempt_count && delta->attempts[end].index <= it->index; end++) {
            if (gs_attempt_is_amount(&delta->attempts[end])) {
                shown.stated = shown.stated ? shown.stated : &delta->attempts[end];
                shown.stated_end = &delta->attempts[end + 1];
            }
        }
        error = it->kind == GS_OP_UNSET ? add_unset(&shown, it) : 0;
        error = error != 0 ? error : push(&shown, it);
    }
    delta->changes = shown.list;
    delta->count = shown.count;
    return error;
}
