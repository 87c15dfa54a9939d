/* GS_COMMAND_FORKS: lists the forked origins and the decisions about them, or returns one of them. */
#ifndef GS_NODE_MODEL_COMMANDS_FORKS_H
#define GS_NODE_MODEL_COMMANDS_FORKS_H

#include "gossip/batch.h"

/* What may be decided about a fork, as this node sees it; for who asks on behalf of a person. */
struct gs_fork_choice {
    bool located;
    bool alone; /* it is not, and no member has another branch than the one that is here: only that can be kept */
    bool decided;
    uint64_t seq;
    gs_hash point;
    gs_hash branches[2];
    bool here[2];                              /* this node has applied it */
    char region[GS_REGION_NAME_MAX + 1];       /* of this node */
    char other_holder[GS_REGION_NAME_MAX + 1]; /* a region that has the other one; "": not known */
    bool importer_known;                       /* the region that the command names has a key that is trusted */
};

struct gs_forks_request {
    struct gs_slice id;       /* an origin in hexadecimal; GS_ENOTFOUND if it is not forked. Empty: all origins */
    struct gs_slice importer; /* with `id`: a region that may be asked to import the other branch; may be empty */
    bool with_changes;        /* without `id`: include the changes of the events that could not be imported */
};

struct gs_forks_result {
    struct gs_fork_choice *choice; /* with `id`: the decisions that are possible */
};

#endif
