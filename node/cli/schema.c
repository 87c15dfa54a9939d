/* `globalstate schema apply DIR` and `globalstate schema export DIR`: schemas and actions as files.
 *
 * `apply` validates every changed file with a dry run, in every shard, before it stores the first one. It never
 * deletes a schema or an action. With --strict, any warning prevents all changes. */
#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/generate/generate.h"
#include "node/cli/options.h"
#include "node/cli/regions.h"
#include "node/cli/schema_client.h"
#include "node/cli/schema_export.h"
#include "node/cli/schema_lint.h"
#include "node/cli/schema_shards.h"
#include "node/cli/schema_text.h"

#include <globalstate/codec.h>

#include <stdlib.h>
#include <string.h>

struct session {
    struct gs_schema_client client;
    bool is_dry_run, is_strict;
    uint32_t warning_count;
    struct gs_shards shards;
    struct gs_schema_folder lists[GS_SHARDS_MAX]; /* what each shard has stored */
};

/* Converts the result of a gs_schema_client function to an exit status. */
static int status_of(const struct session *session, bool is_ok) {
    return is_ok ? 0 : gs_cli_fail("schema", "%s", session->client.error);
}

static bool next_shard(struct session *session) {
    const bool has_next = gs_shards_next(&session->shards);
    gs_http_client_name_shard(session->client.http, session->shards.current);
    return has_next;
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

static void print_contradictions(struct session *session) {
    const struct gs_slice result = gs_contents_of(&session->client.response);
    struct gs_slice complete = gs_map_get(result, "complete");
    struct gs_reader reader;
    gs_reader_init(&reader, complete.bytes, complete.length);
    const bool is_complete = complete.length == 0 || gs_read_bool(&reader);
    if (count_of(result, "contradicting") > 0 || !is_complete) {
        gs_print("  %llu of %llu aggregates contradict this schema%s\n", count_of(result, "contradicting"),
                 count_of(result, "checked"), is_complete ? "" : "; the time limit ended the scan");
    }
    for (struct gs_items items = gs_items_of(gs_map_get(result, "contradictions")); gs_items_next(&items);) {
        for (struct gs_items each = gs_items_of(gs_map_get(items.value, "violations")); gs_items_next(&each);) {
            print_text("    ", items.value, "aggregateId", " ");
            print_text("", each.value, "path", ": ");
            print_text("", each.value, "detail", "");
            gs_print("\n");
        }
    }
    for (struct gs_items warnings = gs_items_of(gs_map_get(result, "warnings")); gs_items_next(&warnings);) {
        session->warning_count++;
        print_text("  warning: ", warnings.value, "detail", "");
        gs_print("\n");
    }
}

/* Prints what storing the file would change. */
static int plan(struct session *session, const struct gs_schema_file *file, bool *ret_differs) {
    struct gs_schema_folder stored = {0};
    struct gs_buffer differences = {0};
    int status = status_of(session, gs_schema_client_get(&session->client, file, &stored));
    const bool is_new = stored.count == 0;
    if (status == 0) {
        gs_schema_text_compare(is_new ? (struct gs_slice){0} : stored.files[0].definition, file->definition,
                               &differences);
        status = differences.failed != 0 ? gs_cli_fail("schema", "out of memory") : 0;
    }
    *ret_differs = status == 0 && (is_new || differences.length > 0);
    status = *ret_differs ? status_of(session, gs_schema_client_put(&session->client, file, true)) : status;
    if (status == 0 && *ret_differs) {
        gs_shard_print_label(session->shards.current);
        gs_print("%s%s: %s\n", gs_schema_file_label(file), file->name, is_new ? "new" : "changed");
        gs_print_lines(stdout, gs_contents_of(&differences));
        print_contradictions(session);
    }
    gs_buffer_close(&differences);
    gs_schema_folder_close(&stored);
    return status;
}

/* Fills `lists`. The caller checks for failed shards. */
static void read_lists(struct session *session) {
    while (next_shard(session)) {
        struct gs_schema_folder *list = &session->lists[session->shards.current.index];
        bool is_ok = gs_schema_client_list(&session->client, GS_FILE_TYPE, list);
        if (is_ok && !gs_schema_client_list(&session->client, GS_FILE_ACTION, list)) {
            is_ok = session->client.answer.status == 403;
            (void)(is_ok ? gs_cli_fail("schema", "warning: actions are omitted, because they require scope admin") : 0);
        }
        gs_shards_record(&session->shards, status_of(session, is_ok));
    }
}

/* Like a compiler's diagnostics, the traps go to standard error. */
static void warn_of_files(struct session *session, const struct gs_schema_folder *folder) {
    for (uint32_t i = 0; i < folder->warnings.count; i++) {
        gs_print("warning: %s\n", folder->warnings.texts[i]);
    }
    (void)fflush(stdout);
    for (uint32_t i = 0; i < folder->ignored.count; i++) {
        gs_print_to(stderr, "note: %s is ignored\n", folder->ignored.texts[i]);
    }
    for (uint32_t i = 0; i < folder->traps.count; i++) {
        gs_print_to(stderr, "warning: %s\n", folder->traps.texts[i]);
    }
    session->warning_count += folder->warnings.count + folder->traps.count;
}

/* An action whose file was removed stays callable, which is easy to overlook. */
static void warn_of_leftovers(struct session *session, const struct gs_schema_folder *folder) {
    const struct gs_schema_folder *stored = &session->lists[session->shards.first];
    for (uint32_t i = 0; i < stored->count; i++) {
        const struct gs_schema_file *file = &stored->files[i];
        if (file->kind == GS_FILE_ACTION && gs_schema_folder_find(folder, file) == NULL) {
            session->warning_count++;
            gs_print("warning: the action %s has no file; DELETE /actions/%s removes it\n", file->name, file->name);
        }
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
        if (differs[i] && !session->is_dry_run &&
            (status = status_of(session, gs_schema_client_put(&session->client, &folder->files[i], false))) == 0) {
            gs_shard_print_label(session->shards.current);
            gs_print("%s%s: applied\n", gs_schema_file_label(&folder->files[i]), folder->files[i].name);
        }
    }
    if (status == 0) {
        gs_shard_print_label(session->shards.current);
        gs_print("%u %s, %u unchanged\n", (unsigned)count, session->is_dry_run ? "to apply (dry run)" : "applied",
                 (unsigned)(folder->count - count));
    }
    return status;
}

static bool has_actions(const struct gs_schema_folder *folder) {
    return folder->count > 0 && folder->files[folder->count - 1].kind == GS_FILE_ACTION;
}

/* Prints the warnings of --strict before anything is stored, and returns the exit status. */
static int enforce(struct session *session, const struct gs_schema_folder *folder) {
    int status = 0;
    warn_of_files(session, folder);
    if (has_actions(folder)) {
        read_lists(session);
        status = gs_shards_finish(&session->shards, "nothing was stored");
        warn_of_leftovers(session, folder);
        for (uint32_t i = 0; i < GS_SHARDS_MAX; i++) {
            gs_schema_folder_close(&session->lists[i]);
        }
    }
    return status != 0 || session->warning_count == 0
               ? status
               : gs_cli_fail("schema", "nothing was stored, because --strict allows no warnings");
}

/* `differs` has a row for each shard, with an element for each file. */
static int apply_files(struct session *session, const struct gs_schema_folder *folder, bool *differs) {
    struct gs_shards *shards = &session->shards;
    int status = gs_shards_select_all(shards);
    while (status == 0 && next_shard(session)) {
        gs_shards_record(shards, plan_shard(session, folder, &differs[(size_t)shards->current.index * folder->count]));
    }
    if (shards->failed != 0) {
        char list[GS_SHARDS_LIST_SIZE];
        status = !gs_shards_are_several(shards)
                     ? 1
                     : gs_cli_fail("schema", "no shard was changed, because the validation failed on %s",
                                   gs_shards_list(shards->failed, list));
    }
    status = status == 0 && session->is_strict ? enforce(session, folder) : status;
    while (status == 0 && next_shard(session)) {
        gs_shards_record(shards, store_shard(session, folder, &differs[(size_t)shards->current.index * folder->count]));
    }
    status = status != 0 ? status : gs_shards_finish(shards, GS_SHARDS_REPEAT);
    if (!session->is_strict) {
        warn_of_files(session, folder);
    }
    if (status == 0 &&
        (has_actions(folder) || gs_shards_are_several(shards))) { /* what has no file only causes warnings */
        read_lists(session);
        (void)(shards->failed == 0 ? gs_schema_shards_report(shards, session->lists) : 0);
        warn_of_leftovers(session, folder);
    }
    return status;
}

static int apply(struct session *session) {
    struct gs_schema_folder folder = {0};
    struct gs_problem problem = {0};
    bool *differs = NULL;
    int status = 0;
    if (gs_schema_folder_read(session->client.directory, &folder, &problem) != 0) {
        warn_of_files(session, &folder);
        status = gs_cli_fail("schema", "%s", problem.detail);
    } else if (folder.count == 0) {
        gs_print("%s has no TYPE.json files, such as player.json, and no actions\n", session->client.directory);
        if (session->is_strict) {
            status = enforce(session, &folder);
        } else {
            warn_of_files(session, &folder);
        }
    } else if (gs_schema_lint(session->client.directory, &folder) != 0 ||
               (differs = calloc((size_t)GS_SHARDS_MAX * folder.count, sizeof *differs)) == NULL) {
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
    uint32_t written = 0;
    int status = read_common(session);
    const struct gs_schema_folder *list = &session->lists[session->shards.first];
    if (status == 0 && gs_schema_export(session->client.directory, list, &written, &problem) != 0) {
        status = gs_cli_fail("schema", "%s", problem.detail);
    }
    if (status == 0) {
        gs_print("%s: %u written, %u unchanged\n", session->client.directory, written, list->count - written);
    }
    return status;
}

static const char *first_given(const struct gs_option *options, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        if (options[i].count > 0) {
            return options[i].name;
        }
    }
    return NULL;
}

int gs_cli_schema(int argc, char **argv) {
    enum { NODE_OPTIONS = 6, GENERATE_OPTIONS = 4 }; /* the two parts of `options` */
    struct session session = {.client = {.url = "http://127.0.0.1:8087"}, .shards = {.command = "schema"}};
    struct gs_generate_options generate = {0};
    const char *token_file = NULL;
    const char *words[2] = {"", ""};
    uint32_t count = 0;
    struct gs_option options[] = {
        {"dry-run", NULL, 1, 0, "apply: print the differences and contradictions, and store nothing"},
        {"force", NULL, 1, 0, "apply: accept a schema that would fail with rename_conflict"},
        {"strict", NULL, 1, 0, "apply: fail and store nothing if there is a warning"},
        {"url", &session.client.url, 1, 0, "node URL (default http://127.0.0.1:8087)"},
        {"token-file", &token_file, 1, 0, "file containing a JWT; apply requires scope admin"},
        {"shard", &session.shards.option, 1, 0, GS_SHARD_HELP_ALL},
        {"language", &generate.language, 1, 0, "generate: csharp, typescript or lua"},
        {"out", &generate.out, 1, 0, "generate: the folder for the generated file"},
        {"namespace", &generate.name_space, 1, 0, "generate: the C# namespace (default GlobalState.Generated)"},
        {"check", NULL, 1, 0, "generate: write nothing, and fail if the file is out of date"},
        {NULL, NULL, 0, 0, NULL},
    };
    int parsed = gs_options_parse(
        "schema", "apply|export|generate DIR [--dry-run] [--url URL] [--language LANGUAGE --out FOLDER] …", argc, argv,
        options, words, 2, &count);
    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    generate.only_checks = options[9].count > 0;
    if (count == 2 && strcmp(words[0], "generate") == 0) {
        const char *misplaced = first_given(options, NODE_OPTIONS);
        return misplaced != NULL ? gs_cli_usage("schema", "--%s is not an option of generate", misplaced)
                                 : gs_schema_generate(words[1], &generate);
    }
    const bool applies = strcmp(words[0], "apply") == 0;
    if (count != 2 || (!applies && strcmp(words[0], "export") != 0)) {
        return gs_cli_usage("schema",
                            "specify apply, export or generate, and a directory: globalstate schema apply schemas/");
    }
    const char *misplaced = first_given(options + NODE_OPTIONS, GENERATE_OPTIONS);
    if (misplaced != NULL) {
        return gs_cli_usage("schema", "--%s is an option of generate", misplaced);
    }
    session.client.directory = words[1];
    session.is_dry_run = options[0].count > 0;
    session.client.is_forced = options[1].count > 0;
    session.is_strict = options[2].count > 0;
    if (!applies && (session.is_dry_run || session.client.is_forced || session.is_strict)) {
        return gs_cli_usage("schema", "--strict, --dry-run and --force are options of apply");
    }
    struct gs_buffer token = {0};
    if (gs_region_token("schema", token_file, &token) != 0) {
        return 1;
    }
    session.shards.url = session.client.url;
    session.shards.token = (const char *)token.bytes;
    session.client.http = gs_http_client_new(session.client.url, (const char *)token.bytes);
    int status = session.client.http == NULL ? gs_cli_fail("schema", "out of memory")
                 : applies                   ? apply(&session)
                                             : export_all(&session);
    gs_schema_client_close(&session.client);
    for (uint32_t i = 0; i < GS_SHARDS_MAX; i++) {
        gs_schema_folder_close(&session.lists[i]);
    }
    gs_buffer_close(&token);
    return status;
}
