/* One write resolved against the state, without changing it; several of them rehearsed on copies. */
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

/* resolves one write against the state, without changing it. */
struct gs_prepared {
    struct gs_event event;  /* its changes are in the arena */
    struct gs_cell **cells; /* of each change; NULL for an aggregate that does not exist yet */
    bool has_changes;       /* false: PUT or DELETE that finds nothing to do */
};

/* The ops of a change: as given, the difference to a document, or all that goes, with renamed fields under the names
 * that the aggregate stores them by: 0, GS_ENOMEM, or why there are none. */
int gs_write_resolve_ops(const struct gs_core *core, const struct gs_write *write, const struct gs_aggregate *aggregate,
                         const struct gs_write_change *change, struct gs_arena *arena, const struct gs_op **ret_ops,
                         uint32_t *ret_count, struct gs_problem *problem);
/* Replaces the ops that a document became, compared with `seen`, by ops that keep each field with an initial value.
 * `schema` may be NULL. 0 or GS_ENOMEM. */
int gs_write_keep_given(const struct gs_schema *schema, const struct gs_aggregate *seen, struct gs_arena *arena,
                        const struct gs_op **ops, uint32_t *count);
/* The ops that a client sent, with the paths under which `aggregate` stores the fields; they borrow from the change and
 * the schema. 0 or GS_ENOMEM. */
int gs_write_stored_ops(const struct gs_core *core, const struct gs_write_change *change,
                        const struct gs_aggregate *aggregate, struct gs_arena *arena, const struct gs_op **ret_ops);
/* the ops as every live member can read them: while one cannot read what counts once, an op that a client named is
 * refused (GS_EOLDREGION, at PREFIX/N/once), and what leads a counter back is a plain increment. So is a reset refused
 * while one cannot read seasons. A rollback releases no names while a member would still take them for used. */
int gs_readable_admit(const struct gs_core *core, const struct gs_write_change *change, struct gs_arena *arena,
                      const struct gs_op **ops, uint32_t *count, struct gs_problem *problem);
/* The same for what they became: a bounded counter takes them in a form of its own. */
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
/* What a change is prepared against. */
struct gs_write_target {
    const struct gs_aggregate *aggregate; /* borrowed */
    const struct gs_write *write;         /* that the change is of; borrowed */
    const struct gs_gains *rehearsed;     /* gains of the earlier writes of an atomic batch, or NULL; borrowed */
    uint64_t version;
    char etag[GS_ETAG_SIZE]; /* if the change's precondition is about one; "": it has none */
};
bool gs_write_wants_etag(const struct gs_write_change *change);
/* One change, with its precondition, in the arena of `violations`, to which the rules that it breaks are added. 0, or
 * why not, with what is there in `result`. */
int gs_write_prepare_change(struct gs_core *core, const struct gs_write_change *change,
                            const struct gs_write_target *target, struct gs_stamp *stamp,
                            struct gs_violations *violations, struct gs_delta *ret_delta,
                            struct gs_write_result *result);
/* What can be said of a write without looking at any state. */
int gs_write_check(const struct gs_write *write, struct gs_problem *problem);
int gs_write_prepare(struct gs_core *core, struct gs_write_scratch *scratch, const struct gs_write *write,
                     struct gs_arena *arena, struct gs_prepared *ret_prepared, struct gs_write_result *result);
/* carries the writes out on copies of the aggregates; 0 if all would be accepted, GS_EBUSY if the
 * open group has no room for them, else the error of the first that is not accepted, with its number in `ret_failed`.
 */
int gs_write_rehearse(struct gs_core *core, struct gs_command *command, struct gs_arena *arena, uint32_t *ret_failed);
/* The outcome of writes if this region held all rights of their bounded counters, as a single node does. */
struct gs_write_trial {
    struct gs_event *events;              /* one for each write, if none is rejected; in the arena */
    uint32_t failed;                      /* the number of the rejected write in the command */
    struct gs_write_result result;        /* of that write; its `error` is 0 if there is none */
    const struct gs_write_change *change; /* with GS_EBOUND: the change and the counter that has too little */
    struct gs_path path;
};
/* Rehearses the writes from `first` to `end` in that way. The command's results do not change. 0 or GS_ENOMEM. */
int gs_write_try(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end, struct gs_arena *arena,
                 struct gs_write_trial *ret_trial);
/* NULL unless the rehearsal is such a trial. */
struct gs_write_trial *gs_scratch_trial(const struct gs_write_scratch *scratch);
const struct gs_aggregate *gs_scratch_aggregate(const struct gs_write_scratch *scratch,
                                                const struct gs_write_change *change, uint64_t *ret_version);
const struct gs_gains *gs_scratch_gains(const struct gs_write_scratch *scratch);
/* A first part of what the write takes away, of about `bytes` when it is encoded, as an event of its own; without
 * changes if all that goes is less. 0, GS_ENOMEM, or why the ops cannot be found. */
int gs_write_prepare_part(struct gs_core *core, const struct gs_write *write, size_t bytes, struct gs_arena *arena,
                          struct gs_event *ret_event);

/* For an event that is too large for the writer. True if it is so by what it takes away. */
bool gs_write_has_parts(const struct gs_event *event);
/* Writes the first of what goes as events of their own, until the rest fits into one; one alone if the write
 * `may_wait`. 0; GS_EBUSY: go on in the next group; GS_ETOOBIG: there was nothing to part; else a failure of the core.
 */
int gs_write_parts(struct gs_core *core, const struct gs_write *write, bool may_wait);
/* Applies an event of the node's own that is in the group. 0 or a failure of the core. */
int gs_write_apply(struct gs_core *core, const struct gs_event *event);

#endif
