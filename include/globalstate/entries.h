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
 * The cost is proportional to the page, except that remove-wins sets and arrays in registers also scan the preceding
 * entries. A page of a map caches counts in the aggregate, so no other thread may use the aggregate meanwhile. */
#ifndef GLOBALSTATE_ENTRIES_H
#define GLOBALSTATE_ENTRIES_H

#include <globalstate/schema.h>

enum { GS_ENTRIES_MAX = 1000 };

/* The sort order of a leaderboard, list or log. Members with equal scores have the same order in both directions. */
enum gs_entries_order {
    /* Uses the cursor's order if there is a cursor. Otherwise leaderboards descend, and other collections ascend. */
    GS_ORDER_DEFAULT,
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
    bool is_last;           /* Selects the last `limit` entries of a list, log or array. `from` is then ignored. */
    struct gs_slice cursor; /* If its bytes are not NULL, the previous page's `cursor`, which overrides `from`. */
    /* If true, the page has entries only if the leaderboard at the path is in `season` (seasons.h). The leaderboard is
     * then read even if documents do not show it. */
    bool has_season;
    uint32_t season;
    /* If true, the page's JSON object is left open, so that the caller can add members and close it. */
    bool stays_open;
    /* The "since" token of an earlier page of a log, which selects the entries added or updated after that page was
     * read. "0" selects all entries. It is ignored if its bytes are NULL. */
    struct gs_slice since;
};

/* Appends one page of the collection at `path` to `out`, as a JSON object. `wanted` names members by text; in a set,
 * `5` matches the string "5" or else the number. `path` may use any name of a field that `schema` renames, and `schema`
 * may be NULL. The empty path selects the aggregate's root map. A missing field has no entries.
 *
 * Returns GS_ETYPE, with a `problem` for "path", if the field is not a collection or cannot be selected by member or
 * score; GS_EINVAL if the cursor belongs to another collection or order; GS_EGONE if a list no longer has the cursor's
 * place; or GS_ENOMEM. */
int gs_aggregate_write_entries(const struct gs_aggregate *aggregate, const struct gs_schema *schema,
                               const struct gs_path *path, const struct gs_entries_wanted *wanted,
                               struct gs_buffer *out, struct gs_problem *problem);

#endif
