#include "node/cli/import_export/import_known.h"

#include "node/cli/backend/schema_text.h"

#include <globalstate/json.h>

#include <stdio.h>

enum { DEPTH = GS_VALUE_DEPTH_MAX + 8, SAMPLE_SIZE = 20, NAMES_MAX = 256 };

int gs_import_ask(struct gs_http_client *client, const char *url, const char *path, struct gs_buffer *ret_value,
                  long *ret_status, struct gs_problem *problem) {
    struct gs_http_answer answer = {0};
    int error = gs_http_client_call(client, "GET", path, (struct gs_slice){0}, NULL, &answer, problem);
    *ret_status = answer.status;
    if (error == 0 && answer.status == 200) {
        error = gs_json_parse((const char *)answer.body.bytes, answer.body.length, DEPTH, ret_value, problem);
        error = error != 0 ? GS_EINVAL : 0;
    } else if (error == 0 && answer.status != 404) {
        char why[GS_PROBLEM_DETAIL_MAX];
        gs_http_answer_refusal(&answer, why, sizeof why);
        error = gs_problem_set(problem, GS_EINVAL, "", "%s returned %s", url, why);
    }
    gs_buffer_close(&answer.body);
    return error;
}

/* A token that is limited to some aggregates of the type may read the schema only in the list of all schemas. Leaves
 * the schema in `document`, and 200 or 404 in `ret_status`. */
static int find_listed(struct gs_http_client *client, const char *url, const char *type, struct gs_buffer *document,
                       long *ret_status, struct gs_problem *problem) {
    struct gs_buffer list = {0};
    struct gs_reader reader;
    int error = gs_import_ask(client, url, "/schema", &list, ret_status, problem);
    struct gs_slice items = gs_map_get(gs_slice_make(list.bytes, error == 0 ? list.length : 0), "items");
    gs_reader_init(&reader, items.bytes, items.length);
    reader.nodes_left = UINT32_MAX;
    *ret_status = 404;
    for (uint32_t left = gs_value_kind(items) == GS_KIND_ARRAY ? gs_read_array(&reader, UINT32_MAX) : 0; left > 0;
         left--) {
        struct gs_slice item = gs_skip_value(&reader);
        if (gs_slice_is(gs_map_text(item, "aggregateType"), type)) {
            struct gs_slice schema = gs_map_get(item, "schema");
            gs_buffer_append(document, schema.bytes, schema.length);
            *ret_status = 200;
        }
    }
    gs_buffer_close(&list);
    return error != 0 ? error : document->failed;
}

/* Leaves `document` empty if the type has no schema. */
static int fetch_schema(struct gs_http_client *client, const char *url, const char *type, struct gs_buffer *document,
                        struct gs_problem *problem) {
    char path[160];
    long status = 0;
    snprintf(path, sizeof path, "/schema/%s", type);
    int error = gs_import_ask(client, url, path, document, &status, problem);
    if (status == 403) {
        *problem = (struct gs_problem){0};
        error = find_listed(client, url, type, document, &status, problem);
    }
    return error;
}

/* All rows are converted by one schema, so every shard must have the first one's. */
static int compare_schema(const struct gs_import_known *known, struct gs_http_client *client,
                          const struct gs_shards *shards, const char *type, struct gs_problem *problem) {
    struct gs_buffer document = {0};
    int error = fetch_schema(client, shards->url, type, &document, problem);
    if (error == 0 && !gs_schema_text_equal(gs_slice_make(known->document.bytes, known->document.length),
                                            gs_slice_make(document.bytes, document.length))) {
        error = gs_problem_set(problem, GS_EINVAL, "",
                               "the schema of %s differs from that in shard %u; run globalstate schema apply first",
                               type, shards->first);
    }
    gs_buffer_close(&document);
    return error;
}

static int read_schema(struct gs_import_known *known, struct gs_http_client *client, const char *url, const char *type,
                       struct gs_problem *problem) {
    int error = fetch_schema(client, url, type, &known->document, problem);
    if (error == 0 && known->document.length > 0) {
        struct gs_slice document = gs_slice_make(known->document.bytes, known->document.length);
        error = gs_schema_read(document, &known->arena, &known->schema, problem);
        error = error != 0 ? error : gs_schema_inherit(&known->schema, gs_map_get(document, "storedAs"), &known->arena);
        known->has_schema = error == 0;
        known->is_volatile = gs_slice_is(gs_map_text(gs_map_get(document, "lifetime"), "kind"), "volatile");
    }
    return error;
}

static struct gs_schema_field *find(struct gs_schema_field *fields, uint32_t count, struct gs_slice name) {
    for (uint32_t i = 0; i < count; i++) {
        if (gs_slice_compare(fields[i].path.names[0], name) == 0) {
            return &fields[i];
        }
    }
    return NULL;
}

/* Adds a state's new field names, and tracks which fields are always text. */
static int add_names(struct gs_import_known *known, struct gs_schema_field *fields, struct gs_slice state) {
    struct gs_reader reader;
    gs_reader_init(&reader, state.bytes, state.length);
    reader.nodes_left = UINT32_MAX;
    for (uint32_t left = gs_read_map(&reader, UINT32_MAX); left > 0 && known->names.count < NAMES_MAX; left--) {
        struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        bool is_text = gs_value_kind(gs_skip_value(&reader)) == GS_KIND_STR;
        struct gs_schema_field *field = find(fields, known->names.count, name);
        if (field != NULL) {
            field->value = is_text ? field->value : GS_SCHEMA_ANY;
            continue;
        }
        struct gs_slice *names = gs_arena_alloc(&known->arena, sizeof *names);
        const void *copy = gs_arena_copy(&known->arena, name.bytes, name.length);
        if (names == NULL || copy == NULL) {
            return GS_ENOMEM;
        }
        *names = gs_slice_make(copy, name.length);
        fields[known->names.count] = (struct gs_schema_field){.path = {.depth = 1, .names = names},
                                                              .type = GS_TYPE_REGISTER,
                                                              .value = is_text ? GS_SCHEMA_STRING : GS_SCHEMA_ANY};
        known->names.count++;
    }
    return 0;
}

/* Samples some existing aggregates. The import continues without them if the token may not read them. */
static int sample_aggregates(struct gs_import_known *known, struct gs_schema_field *fields,
                             struct gs_http_client *client, const char *url, const char *type, struct gs_sheet_ids *ids,
                             struct gs_problem *problem) {
    char path[160];
    long status = 0;
    struct gs_buffer page = {0};
    snprintf(path, sizeof path, "/state/%s?limit=%d", type, SAMPLE_SIZE);
    int error = gs_import_ask(client, url, path, &page, &status, problem);
    struct gs_slice items = gs_map_get(gs_slice_make(page.bytes, page.length), "items");
    struct gs_reader reader;
    gs_reader_init(&reader, items.bytes, items.length);
    reader.nodes_left = UINT32_MAX;
    known->names.fields = fields;
    for (uint32_t left = error == 0 && gs_value_kind(items) == GS_KIND_ARRAY ? gs_read_array(&reader, UINT32_MAX) : 0;
         left > 0 && error == 0; left--) {
        struct gs_slice item = gs_skip_value(&reader);
        gs_sheet_ids_know(ids, gs_map_text(item, "aggregateId"));
        error = add_names(known, fields, gs_map_get(item, "state"));
    }
    gs_buffer_close(&page);
    return error == GS_EINVAL ? 0 : error;
}

int gs_import_known_read(struct gs_import_known *known, const struct gs_shards *shards, const char *type,
                         struct gs_sheet_ids *ids, struct gs_problem *problem) {
    struct gs_schema_field *fields = gs_arena_alloc(&known->arena, NAMES_MAX * sizeof *fields);
    struct gs_http_client *client = fields != NULL ? gs_http_client_new(shards->url, shards->token) : NULL;
    if (client == NULL) {
        return GS_ENOMEM;
    }
    gs_http_client_limit(client, GS_IMPORT_ASK_S);
    int error = 0;
    for (uint32_t i = shards->first; i < shards->end && error == 0; i++) {
        struct gs_problem cause = {0};
        gs_http_client_name_shard(client, (struct gs_shard){i, shards->count});
        error = i == shards->first ? read_schema(known, client, shards->url, type, &cause)
                                   : compare_schema(known, client, shards, type, &cause);
        error = error != 0 ? error : sample_aggregates(known, fields, client, shards->url, type, ids, &cause);
        if (error != 0 && cause.code != 0 && shards->count > 0) {
            gs_problem_set(problem, error, "", "shard %u: %s", i, cause.detail);
        } else if (error != 0) {
            *problem = cause;
        }
    }
    gs_http_client_free(client);
    return error;
}

void gs_import_known_close(struct gs_import_known *known) {
    gs_buffer_close(&known->document);
    gs_arena_close(&known->arena);
}
