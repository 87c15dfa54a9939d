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

/* Returns NULL when out of memory; NULL may be freed. */
struct gs_bans *gs_bans_new(void);
void gs_bans_free(struct gs_bans *bans);

/* Replaces the entry for `id` with `ban`. After GS_ENOMEM, the table is unchanged. */
int gs_bans_put(struct gs_bans *bans, struct gs_slice id, const struct gs_ban *ban, uint64_t now_ms);
/* The loop calls this with the `update` of each step. `starts` marks the core's first step, after which all bans are
 * reloaded. If memory runs out, they are reloaded after the next step. */
void gs_bans_follow(struct gs_bans *bans, const struct gs_core *core, const struct gs_update *update, bool starts,
                    uint64_t now_ms);

/* Returns the table's generation, which is never 0. Read it before gs_bans_until, whose result is valid until the
 * generation changes. */
unsigned gs_bans_generation(const struct gs_bans *bans);
/* Returns the end of the subject's ban, which may be in the past or GS_BAN_FOR_EVER, or 0 if there is no ban. */
uint64_t gs_bans_until(struct gs_bans *bans, struct gs_slice subject);

/* Lists a page of the bans in force at `now_ms`, in the order of their ids, after the id `after` (empty: from the
 * first). `limit`: 1 to GS_BANS_PAGE_MAX. Copies them into the arena; `ret_more`: there are others after them. Returns
 * 0 or GS_ENOMEM. */
int gs_bans_list(struct gs_bans *bans, struct gs_slice after, uint32_t limit, uint64_t now_ms, struct gs_arena *arena,
                 struct gs_ban **ret_bans, uint32_t *ret_count, bool *ret_more);
/* Finds the subject's ban, if one is in force at `now_ms`. Returns 0, GS_ENOTFOUND or GS_ENOMEM. */
int gs_bans_find(struct gs_bans *bans, struct gs_slice subject, uint64_t now_ms, struct gs_arena *arena,
                 struct gs_ban *ret_ban);
/* The same for `player:PLAYER_ID`, but this also finds the ban of that player's `player:SUB`. It scans the table. */
int gs_bans_find_by_player_id(struct gs_bans *bans, struct gs_slice subject, uint64_t now_ms, struct gs_arena *arena,
                              struct gs_ban *ret_ban);
/* Returns true if GS_BANS_MAX bans are in force. */
bool gs_bans_are_full(struct gs_bans *bans, uint64_t now_ms);

#endif
