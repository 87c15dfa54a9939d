#include "node/service/request/query_patterns.h"

#include "node/service/route.h"

#include <stdlib.h>

int gs_query_patterns_open(struct gs_query_patterns *patterns, struct gs_problem *problem) {
    size_t count = 0;
    while (gs_route_patterns[count] != NULL) {
        count++;
    }
    patterns->compiled = calloc(count + 1, sizeof *patterns->compiled);
    for (; patterns->count < count; patterns->count++) {
        if (regcomp(&patterns->compiled[patterns->count], gs_route_patterns[patterns->count],
                    REG_EXTENDED | REG_NOSUB) != 0) {
            return gs_problem_set(problem, GS_EINVAL, NULL, "the OpenAPI document has an invalid pattern: %s",
                                  gs_route_patterns[patterns->count]);
        }
    }
    return 0;
}

void gs_query_patterns_close(struct gs_query_patterns *patterns) {
    while (patterns->count > 0) {
        regfree(&patterns->compiled[--patterns->count]);
    }
    free(patterns->compiled);
    patterns->compiled = NULL;
}

bool gs_query_pattern_fits(const struct gs_query_patterns *patterns, size_t pattern, struct gs_slice text) {
    regmatch_t whole = {.rm_so = 0, .rm_eo = (regoff_t)text.length};
    return regexec(&patterns->compiled[pattern], (const char *)text.bytes, 1, &whole, REG_STARTEND) == 0;
}
