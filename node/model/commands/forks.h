/* GS_COMMAND_FORKS: reports all forked origins, or a single one, with the operators' decisions on resolving each
 * fork. */
#ifndef GS_NODE_MODEL_COMMANDS_FORKS_H
#define GS_NODE_MODEL_COMMANDS_FORKS_H

#include "node/model/commands/repeat.h"
#include "node/model/names.h"

/* An Idempotency-Key that stands for the key of a listed event begins with this. The `key`, `request` and big-endian
 * `item` of its gs_idempotency follow in hexadecimal. */
#define GS_REPEAT_KEY_PREFIX "gs.repeat."

/* The options that an operator has for resolving a fork, according to this node. */
struct gs_fork_choice {
    bool located;
    /* the fork point is unknown and no member region has another branch, so only this node's branch can be kept */
    bool alone;
    bool decided;
    uint64_t seq;
    gs_hash point;
    gs_hash branches[2];
    bool here[2];                              /* for each branch, whether this node has applied it */
    char region[GS_REGION_NAME_MAX + 1];       /* this node's region */
    char other_holder[GS_REGION_NAME_MAX + 1]; /* a region that has the fork's other branch, or "" if none is known */
    bool importer_known;                       /* the request's `importer` region has a trusted key */
};

struct gs_forks_request {
    /* The origin to report, in hexadecimal, or empty for all. The command fails with GS_ENOTFOUND if it is not
     * forked. */
    struct gs_slice id;
    /* A region proposed to import the events of the fork's dropped branch, or empty. It is used only if `id` is set. */
    struct gs_slice importer;
    /* If `id` is empty, also return the changes of the events that could not be imported from dropped branches. */
    bool with_changes;
    bool with_copies; /* also return the writes that other regions have lost */
    uint64_t offset;  /* the number of such events to skip */
    bool has_key;     /* only those events are returned whose gs_idempotency.key is `key` */
    uint8_t key[16];
    /* Each of these that is not empty restricts the events too: to a subject's, a type's, and an id's. */
    struct gs_slice subject, aggregate_type, aggregate_id;
    uint64_t dismissed_seq; /* if not 0, the command only dismisses the listed events of `id` up to this number */
    /* The command only removes `settled` from the list, and plans the repetition of the first matching event from the
     * place `offset` on. */
    bool plans_repeat;
    struct gs_lost_place settled;
    struct gs_slice event_id; /* with `plans_repeat`: unless it is empty, only this event matches */
};

static inline bool gs_forks_request_has_filter(const struct gs_forks_request *request) {
    return request->subject.length > 0 || request->aggregate_type.length > 0 || request->aggregate_id.length > 0;
}

enum gs_fork_state { GS_FORK_UNDECIDED, GS_FORK_FOLLOWING, GS_FORK_UNFIT, GS_FORK_FORKED_AGAIN, GS_FORK_DECIDED };

struct gs_fork_branch {
    gs_hash hash;
    uint64_t first_seq, last_seq;
    uint64_t events_here;
    bool is_here;        /* this node has applied the branch */
    bool is_alone;       /* this node has applied the branch, and no member has another one */
    const char *held_by; /* a region that has the branch, if this node does not; may be NULL */
};

/* An origin whose batches cannot be applied, because they depend on a branch of a fork that this node lacks. */
struct gs_fork_waiter {
    struct gs_origin_label region;
    uint64_t batches, bytes;
};

struct gs_fork_decision_report {
    uint64_t point_seq;
    gs_hash keep;
    /* the region that imports the events of the dropped branches, or NULL if they are discarded */
    const char *importer;
    struct gs_origin_label region;
    gs_hlc clock;
};

struct gs_fork_report {
    gs_origin origin;
    struct gs_origin_label region;
    enum gs_fork_state state;
    uint64_t applied_seq;
    bool is_located; /* both branches begin directly after the fork point */
    bool is_agreed;  /* all decisions keep the same branch; not valid in the state GS_FORK_UNDECIDED */
    struct gs_fork_branch branches[2];
    struct gs_fork_waiter *waiters;
    struct gs_fork_decision_report *decisions;
    uint32_t branch_count, waiter_count, decision_count;
};

/* An event from the dropped branch of a fork that could not be imported into the surviving history. */
struct gs_import_rejection {
    struct gs_origin_label region;
    gs_origin origin;
    uint64_t seq;
    bool is_retried; /* another event has the same idempotency key */
    bool is_pending; /* the node keeps trying to write it */
    bool is_copy;    /* the event comes from the list of another region */
    bool shows_data; /* `batch` is current in its erasures of subjects */
    const char *detail;
    /* The encoded log record that contains the event, if the request has `with_changes`. Consecutive items can share
     * it. */
    struct gs_slice batch;
    uint32_t event; /* the event's index in its batch */
};

struct gs_forks_result {
    struct gs_fork_report *items; /* the forks; exactly one if the request has an id */
    uint32_t count;
    struct gs_fork_choice *choice; /* the options for resolving the fork; set only if the request has an id */
    /* The progress of importing events from the dropped branches of forks. It is set only if the request has no id. */
    uint64_t imports_written, imports_waiting;
    struct gs_import_rejection *rejections;
    uint32_t rejection_count;
    uint64_t rejection_total; /* including those outside the page */
    struct gs_repeat *repeat; /* with `plans_repeat`; NULL if no further event matches */
};

#endif
