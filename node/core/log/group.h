/* Group commit: what was applied goes to the store as one commit after the other. */
#ifndef GS_NODE_CORE_LOG_GROUP_H
#define GS_NODE_CORE_LOG_GROUP_H

#include "gossip/batch.h"
#include "gossip/vector.h"
#include "node/model/command.h"

struct gs_cell;
struct gs_core;
struct gs_update;

enum {
    OPEN_BYTES_MAX = 64 * 1024 * 1024, /* peers' records that wait for a slow disk; more are pulled again later */
    GROUP_DETACHED_MAX = GS_RECORD_BYTES_MAX - GS_BATCH_BYTES_MAX /* a group's data beside its events */
};

struct gs_group {
    uint64_t number;
    struct gs_buffer records; /* in the order of application */
    uint32_t record_count;
    struct gs_command **commands; /* to answer once stored; owned array */
    uint32_t command_count, command_capacity;
    struct gs_cell **touched; /* owned array; may name a cell twice */
    uint32_t touched_count, touched_capacity;
    struct gs_buffer priors; /* priors.h; `failed` is set if they are incomplete */
    /* set when sealed */
    struct gs_vector heads;       /* applied, at the seal */
    struct gs_buffer own_records; /* our own batches, as they are in `records`; nearly always one */
    uint32_t own_count;
    uint64_t own_first_seq, own_last_seq;
};

/* The end of the log: the group that collects records, and the group that is being stored. */
struct gs_groups {
    struct gs_batch_writer writer; /* this node's events of the open group */
    struct gs_group open;
    struct gs_group flight;
    bool in_flight;
    bool records_priors;
    uint64_t stored_group;   /* the number of the newest stored group */
    struct gs_vector stored; /* the heads that the store has confirmed */
    uint64_t position;       /* the log position of the last sealed or recovered record */
};

/* Answers the command once everything up to `group` is stored: at once if it is. Out of memory, it is answered so. */
int gs_group_answer(struct gs_core *core, struct gs_command *command, uint64_t group, struct gs_update *update);
int gs_group_touch(struct gs_core *core, struct gs_cell *cell);
int gs_group_add_remote(struct gs_core *core, struct gs_slice record);
/* Signs this node's open events as the next batch of its origin, and adds the batch to `group`. */
int gs_group_seal_own(struct gs_core *core, struct gs_group *group);
/* Seals our open events now if one of them is on an aggregate that `events` are going to change: the log then has both
 * in the order in which they were applied, so that versions mean the same in memory, in history and after a restart.
 * Also seals them if one of them closes an origin. */
int gs_group_keep_order(struct gs_core *core, const struct gs_event *events, uint32_t count);
bool gs_group_is_empty(const struct gs_core *core);
/* Seals the open group into a commit if none is in flight and there is something to store. */
int gs_group_seal(struct gs_core *core, struct gs_update *update);
int gs_group_stored(struct gs_core *core, uint64_t commit, int error, struct gs_update *update);
/* Fails every command that waits for anything. */
void gs_group_fail_all(struct gs_core *core, int error, struct gs_update *update);
void gs_group_close(struct gs_group *group);
void gs_groups_close(struct gs_core *core);

/* Reserves a sequence number for an event of a dry run, which gs_group_end_dry_run releases in the same step. */
void gs_group_reserve_dry_run(struct gs_core *core);
/* Restores the number of events that the open batch had before the dry run. */
void gs_group_end_dry_run(struct gs_core *core, uint32_t count);
/* Adds an event of this node to the open batch. Returns the result of gs_batch_writer_add. */
int gs_group_add_event(struct gs_core *core, const struct gs_event *event);
/* Opens the first batch of this node's new origin. */
void gs_group_begin_incarnation(struct gs_core *core);

#endif
