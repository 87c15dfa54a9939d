/* Flags of the short commands: `--name VALUE`, `--name` alone for switches, and words without dashes. */
#ifndef GS_NODE_CLI_OPTIONS_H
#define GS_NODE_CLI_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

/* An option names the variable that receives it, in either `flag` or `value`. If the option is absent, the variable
 * keeps its default. */
struct gs_option {
    const char *name; /* without the dashes */
    const char *help;
    bool *flag;           /* is set by a switch */
    const char **value;   /* an array if the option is repeatable */
    uint32_t max, *count; /* only if it is repeatable: the array's capacity, and the number of values */
    uint32_t given;       /* the parser's count of occurrences */
};

static inline struct gs_option gs_option_json(bool *flag) {
    return (struct gs_option){"json", "print JSON", .flag = flag};
}

/* Parses the arguments, stores up to `word_max` words without dashes in `words`, and returns their number. The last
 * option is zeroed. It ends the process with status 0 after --help, and with status 2 after reporting a mistake. */
uint32_t gs_options_parse(const char *command, const char *synopsis, int argc, char **argv, struct gs_option *options,
                          const char **words, uint32_t word_max);

/* True if the option `name` was on the command line. */
bool gs_option_is_given(const struct gs_option *options, const char *name);

/* A whole number from `least` to `most`; false after saying what is wrong on stderr. */
bool gs_option_number(const char *command, const char *name, const char *text, uint64_t least, uint64_t most,
                      uint64_t *ret_number);

#endif
