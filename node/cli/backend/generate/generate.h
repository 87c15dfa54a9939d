/* `globalstate schema generate`: writes a typed client for a schema directory. It contacts no node. */
#ifndef GS_NODE_CLI_BACKEND_GENERATE_GENERATE_H
#define GS_NODE_CLI_BACKEND_GENERATE_GENERATE_H

#include <stdbool.h>

/* The flags of the command. The strings are borrowed, and are NULL if a flag is absent. */
struct gs_generate_options {
    const char *language, *out, *name_space, *encoding;
    bool only_checks;
};

/* Validates the flags, runs the command, and returns its exit status. */
int gs_schema_generate(const char *directory, const struct gs_generate_options *options);

#endif
