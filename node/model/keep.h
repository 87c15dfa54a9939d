/* Keeping states, so that neither a start nor a look at the past begins at the first event.
 *
 * The log stays the truth. Beside it the store keeps, written behind:
 *   states      an aggregate's whole state after some version of it, and the log position that it reflects
 *   checkpoint  what the core knows besides (heads, clocks, what origins had witnessed), as of position `position`
 *   journals    what is remembered of events one by one: idempotency keys, conflicts. Entries are numbered; a keep adds
 *               the new ones, and names the oldest that still counts
 * One keep is one transaction; it may be lost, then the one before it counts. `low`: the newest kept state of every
 * aggregate has all of its events up to there, so a start loads the newest states and replays the log after `low`;
 * each record only on the aggregates whose state does not have it yet; records after `position` on everything.
 *
 * Which aggregates: those whose first event that is in no kept state is the oldest, so that `low` moves on (bounded in
 * events and in time), and those with so many events since their last kept state that looking back at them would take
 * long. A keep is bounded in number and bytes, so that it costs no more than a group commit; it grows while writes to
 * many aggregates go on faster than they are kept. */
#ifndef GS_NODE_MODEL_KEEP_H
#define GS_NODE_MODEL_KEEP_H

#include "gossip/identity.h"

#include <globalstate/hlc.h>
#include <globalstate/memory.h>

#include <stdbool.h>

enum {
    GS_KEEP_SPACING = 256,         /* events between two states that are kept for looking back, if they are small */
    GS_KEEP_SPACING_MAX = 4096,    /* … however large they are */
    GS_KEEP_BYTES_AN_EVENT = 64,   /* states are spaced so that they take no more than this */
    GS_KEEP_LARGE = 256 * 1024,    /* a state of so many bytes is stored in pieces, and the core has no hash of it */
    GS_KEEP_BEHIND_EVENTS = 50000, /* changes that a start may have to replay, before `low` is moved on */
    GS_KEEP_BEHIND_MS = 30000,     /* … and how old they may be */
    GS_KEEP_STRETCH_MAX = 4,       /* both bounds are up to so many times as high while aggregates change repeatedly */
    GS_KEEP_BUSY_EVENTS = 400000,  /* the most changes that heavy traffic raises that bound to: gs_keep_slack */
    GS_KEEP_BUSY_SECONDS = 15,
    GS_KEEP_KEYS = 2048,              /* so many new idempotency keys make a checkpoint due */
    GS_KEEP_CHANGED_BYTES = 16 << 20, /* … and so many bytes of changed aggregates, which a start would have to load */
    GS_KEEP_INTERVAL_MS = 50,         /* between two keeps */
    GS_KEEP_STATES = 256,             /* in one keep, … */
    GS_KEEP_STATES_MAX = 1024,        /* … and where a start would have to replay more than it should */
    GS_KEEP_BYTES_MAX = 128 * 1024    /* of its states, unless its other part is large; one more may go past it */
};

/* How often; 0 stands for the constants above. */
struct gs_keep_policy {
    uint32_t spacing;
    uint64_t behind_events;
    uint64_t busy_events; /* 0: GS_KEEP_BUSY_EVENTS if `behind_events` is 0, too; else the same as that */
    uint64_t behind_ms;
    uint64_t interval_ms;
};

/* The rewind point (rewind_point.h) is no journal, but the stores keep it in a row of the same table. */
enum gs_keep_journal { GS_KEEP_IDEMPOTENCY, GS_KEEP_LEDGER, GS_KEEP_JOURNALS, GS_KEEP_REWIND_POINT = GS_KEEP_JOURNALS };

/* What a core wants to know of an aggregate while its state is not in memory (node/core/cold). */
struct gs_keep_marks {
    bool known; /* earlier versions kept none: then only the state itself says it */
    bool exists;
    bool has_rights;         /* of bounded counters, … */
    bool leaves_rights;      /* … one of which was taken away */
    bool has_expired;        /* an expiry, and not a DELETE, has left only those rights */
    bool has_fingerprint;    /* its leaf may be made of a fingerprint */
    uint8_t silent_versions; /* as in struct gs_cell; a store keeps at most 7 */
    uint64_t ends_ms;        /* when it ends, 0: never */
    uint32_t timer_count;
    uint64_t timer_ms; /* the time of its earliest timer, if it has any */
    gs_hash leaf;      /* in the digest tree */
    /* The aggregate's indexed values (node/core/index/stored.h), or empty. They are borrowed like the state's name. */
    struct gs_slice indexed;
};

enum { GS_KEEP_HASH_SIZE = 16, GS_KEEP_INDEXED_MAX = 512 };

struct gs_keep_state {
    struct gs_slice type; /* in the keep's arena */
    struct gs_slice id;
    uint64_t version;
    uint64_t position;
    gs_hlc updated;
    struct gs_buffer state;          /* what gs_aggregate_decode reads; owned */
    uint8_t hash[GS_KEEP_HASH_SIZE]; /* gs_keep_state_hash */
    struct gs_keep_marks marks;
    bool keeps_previous; /* the aggregate's previous state stays in the store, however close its version is */
};

/* Names all of the above but for the marks: whoever remembers it can tell the state from every other one. */
void gs_keep_state_hash(struct gs_keep_state *state);

struct gs_keep_entries {
    uint64_t first, last;     /* numbers of `entries`; last < first: none */
    uint64_t oldest;          /* entries before it no longer count */
    struct gs_buffer entries; /* canonical values, one after another; owned */
};

struct gs_keep {
    struct gs_arena arena;
    uint64_t low;
    uint64_t position;
    struct gs_buffer core; /* the checkpoint; owned */
    struct gs_keep_state *states;
    uint32_t count;
    /* New marks for stored states, without their bytes. Each applies only if the store has a state with that hash. */
    struct gs_keep_state *renewed;
    uint32_t renewed_count;
    struct gs_keep_entries journals[GS_KEEP_JOURNALS];
    struct gs_buffer rewind_point; /* owned; it replaces the stored one unless it is empty */
};

/* NULL is allowed. */
void gs_keep_free(struct gs_keep *keep);

#endif
