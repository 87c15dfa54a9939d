/* `globalstate schema`: parses the options of the subcommands, and exports schemas, actions and tables as files. */
#include "node/base/system/terminal.h"
#include "node/cli/backend/generate/generate.h"
#include "node/cli/backend/schema_apply.h"
#include "node/cli/backend/schema_export.h"
#include "node/cli/backend/schema_revision.h"
#include "node/cli/backend/schema_shards.h"
#include "node/cli/command_line.h"
#include "node/cli/connection.h"
#include "node/cli/options.h"
#include "node/cli/shards.h"

#include <string.h>

/* Reads the schemas, which must be the same in all selected shards. Returns the exit status. */
static int read_common(struct gs_schema_session *session) {
    int status = gs_shards_select_all(&session->shards);
    if (status == 0) {
        gs_schema_read_lists(session);
        (void)(session->lacks_actions
                   ? gs_cli_fail("schema", "warning: actions are omitted, because they require scope admin")
                   : 0);
        status = gs_shards_finish(&session->shards, "no file was written");
    }
    if (status == 0 && gs_schema_shards_report(&session->shards, session->lists) > 0) {
        status = gs_cli_fail("schema", "no file was written, because the shards have different schemas; export one "
                                       "shard with --shard, and apply that directory to all shards");
    }
    return status;
}

static int export_all(struct gs_schema_session *session) {
    struct gs_problem problem = {0};
    uint32_t written = 0;
    int status = read_common(session);
    struct gs_schema_folder *list = &session->lists[session->shards.first];
    gs_http_client_name_shard(session->client.http, (struct gs_shard){session->shards.first, session->shards.count});
    if (status == 0 && !gs_revision_read_images(&session->client, list)) {
        status = gs_cli_fail("schema", "%s", session->client.error);
    }
    if (status == 0 && gs_schema_export(session->client.directory, list, &written, &problem) != 0) {
        status = gs_cli_fail("schema", "%s", problem.detail);
    }
    if (status == 0) {
        gs_print("%s: %u written, %u unchanged\n", session->client.directory, written,
                 list->count + list->table_count - written);
    }
    return status;
}

/* Returns the first given option among those of generate, whose help says so, or among the others. */
static const char *first_given(const struct gs_option *options, bool of_generate) {
    for (const struct gs_option *option = options; option->name != NULL; option++) {
        if (option->given > 0 && strcmp(option->name, "encoding") != 0 &&
            (strncmp(option->help, "generate:", strlen("generate:")) == 0) == of_generate) {
            return option->name;
        }
    }
    return NULL;
}

int gs_cli_schema(int argc, char **argv) {
    struct gs_schema_session session = {.shards = {.command = "schema"}};
    struct gs_generate_options generate = {0};
    const char *words[2] = {"", ""};
    struct gs_option options[] = {
        {"dry-run", "apply, rollback: print the differences and contradictions, and store nothing",
         .flag = &session.is_dry_run},
        {"force", "apply, rollback: accept rename_conflict, not_linked, and pending timers that would fail",
         .flag = &session.client.is_forced},
        {"strict", "apply, rollback: also store nothing if there is a warning, and not only for an error",
         .flag = &session.is_strict},
        {"prune", "apply: also remove the schemas, actions and tables that have no file", .flag = &session.prunes},
        {"changed-types", "apply, rollback: accept that a column of a table changes its type",
         .flag = &session.accepts_changed_types},
        {"contradictions", "apply, rollback: with --strict, accept stored data that contradicts a schema",
         .flag = &session.accepts_contradictions},
        {"encoding", "apply, generate: encoding of the tables that are not UTF-8, such as WINDOWS-1252",
         .value = &session.encoding},
        gs_option_url(&session.shards, GS_URL_HELP),
        gs_option_token_file(&session.shards, GS_TOKEN_HELP "; apply requires scope admin"),
        gs_option_shard(&session.shards, GS_SHARD_HELP_ALL),
        {"language", "generate: csharp, typescript or lua", .value = &generate.language},
        {"out", "generate: the folder for the generated file", .value = &generate.out},
        {"namespace", "generate: the C# namespace (default GlobalState.Generated)", .value = &generate.name_space},
        {"check", "generate: write nothing, and fail if the file is out of date", .flag = &generate.only_checks},
        {0},
    };
    const uint32_t count =
        gs_options_parse("schema", "apply|export|generate DIR | history | rollback [ID] [--dry-run] [--url URL] …",
                         argc, argv, options, words, 2);
    if (count == 2 && strcmp(words[0], "generate") == 0) {
        const char *misplaced = first_given(options, false);
        generate.encoding = session.encoding;
        return misplaced != NULL ? gs_cli_usage("schema", "--%s is not an option of generate", misplaced)
                                 : gs_schema_generate(words[1], &generate);
    }
    const bool applies = strcmp(words[0], "apply") == 0;
    const bool exports = strcmp(words[0], "export") == 0;
    const bool rolls_back = strcmp(words[0], "rollback") == 0;
    if (!rolls_back && (count == 2 ? !applies && !exports : strcmp(words[0], "history") != 0)) {
        return gs_cli_usage("schema", "specify apply, export or generate, and a directory: globalstate schema apply "
                                      "schemas/; or specify history or rollback");
    }
    const char *misplaced = first_given(options, true);
    if (misplaced != NULL) {
        return gs_cli_usage("schema", "--%s is an option of generate", misplaced);
    }
    session.client.directory = rolls_back ? NULL : words[1];
    if (!applies && !rolls_back && (session.is_dry_run || session.client.is_forced || session.is_strict)) {
        return gs_cli_usage("schema", "--strict, --dry-run and --force are options of apply and rollback");
    }
    if (!applies && !rolls_back && session.accepts_changed_types) {
        return gs_cli_usage("schema", "--changed-types is an option of apply and rollback");
    }
    if (!applies && !rolls_back && session.accepts_contradictions) {
        return gs_cli_usage("schema", "--contradictions is an option of apply and rollback");
    }
    if (!applies && session.encoding != NULL) {
        return gs_cli_usage("schema", "--encoding is an option of apply and generate");
    }
    if (!applies && session.prunes) {
        return gs_cli_usage("schema", "--prune is an option of apply");
    }
    if (!gs_connection_read_token(&session.shards)) {
        return 1;
    }
    session.client.url = session.shards.url;
    session.client.http = gs_http_client_new(session.client.url, session.shards.token);
    int status = applies      ? gs_schema_apply(&session)
                 : rolls_back ? gs_schema_rollback(&session, words[1])
                 : exports    ? export_all(&session)
                              : gs_schema_history(&session);
    gs_schema_client_close(&session.client);
    for (uint32_t i = 0; i < GS_SHARDS_MAX; i++) {
        gs_schema_folder_close(&session.lists[i]);
    }
    return status;
}
