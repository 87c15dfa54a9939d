/* Resolves a write against the state without changing it, and rehearses (dry-runs) several writes on copies. */
#ifndef GS_NODE_CORE_WRITE_PREPARE_H
#define GS_NODE_CORE_WRITE_PREPARE_H

#include "gossip/batch.h"
#include "node/model/command.h"

#include <globalstate/aggregate.h>

struct gs_cell;
struct gs_schema;
struct gs_stamp;
struct gs_gains;
struct gs_violations;
struct gs_core;
struct gs_write_scratch;

/* A write that has been resolved into an event, but not applied. */
struct gs_prepared {
    struct gs_event event;  /* its changes are in the arena */
    struct gs_cell **cells; /* the cell of each change; NULL for an aggregate that does not exist yet */
    bool has_changes;       /* false: PUT or DELETE that finds nothing to do */
};

/* Computes the ops of a change: the given ops, the difference to a document, or a deletion. Renamed fields get the
 * names under which the aggregate stores them. Returns 0, GS_ENOMEM, or the reason for a rejection. */
int gs_write_resolve_ops(const struct gs_core *core, const struct gs_write *write, const struct gs_aggregate *aggregate,
                         const struct gs_write_change *change, struct gs_arena *arena, const struct gs_op **ret_ops,
                         uint32_t *ret_count, struct gs_problem *problem);
/* Adjusts the ops derived from comparing a document with `seen`, so that they preserve each field that has an initial
 * value. `schema` may be NULL. Returns 0 or GS_ENOMEM. */
int gs_write_keep_given(const struct gs_schema *schema, const struct gs_aggregate *seen, struct gs_arena *arena,
                        const struct gs_op **ops, uint32_t *count);
/* The ops that a client sent, with the paths under which `aggregate` stores the fields; they borrow from the change and
 * the schema. 0 or GS_ENOMEM. */
int gs_write_stored_ops(const struct gs_core *core, const struct gs_write_change *change,
                        const struct gs_aggregate *aggregate, struct gs_arena *arena, const struct gs_op **ret_ops);
/* Adapts the ops to the feature levels of all live members. While a member lacks one-time increments, a client's `once`
 * op is rejected (GS_EOLDREGION, at PREFIX/N/once), and a counter's rollback is a plain increment. A reset is rejected
 * while a member lacks seasons. A rollback releases no names while a member would still treat them as used. */
int gs_readable_admit(const struct gs_core *core, const struct gs_write_change *change, struct gs_arena *arena,
                      const struct gs_op **ops, uint32_t *count, struct gs_problem *problem);
/* Checks the feature level of the resulting delta, because `once` on a bounded counter needs a level of its own. */
int gs_readable_check(const struct gs_core *core, const struct gs_write_change *change, const struct gs_op *ops,
                      uint32_t count, const struct gs_delta *delta, struct gs_problem *problem);
/* The value of gs_stamp.records_attempts: true for a client's ops on a durable type, if every member reads attempts. */
bool gs_readable_records_attempts(const struct gs_core *core, const struct gs_write *write,
                                  const struct gs_write_change *change);
/* For a named change, gives the stamp its name. GS_EOLDREGION while a member cannot read such names. */
int gs_write_admit_name(const struct gs_core *core, const struct gs_write_change *change, struct gs_stamp *stamp,
                        struct gs_problem *problem);
/* True if the change has a name that is used in `aggregate`, so that nothing is written and nothing else is checked. */
bool gs_write_is_applied(const struct gs_write_change *change, const struct gs_aggregate *aggregate);
/* The same for the current state of a durable aggregate that is in memory. */
bool gs_write_finds_name(const struct gs_core *core, const struct gs_write *write);
/* The state against which a change is prepared. */
struct gs_write_target {
    const struct gs_aggregate *aggregate; /* borrowed */
    const struct gs_write *write;         /* borrowed; the write that contains the change */
    const struct gs_gains *rehearsed;     /* gains of the earlier writes of an atomic batch, or NULL; borrowed */
    uint64_t version;
    char etag[GS_ETAG_SIZE]; /* the current ETag, set if the precondition needs it; "": there is none */
};
bool gs_write_wants_etag(const struct gs_write_change *change);
/* Checks the precondition of one change and builds its delta, in the arena of `violations`. Appends the broken rules to
 * `violations`. Returns 0, or an error with details in `result`. */
int gs_write_prepare_change(struct gs_core *core, const struct gs_write_change *change,
                            const struct gs_write_target *target, struct gs_stamp *stamp,
                            struct gs_violations *violations, struct gs_delta *ret_delta,
                            struct gs_write_result *result);
/* Performs the checks of a write that need no state. */
int gs_write_check(const struct gs_write *write, struct gs_problem *problem);
int gs_write_prepare(struct gs_core *core, struct gs_write_scratch *scratch, const struct gs_write *write,
                     struct gs_arena *arena, struct gs_prepared *ret_prepared, struct gs_write_result *result);
/* Executes the writes on copies of the aggregates. Returns 0 if all would be accepted, or GS_EBUSY if they do not fit
 * in the open group. Otherwise returns the error of the first rejected write, with its index in `ret_failed`. */
int gs_write_rehearse(struct gs_core *core, struct gs_command *command, struct gs_arena *arena, uint32_t *ret_failed);
/* The outcome of writes if this region held all rights of their bounded counters, as a single node does. */
struct gs_write_trial {
    struct gs_event *events;              /* one for each write, if none is rejected; in the arena */
    uint32_t failed;                      /* the number of the rejected write in the command */
    struct gs_write_result result;        /* the rejected write's result; its `error` is 0 if none was rejected */
    const struct gs_write_change *change; /* with GS_EBOUND: the change and the counter that has too little */
    struct gs_path path;
};
/* Rehearses the writes from `first` to `end` as if this region held all rights. The command's results do not change.
 * Returns 0 or GS_ENOMEM. */
int gs_write_try(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end, struct gs_arena *arena,
                 struct gs_write_trial *ret_trial);
/* Returns NULL unless gs_write_try began the rehearsal. */
struct gs_write_trial *gs_scratch_trial(const struct gs_write_scratch *scratch);
const struct gs_aggregate *gs_scratch_aggregate(const struct gs_write_scratch *scratch,
                                                const struct gs_write_change *change, uint64_t *ret_version);
const struct gs_gains *gs_scratch_gains(const struct gs_write_scratch *scratch);
/* Builds a separate event of about `bytes` encoded bytes from the write's first removals. The event has no changes if
 * all removals together are smaller. Returns 0, GS_ENOMEM, or the error from resolving the ops. */
int gs_write_prepare_part(struct gs_core *core, const struct gs_write *write, size_t bytes, struct gs_arena *arena,
                          struct gs_event *ret_event);

/* True if an event that is too large for a batch can be split, because its removals cause its size. */
bool gs_write_has_parts(const struct gs_event *event);
/* Writes removals as separate events until the rest of the write fits in one. With `may_wait`, writes only one event.
 * Returns 0, GS_EBUSY (continue in the next group), GS_ETOOBIG (nothing can be split off), or a failure of the core. */
int gs_write_parts(struct gs_core *core, const struct gs_write *write, bool may_wait);
/* Applies a local event that is already in the open group. Returns 0 or a failure of the core. */
int gs_write_apply(struct gs_core *core, const struct gs_event *event);

#endif
