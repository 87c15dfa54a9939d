/* Renders one page of a leaderboard, set, map, list or log as JSON, without building the whole collection.
 *
 *     {"total":50000,"entries":[{"rank":1,"member":"ada","score":1200}, …],"next":11}
 *
 * Entries have 1-based positions in display order. In a leaderboard the position is the rank, and members with equal
 * scores have distinct ranks (leaderboard.h). A set entry is {"value"} and a map entry is {"key","value"}. An entry of
 * a list, a log or an array in a register is {"index","value"}, with a 0-based index. If more entries follow, `next` is
 * the next position, and `cursor` identifies that point even after entries are added or removed.
 *
 * Entries of lists and logs also have an `id`, and those of logs a `time`. Their last entries come with `older`, a
 * cursor in descending order. Every page of a log has a token `since`.
 *
 * For leaderboards, sets, lists and logs, the cost is proportional to the page. For maps, remove-wins sets and arrays
 * in registers, the preceding entries are scanned too. */
#ifndef GLOBALSTATE_ENTRIES_H
#define GLOBALSTATE_ENTRIES_H

#include <globalstate/schema.h>

enum { GS_ENTRIES_MAX = 1000 };

/* The sort order of a leaderboard, list or log. Members with equal scores have the same order in both directions. */
enum gs_entries_order {
    GS_ORDER_DEFAULT, /* that of the cursor, if there is one; else descending for a leaderboard, ascending otherwise */
    GS_ORDER_DESCENDING,
    GS_ORDER_ASCENDING
};

/* Selects the entries of a page. `limit` is at most GS_ENTRIES_MAX. */
struct gs_entries_wanted {
    uint64_t from;  /* The 1-based position of the first entry. */
    uint32_t limit; /* The maximum number of entries. */
    bool has_scores;
    int64_t min_score, max_score; /* The inclusive range of leaderboard scores, if `has_scores`. */
    /* If not NULL, the page is centered on this member as far as possible, and `from` is ignored. The page is empty if
     * the member is absent. */
    const struct gs_slice *around;
    /* If not NULL, the page has only these members, ordered by position. Absent members are omitted. */
    const struct gs_slice *members;
    uint32_t member_count; /* GS_ENTRIES_MAX at most */
    enum gs_entries_order order;
    bool is_last;           /* the last `limit` entries of a list, a log or an array; `from` does not matter */
    struct gs_slice cursor; /* If its bytes are not NULL, the previous page's `cursor`, which overrides `from`. */
    /* The leaderboard at the path, even if it is hidden; it has no entries unless it is in `season` (seasons.h). */
    bool has_season;
    uint32_t season;
    bool stays_open; /* the caller appends further members, and ends the object */
    /* If its bytes are not NULL, selects the log entries added or updated after the page with this `since`. "0" selects
     * all. */
    struct gs_slice since;
};

/* Appends the page as a JSON object. Members are identified by text; in a set, `5` matches the string or else the
 * number. `path` may use an alias of `schema`, which may be NULL. The empty path selects the aggregate's root map. A
 * missing field has no entries.
 *
 * Returns GS_ETYPE, with a `problem` for "path", if the field is not a collection or cannot be selected by member or
 * score; GS_EINVAL if the cursor belongs to another collection or order; or GS_ENOMEM. */
int gs_aggregate_write_entries(const struct gs_aggregate *aggregate, const struct gs_schema *schema,
                               const struct gs_path *path, const struct gs_entries_wanted *wanted,
                               struct gs_buffer *out, struct gs_problem *problem);

/* True if the delta has changes that store the ids of log entries, which version 0.3 cannot read. */
bool gs_delta_has_entry_ids(const struct gs_delta *delta);
/* Replaces the changes that store entry ids with changes, in `arena`, that give `aggregate` the same values. The
 * affected entries, and others with the same clock, get new ids. The delta must have been prepared against `aggregate`.
 * Returns 0, GS_ETOOBIG or GS_ENOMEM. */
int gs_delta_drop_entry_ids(struct gs_delta *delta, const struct gs_aggregate *aggregate, struct gs_arena *arena);

#endif
