/* Converts the names in a schema into literals and identifiers. All results are ASCII, are valid in both C# and
 * TypeScript, and live in `arena`. Names must be valid UTF-8. */
#ifndef GS_NODE_CLI_BACKEND_GENERATE_NAMES_H
#define GS_NODE_CLI_BACKEND_GENERATE_NAMES_H

#include <globalstate/memory.h>

struct gs_gen_name {
    struct gs_slice text; /* borrowed */
    const char *literal;
    /* In PascalCase, so it is never a keyword. Its only underscore begins the suffix "_x" and a hash. */
    const char *identifier;
};

/* Returns a quoted string, which is also safe in block comments and in XML comments. */
const char *gs_gen_literal(struct gs_slice text, struct gs_arena *arena);

/* Sets the literals and the identifiers of the different names of one scope, and reorders the array. If several names
 * would have the same identifier, all of them get a hash, so that an identifier never moves from one to another.
 * Otherwise an identifier depends only on its own name. */
void gs_gen_names_assign(struct gs_gen_name **names, uint32_t count, struct gs_arena *arena);

/* Returns PARENT_IDENTIFIER, or a hash of it if compilers could find it too long. */
const char *gs_gen_nested_suffix(const char *parent, const char *identifier, struct gs_arena *arena);

/* True if `words`, which is a list that single spaces separate, contains `word`. */
bool gs_gen_is_listed(const char *words, struct gs_slice word);

#endif
