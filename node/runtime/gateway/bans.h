/* The table of banned subjects, for the threads that admit requests.
 *
 * The loop fills the table at startup, and updates it after each commit, before the commit's responses are sent. Any
 * thread may query it. A caller can cache a result until the table's generation changes, so a request normally costs
 * one atomic read. After a change, it costs a binary search under a lock.
 *
 * The caller's clock determines whether a ban has expired. */
#ifndef GS_NODE_SERVE_BANS_H
#define GS_NODE_SERVE_BANS_H

#include "node/core/core.h"
#include "node/model/ban.h"

enum {
    GS_BANS_MAX = 100000, /* a region accepts this many active bans; concurrent bans in other regions can exceed it */
    GS_BAN_KEPT_MS = 24 * 3600 * 1000, /* an expired ban stays this long, in case the clock is set back */
    GS_BANS_PAGE_MAX = 1000
};

struct gs_bans;

/* Returns an empty table of bans. gs_bans_free accepts NULL. */
struct gs_bans *gs_bans_new(void);
void gs_bans_free(struct gs_bans *bans);

/* Stores a copy of `ban` under `id` (gs_ban_id), replacing any earlier entry. A lifted ban removes the entry. */
void gs_bans_put(struct gs_bans *bans, struct gs_slice id, const struct gs_ban *ban, uint64_t now_ms);
/* Copies the bans that changed in `update` from the core into the table. The node's event loop calls this after each
 * step of the core. `starts` marks the core's first step, which reloads all bans. */
void gs_bans_follow(struct gs_bans *bans, const struct gs_core *core, const struct gs_update *update, bool starts,
                    uint64_t now_ms);

/* Returns a nonzero number that changes whenever the table does. Read it before calling gs_bans_until, whose result can
 * be cached until the number changes. */
unsigned gs_bans_generation(const struct gs_bans *bans);
/* Returns the end of the subject's ban, which may be in the past or GS_BAN_FOR_EVER, or 0 if there is no ban. */
uint64_t gs_bans_until(struct gs_bans *bans, struct gs_slice subject);
/* The same for the player of `player:PLAYER_ID` or `player:SUB`. A ban of either form blocks the player, with or
 * without the prefix, and the one that ends last counts. */
uint64_t gs_bans_until_by_player_id(struct gs_bans *bans, struct gs_slice subject);

/* Copies a page of the bans in force at `now_ms` into the arena, sorted by id. The page begins after the id `after`, or
 * at the first ban if `after` is empty. `limit` must be 1 to GS_BANS_PAGE_MAX. Sets `*ret_more` if more bans follow. */
void gs_bans_list(struct gs_bans *bans, struct gs_slice after, uint32_t limit, uint64_t now_ms, struct gs_arena *arena,
                  struct gs_ban **ret_bans, uint32_t *ret_count, bool *ret_more);
/* Finds the subject's ban, if one is in force at `now_ms`. Returns 0 or GS_ENOTFOUND. */
int gs_bans_find(struct gs_bans *bans, struct gs_slice subject, uint64_t now_ms, struct gs_arena *arena,
                 struct gs_ban *ret_ban);
/* The same for the ban whose end gs_bans_until_by_player_id returns. */
int gs_bans_find_by_player_id(struct gs_bans *bans, struct gs_slice subject, uint64_t now_ms, struct gs_arena *arena,
                              struct gs_ban *ret_ban);
/* Returns true if GS_BANS_MAX bans are in force. */
bool gs_bans_are_full(struct gs_bans *bans, uint64_t now_ms);

#endif
