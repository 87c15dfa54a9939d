/* Volatile aggregates: presence, positions, matchmaking tickets. Types whose schema says so live in memory alone.
 *
 * An aggregate is one whole state under a stamp: the hybrid clock of its last write, and who wrote. A write is resolved
 * against the state that this region has, by the same code as any other, and the result is the new state. The greatest
 * stamp wins whole: of two writes at the same moment in two regions one is gone, and nothing merges. Nothing of it
 * enters the log, a vector, a digest, history or the audit, and nothing waits for a disk. A server's change of access
 * outranks the stamp: precedence.h.
 *
 * Life. An aggregate disappears when its ttl has passed since its last write. What travels is how much of that is left,
 * and each node counts it by its own monotonic clock: wall clocks may differ, or be set, and it ends everywhere at the
 * same moment but for the time on the wire. Every write begins the ttl anew, also one that changes nothing. A deletion
 * is a state like others until its ttl has passed, so that no older value comes back. Stamps further ahead than
 * max_skew are refused, and so is what must have ended for longer than that: a node that stood still brings nothing
 * back.
 *
 * Ways (spread.c). Every GS_VOLATILE_BUNDLE_MS what has changed here goes to each linked region that can read it, in
 * one message; however often an aggregate changed in between, its newest state goes once. A region that does not
 * confirm what it got is sent nothing more until it does, and then the newest: no queue. What a link has lost is said
 * again, as it is by then. A new link begins with all that lives. Each region sends what was written in it. One that
 * knows from others that somebody lives to whom it has no link asks for what they have of others, too. When a link
 * ends, what came by it a moment ago is passed on: its writer may have died before it had told everybody.
 *
 * Bounds: GS_VOLATILE_AGGREGATES_MAX and GS_VOLATILE_BYTES_MAX. At these, clients' writes that need more are refused
 * with GS_EOVERLOADED; what other regions wrote is taken up to twice as much, and then passed over until it is written
 * again. */
#ifndef GS_NODE_CORE_VOLATILE_H
#define GS_NODE_CORE_VOLATILE_H

#include "node/base/order.h"
#include "node/model/command.h"

#include <globalstate/aggregate.h>

struct gs_core;
struct gs_core_stats;
struct gs_message;
struct gs_peer_state;
struct gs_update;

enum {
    GS_VOLATILE_AGGREGATES_MAX = 100000,
    GS_VOLATILE_BYTES_MAX = 128 * 1024 * 1024,
    GS_VOLATILE_AGGREGATE_BYTES_MAX = 64 * 1024, /* one of them, in memory */
    GS_VOLATILE_BUNDLE_MS = 30,
    GS_VOLATILE_BUNDLES_MAX = 16,        /* sent to a region that it has not confirmed, … */
    GS_VOLATILE_UNSEEN_MAX = 128 * 1024, /* … and their bytes; one more may go past it */
};

struct gs_volatile_cell {
    struct gs_table_entry entry; /* key: "type/id" */
    struct gs_slice type;
    struct gs_slice id;
    struct gs_aggregate *aggregate; /* owned; NULL: it was deleted */
    uint64_t version;               /* writes that led here */
    gs_hlc clock;                   /* the stamp … */
    gs_origin origin;               /* … and who wrote */
    gs_hlc access_clock;            /* precedence.h */
    uint64_t until_mono_ms;         /* then it is gone */
    uint64_t due_mono_ms;           /* when it is looked at: no later than that */
    uint32_t place;                 /* in gs_volatile.due */
    bool published;                 /* request threads may have a view of it */
    uint64_t from;                  /* the link by which the state came; 0: it was written here */
    uint64_t change;                /* number of its last change; the list of all by it */
    struct gs_volatile_cell *older, *newer;
    struct gs_buffer sent; /* the state as it is sent; empty: not needed since it changed */
    size_t bytes;          /* counted for it */
    char name[];
};

/* What is on its way on a link. */
struct gs_volatile_link {
    bool begun;             /* anything was sent, or nothing was there */
    uint64_t told;          /* changes up to here went there, or need not */
    uint64_t all;           /* of changes up to here what others wrote goes there, too */
    uint64_t sent;          /* number of our last message */
    uint64_t heard;         /* the greatest that the other side has confirmed, … */
    uint64_t missed;        /* … and how many below it have not come there */
    uint64_t heard_mono_ms; /* when it last confirmed one */
    size_t unseen;          /* bytes of ours that are not confirmed */
    uint64_t seen;          /* number of its last message, … */
    uint64_t lacking;       /* … and how many below it have not come here */
    bool confirms;          /* that is to be told */
    bool relays;            /* it wants what others wrote */
    bool asked;             /* … as we have told it that we do */
    struct {
        size_t size;
        uint64_t before;                 /* it was told so far before it */
        uint64_t mono_ms;                /* when it was sent */
    } messages[GS_VOLATILE_BUNDLES_MAX]; /* those not confirmed: message n at n modulo as many */
};

/* In whose name all regions write inside of these states: whoever wrote last has all that there is, rights of bounded
 * counters, too. No origin of the log. */
extern const gs_origin gs_volatile_writer;

/* The ttl of a type's aggregates, or 0: they are durable. */
uint32_t gs_volatile_ttl_ms(const struct gs_core *core, struct gs_slice type);

/* A schema is to give the type this ttl, or make it durable (0): GS_EVOLATILE if there are aggregates of the other
 * kind, GS_EOLDREGION if some region could not read them. */
int gs_volatile_admit(const struct gs_core *core, struct gs_slice type, uint32_t ttl_ms, struct gs_problem *problem);

/* cells.c */
struct gs_volatile_cell *gs_volatile_find(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* A state that is to take the place of what there is. */
struct gs_volatile_state {
    struct gs_slice type, id;
    struct gs_aggregate *aggregate; /* NULL: deleted */
    uint64_t version;
    gs_hlc clock;
    gs_origin origin;
    gs_hlc access_clock;
    uint32_t left_ms;
    uint64_t from;
};
/* Takes the aggregate, also when it fails. 0 or GS_ENOMEM. */
int gs_volatile_put(struct gs_core *core, struct gs_volatile_state *state, struct gs_update *update);
/* From now on the state goes to all links, as if it had been written here. */
void gs_volatile_adopt(struct gs_core *core, struct gs_volatile_cell *cell);
/* At the beginning of each step: what has ended disappears. 0 or GS_ENOMEM. */
int gs_volatile_expire(struct gs_core *core, struct gs_update *update);
/* A reference to a view of it as it is; NULL when out of memory. */
struct gs_view *gs_volatile_view(const struct gs_core *core, const struct gs_volatile_cell *cell, struct gs_slice type,
                                 struct gs_slice id);
/* The ETag: names the stamp. */
void gs_volatile_etag(const struct gs_volatile_cell *cell, char ret_etag[GS_ETAG_SIZE]);
bool gs_volatile_is_counted(const struct gs_core *core); /* an invariant (check.h) */
void gs_volatile_close(struct gs_core *core);

/* write.c */
/* True if the write changes a volatile aggregate; if all that the command writes does. */
bool gs_volatile_concerns(const struct gs_core *core, const struct gs_write *write);
bool gs_volatile_is_all(const struct gs_core *core, const struct gs_command *command);
/* Carries out a command of which the latter holds, and answers it. */
int gs_volatile_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Carries out one write of a command that has others, too; its results are there. A refusal is in the result. 0 or a
 * failure of the core. */
int gs_volatile_write(struct gs_core *core, struct gs_command *command, uint32_t index, struct gs_update *update);

/* spread.c */
/* Something is to be sent. */
void gs_volatile_send_soon(struct gs_core *core);
int gs_volatile_message(struct gs_core *core, struct gs_peer_state *peer, const struct gs_message *message,
                        struct gs_update *update);
/* A link is gone: its region may have died, and have told its newest states to us alone. */
void gs_volatile_peer_down(struct gs_core *core, const struct gs_peer_state *peer);
/* At the end of each step: sends what is due. */
int gs_volatile_step(struct gs_core *core, struct gs_update *update);
/* When the core must be called for any of this; UINT64_MAX: never. */
uint64_t gs_volatile_deadline(const struct gs_core *core);

/* Sets the statistics of volatile aggregates. */
void gs_volatile_get_stats(const struct gs_core *core, struct gs_core_stats *ret_stats);
/* Returns the volatile aggregates that exist, ordered by name. */
const struct gs_order *gs_volatile_listed(const struct gs_core *core);
/* Schedules an immediate check for regions without a direct link. */
void gs_volatile_note_new_link(struct gs_core *core);

#endif
