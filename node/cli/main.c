#include "node/base/assertion.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"
#include "node/cli/http_client.h"
#include "node/runtime/config/config.h"
#include "node/runtime/config/key_variable.h"
#include "node/store/cache_budget.h"
#include "node/store/layout.h"

#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const struct {
    const char *name;
    int (*run)(int argc, char **argv);
    const char *help;
} commands[] = {
    {"serve", gs_cli_serve, "run a region's node (serve --help lists the settings)"},
    {"init", gs_cli_init, "write a small backend with a test, as the start of a game"},
    {"setup", gs_cli_setup, "write the keys, secrets and settings of a production cluster"},
    {"doctor", gs_cli_doctor, "check a machine before its first start, or all regions of a running cluster"},
    {"keygen", gs_cli_keygen, "generate a region's key and print its trust file entry"},
    {"trust", gs_cli_trust, "list, add, revoke or rotate keys in the trust file"},
    {"token", gs_cli_token, "create or revoke a client token (JWT)"},
    {"status", gs_cli_status,
     "report each region's version vector and replication lag, and whether the regions have converged"},
    {"drain", gs_cli_drain, "prepare a region for a planned stop, or bring it back"},
    {"suspend", gs_cli_suspend, "let the other regions use a failed region's homes and rights until it returns"},
    {"unfence", gs_cli_unfence,
     "let a region continue after all its peers have failed; it loses writes if they are only cut off from it"},
    {"retire", gs_cli_retire, "remove a region from the cluster permanently"},
    {"confirm-disk", gs_cli_confirm_disk,
     "declare that a rebooted node's disk is current, if a region that could verify this is down"},
    {"home", gs_cli_home, "print or change the home (owner region) of an aggregate"},
    {"subscription", gs_cli_subscription, "resume a subscription that missing events have stopped"},
    {"sync", gs_cli_sync, "synchronize, compare or repair replicas"},
    {"replay", gs_cli_replay,
     "send recorded events to a cluster, or rebuild a store's state from its log to verify it"},
    {"events", gs_cli_events, "print an aggregate's history or a region's event feed"},
    {"watch", gs_cli_watch, "print the events of an aggregate or type as they occur"},
    {"forks", gs_cli_forks,
     "list or resolve forks (conflicting histories signed by one region), and repeat lost writes"},
    {"schema", gs_cli_schema, "deploy, roll back or export schemas, actions and tables, or generate types from them"},
    {"import", gs_cli_import, "import aggregates from CSV, TSV, JSON lines or a JSON array"},
    {"export-state", gs_cli_export_state, "export the states of one moment in a format that import reads"},
    {"action", gs_cli_action, "call an action, with its arguments as a JSON object"},
    {"rollback", gs_cli_rollback, "cancel all matching events, on every aggregate that they changed"},
    {"backup", gs_cli_backup, "back up a running region's store, or verify a backup"},
    {"restore", gs_cli_restore, "restore a backup, optionally to a point in time"},
    {"staging", gs_cli_staging,
     "turn a backup into a separate staging cluster, optionally without some types and fields"},
    {"compact", gs_cli_compact, "convert a stopped region's PostgreSQL database to the compact layout"},
    {"split", gs_cli_split, "split a cluster into more shards"},
    {"player-id", gs_cli_player_id, "print the player id of a token's sub claim"},
    {"ban", gs_cli_ban, "reject a subject's requests in every region"},
    {"unban", gs_cli_unban, "lift a ban in every region"},
    {"export", gs_cli_export, "export all data that a region has recorded about an aggregate or a subject"},
    {"erase", gs_cli_erase,
     "erase a player or an aggregate in all regions, or the data in the events that one subject wrote"},
    {"salvage", gs_cli_salvage, "list, and optionally discard, the unrepairable part of a stopped node's log"},
    {"verify", gs_cli_verify, "check a stopped node's database for damage"},
};

static struct gs_shard reported_shard;

void gs_cli_report_shard(struct gs_shard shard) {
    reported_shard = shard;
}

static void report(const char *command, const char *format, va_list arguments) {
    gs_print_to(stderr, "globalstate %s: ", command);
    if (reported_shard.count > 0) {
        gs_print_to(stderr, "shard %u: ", reported_shard.index);
    }
    gs_print_list(stderr, format, arguments);
    fputc('\n', stderr);
}

int gs_cli_usage(const char *command, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    report(command, format, arguments);
    va_end(arguments);
    return 2;
}

int gs_cli_fail(const char *command, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    report(command, format, arguments);
    va_end(arguments);
    return 1;
}

void gs_cli_print_line(FILE *stream, struct gs_buffer *document) {
    gs_buffer_byte(document, '\n');
    GS_ASSERT(document->failed == 0);
    if (isatty(fileno(stream)) == 1) {
        gs_print_lines(stream, gs_slice_make(document->bytes, document->length));
    } else {
        fwrite(document->bytes, 1, document->length, stream);
    }
    gs_buffer_close(document);
}

static void print_help(FILE *to) {
    gs_print_to(to, "usage: globalstate COMMAND [--help] …\n\n");
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        gs_print_to(to, "  %-8s %s\n", commands[i].name, commands[i].help);
    }
}

static int check_environment(const char *command) {
    static const char *const store_commands[] = {"backup", "restore", "compact", "split", "salvage", "verify"};
    struct gs_problem problem = {0};
    for (size_t i = 0; i < sizeof store_commands / sizeof store_commands[0]; i++) {
        if (strcmp(command, store_commands[i]) == 0 && gs_serve_config_check_environment(&problem) != 0) {
            return gs_cli_usage(command, "%s: %s", problem.field, problem.detail);
        }
    }
    return 0;
}

int main(int argc, char **argv) {
    if (sodium_init() < 0) {
        gs_print_to(stderr, "globalstate: libsodium could not be initialized\n");
        return 1;
    }
    gs_serve_config_trim(argc, argv);
    gs_key_variable_take();
    if (argc < 2) {
        print_help(stderr);
        return 2;
    }
    if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0 || strcmp(argv[1], "help") == 0) {
        print_help(stdout);
        return 0;
    }
    if (strcmp(argv[1], "--version") == 0) {
        gs_print("globalstate %s\n", GS_VERSION);
        return 0;
    }
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        if (strcmp(argv[1], commands[i].name) == 0) {
            gs_cache_budget_set(gs_serve_config_memory_bytes()); /* flags of `serve` may override these two */
            gs_layout_choose(getenv(GS_LAYOUT_SETTING));
            int status = check_environment(argv[1]);
            status = status != 0 ? status : commands[i].run(argc - 2, argv + 2);
            if (status != 0 && gs_http_unauthorized_count > 0) {
                gs_print_to(stderr, "globalstate %s: pass a valid token with --token-file FILE\n", argv[1]);
            }
            return status;
        }
    }
    gs_print_to(stderr, "globalstate: unknown command \"%s\"; globalstate --help lists the commands\n", argv[1]);
    return 2;
}
