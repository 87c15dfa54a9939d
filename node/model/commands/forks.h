/* GS_COMMAND_FORKS: lists the forked origins and the decisions about them, or returns one of them. */
#ifndef GS_NODE_MODEL_COMMANDS_FORKS_H
#define GS_NODE_MODEL_COMMANDS_FORKS_H

#include "node/model/names.h"

/* The options that an operator has for resolving a fork, according to this node. */
struct gs_fork_choice {
    bool located;
    bool alone; /* the fork point is unknown and no member has another branch, so only the local one can stay */
    bool decided;
    uint64_t seq;
    gs_hash point;
    gs_hash branches[2];
    bool here[2];                              /* for each branch, whether this node has applied it */
    char region[GS_REGION_NAME_MAX + 1];       /* this node's region */
    char other_holder[GS_REGION_NAME_MAX + 1]; /* a region that has the other branch; "": unknown */
    bool importer_known;                       /* the region that the command names has a key that is trusted */
};

struct gs_forks_request {
    struct gs_slice id;       /* an origin in hexadecimal; GS_ENOTFOUND if it is not forked. Empty: all origins */
    struct gs_slice importer; /* with `id`: a region that may be asked to import the other branch; may be empty */
    bool with_changes;        /* without `id`: include the changes of the events that could not be imported */
};

enum gs_fork_state { GS_FORK_UNDECIDED, GS_FORK_FOLLOWING, GS_FORK_UNFIT, GS_FORK_FORKED_AGAIN, GS_FORK_DECIDED };

struct gs_fork_branch {
    gs_hash hash;
    uint64_t first_seq, last_seq;
    uint64_t events_here;
    bool is_here;        /* this node has applied the branch */
    bool is_alone;       /* this node has applied the branch, and no member has another one */
    const char *held_by; /* a region that has it, if this node does not; may be NULL */
};

/* An origin whose batches wait for a branch that is not here. */
struct gs_fork_waiter {
    struct gs_origin_label region;
    uint64_t batches, bytes;
};

struct gs_fork_decision_report {
    uint64_t point_seq;
    gs_hash keep;
    const char *importer; /* NULL: the other branches are dropped */
    struct gs_origin_label region;
    gs_hlc clock;
};

struct gs_fork_report {
    gs_origin origin;
    struct gs_origin_label region;
    enum gs_fork_state state;
    uint64_t applied_seq;
    bool is_located; /* both branches begin directly after the fork point */
    bool is_agreed;  /* valid unless the state is GS_FORK_UNDECIDED */
    struct gs_fork_branch branches[2];
    struct gs_fork_waiter *waiters;
    struct gs_fork_decision_report *decisions;
    uint32_t branch_count, waiter_count, decision_count;
};

/* An event of a dropped branch that could not be imported. */
struct gs_import_rejection {
    struct gs_origin_label region;
    uint64_t seq;
    const char *detail;
    struct gs_slice batch; /* with `with_changes`: the encoded record, which consecutive items share */
    uint32_t event;        /* the event's index in it */
};

struct gs_forks_result {
    struct gs_fork_report *items; /* exactly one if the request has an id */
    uint32_t count;
    struct gs_fork_choice *choice; /* with `id`: the decisions that are possible */
    /* Without `id`: the progress of imports. */
    uint64_t imports_written, imports_waiting;
    struct gs_import_rejection *rejections;
    uint32_t rejection_count;
};

#endif
