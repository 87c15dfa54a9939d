/* Resolves a write against the state without changing it, and rehearses (dry-runs) several writes on copies. */
#ifndef GS_NODE_CORE_WRITE_PREPARE_H
#define GS_NODE_CORE_WRITE_PREPARE_H

#include "gossip/batch.h"
#include "node/model/command.h"

#include <globalstate/aggregate.h>
#include <globalstate/json.h>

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
    struct gs_cell **cells; /* the aggregate of each change; NULL for one that does not exist yet */
    bool has_changes;       /* false: PUT or DELETE that finds nothing to do */
};

/* Computes the ops of a change: the given ops, the difference to a document, or a deletion. Renamed fields get the
 * names under which the aggregate stores them. Returns 0 or the reason for a rejection. */
int gs_write_resolve_ops(const struct gs_core *core, const struct gs_write *write, const struct gs_aggregate *aggregate,
                         const struct gs_write_change *change, struct gs_arena *arena, const struct gs_op **ret_ops,
                         uint32_t *ret_count, struct gs_problem *problem);
static inline bool gs_op_sets_document(const struct gs_op *op) {
    return op->kind == GS_OP_SET && op->path.depth == 0 && gs_value_kind(op->value) == GS_KIND_MAP;
}
static inline bool gs_document_is_empty(struct gs_slice document) {
    return document.length == 1 && document.bytes[0] == 0x80;
}
/* Computes the operations that turn the state `seen` into a client's document. `schema` may be NULL. Returns 0 or the
 * reason for a rejection. */
int gs_document_resolve(const struct gs_schema *schema, const struct gs_aggregate *seen, struct gs_slice document,
                        struct gs_arena *arena, const struct gs_op **ret_ops, uint32_t *ret_count,
                        struct gs_problem *problem);
/* Replaces each `set` of the whole state with the operations that a PUT would have at its place. If there is one,
 * `*ret_numbers` maps each new operation to the index of the original. Returns as gs_document_resolve. */
int gs_document_expand_sets(const struct gs_aggregate *aggregate, const struct gs_stamp *stamp, struct gs_arena *arena,
                            const struct gs_op **ops, uint32_t *count, const uint32_t **ret_numbers,
                            struct gs_problem *problem);
/* Adjusts the operations that turn the state `seen` into a client's document, so that they preserve each field to which
 * the schema gives an initial value. `schema` may be NULL. */
void gs_write_keep_given(const struct gs_schema *schema, const struct gs_aggregate *seen, struct gs_arena *arena,
                         const struct gs_op **ops, uint32_t *count);
/* Sets `*ret_ops` to the change's operations, with the paths of renamed fields translated to the names under which
 * `aggregate` stores them. The result borrows from the change and the schema. */
void gs_write_stored_ops(const struct gs_core *core, const struct gs_write_change *change,
                         const struct gs_aggregate *aggregate, struct gs_arena *arena, const struct gs_op **ret_ops);
/* Copies the change's `once` name, if any, to `stamp`, the metadata from which its delta is built. */
void gs_write_stamp_name(const struct gs_core *core, const struct gs_write_change *change, struct gs_stamp *stamp);
/* True if a change with the same `once` name was already applied to `aggregate`. The change is then neither validated
 * nor written. */
bool gs_write_is_applied(const struct gs_write_change *change, const struct gs_aggregate *aggregate);
/* True if the write is a single named change whose `once` name is already used in its aggregate. Considers only durable
 * aggregates that are in memory. */
bool gs_write_finds_name(const struct gs_core *core, const struct gs_write *write);
/* The state against which a change is prepared. */
struct gs_write_target {
    const struct gs_aggregate *aggregate; /* borrowed */
    const struct gs_write *write;         /* borrowed; the write that contains the change */
    /* The amounts that earlier writes of the same atomic batch added to fields, or NULL. Borrowed. */
    const struct gs_gains *rehearsed;
    uint64_t earlier_check_steps; /* gs_check_total_steps before the first change of the write */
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
/* Dry-runs the command's writes on copies of the aggregates. Returns 0 if all would be accepted, or GS_EBUSY if they do
 * not fit in the next group commit. Otherwise returns the error of the first rejected write, with its index in
 * `ret_failed`. */
int gs_write_rehearse(struct gs_core *core, struct gs_command *command, struct gs_arena *arena, uint32_t *ret_failed);
/* The outcome of writes if this region held all rights of their bounded counters, as a single node does. */
struct gs_write_trial {
    struct gs_event *events;              /* one for each write, if none is rejected; in the arena */
    uint32_t failed;                      /* the number of the rejected write in the command */
    struct gs_write_result result;        /* the rejected write's result; its `error` is 0 if none was rejected */
    const struct gs_write_change *change; /* after GS_EBOUND: the change that overspends the counter at `path` */
    struct gs_path path;
};
/* Dry-runs the command's writes in [first, end) as if this region held all rights of their bounded counters, and
 * reports the outcome in `ret_trial`. The command's results do not change. */
void gs_write_try(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end,
                  struct gs_arena *arena, struct gs_write_trial *ret_trial);
/* Returns the struct that collects the outcome of the dry run in `scratch`, or NULL unless gs_write_try began that dry
 * run. */
struct gs_write_trial *gs_scratch_trial(const struct gs_write_scratch *scratch);
const struct gs_aggregate *gs_scratch_aggregate(const struct gs_write_scratch *scratch,
                                                const struct gs_write_change *change, uint64_t *ret_version);
struct gs_searches *gs_scratch_searches(struct gs_write_scratch *scratch);
const struct gs_gains *gs_scratch_gains(const struct gs_write_scratch *scratch);
/* Splits a write that is too large for one event: builds an event of about `bytes` encoded bytes from its first
 * operations that remove data. The event has no changes if all removals together are smaller. Returns 0 or the error
 * from resolving the operations. */
int gs_write_prepare_part(struct gs_core *core, const struct gs_write *write, size_t bytes, struct gs_arena *arena,
                          struct gs_event *ret_event);

/* True if an event that is too large for a batch can be split, because its removals cause its size. */
bool gs_write_has_parts(const struct gs_event *event);
/* Shrinks an oversized write by writing its removals of data as separate events, until the rest fits in one event. With
 * `may_wait`, writes only one event for each call. Returns 0, GS_EBUSY (continue after the next commit), GS_ETOOBIG
 * (nothing can be split off), or a fatal error. */
int gs_write_parts(struct gs_core *core, const struct gs_write *write, bool may_wait);
/* Applies a local event to the aggregates. The event must already have been added to the next group commit. Returns 0
 * or a fatal error. */
int gs_write_apply(struct gs_core *core, const struct gs_event *event);

#endif
