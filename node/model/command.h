/* Commands: parsed requests to the core, and their results. A command is a tagged union: `kind` selects one member of
 * `request`, `result` and `progress`, and no other member may be accessed. Each kind has a header in commands/.
 *
 * The caller creates the command and fills in the request. The request points into the command's arena, or to memory
 * that outlives the command. From GS_CORE_COMMAND until the command appears in `update.answers`, only the core's thread
 * may access it. The result is valid if `error` is 0. It points into the arena or to counted references, never into the
 * core, so any thread may read it. */
#ifndef GS_NODE_MODEL_COMMAND_H
#define GS_NODE_MODEL_COMMAND_H

#include "node/base/assertion.h"
#include "node/model/commands/backend.h"
#include "node/model/commands/confirm_disk.h"
#include "node/model/commands/conflicts.h"
#include "node/model/commands/contradictions.h"
#include "node/model/commands/digest.h"
#include "node/model/commands/drain.h"
#include "node/model/commands/forks.h"
#include "node/model/commands/home.h"
#include "node/model/commands/indexes.h"
#include "node/model/commands/list.h"
#include "node/model/commands/origins.h"
#include "node/model/commands/quarantine.h"
#include "node/model/commands/read.h"
#include "node/model/commands/retire.h"
#include "node/model/commands/stability.h"
#include "node/model/commands/status.h"
#include "node/model/commands/suspend.h"
#include "node/model/commands/sync.h"
#include "node/model/commands/timers.h"
#include "node/model/commands/wait.h"
#include "node/model/commands/write.h"
#include "node/model/timing.h"

enum gs_command_kind {
    GS_COMMAND_WRITE,
    GS_COMMAND_READ,
    GS_COMMAND_STATUS,
    GS_COMMAND_LIST,
    GS_COMMAND_SYNC,
    GS_COMMAND_STABILITY,
    GS_COMMAND_DIGEST,
    GS_COMMAND_ORIGINS,
    GS_COMMAND_CONFLICTS,
    GS_COMMAND_RETIRE,
    GS_COMMAND_CONFIRM_DISK,
    GS_COMMAND_DRAIN,
    GS_COMMAND_SUSPEND,
    GS_COMMAND_FORKS,
    GS_COMMAND_CONTRADICTIONS,
    GS_COMMAND_INDEXES,
    GS_COMMAND_TIMERS,
    GS_COMMAND_BACKEND,
    GS_COMMAND_HOME,
    GS_COMMAND_QUARANTINE
};

struct gs_command {
    enum gs_command_kind kind;
    bool needs_budget;     /* the command is rejected before it begins if the player's budget (`meter`) is exhausted */
    struct gs_arena arena; /* holds the request and the result */
    void *owner;           /* reserved for the code that submits the command */

    /* The `sub` claim of a player token, or empty; borrowed. If it is set, the core applies the access rules to a read
     * or a write, and returns GS_EACCESS if they forbid it (node/core/rules/access.h). */
    struct gs_slice player;
    struct gs_meter *meter; /* the budget that a read or write is charged to; borrowed, and may be NULL */
    int64_t held_bytes;     /* the size of the result's documents, as last reported to `meter` */

    struct gs_timing *timing;   /* of the request, which the core continues; borrowed, and may be NULL */
    struct gs_awaited *awaited; /* in the arena; NULL until a command with `timing` waits for another region */

    /* The longest time that the command may wait for other regions (node/core/waits). Writes and reads of the newest
     * state can wait. */
    uint32_t wait_ms;
    uint32_t waits_max; /* the command does not wait for other regions if this many commands already do */
    /* When the client needs the result, or 0. A command that cannot meet it is shed (node/core/waits/deadlines.h). */
    uint64_t deadline_mono_ms;
    bool limits_loads;   /* a read or write fails with GS_ETOOBIG if its evicted states do not fit into the cache */
    bool is_independent; /* the caller does not wait for one response to send the next write (core/log/beat.h) */
    bool is_shed;        /* a GS_EOVERLOADED of the command or of its writes is caused by load, and not by a fault */

    /* 0, or the reason why the whole command failed. Any kind can fail with GS_EOVERLOADED, GS_ESTORE, GS_ESHUTDOWN or
     * GS_EBUSY (the node is starting). */
    int error;
    struct gs_problem problem; /* the details of the failure; valid only if `problem.code` equals `error` */
    struct gs_home_shown home; /* the unreachable owner region, if `error` is GS_EHOME */

    union {
        struct gs_backend_request backend;
        struct gs_conflicts_request conflicts;
        struct gs_contradictions_request contradictions;
        struct gs_drain_request drain;
        struct gs_forks_request forks;
        struct gs_home_request home;
        struct gs_indexes_request indexes;
        struct gs_list_request list;
        struct gs_origins_request origins;
        struct gs_quarantine_request quarantine;
        struct gs_read_request read;
        struct gs_retire_request retire;
        struct gs_stability_request stability;
        struct gs_suspend_request suspend;
        struct gs_sync_request sync;
        struct gs_timers_request timers;
        struct gs_write_request write;
    } request;

    union {
        struct gs_backend_result backend;
        struct gs_confirm_disk_result confirm_disk;
        struct gs_conflicts_result conflicts;
        struct gs_contradictions_result contradictions;
        struct gs_digest_result digest;
        struct gs_drain_result drain;
        struct gs_forks_result forks;
        struct gs_home_result home;
        struct gs_indexes_result indexes;
        struct gs_list_result list;
        struct gs_origins_result origins;
        struct gs_quarantine_result quarantine;
        struct gs_read_result read;
        struct gs_retire_result retire;
        struct gs_stability_result stability;
        struct gs_status_result status;
        struct gs_suspend_result suspend;
        struct gs_sync_result sync;
        struct gs_timers_result timers;
        struct gs_write_results write;
    } result;

    /* The state of a read or write that takes several steps. Only the core uses it. */
    union {
        struct gs_read_progress read;
        struct gs_write_progress write;
    } progress;
    struct gs_wait wait;
};

/* Asserts that a command has the expected kind. Use it in functions that receive a command from another module. */
#define GS_ASSERT_KIND(command, expected) GS_ASSERT((command)->kind == (expected))

/* Records that the command is rejected because of load, and returns GS_EOVERLOADED. */
static inline int gs_command_shed(struct gs_command *command) {
    command->is_shed = true;
    return GS_EOVERLOADED;
}

/* Allocates a command of this kind, with all other members zero. */
struct gs_command *gs_command_new(enum gs_command_kind kind);
/* Charges the current size of the documents in a read's or write's result to the player's budget (`command->meter`). A
 * total below GS_VIEW_LARGE counts as 0. */
void gs_command_report_views(struct gs_command *command);
/* Returns the memory that a write holds: its request, its result with the documents, and `caller_bytes`. */
size_t gs_command_write_bytes(const struct gs_command *command);
/* Frees the command, and releases the views and buffers of its request and result. NULL is allowed. */
void gs_command_free(struct gs_command *command);
/* Returns the error for a command that is abandoned because of `cause`. It is GS_EUNCERTAIN if some of the writes have
 * been executed, by this command or by one that it retries, because they may still be stored. Otherwise it is
 * `cause`. */
int gs_command_abandon_error(const struct gs_command *command, int cause);
/* Stores and returns the error. A result without a problem gets the standard message of the error. */
int gs_write_fail(struct gs_write_result *result, int error);

#endif
