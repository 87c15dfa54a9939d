#include "node/cli/import_export/import_replaced.h"

#include "node/cli/import_export/import_known.h"

#include <globalstate/json.h>

#include <stdio.h>

enum { DEPTH = GS_VALUE_DEPTH_MAX + 8, PATH_SIZE = 256 };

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

/* Returns the length of the array `name` in `map`, or 0 if there is none. */
static uint32_t open_array(struct gs_slice map, const char *name, struct gs_reader *ret_reader) {
    struct gs_slice array = gs_map_get(map, name);
    gs_reader_init(ret_reader, array.bytes, array.length);
    ret_reader->nodes_left = UINT32_MAX;
    return gs_value_kind(array) == GS_KIND_ARRAY ? gs_read_array(ret_reader, UINT32_MAX) : 0;
}

void gs_import_replaced_note(struct gs_import_replaced *replaced, struct gs_slice json) {
    struct gs_buffer answer = {0};
    struct gs_problem problem = {0};
    struct gs_reader reader;
    int error = gs_json_parse((const char *)json.bytes, json.length, DEPTH, &answer, &problem);
    replaced->failed = error != 0 ? error : replaced->failed;
    for (uint32_t left = error == 0 ? open_array(gs_slice_make(answer.bytes, answer.length), "events", &reader) : 0;
         left > 0; left--) {
        struct gs_slice id = gs_map_text(gs_skip_value(&reader), "eventId");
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
    struct gs_reader reader;
    for (uint32_t left = open_array(event, "ops", &reader); left > 0; left--) {
        struct gs_slice operation = gs_skip_value(&reader);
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

int gs_import_replaced_find(struct gs_import_replaced *replaced, const char *url, const char *token,
                            struct gs_shard shard, const char *type, const char *event_type,
                            struct gs_problem *problem) {
    struct gs_http_client *client = gs_http_client_new(url, token);
    gs_http_client_name_shard(client, shard);
    struct gs_buffer page = {0};
    struct gs_slice next = gs_slice_make("", 0);
    size_t unseen = replaced->own.count;
    int error = client != NULL ? replaced->failed : GS_ENOMEM;
    for (bool more = true; error == 0 && more && unseen > 0; more = next.length > 0) {
        char path[PATH_SIZE];
        long status = 0;
        struct gs_reader reader;
        (void)snprintf(path, sizeof path, "/history?eventType=%s&limit=1000&type=%s%s%.*s", event_type, type,
                       next.length > 0 ? "&cursor=" : "", (int)next.length, (const char *)next.bytes);
        page.length = 0;
        error = gs_import_ask(client, url, path, &page, &status, problem);
        struct gs_slice answer = gs_slice_make(page.bytes, error == 0 ? page.length : 0);
        for (uint32_t left = open_array(answer, "events", &reader); left > 0 && unseen > 0; left--) {
            unseen -= see_event(replaced, gs_skip_value(&reader));
        }
        next = gs_map_text(answer, "next");
        error = error != 0 ? error : replaced->failed;
    }
    gs_buffer_close(&page);
    gs_http_client_free(client);
    return error != 0 && problem->code == 0 ? gs_problem_set(problem, error, "", "%s", gs_error_message(error)) : error;
}

void gs_import_replaced_close(struct gs_import_replaced *replaced) {
    gs_table_close(&replaced->own);
    gs_table_close(&replaced->later);
    gs_arena_close(&replaced->arena);
}
