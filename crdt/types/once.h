/* What counts once, however often and wherever it is written: the named part of a counter.
 *
 * A *line* is a row of places, each with a *turn*: 0, nobody was there; odd, it is on; even, it was taken away again.
 * A join takes the greater turn at each place (causal lengths: Yu, Rostad, "A low-cost set CRDT based on causal
 * lengths", 2020). So two regions that do the same without seeing each other raise one place to one turn, and it counts
 * once; who does it again after seeing it taken away raises the next. There are two kinds of lines:
 *
 * - A *series* holds changes that clients name SERIES-NUMBER: its id is a hash of the series, a place is the number,
 * and each place that is on adds its amount. Neighbours that are alike are one step, so 31 daily rewards cost what one
 *   does. Of two amounts under one name the greater counts.
 * - The line of an *origin* takes increments of it back: its places are that origin's points, and those that are on do
 *   not count. Each step ends with what the origin's increments sum to up to there, as marks do (counter.h), so that
 * any two replicas can tell what lies between two steps: rollbacks that overlap take back once what both name. What an
 *   unset has cancelled is cancelled, whatever its line says.
 *
 * Nothing here is in a causal context: a join needs only the lines. */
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

/* From behind the step before up to `to`. */
struct gs_step {
    gs_point to;
    uint32_t turn;  /* at most GS_TURN_MAX */
    int64_t amount; /* series: of each place; origin: the total up to `to` */
};

struct gs_line {
    gs_origin id; /* an origin, or the hash of a series */
    bool series;
    uint32_t count;
    uint32_t capacity;
    struct gs_step *steps; /* owned, unless the line is in an arena */
};

/* Zero-initialise. Series first, then by id. */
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
/* once := once ⊔ other; `other` NULL: nothing. 0 or GS_ENOMEM (then partly joined: joining again completes it). */
int gs_once_join(struct gs_once *once, struct gs_memory *memory, const struct gs_once *other);
/* The same for one line. */
int gs_once_join_line(struct gs_once *once, struct gs_memory *memory, const struct gs_line *line);
/* A copy that lives in the arena, or NULL. */
const struct gs_once *gs_once_copy(const struct gs_once *once, struct gs_arena *arena);

/* The index of the first line that does not come before the given one. */
uint32_t gs_once_lower_bound(const struct gs_once *once, bool series, const gs_origin *id);
/* The line, or NULL; `once` may be NULL. */
const struct gs_line *gs_once_find(const struct gs_once *once, bool series, const gs_origin *id);
/* The step that `at` is in, or NULL; `line` may be NULL. */
const struct gs_step *gs_line_step(const struct gs_line *line, gs_point at);

/* What all series add, and whether any place in them is on. O(1) if `once->is_summed`. */
gs_wide gs_once_added(const struct gs_once *once, bool *ret_on);
/* What the line of an origin takes back of the increments from `reset` to `last`; `line` may be NULL. */
gs_wide gs_line_taken(const struct gs_line *line, const struct gs_mark *reset, const struct gs_mark *last);
/* What lines add to a counter in which each of their places has the turn before: what such a change did. */
gs_wide gs_once_effect(const struct gs_once *once);
/* The places of all series that are on, each raised to its next turn: what an unset takes away, in the arena. NULL if
 * there are none (`*ret_error` 0) or when out of memory. */
const struct gs_once *gs_once_collect(const struct gs_once *once, struct gs_arena *arena, int *ret_error);

/* The place that a client's name stands for: 1 to 256 bytes. */
struct gs_once_name {
    gs_origin series;
    uint64_t place;
};
struct gs_once_name gs_once_name_read(struct gs_slice name);
/* A series that clients cannot name: what a rollback brings back where an unset has cancelled it. */
extern const gs_origin gs_once_restored;
/* One place at `turn`, in `*ret_once`, whose memory is in the arena. 0 or GS_ENOMEM. */
int gs_once_make(const struct gs_once_name *name, uint32_t turn, int64_t amount, struct gs_arena *arena,
                 const struct gs_once **ret_once);

static inline bool gs_step_is_on(const struct gs_step *step) {
    return step && step->turn % 2 == 1;
}

/* Adds a step behind the others, or lengthens the last one if it says the same. 0 or GS_ENOMEM. */
int gs_line_push(struct gs_line *line, struct gs_memory *memory, const struct gs_step *step);
void gs_line_close(struct gs_line *line, struct gs_memory *memory);
/* What lies behind the last place where anybody was says nothing. */
void gs_line_trim(struct gs_line *line);
/* The turn after this one. */
static inline uint32_t gs_turn_next(uint32_t turn) {
    return turn < GS_TURN_MAX ? turn + 1 : turn;
}

/* Steps, as crdt/FORMAT.md has them. The id before them is the caller's business: a series' is a bin, an origin's a
 * number. */
void gs_line_write_steps(const struct gs_line *line, struct gs_buffer *out);
/* How many steps follow, and then as many as `line->count` says, into `line->steps`; errors stay in the reader. */
uint32_t gs_line_read_count(struct gs_reader *reader, bool series);
void gs_line_read_steps(struct gs_reader *reader, struct gs_line *line);
/* The same into memory that the line owns, also after an error: gs_line_close. */
void gs_line_read(struct gs_reader *reader, struct gs_memory *memory, struct gs_line *line);

#endif
