/* Single ownership. If a type's schema says "writes":"home", each of its aggregates has one owner region, its *home*.
 * README.md shows why there are never two.
 *
 * A home is a single right: a bounded counter of 1 in the aggregate gs.home.TYPE/ID, the *home record*. An origin
 * holds, transfers and inherits it like any other right (globalstate/rights.h). The holder has applied every write to
 * the aggregate. An aggregate that was never written belongs to its designated owner (node/core/peers/keepers.h).
 *
 * A write that arrives in another region waits while that region acquires the home, and is then validated and executed
 * there like any other write (gather.c). A home therefore moves to where it is used. The holder transfers it as soon as
 * it is requested (serve.c), with two exceptions:
 *   - An older local write needs it. Of two writes that need the same homes, the older one gets all of them first,
 *     which prevents starvation and deadlock.
 *   - Two regions contend for it. It then stays in each for GS_HOME_STAY_MS, doubled up to two times, and the writes
 *     that queue up meanwhile are executed together.
 *
 * A type switches to homes in three steps, which each member declares (agree.c). Types without homes have no
 * overhead. */
#ifndef GS_NODE_CORE_HOME_H
#define GS_NODE_CORE_HOME_H

#include "gossip/ask_message.h"
#include "node/base/table.h"
#include "node/model/command.h"

struct gs_cell;
struct gs_core;
struct gs_core_stats;
struct gs_home_deferred;
struct gs_home_wanted;
struct gs_origin_state;
struct gs_peer_state;
struct gs_update;
struct gs_wait;

/* The type prefix of home records. The bounded counter /home of gs.home.TYPE/ID records the holder for TYPE/ID. */
#define GS_HOME_PREFIX "gs.home."
/* gs.homes/TYPE records each member's progress in switching the type to homes, as {"KEY": [round, step]}. */
#define GS_HOMES_TYPE "gs.homes"

enum {
    GS_HOME_TYPE_MAX = GS_ID_BYTES_MAX - 8, /* the longest name, in bytes, of a type with homes */
    GS_HOME_WAIT_MS = 3000,                 /* the longest time that a write waits for its homes */
    GS_HOME_SILENCE_MS = 900,               /* a region that is silent for this long after a request is unreachable */
    GS_HOME_DOWN_MS = 3000,                 /* writes do not wait for a region that has been silent for this long */
    GS_HOME_STAY_MS = 50,
    GS_HOME_STAY_LEVELS = 3,
    GS_HOME_WAITS_SHARE = 3, /* multiplies the limit of waiting requests for those that wait for homes */
    GS_HOME_WAITS_OWN = 64,  /* the limit of waiting requests for internal commands, which set none */
    GS_HOME_BACK_MS = 1500,  /* a home that returns within this time counts as contended */
    /* A command with more aggregates than this repeats its request for a moved home only periodically. */
    GS_HOME_FEW = 32,
    GS_HOME_WANTED_MAX = 65536,  /* the limit of homes with pending requests from peers */
    GS_HOME_DEFERRED_MAX = 1024, /* the limit of peers' queries that wait for a home record to load */
    GS_HOME_TOLD_MAX = 4096,     /* the limit of types whose homes are known only from a peer's message */
    GS_HOME_MOVES_KEPT = 4096,
    GS_HOME_ENDED_MAX = 4096,
    /* A home outlasts its deleted aggregate by this time, because the aggregate may be created again at once. */
    GS_HOME_END_MS = 1000
};

/* This node's progress in switching a type to homes. */
enum gs_home_step {
    GS_HOME_NONE,  /* all regions accept writes */
    GS_HOME_KNOWS, /* all regions still accept writes, and this one is ready to switch */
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
    uint64_t stopped_round;             /* the last round in which this node stopped writing; 0: none */
    uint64_t told_round;                /* the round in which the type has homes, according to a peer; 0: none */
    char name[];
};

/* The homes that other regions have requested from this one (asked.c). */
struct gs_homes_asked {
    struct gs_table table;
    struct gs_home_wanted **all; /* the array and its entries are owned */
    uint32_t count, capacity;
    struct gs_home_wanted *first_due, *last_due; /* the queue of entries to process after this step */
    uint64_t look_mono_ms;                       /* the earliest time at which another entry may become due */
    bool line_moved;                             /* entries that a local write was blocking may be due now */
};

/* A home that a waiting command needs. */
struct gs_home_need {
    uint64_t name;
    uint32_t last_write; /* the index of the command's last write that needs this home */
    uint64_t asked;      /* identifies the move after which the home was requested; 0: not requested */
    gs_origin asked_of;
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

/* agree.c */
/* Call after a change to a cell that may hold a schema or a type's declared steps. Returns 0 or GS_ENOMEM. */
int gs_homes_follow(struct gs_core *core, const struct gs_cell *cell);
/* Returns the type's entry, or NULL if the type never had homes. */
const struct gs_home_type *gs_home_type_find(const struct gs_core *core, struct gs_slice type);
/* Adds an entry, which the core owns, for a type that has none. Returns NULL when out of memory. */
struct gs_home_type *gs_home_type_add(struct gs_core *core, struct gs_slice type);
/* False while this node may not act as a home: it is still starting or catching up, or its incarnation has ended. */
bool gs_homes_may_decide(const struct gs_core *core);
/* Returns this node's step for the type. Writes must check this step instead of the schema. */
enum gs_home_step gs_home_step_of(const struct gs_core *core, struct gs_slice type);
/* The step that this node has to declare next; its current step if there is none. 0 or GS_ENOMEM. */
int gs_home_next_step(const struct gs_core *core, const struct gs_home_type *home, struct gs_home_step_taken *ret_next);
/* Lists up to `max` regions that delay the type's next step. The names are valid until the trust file changes. */
uint32_t gs_homes_missing(const struct gs_core *core, struct gs_slice type, uint32_t max, const char **ret_regions);
/* Checks whether the type's schema may say "home". Returns 0, or GS_EINVAL or GS_EOLDREGION with a problem. */
int gs_homes_admit(const struct gs_core *core, struct gs_slice type, bool at_home, struct gs_problem *problem);

/* announce.c */
/* These send the types that have homes to a newly linked peer, and receive such a message. Both return 0 or
 * GS_ENOMEM. */
int gs_homes_tell(const struct gs_core *core, const struct gs_peer_state *peer, struct gs_update *update);
int gs_homes_told(struct gs_core *core, const struct gs_owned_word *word);
/* True if a peer has reported that the type has homes, but the local log does not show that yet. */
bool gs_home_is_only_told(const struct gs_home_type *home);

/* record.c */
/* Extracts TYPE from the type gs.home.TYPE of a home record. Returns false for any other type. */
bool gs_home_names(struct gs_slice record_type, struct gs_slice *ret_type);
/* The type of the home records of `type`, gs.home.TYPE; empty if that name is too long. */
struct gs_slice gs_home_record_type(struct gs_slice type, char ret_type[GS_ID_BYTES_MAX]);
/* Returns the aggregate's home record, or NULL if no origin has ever held its home. */
struct gs_cell *gs_home_record(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Returns 0 if the functions below can read the home record without blocking on the store. Otherwise requests an
 * asynchronous load, and returns GS_EBUSY or GS_ENOMEM. */
int gs_home_load(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Finds the origin that holds the home or acts for a drained holder, or NULL if there is none. Returns 0, the error
 * from reading an evicted record, or GS_EBUSY if this node has no event of the holder yet, as can happen after a
 * crash. */
int gs_home_holder(struct gs_core *core, struct gs_slice type, struct gs_slice id,
                   const struct gs_origin_state **ret_holder);
/* The same, but an evicted record is read without being put back into memory. */
int gs_home_read_holder(const struct gs_core *core, struct gs_slice type, struct gs_slice id,
                        const struct gs_origin_state **ret_holder);
/* The same without regard to drains. */
int gs_home_recorded_holder(const struct gs_core *core, struct gs_slice type, struct gs_slice id,
                            const struct gs_origin_state **ret_holder);
/* True if this region is the aggregate's home, or if the type has no homes. */
bool gs_home_is_here(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* The name of the home's region, for the state document; NULL: none is known, or the type has no homes. */
const char *gs_home_region(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Returns a hash that identifies the home. A collision is harmless: it only makes a request wait a little longer. */
uint64_t gs_home_name(struct gs_slice type, struct gs_slice id);

/* gather.c */
enum gs_home_ready {
    GS_HOME_HERE,
    GS_HOME_COMING,     /* the command was taken, and waits for its homes */
    GS_HOME_UNAVAILABLE /* a write was rejected, and its result has the reason */
};
/* Checks whether this region holds the homes for the writes from `first` to `end`. Requests the missing homes,
 * including those of later writes. `*ret_failed` is the index of a rejected write. Returns 0 or a failure of the
 * core. */
int gs_homes_gather(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end,
                    enum gs_home_ready *ret_ready, uint32_t *ret_failed, struct gs_update *update);
/* True if a command that waits for many homes can skip gs_homes_gather, because the one home that it watches has not
 * moved. This avoids checking all homes each time one arrives. */
bool gs_homes_are_as_before(const struct gs_core *core, const struct gs_wait *wait);
/* True if the change needs a home, because it changes an aggregate that has one or moves that home. Sets `*ret_type` to
 * the aggregate's type. */
bool gs_home_is_needed(const struct gs_core *core, const struct gs_write *write, uint32_t index,
                       struct gs_slice *ret_type);
/* True if one more request may wait for a home. */
bool gs_homes_may_wait(const struct gs_core *core, const struct gs_command *command);
/* Returns the region of an unreachable holder, and the time of the last contact with it. */
struct gs_home_shown gs_home_show_unreachable(const struct gs_core *core, const struct gs_origin_state *holder);
/* True if the holder has been silent for GS_HOME_DOWN_MS, so that waiting for it is pointless. */
bool gs_home_is_down(const struct gs_core *core, const struct gs_origin_state *holder);

/* priority.c */
/* Returns the queue timestamp for a new write: the current time, but later than all requests received from peers,
 * regardless of their clocks. */
uint64_t gs_homes_turn_ms(const struct gs_core *core);
/* Queues a command that is about to wait. Until it resumes, it has priority over newer commands for the homes of all
 * its remaining writes. Otherwise a batch would acquire a home again for each event. Returns 0 or GS_ENOMEM. */
int gs_homes_stand_in_line(const struct gs_core *core, struct gs_command *command);
/* Returns a queued command's entry for the home, in the command's arena, or NULL if none of its writes needs the
 * home. */
struct gs_home_need *gs_home_need_find(const struct gs_command *command, uint64_t name);
/* True if a local write needs this home and is older than the peer's request, even if that write waits for the disk. */
bool gs_homes_comes_first(const struct gs_core *core, uint64_t name, const gs_origin *asker, uint64_t since_ms);
/* How many requests wait for homes. */
uint32_t gs_homes_waiting(const struct gs_core *core);

/* newest.c */
/* Returns true if it has taken a read of the newest state, because the read must wait for the home's events or was
 * rejected. `*ret_error` is 0 or a failure of the core. */
bool gs_home_holds_read(struct gs_core *core, struct gs_command *command, struct gs_update *update, int *ret_error);
int gs_home_head_word(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_head_word *word,
                      struct gs_update *update);
/* Responds to the peers' queries whose home records have now been loaded. Returns 0 or GS_ENOMEM. */
int gs_homes_loaded(struct gs_core *core, struct gs_update *update);

/* show.c */
/* If a replayed write needed homes, records in its result that `by` executed it. */
void gs_home_show_replayed(const struct gs_core *core, const struct gs_write *write, const gs_origin *by,
                           struct gs_write_result *result);
/* Runs GS_COMMAND_HOME. A request with `move_to` is rejected in the same way as a read of the newest state. */
int gs_home_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);

/* asked.c */
int gs_home_asked(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_home_question *question);
/* Schedules the requests for a home that has changed. If the home was transferred, `given_to` is the recipient, whose
 * request ends. Otherwise it is NULL. */
void gs_home_changed(struct gs_core *core, struct gs_slice type, struct gs_slice id, const gs_origin *given_to);
void gs_homes_close(struct gs_core *core);

/* moves.c */
/* Records the move of a home that an applied delta may have caused. Returns 0 or GS_ENOMEM. */
int gs_homes_notice(struct gs_core *core, const struct gs_cell *record, const struct gs_delta *delta);
/* Returns the monotonic time before which this region does not transfer the home, or 0 if the home is not contended. */
uint64_t gs_home_stays_until(const struct gs_core *core, uint64_t name);
/* True if the home has moved between any two regions within GS_HOME_BACK_MS. */
bool gs_home_is_on_the_move(const struct gs_core *core, uint64_t name);

/* ended.c */
/* Schedules the release of the home if a change has deleted its aggregate. Returns 0 or GS_ENOMEM. */
int gs_homes_look_at(struct gs_core *core, const struct gs_cell *cell);
/* Call after a write that acquired homes but changed nothing, because their aggregates may not exist. Returns 0 or
 * GS_ENOMEM. */
int gs_homes_look_at_unused(struct gs_core *core, const struct gs_write *write);
/* True if the aggregate exists, even if it is evicted or has expired. `cell` may be NULL. */
bool gs_home_aggregate_exists(const struct gs_cell *cell);

/* transfer.c */
/* Each writes an event. gs_home_begin claims an unheld home to which this node is entitled, and gs_home_give transfers
 * a home that it holds. They return 0, GS_EBUSY (retry later), or a failure of the core. */
int gs_home_begin(struct gs_core *core, struct gs_slice type, struct gs_slice id);
int gs_home_give(struct gs_core *core, struct gs_slice type, struct gs_slice id, const gs_origin *to);
/* Claims an unheld home and transfers it, in one event. */
int gs_home_begin_for(struct gs_core *core, struct gs_slice type, struct gs_slice id, const gs_origin *to);
/* This node is the home. If it only acts for a drained holder, it takes the home over, so that the home stays here
 * after the drain. It may use the home either way. */
int gs_home_adopt(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Releases the home of a deleted aggregate. A region that creates the aggregate again must ask its designated owner. */
int gs_home_end(struct gs_core *core, struct gs_slice type, struct gs_slice id);

/* serve.c */
/* Transfers the requested homes that are free to move. Runs after the waiting commands. Returns 0 or a failure of the
 * core. */
int gs_homes_serve(struct gs_core *core);

/* tick.c */
/* Takes the next step of each type. 0 or a failure of the core. */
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
