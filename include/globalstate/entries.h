/* A part of a collection as JSON, without building the whole: of a leaderboard, a set, a map, a list or a log.
 *
 *     {"total":50000,"entries":[{"rank":1,"member":"ada","score":1200}, …],"next":11}
 *
 * Entries have places, from 1 on, in the order in which the collection is shown. In a leaderboard a place is a rank,
 * and members with equal scores have ranks of their own (leaderboard.h). An entry of a set is {"value"},
 * of a map {"key","value"}, of a list, a log and an array in a register {"index","value"}, from 0 on. Where there is
 * more, `next` is the place that goes on from here, and `cursor` is a text that still finds that point after entries
 * have been added or removed.
 *
 * Entries of lists and logs also have an `id`, and those of logs a `time`. Their last entries come with `older`, a
 * cursor in descending order. Every page of a log has a token `since`.
 *
 * Leaderboards, sets, lists and logs cost what is answered; of maps, remove-wins sets and arrays in registers the
 * entries before are passed over one by one. */
#ifndef GLOBALSTATE_ENTRIES_H
#define GLOBALSTATE_ENTRIES_H

#include <globalstate/schema.h>

enum { GS_ENTRIES_MAX = 1000 };

/* Of a leaderboard, list or log. Members with equal scores have the same order in both. */
enum gs_entries_order {
    GS_ORDER_DEFAULT, /* that of the cursor, if there is one; else descending for a leaderboard, ascending otherwise */
    GS_ORDER_DESCENDING,
    GS_ORDER_ASCENDING
};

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
    enum gs_entries_order order;
    bool is_last;           /* the last `limit` entries of a list, a log or an array; `from` does not matter */
    struct gs_slice cursor; /* bytes not NULL: the `cursor` of the page before; `from` does not matter */
    /* The leaderboard at the path, even if it is hidden; it has no entries unless it is in `season` (seasons.h). */
    bool has_season;
    uint32_t season;
    bool stays_open; /* the caller appends further members, and ends the object */
    /* bytes not NULL: the entries of a log that were added or updated after the page with this `since`; "0": all. */
    struct gs_slice since;
};

/* Appends the object. Members are named by their text: names in leaderboards and maps, elements of sets, where `5` is
 * the text or else the number. `path` may have an alias of `schema` (NULL: none); the empty one is the aggregate
 * itself, a map. A field that is not there has no entries. GS_ETYPE: it is no collection, or has no members or no
 * scores to ask for; `problem` says so, its field is "path". GS_EINVAL: the cursor is not one of this
 * collection and order. GS_ENOMEM. */
int gs_aggregate_write_entries(const struct gs_aggregate *aggregate, const struct gs_schema *schema,
                               const struct gs_path *path, const struct gs_entries_wanted *wanted,
                               struct gs_buffer *out, struct gs_problem *problem);

/* True if the delta has changes that store the ids of log entries, which version 0.3 cannot read. */
bool gs_delta_has_entry_ids(const struct gs_delta *delta);
/* Replaces them, in `arena`, by changes that give `aggregate` the same values. The affected entries, and others with
 * the same clock, get new ids. The delta was prepared against `aggregate`. 0, GS_ETOOBIG or GS_ENOMEM. */
int gs_delta_drop_entry_ids(struct gs_delta *delta, const struct gs_aggregate *aggregate, struct gs_arena *arena);

#endif
