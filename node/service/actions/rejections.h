/* The recent rejected calls of each player, for GET /audit?subject=….
 *
 * They are in this process's memory: the last 20 of each player, and at most 8 MiB of all players together. A rejection
 * replaces the player's earlier one with the same action, code and reason, and counts it, so a client that retries does
 * not displace the others. Any thread may call the functions. */
#ifndef GS_NODE_SERVICE_ACTIONS_REJECTIONS_H
#define GS_NODE_SERVICE_ACTIONS_REJECTIONS_H

#include <globalstate/memory.h>

struct gs_rejections;
struct gs_request;

/* gs_rejections_free accepts NULL. */
struct gs_rejections *gs_rejections_new(void);
void gs_rejections_free(struct gs_rejections *rejections);

/* Records a failed request if it is a call by or for a player, and neither a dry run nor applied. */
void gs_request_record_rejection(const struct gs_request *request);

/* Removes the rejections of the player whose id or `sub` is `id`, and those whose texts have `id` as a word. An empty
 * id removes all. Calls in progress are not recorded afterward, because they may quote erased data. */
void gs_rejections_erase(struct gs_rejections *rejections, struct gs_slice id);

/* Appends the member "rejections" with those of `subject` in the inclusive range of times, newest first, as far as the
 * request's token may see them. Appends nothing if there are none. */
void gs_request_write_rejections(const struct gs_request *request, struct gs_slice subject, uint64_t since_ms,
                                 uint64_t until_ms, struct gs_buffer *out);

#endif
