/* Matches a player against a list of access rules. */
#include "node/core/rules/access.h"

#include "node/base/assertion.h"
#include "node/base/local_memory.h"

#include <globalstate/fields.h>

#include <string.h>

const struct gs_path *gs_access_field(const struct gs_access *access, uint32_t index) {
    const struct gs_access_list *list = &access->read;
    for (uint32_t i = 0; index >= list->field_count && i < access->write_count; i++) {
        index -= list->field_count;
        list = &access->writes[i].who;
    }
    return index < list->field_count ? &list->fields[index] : NULL;
}

bool gs_access_may_restore(const struct gs_schema *schema, const struct gs_path *field, struct gs_slice name) {
    const struct gs_schema_field *declared = gs_schema_find(schema, field);
    const bool is_set = declared != NULL && gs_access_type_has_members((int)declared->type);
    return !gs_slice_is(name, "unset") && !(is_set && gs_slice_is(name, "remove"));
}

struct gs_path gs_access_resolve(const struct gs_schema *schema, const struct gs_aggregate *aggregate,
                                 const struct gs_path *field, struct gs_slice names[GS_PATH_DEPTH_MAX]) {
    const struct gs_rename *rename = field->depth > 0 ? gs_schema_rename(schema, field->names[0]) : NULL;
    if (rename == NULL) {
        return *field;
    }
    GS_ASSERT(field->depth <= GS_PATH_DEPTH_MAX);
    memcpy(names, field->names, field->depth * sizeof *names);
    names[0] = gs_rename_resolve(rename, aggregate, names[0]);
    return (struct gs_path){.depth = field->depth, .names = names};
}

static bool holds_name(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_slice name) {
    GS_LOCAL_MEMORY(local, 512);
    struct gs_buffer text = {.memory = &local.memory};
    gs_write_str(&text, name.bytes, name.length);
    const bool holds = gs_aggregate_holds_text(aggregate, path, gs_slice_make(text.bytes, text.length));
    gs_buffer_close(&text);
    return holds;
}

bool gs_access_admits(const struct gs_access_list *list, const struct gs_schema *schema, struct gs_slice id,
                      const struct gs_aggregate *aggregate, const struct gs_player_names *player) {
    bool admits = list->anybody || (list->by_id && gs_player_has_name(player, id));
    for (uint32_t i = 0; aggregate != NULL && i < list->field_count && !admits; i++) {
        struct gs_slice names[GS_PATH_DEPTH_MAX];
        const struct gs_path path = gs_access_resolve(schema, aggregate, &list->fields[i], names);
        admits = holds_name(aggregate, &path, gs_player_id(player)) ||
                 (player->sub.length > 0 && holds_name(aggregate, &path, player->sub));
    }
    return admits;
}
