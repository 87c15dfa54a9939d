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
    OPEN_BYTES_MAX = 64 * 1024 * 1024, /* limits peers' records that wait for the disk; the rest is pulled later */
    GROUP_DETACHED_MAX = GS_RECORD_BYTES_MAX - GS_BATCH_BYTES_MAX /* the limit of a group's detached data */
};

struct gs_group {
    uint64_t number;
    struct gs_buffer records; /* the records in the order in which they were applied */
    uint32_t record_count;
    struct gs_command **commands; /* owned array; these get their responses once the group is stored */
    uint32_t command_count, command_capacity;
    struct gs_cell **touched; /* owned array; may name a cell twice */
    uint32_t touched_count, touched_capacity;
    struct gs_buffer priors; /* see priors.h; `failed` is set if the priors are incomplete */
    /* The members below are set when the group is sealed. */
    struct gs_vector heads;       /* the applied version vector at the time of sealing */
    struct gs_buffer own_records; /* a copy of this node's batches in `records`; nearly always one */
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

/* Responds to the command as soon as all groups up to `group` are stored. Responds with an error when out of memory. */
int gs_group_answer(struct gs_core *core, struct gs_command *command, uint64_t group, struct gs_update *update);
int gs_group_touch(struct gs_core *core, struct gs_cell *cell);
int gs_group_add_remote(struct gs_core *core, struct gs_slice record);
/* Signs this node's open events as the next batch of its origin, and adds the batch to `group`. */
int gs_group_seal_own(struct gs_core *core, struct gs_group *group);
/* Seals this node's open events if one of them closes an origin, or changes an aggregate that `events` will change. The
 * log then has the events in the order of application, so versions are the same in memory, in history and after a
 * restart. */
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
