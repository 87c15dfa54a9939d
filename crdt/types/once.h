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

/* The running total of one origin's increments to a counter, through the position `at` in that origin's writes. The
 * total can restart after the counter is unset (a new *frame* in crdt/SEMANTICS.md). */
struct gs_mark {
    gs_point at;
    int64_t total;
};

/* One run in the run-length encoding of a gs_line: consecutive positions, such as numbered grants, that have the same
 * state. It extends from the end of the previous run through `to`. */
struct gs_step {
    gs_point to;
    /* The causal length: 0 if never used, odd if used, and even if removed. It is at most GS_TURN_MAX. */
    uint32_t turn;
    /* For grants, the amount of each grant. For reverted increments, their origin's running total through `to`. */
    int64_t amount;
};

/* A merge *packs* a series with a single name, such as a receipt id, which then needs no array. Read a series of a
 * state with gs_line_at or gs_line_step. The lines of origins, and lines in an arena, are never packed. */
struct gs_line {
    /* If `series`, the hash of the grants' name without its number. Otherwise the origin whose increments are
     * reverted. */
    gs_origin id;
    bool series;
    uint8_t capacity_bits; /* An owned array has room for 2^capacity_bits steps. */
    uint16_t packed_turn;  /* 0 unless the line is packed */
    uint32_t count;
    union {
        struct gs_step *steps; /* owned, unless the line is in an arena */
        struct {
            uint32_t place;
            int32_t amount;
        } packed;
    };
};

/* The changes of a counter that count only once. Each gs_line holds a series of grants whose names differ only in a
 * final number, or one origin's reverted increments. The lines are sorted with series first, and then by id.
 * Zero-initialize this structure. */
struct gs_once {
    struct gs_line *lines; /* owned, unless it is in an arena */
    uint32_t count;
    uint32_t capacity;
    uint32_t step_capacity; /* The sum over all owned arrays of steps. */
    /* True if `places_on` and `added` cache the number and the sum of the active grants. Merges maintain this cache if
     * the structure began empty. Code that edits grants in any other way must clear this flag. */
    bool is_summed;
    uint64_t places_on;
    gs_wide added;
};

void gs_once_close(struct gs_once *once, struct gs_memory *memory);
/* Joins `other`, which may be NULL, into `once`. Returns 0, or GS_ENOMEM after a partial join that a retry
 * completes. */
int gs_once_join(struct gs_once *once, struct gs_memory *memory, const struct gs_once *other);
/* Merges one series of grants, or one origin's reverted increments, into `once`. Returns 0, or GS_ENOMEM after a
 * partial merge that a retry completes. */
int gs_once_join_line(struct gs_once *once, struct gs_memory *memory, const struct gs_line *line);
/* Removes the line of an origin. */
void gs_once_remove(struct gs_once *once, struct gs_memory *memory, uint32_t index);
/* Returns a deep copy of `once` in `arena`, or NULL when out of memory. */
const struct gs_once *gs_once_copy(const struct gs_once *once, struct gs_arena *arena);

/* Returns the index of the first element of once->lines that does not sort before the key (`series`, `id`). */
uint32_t gs_once_lower_bound(const struct gs_once *once, bool series, const gs_origin *id);
/* Returns the element of once->lines with the given `series` flag and `id`, or NULL if there is none. `once` may be
 * NULL. */
const struct gs_line *gs_once_find(const struct gs_once *once, bool series, const gs_origin *id);
/* Returns the number of series, which is the index of the first line of an origin. `once` may be NULL. */
uint32_t gs_once_count_series(const struct gs_once *once);
/* Returns the bytes that `once` has allocated. */
size_t gs_once_bytes(const struct gs_once *once);
/* Returns the step with this index, which must be less than line->count. */
struct gs_step gs_line_at(const struct gs_line *line, uint32_t index);
/* Returns the last position of a series. */
uint64_t gs_line_last_place(const struct gs_line *line);
/* Returns the step whose range contains the position `at`, or a step of zeros if there is none. `line` may be NULL. */
struct gs_step gs_line_step(const struct gs_line *line, gs_point at);

/* Returns the sum of all grants that currently count, and sets `*ret_on` to whether there are any. Takes O(1) if
 * `once->is_summed`. */
gs_wide gs_once_added(const struct gs_once *once, bool *ret_on);
/* Returns the sum of one origin's increments, after `reset` and through `last`, that rollbacks have reverted. `line`
 * records that origin's reverted increments, and may be NULL. */
gs_wide gs_line_taken(const struct gs_line *line, const struct gs_mark *reset, const struct gs_mark *last);
/* Returns the amount that a change adds to a counter through the grants and reverted increments in `once`. Assumes that
 * none of them has been applied yet, so that each one toggles between used and unused. */
gs_wide gs_once_effect(const struct gs_once *once);
/* Returns the change, allocated in `arena`, with which an `unset` removes all grants that currently count in `once`.
 * It stops after the grant that uses up `*left`, the estimated bytes that its encoding may take; SIZE_MAX means no
 * limit. Returns NULL if there are no such grants (`*ret_error` is then 0) or when out of memory. */
const struct gs_once *gs_once_collect(const struct gs_once *once, size_t *left, struct gs_arena *arena, int *ret_error);

/* A parsed `once` name, such as "daily-7". `series` is a hash of the name without its final number, and `place` is that
 * number plus 1. The original name has 1 to 256 bytes. */
struct gs_once_name {
    gs_origin series;
    uint64_t place;
};
struct gs_once_name gs_once_name_read(struct gs_slice name);
/* The reserved id under which a rollback grants a counter the amounts that an `unset` had canceled. */
extern const gs_origin gs_once_restored;
/* Creates a gs_once in `arena` that holds only `name`, with `amount`. `turn` is the name's causal length: a change
 * count that is odd while the name is used. Returns 0 or GS_ENOMEM. */
int gs_once_make(const struct gs_once_name *name, uint32_t turn, int64_t amount, struct gs_arena *arena,
                 const struct gs_once **ret_once);

static inline bool gs_step_is_used(struct gs_step step) {
    return step.turn % 2 == 1;
}

/* Appends a range of positions to the run-length encoded `line`, or extends the last range if it has the same state.
 * The line must not be packed. Returns 0 or GS_ENOMEM. */
int gs_line_push(struct gs_line *line, struct gs_memory *memory, const struct gs_step *step);
void gs_line_close(struct gs_line *line, struct gs_memory *memory);
/* Removes trailing positions that were never used, because they carry no information. */
void gs_line_trim(struct gs_line *line);
/* Returns `turn` + 1, saturating at GS_TURN_MAX. This toggles a grant between used (odd) and unused (even). */
static inline uint32_t gs_turn_next(uint32_t turn) {
    return turn < GS_TURN_MAX ? turn + 1 : turn;
}

/* Appends the encoding of line->steps to `out` (crdt/FORMAT.md). The caller writes line->id first: as binary data for a
 * series of grants, or as a number for an origin. */
void gs_line_write_steps(const struct gs_line *line, struct gs_buffer *out);
/* These decode the output of gs_line_write_steps. gs_line_read_count returns the number of steps, and
 * gs_line_read_steps then reads line->count of them into line->steps. `reader` records any error. */
uint32_t gs_line_read_count(struct gs_reader *reader, bool series);
void gs_line_read_steps(struct gs_reader *reader, struct gs_line *line);
/* Decodes the output of gs_line_write_steps into a new array line->steps, which `line` owns. Call gs_line_close even
 * after an error. */
void gs_line_read(struct gs_reader *reader, struct gs_memory *memory, struct gs_line *line);

#endif
