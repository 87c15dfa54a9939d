#include "node/cli/command_line.h"
#include "node/serve/terminal.h"

#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const struct {
    const char *name;
    int (*run)(int argc, char **argv);
    const char *help;
} commands[] = {
    {"serve", gs_cli_serve, "run the node of one region (serve --help lists all settings)"},
    {"keygen", gs_cli_keygen, "make a region's key; prints its line for the trust file"},
    {"trust", gs_cli_trust, "list, add, revoke or rotate keys in the trust file"},
    {"token", gs_cli_token, "mint a JWT for clients"},
    {"status", gs_cli_status, "show regions: vectors, lag, whether they agree"},
    {"retire", gs_cli_retire, "retire a region for good: the others close what it wrote, and go on without it"},
    {"confirm-disk", gs_cli_confirm_disk,
     "after a reboot while a region is down: confirm that this disk is no older copy"},
    {"home", gs_cli_home, "show which region decides about an aggregate; make another one do so"},
    {"sync", gs_cli_sync, "compare regions, down to the field that differs; exchange, repair"},
    {"replay", gs_cli_replay,
     "send a recorded trace to running regions, or a store's log into a fresh store; and compare"},
    {"events", gs_cli_events, "show the history of an aggregate, or a region's feed"},
    {"watch", gs_cli_watch, "show what happens to an aggregate, or to all of a type, as it happens"},
    {"forks", gs_cli_forks, "show regions that have signed two histories; decide which one is kept"},
    {"import", gs_cli_import, "a table as people save it becomes state: CSV, TSV, JSON lines or arrays"},
    {"export-state", gs_cli_export_state, "all aggregates of a type, as a table or lines of JSON for import"},
    {"backup", gs_cli_backup, "copy a region's store into a folder while its node runs; check such a folder"},
    {"restore", gs_cli_restore, "put a backup where a node will find it; or take all regions back to a moment"},
    {"ban", gs_cli_ban, "refuse a subject's requests in every region"},
    {"unban", gs_cli_unban, "lift a ban in every region"},
    {"export", gs_cli_export, "everything that a region has written down about one subject"},
    {"erase", gs_cli_erase, "take the data of one actor's events out of regions' logs; the chains stay whole"},
    {"salvage", gs_cli_salvage, "give up what nobody can heal in a stopped node's log; shows it first"},
    {"verify", gs_cli_verify, "walk a stopped node's whole log and all that is kept beside it; name what is damaged"},
};

static void report(const char *command, const char *format, va_list arguments) {
    gs_print_to(stderr, "globalstate %s: ", command);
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
    if (document->failed == 0 && isatty(fileno(stream)) == 1) {
        gs_print_lines(stream, gs_slice_make(document->bytes, document->length));
    } else if (document->failed == 0) {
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

int main(int argc, char **argv) {
    if (sodium_init() < 0) {
        gs_print_to(stderr, "globalstate: libsodium could not be initialised\n");
        return 1;
    }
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
            return commands[i].run(argc - 2, argv + 2);
        }
    }
    gs_print_to(stderr, "globalstate: there is no command \"%s\"; globalstate --help lists them\n", argv[1]);
    return 2;
}
