/* The live queries of players, which last only as long as the player may read every aggregate that they name.
 *
 * A query is *admitted* when the core reads its initial states in the player's name. It sends only later versions, and
 * never resumes in the log. From then on, three checks keep out every change that follows a loss of the permission:
 * 1. The core reports each write that adds or removes a reader, before that write can be read. A removal becomes the
 *    selector's `loss`: the query delivers what precedes it, and then ends. An addition without a known loss *revokes*
 *    the query at once, because the player was no reader before it.
 * 2. The core reports each change of a type's rules. After one, the aggregates are checked again, and one that fails
 *    gets a `loss` at the schema's event. After several, the rules in between are unknown, so the query is reset, and
 *    the player gets current states instead of changes.
 * 3. Each change is checked against the aggregate's current readers, which covers erasure and repair, and an
 *    expiry that no event has announced yet. The last version before that expiry becomes the `loss`.
 *
 * Checks 2 and 3 skip an aggregate with a `loss`. A query that `has_loss` ends when its scan reaches a later version.
 * None may follow a volatile write or a change of the rules, so after those the query `ends_at_position`: at the end
 * that the log had after the report, or at the schema's event. First, unsent volatile changes are `flushed`.
 *
 * An erased aggregate has no values left to hide, so its deletion passes check 3. A query that `has_erased` is checked
 * again when it has caught up, and ends unless a rule still admits the player.
 *
 * Only the hub's thread calls these functions. GS_EACCESS: the query must end. GS_EBUSY: try again in a moment. */
#ifndef GS_NODE_SERVICE_LIVE_PLAYERS_H
#define GS_NODE_SERVICE_LIVE_PLAYERS_H

#include "node/service/live/change.h"
#include "node/service/live/hub.h"

/* Applies the pending reports of changed read permissions and access rules to the players' running live queries, and
 * wakes the affected clients. */
void gs_players_take_reports(struct gs_hub *hub);
/* Applies reported changes of read permissions and access rules to a player's query, before its next message is built.
 * Returns 0, GS_EACCESS if the query must end, or GS_EBUSY if the caller must retry shortly, which includes the case
 * that the query was reset. */
int gs_players_review(struct gs_hub *hub, struct gs_live_query *query);
/* Returns the player's reported loss of read access to the aggregate, or NULL. The query owns the result. */
const struct gs_access_loss *gs_players_find_loss(const struct gs_live_query *query, struct gs_slice type,
                                                  struct gs_slice id);
/* Returns true if all logged changes before a loss of read access were sent. `next` is the next unsent change, or
 * NULL. */
bool gs_players_reached_loss(const struct gs_hub *hub, struct gs_live_query *query,
                             const struct gs_journal_change *next);
/* Records that a player's query has sent this volatile state, so that the state is not sent again when the player loses
 * access. Does nothing for durable states and for queries of game servers. */
void gs_players_note_sent(const struct gs_hub *hub, struct gs_live_query *query, struct gs_slice type,
                          struct gs_slice id, const struct gs_view *view);
/* Checks that the player may read the change that is about to be sent. Returns 0 if so, or if the client is not a
 * player. Otherwise returns GS_EACCESS, or GS_EBUSY if the caller must retry, for example because permissions have
 * changed since gs_players_review. */
int gs_players_check_change(struct gs_hub *hub, struct gs_live_query *query, const struct gs_change_ask *ask);
/* Schedules a new check of the player's read access if the query has encountered an erased aggregate and has since
 * caught up. */
void gs_players_follow_erasure(struct gs_hub *hub, struct gs_live_query *query);
/* Checks that the player may still read every aggregate of the query. Returns 0 if so, or if the query can continue up
 * to the known point at which access was lost. Otherwise returns GS_EACCESS or GS_EBUSY (retry shortly). */
int gs_players_check_all(struct gs_hub *hub, struct gs_live_query *query);

#endif
