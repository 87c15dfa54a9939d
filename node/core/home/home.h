/* Single ownership. If a type's schema says "writes":"home", each of its aggregates has one owner region, its *home*.
 * README.md shows why there are never two.
 *
 * A home is a single right: a bounded counter of 1 in the aggregate gs.home.TYPE/ID, the *home record*. An origin
 * holds, transfers and inherits it like any other right (globalstate/rights.h). The holder has applied every write to
 * the aggregate. An aggregate that was never written belongs to its designated owner (node/core/peers/keepers.h).
 *
 * A write that arrives in another region waits while that region acquires the home, and is then validated and executed
 * there like any other write (gather.c). A home therefore moves to where it is used. The holder transfers it as soon as
 * it is requested (serve.c), with three exceptions:
 *   - An older local write needs it. Of two writes that need the same homes, the older one gets all of them first,
 *     which prevents starvation and deadlock.
 *   - Two regions contend for it. It then stays in each for GS_HOME_STAY_MS, doubled up to two times, and the writes
 *     that queue up meanwhile are executed together.
 *   - It is in use, and the requester lags far behind (laggards.h).
 *
 * A write can also borrow a home, which then returns (loans.h).
 *
 * A type switches to homes in three steps, which each member declares (agree.c). Types without homes have no
 * overhead. */
#ifndef GS_NODE_CORE_HOME_H
#define GS_NODE_CORE_HOME_H

#include "gossip/ask_message.h"
#include "node/base/table.h"
#include "node/model/command.h"
#include "node/model/internal_types.h"

struct gs_cell;
struct gs_core;
struct gs_core_stats;
struct gs_home_deferred;
struct gs_home_wanted;
struct gs_origin_state;
struct gs_peer_state;
struct gs_update;

enum {
    GS_HOME_TYPE_MAX = GS_ID_BYTES_MAX - 8, /* the longest name, in bytes, of a type with homes */
    GS_HOME_WAIT_MS = 3000,                 /* the longest time that a write waits for its homes */
    GS_HOME_SILENCE_MS = 900,               /* a region that is silent for this long after a request is unreachable */
    GS_HOME_DOWN_MS = 3000,                 /* writes do not wait for a region that has been silent for this long */
    GS_HOME_STAY_MS = 50,
    GS_HOME_STAY_LEVELS = 3,
    /* A command may wait for a home while fewer than this many times its `waits_max` commands are waiting. */
    GS_HOME_WAITS_SHARE = 3,
    /* An internal command, which sets no `waits_max`, may wait for a home while fewer than this many commands are
     * waiting. */
    GS_HOME_WAITS_OWN = 64,
    GS_HOME_BACK_MS = 1500, /* a home that returns within this time counts as contended */
    /* If a requested home moves to a third region, a command that needs more homes than this requests it again only
     * periodically, instead of at once. */
    GS_HOME_FEW = 32,
    GS_HOME_WANTED_MAX = 65536,  /* the limit of homes with pending requests from peers */
    GS_HOME_DEFERRED_MAX = 1024, /* the limit of peers' queries that wait for a home record to load */
    GS_HOME_TOLD_MAX = 4096,     /* the limit of types for which a peer reports homes before the local log shows them */
    GS_HOME_MOVES_KEPT = 4096,
    GS_HOME_ENDED_MAX = 4096,
    /* A home outlasts its deleted aggregate by this time, because the aggregate may be created again at once. */
    GS_HOME_END_MS = 1000
};

/* This node's progress in switching a type to homes. */
enum gs_home_step {
    GS_HOME_NONE,  /* all regions accept writes */
    GS_HOME_KNOWS, /* only declared: this region has applied the schema; gs_home_step_of reports STOPS */
    GS_HOME_STOPS, /* this region accepts no writes until all regions have stopped */
    GS_HOME_OWNED  /* each aggregate has its home */
};

struct gs_home_step_taken {
    uint64_t round; /* increases each time the type switches from "anywhere" to "home"; 0: it never has */
    enum gs_home_step step;
};

struct gs_home_type {
    struct gs_table_entry entry; /* key: the type */
    bool wanted;                 /* the schema says "home" */
    struct gs_home_step_taken ours;
    struct gs_home_step_taken greatest; /* the furthest step that any member has declared */
    uint64_t told_round;                /* the switch to homes (its `round`) that a peer has reported, or 0 */
    char name[];
};

/* The homes that other regions have requested from this one (asked.c). */
struct gs_homes_asked {
    struct gs_table table;
    struct gs_home_wanted **all; /* all requested homes; the array and its entries are owned */
    uint32_t count, capacity;
    struct gs_home_wanted *first_due, *last_due; /* the queue of requested homes that gs_homes_serve checks next */
    uint64_t look_mono_ms;                       /* the earliest time at which a requested home must be checked again */
    bool line_moved; /* a local write has finished, so the requests that it blocked must be checked again */
};

/* A home that a waiting command needs. */
struct gs_home_need {
    uint64_t name;
    uint32_t last_write; /* the index of the command's last write that needs this home */
    uint64_t asked;      /* encodes the home record's version when the home was requested, or 0 if it was not */
    gs_origin asked_of;
    /* For laggards.h: the commit of this node for which the request waits, or 0, and since when. */
    uint64_t backlog_group, backlog_mono_ms;
    uint64_t declined_until_mono_ms;
};

/* A deleted aggregate whose home is this region. */
struct gs_home_ended {
    uint64_t due_mono_ms;
    uint8_t type_length, id_length;
    char names[2 * GS_ID_BYTES_MAX];
};

/* A cache entry that records when a home last arrived, left or moved. Another home may overwrite the entry, which costs
 * only an extra transfer. */
struct gs_home_moves {
    uint64_t name;
    uint8_t level;
    uint64_t came_mono_ms, went_mono_ms, moved_mono_ms;
};

/* agree.c coordinates the members when a type switches to homes. */
/* Updates a type's progress in switching to homes, if the changed aggregate (`cell`) holds the type's schema or the
 * members' progress. Call it after the change. */
void gs_homes_follow(struct gs_core *core, const struct gs_cell *cell);
/* Returns the state of the type's switch to homes, or NULL if the type never had homes. */
const struct gs_home_type *gs_home_type_find(const struct gs_core *core, struct gs_slice type);
/* Starts tracking the switch to homes of a type that is not tracked yet. Returns the new entry, which the core owns. */
struct gs_home_type *gs_home_type_add(struct gs_core *core, struct gs_slice type);
/* False while this node may not respond as a home. That is when it may not write as one, except that it needs no store.
 */
bool gs_homes_may_decide(const struct gs_core *core);
/* Returns how far this node has progressed in switching the type to homes. Writes must check this result instead of the
 * schema, because the switch takes several steps. */
enum gs_home_step gs_home_step_of(const struct gs_core *core, struct gs_slice type);
/* Sets `*ret_next` to the step that this node must announce next in switching a type to homes, or to its current step
 * if it cannot advance. */
void gs_home_next_step(const struct gs_core *core, const struct gs_home_type *home,
                       struct gs_home_step_taken *ret_next);
/* Stores in `ret_regions` the names of up to `max` regions for which the type's switch to homes is waiting, and returns
 * their number. The names are valid until the trust file changes. */
uint32_t gs_homes_missing(const struct gs_core *core, struct gs_slice type, uint32_t max, const char **ret_regions);
/* Returns a region that could not take part in a switch to homes now, and sets `*ret_why` to a phrase such as "is
 * suspended". Returns NULL if there is none. */
const char *gs_homes_find_absent(const struct gs_core *core, const char **ret_why);
/* Checks that the type's schema may set "writes":"home". Returns 0, or with a `problem` GS_EINVAL if the type's name is
 * too long, and GS_EHOME if that would begin a switch while a region is absent. */
int gs_homes_admit(const struct gs_core *core, struct gs_slice type, struct gs_problem *problem);
/* True if the writes of some type need homes. If a switch to homes has stopped a type's writes, sets `*ret_awaited` to
 * a region for which it is waiting, as gs_homes_missing does. */
bool gs_homes_are_needed(const struct gs_core *core, const char **ret_awaited);

/* announce.c informs peers of the types that have homes. */
/* gs_homes_tell sends a newly connected peer the types that have homes, and gs_homes_told handles that message from a
 * peer. */
void gs_homes_tell(const struct gs_core *core, const struct gs_peer_state *peer, struct gs_update *update);
void gs_homes_told(struct gs_core *core, const struct gs_owned_word *word);
/* True if a peer has reported that the type has homes, but the local log does not show that yet. */
bool gs_home_is_only_told(const struct gs_home_type *home);

/* record.c reads home records, the internal aggregates that store which origin is an aggregate's home. */
/* Extracts TYPE from the type gs.home.TYPE of a home record. Returns false for any other type. */
bool gs_home_names(struct gs_slice record_type, struct gs_slice *ret_type);
/* Writes "gs.home.TYPE" to `ret_type` and returns it. Internal aggregates of that type record the homes of `type`.
 * Returns an empty slice if the name is too long. */
struct gs_slice gs_home_record_type(struct gs_slice type, char ret_type[GS_ID_BYTES_MAX]);
/* Returns the internal aggregate that records the home of `type`/`id`, or NULL if no origin has ever held that home. */
struct gs_cell *gs_home_record(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Returns 0 if the aggregate's home can be looked up without blocking on the store. Otherwise requests an asynchronous
 * load of the evicted home record, and returns GS_EBUSY. */
int gs_home_load(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Sets `*ret_holder` to the origin that is the aggregate's home, or to NULL if there is none. If that origin is
 * drained, the result is the origin that has taken over for it. An evicted home record is loaded, which blocks. Returns
 * 0, the error of that load, or GS_EBUSY if this node has no event of the holder yet, as can happen after a crash. */
int gs_home_holder(struct gs_core *core, struct gs_slice type, struct gs_slice id,
                   const struct gs_origin_state **ret_holder);
/* Finds the origin that is the aggregate's home, like gs_home_holder, but reads an evicted home record without putting
 * it back into memory. */
int gs_home_read_holder(const struct gs_core *core, struct gs_slice type, struct gs_slice id,
                        const struct gs_origin_state **ret_holder);
/* Finds the origin that is recorded as the aggregate's home. Unlike gs_home_read_holder, it does not replace a drained
 * origin with the one that has taken over for it. */
int gs_home_recorded_holder(const struct gs_core *core, struct gs_slice type, struct gs_slice id,
                            const struct gs_origin_state **ret_holder);
/* True if this region is the aggregate's home, or if the type has no homes. */
bool gs_home_is_here(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Returns the name of the aggregate's home region, as shown in API responses. Returns NULL if the home is unknown or
 * the type has no homes. A region that has borrowed the home names the lender, where the write's commit leaves it. */
const char *gs_home_region(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Returns a hash that identifies the home. A collision is harmless: it only makes a request wait a little longer. */
uint64_t gs_home_name(struct gs_slice type, struct gs_slice id);

/* gather.c acquires the homes that a write needs. */
/* The gate (enum gs_gate) that passes if this region holds the homes for the writes in [first, end). Otherwise it
 * requests them and those of the later writes, or rejects one write with GS_EHOME or GS_EOVERLOADED. */
int gs_homes_gather(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end,
                    struct gs_update *update);
/* True if a command that waits for many homes can keep waiting without checking them all in gs_homes_gather. The
 * command tracks just one of its missing homes, and cannot proceed while that home has not moved. */
bool gs_homes_are_as_before(const struct gs_core *core, const struct gs_command *command);
/* True if change number `index` of the write must run in its aggregate's home region. That is the case if it changes an
 * aggregate of a type with homes, or moves the home. Erasures need no home. Sets `*ret_type` to the aggregate's
 * type. */
bool gs_home_is_needed(const struct gs_core *core, const struct gs_write *write, uint32_t index,
                       struct gs_slice *ret_type);
/* True if the limits on waiting requests allow this command to wait for a home. */
bool gs_homes_may_wait(const struct gs_core *core, const struct gs_command *command);
/* Describes an unreachable home for an error response: returns the region of `holder` and the time of the last contact
 * with it. */
struct gs_home_shown gs_home_show_unreachable(const struct gs_core *core, const struct gs_origin_state *holder);
/* True if the region that holds a home has been silent for GS_HOME_DOWN_MS, so that waiting for it is pointless. */
bool gs_home_is_down(const struct gs_core *core, const struct gs_origin_state *holder);

/* priority.c orders the writes that compete for a home, oldest first. */
/* Returns the timestamp that ranks a new write among those competing for homes, where the oldest wins. It is the
 * current time, raised if necessary above the timestamps of all requests received from peers. */
uint64_t gs_homes_turn_ms(const struct gs_core *core);
/* Registers the homes that all remaining writes of a command need, before the command waits. Until it resumes, it has
 * priority for those homes over newer commands. Without this, a batch would have to acquire a home again for each
 * event. */
void gs_homes_stand_in_line(const struct gs_core *core, struct gs_command *command);
/* Call when a new run has replaced the write of an action's call. The command keeps its priority for the homes of
 * earlier runs, so that a function which alternates between aggregates finishes. */
void gs_homes_extend_needs(const struct gs_core *core, struct gs_command *command);
/* Looks up a home among those that a waiting command needs. `name` is the home's hash from gs_home_name. Returns an
 * entry in the command's arena, or NULL if none of its writes needs the home. */
struct gs_home_need *gs_home_need_find(const struct gs_command *command, uint64_t name);
/* True if a local write needs the home `name` and has priority, because it is older than the request that `asker` made
 * at `since_ms`. Writes that are waiting for the disk count too. */
bool gs_homes_comes_first(const struct gs_core *core, uint64_t name, const gs_origin *asker, uint64_t since_ms);

/* newest.c serves reads that must include every write that the aggregate's home has made. */
/* Delays a read that asks for an aggregate's newest state until this region has the latest events of the aggregate's
 * home. Returns true if it has taken the command, which then waits or was rejected, and false if the read can proceed.
 */
bool gs_home_holds_read(struct gs_core *core, struct gs_command *command, struct gs_update *update);
int gs_home_head_word(struct gs_core *core, struct gs_peer_state *peer, const struct gs_head_word *word,
                      struct gs_update *update);
/* Responds to the peers' queries about homes that were waiting for evicted home records, if those are now loaded. */
int gs_homes_loaded(struct gs_core *core, struct gs_update *update);

/* show.c reports homes in API responses. */
/* Completes the result of an idempotent retry. If the write needs a home, the result names the region of `by`, which
 * executed the original write, as the home. */
void gs_home_show_replayed(const struct gs_core *core, const struct gs_write *write, const gs_origin *by,
                           struct gs_write_result *result);
/* Handles GS_COMMAND_HOME, which reports an aggregate's home and whether its type has finished switching to homes. With
 * `move_to`, it first checks that the home could move to that region, and fails if, for example, the region is
 * unreachable or drained. It does not move the home. */
void gs_home_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);

/* asked.c records other regions' requests for homes. */
void gs_home_asked(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_home_question *question);
/* Schedules a new check of the peers' requests for an aggregate's home, after that home has changed. `given_to` is the
 * origin to which the home was transferred or declined, or NULL. That origin's request ends. */
void gs_home_changed(struct gs_core *core, struct gs_slice type, struct gs_slice id, const gs_origin *given_to);
void gs_homes_close(struct gs_core *core);

/* moves.c tracks the recent moves of homes, to detect contention. */
/* Call this after applying `delta` to the aggregate `record`. If the delta has moved a home, it records the move. */
void gs_homes_notice(struct gs_core *core, const struct gs_cell *record, const struct gs_delta *delta);
/* Returns the monotonic time before which this region does not transfer the home, or 0 if the home is not contended. */
uint64_t gs_home_stays_until(const struct gs_core *core, uint64_t name);
/* True if the home has moved between any two regions within GS_HOME_BACK_MS. */
bool gs_home_is_on_the_move(const struct gs_core *core, uint64_t name);

/* ended.c schedules the release of the homes of deleted aggregates. */
/* If a change has deleted the aggregate (`cell`), schedules the release of its home. */
void gs_homes_look_at(struct gs_core *core, const struct gs_cell *cell);
/* Schedules the release of a home if its aggregate does not exist. */
void gs_home_end_if_unused(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Schedules the release of the homes that a write acquired for aggregates that do not exist. Call it after a write that
 * changed nothing. */
void gs_homes_look_at_unused(struct gs_core *core, const struct gs_write *write);
/* True if the aggregate exists, even if it is evicted or has expired. `cell` may be NULL. */
bool gs_home_aggregate_exists(const struct gs_cell *cell);

/* transfer.c writes the events that claim, transfer and release homes. */
/* gs_home_begin makes this node the home of an aggregate that has none, and which this node is entitled to claim.
 * gs_home_give transfers a home from this node to `to`. Each writes an event, and returns 0, GS_EBUSY (retry later), or
 * an error that is fatal to the core. */
int gs_home_begin(struct gs_core *core, struct gs_slice type, struct gs_slice id);
int gs_home_give(struct gs_core *core, struct gs_slice type, struct gs_slice id, const gs_origin *to);
/* Claims the home of an aggregate that has none, and transfers it to `to` in the same event. */
int gs_home_begin_for(struct gs_core *core, struct gs_slice type, struct gs_slice id, const gs_origin *to);
/* If this node holds the aggregate's home only on behalf of a drained region, writes an event that keeps the home here
 * after the drain. Otherwise does nothing. The node may write the aggregate with or without that event. */
int gs_home_adopt(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Releases the home of a deleted aggregate. A region that creates the aggregate again must request the home from the
 * designated owner, the member chosen by hashing the aggregate's name. */
int gs_home_end(struct gs_core *core, struct gs_slice type, struct gs_slice id);

/* serve.c transfers homes to the regions that have requested them. */
/* Transfers the homes that peers have requested and that are free to move. Runs after the waiting local commands have
 * been retried. Returns 0 or an error that is fatal to the core. */
int gs_homes_serve(struct gs_core *core, struct gs_update *update);

/* tick.c does the periodic work for homes. */
/* Advances each type's switch to homes, and releases the homes of deleted aggregates. Returns 0 or an error that is
 * fatal to the core. */
int gs_homes_tick(struct gs_core *core, struct gs_update *update);
uint64_t gs_homes_deadline(const struct gs_core *core);

/* Sets the statistics of ownership transfers. */
void gs_homes_get_stats(const struct gs_core *core, struct gs_core_stats *ret_stats);
/* True if any type has homes, or had them. */
bool gs_homes_are_used(const struct gs_core *core);
/* Returns the number of the latest commit that transfers a home to another region. */
uint64_t gs_homes_last_transfer_commit(const struct gs_core *core);
/* Schedules another pass over the peers' requests for homes, which may have waited for a local write. */
void gs_homes_note_write_finished(struct gs_core *core);

#endif
