/* One owner at a time: of types whose schema says "writes":"home" each aggregate has one region that decides about it,
 * its *home*. README.md has the argument that there are never two.
 *
 * A home is a right that exists once: a bounded counter of 1 in the aggregate gs.home.TYPE/ID, which an origin holds,
 * transfers and inherits as it does all rights (globalstate/rights.h). Who holds it has applied all that was ever
 * written to the aggregate. What nobody has written to yet is its keeper's (node/core/peers/keepers.h).
 *
 * A write that comes to another region waits while its region takes the home over, and is then judged and carried out
 * here, as all others are (gather.c). So a home follows its use. Who is asked gives it at once (serve.c), but
 *   - not while a client waits here that came earlier: of two writes that need the same homes the older one gets all of
 *     them first, so none waits for ever, and no two for each other;
 *   - where two regions take a home from each other again and again it stays longer with each: GS_HOME_STAY_MS, doubled
 *     up to two times. All that wait for it meanwhile are carried out together.
 *
 * A type changes to homes in three steps that each member declares (agree.c); types without them cost nothing. */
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

/* Who holds the home of TYPE/ID: gs.home.TYPE/ID, in its bounded counter /home. */
#define GS_HOME_PREFIX "gs.home."
/* How far each member is with the change of a type: gs.homes/TYPE, {"KEY": [round, step]}. */
#define GS_HOMES_TYPE "gs.homes"

enum {
    GS_HOME_TYPE_MAX = GS_ID_BYTES_MAX - 8, /* bytes of a type's name that can have homes */
    GS_HOME_WAIT_MS = 3000,                 /* a write waits for its homes no longer */
    GS_HOME_SILENCE_MS = 900,               /* a region that says nothing for so long while it is asked is away */
    GS_HOME_GONE_MS = 3000,                 /* one that was last heard of so long ago is not waited for */
    GS_HOME_STAY_MS = 50,
    GS_HOME_STAY_LEVELS = 3,
    GS_HOME_WAITS_SHARE = 3, /* so many times as many requests may wait for homes as for other things */
    GS_HOME_WAITS_OWN = 64,  /* … and so many commands of the node's own, which name no such number */
    GS_HOME_BACK_MS = 1500,  /* a home that comes back within that was taken from another one who uses it, too */
    GS_HOME_FEW = 32, /* a command of more aggregates asks again for a home that has moved on only now and then */
    GS_HOME_WANTED_MAX = 65536,  /* homes that others have asked for */
    GS_HOME_DEFERRED_MAX = 1024, /* queries of peers that wait for a home record to load */
    GS_HOME_TOLD_MAX = 4096,     /* types that are taken on a peer's word */
    GS_HOME_MOVES_KEPT = 4096,
    GS_HOME_ENDED_MAX = 4096,
    GS_HOME_END_MS = 1000 /* after it was deleted: it may be made anew at once */
};

/* How far this node is with the change of a type. */
enum gs_home_step {
    GS_HOME_NONE,  /* writes go on in all regions */
    GS_HOME_KNOWS, /* … but this one is ready */
    GS_HOME_STOPS, /* no writes here, until all have stopped */
    GS_HOME_OWNED  /* each aggregate has its home */
};

struct gs_home_step_taken {
    uint64_t round; /* a type that goes back to "anywhere", and then to "home" again, begins a new one; 0: never */
    enum gs_home_step step;
};

struct gs_home_type {
    struct gs_table_entry entry; /* key: the type */
    bool wanted;                 /* the schema says "home" */
    struct gs_home_step_taken ours;
    struct gs_home_step_taken greatest; /* of all */
    uint64_t stopped_round;             /* the last one in which this node has stopped writing; 0: none */
    uint64_t told_round;                /* a peer has said that it has homes in this one; 0: none has */
    char name[];
};

/* What other regions want of us (asked.c). */
struct gs_homes_asked {
    struct gs_table table;
    struct gs_home_wanted **all; /* owned, each */
    uint32_t count, capacity;
    struct gs_home_wanted *first_due, *last_due; /* to be looked at after this step */
    uint64_t look_mono_ms;                       /* one of the others may be from then on, … */
    bool line_moved;                             /* … or now, if it was kept for a client here */
};

/* A home that a waiting command needs. */
struct gs_home_need {
    uint64_t name;
    uint32_t last_write; /* that needs it */
    uint64_t asked;      /* after which move it was asked for, as a mark; 0: it was not */
    gs_origin asked_of;
};

/* An aggregate that was deleted here, which is its home. */
struct gs_home_ended {
    uint64_t due_mono_ms;
    uint8_t type_length, id_length;
    char names[2 * GS_ID_BYTES_MAX];
};

/* When a home came, went, or moved at all; one forgets another now and then, which only costs a move. */
struct gs_home_moves {
    uint64_t name;
    uint8_t level;
    uint64_t came_mono_ms, went_mono_ms, moved_mono_ms;
};

/* agree.c */
/* A cell has changed that may be a schema, or the steps of a type. 0 or GS_ENOMEM. */
int gs_homes_follow(struct gs_core *core, const struct gs_cell *cell);
/* The type's state here, or NULL: it never had homes. */
const struct gs_home_type *gs_home_type_find(const struct gs_core *core, struct gs_slice type);
/* A type that is not there yet; the core's. NULL when out of memory. */
struct gs_home_type *gs_home_type_add(struct gs_core *core, struct gs_slice type);
/* False while this node does not know whether its life goes on, or knows that it does not. */
bool gs_homes_may_decide(const struct gs_core *core);
/* How far this node is with it: who writes looks at this, not at the schema. */
enum gs_home_step gs_home_step_of(const struct gs_core *core, struct gs_slice type);
/* The step that this node has to declare next; its current step if there is none. 0 or GS_ENOMEM. */
int gs_home_next_step(const struct gs_core *core, const struct gs_home_type *home, struct gs_home_step_taken *ret_next);
/* The regions that are behind with the type's next step: up to `max` names, static until the trust file changes. */
uint32_t gs_homes_missing(const struct gs_core *core, struct gs_slice type, uint32_t max, const char **ret_regions);
/* Whether a schema of the type may say "home": 0, or GS_EINVAL, GS_EOLDREGION with a problem. */
int gs_homes_admit(const struct gs_core *core, struct gs_slice type, bool at_home, struct gs_problem *problem);

/* told.c */
/* A link is up: the peer hears which types have homes. 0 or GS_ENOMEM, as the next one. */
int gs_homes_tell(const struct gs_core *core, const struct gs_peer_state *peer, struct gs_update *update);
int gs_homes_told(struct gs_core *core, const struct gs_owned_word *word);
/* True if the type has homes, and our log does not say so yet. */
bool gs_home_is_only_told(const struct gs_home_type *home);

/* record.c */
/* The type and id of the aggregate whose home this one is; false: it is no such aggregate. */
bool gs_home_names(struct gs_slice record_type, struct gs_slice *ret_type);
/* The type of the home records of `type`, gs.home.TYPE; empty if that name is too long. */
struct gs_slice gs_home_record_type(struct gs_slice type, char ret_type[GS_ID_BYTES_MAX]);
/* The aggregate that says who holds the home; NULL: nobody ever did. */
struct gs_cell *gs_home_record(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* 0 if the functions below can read the home record without blocking on the store. GS_EBUSY: the record is not in
 * memory, and an asynchronous load was requested. GS_ENOMEM. */
int gs_home_load(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Who holds it, or acts for a drained holder; NULL: nobody. 0; GS_EBUSY: an origin does whose log has not begun here
 * yet, as after a crash of this node; or why a record that is not in memory could not be read. */
int gs_home_holder(struct gs_core *core, struct gs_slice type, struct gs_slice id,
                   const struct gs_origin_state **ret_holder);
/* The same, but an evicted record is read without being put back into memory. */
int gs_home_read_holder(const struct gs_core *core, struct gs_slice type, struct gs_slice id,
                        const struct gs_origin_state **ret_holder);
/* The same without regard to drains. */
int gs_home_recorded_holder(const struct gs_core *core, struct gs_slice type, struct gs_slice id,
                            const struct gs_origin_state **ret_holder);
/* True if this node may write to the aggregate by itself: it is its home, or the type has none. */
bool gs_home_is_here(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* The name of the home's region, for the state document; NULL: none is known, or the type has no homes. */
const char *gs_home_region(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* A number for it; two homes may have the same, which nothing depends on but who waits a moment longer. */
uint64_t gs_home_name(struct gs_slice type, struct gs_slice id);

/* gather.c */
enum gs_home_ready {
    GS_HOME_HERE,
    GS_HOME_COMING, /* the command waits for them, and is taken */
    GS_HOME_AWAY    /* a write was refused: its result says why */
};
/* Whether this region is the home of all that the writes from `first` to `end` change. The others are asked for; so are
 * those of the later writes. `*ret_failed`: the write that was refused. 0 or a failure of the core. */
int gs_homes_gather(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end,
                    enum gs_home_ready *ret_ready, uint32_t *ret_failed, struct gs_update *update);
/* True if a command that waits for many homes need not gather now: one of them, which stands for all, is where it was.
 * Else each that comes would cost a look at all. */
bool gs_homes_are_as_before(const struct gs_core *core, const struct gs_wait *wait);
/* True if the change is about an aggregate that has a home, of `*ret_type`: itself, or the one whose home it moves. */
bool gs_home_is_needed(const struct gs_core *core, const struct gs_write *write, uint32_t index,
                       struct gs_slice *ret_type);
/* True if one more request may wait for a home. */
bool gs_homes_have_room(const struct gs_core *core, const struct gs_command *command);
/* The region of a home that is away, and when it was heard last. */
struct gs_home_shown gs_home_show_away(const struct gs_core *core, const struct gs_origin_state *holder);
/* True if nothing that waits for it has a hope. */
bool gs_home_is_gone(const struct gs_core *core, const struct gs_origin_state *holder);

/* turns.c */
/* The place in line of a client that comes now: the time, but behind all who have asked, whatever their clocks say. */
uint64_t gs_homes_turn_ms(const struct gs_core *core);
/* The command is about to wait, and keeps the homes of all its writes that are to come from younger ones: else a batch
 * would fetch one again for each event. Until it goes on. 0 or GS_ENOMEM. */
int gs_homes_stand_in_line(const struct gs_core *core, struct gs_command *command);
/* Of a command that has stood in line; in its arena. NULL: none of its writes needs it. */
struct gs_home_need *gs_home_need_find(const struct gs_command *command, uint64_t name);
/* True if a client here needs the home that somebody has asked for, and came before him. He keeps his place while he
 * waits for the disk, too. */
bool gs_homes_comes_first(const struct gs_core *core, uint64_t name, const gs_origin *asker, uint64_t since_ms);
/* How many requests wait for homes. */
uint32_t gs_homes_waiting(const struct gs_core *core);

/* newest.c */
/* True if a read of the newest state waits for what its home has written, or was refused: it is taken. `*ret_error`: 0
 * or a failure of the core. */
bool gs_home_holds_read(struct gs_core *core, struct gs_command *command, struct gs_update *update, int *ret_error);
int gs_home_head_word(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_head_word *word,
                      struct gs_update *update);
/* Loads have finished: answers the queries of peers that waited for home records. 0 or GS_ENOMEM. */
int gs_homes_loaded(struct gs_core *core, struct gs_update *update);

/* show.c */
/* A write is answered again, which `by` has carried out: its result says so if it needed homes. */
void gs_home_show_replayed(const struct gs_core *core, const struct gs_write *write, const gs_origin *by,
                           struct gs_write_result *result);
/* GS_COMMAND_HOME. A move to `home_to` is refused as a read of the newest state is. */
int gs_home_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);

/* asked.c */
int gs_home_asked(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_home_question *question);
/* Something has happened to the home. If it was given to somebody (else NULL), his question is over. */
void gs_home_changed(struct gs_core *core, struct gs_slice type, struct gs_slice id, const gs_origin *given_to);
void gs_homes_close(struct gs_core *core);

/* moves.c */
/* A delta was applied: a home may have come or gone. 0 or GS_ENOMEM. */
int gs_homes_notice(struct gs_core *core, const struct gs_cell *record, const struct gs_delta *delta);
/* The monotonic time before which a home of ours does not go; 0: it was not taken from another region that uses it. */
uint64_t gs_home_stays_until(const struct gs_core *core, uint64_t name);
/* True if it has moved within GS_HOME_BACK_MS, between whomever. */
bool gs_home_is_on_the_move(const struct gs_core *core, uint64_t name);

/* ended.c */
/* An aggregate has changed. 0 or GS_ENOMEM. */
int gs_homes_look_at(struct gs_core *core, const struct gs_cell *cell);
/* A write has got its homes, and has changed nothing: they may be those of nothing. 0 or GS_ENOMEM. */
int gs_homes_look_at_unused(struct gs_core *core, const struct gs_write *write);
/* True if the aggregate exists, even if it is evicted or has expired. `cell` may be NULL. */
bool gs_home_aggregate_exists(const struct gs_cell *cell);

/* transfer.c */
/* Events of ours: the home is ours, which was nobody's and ours to take; it is the other origin's, and was ours. 0,
 * GS_EBUSY: another time, or a failure of the core. */
int gs_home_begin(struct gs_core *core, struct gs_slice type, struct gs_slice id);
int gs_home_give(struct gs_core *core, struct gs_slice type, struct gs_slice id, const gs_origin *to);
/* Both in one event. */
int gs_home_begin_for(struct gs_core *core, struct gs_slice type, struct gs_slice id, const gs_origin *to);
/* This node is the home. If it only acts for a drained holder, it takes the home over, so that the home stays here
 * after the drain. It may use the home either way. */
int gs_home_adopt(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* The aggregate is deleted, and its home is nobody's again: who makes it anew asks the keeper. */
int gs_home_end(struct gs_core *core, struct gs_slice type, struct gs_slice id);

/* serve.c */
/* Gives what was asked for and may go. After the commands that wait. 0 or a failure of the core. */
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
