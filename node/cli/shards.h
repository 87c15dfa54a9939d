/* Determines which shards a command covers, and visits them. A deployment without shards counts as one shard whose
 * `count` is 0, so a command has the same code for both:
 *
 *     struct gs_shards shards = {.command = "ban"};     (connection.h adds the URL, the token and --shard)
 *     int status = gs_shards_select_all(&shards);
 *     while (status == 0 && gs_shards_next(&shards)) {
 *         gs_shards_record(&shards, gs_cli_request(&client, …));
 *     }
 *     return status != 0 ? status : gs_shards_finish(&shards, GS_SHARDS_REPEAT);
 *
 * A command that names one aggregate in its path needs none of this, because the router places the request. */
#ifndef GS_NODE_CLI_SHARDS_H
#define GS_NODE_CLI_SHARDS_H

#include "node/base/shard.h"

#include <globalstate/error.h>
#include <globalstate/memory.h>

#define GS_SHARD_IMPLIED "the id determines the shard; omit --shard"
#define GS_SHARDS_REPEAT "it is safe to run the same command again"

/* The shards that are reachable through a URL. */
struct gs_sharding {
    uint32_t count; /* the number of shards in the deployment, or 0 without shards */
    bool is_router; /* every shard is reachable; otherwise only shard `index` is */
    uint32_t index;
};

/* Queries /health/live to find out which shards are reachable through `url`. Returns 0, GS_EIO if there is no response,
 * or GS_ENOTFOUND if a proxy responds that no node is available. */
int gs_sharding_read(const char *url, const char *token, uint32_t timeout_s, struct gs_sharding *ret_sharding,
                     struct gs_problem *problem);

/* An iterator over the shards that a command covers. The caller sets the first five members, which are borrowed, and
 * zeroes the others. */
struct gs_shards {
    const char *command, *url, *token;
    const char *token_file, *option; /* the values of --token-file and --shard, or NULL */

    uint32_t count;          /* the number of shards in the deployment, or 0 without shards */
    uint32_t first, end;     /* the range of selected shards; `end` is exclusive */
    struct gs_shard current; /* the shard being visited; initially the first selected shard */
    uint32_t visited;
    uint64_t failed; /* bit I is set if the command failed on shard I */
};

/* The gs_shards_select_ functions return an exit status, and print the reason if it is not 0. */

/* Selects the shard that --shard names, or else all shards. Without --shard, a URL of a single shard is an error. */
int gs_shards_select_all(struct gs_shards *shards);
/* Selects the shard that --shard names, or else all shards. Unlike gs_shards_select_all, it uses a `sharding` that the
 * caller already has from gs_sharding_read. */
int gs_shards_select_in(struct gs_shards *shards, const struct gs_sharding *sharding);
/* Selects the shard that --shard names, or else the only shard that the URL leads to. */
int gs_shards_select_one(struct gs_shards *shards);
/* Selects the shard that owns an aggregate id. */
int gs_shards_select_owner(struct gs_shards *shards, const char *id);

static inline bool gs_shards_are_several(const struct gs_shards *shards) {
    return shards->end - shards->first > 1;
}

/* Advances `current` to the next selected shard, which error messages then name. After the last shard it returns false,
 * and the next call starts again. */
bool gs_shards_next(struct gs_shards *shards);
/* Records the command's exit status for the shard being visited, `shards->current`. */
void gs_shards_record(struct gs_shards *shards, int status);
/* Returns the exit status. If one of several shards has failed, it prints which ones succeeded and which ones failed,
 * followed by `advice`. */
int gs_shards_finish(const struct gs_shards *shards, const char *advice);

enum { GS_SHARDS_LIST_SIZE = sizeof "shards" + GS_SHARDS_MAX * sizeof "63," };

/* Writes "no shard", "shard 1" or "shards 0, 2" for a set in which bit I stands for shard I. Returns `ret_text`. */
const char *gs_shards_list(uint64_t set, char ret_text[GS_SHARDS_LIST_SIZE]);
/* Returns the selected shards as a bit set. */
uint64_t gs_shards_selected(const struct gs_shards *shards);

/* These two functions mark a shard's output: with "shard 1: " on stdout, or with the member `shard` in an open JSON
 * object. Without shards they do nothing. */
void gs_shard_print_label(struct gs_shard shard);
void gs_shard_write_member(struct gs_shard shard, struct gs_buffer *out);

#endif
