/* A timer's register holds the array [at, action, player, args]. */
#include "crdt/aggregate/impl.h"
#include "crdt/dots/root.h"
#include "crdt/types/type.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>
#include <globalstate/timers.h>

enum { TIMER_MEMBERS = 4 };

/* The value may come from a peer, so anything malformed is ignored. */
static bool decode_timer(struct gs_slice key, struct gs_slice value, struct gs_timer *ret_timer) {
    struct gs_timer timer = {.key = key};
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

static bool read_timer(const struct gs_field *field, struct gs_timer *ret_timer) {
    const struct gs_entry *entry =
        field != NULL && field->type == GS_TYPE_REGISTER ? gs_store_fun_latest(&field->store.fun) : NULL;
    return entry != NULL && decode_timer(gs_field_name(field), gs_entry_value(entry), ret_timer);
}

static const struct gs_dot_map *find_timers(const struct gs_aggregate *aggregate) {
    const struct gs_dot_map *timers = gs_root_timers(&aggregate->root);
    return timers != NULL && gs_root_is_alive(&aggregate->root) ? timers : NULL;
}

bool gs_aggregate_timer(const struct gs_aggregate *aggregate, struct gs_slice key, struct gs_timer *ret_timer) {
    const struct gs_dot_map *timers = find_timers(aggregate);
    return timers != NULL && read_timer(gs_dot_map_find_alive(timers, key, GS_TYPE_REGISTER), ret_timer);
}

gs_hlc gs_aggregate_timer_clock(const struct gs_aggregate *aggregate, struct gs_slice key) {
    return gs_store_fun_latest(&gs_dot_map_find_alive(find_timers(aggregate), key, GS_TYPE_REGISTER)->store.fun)->clock;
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
    struct gs_slice value;
    if (gs_value_keep(&buffer, arena, &value) != 0) {
        return GS_ENOMEM;
    }
    const int error = gs_value_is_readable(value) ? gs_timer_make_unset(timer->key, arena, ret_op) : GS_EDEPTH;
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

struct comparison {
    const struct gs_aggregate *now, *target;
    int (*report)(void *context, struct gs_slice key, const struct gs_timer *timer); /* NULL: the timer is removed */
    void *context;
};

static int report_if_removed(void *context, const struct gs_timer *timer) {
    const struct comparison *comparison = context;
    struct gs_timer wanted;
    return gs_aggregate_timer(comparison->target, timer->key, &wanted)
               ? 0
               : comparison->report(comparison->context, timer->key, NULL);
}

static int report_if_set(void *context, const struct gs_timer *wanted) {
    const struct comparison *comparison = context;
    struct gs_timer timer;
    const bool is_same = gs_aggregate_timer(comparison->now, wanted->key, &timer) && timer.at_ms == wanted->at_ms &&
                         gs_slice_compare(timer.action, wanted->action) == 0 &&
                         gs_slice_compare(timer.player, wanted->player) == 0 &&
                         gs_slice_compare(timer.args, wanted->args) == 0;
    return is_same ? 0 : comparison->report(comparison->context, wanted->key, wanted);
}

static int compare(struct comparison comparison) {
    const int error = gs_aggregate_visit_timers(comparison.now, report_if_removed, &comparison);
    return error != 0 ? error : gs_aggregate_visit_timers(comparison.target, report_if_set, &comparison);
}

static int append_op(void *context, struct gs_slice key, const struct gs_timer *timer) {
    struct gs_op_list *list = context;
    struct gs_op op;
    const int error =
        timer != NULL ? gs_timer_make_set(timer, list->arena, &op) : gs_timer_make_unset(key, list->arena, &op);
    return error != 0 ? error : gs_op_list_append(list, &op);
}

int gs_aggregate_inverse_timers(const struct gs_aggregate *now, const struct gs_aggregate *target,
                                struct gs_arena *arena, struct gs_op **ops, uint32_t *count) {
    if (!gs_aggregate_exists(target)) { /* the deletion removes the timers */
        return 0;
    }
    struct gs_op_list list = {.arena = arena, .ops = *ops, .count = *count, .capacity = *count};
    const int error = compare((struct comparison){now, target, append_op, &list});
    if (error == 0) {
        *ops = list.ops;
        *count = list.count;
    }
    return error;
}

struct listing {
    struct gs_buffer *out;
    bool is_open;
};

static int write_item(void *context, struct gs_slice key, const struct gs_timer *timer) {
    struct listing *listing = context;
    struct gs_buffer *out = listing->out;
    if (!listing->is_open) {
        gs_json_array(out, "timers");
        listing->is_open = true;
    }
    gs_json_object(out, NULL);
    gs_json_slice(out, "key", key);
    gs_json_text(out, "change", timer != NULL ? "set" : "removed");
    if (timer != NULL) {
        gs_json_slice(out, "action", timer->action);
        gs_json_time(out, "dueAt", timer->at_ms);
    }
    gs_json_end_object(out);
    return 0;
}

void gs_timers_write_difference(const struct gs_aggregate *now, const struct gs_aggregate *target,
                                struct gs_buffer *out) {
    struct listing listing = {.out = out};
    (void)compare((struct comparison){now, target, write_item, &listing});
    if (listing.is_open) {
        gs_json_end_array(out);
    }
}

/* `cleared` is what an unset removes at the reserved name. The expiry time has no children. */
static void write_cleared(const struct gs_cleared *cleared, struct listing *listing) {
    for (uint32_t i = 0; i < cleared->child_count; i++) {
        (void)write_item(listing, cleared->children[i].name, NULL);
    }
}

static void write_unset(const struct gs_change *change, struct listing *listing) {
    for (uint32_t i = 0; i < change->cleared_count; i++) {
        const struct gs_cleared *cleared = &change->cleared[i];
        if (gs_path_is_timer(&change->path)) {
            (void)write_item(listing, change->path.names[1], NULL);
        } else if (gs_expiry_is_at(&change->path)) {
            write_cleared(cleared, listing);
        }
        for (uint32_t j = 0; change->path.depth == 0 && j < cleared->child_count; j++) {
            if (gs_expiry_is_name(cleared->children[j].name)) {
                write_cleared(&cleared->children[j], listing);
            }
        }
    }
}

void gs_timers_write_changes(const struct gs_delta *delta, struct gs_buffer *out) {
    struct listing listing = {.out = out};
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        struct gs_timer timer;
        if (change->kind == GS_OP_UNSET) {
            write_unset(change, &listing);
        } else if (change->kind == GS_OP_SET && gs_path_is_timer(&change->path) &&
                   decode_timer(change->path.names[1], change->value, &timer)) {
            (void)write_item(&listing, timer.key, &timer);
        }
    }
    if (listing.is_open) {
        gs_json_end_array(out);
    }
}
