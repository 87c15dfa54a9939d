/* The options with which a command reaches a node: --url, --token-file and --shard. They fill in a `gs_shards`. */
#ifndef GS_NODE_CLI_CONNECTION_H
#define GS_NODE_CLI_CONNECTION_H

#include "node/cli/options.h"
#include "node/cli/shards.h"

#define GS_DEFAULT_URL "http://127.0.0.1:8087"
#define GS_URL_HELP_DEFAULT " (default " GS_DEFAULT_URL ")"
#define GS_URL_HELP "node URL" GS_URL_HELP_DEFAULT
#define GS_TOKEN_HELP "file containing a JWT"
#define GS_TOKEN_HELP_ADMIN GS_TOKEN_HELP " with scope admin"
#define GS_SHARD_HELP_ALL "with shards: cover only this shard (default: all shards, through the router)"
#define GS_SHARD_HELP_ONE "with shards: the shard to use; required if --url is the router"

/* Both forms of --url also store the default URL. `count` changes only if the option is given. */
struct gs_option gs_option_url(struct gs_shards *shards, const char *help);
struct gs_option gs_option_urls(const char **urls, uint32_t max, uint32_t *count, const char *help);
struct gs_option gs_option_token_file(struct gs_shards *shards, const char *help);
struct gs_option gs_option_shard(struct gs_shards *shards, const char *help);

/* Sets `shards->token` if there is a token file. Returns false after reporting an error. A process reads one token,
 * which stays valid until it ends. */
bool gs_connection_read_token(struct gs_shards *shards);

#endif
