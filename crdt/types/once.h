/* The idempotent part of a counter: changes that count once, however often and in whichever region they are written.
 *
 * A *line* is a sequence of positions ("places"), each with a causal length (`turn`): 0 means never used, odd means
 * used, and even means removed. A join takes the greater length at each position (Yu, Rostad, "A low-cost set CRDT
 * based on causal lengths", 2020). Concurrent identical changes write the same length and count once. A change after an
 * observed removal writes the next length. There are two kinds of lines:
 *
 * - A *series* holds the grants that clients name SERIES-NUMBER. Its id is a hash of SERIES, the position is NUMBER,
 *   and each used position adds its amount. Equal neighbors are stored as one *step*, so 31 daily rewards take the
 *   space of one. If a name has two amounts, the greater one counts.
 * - The line of an *origin* reverts that origin's increments. Its positions are the origin's points, and increments at
 *   used positions do not count. Like a mark (counter.h), each step stores the origin's running total, so any replica
 *   can compute the amount between two steps, and overlapping rollbacks revert an increment once. An increment that an
 *   unset canceled stays canceled, regardless of the line.
 *
 * A join needs only the lines, and no causal context. */
#ifndef GS_CRDT_ONCE_H
#define GS_CRDT_ONCE_H

#include "crdt/types/wide.h"

#include <globalstate/codec.h>
#include <globalstate/dot.h>
#include <globalstate/memory.h>

enum { GS_TURN_MAX = INT32_MAX, GS_PLACE_MAX = 1000000000, GS_STEP_BYTES_MIN = 3 };

/* Up to `at`, the increments of the current frame sum to `total`. */
struct gs_mark {
    gs_point at;
    int64_t total;
};

/* A range of positions with equal state, from the end of the previous step through `to`. */
struct gs_step {
    gs_point to;
    uint32_t turn;  /* The causal length, at most GS_TURN_MAX. */
    int64_t amount; /* The amount per position in a series, or an origin's running total up to `to`. */
};

struct gs_line {
    gs_origin id; /* an origin, or the hash of a series */
    bool series;
    uint32_t count;
    uint32_t capacity;
    struct gs_step *steps; /* owned, unless the line is in an arena */
};

/* The lines of a counter, sorted with series first and then by id. Zero-initialize it. */
struct gs_once {
    struct gs_line *lines; /* owned, unless it is in an arena */
    uint32_t count;
    uint32_t capacity;
    /* Joins maintain the result of gs_once_added, if they began with no lines. Code that edits a series in another way
     * clears `is_summed`. */
    bool is_summed;
    uint64_t places_on;
    gs_wide added;
};

void gs_once_close(struct gs_once *once, struct gs_memory *memory);
/* Joins `other`, which may be NULL, into `once`. Returns 0, or GS_ENOMEM after a partial join that a retry
 * completes. */
int gs_once_join(struct gs_once *once, struct gs_memory *memory, const struct gs_once *other);
/* Like gs_once_join, for one line. */
int gs_once_join_line(struct gs_once *once, struct gs_memory *memory, const struct gs_line *line);
/* A copy that lives in the arena, or NULL. */
const struct gs_once *gs_once_copy(const struct gs_once *once, struct gs_arena *arena);

/* The index of the first line that does not come before the given one. */
uint32_t gs_once_lower_bound(const struct gs_once *once, bool series, const gs_origin *id);
/* The line, or NULL; `once` may be NULL. */
const struct gs_line *gs_once_find(const struct gs_once *once, bool series, const gs_origin *id);
/* The step that `at` is in, or NULL; `line` may be NULL. */
const struct gs_step *gs_line_step(const struct gs_line *line, gs_point at);

/* Returns the sum of all series, and sets `*ret_on` if any position is used. Takes O(1) if `once->is_summed`. */
gs_wide gs_once_added(const struct gs_once *once, bool *ret_on);
/* Returns the amount that an origin's line reverts of the increments from `reset` to `last`. `line` may be NULL. */
gs_wide gs_line_taken(const struct gs_line *line, const struct gs_mark *reset, const struct gs_mark *last);
/* Returns the amount that a change with these lines adds, assuming that it raises each causal length by one. */
gs_wide gs_once_effect(const struct gs_once *once);
/* Returns the lines for an unset, in the arena: all used positions of all series, each with its next causal length.
 * Returns NULL if there are none (`*ret_error` is 0) or when out of memory. */
const struct gs_once *gs_once_collect(const struct gs_once *once, struct gs_arena *arena, int *ret_error);

/* The series and position for a client's `once` name, which has 1 to 256 bytes. */
struct gs_once_name {
    gs_origin series;
    uint64_t place;
};
struct gs_once_name gs_once_name_read(struct gs_slice name);
/* A reserved series for the amounts that a rollback restores after an unset canceled them. */
extern const gs_origin gs_once_restored;
/* Creates a gs_once, in the arena, with one position whose causal length is `turn`. Returns 0 or GS_ENOMEM. */
int gs_once_make(const struct gs_once_name *name, uint32_t turn, int64_t amount, struct gs_arena *arena,
                 const struct gs_once **ret_once);

static inline bool gs_step_is_used(const struct gs_step *step) {
    return step && step->turn % 2 == 1;
}

/* Appends a step, or extends the last step if it has the same state. Returns 0 or GS_ENOMEM. */
int gs_line_push(struct gs_line *line, struct gs_memory *memory, const struct gs_step *step);
void gs_line_close(struct gs_line *line, struct gs_memory *memory);
/* Removes trailing positions that were never used, because they carry no information. */
void gs_line_trim(struct gs_line *line);
/* Returns the next causal length, saturating at GS_TURN_MAX. */
static inline uint32_t gs_turn_next(uint32_t turn) {
    return turn < GS_TURN_MAX ? turn + 1 : turn;
}

/* Encodes the steps (crdt/FORMAT.md). The caller first writes the id: a bin for a series, or a number for an origin. */
void gs_line_write_steps(const struct gs_line *line, struct gs_buffer *out);
/* These read the number of steps, and then `line->count` steps into `line->steps`. The reader records errors. */
uint32_t gs_line_read_count(struct gs_reader *reader, bool series);
void gs_line_read_steps(struct gs_reader *reader, struct gs_line *line);
/* Reads the count and the steps into memory that the line owns. Call gs_line_close even after an error. */
void gs_line_read(struct gs_reader *reader, struct gs_memory *memory, struct gs_line *line);

#endif
