#include "node/cli/import_export/import_play.h"

#include "node/cli/show.h"
#include "node/model/erasure.h"
#include "node/model/event_types.h"
#include "node/model/import.h"

#include <stdio.h>

static void decide(struct gs_import_play *play, const char *found) {
    (void)snprintf(play->found, sizeof play->found, "%s", found);
    play->is_decided = true;
}

/* True if a later import has replaced the field, or a map above it. */
static bool is_overwritten(const struct gs_import_play *play, struct gs_slice path) {
    bool is = false;
    for (size_t end = path.length; !is && end > 0; end--) {
        is = (end == path.length || path.bytes[end] == '/') &&
             gs_table_find(&play->imported, gs_slice_make(path.bytes, end)) != nullptr;
    }
    return is;
}

static void see_event(struct gs_import_play *play, struct gs_slice event) {
    const struct gs_slice type = gs_map_text(event, "eventType");
    const bool is_import = (gs_slice_is(type, GS_IMPORT_ROW_EVENT_TYPE) || gs_is_admin_import(type)) &&
                           !gs_show_flag(gs_map_get(event, "metadata"), "migration");
    const bool is_recreated = play->exists && play->imported.count > 0;
    if (gs_slice_is(type, GS_ERASE_EVENT_TYPE) || gs_show_flag(event, "erased")) {
        decide(play, "it was erased");
    } else if (gs_event_type_has(type, GS_EVENTS_EXPIRE) && !play->exists) {
        decide(play, "it has expired");
    }
    const bool matters = gs_event_type_has(type, GS_EVENTS_WRITE_DATA) || gs_event_type_has(type, GS_EVENTS_EXPIRE);
    if (matters && !is_import && !play->has_ops) {
        decide(play, "another write may have changed it");
    }
    for (struct gs_items each = gs_show_items(event, "ops"); matters && !play->is_decided && gs_items_next(&each);) {
        const struct gs_slice op = gs_map_text(each.value, "op");
        const bool expires = gs_slice_is(op, "expire");
        const struct gs_slice path = expires ? gs_characters_of("expiresAt") : gs_map_text(each.value, "path");
        if (gs_slice_is(op, "unset") && path.length == 0 && (is_import || is_recreated)) {
            decide(play, ""); /* nothing is left of the earlier events */
        } else if (expires && !play->exists) {
            decide(play, "it has expired");
        } else if (gs_slice_is(op, "transfer") || is_overwritten(play, path)) {
            continue;
        } else if (is_import) {
            struct gs_table_entry *entry = gs_arena_alloc(&play->arena, sizeof *entry);
            entry->key = gs_slice_make(gs_arena_copy(&play->arena, path.bytes, path.length), path.length);
            gs_table_insert_new(&play->imported, entry, &entry);
        } else {
            const struct gs_slice time = gs_map_text(event, "timestamp");
            (void)snprintf(play->found, sizeof play->found, "the event %.*s %s it at %.*s", (int)type.length,
                           (const char *)type.bytes, play->exists ? "changed" : "deleted", (int)time.length,
                           (const char *)time.bytes);
            play->is_decided = true;
        }
    }
}

void gs_import_play_see(struct gs_import_play *play, struct gs_slice page) {
    for (struct gs_items each = gs_show_items(page, "events"); !play->is_decided && gs_items_next(&each);) {
        play->version = play->version > 0 ? play->version : gs_show_number(each.value, "version");
        see_event(play, each.value);
    }
    if (!play->is_decided && gs_map_text(page, "next").length == 0) {
        decide(play, gs_show_number(page, "gone") > 0 ? "retention has removed events that may have changed it" : "");
    }
}

void gs_import_play_close(struct gs_import_play *play) {
    gs_table_close(&play->imported);
    gs_arena_close(&play->arena);
}
