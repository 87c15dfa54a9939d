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

/* The names of the counter, or of the bounded counter, at one path. Both pointers are borrowed and may be NULL. */
struct gs_names {
    bool bounded;
    const struct gs_once *uses;
    const struct gs_once *markers;
};

/* The names of the field in `parent` (may be NULL), whether the field is visible or not. */
struct gs_names gs_names_find(const struct gs_dot_map *parent, struct gs_slice field, bool bounded);

/* True if an increment under the name does not count. `ret_uses`: how often the name has counted. */
bool gs_name_is_used(const struct gs_names *names, const struct gs_once_name *name, uint32_t *ret_uses);

/* The place of a bounded counter's grant under a name that has counted `uses` times before. */
struct gs_once_name gs_name_generation(const struct gs_once_name *name, uint32_t uses);

/* True if two ids belong to the same names: each is their series, or one of its generations or markers. */
bool gs_series_are_related(const gs_origin *a, const gs_origin *b);

/* True if a whole change has used the name. `markers` may be NULL. */
bool gs_change_name_is_used(const struct gs_once *markers, const struct gs_once_name *name);
/* Creates the marker, in the arena, that marks the unused name of a change as used. Returns 0 or GS_ENOMEM. */
int gs_change_name_use(const struct gs_once *markers, const struct gs_once_name *name, struct gs_arena *arena,
                       const struct gs_once **ret_marker);

/* True if the lines are nothing but markers; and if they are nothing but releases, which include the markers of whole
 * changes. `once` may be NULL. */
bool gs_once_is_markers(const struct gs_once *once);
bool gs_once_is_releases(const struct gs_once *once);

/* What a rollback writes for the names of one field. Zero-initialise; the lines are owned, in libc's memory. */
struct gs_names_change {
    struct gs_once releases;
    struct gs_once reservations;
    struct gs_once grants; /* bounded counter: names that become used again with an amount */
    int64_t budget;        /* in: how much the rollback adds to a bounded counter; out: what `grants` leave of it */
};

/* Computes the change that restores each name in `now` to its used or unused state in `past`. It skips names that count
 * in a plain counter in `past`, because the counter's inverse restores them. Returns 0 or GS_ENOMEM; close `change` in
 * both cases. */
int gs_names_invert(const struct gs_names *now, const struct gs_names *past, struct gs_names_change *change);
void gs_names_change_close(struct gs_names_change *change);

enum { GS_SERIES_PREFIX_SIZE = 10 }; /* the bytes that related ids share */

/* A *name set* is a gs_once allocated with malloc. Its ids have zeros after the prefix, and its names have causal
 * length 1. */

/* Adds the used names of grants to a name set; or, with `of_changes`, those of whole changes. 0 or GS_ENOMEM. */
int gs_names_collect(const struct gs_names *names, bool of_changes, struct gs_once *set);
/* Adds to `markers` (in libc's memory) what makes the names from `first` up to the place `last` used in a plain
 * counter. `first->series` is an id of a name set. Calls for one series must be in ascending order of places and must
 * not overlap. 0 or GS_ENOMEM. */
int gs_names_reserve(const struct gs_names *plain, bool of_changes, const struct gs_once_name *first, uint64_t last,
                     struct gs_once *markers);

#endif
