/* GS_COMMAND_WRITE: writes one or several events. */
#ifndef GS_NODE_MODEL_COMMANDS_WRITE_H
#define GS_NODE_MODEL_COMMANDS_WRITE_H

#include "gossip/batch.h"
#include "node/base/shard.h"
#include "node/model/commands/home.h"
#include "node/model/meter.h"
#include "node/model/names.h"
#include "node/model/view.h"
#include "node/model/violations.h"

struct gs_action_call;
struct gs_home_need;
struct gs_idempotency_entry;
struct gs_repeat;

enum gs_write_kind {
    GS_WRITE_OPS,    /* applies the given ops, and writes an event even if they change nothing */
    GS_WRITE_PUT,    /* writes the ops that turn the aggregate's state into `document` */
    GS_WRITE_DELETE, /* deletes the aggregate by unsetting its root path */
    GS_WRITE_BACK,   /* a rollback with the given ops; writes no event if they change nothing */
    GS_WRITE_ERASE   /* erases the aggregate permanently (node/model/erasure.h); only in `internal` writes */
};

/* Precondition on one aggregate; all that are set must hold. */
struct gs_precondition {
    bool has_version;
    uint64_t version; /* the request's expectedVersion; 0 requires that the aggregate was never written */
    bool has_etag;
    char etag[GS_ETAG_SIZE]; /* the ETag that the aggregate must have, from the If-Match header */
    bool has_base;
    /* The Base-Version header, as an ETag. The write fails with GS_EVERSIONCONFLICT if the aggregate has changed
     * since. */
    char base[GS_ETAG_SIZE];
    bool must_exist;     /* the request has the header "If-Match: *" */
    bool must_not_exist; /* the request has the header "If-None-Match: *" */
};

struct gs_write_change {
    struct gs_slice aggregate_type;
    struct gs_slice aggregate_id;
    enum gs_write_kind kind;
    const struct gs_op *ops; /* the operations of GS_WRITE_OPS and GS_WRITE_BACK */
    uint32_t op_count;
    /* The `once` name of a named change, or empty. It requires GS_WRITE_OPS and a write that changes one aggregate. */
    struct gs_slice once;
    struct gs_slice document; /* the new state for GS_WRITE_PUT, as a map in canonical encoding */
    /* For PUT and DELETE, the state that the client had read, if that is not the current state; borrowed. The write
     * then replaces only values that the client saw (struct gs_stamp). If the write is split into several events, their
     * removals are also applied to this state. */
    struct gs_aggregate *base;
    const char *prefix; /* the location of the ops in the request, for errors: "/ops", "/changes/2/ops" */
    struct gs_precondition precondition;
    /* for GS_WRITE_OPS, an encoded list of `once` names to mark as used (gs_aggregate_use_names), or empty */
    struct gs_slice used_names;
    struct gs_slice home; /* the region that gets the aggregate's home if the write succeeds, or empty */
    /* Set by the core. If the change removes bounded counters, the other regions spend their remaining rights
     * themselves. */
    bool leaves_shares;
    bool has_new_id; /* the core overwrites the last GS_NEW_ID_DIGITS bytes of `aggregate_id` (struct gs_new_id) */
};

/* The type of the internal aggregates in which a region claims the lock ("turn") for rolling back an aggregate
 * (node/core/turns/turns.h). */
#define GS_TURN_TYPE "gs.turn"

/* The type of a rollback's event. */
#define GS_ROLLBACK_EVENT_TYPE "gs.rollback"
/* The type of the internal aggregates that store the progress of subscriptions
 * (node/service/subscriptions/queues.h). */
#define GS_SUBSCRIPTION_TYPE "gs.subscription"

/* The type of the event in which a region gives up its rights of removed bounded counters (node/core/write/spend.h). */
#define GS_SPENT_EVENT_TYPE "gs.rights.spent"

/* A request to write one event. */
struct gs_write {
    struct gs_slice event_type;
    struct gs_slice actor;
    struct gs_idempotency idempotency;
    /* the event's client data, which is stored beside the signed batch: a canonical map, or empty */
    struct gs_slice detached;
    bool internal;         /* the write may change the node's internal aggregates */
    bool undivided;        /* fail with GS_ETOOBIG instead of splitting a large removal into several events */
    bool cancels;          /* the event is written even if it changes nothing, because its data cancels events */
    bool keeps_definition; /* the event has the type of a definition, but changes none, so it needs no peer lease */
    /* the write fails with GS_EOLDREGION unless every member region has this feature level (enum gs_form) */
    uint32_t feature_level;
    uint32_t change_count;
    const struct gs_write_change *changes;
    const struct gs_budget_limits *limits; /* the limits of a player's write; borrowed. NULL: none apply */
    /* NULL, or permits one change to exceed the size limit for players, and receives that change. */
    const struct gs_write_change **ret_overgrown;
    /* The steps that the checks of all changes may use together, or 0 if only the limit of each check applies. */
    uint32_t check_steps_max;
};

/* The result of a write for one aggregate. */
struct gs_change_result {
    uint64_t version;
    bool created;       /* the aggregate did not exist before */
    bool awaits_expiry; /* the change must wait for an expiry (node/core/write/write_expired.h) */
    bool remains;       /* the write changed nothing, and the durable aggregate exists */
    /* the write is an idempotent retry whose aggregate no longer exists here, so the result has no vector clock */
    bool is_purged;
    bool may_read; /* the command's player may read the state after the write; not set for a volatile aggregate */
    struct gs_named_vector vector; /* the aggregate's vector clock; empty for a volatile one */
    struct gs_view *view;          /* a reference to the state after the write, if the command requests views */
    /* `stored_ops` and `skipped` are NULL unless the change has `once` increments. They are in the command's arena
     * (node/core/write/counted.h). */
    const struct gs_op *stored_ops; /* the change's ops, with the paths under which fields are stored */
    /* For each op, whether it is a `once` increment that did not count. NULL in the result of an idempotent retry. */
    const bool *skipped;
};

/* When a write lacks rights of a bounded counter, gs_rights_shown lists up to this many other regions that hold them,
 * with the largest share first. */
enum { GS_RIGHTS_REGIONS_MAX = 8 };
struct gs_rights_shown {
    uint32_t count;
    struct {
        char region[GS_REGION_NAME_MAX + 8];
        int64_t rights;
    } regions[GS_RIGHTS_REGIONS_MAX];
};

/* An aggregate's version when a write began to wait for other regions. `moves` is the number of its events until then
 * that had only moved rights of bounded counters. */
struct gs_write_before {
    uint64_t version;
    uint32_t moves;
    bool etag_held; /* the change has an If-Match that matched this version */
};

/* The recorded error of each write of a rejected atomic batch, except the write that caused the rejection. */
enum { GS_REJECTED_WITH_BATCH = GS_EIDEMPOTENCY };

/* The result of one write. If `error` is 0, the write was accepted and stored. */
struct gs_write_result {
    int error;
    struct gs_problem problem;
    bool has_current_version; /* `current_version` is set, for a 409 or 412 response */
    uint64_t current_version;
    /* If a bounded counter lacks rights (GS_EBOUND), the other regions that hold some, in the command's arena. NULL if
     * none is known. */
    struct gs_rights_shown *others;
    bool is_unreachable;  /* with GS_EBOUND: the bounded counters have enough rights, but other regions hold them */
    bool awaits_failover; /* with that or GS_EHOME: a retry is likely to succeed after a suspension */
    bool awaits_removal;  /* the write was rejected because an expired aggregate or a removed counter is still there */
    /* With GS_EGUARD, the `require` operation that failed, if the client gave it a reason. Otherwise NULL. */
    const struct gs_op *guard;
    struct gs_violations violations; /* all broken schema rules, if `error` is GS_ERULE; in `arena` */
    const char *violated;            /* with GS_ERULE, "type/id" of the first violation, in `arena`; or NULL */
    struct gs_arena *arena;          /* the command's arena */
    const char *current_tag; /* with 409 or 412, the current ETag if the write has one aggregate; in the arena */
    uint32_t added_bytes;    /* an estimate of the memory that a player's write adds to the state */
    bool replayed;           /* the idempotency key was already used, so the result describes the original write */
    bool may_read;           /* the command's player may read the state before the write */
    bool records_rejection;  /* this command has written an event that records `error` under the idempotency key */
    /* the error is GS_ETOOBIG because the aggregate has reached the size limit for players' writes */
    bool exceeds_budget;
    bool is_volatile; /* the write is volatile, so nothing is stored and `seq` is 0 */
    bool at_home;     /* the write changes an aggregate that has a home */
    bool renews;      /* the write changes the expiry time that an aggregate had */
    bool spends;      /* the write spends or transfers rights of a bounded counter */
    /* If `error` is GS_EHOME, the owner region that is unreachable. For an idempotent retry (`replayed`), the region
     * that executed the original write. In other cases the home was this region. */
    struct gs_home_shown home;
    bool unchanged;       /* nothing to do: no event was written (PUT of the same state, DELETE of nothing); seq is 0 */
    bool already_applied; /* no event was written, because the change's `once` name was already used */
    gs_origin origin;
    char *region; /* the origin's name, as the API prints it; in the command's arena. NULL if there is no event */
    uint64_t seq;
    gs_hlc clock;
    /* If `replayed`, the event's id. It differs from `origin` and `seq` for a merged copy (node/model/merged_runs.h).
     * With an `error`, it is the event that records the rejection. */
    gs_origin first_origin;
    uint64_t first_seq;
    struct gs_change_result *changes; /* one result for each change, in the command's arena */
};

/* Orders pipelined writes. A client can submit a write before its previous write to the same aggregate has a result, so
 * that both can share a commit. The core executes the command only if `*applied`, the number of the last executed
 * command, has reached `after`. A zeroed struct imposes no order. */
struct gs_write_order {
    uint64_t *applied; /* the number of the last command carried out; borrowed, and used only by the core's thread */
    uint64_t after, number;
    /* Set by the core if the preceding command was not executed yet. This one then has no effect, and fails with
     * GS_EOVERLOADED. */
    bool is_early;
};

enum { GS_NEW_ID_DIGITS = 32 };

/* The input from which the core generates aggregate ids for the changes with `has_new_id` (node/core/write/new_id.h).
 * The core also updates the request hash of the affected writes. */
struct gs_new_id {
    uint8_t random[16];    /* from the system's random source */
    struct gs_shard shard; /* the shard to which the IDs must belong */
    bool is_chosen;
};

/* A request to write `count` events. While it waits for other regions, transfers of bounded counter rights can raise an
 * aggregate's version. If nothing else has changed, the core updates the preconditions so that they still hold. */
struct gs_write_request {
    const struct gs_write *writes;
    uint32_t count;
    /* For each write, the stored idempotency entry that the runtime found, or NULL (node/core/state/idempotency.h). The
     * array itself may be NULL. */
    const struct gs_idempotency_entry *const *recalled;
    uint64_t recalled_mono_ms; /* when that lookup began, or 0 if there was none */
    bool atomic;               /* apply all of the writes or none of them */
    /* Write nothing, and return the results of earlier requests. Fails with GS_ENOTFOUND unless all idempotency keys
     * are known. */
    bool only_replays;
    /* With `only_replays`: if some keys of a batch are known, only the other writes fail with GS_ENOTFOUND. */
    bool replays_part;
    /* The request has `Prefer: retry`: an earlier attempt may still arrive, so a final rejection is recorded. */
    bool follows_unknown;
    int rejection;                /* if not 0, the only write fails with this error, unless its key is known */
    bool names_this_region;       /* the request's Idempotency-Region is this region */
    struct gs_slice other_region; /* or else that name; `bytes` is NULL if there is none */
    bool borrows;                 /* homes that come from other regions return there (node/core/home/loans.h) */
    bool claims;                  /* they return only if the write fails, whatever the type's `homeFollows` is */
    bool want_views;              /* return each aggregate's state after the write, in gs_change_result.view */
    bool want_tags; /* fill in gs_change_result.view with the ETag, but without the document, which may be large */
    struct gs_view_fields fields; /* the fields to include in the returned states */
    /* wait until this many regions, including this one, have stored the events; 0 and 1 wait for no other region */
    uint32_t stored_in;
    size_t caller_bytes; /* the memory that the caller holds for the request until the response */
    struct gs_write_order order;
    struct gs_new_id *new_id;    /* the input for generating aggregate ids, or NULL if the client chose all ids */
    struct gs_action_call *call; /* the action that computes the only write (call.h), or NULL */
    struct gs_repeat *repeat;    /* the lost write that the only write repeats (repeat.h), or NULL; borrowed */
};

struct gs_write_results {
    struct gs_write_result *items; /* one result for each write of the request */
    uint32_t stored_count;         /* with GS_ENOTSTORED: the number of regions that have stored the events */
};

/* The core's private record of a write that takes several steps (node/core/waits, node/core/home). */
struct gs_write_progress {
    uint64_t began_mono_ms, until_mono_ms, since_ms, ask_mono_ms;
    uint64_t group; /* the commit group that must be stored before the response */
    /* for each change, its aggregate's version when the write began to wait for other regions */
    struct gs_write_before *before;
    struct gs_lacking *lacking;    /* the counters whose rights it waits for, or NULL if it never has */
    uint64_t expiry_until_mono_ms; /* the deadline for the acknowledgments of an expiry, or 0 before that wait */
    uint64_t home_until_mono_ms;   /* the deadline for the aggregates' homes to move to this region */
    uint64_t home_mono_ms;         /* when the write began to wait for homes to move here, or 0 if it waits for none */
    uint64_t home_ask_mono_ms;     /* when the write again requests the homes that have not moved here yet */
    /* the metrics include the wait for homes up to this time; 0 if no waiting time remains to be counted */
    uint64_t home_counted_mono_ms;
    /* the aggregates whose homes the writes may need, sorted by name; NULL until they are determined */
    struct gs_home_need *needs;
    uint32_t need_count;
    uint32_t next; /* the first write that has not been carried out */
    bool in_line;  /* the command is queued to acquire the homes that its remaining writes (from `next` on) need */
    /* the command's idempotency keys were used before, so a failure must not report its writes as not applied */
    bool is_retry;
    bool is_inherited; /* this node decides for `other_region` (node/core/closing/failover.h) */
    /* a large write was split into several events, and the first ones are written (node/core/write/write_parts.c) */
    bool in_parts;
};

#endif
