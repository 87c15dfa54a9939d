/* Group commit: collects applied records and passes them to the store, one commit at a time. */
#ifndef GS_NODE_CORE_LOG_GROUP_H
#define GS_NODE_CORE_LOG_GROUP_H

#include "gossip/batch.h"
#include "gossip/vector.h"
#include "node/model/command.h"

struct gs_cell;
struct gs_core;
struct gs_update;

enum {
    /* The limit of peers' records that wait in memory for the next commit. Further records are dropped, and requested
     * again later. */
    OPEN_BYTES_MAX = 64 * 1024 * 1024,
    /* The limit, for one commit, of the detached data: the event data that is stored outside the signed batch. */
    GROUP_DETACHED_MAX = GS_RECORD_BYTES_MAX - GS_BATCH_BYTES_MAX
};

struct gs_group {
    uint64_t number;
    struct gs_buffer records; /* the records in the order in which they were applied */
    uint32_t record_count;
    struct gs_cell **touched; /* owned array of the aggregates that this commit changes; may have duplicates */
    uint32_t touched_count, touched_capacity;
    /* The versions and vector clocks that the changed aggregates had before this commit (priors.h). The buffer's
     * `failed` is set if some are missing. */
    struct gs_buffer priors;
    uint64_t last_write_mono_ms; /* when the last independent write joined (beat.h), or 0 */
    bool is_awaited;             /* another command waits for the commit */
    bool is_urgent;              /* other regions can wait for one of its events, such as a transfer or a schema */
    /* The fields below are set when the group is sealed, that is, closed to new records and passed to the store. */
    struct gs_vector heads;       /* the version vector of the log once this commit is stored */
    struct gs_buffer own_records; /* a copy of this node's batches in `records`; nearly always one */
    uint32_t own_count;
    uint64_t own_first_seq, own_last_seq;
};

/* The state of the module congestion.h. */
struct gs_congestion {
    uint64_t took_ms[2], windows[4]; /* of the last commits, newest first */
    uint64_t other_bytes, other_ms;  /* an earlier commit, with which those of a different size are compared */
    uint64_t fixed_ms;               /* the part of a commit's time that does not depend on its size */
    uint64_t served, served_ms;      /* decaying sums: own events that were stored during a backlog, and their time */
    uint64_t slow_count;             /* consecutive slow commits */
    uint64_t least_lag_ms, most_lag_ms; /* of the peers */
    uint64_t until_mono_ms;             /* when the store ceases to be congested */
    uint64_t resume_mono_ms;            /* when a pause ends, or 0 */
};

/* The state of the module beat.h. */
struct gs_beat {
    bool is_allowed, must_ask_peers;
    uint32_t credit; /* how many more delays that gain no write begin a pause */
    uint64_t stored_mono_ms, paused_until_mono_ms;
};

/* This node's stored batches that wait for the next push (node/core/peers/push.h). */
struct gs_unpushed {
    struct gs_buffer records;
    uint32_t count;
    uint64_t first_seq;
    struct gs_head last;
    uint64_t pushed_mono_ms; /* when the previous push left */
};

/* The state of group commit. `open` collects the records of the next commit, while `flight` is being stored. */
struct gs_groups {
    struct gs_batch_writer writer; /* collects this node's events that are not signed yet */
    struct gs_group open;
    struct gs_group flight;
    bool in_flight;
    bool records_priors;
    uint64_t sealed_mono_ms; /* when the last commit was passed to the store */
    size_t sealed_bytes;     /* the size of its records */
    uint64_t stored_group;   /* the number of the newest stored commit */
    struct gs_vector stored; /* the version vector of the events that the store has committed */
    uint64_t position;       /* the log position of the last record that was passed to the store or recovered from it */
    struct gs_congestion congestion;
    struct gs_beat beat;
    struct gs_unpushed unpushed;
};

/* Responds to the command once all commits up to number `group` are stored. A write with a Stored-In header then also
 * waits for other regions. The command fails instead if it would have to wait while the store is unavailable. */
void gs_group_answer(struct gs_core *core, struct gs_command *command, uint64_t group, struct gs_update *update);
void gs_group_touch(struct gs_core *core, struct gs_cell *cell);
void gs_group_add_remote(struct gs_core *core, struct gs_slice record);
/* Signs this node's pending events as its next batch, and adds the batch to the commit `group`. There must be at least
 * one pending event. */
int gs_group_seal_own(struct gs_core *core, struct gs_group *group);
/* Adds this node's next batch, which was signed elsewhere and has passed gs_events_apply. No event may be pending. */
int gs_group_add_signed(struct gs_core *core, const struct gs_batch_head *head, struct gs_slice record);
/* Call before a peer's `events` are applied. Signs this node's pending events as a batch first, if one of them changes
 * the same aggregate or closes an origin. The log then has the events in the order of application, so versions are the
 * same in memory, in history and after a restart. */
int gs_group_keep_order(struct gs_core *core, const struct gs_event *events, uint32_t count);
bool gs_group_is_empty(const struct gs_core *core);
/* Adds the pending records to `update` as one commit for the store. Does nothing if there is nothing to store, while
 * another commit is being stored, or while the records wait for others (beat.h). */
int gs_group_seal(struct gs_core *core, struct gs_update *update);
int gs_group_stored(struct gs_core *core, uint64_t commit, int error, struct gs_update *update);
/* Fails all waiting commands with `error`, whether they wait for a commit or for anything else in the core. */
void gs_group_fail_all(struct gs_core *core, int error, struct gs_update *update);
void gs_group_close(struct gs_group *group);
void gs_groups_close(struct gs_core *core);

/* Reserves a sequence number for an event of a dry run, which gs_group_end_dry_run releases in the same step. */
void gs_group_reserve_dry_run(struct gs_core *core);
/* Restores the number of events that the open batch had before the dry run. */
void gs_group_end_dry_run(struct gs_core *core, uint32_t count);
/* Adds an event of this node to the open batch. Returns the result of gs_batch_writer_add. */
int gs_group_add_event(struct gs_core *core, const struct gs_event *event);
/* Begins an empty batch under this node's new origin, after a new incarnation has started. */
void gs_group_begin_incarnation(struct gs_core *core);

#endif
