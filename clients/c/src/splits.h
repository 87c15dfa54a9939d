/* The rules for following a split (clients/SPECIFICATION.md, section 14), for the blocking and the asynchronous client.
 * This module does no I/O. */
#ifndef GS_CLIENTS_C_SPLITS_H
#define GS_CLIENTS_C_SPLITS_H

#include "policy.h"

extern const struct gs_request gs_discovery_request;

/* Returns true if the client follows splits. */
bool gs_policy_is_auto(const struct gs_policy *policy);
/* Returns true if the client's shard was split. */
bool gs_policy_is_retired(const struct gs_policy *policy);
/* Returns true if a current shard is the client's own shard, or a part of it. */
bool gs_policy_covers(const struct gs_policy *policy, uint32_t shard);
/* Returns `wanted`, a current shard or a gs_routing_problem. If the client does not cover that shard, returns its first
 * successor instead, because only successors have its idempotency keys. */
int gs_policy_successor(const struct gs_policy *policy, int wanted);
/* Returns the successor that continues a retired client's request, or a gs_routing_problem. `key` is the idempotency
 * key, and `id` selects the shard if the request does not. Both may be "". */
int gs_policy_follow(struct gs_policy *policy, const struct gs_request *request, const char *key, const char *id);
/* Makes `retry` refer to the regions of another shard client. */
void gs_retry_move(struct gs_retry *retry, const struct gs_policy *from, const struct gs_policy *to);

/* Returns the new number of shards if the response reveals a split, and otherwise 0. */
uint32_t gs_split_revealed(const struct gs_policy *policy, const struct gs_retry *retry,
                           const struct gs_client_response *response);
/* Returns true if the causal token of a response to `sender` belongs to the current shard client `shard`. */
bool gs_split_owns_token(const struct gs_policy *shard, const struct gs_policy *sender,
                         const struct gs_client_response *response);
/* Returns true if the response shows that its region has another number of shards. */
bool gs_split_is_misrouted(const struct gs_policy *policy, const struct gs_retry *retry,
                           const struct gs_client_response *response);
/* Turns a misrouted response into the result of an attempt that was not sent. */
void gs_split_discard(struct gs_client_response *response);
/* Returns true if a successor has replayed a creation whose aggregate is in another shard. The call must then read
 * response->location, and `retry` reports any failure of that read as uncertain. */
bool gs_split_needs_read(const struct gs_policy *policy, struct gs_retry *retry,
                         const struct gs_client_response *response);

/* Receives causal tokens. `add` copies a token to a current shard, and returns 0 or an error. */
struct gs_token_sink {
    int (*add)(void *context, uint32_t shard, const char *token);
    void *context;
};

/* Appends a shard's causal token to a list of the form "0:TOKEN,2:TOKEN" or "0/4:TOKEN", unless the token is "". */
void gs_tokens_list(struct gs_text *list, const struct gs_policy *shard, const char *token);
/* Passes a plain token or a list to the shards that accept it, and holds the tokens of unknown shards. Returns 0,
 * GS_ENOMEM or the sink's error. A malformed list returns GS_EINVAL and has no effect. */
int gs_tokens_import(struct gs_policy *policy, const char *text, struct gs_token_sink sink);
/* Imports the held tokens again, after the number of shards has changed. */
int gs_tokens_release(struct gs_policy *root, struct gs_token_sink sink);

#endif
