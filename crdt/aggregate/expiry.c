/* The op `expire` sets an aggregate's expiry time. It resolves to a `set` or `unset` of the reserved register. */
#include "crdt/aggregate/impl.h"
#include "crdt/aggregate/preparing.h"
#include "crdt/dots/root.h"
#include "crdt/types/type.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <string.h>

bool gs_aggregate_expiry(const struct gs_aggregate *aggregate, struct gs_expiry *ret_expiry) {
    const struct gs_field *field = gs_dot_map_find_alive(&aggregate->root, gs_expiry_path.names[0], GS_TYPE_REGISTER);
    const struct gs_entry *entry = field ? gs_store_fun_latest(&field->store.fun) : NULL;
    int64_t ms = 0;
    if (!entry || !gs_integer_read(gs_entry_value(entry), &ms) || ms < 0) {
        return false;
    }
    *ret_expiry =
        (struct gs_expiry){.at_ms = (uint64_t)ms, .set = entry->dot, .is_left = !gs_aggregate_exists(aggregate)};
    return true;
}

static bool has_only_rights(const struct gs_dot_map *map) {
    bool only = map->presence.count == 0 && !map->pages;
    for (const struct gs_field *f = NULL; only && (f = gs_dot_map_next_alive(map, f));) {
        only =
            f->type == GS_TYPE_MAP ? has_only_rights(f->store.map) : f->type == GS_TYPE_BOUNDED_COUNTER && !f->presence;
    }
    return only;
}

bool gs_aggregate_has_only_rights(const struct gs_aggregate *aggregate) {
    return gs_aggregate_exists(aggregate) && has_only_rights(&aggregate->root);
}

bool gs_delta_changes_expiry(const struct gs_delta *delta) {
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        if ((change->path.depth == 1 && gs_expiry_is_at(&change->path)) ||
            (change->kind == GS_OP_UNSET && change->path.depth == 0)) {
            return true;
        }
    }
    return false;
}

/* Parses a time, which must be within the clock's range. */
static bool read_time(struct gs_slice value, uint64_t *ret_ms) {
    struct gs_slice text;
    return gs_text_read(value, &text) && gs_time_parse(text, ret_ms) == 0 && *ret_ms <= GS_HLC_MS_MAX;
}

/* One of the two members, as the client spelled it, in a map. */
static int read_expire(const struct gs_asked *asked, struct gs_op *op) {
    struct gs_slice at = gs_asked_member(asked, "at");
    struct gs_slice seconds = gs_asked_member(asked, "inSeconds");
    int64_t count = 0;
    uint64_t ms = 0;
    if ((at.length > 0) == (seconds.length > 0)) {
        return gs_asked_refuse(asked, GS_EINVAL, "", "expire requires exactly one of \"inSeconds\" and \"at\"");
    }
    if (seconds.length > 0 && (!gs_whole_read(seconds, &count) || count < 1 || count > GS_EXPIRY_SECONDS_MAX)) {
        return gs_asked_refuse(asked, GS_EINVAL, "/inSeconds", "\"inSeconds\" must be an integer from 1 to 3153600000");
    }
    if (at.length > 0 && gs_value_kind(at) != GS_KIND_NIL && !read_time(at, &ms)) {
        return gs_asked_refuse(asked, GS_EINVAL, "/at", "\"at\" must be a time like 2026-01-31T12:00:00Z, or null");
    }
    const char *name = at.length > 0 ? "at" : "inSeconds";
    struct gs_slice value = at.length > 0 ? at : seconds;
    struct gs_buffer map = {0};
    gs_write_map(&map, 1);
    gs_write_str(&map, name, strlen(name));
    gs_buffer_append(&map, value.bytes, value.length);
    const void *copy = map.failed ? NULL : gs_arena_copy(gs_asked_arena(asked), map.bytes, map.length);
    op->value = gs_slice_make(copy, copy ? map.length : 0);
    gs_buffer_close(&map);
    return copy ? 0 : gs_asked_refuse(asked, GS_ENOMEM, "", gs_error_message(GS_ENOMEM));
}

static void write_expire(const struct gs_op *op, struct gs_buffer *out) {
    struct gs_slice seconds = gs_map_get(op->value, "inSeconds");
    gs_json_value(out, seconds.length > 0 ? "inSeconds" : "at",
                  seconds.length > 0 ? seconds : gs_map_get(op->value, "at"));
}

/* This op never appears as a change in the log. */
static bool is_never_valid(const struct gs_change *change) {
    (void)change;
    return false;
}

static const struct gs_op_form form = {.may = {"inSeconds", "at"}, .read = read_expire};

const struct gs_kind_info gs_kind_expire = {.op = "expire",
                                            .traits = GS_KIND_AT_ROOT | GS_KIND_OF_ALL,
                                            .form = &form,
                                            .is_valid = is_never_valid,
                                            .write_op = write_expire};

int gs_preparing_expire(struct gs_preparing *preparing, const struct gs_op *op) {
    struct gs_slice seconds = gs_map_get(op->value, "inSeconds");
    struct gs_slice at = gs_map_get(op->value, "at");
    int64_t count = 0;
    uint64_t ms = 0;
    if (!gs_root_is_alive(preparing->view) && !(preparing->rest && gs_root_is_alive(preparing->rest))) {
        return gs_preparing_fail(preparing, GS_EGUARD, "", &op->path,
                                 "does not exist: only an existing aggregate can expire");
    }
    if (gs_value_kind(at) == GS_KIND_NIL && seconds.length == 0) {
        return gs_preparing_resolve(preparing, &(struct gs_op){.kind = GS_OP_UNSET, .path = gs_expiry_path});
    }
    if (seconds.length > 0 ? !gs_whole_read(seconds, &count) || count < 1 || count > GS_EXPIRY_SECONDS_MAX
                           : !read_time(at, &ms)) {
        return gs_preparing_fail(preparing, GS_EINVAL, "", &op->path,
                                 "cannot expire at this time: the time is invalid or out of range");
    }
    ms = seconds.length > 0 ? gs_hlc_ms(preparing->stamp->clock) + (uint64_t)count * 1000 : ms;
    struct gs_buffer number = {0};
    gs_write_uint(&number, ms);
    const void *value = number.failed ? NULL : gs_arena_copy(preparing->arena, number.bytes, number.length);
    size_t length = number.length;
    gs_buffer_close(&number);
    const struct gs_op set = {.kind = GS_OP_SET, .path = gs_expiry_path, .value = gs_slice_make(value, length)};
    return value ? gs_preparing_resolve(preparing, &set) : GS_ENOMEM;
}
