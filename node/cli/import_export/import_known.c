#include "node/cli/import_export/import_known.h"

#include "node/base/items.h"
#include "node/cli/backend/schema_text.h"
#include "node/cli/request.h"
#include "node/cli/show.h"

#include <globalstate/json.h>

enum { SAMPLE_SIZE = 20, NAMES_MAX = 256 };

int gs_import_check(const struct gs_cli_client *client, struct gs_problem *problem) {
    const long status = client->answer.status;
    if (status == 404 || (status == 200 && client->json.length > 0)) {
        return 0;
    }
    if (status == 0 || status == 200) {
        *problem = client->problem;
        return status == 0 ? problem->code : GS_EINVAL;
    }
    char why[GS_PROBLEM_DETAIL_MAX];
    gs_http_answer_refusal(&client->answer, why, sizeof why);
    return gs_problem_set(problem, GS_EINVAL, "", "%s returned %s", client->shards->url, why);
}

/* Leaves `document` empty if the type has no schema. */
static int fetch_schema(struct gs_cli_client *client, const char *type, struct gs_buffer *document,
                        struct gs_problem *problem) {
    const long status = gs_cli_send(client, "GET", NULL, "/schema/%s", type);
    struct gs_slice schema = status == 200 ? client->json : (struct gs_slice){0};
    /* A token that is limited to some aggregates of the type may read the schema only in the list of all schemas. */
    if (status == 403 && gs_cli_send(client, "GET", NULL, "/schema") == 200) {
        for (struct gs_items each = gs_show_items(client->json, "items"); gs_items_next(&each);) {
            if (gs_slice_is(gs_map_text(each.value, "aggregateType"), type)) {
                schema = gs_map_get(each.value, "schema");
            }
        }
    }
    gs_buffer_append(document, schema.bytes, schema.length);
    return gs_import_check(client, problem);
}

/* All rows are converted by one schema, so every shard must have the first one's. */
static int compare_schema(const struct gs_import_known *known, struct gs_cli_client *client,
                          const struct gs_shards *shards, const char *type, struct gs_problem *problem) {
    struct gs_buffer document = {0};
    int error = fetch_schema(client, type, &document, problem);
    if (error == 0 && !gs_schema_text_equal(gs_slice_make(known->document.bytes, known->document.length),
                                            gs_slice_make(document.bytes, document.length))) {
        error = gs_problem_set(problem, GS_EINVAL, "",
                               "the schema of %s differs from that in shard %u; run globalstate schema apply first",
                               type, shards->first);
    }
    gs_buffer_close(&document);
    return error;
}

static int read_schema(struct gs_import_known *known, struct gs_cli_client *client, const char *type,
                       struct gs_problem *problem) {
    int error = fetch_schema(client, type, &known->document, problem);
    if (error == 0 && known->document.length > 0) {
        struct gs_slice document = gs_slice_make(known->document.bytes, known->document.length);
        error = gs_schema_read(document, &known->arena, &known->schema, problem);
        if (error == 0) {
            gs_schema_inherit(&known->schema, gs_map_get(document, "storedAs"), &known->arena);
        }
        known->has_schema = error == 0;
        known->has_homes = gs_slice_is(gs_map_text(document, "writes"), "home");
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
static void add_names(struct gs_import_known *known, struct gs_schema_field *fields, struct gs_slice state) {
    for (struct gs_items each = gs_items_of(state); known->names.count < NAMES_MAX && gs_items_next(&each);) {
        struct gs_slice name = each.name;
        bool is_text = gs_value_kind(each.value) == GS_KIND_STR;
        struct gs_schema_field *field = find(fields, known->names.count, name);
        if (field != NULL) {
            field->value = is_text ? field->value : GS_SCHEMA_ANY;
            continue;
        }
        struct gs_slice *names = gs_arena_alloc(&known->arena, sizeof *names);
        const void *copy = gs_arena_copy(&known->arena, name.bytes, name.length);
        *names = gs_slice_make(copy, name.length);
        fields[known->names.count] = (struct gs_schema_field){.path = {.depth = 1, .names = names},
                                                              .type = GS_TYPE_REGISTER,
                                                              .value = is_text ? GS_SCHEMA_STRING : GS_SCHEMA_ANY};
        known->names.count++;
    }
}

/* Samples some existing aggregates. The import continues without them if the token may not read them. */
static int sample_aggregates(struct gs_import_known *known, struct gs_schema_field *fields,
                             struct gs_cli_client *client, const char *type, struct gs_sheet_ids *ids,
                             struct gs_problem *problem) {
    (void)gs_cli_send(client, "GET", NULL, "/state/%s?limit=%d", type, SAMPLE_SIZE);
    int error = gs_import_check(client, problem);
    known->names.fields = fields;
    known->may_have_aggregates |= error != 0 || gs_show_items(client->json, "items").left > 0;
    for (struct gs_items each = gs_show_items(client->json, "items"); error == 0 && gs_items_next(&each);) {
        gs_sheet_ids_know(ids, gs_map_text(each.value, "aggregateId"));
        add_names(known, fields, gs_map_get(each.value, "state"));
    }
    return error == GS_EINVAL ? 0 : error;
}

int gs_import_known_read(struct gs_import_known *known, const struct gs_shards *shards, const char *type,
                         struct gs_sheet_ids *ids, struct gs_problem *problem) {
    struct gs_schema_field *fields = gs_arena_alloc(&known->arena, NAMES_MAX * sizeof *fields);
    struct gs_shards visited = *shards;
    struct gs_cli_client client = {.shards = &visited, .timeout_s = GS_IMPORT_ASK_S};
    int error = 0;
    for (uint32_t i = shards->first; i < shards->end && error == 0; i++) {
        struct gs_problem cause = {0};
        visited.current = (struct gs_shard){i, shards->count};
        error = i == shards->first ? read_schema(known, &client, type, &cause)
                                   : compare_schema(known, &client, shards, type, &cause);
        error = error != 0 ? error : sample_aggregates(known, fields, &client, type, ids, &cause);
        if (error != 0 && cause.code != 0 && shards->count > 0) {
            gs_problem_set(problem, error, "", "shard %u: %s", i, cause.detail);
        } else if (error != 0) {
            *problem = cause;
        }
    }
    gs_cli_client_close(&client);
    return error;
}

void gs_import_known_read_regions(struct gs_import_known *known, const struct gs_shards *shards) {
    struct gs_cli_client client = {.shards = shards, .timeout_s = GS_IMPORT_ASK_S};
    if (gs_cli_send(&client, "GET", NULL, "/cluster") == 200) {
        gs_buffer_append(&known->cluster, client.json.bytes, client.json.length);
    }
    gs_cli_client_close(&client);
}

bool gs_import_known_has_region(const struct gs_import_known *known, struct gs_slice name) {
    const struct gs_slice cluster = gs_contents_of(&known->cluster);
    bool has = cluster.length == 0 || gs_slice_compare(gs_map_text(cluster, "region"), name) == 0;
    for (struct gs_items each = gs_show_items(cluster, "peers"); !has && gs_items_next(&each);) {
        has = gs_slice_compare(gs_map_text(each.value, "region"), name) == 0;
    }
    return has;
}

void gs_import_known_close(struct gs_import_known *known) {
    gs_buffer_close(&known->cluster);
    gs_buffer_close(&known->document);
    gs_arena_close(&known->arena);
}
