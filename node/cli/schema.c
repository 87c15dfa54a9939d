/* `globalstate schema apply DIR` and `globalstate schema export DIR`: schemas as files under version control.
 *
 * `apply` validates every changed schema with a dry run, in every shard, before it stores the first one. It never
 * deletes a schema. */
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/options.h"
#include "node/cli/regions.h"
#include "node/cli/schema_folder.h"
#include "node/cli/schema_shards.h"
#include "node/cli/schema_text.h"

#include <globalstate/codec.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { RESPONSE_DEPTH_MAX = GS_VALUE_DEPTH_MAX + 8, PATH_SIZE = 256 };

struct session {
    const char *directory, *url;
    bool is_dry_run, is_forced;
    struct gs_shards shards;
    struct gs_buffer lists[GS_SHARDS_MAX]; /* each shard's response to GET /schema */
    struct gs_http_client *client;
    struct gs_http_answer answer;
    struct gs_buffer response; /* the last one, as a canonical value */
};

/* Iterates over a canonical array. */
struct items {
    struct gs_reader reader;
    uint32_t left;
};

static struct items items_of(struct gs_slice map, const char *name) {
    struct gs_slice array = gs_map_get(map, name);
    struct items items;
    gs_reader_init(&items.reader, array.bytes, array.length);
    items.reader.nodes_left = UINT32_MAX;
    items.left = gs_value_kind(array) == GS_KIND_ARRAY ? gs_read_array(&items.reader, UINT32_MAX) : 0;
    return items;
}

static bool next_item(struct items *items, struct gs_slice *ret_item) {
    if (items->left == 0) {
        return false;
    }
    items->left--;
    *ret_item = gs_skip_value(&items->reader);
    return items->reader.error == 0;
}

static struct gs_slice response_of(const struct session *session) {
    return gs_slice_make(session->response.bytes, session->response.length);
}

/* Returns the exit status. `subject` begins the error message. A GET may also have the result 404. */
static int call(struct session *session, const char *subject, const char *method, const char *path,
                struct gs_slice body) {
    struct gs_problem problem = {0};
    struct gs_http_answer *answer = &session->answer;
    session->response.length = 0;
    gs_http_client_name_shard(session->client, session->shards.current);
    if (gs_http_client_call(session->client, method, path, body, NULL, answer, &problem) != 0) {
        return gs_cli_fail("schema", "%s", problem.detail);
    }
    bool is_json = gs_json_parse((const char *)answer->body.bytes, answer->body.length, RESPONSE_DEPTH_MAX,
                                 &session->response, &problem) == 0;
    session->response.length = is_json ? session->response.length : 0;
    struct gs_slice field = gs_map_text(response_of(session), "field");
    bool is_absent = answer->status == 404 && body.length == 0 && gs_slice_is(field, "aggregateType");
    if (is_json && (answer->status == 200 || is_absent)) {
        return 0;
    }
    char refusal[512];
    gs_http_answer_refusal(answer, refusal, sizeof refusal);
    return gs_cli_fail("schema", "%s%s%.*s: %s", subject, field.length > 0 ? ", " : "", (int)field.length,
                       field.length > 0 ? (const char *)field.bytes : "", refusal);
}

static int put(struct session *session, const struct gs_schema_file *file, bool is_dry_run) {
    struct gs_buffer body = {0};
    char path[PATH_SIZE];
    char name[PATH_SIZE];
    (void)snprintf(name, sizeof name, "%s.json", file->type);
    (void)snprintf(path, sizeof path, "/schema/%s?dryRun=%s&force=%s", file->type, is_dry_run ? "true" : "false",
                   session->is_forced ? "true" : "false");
    gs_json_write(file->schema, &body);
    int status = body.failed != 0 ? gs_cli_fail("schema", "out of memory")
                                  : call(session, name, "PUT", path, gs_slice_make(body.bytes, body.length));
    gs_buffer_close(&body);
    return status;
}

static unsigned long long count_of(struct gs_slice map, const char *name) {
    struct gs_slice value = gs_map_get(map, name);
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return gs_read_uint(&reader);
}

static void print_text(const char *before, struct gs_slice map, const char *name, const char *after) {
    struct gs_slice text = gs_map_text(map, name);
    gs_print("%s%.*s%s", before, (int)text.length, text.length > 0 ? (const char *)text.bytes : "", after);
}

static void print_contradictions(struct gs_slice result) {
    struct gs_slice item;
    struct gs_slice violation;
    struct gs_slice complete = gs_map_get(result, "complete");
    struct gs_reader reader;
    gs_reader_init(&reader, complete.bytes, complete.length);
    const bool is_complete = gs_read_bool(&reader);
    if (count_of(result, "contradicting") > 0 || !is_complete) {
        gs_print("  %llu of %llu aggregates contradict this schema%s\n", count_of(result, "contradicting"),
                 count_of(result, "checked"), is_complete ? "" : "; the time limit ended the scan");
    }
    for (struct items aggregates = items_of(result, "contradictions"); next_item(&aggregates, &item);) {
        for (struct items violations = items_of(item, "violations"); next_item(&violations, &violation);) {
            print_text("    ", item, "aggregateId", " ");
            print_text("", violation, "path", ": ");
            print_text("", violation, "detail", "");
            gs_print("\n");
        }
    }
    for (struct items warnings = items_of(result, "warnings"); next_item(&warnings, &item);) {
        print_text("  warning: ", item, "detail", "");
        gs_print("\n");
    }
}

/* Prints what storing the file would change. */
static int plan(struct session *session, const struct gs_schema_file *file, bool *ret_differs) {
    struct gs_buffer differences = {0};
    char path[PATH_SIZE];
    (void)snprintf(path, sizeof path, "/schema/%s", file->type);
    int status = call(session, session->url, "GET", path, (struct gs_slice){0});
    const bool is_new = session->answer.status == 404;
    if (status == 0) {
        gs_schema_text_compare(is_new ? (struct gs_slice){0} : response_of(session), file->schema, &differences);
        status = differences.failed != 0 ? gs_cli_fail("schema", "out of memory") : 0;
    }
    *ret_differs = status == 0 && (is_new || differences.length > 0);
    status = *ret_differs ? put(session, file, true) : status;
    if (status == 0 && *ret_differs) {
        gs_shard_print_label(session->shards.current);
        gs_print("%s: %s\n", file->type, is_new ? "new" : "changed");
        gs_print_lines(stdout, gs_slice_make(differences.bytes, differences.length));
        print_contradictions(response_of(session));
    }
    gs_buffer_close(&differences);
    return status;
}

/* Fills `lists`. The caller checks for failed shards. */
static void read_lists(struct session *session) {
    while (gs_shards_next(&session->shards)) {
        struct gs_buffer *list = &session->lists[session->shards.current.index];
        gs_shards_record(&session->shards, call(session, session->url, "GET", "/schema", (struct gs_slice){0}));
        *list = session->response;
        session->response = (struct gs_buffer){0};
    }
}

static int plan_shard(struct session *session, const struct gs_schema_folder *folder, bool *differs) {
    int status = 0;
    for (uint32_t i = 0; i < folder->count && status == 0; i++) {
        status = plan(session, &folder->files[i], &differs[i]);
    }
    return status;
}

static int store_shard(struct session *session, const struct gs_schema_folder *folder, const bool *differs) {
    uint32_t count = 0;
    int status = 0;
    for (uint32_t i = 0; i < folder->count && status == 0; i++) {
        count += differs[i] ? 1 : 0;
        if (differs[i] && !session->is_dry_run && (status = put(session, &folder->files[i], false)) == 0) {
            gs_shard_print_label(session->shards.current);
            gs_print("%s: applied\n", folder->files[i].type);
        }
    }
    if (status == 0) {
        gs_shard_print_label(session->shards.current);
        gs_print("%u %s, %u unchanged\n", (unsigned)count, session->is_dry_run ? "to apply (dry run)" : "applied",
                 (unsigned)(folder->count - count));
    }
    return status;
}

/* `differs` has a row for each shard, with an element for each file. */
static int apply_files(struct session *session, const struct gs_schema_folder *folder, bool *differs) {
    struct gs_shards *shards = &session->shards;
    int status = gs_shards_select_all(shards);
    while (status == 0 && gs_shards_next(shards)) {
        gs_shards_record(shards, plan_shard(session, folder, &differs[(size_t)shards->current.index * folder->count]));
    }
    if (shards->failed != 0) {
        char list[GS_SHARDS_LIST_SIZE];
        status = !gs_shards_are_several(shards)
                     ? 1
                     : gs_cli_fail("schema", "no shard was changed, because the validation failed on %s",
                                   gs_shards_list(shards->failed, list));
    }
    while (status == 0 && gs_shards_next(shards)) {
        gs_shards_record(shards, store_shard(session, folder, &differs[(size_t)shards->current.index * folder->count]));
    }
    status = status != 0 ? status : gs_shards_finish(shards, GS_SHARDS_REPEAT);
    if (status == 0 && gs_shards_are_several(shards)) { /* types without a file may still differ, which is a warning */
        read_lists(session);
        (void)(shards->failed == 0 ? gs_schema_shards_report(shards, session->lists) : 0);
    }
    return status;
}

static int apply(struct session *session) {
    struct gs_schema_folder folder = {0};
    struct gs_problem problem = {0};
    bool *differs = NULL;
    int status = 0;
    if (gs_schema_folder_read(session->directory, &folder, &problem) != 0) {
        status = gs_cli_fail("schema", "%s", problem.detail);
    } else if (folder.count == 0) {
        gs_print("%s has no TYPE.json files, such as player.json\n", session->directory);
    } else if ((differs = calloc((size_t)GS_SHARDS_MAX * folder.count, sizeof *differs)) == NULL) {
        status = gs_cli_fail("schema", "out of memory");
    } else {
        status = apply_files(session, &folder, differs);
    }
    free(differs);
    gs_schema_folder_close(&folder);
    return status;
}

/* Reads the schemas, which must be the same in all selected shards. Returns the exit status. */
static int read_common(struct session *session) {
    int status = gs_shards_select_all(&session->shards);
    if (status == 0) {
        read_lists(session);
        status = gs_shards_finish(&session->shards, "no file was written");
    }
    if (status == 0 && gs_schema_shards_report(&session->shards, session->lists) > 0) {
        status = gs_cli_fail("schema", "no file was written, because the shards have different schemas; export one "
                                       "shard with --shard, and apply that directory to all shards");
    }
    return status;
}

static int export_all(struct session *session) {
    struct gs_problem problem = {0};
    struct gs_slice item;
    uint32_t counts[2] = {0}; /* unchanged, written */
    int status = read_common(session);
    const struct gs_buffer *list = &session->lists[session->shards.first];
    if (status == 0 && mkdir(session->directory, 0777) != 0 && errno != EEXIST) {
        status = gs_cli_fail("schema", "cannot create %s: %s", session->directory, strerror(errno));
    }
    for (struct items items = items_of(gs_slice_make(list->bytes, list->length), "items");
         status == 0 && next_item(&items, &item);) {
        bool is_written = false;
        if (gs_schema_folder_write(session->directory, gs_map_text(item, "aggregateType"), gs_map_get(item, "schema"),
                                   &is_written, &problem) != 0) {
            status = gs_cli_fail("schema", "%s", problem.detail);
        }
        counts[is_written ? 1 : 0]++;
    }
    if (status == 0) {
        gs_print("%s: %u written, %u unchanged\n", session->directory, (unsigned)counts[1], (unsigned)counts[0]);
    }
    return status;
}

int gs_cli_schema(int argc, char **argv) {
    struct session session = {.url = "http://127.0.0.1:8087", .shards = {.command = "schema"}};
    const char *token_file = NULL;
    const char *words[2] = {"", ""};
    uint32_t count = 0;
    struct gs_option options[] = {
        {"dry-run", NULL, 1, 0, "apply: print the differences and contradictions, and store nothing"},
        {"force", NULL, 1, 0, "apply: accept a schema that would fail with rename_conflict"},
        {"url", &session.url, 1, 0, "node URL (default http://127.0.0.1:8087)"},
        {"token-file", &token_file, 1, 0, "file containing a JWT; apply requires scope admin"},
        {"shard", &session.shards.option, 1, 0, GS_SHARD_HELP_ALL},
        {NULL, NULL, 0, 0, NULL},
    };
    int parsed =
        gs_options_parse("schema", "apply|export DIR [--dry-run] [--force] [--url URL] [--token-file FILE] [--shard I]",
                         argc, argv, options, words, 2, &count);
    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    const bool applies = strcmp(words[0], "apply") == 0;
    if (count != 2 || (!applies && strcmp(words[0], "export") != 0)) {
        return gs_cli_usage("schema", "specify apply or export, and a directory: globalstate schema apply schemas/");
    }
    session.directory = words[1];
    session.is_dry_run = options[0].count > 0;
    session.is_forced = options[1].count > 0;
    if (!applies && (session.is_dry_run || session.is_forced)) {
        return gs_cli_usage("schema", "--dry-run and --force are options of apply");
    }
    struct gs_buffer token = {0};
    if (gs_region_token("schema", token_file, &token) != 0) {
        return 1;
    }
    session.shards.url = session.url;
    session.shards.token = (const char *)token.bytes;
    session.client = gs_http_client_new(session.url, (const char *)token.bytes);
    int status = session.client == NULL ? gs_cli_fail("schema", "out of memory")
                 : applies              ? apply(&session)
                                        : export_all(&session);
    gs_http_client_free(session.client);
    for (uint32_t i = 0; i < GS_SHARDS_MAX; i++) {
        gs_buffer_close(&session.lists[i]);
    }
    gs_buffer_close(&session.answer.body);
    gs_buffer_close(&session.response);
    gs_buffer_close(&token);
    return status;
}
