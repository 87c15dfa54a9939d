#include "node/cli/options.h"

#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void print_help(const char *command, const char *synopsis, const struct gs_option *options) {
    gs_print("usage: globalstate %s ", command);
    gs_print_lines(stdout, gs_slice_make(synopsis, strlen(synopsis)));
    gs_print("\n\n");
    for (const struct gs_option *option = options; option->name != NULL; option++) {
        gs_print("  --%-14s %s\n", option->name, option->help);
    }
}

static struct gs_option *find(struct gs_option *options, const char *name) {
    for (struct gs_option *option = options; option->name != NULL; option++) {
        if (strcmp(option->name, name) == 0) {
            return option;
        }
    }
    return NULL;
}

uint32_t gs_options_parse(const char *command, const char *synopsis, int argc, char **argv, struct gs_option *options,
                          const char **words, uint32_t word_max) {
    uint32_t word_count = 0;
    for (int i = 0; i < argc; i++) {
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) {
            print_help(command, synopsis, options);
            exit(0);
        }
        if (strncmp(argv[i], "--", 2) != 0) {
            if (word_count == word_max) {
                exit(gs_cli_usage(command, "unexpected argument \"%s\"", argv[i]));
            }
            words[word_count++] = argv[i];
            continue;
        }
        struct gs_option *option = find(options, argv[i] + 2);
        if (option == NULL || option->given == (option->count != NULL ? option->max : 1)) {
            exit(gs_cli_usage(
                command, option == NULL ? "unknown flag %s; --help lists the flags" : "%s is specified too many times",
                argv[i]));
        }
        if (option->flag != NULL) {
            *option->flag = true;
        } else if (i + 1 < argc) {
            option->value[option->given] = argv[++i];
        } else {
            exit(gs_cli_usage(command, "%s needs a value", argv[i]));
        }
        option->given++;
        if (option->count != NULL) {
            *option->count = option->given;
        }
    }
    return word_count;
}

bool gs_option_is_given(const struct gs_option *options, const char *name) {
    while (options->name != NULL && strcmp(options->name, name) != 0) {
        options++;
    }
    return options->given > 0;
}

bool gs_option_number(const char *command, const char *name, const char *text, uint64_t least, uint64_t most,
                      uint64_t *ret_number) {
    char *end = NULL;
    errno = 0;
    unsigned long long number = strtoull(text, &end, 10);
    if (text[0] < '0' || text[0] > '9' || *end != '\0' || errno != 0 || number < least || number > most) {
        gs_cli_usage(command, "--%s: \"%s\" is not a number from %llu to %llu", name, text, (unsigned long long)least,
                     (unsigned long long)most);
        return false;
    }
    *ret_number = number;
    return true;
}
