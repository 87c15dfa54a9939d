/* Released names: how a rollback lets a `once` name count again.
 *
 * A name has three numbers, each of which only grows:
 *
 * - *uses*: how often it has counted. In a counter that follows from its causal length (once.h). In a bounded counter
 *   each use is a separate grant (pool.h), in the series of the next *generation*.
 * - *reservations*: how often a rollback or an import has made it used without an amount.
 * - *releases*: the sum of the other two, as the last rollback that released the name saw it.
 *
 * A name is used while uses + reservations > releases. Replicas that release it concurrently write the same number, and
 * replicas that use it again concurrently write the same causal length or generation, so each of these happens once.
 *
 * Releases and reservations are *markers*: series of the plain counter at the same path, whose causal lengths are twice
 * the number. An even length adds nothing and does not make the counter visible, so markers need no encoding of their
 * own. The ids of a name's series, generations and markers share a prefix (crdt/FORMAT.md).
 *
 * The name of a whole change (include/globalstate/once.h) has no amount, and therefore a single marker. Its number is
 * odd while the name is used. */
#ifndef GS_CRDT_RELEASE_H
#define GS_CRDT_RELEASE_H

#include "crdt/types/once.h"

struct gs_dot_map;

/* The reserved series under which a counter has the numbers of the registers that it replaced. No name has this id. */
extern const gs_origin gs_once_converted;

/* The state of the `once` names of one counter or bounded counter. `uses` holds the grants, and `markers` records the
 * names that were made used or unused without a grant, as by a rollback. Both pointers are borrowed and may be NULL. */
struct gs_names {
    bool bounded;
    const struct gs_once *uses;
    const struct gs_once *markers;
};

/* Returns the state of the `once` names of the counter called `field` in the map `parent`, even if the counter is not
 * visible. `bounded` selects a bounded counter. `parent` may be NULL. */
struct gs_names gs_names_find(const struct gs_dot_map *parent, struct gs_slice field, bool bounded);

/* Returns true if the `once` name is already used, so that another increment with it would be ignored. Sets `*ret_uses`
 * to the number of times that the name has counted. */
bool gs_name_is_used(const struct gs_names *names, const struct gs_once_name *name, uint32_t *ret_uses);

/* Returns the key under which a bounded counter stores the next grant of a `once` name that has already counted `uses`
 * times. A rollback can make a name usable again, and each use needs its own key. */
struct gs_once_name gs_name_generation(const struct gs_once_name *name, uint32_t uses);

/* Returns the `once` name of the single grant in `line`, which was written to a field with these `names`. */
struct gs_once_name gs_names_identify(const struct gs_names *names, const struct gs_line *line);

/* Returns true if both ids derive from the same series of `once` names, such as "daily-1" to "daily-9". A series has
 * separate ids, with a common prefix, for its grants, its repeated grants and its rollback markers. */
bool gs_series_are_related(const gs_origin *a, const gs_origin *b);

/* Returns true if a named change has used this `once` name, according to `markers`, which may be NULL. */
bool gs_change_name_is_used(const struct gs_once *markers, const struct gs_once_name *name);
/* Creates the marker, in `arena`, which records that a named change has used the `once` name. The name must be unused
 * in `markers`. Returns 0 or GS_ENOMEM. */
int gs_change_name_use(const struct gs_once *markers, const struct gs_once_name *name, struct gs_arena *arena,
                       const struct gs_once **ret_marker);

/* gs_once_is_markers returns true if `once` holds only markers, which make `once` names used or unused without adding
 * an amount. gs_once_is_releases also requires that each marker makes a grant's name usable again or belongs to a named
 * change. Both return false if `once` is NULL or empty. */
bool gs_once_is_markers(const struct gs_once *once);
bool gs_once_is_releases(const struct gs_once *once);

/* The changes that a rollback makes to the `once` names of one field. Zero-initialize this structure. It owns its
 * members' data, which is allocated with malloc. */
struct gs_names_change {
    struct gs_once releases;
    struct gs_once reservations;
    struct gs_once grants; /* For a bounded counter, the names that become used again, with their amounts. */
    /* On input, the amount that the rollback adds to a bounded counter. On output, that amount minus the sum of
     * `grants`. */
    int64_t budget;
};

/* Computes, for a rollback, the change that resets each `once` name in `now` to its used or unused state in `past`. It
 * skips the grants that were part of an unbounded counter in `past`, because rolling back the counter's value restores
 * them. Returns 0 or GS_ENOMEM; close `change` in both cases. */
int gs_names_invert(const struct gs_names *now, const struct gs_names *past, struct gs_names_change *change);
void gs_names_change_close(struct gs_names_change *change);

/* The length of the prefix shared by all ids that derive from one series of `once` names. */
enum { GS_SERIES_PREFIX_SIZE = 10 };

/* A *name set* is a gs_once, allocated with malloc, that only lists `once` names. Its ids are zero after the first
 * GS_SERIES_PREFIX_SIZE bytes, and each listed name has a gs_step.turn of 1. */

/* Adds the used `once` names in `names` to `set`, which is allocated with malloc. It adds the names of named changes if
 * `of_changes` is true, and otherwise those of grants. Returns 0 or GS_ENOMEM. */
int gs_names_collect(const struct gs_names *names, bool of_changes, struct gs_once *set);
/* Marks a range of numbered `once` names of an unbounded counter as used, without granting an amount. The range is from
 * first->place through `last`, and first->series is an id from gs_names_collect. Adds the necessary records to
 * `markers`, which is allocated with malloc. Calls with the same id must have ascending, disjoint ranges. Returns 0 or
 * GS_ENOMEM. */
int gs_names_reserve(const struct gs_names *plain, bool of_changes, const struct gs_once_name *first, uint64_t last,
                     struct gs_once *markers);

#endif
