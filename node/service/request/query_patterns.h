/* The OpenAPI document's regular expressions for query parameters, compiled once for each server. */
#ifndef GS_NODE_SERVICE_QUERY_PATTERNS_H
#define GS_NODE_SERVICE_QUERY_PATTERNS_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <regex.h>
#include <stdbool.h>

struct gs_query_patterns {
    regex_t *compiled; /* owned */
    size_t count;
};

/* Compiles the regular expressions for query parameters. Returns 0, or GS_EINVAL if one is not valid in POSIX. Close
 * `patterns` even after an error. */
int gs_query_patterns_open(struct gs_query_patterns *patterns, struct gs_problem *problem);
void gs_query_patterns_close(struct gs_query_patterns *patterns);

/* Returns true if `text` matches the regular expression with the index `pattern`. `text` must not be {NULL, 0}. Any
 * thread may call this function. */
bool gs_query_pattern_fits(const struct gs_query_patterns *patterns, size_t pattern, struct gs_slice text);

#endif
