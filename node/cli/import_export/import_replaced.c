#include "node/cli/import_export/import_replaced.h"

#include "node/base/items.h"
#include "node/cli/import_export/import_known.h"
#include "node/cli/request.h"
#include "node/cli/show.h"

#include <globalstate/json.h>

#include <stdio.h>

enum { DEPTH = GS_VALUE_DEPTH_MAX + 8 };

struct entry {
    struct gs_table_entry entry;
    struct gs_slice operation;
};

static void remember(struct gs_import_replaced *replaced, struct gs_table *table, struct gs_slice key,
                     struct gs_slice operation) {
    if (gs_table_find(table, key) != NULL) {
        return;
    }
    struct entry *entry = gs_arena_alloc(&replaced->arena, sizeof *entry);
    const void *key_copy = gs_arena_copy(&replaced->arena, key.bytes, key.length);
    const void *copy = gs_arena_copy(&replaced->arena, operation.bytes, operation.length);
    if (entry == NULL || key_copy == NULL || copy == NULL) {
        replaced->failed = GS_ENOMEM;
        return;
    }
    *entry = (struct entry){.entry.key = gs_slice_make(key_copy, key.length),
                            .operation = gs_slice_make(copy, operation.length)};
    if (gs_table_insert(table, &entry->entry) != 0) {
        replaced->failed = GS_ENOMEM;
    }
}

void gs_import_replaced_note(struct gs_import_replaced *replaced, struct gs_slice json) {
    struct gs_buffer answer = {0};
    struct gs_problem problem = {0};
    int error = gs_json_parse((const char *)json.bytes, json.length, DEPTH, &answer, &problem);
    replaced->failed = error != 0 ? error : replaced->failed;
    for (struct gs_items each = gs_show_items(gs_contents_of(&answer), "events"); error == 0 && gs_items_next(&each);) {
        struct gs_slice id = gs_map_text(each.value, "eventId");
        if (id.length > 0) {
            remember(replaced, &replaced->own, id, id);
        }
    }
    gs_buffer_close(&answer);
}

/* Events come newest first, so `later` holds what was written after this one. Returns true if an earlier run of this
 * import wrote the event. */
static bool see_event(struct gs_import_replaced *replaced, struct gs_slice event) {
    bool is_own = gs_table_find(&replaced->own, gs_map_text(event, "eventId")) != NULL;
    struct gs_slice id = gs_map_text(event, "aggregateId");
    struct gs_buffer key = {0};
    for (struct gs_items each = gs_show_items(event, "ops"); gs_items_next(&each);) {
        struct gs_slice operation = each.value;
        struct gs_slice path = gs_map_text(operation, "path");
        key.length = 0;
        gs_buffer_append(&key, id.bytes, id.length);
        gs_buffer_byte(&key, ' ');
        gs_buffer_append(&key, path.bytes, path.length);
        struct gs_slice name = gs_slice_make(key.bytes, key.length);
        const struct entry *later = (const struct entry *)gs_table_find(&replaced->later, name);
        if (!is_own) {
            remember(replaced, &replaced->later, name, operation);
        } else if (later != NULL && gs_slice_compare(later->operation, operation) != 0) {
            (void)snprintf(replaced->first, sizeof replaced->first, "%.*s", (int)name.length, (const char *)name.bytes);
            replaced->count++;
            break;
        }
    }
    replaced->failed = key.failed != 0 ? key.failed : replaced->failed;
    gs_buffer_close(&key);
    return is_own;
}

int gs_import_replaced_find(struct gs_import_replaced *replaced, const struct gs_shards *shards, const char *type,
                            const char *event_type, struct gs_problem *problem) {
    struct gs_cli_client client = {.shards = shards};
    struct gs_slice next = gs_slice_make("", 0);
    size_t unseen = replaced->own.count;
    int error = replaced->failed;
    for (bool more = true; error == 0 && more && unseen > 0; more = next.length > 0) {
        (void)gs_cli_send(&client, "GET", NULL, "/history?eventType=%s&limit=1000&type=%s%s%.*s", event_type, type,
                          next.length > 0 ? "&cursor=" : "", (int)next.length, (const char *)next.bytes);
        error = gs_import_check(&client, problem);
        for (struct gs_items each = gs_show_items(client.json, "events"); unseen > 0 && gs_items_next(&each);) {
            unseen -= see_event(replaced, each.value);
        }
        next = gs_map_text(client.json, "next");
        error = error != 0 ? error : replaced->failed;
    }
    gs_cli_client_close(&client);
    return error != 0 && problem->code == 0 ? gs_problem_set(problem, error, "", "%s", gs_error_message(error)) : error;
}

void gs_import_replaced_close(struct gs_import_replaced *replaced) {
    gs_table_close(&replaced->own);
    gs_table_close(&replaced->later);
    gs_arena_close(&replaced->arena);
}
