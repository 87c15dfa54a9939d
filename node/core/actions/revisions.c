#include "node/core/actions/revisions.h"

#include "node/base/action_type.h"
#include "node/core/actions/backend.h"
#include "node/core/actions/definitions.h"
#include "node/core/log/group.h"
#include "node/core/replica.h"
#include "node/core/show/erased_subjects.h"
#include "node/model/actor.h"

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
    out->failed = out->failed != 0 ? out->failed : copy.failed;
    gs_buffer_close(&copy);
    gs_buffer_close(&erased);
}

/* Writes the member `member` of the head, without the entries that are void. */
static int write_entries(const struct gs_core *core, const char *member, struct gs_buffer *out) {
    struct gs_backend_head head;
    const int error = gs_backend_read_head(core, member, &head);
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
    return error;
}

static int write_history(const struct gs_core *core, struct gs_buffer *out) {
    gs_write_map(out, 3);
    const int error = write_entries(core, "history", out);
    return error != 0 ? error : write_entries(core, "tables", out);
}

static int read_value(struct gs_core *core, struct gs_command *command) {
    const struct gs_backend_request *request = &command->request.backend;
    struct gs_buffer value = {0};
    int error = request->query == GS_BACKEND_ACTION
                    ? gs_actions_document(core, request->name, &value, &command->problem)
                : request->query == GS_BACKEND_PART ? gs_backend_read_part(core, request->name, &value)
                                                    : write_history(core, &value);
    const void *copy = value.failed == 0 ? gs_arena_copy(&command->arena, value.bytes, value.length) : NULL;
    command->result.backend.value = gs_slice_make(copy, copy != NULL ? value.length : 0);
    gs_buffer_close(&value);
    if (error == GS_ENOTFOUND && request->query == GS_BACKEND_PART) {
        (void)gs_problem_set(&command->problem, error, NULL, "there is no part %.*s", (int)request->name.length,
                             (const char *)request->name.bytes);
    }
    return error != 0 || copy != NULL ? error : GS_ENOMEM;
}

static uint64_t last_group(const struct gs_core *core, struct gs_slice id) {
    const struct gs_cell *cell = gs_id_valid(id) ? gs_cell_find(core, gs_characters_of(GS_ACTION_TYPE), id) : NULL;
    return cell != NULL ? cell->last_group : 0;
}

int gs_revisions_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_BACKEND);
    const struct gs_backend_request *request = &command->request.backend;
    const uint64_t head = last_group(core, gs_characters_of(GS_BACKEND_HEAD));
    const uint64_t own = last_group(core, request->name);
    command->error = request->query == GS_BACKEND_PLAN ? gs_revisions_plan(core, command) : read_value(core, command);
    return gs_group_answer(core, command, head > own ? head : own, update);
}
