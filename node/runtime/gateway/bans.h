/* The subjects that are banned now, for those who let requests in.
 *
 * The loop follows the core: what a start finds in the log, then what each commit changes, before its answers leave.
 * Any thread asks. Whoever asks often remembers the answer with the table's generation: it stands until that changes,
 * so that a request costs one atomic read, however many bans there are. What it costs when something has changed is a
 * binary search under a lock.
 *
 * A ban is over by the clock of whoever asks. */
#ifndef GS_NODE_SERVE_BANS_H
#define GS_NODE_SERVE_BANS_H

#include "node/core/core.h"
#include "node/model/ban.h"

enum {
    GS_BANS_MAX = 100000, /* in force, that a region takes; other regions may have taken some meanwhile */
    GS_BAN_KEPT_MS =
        24 * 3600 * 1000, /* one that is over may leave the table after so long: clocks are set back, too */
    GS_BANS_PAGE_MAX = 1000
};

struct gs_bans;

/* NULL when out of memory; NULL may be freed. */
struct gs_bans *gs_bans_new(void);
void gs_bans_free(struct gs_bans *bans);

/* Takes a decision over: what was known of the id goes. GS_ENOMEM: nothing has changed. */
int gs_bans_put(struct gs_bans *bans, struct gs_slice id, const struct gs_ban *ban, uint64_t now_ms);
/* The loop's: a step has asked for `update`. `starts`: it was the core's first, and the whole log counts anew. Out of
 * memory: everything is read again after the next step. */
void gs_bans_follow(struct gs_bans *bans, const struct gs_core *core, const struct gs_update *update, bool starts,
                    uint64_t now_ms);

/* Never 0. An answer of gs_bans_until stands as long as this is what it was before the question. */
unsigned gs_bans_generation(const struct gs_bans *bans);
/* Until when the subject is banned, be that over or not: 0 if it is not, or GS_BAN_FOR_EVER. */
uint64_t gs_bans_until(struct gs_bans *bans, struct gs_slice subject);

/* A page of the bans in force at `now_ms`, in the order of their ids, after the id `after` (empty: from the first).
 * `limit`: 1 to GS_BANS_PAGE_MAX. Copies them into the arena; `ret_more`: there are others after them. GS_ENOMEM. */
int gs_bans_list(struct gs_bans *bans, struct gs_slice after, uint32_t limit, uint64_t now_ms, struct gs_arena *arena,
                 struct gs_ban **ret_bans, uint32_t *ret_count, bool *ret_more);
/* The subject's ban, if one is in force at `now_ms`. GS_ENOTFOUND, GS_ENOMEM. */
int gs_bans_find(struct gs_bans *bans, struct gs_slice subject, uint64_t now_ms, struct gs_arena *arena,
                 struct gs_ban *ret_ban);
/* The same for `player:PLAYER_ID`, but this also finds the ban of that player's `player:SUB`. It scans the table. */
int gs_bans_find_by_player_id(struct gs_bans *bans, struct gs_slice subject, uint64_t now_ms, struct gs_arena *arena,
                              struct gs_ban *ret_ban);
/* Are GS_BANS_MAX in force? */
bool gs_bans_are_full(struct gs_bans *bans, uint64_t now_ms);

#endif
