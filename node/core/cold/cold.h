/* Aggregates that are out of memory: a cell stays, with its name, its version and what keep.h calls marks; the state is
 * where it was kept. So a region can hold far more state than its machine has memory.
 *
 * *Cold* is a cell whose `aggregate` is NULL. Only what is stored, kept and hashed goes out, so nothing is lost with
 * it, and digests, lists and ends know cold ones as they know the others. The node's own aggregates ("gs.…") never go,
 * but for those of which there are many: violations, turns, homes, erasures.
 *
 * Whoever needs a state says so before it does anything: a write, a read, a page of a list or a batch of another region
 * waits until what it touches has been loaded, and the rest goes on. What is asked for many times is loaded once.
 * gs_cold_fetch is for what happens rarely and cannot wait: it blocks for as long as the store takes to read a row.
 *
 * Who stays is up to evict.h. What was loaded only to be shown leaves first: its view is what the next reader gets. */
#ifndef GS_NODE_CORE_COLD_H
#define GS_NODE_CORE_COLD_H

#include "node/base/evict.h"
#include "node/core/cold/lost.h"
#include "node/model/command.h"
#include "node/model/keep.h"

struct gs_cell;
struct gs_core;
struct gs_core_event;
struct gs_core_stats;
struct gs_update;

enum {
    GS_COLD_LOADS_MAX = 4096, /* that are under way at once; more wait in the core */
    GS_COLD_STAY_MS = 250,    /* what was loaded stays so long for whoever has asked, or until it was used, … */
    GS_COLD_WAITED_MS = 10000 /* … or so long while anybody waits: it may need this one and others */
};

/* A command that waits for the state of a cell, and maybe others. */
struct gs_cold_wait {
    struct gs_command *command;
    const struct gs_cell *missing;
};

/* True if nothing ever leaves: there is no way back. */
bool gs_cold_is_off(const struct gs_core *core);
/* All that letting go of every state would free: the states, and what their cells have only while they are there. */
uint64_t gs_cold_warm_bytes(const struct gs_core_stats *stats);
/* Asks for the state of a cold cell; once, however often it is called. 0 or GS_ENOMEM. */
int gs_cold_ask(struct gs_core *core, struct gs_cell *cell);
/* Reads it now. 0; GS_ESTORE and the like, and it is as cold as before; GS_ENOMEM. */
int gs_cold_fetch(struct gs_core *core, struct gs_cell *cell);

/* … and leaves it cold: the state is the caller's. */
int gs_cold_read(const struct gs_core *core, const struct gs_cell *cell, struct gs_aggregate **ret_aggregate);

/* True if the command waits for a state, or has failed: then it is taken, and comes back through gs_cold_go_on.
 * `*ret_error`: 0 or GS_ENOMEM. */
bool gs_cold_holds_write(struct gs_core *core, struct gs_command *command, struct gs_update *update, int *ret_error);
bool gs_cold_holds_keys(struct gs_core *core, struct gs_command *command, const struct gs_read_key *keys,
                        uint32_t count, struct gs_update *update, int *ret_error);
/* The same for the home record that GS_COMMAND_HOME names. */
bool gs_cold_holds_home(struct gs_core *core, struct gs_command *command, struct gs_update *update, int *ret_error);
/* The same for a page: at most `page->limit` aggregates with its type and prefix, after the name `after` ("type/id").
 */
bool gs_cold_holds_page(struct gs_core *core, struct gs_command *command, const struct gs_list_request *page,
                        struct gs_slice after, struct gs_update *update, int *ret_error);
/* False: some of what the events change is cold, and was asked for. */
bool gs_cold_has_events(struct gs_core *core, const struct gs_event *events, uint32_t count, int *ret_error);

/* Waiting commands and batches are tried again within `ms`, even if no state arrives. */
void gs_cold_retry_in(struct gs_core *core, uint64_t ms);
/* Takes a command that cannot go on yet for another reason than a missing state, and tries it again shortly. */
void gs_cold_defer(struct gs_core *core, struct gs_command *command, struct gs_update *update);

/* GS_CORE_LOADED: 0 or GS_ENOMEM. */
int gs_cold_loaded(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update);
/* Hands the commands that may go on to `go_on`, which may give them back to wait for more. 0 or its error. */
typedef int (*gs_cold_command_fn)(struct gs_core *core, struct gs_command *command, struct gs_update *update);
int gs_cold_go_on(struct gs_core *core, gs_cold_command_fn go_on, struct gs_update *update);
/* Those that wait hear of an error. */
void gs_cold_fail_all(struct gs_core *core, int error, struct gs_update *update);

/* A cell has a state from now on, or another one; a cell goes for good. */
void gs_cold_follow(struct gs_core *core, struct gs_cell *cell);
void gs_cold_forget(struct gs_core *core, struct gs_cell *cell);
/* A write needs the state, which is in memory: it stays as one that is written to does. */
void gs_cold_use(struct gs_core *core, struct gs_cell *cell);
/* At the end of a step: asks for what is wanted, and lets go what there is no room for. 0 or GS_ENOMEM. */
int gs_cold_step(struct gs_core *core, struct gs_update *update);
void gs_cold_make_room(struct gs_core *core);
uint64_t gs_cold_deadline(const struct gs_core *core);
void gs_cold_close(struct gs_core *core);

/* What a keep says of a cell whose state it has. 0 or GS_ENOMEM. */
int gs_cold_mark(struct gs_core *core, struct gs_cell *cell, struct gs_keep_marks *ret_marks);
/* A start finds a kept state with marks: the cell begins cold. 0 or GS_ENOMEM. */
int gs_cold_restore(struct gs_core *core, struct gs_cell *cell, const struct gs_keep_state *state);
bool gs_cold_may_begin(const struct gs_core *core, const struct gs_keep_state *state);

/* Returns the number of commands that wait for evicted states. */
uint32_t gs_cold_waiting_count(const struct gs_core *core);
/* Returns one of those commands. The oldest has index 0. */
const struct gs_command *gs_cold_waiting_command(const struct gs_core *core, uint32_t index);
/* Returns the number of loads that are queued or running. */
uint32_t gs_cold_pending_loads(const struct gs_core *core);
/* True if eviction needs a checkpoint soon in order to free memory. */
bool gs_cold_is_under_pressure(const struct gs_core *core);
/* True if the aggregates in memory exceed their memory budget. */
bool gs_cold_is_over_budget(const struct gs_core *core);
/* Returns the number of the next checkpoint. A state in it can be evicted once that checkpoint is stored. */
uint64_t gs_cold_next_checkpoint(const struct gs_core *core);
/* Records that this checkpoint has been passed to the store. */
void gs_cold_note_checkpoint_begun(struct gs_core *core);
/* Records that the store has confirmed the latest checkpoint. */
void gs_cold_note_checkpoint_stored(struct gs_core *core);
/* Returns a number that changes whenever loaded states arrive. */
uint32_t gs_cold_arrival_count(const struct gs_core *core);
/* Records that the received batches which waited for evicted states are being retried. */
void gs_cold_note_batches_retried(struct gs_core *core);
/* True while an evicted state could not be loaded and has not been repaired. */
bool gs_cold_has_lost_state(const struct gs_core *core);
/* Records the new size of a cell that is in an eviction queue. */
void gs_cold_resize(struct gs_core *core, struct gs_cell *cell, size_t bytes);

#endif
