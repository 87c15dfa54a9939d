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
 * 3. Each change is checked against the aggregate's current readers, which covers expiry, erasure and repair.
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

/* Applies the core's reports to all admitted queries, and wakes the affected clients. */
void gs_players_take_reports(struct gs_hub *hub);
/* Runs checks 1 and 2 (see above) before a message is built. Returns 0, GS_EACCESS, GS_ENOMEM or GS_EBUSY. The result
 * is also GS_EBUSY if the query was reset. */
int gs_players_review(struct gs_hub *hub, struct gs_live_query *query);
/* Returns the player's reported loss of read access to the aggregate, or NULL. The query owns the result. */
const struct gs_access_loss *gs_players_find_loss(const struct gs_live_query *query, struct gs_slice type,
                                                  struct gs_slice id);
/* Returns true if all logged changes before a loss of read access were sent. `next` is the next unsent change, or
 * NULL. */
bool gs_players_reached_loss(const struct gs_hub *hub, struct gs_live_query *query,
                             const struct gs_journal_change *next);
/* Notes that the query was sent this state, so that it is not repeated before the end. Ignores servers. */
void gs_players_note_sent(const struct gs_hub *hub, struct gs_live_query *query, struct gs_slice type,
                          struct gs_slice id, const struct gs_view *view);
/* Checks a change against the aggregate's current readers (check 3). Returns 0 at once for a server, and GS_EBUSY if a
 * report has arrived since gs_players_review. */
int gs_players_check_change(struct gs_hub *hub, struct gs_live_query *query, const struct gs_change_ask *ask);
/* Schedules the check that follows an erasure, if it is due. */
void gs_players_follow_erasure(struct gs_hub *hub, struct gs_live_query *query);
/* Checks all aggregates of a player's query against their current readers. */
int gs_players_check_all(struct gs_hub *hub, struct gs_live_query *query);

#endif
