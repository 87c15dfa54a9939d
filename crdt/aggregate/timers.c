/* A timer's register holds the array [at, action, player, args]. */
#include "crdt/aggregate/impl.h"
#include "crdt/dots/root.h"
#include "crdt/types/type.h"

#include <globalstate/json.h>
#include <globalstate/timers.h>

enum { TIMER_MEMBERS = 4 };

/* The field may come from a peer, so anything malformed is ignored. */
static bool read_timer(const struct gs_field *field, struct gs_timer *ret_timer) {
    const struct gs_entry *entry =
        field != NULL && field->type == GS_TYPE_REGISTER ? gs_store_fun_latest(&field->store.fun) : NULL;
    if (entry == NULL) {
        return false;
    }
    const struct gs_slice value = gs_entry_value(entry);
    struct gs_timer timer = {.key = gs_field_name(field)};
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    const uint32_t members = gs_read_array(&reader, TIMER_MEMBERS);
    timer.at_ms = gs_read_uint(&reader);
    timer.action = gs_read_str(&reader, GS_NAME_BYTES_MAX);
    timer.player = gs_read_str(&reader, GS_NAME_BYTES_MAX);
    timer.args = gs_read_value(&reader);
    if (gs_reader_finish(&reader) != 0 || members != TIMER_MEMBERS || timer.at_ms > GS_HLC_MS_MAX ||
        gs_value_kind(timer.args) != GS_KIND_MAP) {
        return false;
    }
    *ret_timer = timer;
    return true;
}

static const struct gs_dot_map *find_timers(const struct gs_aggregate *aggregate) {
    const struct gs_dot_map *timers = gs_root_timers(&aggregate->root);
    return timers != NULL && gs_root_is_alive(&aggregate->root) ? timers : NULL;
}

bool gs_aggregate_timer(const struct gs_aggregate *aggregate, struct gs_slice key, struct gs_timer *ret_timer) {
    const struct gs_dot_map *timers = find_timers(aggregate);
    return timers != NULL && read_timer(gs_dot_map_find_alive(timers, key, GS_TYPE_REGISTER), ret_timer);
}

int gs_aggregate_visit_timers(const struct gs_aggregate *aggregate,
                              int (*visit)(void *context, const struct gs_timer *timer), void *context) {
    const struct gs_dot_map *timers = find_timers(aggregate);
    const struct gs_field *field = timers != NULL ? gs_dot_map_next_alive(timers, NULL) : NULL;
    int result = 0;
    for (; field != NULL && result == 0; field = gs_dot_map_next_alive(timers, field)) {
        struct gs_timer timer;
        result = read_timer(field, &timer) ? visit(context, &timer) : 0;
    }
    return result;
}

int gs_timer_make_unset(struct gs_slice key, struct gs_arena *arena, struct gs_op *ret_op) {
    struct gs_op op = {.kind = GS_OP_UNSET};
    const struct gs_slice names[] = {gs_expiry_path.names[0], key};
    const int error = gs_path_copy(&(struct gs_path){.depth = 2, .names = names}, arena, &op.path);
    if (error == 0) {
        *ret_op = op;
    }
    return error;
}

int gs_timer_make_set(const struct gs_timer *timer, struct gs_arena *arena, struct gs_op *ret_op) {
    struct gs_buffer buffer = {0};
    gs_write_array(&buffer, TIMER_MEMBERS);
    gs_write_uint(&buffer, timer->at_ms);
    gs_write_str(&buffer, timer->action.bytes, timer->action.length);
    gs_write_str(&buffer, timer->player.bytes, timer->player.length);
    gs_buffer_append(&buffer, timer->args.bytes, timer->args.length);
    const struct gs_slice value =
        gs_slice_make(buffer.failed == 0 ? gs_arena_copy(arena, buffer.bytes, buffer.length) : NULL, buffer.length);
    gs_buffer_close(&buffer);
    if (value.bytes == NULL) {
        return GS_ENOMEM;
    }
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    gs_read_value(&reader);
    const int error = gs_reader_finish(&reader) != 0 ? GS_EDEPTH : gs_timer_make_unset(timer->key, arena, ret_op);
    if (error == 0) {
        ret_op->kind = GS_OP_SET;
        ret_op->value = value;
    }
    return error;
}

bool gs_path_is_timer(const struct gs_path *path) {
    return path->depth > 1 && gs_expiry_is_name(path->names[0]);
}

bool gs_delta_changes_only_timers(const struct gs_delta *delta) {
    bool only = delta->count > 0;
    for (uint32_t i = 0; i < delta->count && only; i++) {
        only = gs_path_is_timer(&delta->changes[i].path);
    }
    return only;
}
