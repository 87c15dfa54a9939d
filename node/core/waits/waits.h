/* The wait queue, which holds every command that has no response yet. A command's entry (`command->wait`) has a reason
 * and a deadline. The reason selects a *line*: a FIFO list of the commands that the same input events unblock. */
#ifndef GS_NODE_CORE_WAITS_H
#define GS_NODE_CORE_WAITS_H

#include "gossip/message.h"
#include "node/model/command.h"

struct gs_core;
struct gs_peer_state;
struct gs_update;

enum {
    GS_WAITS_MAX = 4096,    /* the limit of GS_LINE_REGIONS */
    GS_LACKING_MAX = 8,     /* the limit of counters whose rights a waiting command reserves against newer commands */
    GS_WAIT_RETRY_MS = 250, /* the interval at which a waiting command retries and repeats its requests */
    GS_RIGHTS_TRANSFERS_MAX = 250 /* the most transfers of rights per second at one region's request */
};

/* A bounded counter from which a command spends. */
struct gs_lacking {
    uint8_t counter[16]; /* hash of its aggregate's name and its path */
    int64_t needed;      /* the total rights that the command needs, including those that this region holds */
};

enum gs_line {
    GS_LINE_BACKLOG, /* retried in order after each commit, until the next one is full */
    GS_LINE_LOCAL,   /* retried after each load, and at the earliest deadline */
    GS_LINE_REGIONS, /* retried after gs_waits_wake, and at the earliest deadline */
    GS_LINE_STORED,  /* committed here, and waits for the disks of other regions (confirmations.h) */
    GS_LINE_COMMIT,  /* has its result, and responds when its commit is stored */
    GS_LINE_DIGEST,  /* responds when the digest has been taken */
    GS_LINE_QUERY,   /* index queries, which continue one at a time */
    GS_LINE_COUNT
};

/* The outcome of a gate (write/README.md). A gate returns it or a negative fatal error, and never takes the command. */
enum gs_gate {
    GS_GATE_PASS,
    GS_GATE_WAIT,   /* see gs_gate_wait */
    GS_GATE_REJECT, /* the whole command fails with `command->error` */
    GS_GATE_DONE    /* the writes in question have their final results, which may be rejections */
};

/* Fills in the command's entry for gs_waits_add. */
static inline int gs_gate_wait(struct gs_command *command, enum gs_wait_reason reason, uint64_t deadline_mono_ms) {
    GS_ASSERT(!command->wait.is_queued);
    command->wait.reason = reason;
    command->wait.deadline_mono_ms = deadline_mono_ms;
    return GS_GATE_WAIT;
}

static inline int gs_gate_reject(struct gs_command *command, int error) {
    command->error = error;
    return GS_GATE_REJECT;
}

static inline int gs_gate_unless(int fatal_error, int outcome) {
    return fatal_error != 0 ? fatal_error : outcome;
}

/* True if the write may wait for other regions: its time is not up, and fewer than its `waits_max` commands do. */
bool gs_waits_may(const struct gs_core *core, const struct gs_command *command);
/* Takes a command whose entry is filled in. If GS_LINE_LOCAL or GS_LINE_DIGEST is full, it fails with GS_EOVERLOADED.
 */
void gs_waits_add(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Returns the oldest command of a line, or NULL. `wait.newer` leads to the next, also just after a removal. */
struct gs_command *gs_waits_first(const struct gs_core *core, enum gs_line line);
uint32_t gs_waits_count(const struct gs_core *core, enum gs_line line);
/* These pass a queued command, or the oldest of a line that is not empty, to the caller. */
void gs_waits_remove(struct gs_core *core, struct gs_command *command);
struct gs_command *gs_waits_pop(struct gs_core *core, enum gs_line line);
void gs_waits_move_to_front(struct gs_core *core, struct gs_command *command);
/* Empties a line and passes each command to `resume`, which therefore finds only older commands in that line. Returns
 * its first error, after which the remaining commands are queued again. */
int gs_waits_retry(struct gs_core *core, enum gs_line line,
                   int (*resume)(struct gs_core *, struct gs_command *, struct gs_update *), struct gs_update *update);
/* Removes a queued command, and fails it with gs_command_abandon_error. */
void gs_waits_abandon(struct gs_core *core, struct gs_command *command, int error, struct gs_update *update);
/* Abandons a line's commands, except for committed writes that only wait for other regions to store them. */
void gs_waits_fail(struct gs_core *core, enum gs_line line, int error, struct gs_update *update);
/* Rejects the commands that have no time left (deadlines.h). Returns 0. */
int gs_waits_shed(struct gs_core *core, struct gs_update *update);
/* Returns the record of what a request awaits, or NULL if the command has no timing. */
struct gs_awaited *gs_waits_awaited(struct gs_command *command);
/* Records that the command waits for an aggregate's home or rights, which `region` holds. */
void gs_waits_note_holder(struct gs_command *command, struct gs_slice type, struct gs_slice id, const char *region);
uint64_t gs_waits_deadline(const struct gs_core *core);
/* Call for each applied delta, because it may unblock a waiting command. */
void gs_waits_notice(struct gs_core *core, const struct gs_delta *delta);

/* The gate for writes in [first, end) of which one has failed with GS_EBOUND (lacking.c). It waits if reachable regions
 * hold the missing rights, and passes if the writes are to be tried again without them. Otherwise one write gets the
 * error that a node with all rights would return, or else GS_EBOUND with `is_unreachable`. */
int gs_rights_await(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end,
                    struct gs_update *update);
/* Computes the hash that identifies a counter in gs_lacking. */
void gs_rights_name(struct gs_slice type, struct gs_slice id, const struct gs_path *path, uint8_t ret_counter[16]);

/* The gate for writes in [first, end) that depend on an event that another region is about to write (delays.c). */
int gs_delays_await(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end);

/* Handles a peer's request for rights (serve_rights.c). */
int gs_rights_asked(struct gs_core *core, struct gs_peer_state *peer, const struct gs_rights_question *question);

/* The gs_elsewhere functions implement the Stored-In header, which delays a response until other regions have stored
 * the write (elsewhere.c). */
/* Responds to a locally stored command, or makes it wait until the requested number of regions have stored its
 * writes. */
void gs_elsewhere_respond(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Responds to the waiting writes that enough regions have stored, and with GS_ENOTSTORED to those that may wait no
 * longer. Call it in each step, before the effect of gs_waits_wake is reset. */
void gs_elsewhere_step(struct gs_core *core, struct gs_update *update);
/* Responds to all waiting writes now, because the core is about to be discarded. */
void gs_elsewhere_end_waits(struct gs_core *core, struct gs_update *update);
/* Returns the number of regions that can store a write, including this one. */
uint32_t gs_elsewhere_regions(const struct gs_core *core);
/* Asks each peer, unless it was asked already, to confirm when it has stored this node's events so far. */
void gs_elsewhere_ask(struct gs_core *core, struct gs_update *update);
/* Handles a message in which a peer asks this node to confirm that events are on disk, or confirms that they are on the
 * peer's disk. */
void gs_elsewhere_message(struct gs_core *core, struct gs_peer_state *peer, const struct gs_stored_word *word,
                          struct gs_update *update);
/* Confirms which events are on this node's disk to the peers that requested it. Call it after each commit. */
void gs_elsewhere_confirm(struct gs_core *core, struct gs_update *update);

/* Schedules a retry of GS_LINE_REGIONS, because something has changed for which its commands may wait. */
void gs_waits_wake(struct gs_core *core);
/* The same, and the commands repeat their requests at once. Call when a new path to a region is found. */
void gs_waits_ask_again(struct gs_core *core);
/* True if the node is stopping, so that no command may begin to wait. */
bool gs_waits_are_shut(const struct gs_core *core);

#endif
