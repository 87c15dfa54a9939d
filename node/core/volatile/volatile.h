/* Volatile aggregates, such as presence, positions and matchmaking tickets, exist only in memory.
 *
 * Each is one whole state with a *stamp*: the hybrid clock and the origin of its last write. A write is resolved
 * against the local state by the same code as a durable write. The state with the greatest stamp wins, so concurrent
 * writes do not merge, and one of them is lost. Volatile data is not in the log, vectors, digests, history or the audit
 * log, and never waits for a disk. A server's change of access outranks the stamp (precedence.h), and a removal
 * of a player survives in any case (removals.h).
 *
 * Expiry. An aggregate disappears when its TTL has passed since its last write, even one that changed nothing. Messages
 * carry the remaining time, which each node counts down on its monotonic clock. The aggregate therefore expires
 * everywhere at once, apart from network delay, regardless of wall clocks. A deletion remains as a state until its TTL
 * has passed, so that no older value returns. A node rejects states that are stamped more than max_skew ahead, or that
 * must have expired more than max_skew ago, so a paused node revives nothing.
 *
 * Replication (spread.c). Every GS_VOLATILE_BUNDLE_MS, a region sends the newest state of each locally changed
 * aggregate, in one message, to each linked region that can read it. A region that stops acknowledging gets nothing
 * until it resumes, and then only the newest states, so there is no queue. After a lost message, the current states are
 * sent again. A new link begins with all live states. A region that has no link to some live member asks its peers to
 * relay other regions' states too. When a link closes, the states that it recently delivered are forwarded, because
 * their writer may have failed before it reached all regions.
 *
 * Limits. Clients' writes beyond GS_VOLATILE_AGGREGATES_MAX or GS_VOLATILE_BYTES_MAX are rejected with GS_EOVERLOADED.
 * States from other regions are accepted up to twice these limits, and then ignored until they are written again. */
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
    GS_VOLATILE_AGGREGATE_BYTES_MAX = 64 * 1024, /* the memory limit of one aggregate */
    GS_VOLATILE_BUNDLE_MS = 30,
    GS_VOLATILE_BUNDLES_MAX = 16,        /* the limit of unacknowledged messages to one region */
    GS_VOLATILE_UNSEEN_MAX = 128 * 1024, /* the limit of unacknowledged bytes; one message may exceed it */
};

struct gs_volatile_cell {
    struct gs_table_entry entry; /* key: "type/id" */
    struct gs_slice type;
    struct gs_slice id;
    struct gs_aggregate *aggregate; /* owned; NULL: it was deleted */
    uint64_t version;               /* the number of writes that led to this state */
    gs_hlc clock;                   /* the clock of the last write */
    gs_origin origin;               /* the origin of the last write */
    gs_hlc access_clock;            /* when a game server last changed which players have access (precedence.h) */
    uint64_t until_mono_ms;         /* when the aggregate expires */
    uint64_t due_mono_ms;           /* when its expiry is checked next; at most `until_mono_ms` */
    uint32_t place;                 /* the aggregate's index in the expiry heap gs_volatile.due */
    uint64_t from;                  /* the link by which the state came; 0: it was written here */
    uint64_t change;                /* the serial number of the last change, which orders the `older`/`newer` list */
    struct gs_volatile_cell *older, *newer;
    struct gs_buffer sent;     /* the cached encoding for peers; empty if not needed since the last change */
    struct gs_buffer removals; /* removals.h */
    size_t bytes;              /* the aggregate's memory, as counted in gs_volatile.bytes */
    char name[];
};

/* True if the cell remains only for its removals. It is not replicated, and loses against every state. */
static inline bool gs_volatile_has_expired(const struct gs_volatile_cell *cell) {
    return cell->clock == 0;
}

/* The replication state of volatile aggregates on one link. */
struct gs_volatile_link {
    bool begun;             /* the initial transfer has begun, or there was nothing to send */
    uint64_t told;          /* the changes up to this number were sent, or need not be */
    uint64_t all;           /* up to this change number, states written by other regions are sent too */
    uint64_t sent;          /* the number of the last message sent */
    uint64_t heard;         /* the greatest message number that the peer has acknowledged */
    uint64_t missed;        /* the number of earlier messages that the peer did not receive */
    uint64_t heard_mono_ms; /* when the peer last acknowledged a message */
    size_t unseen;          /* the bytes sent but not acknowledged */
    uint64_t seen;          /* the number of the last message received */
    uint64_t lacking;       /* the number of earlier messages that this node did not receive */
    bool confirms;          /* an acknowledgment is due */
    bool relays;            /* the peer has requested the states that other regions wrote */
    bool asked;             /* this node has asked the peer to relay the states that other regions wrote */
    struct {
        size_t size;
        uint64_t before;                 /* the last change number sent before this message */
        uint64_t mono_ms;                /* when it was sent */
    } messages[GS_VOLATILE_BUNDLES_MAX]; /* a ring of the unacknowledged messages, indexed by number */
};

/* The pseudo-origin that all regions use inside volatile states, so that the last writer owns everything, including the
 * rights of bounded counters. It never appears in the log. */
extern const gs_origin gs_volatile_writer;

/* Returns the time to live of a volatile type's aggregates, or 0 if the type is durable. */
uint32_t gs_volatile_ttl_ms(const struct gs_core *core, struct gs_slice type);

/* Checks whether a schema may give the type this time to live (0: durable). Returns 0 or GS_EVOLATILE if the type would
 * switch between durable and volatile while it has aggregates. */
int gs_volatile_admit(const struct gs_core *core, struct gs_slice type, uint32_t ttl_ms, struct gs_problem *problem);

/* Returns the table entry of a volatile aggregate, or NULL if there is none. A deleted aggregate keeps its entry until
 * it expires. */
struct gs_volatile_cell *gs_volatile_find(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* A new state that replaces an aggregate's current one. */
struct gs_volatile_state {
    struct gs_slice type, id;
    struct gs_aggregate *aggregate; /* NULL: deleted */
    uint64_t version;
    gs_hlc clock;
    gs_origin origin;
    gs_hlc access_clock;
    struct gs_slice removals; /* copied */
    uint32_t left_ms;
    uint64_t from;
};
/* Makes `state` the current state of its volatile aggregate. Takes ownership of `state->aggregate`. */
void gs_volatile_put(struct gs_core *core, struct gs_volatile_state *state, struct gs_update *update);
/* Treats the state as locally written, so that it is sent to all peers. */
void gs_volatile_adopt(struct gs_core *core, struct gs_volatile_cell *cell);
/* Removes the expired aggregates at the beginning of each step. */
void gs_volatile_expire(struct gs_core *core, struct gs_update *update);
/* Returns a reference to a view (the rendered JSON and ETag) of a volatile aggregate, or NULL when a name is invalid.
 * `cell` is NULL for an unknown aggregate. */
struct gs_view *gs_volatile_view(const struct gs_core *core, const struct gs_volatile_cell *cell, struct gs_slice type,
                                 struct gs_slice id);
/* Shortens the remaining life of every volatile aggregate by `ms`. */
void gs_volatile_age(struct gs_core *core, uint64_t ms);
/* Computes the ETag, which identifies the last write. */
void gs_volatile_etag(const struct gs_volatile_cell *cell, char ret_etag[GS_ETAG_SIZE]);
/* True if the counts, lists and expiry heap of the volatile aggregates are consistent. This is an invariant
 * (check.h). */
bool gs_volatile_is_counted(const struct gs_core *core);
void gs_volatile_close(struct gs_core *core);

/* The following functions execute writes to volatile aggregates (write.c). */
/* gs_volatile_concerns is true if the write changes a volatile aggregate. gs_volatile_is_all is true if every write of
 * the command changes one. */
bool gs_volatile_concerns(const struct gs_core *core, const struct gs_write *write);
bool gs_volatile_is_all(const struct gs_core *core, const struct gs_command *command);
/* Executes a command whose writes are all volatile. The caller responds to it. Returns 0 or a fatal error. */
int gs_volatile_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Executes the volatile write `index` of a command that also has durable writes. The command's results must be
 * allocated. A rejection is reported in the write's result. Returns 0 or a fatal error. */
int gs_volatile_write(struct gs_core *core, struct gs_command *command, uint32_t index, struct gs_update *update);

/* The following functions replicate volatile aggregates (spread.c). */
/* Schedules the next messages that send changed volatile aggregates to the peers. */
void gs_volatile_send_soon(struct gs_core *core);
void gs_volatile_message(struct gs_core *core, struct gs_peer_state *peer, const struct gs_message *message,
                         struct gs_update *update);
/* Call when the link to `peer` has closed. Forwards the volatile states recently received from it to the other peers,
 * because it may have failed before it reached them. */
void gs_volatile_peer_down(struct gs_core *core, const struct gs_peer_state *peer);
/* Sends the volatile states and acknowledgments that are due to the peers. Runs at the end of each step of the core. */
void gs_volatile_step(struct gs_core *core, struct gs_update *update);
/* Returns the time of the next expiry or replication work, or UINT64_MAX if there is none. */
uint64_t gs_volatile_deadline(const struct gs_core *core);

/* Sets the statistics of volatile aggregates. */
void gs_volatile_get_stats(const struct gs_core *core, struct gs_core_stats *ret_stats);
/* Returns the volatile aggregates that exist, ordered by name. */
const struct gs_order *gs_volatile_listed(const struct gs_core *core);
/* Call when a peer connects. Schedules an immediate check for regions without a direct link, whose volatile states the
 * peers must relay. */
void gs_volatile_note_new_link(struct gs_core *core);

#endif
