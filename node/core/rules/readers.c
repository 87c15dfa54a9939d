#include "node/core/rules/readers.h"

#include "node/base/items.h"
#include "node/core/replica.h"
#include "node/core/rules/private.h"
#include "node/core/state/cells.h"
#include "node/model/op_properties.h"

#include <globalstate/expiry.h>
#include <globalstate/fields.h>
#include <globalstate/json.h>
#include <globalstate/traits.h>

#include <stdlib.h>
#include <string.h>

/* Names of players, with their bytes, in one arena. */
struct list {
    struct gs_arena arena;
    struct gs_slice *items;
    uint32_t count, capacity;
};

static void add(struct list *list, struct gs_slice player) {
    gs_arena_grow(&list->arena, &list->items, list->count, &list->capacity, 8, sizeof player);
    list->items[list->count++] = player;
}

/* Closes the list. */
static struct gs_readers *finish(struct list *list, bool anybody) {
    struct gs_readers *readers = gs_readers_new(anybody, list->items, list->count);
    gs_arena_close(&list->arena);
    return readers;
}

static void add_field(struct list *list, const struct gs_aggregate *aggregate, const struct gs_path *path) {
    struct gs_buffer texts = {0};
    struct gs_reader reader;
    gs_aggregate_texts(aggregate, path, &texts);
    const void *copy = gs_arena_copy(&list->arena, texts.bytes, texts.length);
    gs_reader_init(&reader, copy, texts.length);
    reader.nodes_left = UINT32_MAX;
    while (reader.error == 0 && reader.at < reader.end) {
        add(list, gs_read_str(&reader, SIZE_MAX));
    }
    gs_buffer_close(&texts);
}

static struct gs_readers *list_all(const struct gs_rules *rules, struct gs_slice id,
                                   const struct gs_aggregate *aggregate) {
    const struct gs_access_list *read = &rules->access.read;
    struct list list = {0};
    if (read->by_id) {
        add(&list, id);
    }
    for (uint32_t i = 0; aggregate != NULL && !read->anybody && i < read->field_count; i++) {
        struct gs_slice names[GS_PATH_DEPTH_MAX];
        const struct gs_path path = gs_access_resolve(&rules->schema, aggregate, &read->fields[i], names);
        add_field(&list, aggregate, &path);
    }
    return finish(&list, read->anybody);
}

struct gs_readers *gs_readers_list_registers(const struct gs_rules *rules, const struct gs_aggregate *aggregate) {
    const struct gs_access *access = &rules->access;
    struct list list = {0};
    for (uint32_t i = 0; i <= access->write_count; i++) {
        const struct gs_access_list *who = i < access->write_count ? &access->writes[i].who : &access->read;
        for (uint32_t j = 0; j < who->field_count; j++) {
            struct gs_slice names[GS_PATH_DEPTH_MAX];
            const struct gs_path path = gs_access_resolve(&rules->schema, aggregate, &who->fields[j], names);
            if (gs_aggregate_field(aggregate, &path, NULL) == GS_TYPE_REGISTER) {
                add_field(&list, aggregate, &path);
            }
        }
    }
    return finish(&list, false);
}

/* An array in a register does not count, because one lookup in it costs as much as listing it. */
static bool are_many(const struct gs_rules *rules, const struct gs_aggregate *aggregate) {
    const struct gs_access_list *read = &rules->access.read;
    uint64_t count = 0;
    for (uint32_t i = 0; aggregate != NULL && !read->anybody && i < read->field_count; i++) {
        struct gs_slice names[GS_PATH_DEPTH_MAX];
        const struct gs_path path = gs_access_resolve(&rules->schema, aggregate, &read->fields[i], names);
        count += gs_aggregate_count_entries(aggregate, &path);
    }
    return count > GS_READERS_LISTED_MAX;
}

struct gs_readers *gs_readers_among(const struct gs_rules *rules, struct gs_slice id,
                                    const struct gs_aggregate *aggregate, const struct gs_player_names *players,
                                    uint32_t count) {
    struct list list = {0};
    if (rules != NULL && !are_many(rules, aggregate)) {
        return list_all(rules, id, aggregate);
    }
    for (uint32_t i = 0; rules != NULL && i < count; i++) {
        if (gs_access_admits(&rules->access.read, &rules->schema, id, aggregate, &players[i])) {
            add(&list, gs_player_id(&players[i]));
        }
    }
    return finish(&list, false);
}

struct gs_view *gs_readers_attach(const struct gs_rules *rules, const struct gs_aggregate *aggregate,
                                  struct gs_view *view) {
    if (rules == NULL || rules->access.read_value.length == 0 || (!view->is_volatile && are_many(rules, aggregate))) {
        return view;
    }
    view->readers = list_all(rules, gs_view_id(view), view->exists ? aggregate : NULL);
    return view;
}

/* True if one path is the other or lies below it, under any name of a renamed field. */
static bool overlap(const struct gs_schema *schema, const struct gs_path *field, const struct gs_path *changed) {
    const struct gs_rename *rename = gs_schema_rename(schema, field->names[0]);
    bool same = true;
    for (uint32_t i = 0; i < field->depth && i < changed->depth && same; i++) {
        same = i == 0 && rename != NULL ? gs_rename_has(rename, changed->names[0])
                                        : gs_slice_compare(field->names[i], changed->names[i]) == 0;
    }
    return same;
}

/* The one player whom a change of `field` can concern: a key of a map, or an element of a set. Empty if there is no
 * such player. */
static struct gs_slice player_of(const struct gs_path *field, const struct gs_change *change) {
    if (change->path.depth > field->depth) {
        return change->path.names[field->depth];
    }
    const bool is_element = change->path.depth == field->depth && gs_op_has(change->kind, GS_OPS_NAMES_ELEMENT);
    return is_element ? gs_item_text(change->value) : (struct gs_slice){0};
}

/* A change that gives the field another type, or writes under another of its names, can hide all that it holds. Only
 * a full list shows whether the player behind a player id is also listed by `sub`, unless `*has_only_ids`. */
static bool concerns_one_player(const struct gs_rules *rules, const struct gs_aggregate *aggregate,
                                const struct gs_path *field, const struct gs_change *change, bool *has_only_ids) {
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    const struct gs_path stored = gs_access_resolve(&rules->schema, aggregate, field, names);
    const int type = change->path.depth > field->depth ? GS_TYPE_MAP : gs_change_type(change);
    const struct gs_slice name = player_of(field, change);
    *has_only_ids = *has_only_ids && gs_is_player_id(name);
    return name.length > 0 && (!gs_is_player_id(name) || (*has_only_ids && are_many(rules, aggregate))) &&
           gs_slice_compare(stored.names[0], change->path.names[0]) == 0 &&
           gs_aggregate_field(aggregate, &stored, NULL) == type;
}

/* The readers that are compared: all, or those that the delta names. */
static struct gs_readers *list_watched(const struct gs_readers_watch *watch, const struct gs_aggregate *aggregate) {
    const struct gs_rules *rules = watch->rules;
    const struct gs_access_list *read = &rules->access.read;
    struct list list = {0};
    if (watch->delta == NULL) {
        return list_all(rules, watch->id, aggregate != NULL && gs_aggregate_is_visible(aggregate) ? aggregate : NULL);
    }
    const struct gs_player_names owner = read->by_id ? gs_player_from_name(watch->id) : (struct gs_player_names){0};
    for (uint32_t i = 0; i < watch->delta->count; i++) {
        const struct gs_change *change = &watch->delta->changes[i];
        for (uint32_t j = 0; j < read->field_count; j++) {
            if (!overlap(&rules->schema, &read->fields[j], &change->path)) {
                continue;
            }
            const struct gs_slice name = player_of(&read->fields[j], change);
            const struct gs_player_names player = gs_player_from_name(name);
            if (gs_access_admits(read, &rules->schema, watch->id, aggregate, &player) ||
                (read->by_id && gs_slice_compare(gs_player_id(&owner), name) == 0)) {
                add(&list, name);
            }
        }
    }
    return finish(&list, false);
}

/* The memo of an aggregate whose fields list no `sub`. It changes with the rules, and is never 0. */
static uint8_t only_ids_memo(const struct gs_core *core) {
    return (uint8_t)(core->rules->read_changes % UINT8_MAX + 1);
}

struct gs_readers_watch gs_readers_watch(const struct gs_core *core, const struct gs_rules *rules, struct gs_slice type,
                                         struct gs_slice id, const struct gs_aggregate *aggregate,
                                         const struct gs_delta *delta, uint8_t *memo) {
    if (rules == NULL || aggregate == NULL || core->mode.recovering || rules->access.read.field_count == 0 ||
        rules->access.read.anybody) {
        return (struct gs_readers_watch){0};
    }
    const struct gs_access_list *read = &rules->access.read;
    bool touches = delta == NULL || !gs_aggregate_is_visible(aggregate) ||
                   (delta->count > 0 && gs_change_announces_expiry(delta->changes));
    bool is_narrow = !touches;
    bool has_only_ids = memo != NULL && *memo == only_ids_memo(core);
    for (uint32_t i = 0; is_narrow && i < delta->count; i++) {
        for (uint32_t j = 0; is_narrow && j < read->field_count; j++) {
            if (overlap(&rules->schema, &read->fields[j], &delta->changes[i].path)) {
                touches = true;
                is_narrow = concerns_one_player(rules, aggregate, &read->fields[j], &delta->changes[i], &has_only_ids);
            }
        }
    }
    struct gs_readers_watch watch = {
        .rules = touches ? rules : NULL, .type = type, .id = id, .delta = is_narrow ? delta : NULL, .memo = memo};
    watch.before = touches ? list_watched(&watch, aggregate) : NULL;
    return watch;
}

/* The player ids of the readers who are listed by `sub`. */
static struct gs_readers *list_ids_of_subs(const struct gs_readers *readers) {
    struct list list = {0};
    for (uint32_t i = 0; i < readers->count; i++) {
        if (!gs_is_player_id(readers->players[i])) {
            const struct gs_player_names player = gs_player_from_sub(readers->players[i]);
            const void *id = gs_arena_copy(&list.arena, player.id, GS_PLAYER_ID_LENGTH);
            add(&list, gs_slice_make(id, GS_PLAYER_ID_LENGTH));
        }
    }
    return finish(&list, false);
}

static void write_report(struct gs_core *core, const struct gs_readers_watch *watch, struct gs_reader_change change) {
    struct gs_view *state = change.is_loss && change.is_volatile && !change.repeats_state
                                ? watch->render(core, watch->volatile_cell, watch->type, watch->id)
                                : NULL;
    if (state != NULL) {
        change.etag = gs_slice_make(state->etag, strlen(state->etag));
        change.document = state->json;
    }
    gs_reader_change_write(&change, &core->rules->reader_changes);
    gs_view_release(state);
}

/* A player who is listed under the other name is not missing. Hashes are computed only if the lists differ. */
static void report_missing(struct gs_core *core, const struct gs_readers_watch *watch, const struct gs_readers *of,
                           const struct gs_readers *in) {
    struct gs_reader_change change = {.type = watch->type,
                                      .id = watch->id,
                                      .is_loss = of == watch->before,
                                      .is_volatile = watch->volatile_cell != NULL,
                                      .version = watch->version};
    struct gs_readers *by_sub = NULL;
    for (uint32_t i = 0; i < of->count; i++) {
        if (gs_readers_have_name(in, of->players[i])) {
            continue;
        }
        const struct gs_player_names player = gs_player_from_name(of->players[i]);
        if (by_sub == NULL && player.sub.length == 0) {
            by_sub = list_ids_of_subs(in);
        }
        if (!gs_readers_include(in, &player) && !gs_readers_include(by_sub, &player)) {
            change.player = gs_player_id(&player);
            write_report(core, watch, change);
            change.repeats_state = true;
        }
    }
    free(by_sub);
}

static void update_memo(const struct gs_core *core, const struct gs_readers_watch *watch,
                        const struct gs_readers *after) {
    *watch->memo = watch->delta == NULL ? only_ids_memo(core) : *watch->memo;
    for (uint32_t i = 0; i < after->count && *watch->memo != 0; i++) {
        const bool is_by_id = watch->rules->access.read.by_id && gs_slice_compare(after->players[i], watch->id) == 0;
        *watch->memo = is_by_id || gs_is_player_id(after->players[i]) ? *watch->memo : 0;
    }
}

void gs_readers_report(struct gs_core *core, struct gs_readers_watch *watch, const struct gs_aggregate *aggregate) {
    if (watch->rules == NULL) {
        return;
    }
    struct gs_readers *after = list_watched(watch, aggregate);
    report_missing(core, watch, watch->before, after);
    report_missing(core, watch, after, watch->before);
    if (watch->memo != NULL) {
        update_memo(core, watch, after);
    }
    free(watch->before);
    free(after);
}

/* True if the fields that the rules name resolve in the same way under both schemas. */
static bool resolve_alike(const struct gs_rules *before, const struct gs_rules *after) {
    bool alike = true;
    for (uint32_t i = 0; i < after->access.read.field_count && alike; i++) {
        const struct gs_slice name = after->access.read.fields[i].names[0];
        const struct gs_rename *old = gs_schema_rename(&before->schema, name);
        const struct gs_rename *new = gs_schema_rename(&after->schema, name);
        alike = old == NULL || new == NULL ? old == new : old->count == new->count;
        for (uint32_t j = 0; alike && old != NULL && j < old->count; j++) {
            alike = gs_slice_compare(old->names[j], new->names[j]) == 0;
        }
    }
    return alike;
}

void gs_readers_follow_rules(struct gs_core *core, struct gs_slice type, uint64_t schema_version,
                             const struct gs_rules *before, const struct gs_rules *after) {
    static const struct gs_rules none;
    before = before != NULL ? before : &none;
    after = after != NULL ? after : &none;
    if (gs_slice_compare(before->access.read_value, after->access.read_value) == 0 && resolve_alike(before, after)) {
        return;
    }
    gs_cells_invalidate_views(core);
    core->rules->read_changes++;
    if (!core->mode.recovering) {
        gs_reader_change_write(&(struct gs_reader_change){.type = type, .version = schema_version},
                               &core->rules->reader_changes);
    }
}
