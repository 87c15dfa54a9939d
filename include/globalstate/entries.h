/* A part of a collection as JSON, without building the whole: of a leaderboard, a set, a map or a list.
 *
 *     {"total":50000,"entries":[{"rank":1,"member":"ada","score":1200}, …],"next":11}
 *
 * Entries have places, from 1 on, in the order in which the collection is shown. In a leaderboard a place is a rank,
 * and members with equal scores have ranks of their own, in the order of their names. An entry of a set is {"value"},
 * of a map {"key","value"}, of a list (and of an array in a register) {"index","value"}, from 0 on. `next` is the place
 * that goes on from here, where there is more.
 *
 * Leaderboards, sets and lists cost what is answered; of maps, remove-wins sets and arrays in registers the entries
 * before are passed over one by one. */
#ifndef GLOBALSTATE_ENTRIES_H
#define GLOBALSTATE_ENTRIES_H

#include <globalstate/schema.h>

enum { GS_ENTRIES_MAX = 1000 };

/* Which entries. `limit` is GS_ENTRIES_MAX at most. */
struct gs_entries_wanted {
    uint64_t from;  /* the first place, 1 at least */
    uint32_t limit; /* how many */
    bool has_scores;
    int64_t min_score, max_score; /* if has_scores: of a leaderboard, only members between these, both included */
    /* If not NULL, `limit` entries with this one in the middle, or as near to it as the ends let it be; `from` does not
     * matter. Nothing if it is not in. */
    const struct gs_slice *around;
    /* If not NULL, these and nothing else, in the order of their places; those that are not in are left out. */
    const struct gs_slice *members;
    uint32_t member_count; /* GS_ENTRIES_MAX at most */
};

/* Appends the object. Members are named by their text: names in leaderboards and maps, elements of sets, where `5` is
 * the text or else the number. `path` may have an alias of `schema` (NULL: none); the empty one is the aggregate
 * itself, a map. A field that is not there has no entries. GS_ETYPE: it is no collection, or has no members or no
 * scores to ask for; `problem` says so, its field is "path". GS_ENOMEM. */
int gs_aggregate_write_entries(const struct gs_aggregate *aggregate, const struct gs_schema *schema,
                               const struct gs_path *path, const struct gs_entries_wanted *wanted,
                               struct gs_buffer *out, struct gs_problem *problem);

#endif
