/* The reserved register that holds an aggregate's expiry time, and the op `expire` that sets it. */
#include "crdt/aggregate/impl.h"
#include "crdt/aggregate/preparing.h"
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"
#include "crdt/types/release.h"
#include "crdt/types/type.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>
#include <globalstate/once.h>

#include <string.h>

static const uint8_t deletion_mark[] = {0xc2}; /* false, in MessagePack */

static const struct gs_field *find_register(const struct gs_dot_map *root) {
    return gs_dot_map_find_alive(root, gs_expiry_path.names[0], GS_TYPE_REGISTER);
}

/* A summary of the register's entries. */
struct entries {
    const struct gs_entry *winner; /* the latest time or cancellation, or NULL */
    int64_t at_ms;                 /* the winner's time, or a negative number */
    bool has_deletion_mark, has_only_times;
};

static struct entries read_entries(const struct gs_field *field) {
    struct entries all = {.at_ms = -1, .has_only_times = true};
    for (uint32_t i = 0; field && i < field->store.fun.count; i++) {
        const struct gs_entry *entry = gs_dot_fun_at(&field->store.fun, i); /* a later dot breaks a tie */
        const int kind = (int)gs_value_kind(gs_entry_value(entry));
        all.has_deletion_mark = all.has_deletion_mark || kind == GS_KIND_BOOL;
        all.has_only_times = all.has_only_times && kind == GS_KIND_INT;
        if (kind != GS_KIND_BOOL && kind != GS_KIND_ARRAY && (!all.winner || entry->clock >= all.winner->clock)) {
            all.winner = entry;
        }
    }
    if (all.winner && !gs_integer_read(gs_entry_value(all.winner), &all.at_ms)) {
        all.at_ms = -1;
    }
    return all;
}

static bool has_only_rights(const struct gs_dot_map *map, const struct gs_field *ignored) {
    bool only = map->presence.count == 0 && !map->pages;
    for (const struct gs_field *f = NULL; only && (f = gs_dot_map_next_alive(map, f));) {
        only = f == ignored || (f->type == GS_TYPE_MAP ? has_only_rights(f->store.map, NULL)
                                                       : f->type == GS_TYPE_BOUNDED_COUNTER && !f->presence);
    }
    return only;
}

static bool lacks_data(const struct gs_dot_map *root) {
    return !gs_root_is_alive(root) || has_only_rights(root, find_register(root));
}

static void read_announcements(const struct gs_field *field, struct gs_expiry *expiry) {
    for (uint32_t i = 0; field->store.fun.count > 1 && i < field->store.fun.count; i++) {
        const struct gs_entry *entry = gs_dot_fun_at(&field->store.fun, i);
        struct gs_reader reader;
        gs_reader_init(&reader, entry->bytes, entry->length);
        if (gs_read_array(&reader, 2) == 2 && gs_read_uint(&reader) == expiry->at_ms && reader.error == 0) {
            expiry->is_announced = true;
            expiry->is_reported = expiry->is_reported || gs_read_bool(&reader);
        }
    }
}

bool gs_aggregate_last_expire(const struct gs_aggregate *aggregate, struct gs_expiry *ret_expiry) {
    const struct gs_field *field = find_register(&aggregate->root);
    const struct entries all = read_entries(field);
    if (!all.winner || (all.has_deletion_mark && lacks_data(&aggregate->root))) {
        return false;
    }
    *ret_expiry = (struct gs_expiry){.at_ms = all.at_ms >= 0 ? (uint64_t)all.at_ms : UINT64_MAX,
                                     .set = all.winner->dot,
                                     .is_left = !gs_aggregate_exists(aggregate),
                                     .clock = all.winner->clock};
    read_announcements(field, ret_expiry);
    return true;
}

bool gs_aggregate_expiry(const struct gs_aggregate *aggregate, struct gs_expiry *ret_expiry) {
    struct gs_expiry expiry;
    if (!gs_aggregate_last_expire(aggregate, &expiry) || expiry.at_ms == UINT64_MAX) {
        return false;
    }
    *ret_expiry = expiry;
    return true;
}

bool gs_aggregate_is_visible(const struct gs_aggregate *aggregate) {
    struct gs_expiry expiry;
    return gs_aggregate_exists(aggregate) && !(gs_aggregate_expiry(aggregate, &expiry) && expiry.is_announced);
}

bool gs_aggregate_has_only_rights(const struct gs_aggregate *aggregate) {
    return gs_aggregate_exists(aggregate) && lacks_data(&aggregate->root) &&
           !gs_aggregate_expiry(aggregate, &(struct gs_expiry){0});
}

static bool is_at_register(const struct gs_change *change) {
    return change->path.depth == 1 && gs_expiry_is_at(&change->path);
}

bool gs_change_announces_expiry(const struct gs_change *change) {
    return change->kind == GS_OP_SET && is_at_register(change) && gs_value_kind(change->value) == GS_KIND_ARRAY;
}

bool gs_change_marks_deletion(const struct gs_change *change) {
    return change->kind == GS_OP_SET && is_at_register(change) && gs_value_kind(change->value) == GS_KIND_BOOL;
}

bool gs_delta_changes_expiry(const struct gs_delta *delta) {
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        if ((is_at_register(change) && !gs_change_announces_expiry(change)) ||
            (change->kind == GS_OP_UNSET && change->path.depth == 0)) {
            return true;
        }
    }
    return false;
}

static bool is_within(const struct gs_path *path, const struct gs_path *parent) {
    return path->depth >= parent->depth && gs_path_compare(&(struct gs_path){parent->depth, path->names}, parent) == 0;
}

bool gs_delta_writes_at(const struct gs_delta *delta, const struct gs_path *path) {
    bool writes = false;
    for (uint32_t i = 0; i < delta->count && !writes; i++) {
        const struct gs_change *change = &delta->changes[i];
        writes = change->kind != GS_OP_UNSET && change->kind != GS_OP_TRANSFER && change->kind != GS_OP_TAKEOVER &&
                 change->kind != GS_OP_DRAW && is_within(&change->path, path) && !gs_change_is_marker(change) &&
                 !gs_expiry_is_at(&change->path);
        for (uint32_t j = i + 1; j < delta->count && writes; j++) {
            writes = delta->changes[j].kind != GS_OP_UNSET || !is_within(&change->path, &delta->changes[j].path);
        }
    }
    return writes;
}

struct gs_op gs_expiry_announcement(uint64_t at_ms, bool is_reported, struct gs_buffer *value) {
    gs_write_array(value, 2);
    gs_write_uint(value, at_ms);
    gs_write_bool(value, is_reported);
    return (struct gs_op){.kind = GS_OP_SET, .path = gs_expiry_path, .value = {value->bytes, value->length}};
}

/* The mark supersedes the entries of `field`, which may be NULL. */
static int mark_deletion(struct gs_preparing *preparing, const struct gs_field *field) {
    const struct gs_op op = {.kind = GS_OP_SET, .path = gs_expiry_path, .value = {deletion_mark, sizeof deletion_mark}};
    return gs_preparing_resolve_field(preparing, &op, GS_OP_SET, field);
}

static bool is_last_write(const struct gs_preparing *preparing) {
    for (uint32_t i = preparing->number; i < preparing->op_count; i++) {
        const struct gs_op *op = &preparing->ops[i];
        if (op->kind != GS_OP_UNSET && op->kind != GS_OP_REQUIRE && !gs_op_is_marker(op)) {
            return false;
        }
    }
    return true;
}

int gs_preparing_retain_expiry(struct gs_preparing *preparing, struct gs_cleared *root) {
    const struct entries all = read_entries(find_register(preparing->view));
    const bool is_deleted = !preparing->now && (all.at_ms < 0 || all.has_deletion_mark) && lacks_data(preparing->view);
    if (!(is_deleted || (preparing->stamp->retains_expiry && all.winner)) || !is_last_write(preparing)) {
        return 0;
    }
    struct gs_cleared *children = (struct gs_cleared *)root->children;
    uint32_t count = 0;
    for (uint32_t i = 0; i < root->child_count; i++) {
        if (children[i].type != GS_TYPE_REGISTER || !gs_expiry_is_name(children[i].name)) {
            children[count++] = children[i];
        }
    }
    root->child_count = count;
    return gs_cleared_is_empty(root) || is_deleted ? 0 : mark_deletion(preparing, NULL);
}

bool gs_root_has_plain_expiry(const struct gs_dot_map *root) {
    return read_entries(find_register(root)).has_only_times;
}

int gs_preparing_discard_expiry(struct gs_preparing *preparing, const struct gs_dot_map *seen) {
    if (!lacks_data(seen)) {
        return 0;
    }
    const struct gs_field *field = find_register(seen);
    const struct entries all = read_entries(field);
    const struct gs_delta delta = {.changes = preparing->changes, .count = preparing->count};
    bool discards = all.winner && !all.has_only_times && gs_delta_writes_at(&delta, &(struct gs_path){0});
    for (uint32_t i = 0; discards && i < delta.count; i++) {
        discards = delta.changes[i].kind != GS_OP_SET || !is_at_register(&delta.changes[i]);
    }
    return discards ? mark_deletion(preparing, field) : 0;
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
    const int error = gs_value_keep(&map, gs_asked_arena(asked), &op->value);
    return error == 0 ? 0 : gs_asked_refuse(asked, error, "", gs_error_message(error));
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
        const struct gs_op record = {.kind = GS_OP_SET, .path = gs_expiry_path, .value = at};
        const struct gs_op unset = {.kind = GS_OP_UNSET, .path = gs_expiry_path};
        return gs_preparing_resolve(preparing, preparing->stamp->retains_expiry && at.length > 0 ? &record : &unset);
    }
    if (seconds.length > 0 ? !gs_whole_read(seconds, &count) || count < 1 || count > GS_EXPIRY_SECONDS_MAX
                           : !read_time(at, &ms)) {
        return gs_preparing_fail(preparing, GS_EINVAL, "", &op->path,
                                 "cannot expire at this time: the time is invalid or out of range");
    }
    ms = seconds.length > 0 ? gs_hlc_ms(preparing->stamp->clock) + (uint64_t)count * 1000 : ms;
    struct gs_buffer number = {0};
    gs_write_uint(&number, ms);
    struct gs_op set = {.kind = GS_OP_SET, .path = gs_expiry_path};
    const int error = gs_value_keep(&number, preparing->arena, &set.value);
    return error != 0 ? error : gs_preparing_resolve(preparing, &set);
}
