#include "node/cli/backend/schema_client.h"

#include "node/base/items.h"
#include "node/cli/backend/schema_location.h"
#include "node/cli/show.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { TARGET_SIZE = 256, REFUSAL_SIZE = 512 };

void gs_schema_client_close(struct gs_schema_client *client) {
    gs_http_client_free(client->http);
    gs_buffer_close(&client->answer.body);
    gs_buffer_close(&client->response);
}

bool gs_schema_client_fail(struct gs_schema_client *client, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(client->error, sizeof client->error, format, arguments);
    va_end(arguments);
    return false;
}

static struct gs_slice response_text(const struct gs_schema_client *client, const char *name) {
    const struct gs_slice text = gs_map_text(gs_contents_of(&client->response), name);
    return text.length > 0 ? text : gs_characters_of("");
}

/* `line` is 0 if it is unknown. */
static bool fail_with_response(struct gs_schema_client *client, const char *subject, unsigned long line) {
    const struct gs_slice field = response_text(client, "field");
    char refusal[REFUSAL_SIZE];
    char position[32];
    (void)snprintf(position, sizeof position, ", line %lu", line);
    gs_http_answer_refusal(&client->answer, refusal, sizeof refusal);
    return gs_schema_client_fail(client, "%s%s%s%.*s: %s", subject, line > 0 ? position : "",
                                 field.length > 0 ? ", " : "", (int)field.length, (const char *)field.bytes, refusal);
}

bool gs_schema_client_send(struct gs_schema_client *client, const char *method, const char *target,
                           struct gs_slice body) {
    struct gs_problem problem = {0};
    struct gs_http_answer *answer = &client->answer;
    const bool is_json =
        gs_http_client_json(client->http, method, target, body, answer, &client->response, &problem) == 0;
    if (answer->status == 0) {
        return gs_schema_client_fail(client, "%s", problem.detail);
    }
    return (is_json && answer->status == 200) || answer->status == 204 || fail_with_response(client, client->url, 0);
}

/* An empty name addresses the list. */
static bool call(struct gs_schema_client *client, const char *method, const struct gs_schema_file *file,
                 const char *query, struct gs_slice body) {
    char target[2 * TARGET_SIZE];
    (void)snprintf(target, sizeof target, "/%s%s%s%s", file->kind == GS_FILE_TYPE ? "schema" : "actions",
                   file->name[0] != '\0' ? "/" : "", file->name, query);
    return gs_schema_client_send(client, method, target, body);
}

static bool is_absent(const struct gs_schema_client *client, enum gs_file_kind kind) {
    return client->answer.status == 404 &&
           (kind == GS_FILE_TYPE ? gs_slice_is(response_text(client, "field"), "aggregateType")
                                 : response_text(client, "code").length > 0);
}

/* Nothing is stored under an invalid name either. The PUT reports that error, with the file. */
static bool is_not_stored(const struct gs_schema_client *client, enum gs_file_kind kind) {
    return is_absent(client, kind) || client->answer.status == 400;
}

/* Adds the stored version of `file`, if there is one, to `stored`. */
static bool get(struct gs_schema_client *client, const struct gs_schema_file *file, struct gs_schema_folder *stored) {
    if (!call(client, "GET", file, "", (struct gs_slice){0})) {
        return is_not_stored(client, file->kind);
    }
    gs_schema_folder_add(stored, file->kind, gs_characters_of(file->name), gs_contents_of(&client->response));
    return true;
}

static bool add_item(struct gs_schema_client *client, enum gs_file_kind kind, struct gs_slice item,
                     struct gs_schema_folder *stored) {
    if (kind == GS_FILE_TYPE) {
        gs_schema_folder_add(stored, kind, gs_map_text(item, "aggregateType"), gs_map_get(item, "schema"));
        return true;
    }
    char name[TARGET_SIZE];
    gs_show_text(item, "name", name, sizeof name);
    return get(client, &(struct gs_schema_file){.kind = kind, .name = name}, stored);
}

bool gs_schema_client_list(struct gs_schema_client *client, enum gs_file_kind kind, struct gs_schema_folder *stored) {
    if (!call(client, "GET", &(struct gs_schema_file){.kind = kind, .name = ""}, "", (struct gs_slice){0})) {
        return false;
    }
    struct gs_buffer list = client->response;
    bool is_ok = true;
    client->response = (struct gs_buffer){0};
    for (struct gs_items items = gs_items_of(gs_map_get(gs_contents_of(&list), "items"));
         is_ok && gs_items_next(&items);) {
        is_ok = add_item(client, kind, items.value, stored);
    }
    gs_buffer_close(&list);
    return is_ok;
}

/* Writes the path of the file that contains the member `field` of the definition. Returns true for a JSON file. */
static bool find_file(const char *directory, const struct gs_schema_file *file, struct gs_slice field,
                      char ret_path[PATH_MAX]) {
    const struct gs_slice name = gs_characters_of(file->name);
    const size_t prefix = strlen("/lib/");
    if (field.length > prefix && memcmp(field.bytes, "/lib/", prefix) == 0) {
        (void)gs_schema_folder_path(directory, GS_FILE_LIBRARY,
                                    gs_slice_make(field.bytes + prefix, field.length - prefix), ".lua", ret_path, NULL);
        return false;
    }
    const bool is_lua = file->kind == GS_FILE_TYPE ? gs_slice_is(field, "/check")
                                                   : field.length == 0 || field.bytes[0] != '/' ||
                                                         gs_slice_is(field, "/source") || gs_slice_is(field, "/lib");
    if (is_lua && gs_schema_folder_path(directory, file->kind, name, ".lua", ret_path, NULL) == 0 &&
        access(ret_path, F_OK) == 0) {
        return false;
    }
    (void)gs_schema_folder_path(directory, file->kind, name, ".json", ret_path, NULL);
    return true;
}

static bool fail_in_file(struct gs_schema_client *client, const struct gs_schema_file *file) {
    const struct gs_slice field = response_text(client, "field");
    const struct gs_slice text = response_text(client, "detail");
    struct gs_lua_location location;
    char path[PATH_MAX];
    char detail[REFUSAL_SIZE];
    if (client->directory == NULL) {
        (void)snprintf(path, sizeof path, "%s%s", gs_schema_file_label(file), file->name);
        return fail_with_response(client, path, 0);
    }
    if (find_file(client->directory, file, field, path)) {
        return fail_with_response(client, path, gs_schema_locate_member(path, field));
    }
    (void)snprintf(detail, sizeof detail, "%.*s", (int)text.length, (const char *)text.bytes);
    return gs_schema_locate_lua(client->directory, file, detail, &location)
               ? gs_schema_client_fail(client, "%s:%lu: %s", location.path, location.line, location.message)
               : fail_with_response(client, path, 0);
}

bool gs_schema_client_put(struct gs_schema_client *client, const struct gs_schema_file *file, bool is_dry_run) {
    struct gs_buffer body = {0};
    char query[32];
    (void)snprintf(query, sizeof query, "?dryRun=%s%s", is_dry_run ? "true" : "false",
                   client->is_forced && file->kind == GS_FILE_TYPE ? "&force=true" : "");
    gs_json_write(file->definition, &body);
    gs_http_client_mark_lenient(client->http, is_dry_run); /* the caller analyzes the files together */
    const bool is_ok = call(client, "PUT", file, query, gs_contents_of(&body)) ||
                       (client->answer.status != 0 && fail_in_file(client, file));
    gs_http_client_mark_lenient(client->http, false);
    gs_buffer_close(&body);
    return is_ok;
}

bool gs_schema_client_delete(struct gs_schema_client *client, const struct gs_schema_file *file) {
    return call(client, "DELETE", file, "", (struct gs_slice){0}) || is_not_stored(client, file->kind);
}
