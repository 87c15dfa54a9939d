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

struct gs_home_need;
struct gs_idempotency_entry;

enum gs_write_kind {
    GS_WRITE_OPS,    /* applies the given ops, and writes an event even if they change nothing */
    GS_WRITE_PUT,    /* ops are the difference between the state and `document` */
    GS_WRITE_DELETE, /* deletes the aggregate by unsetting its root path */
    GS_WRITE_BACK,   /* a rollback with the given ops; writes no event if they change nothing */
    GS_WRITE_ERASE   /* erases the aggregate permanently (node/model/erasure.h); only in `internal` writes */
};

/* Precondition on one aggregate; all that are set must hold. */
struct gs_precondition {
    bool has_version;
    uint64_t version; /* expectedVersion: 0 = never written */
    bool has_etag;
    char etag[GS_ETAG_SIZE]; /* If-Match */
    bool has_base;
    char base[GS_ETAG_SIZE]; /* Base-Version as an ETag; GS_EVERSIONCONFLICT if the aggregate has changed */
    bool must_exist;         /* If-Match: * */
    bool must_not_exist;     /* If-None-Match: * */
};

struct gs_write_change {
    struct gs_slice aggregate_type;
    struct gs_slice aggregate_id;
    enum gs_write_kind kind;
    const struct gs_op *ops; /* the operations of GS_WRITE_OPS and GS_WRITE_BACK */
    uint32_t op_count;
    struct gs_slice once;     /* the name of a named change, or empty; needs GS_WRITE_OPS and a write with one change */
    struct gs_slice document; /* GS_WRITE_PUT: a canonical map */
    /* For PUT and DELETE, the state that the client had read, if that is not the current state (struct gs_stamp). It is
     * borrowed. A write that is split into parts also applies their removals to it. */
    struct gs_aggregate *base;
    const char *prefix; /* the location of the ops in the request, for errors: "/ops", "/changes/2/ops" */
    struct gs_precondition precondition;
    struct gs_slice used_names; /* GS_WRITE_OPS: a list for gs_aggregate_use_names, or empty */
    bool leaves_shares; /* set by the core: other regions spend their own shares of the counters that it drops */
    bool has_new_id;    /* the core overwrites the last GS_NEW_ID_DIGITS bytes of `aggregate_id` (struct gs_new_id) */
};

/* The records in which regions claim the turn to roll back an aggregate: node/core/turns/turns.h. */
#define GS_TURN_TYPE "gs.turn"
/* The records that store the progress of subscriptions: node/service/subscriptions/queues.h. */
#define GS_SUBSCRIPTION_TYPE "gs.subscription"

/* The event in which a region gives up its rights of dropped counters: node/core/write/spend.h. */
#define GS_SPENT_EVENT_TYPE "gs.rights.spent"

/* A request to write one event. */
struct gs_write {
    struct gs_slice event_type;
    struct gs_slice actor;
    struct gs_idempotency idempotency;
    struct gs_slice detached; /* the event's detached data: a canonical map, or empty */
    bool internal;            /* the write may change the node's internal aggregates */
    bool undivided;           /* fail with GS_ETOOBIG instead of splitting a large removal into several events */
    uint32_t feature_level;   /* the level (enum gs_form) that every member must have; otherwise GS_EOLDREGION */
    uint32_t change_count;
    const struct gs_write_change *changes;
    const struct gs_budget_limits *limits; /* the limits of a player's write; borrowed. NULL: none apply */
};

/* The result of a write for one aggregate. */
struct gs_change_result {
    uint64_t version;
    bool created;                  /* the aggregate did not exist before */
    bool remains;                  /* the write changed nothing, and the durable aggregate exists */
    bool is_purged;                /* a replayed write's aggregate no longer exists here, so it has no vector clock */
    bool may_read;                 /* the command's player may read the state after it; not set for a volatile one */
    struct gs_named_vector vector; /* the aggregate's vector clock; empty for a volatile one */
    struct gs_view *view;          /* a reference to the state after the write, if the command requests views */
    /* Both are NULL unless the change has `once` increments; in the command's arena (node/core/write/counted.h). */
    const struct gs_op *stored_ops; /* the change's ops, with the paths under which fields are stored */
    const bool *skipped;            /* for each op: it did not count. NULL in a replayed result */
};

/* The other regions that hold rights which a write lacks, with the largest share first. */
enum { GS_RIGHTS_REGIONS_MAX = 8 };
struct gs_rights_shown {
    uint32_t count;
    struct {
        char region[GS_REGION_NAME_MAX + 8];
        int64_t rights;
    } regions[GS_RIGHTS_REGIONS_MAX];
};

/* An aggregate's version before a wait, and how many of its events had only moved rights of bounded counters. */
struct gs_write_before {
    uint64_t version;
    uint32_t moves;
    bool etag_held; /* the change has an If-Match that matched this version */
};

/* The result of one write. If `error` is 0, the write was accepted and stored. */
struct gs_write_result {
    int error;
    struct gs_problem problem;
    bool has_current_version; /* `current_version` is set, for a 409 or 412 response */
    uint64_t current_version;
    /* With GS_EBOUND, the other holders of rights, in the command's arena. NULL if none is known. */
    struct gs_rights_shown *others;
    bool is_unreachable;             /* GS_EBOUND: the counters have enough rights, but other regions hold them */
    const struct gs_op *guard;       /* GS_EGUARD: the request's `require` that failed, if it has a reason; or NULL */
    struct gs_violations violations; /* with GS_ERULE, all violations, in `arena` */
    struct gs_arena *arena;          /* the command's arena */
    const char *current_tag; /* with 409 or 412, the current ETag if the write has one aggregate; in the arena */
    uint32_t added_bytes;    /* an estimate of the memory that a player's write adds to the state */
    bool replayed;           /* the idempotency key was known: this is the earlier event */
    bool may_read;           /* the command's player may read the state before the write */
    bool exceeds_budget;     /* GS_ETOOBIG: players cannot grow the aggregate further */
    bool is_volatile;        /* the write is volatile, so nothing is stored and `seq` is 0 */
    bool at_home;            /* the write changes an aggregate that has a home */
    /* The unreachable home (GS_EHOME), or the region that executed a `replayed` write. Otherwise this region was the
     * home. */
    struct gs_home_shown home;
    bool unchanged;       /* nothing to do: no event was written (PUT of the same state, DELETE of nothing); seq is 0 */
    bool already_applied; /* `unchanged`, because the name of the change is used */
    gs_origin origin;
    char *region; /* the origin's name, as the API prints it; in the command's arena. NULL if there is no event */
    uint64_t seq;
    gs_hlc clock;
    struct gs_change_result *changes; /* one result for each change, in the command's arena */
};

/* Lets a client submit a write before the previous write to the same aggregate has its result, so that both can share a
 * commit. The core carries the command out only if `*applied` has reached `after`. All zero: there is no such order. */
struct gs_write_order {
    uint64_t *applied; /* the number of the last command carried out; borrowed, and used only by the core's thread */
    uint64_t after, number;
    bool is_early; /* result: nothing was done, and the command's error is GS_EOVERLOADED */
};

enum { GS_NEW_ID_DIGITS = 32 };

/* Lets the core choose the IDs of the changes with `has_new_id` (node/core/write/new_id.h). The core also modifies the
 * request hash and the feature level of their writes. */
struct gs_new_id {
    uint8_t random[16];    /* from the system's random source */
    struct gs_shard shard; /* the shard to which the IDs must belong */
    bool is_chosen;
};

/* The core updates the preconditions of a waiting write when only rights of bounded counters have moved meanwhile. */
struct gs_write_request {
    const struct gs_write *writes;
    uint32_t count;
    /* For each write, the stored idempotency entry that the runtime found, or NULL (node/core/state/idempotency.h). The
     * array itself may be NULL. */
    const struct gs_idempotency_entry *const *recalled;
    bool atomic;                  /* all writes or none */
    bool only_replays;            /* write nothing: the command fails with GS_ENOTFOUND unless all its keys are known */
    bool want_views;              /* fill in gs_change_result.view */
    bool want_tags;               /* the same, but with views that lack the document, which may be large */
    struct gs_view_fields fields; /* the fields that the views include */
    uint32_t stored_in; /* wait until this many regions, this one included, have stored the events; 0 or 1: do not */
    struct gs_write_order order;
    struct gs_new_id *new_id; /* NULL: the writes name their aggregates */
};

struct gs_write_results {
    struct gs_write_result *items; /* one for each write */
    uint32_t stored_count;         /* with GS_ENOTSTORED: the number of regions that have stored the events */
};

/* The core's private record of a write that takes several steps (node/core/waits, node/core/home). */
struct gs_write_progress {
    uint64_t began_mono_ms, until_mono_ms, since_ms, ask_mono_ms;
    uint64_t group;                 /* the commit group that must be stored before the response */
    struct gs_write_before *before; /* for each change: the state of its aggregate when the wait began */
    uint64_t home_until_mono_ms;    /* the deadline of the wait for homes */
    uint64_t home_mono_ms;          /* when the wait for homes began; 0: the command does not wait for any */
    uint64_t home_ask_mono_ms;      /* when all missing homes are requested again */
    uint64_t home_counted_mono_ms;  /* the metrics include the wait up to this time; 0: all of it */
    struct gs_home_need *needs;     /* the homes that the writes may need, sorted by name; NULL: not listed yet */
    uint32_t need_count;
    uint32_t next; /* the first write that has not been carried out */
    bool in_line;  /* the command is queued for the homes of all writes from `next` on */
    bool is_retry; /* its keys are known, so a failure must not report it as not applied */
    bool in_parts; /* the first parts of a large write are written (node/core/write/write_parts.c) */
};

#endif
