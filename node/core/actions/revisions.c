#include "node/core/actions/revisions.h"

#include "node/base/action_type.h"
#include "node/core/actions/backend.h"
#include "node/core/actions/definitions.h"
#include "node/core/log/group.h"
#include "node/core/replica.h"
#include "node/core/rules/rules.h"
#include "node/core/show/erased_subjects.h"
#include "node/model/actor.h"
#include "node/model/arena_take.h"

#include <globalstate/whole.h>

#include <stdio.h>
#include <string.h>

static void write_record(const struct gs_core *core, struct gs_slice record, struct gs_buffer *out) {
    struct gs_buffer copy = {0};
    struct gs_buffer erased = {0};
    int64_t time_ms = 0;
    gs_buffer_append(&copy, record.bytes, record.length);
    if (gs_whole_read(gs_map_get(record, "timeMs"), &time_ms) &&
        gs_core_hides_actor(core, gs_map_text(record, "author"), gs_hlc_from_ms((uint64_t)time_ms))) {
        gs_write_str(&erased, GS_ERASED_ACTOR, strlen(GS_ERASED_ACTOR));
        gs_items_set(&copy, gs_characters_of("author"), gs_contents_of(&erased));
    }
    gs_buffer_append(out, copy.bytes, copy.length);
    gs_buffer_close(&copy);
    gs_buffer_close(&erased);
}

/* Writes the member `member` of the head, without the entries that are void. */
static void write_entries(const struct gs_core *core, const char *member, struct gs_buffer *out) {
    struct gs_backend_head head;
    gs_backend_read_head(core, member, &head);
    const bool is_history = strcmp(member, "history") == 0;
    uint32_t count = 0;
    for (struct gs_items each = gs_items_of(gs_contents_of(&head.entries)); gs_items_next(&each);) {
        count += is_history || gs_backend_is_in_force(&head, each.value) ? 1 : 0;
    }
    if (is_history) {
        gs_write_str(out, "current", strlen("current"));
        gs_write_str(out, head.key.bytes, head.key.length);
    }
    gs_write_str(out, member, strlen(member));
    gs_write_map(out, count);
    for (struct gs_items each = gs_items_of(gs_contents_of(&head.entries)); gs_items_next(&each);) {
        if (is_history || gs_backend_is_in_force(&head, each.value)) {
            gs_write_str(out, each.name.bytes, each.name.length);
            write_record(core, gs_backend_unwrap(each.value), out);
        }
    }
    gs_backend_head_close(&head);
}

/* Writes a hash that changes with each definition in force. Parts and the history do not affect it. */
static void write_hash(const struct gs_core *core, struct gs_buffer *out) {
    struct gs_buffer all = {};
    struct gs_order_place place;
    char hash[GS_PART_NAME_SIZE];
    for (int i = 0; i < 2; i++) {
        const char *type = i == 0 ? GS_ACTION_TYPE : GS_SCHEMA_TYPE;
        const struct gs_slice prefix = gs_characters_of(i == 0 ? GS_ACTION_TYPE "/" : GS_SCHEMA_TYPE "/");
        for (const struct gs_cell *cell = (const struct gs_cell *)gs_order_after(&core->cells.listed, prefix, &place);
             cell != nullptr && gs_slice_is(gs_cell_type(cell), type);
             cell = (const struct gs_cell *)gs_order_next(&core->cells.listed, &place)) {
            const struct gs_slice id = gs_cell_id(cell);
            if (id.length < 3 || memcmp(id.bytes, "gs.", 3) != 0) {
                gs_write_str(&all, id.bytes, id.length);
                gs_write_uint(&all, cell->updated);
            }
        }
    }
    write_entries(core, "actions", &all);
    write_entries(core, "tables", &all);
    gs_part_name(gs_contents_of(&all), hash);
    gs_write_str(out, "hash", strlen("hash"));
    gs_write_str(out, hash, strlen(hash));
    gs_buffer_close(&all);
}

static void write_history(const struct gs_core *core, struct gs_buffer *out) {
    gs_write_map(out, 4);
    write_entries(core, "history", out);
    write_entries(core, "tables", out);
    write_hash(core, out);
}

static int read_value(struct gs_core *core, struct gs_command *command) {
    const struct gs_backend_request *request = &command->request.backend;
    struct gs_buffer value = {0};
    int error = 0;
    if (request->query == GS_BACKEND_ACTION) {
        error = gs_actions_document(core, request->name, &value, &command->problem);
    } else if (request->query == GS_BACKEND_PART) {
        error = gs_backend_read_part(core, request->name, &value);
    } else {
        write_history(core, &value);
    }
    command->result.backend.value = gs_arena_take(&command->arena, &value);
    if (error == GS_ENOTFOUND && request->query == GS_BACKEND_PART) {
        (void)gs_problem_set(&command->problem, error, NULL, "there is no part %.*s", (int)request->name.length,
                             (const char *)request->name.bytes);
    }
    return error;
}

static uint64_t last_group(const struct gs_core *core, struct gs_slice id) {
    const struct gs_cell *cell = gs_id_valid(id) ? gs_cell_find(core, gs_characters_of(GS_ACTION_TYPE), id) : NULL;
    return cell != NULL ? cell->last_group : 0;
}

void gs_revisions_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_BACKEND);
    const struct gs_backend_request *request = &command->request.backend;
    const uint64_t head = last_group(core, gs_characters_of(GS_BACKEND_HEAD));
    const uint64_t own = last_group(core, request->name);
    command->error = request->query == GS_BACKEND_PLAN ? gs_revisions_plan(core, command) : read_value(core, command);
    gs_group_answer(core, command, head > own ? head : own, update);
}
