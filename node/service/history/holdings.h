/* Finds a player's aggregates, for the routes that export and erase a player.
 *
 * An aggregate belongs to a player if its id or its `read` rules name the player, and its access rules name nobody
 * else. The rule "id" allows further readers. Every other aggregate that the player has written to, or that has the
 * player's name in its id, counts as shared.
 *
 * An erasure hides the events that lead to the shared aggregates. It therefore first records both lists in
 * gs.erased_subject/PLAYER_ID, in registers that each hold a list with one map: "at", "by", "own", "reason", "shared".
 */
#ifndef GS_NODE_SERVICE_HISTORY_HOLDINGS_H
#define GS_NODE_SERVICE_HISTORY_HOLDINGS_H

#include "node/base/table.h"
#include "node/model/actor.h"
#include "node/service/context.h"

struct gs_player_item {
    struct gs_table_entry entry; /* its key is "type/id" */
    struct gs_slice type, id;
    uint64_t version, updated_ms;
    bool is_own, is_erased, exists;
    bool is_named;    /* the id is the player's id or `sub` */
    bool is_known;    /* it has been written at some time */
    bool is_recorded; /* an erasure has listed it */
    bool is_written;  /* an event of the player has changed it */
    /* It is volatile, or is an account that has only ever held the ids of the player's aggregates. Deletion then leaves
     * no values, and keeps the id usable. */
    bool needs_deletion_only;
};

/* Everything is valid until the request ends. */
struct gs_holdings {
    struct gs_player_names player;
    struct gs_slice subject;       /* player:PLAYER_ID */
    struct gs_player_item **items; /* sorted by key */
    uint32_t count;
    struct gs_slice record;  /* the canonical state of gs.erased_subject/PLAYER_ID, or empty */
    const char *unreachable; /* a region whose latest writes may be missing, or NULL */
    bool has_visible_events; /* the player has events that no erasure hides */
    bool has_lost_events;    /* retention has removed events */
    bool lacks_sub;          /* the `sub` is unknown, and a type that may use it was too large to scan */
};

/* Fills in `ret_holdings` for the player in the request's path, and continues with `next`. Fails rather than omit an
 * aggregate: GS_EINDEXING, GS_ENOTINDEXED, GS_ETOOBIG, GS_EINVAL. GS_ENOTFOUND: a cluster without shards has no such
 * player. */
int gs_await_holdings(struct gs_request *request, struct gs_holdings *ret_holdings, gs_step_fn next);

/* Returns the map in a member of `record`, or an empty slice if the member is no list of an erasure. */
struct gs_slice gs_holdings_read_list(struct gs_slice member);

/* Begins an object with the members "aggregateType" and "aggregateId". */
void gs_holdings_begin_item(const struct gs_player_item *holding, struct gs_buffer *out);
/* Appends the members "player", "region", "needsAllShards", "shared" and "gaps". */
void gs_holdings_write(const struct gs_request *request, const struct gs_holdings *holdings, struct gs_buffer *out);

#endif
