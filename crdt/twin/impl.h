/* The twin, for the files that implement it.
 *
 * Each writer has two replicas with the events that it had applied: one of the real history, and one of the twin. A
 * change keeps its dot when it runs again. Functions without a result record their first failure in `error`. */
#ifndef GS_CRDT_TWIN_IMPL_H
#define GS_CRDT_TWIN_IMPL_H

#include "crdt/aggregate/impl.h"
#include "crdt/types/type.h"

#include <globalstate/twin.h>

enum { FIRST_SPARE_INDEX = INT32_MAX }; /* of the changes that have no dot in the real history */

/* A change in the twin. `origin` is its event's, except in an adjustment of a bounded counter. */
struct gs_twin_step {
    gs_origin origin;
    const struct gs_change *change;
};

struct gs_twin_entry {
    const struct gs_delta *delta;
    bool is_omitted, is_watched;
    struct gs_twin_step *steps;
    uint32_t step_count, step_capacity;
};

struct gs_twin_writer {
    gs_origin origin;
    uint32_t *entries; /* the numbers of its events */
    uint32_t count, capacity;
    uint64_t first_omitted;           /* a sequence number, or 0 */
    struct gs_aggregate *real, *twin; /* owned; NULL until they are needed */
    uint32_t *applied;                /* for each writer, how many of its events both replicas have */
    uint32_t applied_count, applied_capacity;
};

struct gs_twin {
    struct gs_aggregate *base;
    gs_twin_schema_fn find_schema;
    void *context;
    struct gs_ordered copies; /* of list elements, with their originals (lists.c) */
    struct gs_arena copies_arena;
    int error;

    /* gs_twin_rewind clears the members below. */
    struct gs_arena arena;
    struct gs_twin_entry *entries;
    uint32_t count, capacity;
    struct gs_twin_writer *writers;
    uint32_t writer_count, writer_capacity;
    struct gs_aggregate *merged;
    uint32_t merged_count;
    struct gs_context omitted;
    struct gs_dot_map touched; /* the top-level names under which the twin can differ from the real state */
    struct gs_dot_map shrunk;  /* those under which an omitted event has removed or replaced something */
    struct gs_ordered watched; /* the paths that watched events have changed */
    struct gs_ordered places;  /* of struct gs_uncertainty */
    bool is_all_touched;
    bool has_concurrency;
    bool has_rerun; /* the writer of a remaining event had applied an omitted one */
    struct gs_uncertainty doubts[GS_UNCERTAINTIES_MAX];
    uint32_t doubt_count;
};

/* One event while it runs again. */
struct gs_rerun {
    struct gs_twin *twin;
    const struct gs_twin_event *event;
    struct gs_twin_entry *entry;
    struct gs_aggregate *state;    /* the writer's replica of the twin */
    const struct gs_dot_map *real; /* the root of its real replica, before the current change */
    uint32_t spare_index;          /* the next index for a change that has no dot in the real history */
    bool depends;                  /* the result of gs_twin_add */
    bool spares;                   /* the current change may have spared writes that its region had applied */
    bool was_created;              /* the event created the real aggregate, but only changes the twin */
};

/* twin.c */
/* Records `error` if it is negative. Returns true if the twin has not failed. */
bool gs_twin_check(struct gs_twin *twin, int error);
/* Zeroed memory in the twin's arena, or NULL after recording the failure. */
void *gs_twin_alloc(struct gs_twin *twin, size_t count, size_t size);
void gs_twin_touch(struct gs_twin *twin, const struct gs_change *change);
bool gs_twin_is_touched(const struct gs_twin *twin, struct gs_slice name);
/* True if the writer had applied an omitted event. */
bool gs_twin_is_affected(const struct gs_twin *twin, const struct gs_twin_event *event);
/* The twin as the writer of the next event had it. It is borrowed until the next call. NULL after a failure. */
const struct gs_aggregate *gs_twin_view(struct gs_twin *twin, const struct gs_twin_event *event);
void gs_twin_apply(struct gs_twin *twin, struct gs_aggregate *state, const struct gs_delta *delta,
                   const gs_origin *origin, const struct gs_change *change);
/* Adds a copy of `change` to the event, and applies it. A NULL `origin` is the writer. */
void gs_rerun_emit(struct gs_rerun *run, const gs_origin *origin, const struct gs_change *change);

/* rerun.c: runs the event in `run->state`, and applies it to `real`. */
void gs_rerun_event(struct gs_rerun *run, struct gs_aggregate *real);
/* The same for what remains of an omitted event: its conversions, and its changes of timers if it keeps them. */
void gs_rerun_omitted(struct gs_rerun *run, struct gs_aggregate *real);
/* True if the change creates its field where that is absent. */
bool gs_rerun_creates_field(const struct gs_rerun *run, const struct gs_change *change);

/* removal.c */
/* The unset of all that `root` has at `path`, or only of its field of `type` if that is not 0. */
struct gs_change gs_twin_collect(struct gs_twin *twin, const struct gs_dot_map *root, const struct gs_path *path,
                                 int type);
/* Removes the twin's field of `type` at `path`, or its fields of all types for 0. `recorded` is the real unset, or
 * NULL if there was none. */
void gs_rerun_remove(struct gs_rerun *run, const struct gs_path *path, int type, const struct gs_change *recorded);
/* A write with an older base supersedes less than its region had applied. `full` is what it would have superseded
 * otherwise. This function restricts `change` in the same way. */
void gs_rerun_restrict(struct gs_rerun *run, struct gs_change *change, const struct gs_change *full,
                       const struct gs_change *recorded);

/* places.c: the names of all paths are borrowed for the life of the twin. */
void gs_twin_watch(struct gs_twin *twin, const struct gs_change *changes, uint32_t count);
/* These record the places of a change before it runs. `is_replaced` says that the removal makes room for a write. */
void gs_rerun_review_write(const struct gs_rerun *run, const struct gs_change *change);
void gs_rerun_review_removal(const struct gs_rerun *run, const struct gs_path *path, bool is_replaced);

/* amounts.c */
/* Runs a change of a counter or a bounded counter. `recorded_type` is the type that it really changed. */
void gs_rerun_amount(struct gs_rerun *run, struct gs_change change, int recorded_type);
/* Creates the fields that the schema gives to a new aggregate. */
void gs_rerun_give_fields(struct gs_rerun *run);
/* Discards the rights of the removed bounded counters at and below `path`, as far as the real ones are spent. */
void gs_rerun_discard_rights(struct gs_rerun *run, const struct gs_path *path);
/* Gives the removed bounded counters of the final state the amounts that the real ones have. Returns GS_EBOUND as
 * gs_twin_finish does, or 0. */
int gs_rerun_settle_rights(struct gs_rerun *run, struct gs_problem *problem);

/* lists.c */
/* Finds a real element in a list of the twin. */
bool gs_twin_find_element(const struct gs_twin *twin, const struct gs_list *list, const gs_dot *dot,
                          uint32_t *ret_index);
/* Runs a change of a list. An insertion must be in the real replica already. */
void gs_rerun_list(struct gs_rerun *run, const struct gs_change *change);
/* Finds the originals of the list elements that a rollback inserted. It must be in the real replica already. */
void gs_rerun_find_originals(struct gs_rerun *run);
/* Appends the operations that give the real list `now` the elements of the twin's list `past`. 0 or GS_ENOMEM. */
int gs_twin_invert_list(void *twin, const struct gs_list *now, const struct gs_list *past, struct gs_slice past_value,
                        const struct gs_path *path, struct gs_op_list *list);

#endif
