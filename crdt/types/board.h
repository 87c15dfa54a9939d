/* The members and scores of a leaderboard. Members are sorted by descending score, then by the time at which they
 * reached it, and then by the bytes of their names.
 *
 * A board whose fields exceed one chunk of their sorted container (gs_ordered) has a rank index, which every change
 * updates, so that finding a rank takes O(log n). Without the index, all members are scanned. */
#ifndef GS_CRDT_BOARD_H
#define GS_CRDT_BOARD_H

#include "crdt/types/ranking.h"
#include "crdt/types/type.h"

#include <globalstate/leaderboard.h>

struct gs_member {
    struct gs_slice name;
    const struct gs_field *to; /* The register with the member's absolute scores, or NULL. */
    const struct gs_field *by; /* The counter with the member's score increments, or NULL. */
};

/* Iterates over the existing members by name. Set `fields.ordered` and zero the rest. */
struct gs_member_cursor {
    struct gs_ordered_cursor fields;
    const struct gs_field *ahead; /* The field that was read ahead but not yet returned. */
};

bool gs_board_next(struct gs_member_cursor *cursor, struct gs_member *ret_member);
bool gs_board_find(const struct gs_dot_map *board, struct gs_slice name, struct gs_member *ret_member);
gs_wide gs_board_score(const struct gs_member *member);
struct gs_standing gs_board_standing(const struct gs_member *member);

/* One decoded write to a leaderboard member's score. The member's register stores it in one of these forms:
 * - SCORE for `to`, [1, SCORE] for `max`, or [2, SCORE] for `min`, if the write has no timestamp.
 * - [KIND, SCORE, TIME] if it has one, where KIND is 0 for `to`, 1 for `max` and 2 for `min`.
 * - [3, 0, TIME] for an increment (`by`). This records only the time, because a counter holds the amount. */
struct gs_score_write {
    int kind; /* GS_OP_SCORE_TO, GS_OP_SCORE_MAX, GS_OP_SCORE_MIN or GS_OP_SCORE_BY */
    int64_t score;
    gs_hlc reached;
};

/* Decodes a register entry. Returns false if it is not a valid score write. */
bool gs_board_read_write(const struct gs_entry *entry, struct gs_score_write *ret_write);
/* Decodes a score write from a leaderboard member's register. The entry must already be stored in a board, which
 * guarantees that it is valid. */
struct gs_score_write gs_board_write_of(const struct gs_entry *entry);
/* Encodes a score change as it is stored in the member's register (see gs_score_write), and appends it to `out`. Do not
 * call it for a `to` score without a timestamp, which is stored as a plain integer. */
void gs_board_encode_write(const struct gs_change *change, struct gs_buffer *out);
/* Returns the write that determines a leaderboard member's absolute score, among the concurrent `writes`, which must
 * not be empty. If they all record only the time of an increment, returns one of them. */
const struct gs_entry *gs_board_winner(const struct gs_dot_fun *writes);

/* Returns the leaderboard at `path`, or NULL if there is none. It also finds a board that documents do not show, or
 * that stores only its season number. */
const struct gs_field *gs_board_at(const struct gs_dot_map *root, const struct gs_path *path);

/* Advances the board to `season` if that is later than its current one. Returns false if `season` has ended. */
bool gs_board_enter_season(struct gs_dot_map *board, struct gs_memory *memory, uint32_t season);

/* The function tables for paging through a leaderboard, by descending and by ascending score (board_entries.c). */
extern const struct gs_type_entries gs_board_descending;
extern const struct gs_type_entries gs_board_ascending;

uint32_t gs_board_count(const struct gs_dot_map *board);
/* Returns the number of members ranked before `standing`, which need not be on the board. */
uint32_t gs_board_place(const struct gs_dot_map *board, const struct gs_standing *standing);
/* Returns the number of members that rank before a member with this `score` and `name` and no timestamp. */
uint32_t gs_board_before(const struct gs_dot_map *board, int64_t score, struct gs_slice name);
/* Returns `count` members, which must exist, starting at the 0-based rank `from`. The array is allocated in `memory`.
 * Returns NULL if `count` is 0 or memory runs out. */
struct gs_leader *gs_board_read(const struct gs_dot_map *board, uint32_t from, uint32_t count,
                                struct gs_memory *memory);

/* Call these before and after each change to a member, to remove it from the ranking and reinsert it. */
void gs_board_unrank(struct gs_dot_map *board, struct gs_memory *memory, struct gs_slice name);
void gs_board_rank(struct gs_dot_map *board, struct gs_memory *memory, struct gs_slice name);
/* These free and rebuild a leaderboard's rank index. Call them before and after a bulk change. Also call
 * gs_board_unrank_all before freeing the board. */
void gs_board_unrank_all(struct gs_dot_map *board, struct gs_memory *memory);
void gs_board_rank_all(struct gs_dot_map *board, struct gs_memory *memory);

#endif
