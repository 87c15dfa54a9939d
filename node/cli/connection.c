#include "node/cli/connection.h"

#include "node/base/assertion.h"
#include "node/cli/command_line.h"
#include "node/cli/files.h"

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

bool gs_connection_read_token(struct gs_shards *shards) {
    static struct gs_buffer token;
    struct gs_problem problem = {0};
    const char *file = shards->token_file;
    GS_ASSERT(token.length == 0);
    if (file != NULL && gs_file_read_line(file, &token, &problem) != 0) {
        (void)gs_cli_fail(shards->command, "%s", problem.detail);
        return false;
    }
    shards->token = (const char *)token.bytes;
    return true;
}
