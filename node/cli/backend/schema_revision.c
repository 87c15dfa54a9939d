#include "node/cli/backend/schema_revision.h"

#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/cli/backend/schema_manifest.h"
#include "node/cli/backend/schema_text.h"
#include "node/model/data_table.h"

#include <globalstate/json_document.h>

#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

enum { REQUEST_S = 30, SCAN_S = 10 /* for each changed schema */, ANALYSIS_S = 30 };

static struct gs_slice response_of(const struct gs_schema_client *client) {
    return gs_contents_of(&client->response);
}

bool gs_revision_read_history(struct gs_schema_client *client, struct gs_buffer *history) {
    history->length = 0;
    if (!gs_schema_client_send(client, "GET", "/revisions", (struct gs_slice){0})) {
        return client->answer.status == 403;
    }
    gs_buffer_append(history, client->response.bytes, client->response.length);
    return true;
}

struct gs_slice gs_revision_find(struct gs_slice history, const char *member, struct gs_slice text) {
    struct gs_slice found = {0};
    for (struct gs_items item = gs_items_of(gs_map_get(history, "items")); gs_items_next(&item);) {
        found = gs_slice_compare(gs_map_text(item.value, member), text) == 0 ? item.value : found;
    }
    return found;
}

struct gs_slice gs_revision_current(struct gs_slice history) {
    for (struct gs_items item = gs_items_of(gs_map_get(history, "items")); gs_items_next(&item);) {
        if (gs_slice_is(gs_map_get(item.value, "current"), "\xc3")) {
            return item.value;
        }
    }
    return (struct gs_slice){0};
}

static void add_tables(struct gs_slice tables, struct gs_schema_folder *folder) {
    for (struct gs_items table = gs_items_of(tables); gs_items_next(&table);) {
        gs_schema_folder_add_table(folder, table.name, table.value);
    }
}

bool gs_revision_read_stored(struct gs_schema_client *client, struct gs_schema_folder *stored,
                             bool *ret_lacks_actions) {
    struct gs_buffer history = {0};
    bool is_ok = gs_schema_client_list(client, GS_FILE_TYPE, stored);
    if (is_ok && !gs_schema_client_list(client, GS_FILE_ACTION, stored)) {
        return *ret_lacks_actions = client->answer.status == 403;
    }
    is_ok = is_ok && gs_revision_read_history(client, &history);
    if (is_ok) {
        add_tables(gs_map_get(gs_contents_of(&history), "tables"), stored);
    }
    stored->has_revisions = history.length > 0;
    gs_buffer_close(&history);
    return is_ok;
}

/* A gs_part_read_fn. It returns GS_EIO after setting the client's `error`. */
static int read_part(void *context, struct gs_slice name, struct gs_buffer *out) {
    struct gs_schema_client *client = context;
    char target[64];
    size_t length = 0;
    (void)snprintf(target, sizeof target, "/revisions/parts/%.*s",
                   gs_revision_is_hex(name, GS_PART_NAME_SIZE) ? (int)name.length : 0, (const char *)name.bytes);
    if (!gs_schema_client_send(client, "GET", target, (struct gs_slice){0})) {
        return GS_EIO;
    }
    const struct gs_slice text = gs_map_text(response_of(client), "bytes");
    uint8_t *room = gs_buffer_reserve(out, text.length + 1);
    if (sodium_base642bin(room, text.length, (const char *)text.bytes, text.length, NULL, &length, NULL,
                          sodium_base64_VARIANT_ORIGINAL) != 0) {
        (void)gs_schema_client_fail(client, "%s%s: the response cannot be read", client->url, target);
        return GS_EIO;
    }
    out->length = (size_t)(room - out->bytes) + length;
    return 0;
}

static bool check_part(struct gs_schema_client *client, int error) {
    return error == 0 || (error != GS_EIO && gs_schema_client_fail(client, "%s", gs_error_message(error)));
}

static bool read_map(struct gs_schema_client *client, struct gs_slice name, struct gs_buffer *out) {
    const int error = read_part(client, name, out);
    return check_part(client, error != 0 || gs_part_is_map(gs_contents_of(out)) ? error : GS_EFORMAT);
}

static bool add_files(struct gs_schema_client *client, enum gs_file_kind kind, struct gs_slice parts,
                      struct gs_schema_folder *folder) {
    bool is_ok = true;
    for (struct gs_items each = gs_items_of(parts); is_ok && gs_items_next(&each);) {
        struct gs_buffer part = {0};
        struct gs_buffer expanded = {0};
        is_ok = read_map(client, gs_item_text(each.value), &part) &&
                (kind == GS_FILE_TYPE ||
                 check_part(client, gs_revision_expand(gs_contents_of(&part), read_part, client, &expanded)));
        if (is_ok) {
            gs_schema_folder_add(folder, kind, each.name, gs_contents_of(kind == GS_FILE_TYPE ? &part : &expanded));
        }
        gs_buffer_close(&part);
        gs_buffer_close(&expanded);
    }
    return is_ok;
}

bool gs_revision_read_past(struct gs_schema_client *client, struct gs_slice item, struct gs_schema_folder *folder) {
    struct gs_buffer manifest = {0};
    bool is_ok = read_map(client, gs_map_text(item, "manifest"), &manifest);
    for (int i = 0; is_ok && i < 2; i++) {
        const struct gs_slice set = gs_map_get(gs_contents_of(&manifest), i == 0 ? "own" : "kept");
        is_ok = add_files(client, GS_FILE_TYPE, gs_map_get(set, "schemas"), folder) &&
                add_files(client, GS_FILE_ACTION, gs_map_get(set, "actions"), folder);
        if (is_ok) {
            add_tables(gs_map_get(set, "tables"), folder);
        }
    }
    gs_buffer_close(&manifest);
    return is_ok;
}

bool gs_revision_read_images(struct gs_schema_client *client, struct gs_schema_folder *folder) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < folder->table_count; i++) {
        struct gs_buffer image = {0};
        for (struct gs_items part = gs_items_of(folder->tables[i].parts); error == 0 && gs_items_next(&part);) {
            error = read_part(client, gs_item_text(part.value), &image);
        }
        folder->tables[i].image = gs_slice_make(gs_arena_copy(&folder->arena, image.bytes, image.length), image.length);
        gs_buffer_close(&image);
    }
    return check_part(client, error);
}

bool gs_revision_file_differs(const struct gs_schema_folder *stored, const struct gs_schema_file *file) {
    const struct gs_schema_file *old = gs_schema_folder_find(stored, file);
    return old == NULL || (gs_slice_compare(old->definition, file->definition) != 0 &&
                           !gs_schema_text_equal(old->definition, file->definition));
}

bool gs_revision_table_differs(const struct gs_schema_folder *stored, const struct gs_schema_table *table) {
    const struct gs_schema_table *old = gs_schema_folder_find_table(stored, table->name);
    return old == NULL || gs_slice_compare(old->parts, table->parts) != 0;
}

static bool post(struct gs_schema_client *client, const char *target, struct gs_buffer *body) {
    const bool is_ok = gs_schema_client_send(client, "POST", target, gs_contents_of(body));
    gs_buffer_close(body);
    return is_ok;
}

/* Sends the parts that the deployment in force does not have. The node may delete any other part at any time. */
static bool upload(struct gs_schema_client *client, struct gs_slice current, struct gs_manifest *manifest) {
    struct gs_buffer present = {0};
    if (current.length > 0 && read_map(client, gs_map_text(current, "manifest"), &present)) {
        for (struct gs_items each = gs_items_of(gs_map_get(gs_contents_of(&present), "parts")); gs_items_next(&each);) {
            struct gs_table_entry *entry = gs_table_find(&manifest->by_name, gs_item_text(each.value));
            if (entry != NULL) {
                ((struct gs_manifest_part *)entry)->bytes = (struct gs_slice){0};
            }
        }
    }
    gs_buffer_close(&present);
    bool is_ok = true;
    for (const struct gs_manifest_part *part = manifest->parts; is_ok && part != NULL; part = part->next) {
        struct gs_buffer value = {0};
        struct gs_buffer body = {0};
        if (part->bytes.bytes == NULL) {
            continue;
        }
        gs_write_map(&value, 1);
        gs_write_str(&value, "bytes", strlen("bytes"));
        gs_write_bin(&value, part->bytes.bytes, part->bytes.length);
        gs_json_write(gs_contents_of(&value), &body);
        const uint64_t start_ms = gs_mono_ms();
        is_ok = post(client, "/revisions/parts", &body);
        if (part->bytes.length >= GS_DATA_PAGE_BYTES) { /* leaves half of the disks' time to the players */
            (void)poll(NULL, 0, (int)(gs_mono_ms() - start_ms));
        }
        gs_buffer_close(&value);
    }
    return is_ok;
}

static bool switch_to(struct gs_schema_client *client, const struct gs_deployment *deployment,
                      struct gs_slice manifest) {
    const struct gs_schema_folder *removed = deployment->removed;
    struct gs_buffer body = {0};
    uint32_t seconds = REQUEST_S + ANALYSIS_S;
    gs_json_object(&body, NULL);
    gs_json_slice(&body, "manifest", manifest);
    if (deployment->returns_to.length > 0) {
        gs_json_slice(&body, "returnsTo", gs_map_text(deployment->returns_to, "key"));
    }
    gs_json_bool(&body, "exclusive", deployment->is_exclusive);
    gs_json_bool(&body, "force", client->is_forced);
    for (enum gs_file_kind kind = GS_FILE_TYPE; kind <= GS_FILE_ACTION; kind++) {
        gs_json_array(&body, kind == GS_FILE_TYPE ? "removeSchemas" : "removeActions");
        for (uint32_t i = 0; i < removed->count; i++) {
            if (removed->files[i].kind == kind) {
                gs_json_text(&body, NULL, removed->files[i].name);
            }
        }
        gs_json_end_array(&body);
    }
    gs_json_array(&body, "removeTables");
    for (uint32_t i = 0; i < removed->table_count; i++) {
        gs_json_text(&body, NULL, removed->tables[i].name);
    }
    gs_json_end_array(&body);
    gs_json_end_object(&body);
    for (uint32_t i = 0; i < deployment->folder->count; i++) {
        seconds += deployment->folder->files[i].kind == GS_FILE_TYPE ? SCAN_S : 0;
    }
    gs_http_client_limit(client->http, seconds);
    gs_http_client_require(client->http, deployment->tag);
    const bool is_ok = post(client, "/revisions", &body);
    gs_http_client_require(client->http, "");
    gs_http_client_limit(client->http, REQUEST_S);
    return is_ok;
}

/* Counts the differences, and among them those that replace or remove a definition. */
static uint32_t count_changes(const struct gs_deployment *deployment, uint32_t *ret_lost) {
    const struct gs_schema_folder *folder = deployment->folder;
    uint32_t count = deployment->removed->count + deployment->removed->table_count;
    *ret_lost = count;
    for (uint32_t i = 0; i < folder->count; i++) {
        if (folder->files[i].error == NULL && gs_revision_file_differs(deployment->stored, &folder->files[i])) {
            count++;
            *ret_lost += gs_schema_folder_find(deployment->stored, &folder->files[i]) != NULL ? 1 : 0;
        }
    }
    for (uint32_t i = 0; i < folder->table_count; i++) {
        count += folder->tables[i].error == NULL && gs_revision_table_differs(deployment->stored, &folder->tables[i]);
    }
    return count;
}

/* Several machines may deploy the same folder at once, which is no conflict. */
static bool accept_if_in_force(struct gs_schema_client *client, const char *id) {
    struct gs_buffer history = {};
    const bool is_in_force = gs_revision_read_history(client, &history) &&
                             gs_slice_is(gs_map_text(gs_revision_current(gs_contents_of(&history)), "revision"), id);
    gs_buffer_close(&history);
    return is_in_force || gs_schema_client_fail(client, "nothing was stored, because another change of the definitions "
                                                        "came after the comparison; review it with --dry-run");
}

static bool deploy(struct gs_schema_client *client, const struct gs_deployment *deployment, struct gs_slice current,
                   bool has_changes, char ret_id[GS_REVISION_ID_SIZE]) {
    const struct gs_slice target = deployment->returns_to;
    struct gs_manifest manifest = {0};
    if (target.length == 0) {
        gs_manifest_build(deployment, &manifest);
    }
    bool is_ok = true;
    const struct gs_slice id =
        target.length > 0 ? gs_map_text(target, "revision") : gs_characters_of(manifest.revision);
    if (has_changes || gs_slice_compare(id, gs_map_text(current, "revision")) != 0 ||
        (target.length > 0 && target.bytes != current.bytes)) {
        is_ok = target.length > 0 ? switch_to(client, deployment, gs_map_text(target, "manifest"))
                                  : upload(client, current, &manifest) &&
                                        switch_to(client, deployment, gs_characters_of(manifest.own->name));
    }
    (void)snprintf(ret_id, GS_REVISION_ID_SIZE, "%.*s", (int)id.length, (const char *)id.bytes);
    gs_manifest_close(&manifest);
    const bool has_lost_part = !is_ok && client->answer.status == 404 && current.length > 0 && target.length == 0;
    return has_lost_part ? deploy(client, deployment, (struct gs_slice){0}, true, ret_id) : is_ok;
}

void gs_revision_check_size(const struct gs_schema_folder *folder, struct gs_schema_folder *stored) {
    enum { SCHEMA_BYTES_MAX = 1536 * 1024, OVERHEAD_BYTES = 256 };
    size_t bytes = 0;
    for (uint32_t i = 0; i < folder->count; i++) {
        bytes += folder->files[i].kind == GS_FILE_TYPE ? folder->files[i].definition.length + OVERHEAD_BYTES : 0;
    }
    stored->has_revisions = stored->has_revisions && bytes < SCHEMA_BYTES_MAX;
}

bool gs_revision_check_tables(struct gs_schema_client *client, const struct gs_schema_folder *folder) {
    return folder->table_count == 0 ||
           gs_schema_client_fail(client, "nothing was stored, because tables require " GS_REVISION_NEEDS);
}

/* Actions are removed first, so that none runs without its schemas. */
static bool store_singly(struct gs_schema_client *client, const struct gs_deployment *deployment) {
    const struct gs_schema_folder *folder = deployment->folder;
    bool is_ok = gs_revision_check_tables(client, folder);
    for (uint32_t i = 0; is_ok && i < folder->count; i++) {
        const struct gs_schema_file *file = &folder->files[i];
        is_ok = file->error != NULL || !gs_revision_file_differs(deployment->stored, file) ||
                gs_schema_client_put(client, file, false);
    }
    for (uint32_t i = deployment->removed->count; is_ok && i > 0; i--) {
        is_ok = gs_schema_client_delete(client, &deployment->removed->files[i - 1]);
    }
    return is_ok;
}

bool gs_revision_deploy(struct gs_schema_client *client, const struct gs_deployment *deployment,
                        char ret_id[GS_REVISION_ID_SIZE]) {
    static const struct gs_schema_folder nothing = {0};
    const struct gs_deployment baseline = {.folder = &nothing, .stored = deployment->stored, .removed = &nothing};
    if (!deployment->stored->has_revisions && deployment->returns_to.length == 0) {
        ret_id[0] = '\0';
        return store_singly(client, deployment);
    }
    struct gs_buffer history = {0};
    uint32_t lost = 0;
    const bool has_changes = count_changes(deployment, &lost) > 0;
    bool is_ok = gs_revision_read_history(client, &history);
    if (is_ok && lost > 0 && deployment->records_baseline &&
        gs_revision_current(gs_contents_of(&history)).length == 0) {
        is_ok =
            deploy(client, &baseline, (struct gs_slice){0}, true, ret_id) && gs_revision_read_history(client, &history);
    }
    is_ok = is_ok && deploy(client, deployment, gs_revision_current(gs_contents_of(&history)), has_changes, ret_id);
    gs_buffer_close(&history);
    return is_ok || (client->answer.status == 412 && accept_if_in_force(client, ret_id));
}
