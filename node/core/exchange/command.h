/* Commands: what clients ask of the core, already parsed, and the results they get.
 *
 * A command is made by a request thread, handed to the core's thread, filled in there, and handed back. All its input
 * lives in its arena; the core writes `results`, and moves preconditions on where nothing but rights of bounded
 * counters has moved. It is owned by the core between GS_CORE_COMMAND and `update.answers`. */
#ifndef GS_NODE_CORE_COMMAND_H
#define GS_NODE_CORE_COMMAND_H

#include "gossip/batch.h"
#include "node/core/exchange/sync_request.h"
#include "node/core/exchange/view.h"

#include <globalstate/entries.h>

struct gs_fork_choice;
struct gs_idempotency_entry;
struct gs_verdict_exchange;

enum gs_command_kind {
    GS_COMMAND_WRITE,          /* one or several events */
    GS_COMMAND_READ,           /* the views of one or several aggregates, at one cut */
    GS_COMMAND_STATUS,         /* the node's own view of the cluster, as JSON */
    GS_COMMAND_LIST,           /* ids of a type, in order */
    GS_COMMAND_SYNC,           /* sync jobs: started, shown, cancelled */
    GS_COMMAND_STABILITY,      /* who holds one aggregate's bookkeeping back: keys[0]; as JSON. GS_ENOTFOUND */
    GS_COMMAND_DIGEST,         /* the signed root of the digest tree, as JSON */
    GS_COMMAND_ORIGINS,        /* who has written, under which names; what of the past is final */
    GS_COMMAND_CONFLICTS,      /* the conflict ledger, newest first */
    GS_COMMAND_RETIRE,         /* a region is retired for good */
    GS_COMMAND_CONFIRM_DISK,   /* an operator confirms that this disk is complete; the answer is JSON */
    GS_COMMAND_REWRITE,        /* not for the core: records that take the place of stored ones */
    GS_COMMAND_FORKS,          /* forked origins and what was decided about them, as JSON; or one of them */
    GS_COMMAND_CONTRADICTIONS, /* aggregates that a schema would refuse if they were made now */
    GS_COMMAND_INDEXES,        /* how far the index of list_type is, as JSON */
    GS_COMMAND_HOME,      /* who decides about aggregates of list_type, or about list_id of it; as JSON. GS_ENOTFOUND */
    GS_COMMAND_QUARANTINE /* batches that are held and forks, as JSON; or one of them, with its bytes */
};

enum gs_write_kind {
    GS_WRITE_OPS,    /* ops as given: an event, even if they change nothing */
    GS_WRITE_PUT,    /* ops are the difference between the state and `document` */
    GS_WRITE_DELETE, /* unset "" */
    GS_WRITE_BACK    /* ops as given, which lead back to an earlier state: no event if they change nothing */
};

/* Precondition on one aggregate; all that are set must hold. */
struct gs_precondition {
    bool has_version;
    uint64_t version; /* expectedVersion: 0 = never written */
    bool has_etag;
    char etag[GS_ETAG_SIZE]; /* If-Match */
    bool has_base;
    char base[GS_ETAG_SIZE]; /* Base-Version, as an ETag: GS_EVERSIONCONFLICT if the aggregate has gone on */
    bool must_exist;         /* If-Match: * */
    bool must_not_exist;     /* If-None-Match: * */
};

struct gs_write_change {
    struct gs_slice aggregate_type;
    struct gs_slice aggregate_id;
    enum gs_write_kind kind;
    const struct gs_op *ops; /* GS_WRITE_OPS, GS_WRITE_BACK */
    uint32_t op_count;
    struct gs_slice document; /* GS_WRITE_PUT: a canonical map */
    /* PUT, DELETE: all that the writer has seen of the aggregate, if that is not the current state (struct gs_stamp).
     * Borrowed; a write that goes in parts takes them away here, too. */
    struct gs_aggregate *base;
    const char *prefix; /* where the ops stand in the request, for errors: "/ops", "/changes/2/ops" */
    struct gs_precondition precondition;
    bool leaves_pool; /* DELETE: the core's own mark that another region is to spend what nobody has drawn */
};

/* Aggregates in which regions say that they are about to change another one: node/service/history/rollback_turn.h. */
#define GS_TURN_TYPE "gs.turn"
/* Where named subscriptions stand: node/service/subscriptions/queues.h. */
#define GS_SUBSCRIPTION_TYPE "gs.subscription"

/* One event to be. */
struct gs_write {
    struct gs_slice event_type;
    struct gs_slice actor;
    struct gs_idempotency idempotency;
    struct gs_slice detached; /* canonical map, or empty */
    bool internal;            /* may write aggregates that are the node's own */
    bool undivided;           /* one event, or none: GS_ETOOBIG; else what takes away more than one holds is several */
    uint32_t change_count;
    const struct gs_write_change *changes;
};

/* What became of one aggregate. */
struct gs_change_result {
    uint64_t version;
    bool created;         /* the aggregate did not exist before */
    char *vector_json;    /* {"eu-west":12,…}, owned by the command's arena */
    struct gs_view *view; /* the state after it, if the command wants views; a reference */
    /* Both are NULL unless the change has `once` increments; in the command's arena (node/core/write/counted.h). */
    const struct gs_op *stored_ops; /* the change's ops, with the paths under which fields are stored */
    const bool *skipped;            /* for each op: it did not count. NULL in a replayed result */
};

/* Who else holds rights of the bounded counter that a write lacks, most first. */
enum { GS_RIGHTS_REGIONS_MAX = 8 };
struct gs_rights_shown {
    uint32_t count;
    struct {
        char region[GS_REGION_NAME_MAX + 8];
        int64_t rights;
    } regions[GS_RIGHTS_REGIONS_MAX];
};

/* What an aggregate was at: its version, and how many of its events only moved rights of bounded counters. */
struct gs_write_before {
    uint64_t version;
    uint32_t moves;
    bool etag_held; /* the change has If-Match, and that named it */
};

/* GS_EHOME: the region that decides, and when it was last heard of. */
struct gs_home_shown {
    char region[GS_REGION_NAME_MAX + 1]; /* "": there is none yet */
    uint64_t heard_ms;                   /* wall clock; 0: never */
};

/* What became of one write. `error` 0: accepted and stored. */
struct gs_write_result {
    int error;
    struct gs_problem problem;
    bool has_current_version; /* 409, 412: what the aggregate is at */
    uint64_t current_version;
    struct gs_rights_shown *others; /* GS_EBOUND: in the command's arena; NULL: nobody, or it is not known */
    struct gs_slice violations;     /* GS_ERULE: all that is broken, as a JSON array; in `arena` */
    struct gs_arena *arena;         /* the command's */
    const char *current_tag;   /* 409, 412: the ETag of what is there, if the write is about it alone; in the arena */
    bool replayed;             /* the idempotency key was known: this is the earlier event */
    bool is_volatile;          /* nothing of it is stored: seq is 0 */
    bool at_home;              /* one region decides about what it changes, … */
    struct gs_home_shown home; /* … which is away (GS_EHOME), or did when it was `replayed`; else this one did */
    bool unchanged; /* nothing to do: no event was written (PUT of the same state, DELETE of nothing); seq is 0 */
    gs_origin origin;
    char *region; /* the origin's name, as the API prints it; in the command's arena. NULL if there is no event */
    uint64_t seq;
    gs_hlc clock;
    struct gs_change_result *changes; /* as many as the write has; in the command's arena */
};

struct gs_read_key {
    struct gs_slice aggregate_type;
    struct gs_slice aggregate_id;
};

/* What readers of the past need to know of an origin. */
struct gs_origin_name {
    gs_origin origin;
    gs_public_key key;
    char region[GS_REGION_NAME_MAX + 1]; /* plain */
    char name[GS_REGION_NAME_MAX + 8];   /* as the API prints it: an earlier incarnation is "region~XXXX" */
    bool is_latest;                      /* the one that goes by the plain name */
    bool is_inherited;                   /* it has ended, and this region answers for what it wrote */
};

/* An event, by its origin's number. */
struct gs_conflict_writer {
    gs_origin origin;
    uint64_t seq; /* 0: not known */
};

/* An entry of the conflict ledger. */
struct gs_conflict_item {
    uint64_t number;
    struct gs_slice type; /* of its aggregate */
    struct gs_slice id;
    struct gs_slice json;
    struct gs_conflict_writer *writers; /* the events that met, in the arena */
    uint32_t writer_count;
};

enum { GS_TYPES_MAX = 1000 };

struct gs_type_count {
    struct gs_slice type; /* in the arena */
    uint64_t aggregates;
    bool is_volatile;
};

struct gs_command {
    enum gs_command_kind kind;
    struct gs_arena arena; /* input and results */
    void *owner;           /* the shell's */

    /* WRITE */
    const struct gs_write *writes;
    uint32_t write_count;
    /* NULL, or for each write what the shell has kept of its key, or NULL (node/core/state/idempotency.h) */
    const struct gs_idempotency_entry *const *recalled;
    bool atomic;                     /* all or none */
    bool want_views;                 /* fill in gs_change_result.view */
    struct gs_view_fields fields;    /* READ, LIST, WRITE: of views and items */
    bool want_tags;                  /* … with a view that has all but the document, which may be large */
    bool in_parts;                   /* set by the core: first parts of the write are written (write_parts.c) */
    struct gs_write_result *results; /* as many as writes; set by the core, in the arena */
    uint32_t wait_ms; /* for so long it may wait for other regions (node/core/waits): for rights that they hold, … */
    uint32_t stored_in;    /* … and until so many regions have it on disk, this one included; 0, 1: it does not */
    uint32_t waits_max;    /* unless so many wait already */
    uint32_t stored_count; /* GS_ENOTSTORED: as many regions have it */
    struct {               /* the core's own: */
        uint64_t began_mono_ms, until_mono_ms, since_ms, ask_mono_ms;
        uint32_t next;                  /* the first write that is not carried out yet */
        uint64_t group;                 /* to be stored before the answer */
        struct gs_write_before *before; /* of each change: what its aggregate was at when the command began to wait */
        uint64_t home_until_mono_ms;    /* for its homes (home.h) it waits no longer */
        uint64_t home_mono_ms;          /* since when it waits for homes; 0: it does not */
        uint64_t home_ask_mono_ms;      /* when all that are missing are asked for again */
        uint64_t home_counted_mono_ms;  /* its wait is in the metrics up to then; 0: all of it is */
        bool in_line;                   /* for the homes of all writes from `next` on, … */
        struct gs_home_need *needs;     /* … which are among these, by name; in the arena, or NULL */
        uint32_t need_count;
    } waiting;

    /* READ */
    const struct gs_read_key *keys;
    uint32_t key_count;
    struct gs_newest {
        bool wanted;               /* the newest state of the one key: what its home has written by now is waited for */
        struct gs_home_shown home; /* set by the core with GS_EHOME */
        bool is_home;              /* the core's own: */
        uint64_t since_mono_ms, until_mono_ms, ask_mono_ms, number;
        gs_origin asked;
        struct gs_head said;
    } newest;
    uint8_t level; /* set by the core: where the farthest of them came from. 1: memory, 2: Redis, 3: the store */
    struct gs_view **views; /* as many as keys; references, set by the core; an aggregate never written has a view too
                               (exists = false) */
    /* Not NULL: of the one aggregate these entries of what lies at `entries_path`, as `json`; its view has no document.
     * GS_ETYPE, with a problem. */
    const struct gs_entries_wanted *entries;
    struct gs_path entries_path;
    /* Not NULL: the view of the one aggregate shows this earlier state of it, and has no ETag. The core supplies the
     * region, the home and the schema. Borrowed. */
    const struct gs_document *earlier;

    /* LIST */
    struct gs_slice list_type;
    struct gs_slice list_after; /* ids greater than this */
    uint32_t list_limit;
    struct gs_slice list_prefix; /* ids that begin so */
    /* Filters and an order as clients write them (node/core/index/where.h): then list_after is a cursor of it */
    const struct gs_slice *list_where;
    uint32_t list_where_count;
    struct gs_slice list_order;
    bool list_counts;            /* only says how many there are; list_type empty: of all types but the nodes' own */
    uint64_t list_count;         /* … set by the core */
    bool list_types;             /* only says which types there are, without the nodes' own */
    struct gs_type_count *types; /* … set by the core, in the arena; GS_TYPES_MAX at most */
    bool has_more_types;
    uint32_t type_count;

    /* ORIGINS; in the arena */
    const struct gs_origin_name *origins; /* sorted by origin */
    uint32_t origin_count;
    uint64_t final_ms;                    /* no event stamped before this millisecond can still arrive */
    struct gs_verdict_exchange *verdicts; /* NULL, or the judge's input and results (exchange/verdicts.h); borrowed */

    /* CONFLICTS: of all aggregates, of a type, or of list_type/list_id; list_limit at most */
    struct gs_slice list_id;
    uint64_t list_from_ms, list_to_ms;  /* that met within this time, both included; to 0: at any */
    uint64_t list_before;               /* numbers less than this; 0: from the newest */
    struct gs_conflict_item *conflicts; /* set by the core, in the arena */
    uint32_t conflict_count;
    bool conflict_more;         /* there are older ones */
    uint64_t conflict_recorded; /* how many there ever were since the start */
    /* QUARANTINE, FORKS */
    struct gs_slice held_id;     /* empty: all of them; GS_ENOTFOUND if there is no such one */
    int held_reason;             /* set by the core: GS_E… of the one */
    bool held_releasable;        /* … */
    bool with_changes;           /* FORKS: events that are not written again are shown with what they did */
    struct gs_slice importer;    /* FORKS of one: a region that may be asked to import; may be empty */
    struct gs_fork_choice *fork; /* FORKS of one: what may be decided about it; the command's arena's */

    /* CONTRADICTIONS: `list_limit` aggregates of list_type after list_after are looked at; `json` has those that break
     * the schema, one after the other */
    struct {
        struct gs_slice document; /* canonical, and known to be a schema */
        uint32_t show;            /* at most so many of them */
        bool force;               /* values may lose their names: there is no GS_ERENAME */
        bool is_last;             /* no page follows, so aggregates behind this one are not scanned */
        uint32_t looked, found;   /* set by the core */
        uint64_t version;         /* … of the current schema's aggregate */
        struct gs_slice links;    /* … to be stored with the document (node/core/rules/renames.h). In the arena */
        struct gs_slice last;     /* the last id that was looked at; empty: these were all. In the arena */
    } against;

    /* HOME: of list_type, and of list_id unless that is empty */
    struct gs_slice home_to; /* not empty: it is refused if no home may be moved to this region now */

    /* RETIRE */
    struct {
        struct gs_slice region;    /* its name */
        struct gs_slice heir;      /* the region that gets its rights of bounded counters; empty: this one */
        struct gs_slice reason;    /* a canonical text, or empty */
        struct gs_slice actor;     /* who decides */
        struct gs_problem problem; /* set by the core if its code is not 0: GS_EINVAL, GS_ENOTFOUND */
    } retire;

    /* REWRITE: gs_store_thread_rewrite; GS_EBUSY, GS_EINVAL as there */
    struct gs_buffer rewrites; /* owned */
    bool scrub;

    /* SYNC */
    struct gs_sync_request sync;

    /* all */
    int error; /* 0, or why the whole command failed: GS_EOVERLOADED, GS_ESTORE, GS_ESHUTDOWN, GS_ENOMEM, GS_EBUSY
                  (starting) */
    struct gs_problem problem; /* … in words, if its code is `error` */
    struct gs_buffer json;     /* STATUS, QUARANTINE, LIST, STABILITY, DIGEST, SYNC: the answer */
};

struct gs_command *gs_command_new(enum gs_command_kind kind);
/* Drops the references to views, too. NULL is allowed. */
void gs_command_free(struct gs_command *command);

#endif
