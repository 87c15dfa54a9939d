/* The members of a leaderboard's store, their scores and their order: from the highest score down, equal scores by when
 * they were reached, and then by the bytes of the names.
 *
 * A board with more fields than fit into one chunk has a ranking, which every change of a member keeps up, so that
 * places are found in O(log n). Without one all members are looked at. */
#ifndef GS_CRDT_BOARD_H
#define GS_CRDT_BOARD_H

#include "crdt/types/ranking.h"
#include "crdt/types/type.h"

#include <globalstate/leaderboard.h>

struct gs_member {
    struct gs_slice name;
    const struct gs_field *to; /* alive, or NULL */
    const struct gs_field *by; /* alive, or NULL; one of the two is there */
};

/* Walks over the members that are there, by name. Zero-initialise but for `fields.ordered`. */
struct gs_member_cursor {
    struct gs_ordered_cursor fields;
    const struct gs_field *ahead; /* read, and not yet given out */
};

bool gs_board_next(struct gs_member_cursor *cursor, struct gs_member *ret_member);
bool gs_board_find(const struct gs_dot_map *board, struct gs_slice name, struct gs_member *ret_member);
gs_wide gs_board_score(const struct gs_member *member);
struct gs_standing gs_board_standing(const struct gs_member *member);

/* An entry of a member's register. It holds an integer for a `to`, [1, integer] for a `max` and [2, integer] for a
 * `min`. With a time, it holds [0, 1 or 2, integer, time]. [3, 0, time] is no write, but the time of a `by`. */
struct gs_score_write {
    int kind; /* GS_OP_SCORE_TO, GS_OP_SCORE_MAX, GS_OP_SCORE_MIN or GS_OP_SCORE_BY */
    int64_t score;
    gs_hlc reached;
};

/* False if the entry holds anything else. */
bool gs_board_read_write(const struct gs_entry *entry, struct gs_score_write *ret_write);
/* The same for an entry of a board, which is valid. */
struct gs_score_write gs_board_write_of(const struct gs_entry *entry);
/* Appends the value of the entry that a score adds, unless it is a `to` without a time. */
void gs_board_encode_write(const struct gs_change *change, struct gs_buffer *out);
/* The write that counts, of a register that is not empty. If it has only times of increments, one of those. */
const struct gs_entry *gs_board_winner(const struct gs_dot_fun *writes);

/* The leaderboard at a path, even if it is hidden or has nothing but its season; or NULL. */
const struct gs_field *gs_board_at(const struct gs_dot_map *root, const struct gs_path *path);

/* Begins the season if it is a later one. False if it is over. */
bool gs_board_enter_season(struct gs_dot_map *board, struct gs_memory *memory, uint32_t season);

/* The entries from the highest score down, and from the lowest up (board_entries.c). */
extern const struct gs_type_entries gs_board_descending;
extern const struct gs_type_entries gs_board_ascending;

uint32_t gs_board_count(const struct gs_dot_map *board);
/* How many stand before the member, whether it is in or not. */
uint32_t gs_board_place(const struct gs_dot_map *board, const struct gs_standing *standing);
/* The same for a member without a time. */
uint32_t gs_board_before(const struct gs_dot_map *board, int64_t score, struct gs_slice name);
/* The members from place `from` on, counted from 0: `count` of them, which are there, in memory of `memory`. NULL when
 * out of memory, or for none. */
struct gs_leader *gs_board_read(const struct gs_dot_map *board, uint32_t from, uint32_t count,
                                struct gs_memory *memory);

/* Around every change of a member: it leaves its place, and finds the one that it has then. */
void gs_board_unrank(struct gs_dot_map *board, struct gs_memory *memory, struct gs_slice name);
void gs_board_rank(struct gs_dot_map *board, struct gs_memory *memory, struct gs_slice name);
/* Around a change of many, and at the end of the board. */
void gs_board_unrank_all(struct gs_dot_map *board, struct gs_memory *memory);
void gs_board_rank_all(struct gs_dot_map *board, struct gs_memory *memory);

#endif
