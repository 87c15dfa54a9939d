/* The shard guard: a node with GS_SHARD serves only the aggregates of its own shard (node/base/shard.h).
 *
 * The router calls the guard once for each request: after the access checks and after the body has been read, but
 * before the handler. A rejected request therefore changes nothing. tests/integration/shards/test_shards.py tries every
 * operation of the OpenAPI document.
 *
 * Each shard has its own aggregates of the internal types (gs_type_is_internal), so reads of them are not guarded. */
#ifndef GS_NODE_SERVICE_ACCESS_SHARD_GUARD_H
#define GS_NODE_SERVICE_ACCESS_SHARD_GUARD_H

#include "node/service/route.h"

/* The shards of the aggregates that one request or live query names. Zero-initialize it and set `own`.
 * The ids are borrowed. */
struct gs_shard_tally {
    struct gs_shard own;
    bool is_write;
    struct gs_slice ids[2]; /* the first id added, and the first id in a different shard; empty if there is none */
    uint32_t shards[2];
};

void gs_shard_tally_add(struct gs_shard_tally *tally, struct gs_slice type, struct gs_slice id);
/* Adds to the tally the shard of the ids that begin with `prefix`, if the prefix determines their tag and thus their
 * shard. */
void gs_shard_tally_add_prefix(struct gs_shard_tally *tally, struct gs_slice type, struct gs_slice prefix);
/* Returns GS_ECROSSSHARD if the aggregates belong to several shards, and GS_EWRONGSHARD if all belong to one other
 * shard. */
int gs_shard_tally_check(const struct gs_shard_tally *tally, const char *field, struct gs_fault *fault);

/* Checks that a routed request belongs to this node's shard: first its aggregates, then the shard that it names, then
 * its causal token. Returns 0, GS_EWRONGSHARD, GS_ECROSSSHARD, GS_EINVAL or GS_EREQUEST. A node without shards ignores
 * the header `Shard`, and accepts only 0 for the parameter `shard`.
 *
 * Events that span shards may have been applied before a split. If they have an idempotency key, a successor therefore
 * admits them and sets request->cross_shard, with which gs_await_write returns only earlier results. */
int gs_shard_guard(struct gs_request *request, struct gs_fault *fault);
/* Checks the shard that a WebSocket handshake names. A node without shards accepts any. */
int gs_shard_guard_handshake(struct gs_request *request, struct gs_fault *fault);

/* Returns true if the request has a causal token that another shard issued, for which the request must not wait. */
bool gs_shard_has_foreign_token(const struct gs_request *request);
/* Rejects a causal token or cursor of another shard. Returns GS_EINVAL. */
int gs_shard_reject_foreign(const char *field, struct gs_problem *problem);

#endif
