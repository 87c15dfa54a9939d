#include "node/cli/connection.h"

#include "node/base/assertion.h"
#include "node/cli/command_line.h"
#include "node/cli/files.h"
#include "node/runtime/config/stray.h"

#include <string.h>

struct gs_option gs_option_urls(const char **urls, uint32_t max, uint32_t *count, const char *help) {
    urls[0] = GS_DEFAULT_URL;
    return (struct gs_option){"url", help, .value = urls, .max = max, .count = count};
}

struct gs_option gs_option_url(struct gs_shards *shards, const char *help) {
    return gs_option_urls(&shards->url, 1, NULL, help);
}

struct gs_option gs_option_token_file(struct gs_shards *shards, const char *help) {
    return (struct gs_option){"token-file", help, .value = &shards->token_file};
}

struct gs_option gs_option_shard(struct gs_shards *shards, const char *help) {
    return (struct gs_option){"shard", help, .value = &shards->option};
}

static int check_token(const char *file, const char *token, struct gs_problem *problem) {
    const char *stray = strpbrk(token, "\r\n") != NULL ? "has more than one line"
                                                       : gs_stray_describe(gs_slice_make(token, strlen(token)));
    return stray == NULL ? 0 : gs_problem_set(problem, GS_EINVAL, file, "the token in %s %s", file, stray);
}

bool gs_connection_read_token(struct gs_shards *shards) {
    static struct gs_buffer token;
    struct gs_problem problem = {0};
    const char *file = shards->token_file;
    GS_ASSERT(token.length == 0);
    if (file != NULL && (gs_file_read_line(file, &token, &problem) != 0 ||
                         check_token(file, (const char *)token.bytes, &problem) != 0)) {
        (void)gs_cli_fail(shards->command, "%s", problem.detail);
        return false;
    }
    shards->token = (const char *)token.bytes;
    return true;
}
