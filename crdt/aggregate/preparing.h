/* Resolving ops, one at a time, into changes: what prepare and the expansion of `set` share. */
#ifndef GS_CRDT_PREPARING_H
#define GS_CRDT_PREPARING_H

#include "crdt/types/type.h"

#include <globalstate/aggregate.h>

enum { GS_LOANS_MAX = 4 };

/* Fields of the state itself that stand in the scratch (prepare_copy.c). */
struct gs_loans {
    uint32_t count;
    struct gs_loan {
        const struct gs_path *path;
        struct gs_dot_map *map; /* of the scratch */
        const struct gs_field *field;
    } list[GS_LOANS_MAX];
};

struct gs_preparing {
    const struct gs_dot_map *view; /* what ops are resolved against */
    struct gs_dot_map *scratch;    /* the view, if it is to see the changes as they are made; else NULL */
    struct gs_memory *memory;      /* of the scratch */
    const struct gs_dot_map *rest; /* what the scratch has only the fields of that ops name; else NULL */
    const struct gs_dot_map *now;  /* the state as it is, if the view is an earlier one (stamp->base); else NULL */
    const struct gs_dot_map *root; /* the whole state as it is, without the changes; NULL: only unsets are wanted */
    struct gs_loans loans;
    const struct gs_op *ops; /* of the event, indexed by `number`; may be NULL */
    uint32_t op_count;
    gs_dot *list_hints;          /* for each op, in the arena (prepare_contains.c); NULL until a list is searched */
    size_t searched_bytes;       /* about how many bytes the current op has read in searches */
    struct gs_searches searches; /* a copy of the stamp's, which includes the earlier ops */
    const struct gs_stamp *stamp;
    struct gs_arena *arena;
    struct gs_change *changes;
    uint32_t count;
    uint32_t capacity;
    struct gs_change *attempts;
    uint32_t attempt_count, attempt_capacity;
    uint32_t next_index; /* of the next change's dot */
    size_t left;         /* struct gs_collecting; SIZE_MAX unless only a part of what goes is wanted */
    const char *prefix;  /* for problems: PREFIX/NUMBER */
    uint32_t number;
    struct gs_problem *problem;
};

/* Where a path leads in the view. */
struct gs_place {
    const struct gs_dot_map *parent; /* NULL: a map on the way is absent */
    struct gs_slice name;
    const struct gs_field *shown; /* the alive field of the least type, or NULL */
};

/* Reports what is wrong with the current op; `member` ("/path", "/by" or "") goes behind its number. Returns `code`. */
int gs_preparing_fail(struct gs_preparing *preparing, int code, const char *member, const struct gs_path *path,
                      const char *message);
/* Follows a path of one name or more. 0 or GS_ETYPE with the prefix that is no map. */
int gs_preparing_find(struct gs_preparing *preparing, const struct gs_path *path, struct gs_place *ret_place);
/* Numbers the change, appends it and lets the scratch see it. 0, GS_ETOOBIG, GS_ENOMEM. */
int gs_preparing_emit(struct gs_preparing *preparing, struct gs_change *change);
/* Fills an empty scratch with what the ops may look at of the view, and makes it the view. Unless it `is_sparing`,
 * fields of the root are copied whole. 0 or GS_ENOMEM. */
int gs_preparing_copy(struct gs_preparing *preparing, struct gs_dot_map *scratch, const struct gs_op *ops,
                      uint32_t count, bool is_sparing);
/* Returns a copy of a field that is not a collection, as far as `op` reads it, or NULL when out of memory. */
struct gs_field *gs_field_copy_for_op(const struct gs_field *field, const struct gs_op *op, struct gs_memory *memory);
/* Applies a change to the scratch. 0 or GS_ENOMEM. */
int gs_preparing_see(struct gs_preparing *preparing, const struct gs_applying *applying);
/* Frees what the scratch holds, if there is one. */
void gs_preparing_close(struct gs_preparing *preparing);
/* Resolves any op. */
int gs_preparing_resolve(struct gs_preparing *preparing, const struct gs_op *op);
/* Resolves an op, as a change of `kind`, which is one of the field's type, against `field` (NULL: absent). */
int gs_preparing_resolve_field(struct gs_preparing *preparing, const struct gs_op *op, int kind,
                               const struct gs_field *field);
/* Judges a `require` by the view: 0, or GS_EGUARD with what was found. */
int gs_preparing_require(struct gs_preparing *preparing, const struct gs_op *op);
/* True for a `require` that looks at one entry of the collection at its path, at most: that value, or empty. */
bool gs_require_is_about_entry(const struct gs_op *op, struct gs_slice *ret_entry);
/* True if the list has the value. `op` is the `require` that asks for it. One pass over the list serves all later
 * conditions of the event on the same path. */
bool gs_preparing_list_contains(struct gs_preparing *preparing, const struct gs_op *op, const struct gs_list *list,
                                struct gs_slice wanted);
/* Resolves the op against the writer's current state instead of the base. */
int gs_preparing_resolve_now(struct gs_preparing *preparing, const struct gs_op *op);
/* These return GS_ETYPE if a write with a base would undo a later deletion or update of an entry: by `change`, which
 * was resolved against the field `seen`, or by an unset of `path`. */
int gs_preparing_check_entries(struct gs_preparing *preparing, const struct gs_op *op, const struct gs_field *seen,
                               const struct gs_change *change);
int gs_preparing_check_unset(struct gs_preparing *preparing, const struct gs_path *path);
/* After all ops, returns GS_ETYPE if a removal misses what a rollback has restored since the base, or 0 or GS_ENOMEM.
 */
int gs_preparing_check_restored(struct gs_preparing *preparing, const struct gs_aggregate *aggregate);
/* Creates the empty collections and maps of a document with a base that would be absent after the changes so far. */
int gs_preparing_keep_emptied(struct gs_preparing *preparing, const struct gs_aggregate *aggregate);
/* Takes out of the finished changes what a base version made them do to a season that has ended in `root`. That has no
 * effect on the state, and would change a season whose table is final (seasons.c). */
void gs_preparing_omit_ended_seasons(struct gs_preparing *preparing);
/* Adapts the finished changes of a write with a base to the tombstones that have been purged from `root`, whose causal
 * context is `seen` (purge.c). 0 or GS_ENOMEM. */
int gs_preparing_follow_purges(struct gs_preparing *preparing, const struct gs_context *seen);
/* The steps of a named change, in this order (prepare_named.c). Only the first is for a sole writer, too.
 * Emits the marker. 0 or GS_ENOMEM. */
int gs_preparing_use_name(struct gs_preparing *preparing);
/* Replaces `preparing->ops` by ops whose increments count once. GS_EINVAL: the kind of an op is not allowed. */
int gs_preparing_name_increments(struct gs_preparing *preparing);
/* Before each op is resolved. GS_EINVAL: the op is not allowed on the field that is in the view. */
int gs_preparing_check_named(struct gs_preparing *preparing, const struct gs_op *op);
/* After the last op: gives the changes of those increments the name that the client sent. */
void gs_preparing_show_name(struct gs_preparing *preparing);
/* True if the op increments a register of `root` that has a whole number, where the schema declares a counter. */
bool gs_preparing_converts(const struct gs_dot_map *root, const struct gs_stamp *stamp, const struct gs_op *op,
                           int64_t *ret_number);
/* Precedes an op. Replaces such a register of the view by a counter. */
int gs_preparing_convert(struct gs_preparing *preparing, const struct gs_op *op);
/* Resolves an increment that creates the counter after the event has removed such a register, so that the register's
 * number counts once. `dead` is what remains of an earlier counter, or NULL. Returns 1 for any other op. */
int gs_preparing_carry(struct gs_preparing *preparing, const struct gs_op *op, const struct gs_field *dead);
/* Precedes the emission of an unset. Records the removed amounts that differ from its marks. 0 or GS_ENOMEM. */
int gs_preparing_state_amounts(struct gs_preparing *preparing, const struct gs_change *unset);
/* Resolves an `expire`. GS_EGUARD if there is nothing that could. */
int gs_preparing_expire(struct gs_preparing *preparing, const struct gs_op *op);
/* Takes the expiry time out of `root`, which an unset of the whole aggregate has collected, if that unset retains it.
 * Returns the same as gs_preparing_emit, like the next function. */
int gs_preparing_retain_expiry(struct gs_preparing *preparing, struct gs_cleared *root);
/* Discards the time that a deletion has retained in `seen`, if the changes so far create the aggregate again. */
int gs_preparing_discard_expiry(struct gs_preparing *preparing, const struct gs_dot_map *seen);
/* False if the expiry register has a value other than a time. */
bool gs_root_has_plain_expiry(const struct gs_dot_map *root);
/* Resolves ops one after the other. */
int gs_preparing_resolve_list(struct gs_preparing *preparing, const struct gs_op_list *list);
/* Resolves a `set`. A value that is a member of an object is part of a document: where a type shows more than what its
 * `set` takes (an mvregister), it is what the type would show. */
int gs_preparing_set(struct gs_preparing *preparing, const struct gs_path *path, struct gs_slice value,
                     bool in_document);
/* Resolves a `create`: op->type, bound and initial. Nothing to do if a field of the type is there. */
int gs_preparing_create(struct gs_preparing *preparing, const struct gs_op *op, const struct gs_place *place);
/* Makes a field that is not there as the schema wants it, bounded counters with `initial`. */
int gs_preparing_create_wanted(struct gs_preparing *preparing, const struct gs_path *path, const struct gs_place *place,
                               const struct gs_schema_field *wanted, int64_t initial);

/* The counter that holds the markers of named changes. */
extern const struct gs_path gs_change_names_path;

#endif
