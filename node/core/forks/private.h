/* The state of the modules in forks/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_FORKS_PRIVATE_H
#define GS_NODE_CORE_FORKS_PRIVATE_H

#include "node/base/table.h"
#include "node/core/forks/fork.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/state/cells.h"

/* The log reads and searches that locate a fork. */
struct gs_forks {
    bool reading; /* this node's branch of the fork of `read_origin` is being read from the log */
    gs_origin read_origin;
    struct gs_fork_read log_read;
    struct gs_fork_search search;
    /* The state of old_deps.h. */
    struct gs_batch_bucket *batch_cache; /* owned; NULL until it is needed */
    bool has_wanted_deps;                /* a batch may be waiting for a log read */
    uint32_t deps_turn;                  /* the index of the origin that is served next */
    uint64_t deps_retry_mono_ms;         /* the earliest time for a read after a failed one */
};

/* The operators' decisions on forks, and the progress of applying them (fork_decision.h). */
struct gs_decisions {
    struct gs_decision *list; /* the known decisions; owned */
    uint32_t count;
    uint32_t capacity;
    uint64_t stuck_mono_ms; /* when to next drop received batches whose dependencies have not arrived */
    bool must_cut;          /* the store has to remove a discarded fork branch from the log */
    struct gs_cut cut;      /* the fork branch to remove; its `seq` and `origin` are valid if `must_cut` is set */
};

/* What is known about an aggregate that lost events change (lost_writes.h). */
struct gs_lost_mark {
    struct gs_table_entry entry; /* key: "type/id" */
    gs_origin writer;            /* of its first lost event */
    gs_hlc rolled_back;          /* the time of the last lost rollback */
    uint64_t arrived;            /* at least this many events have changed the aggregate since the cut */
    struct gs_rebase *rebase;    /* owned by the plan of the merge, like the members below */
    uint64_t omitted;            /* the number of its events that are not merged */
    bool is_renewed;             /* a lost event has set or canceled its expiry time */
    bool is_merged;              /* an event on it has been merged */
    bool has_gap;                /* a change of it is omitted, so no later event that depends on its state is merged */
    bool is_blocked;             /* its creation or expiry is omitted, so no later event is merged */
    uint8_t key[GS_CELL_KEY_MAX];
};

/* The state of the module merge.h. */
struct gs_merge {
    bool is_pending;
    bool is_paused;             /* no attempt is under way */
    bool is_acknowledged;       /* no other region decides retries any more, or the plan writes nothing */
    bool only_lists;            /* a batch could not be made */
    struct gs_merge_plan *plan; /* owned; NULL until the attempt has begun to write */
    gs_origin origin;           /* of the plan */
    struct gs_buffer batches;   /* signed records, of which the first `applied_bytes` are applied */
    size_t applied_bytes;
    uint64_t began_mono_ms, reached_mono_ms, next_mono_ms;
    uint32_t failures;
    uint32_t key_waits; /* the number of times that it has waited for an unreadable idempotency key */
};

struct gs_lost_dismissal {
    uint8_t id[GS_LIST_ID_SIZE];
    gs_origin origin;
    uint64_t seq;
};

/* The state of the module lost_copies.h. */
struct gs_lost_copies {
    struct gs_lost_dismissal *dismissals; /* owned */
    uint32_t count, capacity;
    uint32_t listed; /* the number of events in copies that are not dismissed */
    size_t bytes;    /* copies have their own limit, so that they never keep this region's events from loading */
    uint64_t offer_mono_ms;
    uint64_t fetch_mono_ms; /* until then, no other note is requested */
    uint8_t wanted[GS_LIST_ID_SIZE];
    struct gs_buffer marks;    /* the stored marks, until all notes are loaded */
    struct gs_buffer received; /* the beginning of the note `wanted` */
    gs_hash hash;              /* of that whole note */
};

/* The events of a discarded fork branch, which this node imports by writing them again as new events. */
struct gs_import {
    bool must_strip;    /* erased data must be removed (gs_import_strip) as soon as no write is running */
    bool has_rollbacks; /* an item is or was a rollback */
    struct gs_import_note *notes;
    uint32_t note_count, note_capacity;
    struct gs_import_item *items; /* the events, in the order of the log from which they were removed */
    uint32_t item_count, item_capacity;
    size_t bytes;
    struct gs_command *command; /* the write in progress; owned here unless the core is running it */
    uint32_t count;             /* the number of items being written; `batch` has their indexes */
    uint32_t *batch;
    uint64_t retry_mono_ms; /* when rejected events are retried */
    uint64_t done;          /* the number of events that have been imported */
    uint32_t refused;
    struct gs_lost_copies copies;
    uint32_t untried;      /* the number of items that are neither imported nor rejected */
    uint32_t tried_prefix; /* all items before this index have been imported or rejected */
    struct gs_merge merge;
    struct gs_table marks; /* of struct gs_lost_mark, in `arena` */
    struct gs_arena arena;
};

/* True if the node will never write the item's event again by itself. */
static inline bool gs_import_is_only_listed(const struct gs_import_item *item) {
    return item->error == GS_EHOME || item->error == GS_EUNSUPPORTED || item->error == GS_ERETIRED;
}

#endif
