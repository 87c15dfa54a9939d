/* The parser of a query for a page of a collection (globalstate/entries.h). GET …/entries and ctx.entries each decode
 * their own notation into arguments, and share the rules here. */
#ifndef GS_NODE_MODEL_ENTRIES_QUERY_H
#define GS_NODE_MODEL_ENTRIES_QUERY_H

#include <globalstate/entries.h>

enum { GS_ENTRIES_MEMBERS = 2 /* the index of that parameter */, GS_ENTRIES_PARAMETERS = 12 };

extern const struct gs_entries_parameter {
    const char *name;
    bool is_text; /* otherwise an integer */
} gs_entries_parameters[GS_ENTRIES_PARAMETERS];

/* The value of the parameter with the same index. `is_valid`: it has that parameter's type. */
struct gs_entries_argument {
    bool is_given, is_valid;
    int64_t integer;
    struct gs_slice text;
};

/* Fills in `wanted`, except for its members. It borrows the texts, and may point into `arena`. Returns 0 or GS_EINVAL
 * with a `problem`. */
int gs_entries_query_parse(const struct gs_entries_argument arguments[GS_ENTRIES_PARAMETERS], struct gs_arena *arena,
                           struct gs_entries_wanted *wanted, struct gs_problem *problem);
/* Sets the members of `wanted` to the parts of `text`, verbatim. Returns 0 or GS_ETOOBIG if there are more than
 * GS_ENTRIES_MAX. */
int gs_entries_split_members(struct gs_slice text, uint8_t separator, struct gs_arena *arena,
                             struct gs_entries_wanted *wanted);

#endif
