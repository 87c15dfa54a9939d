/* Forks: origins whose key has signed two histories (a cloned machine, a restored one that could ask nobody, a thief),
 * and what an operator decides about them.
 *
 * Noticed   Whoever meets a batch that contradicts what it has takes nothing of that origin any more. The two batches
 *           are a proof, which is kept and goes to every member (forks.c).
 * Located   A proof may show two batches far behind the point where the histories part. Nodes ask each other for the
 *           batch that holds an event and halve the distance, until two batches stand side by side that begin with the
 *           same event and name the same one before it: the *point* (seq and hash of the last common batch) and the
 *           *branches*, each named by the hash of its first batch (fork_point.c). These two are a proof, too, and take
 *           the place of the first one. Where the other history has gone with its disk, nothing can be compared: the
 *           one that all members have is *alone*, and its batch of the proof stands for its beginning.
 * Decided   An operator keeps one branch under the origin's id, and says what becomes of the others: dropped, or
 *           imported by a region. The decision is an event on gs.fork/ORIGIN, in the log like any other. Whoever
 * decides has as a rule applied a branch that others do not take before they know of the decision; so its batch also
 *           travels by itself, verified like every batch, and counts as soon as it is known (fork_decision.c). What is
 *           decided only ever takes away: a branch is kept if every decision that is known keeps it. Of two operators
 *           who keep different branches at once, neither gets his way: the origin ends at the point (the earlier one),
 *           and both branches are dealt with as the others are. So nodes come to the same whatever they hear first, and
 *           what one node has taken out and written again, no other one brings back.
 * Followed  A node that has nothing beyond the point, or is on the branch that is kept, takes the origin again, along
 *           that branch alone. A node that has applied another one takes out of its log what is beyond the point of
 *           that branch, and every batch that depends on any of it, at the end of a deps chain of any length (cut.h):
 *           one transaction of the store. Then it starts over, as a new incarnation if it lost any of its own.
 * Imported  Nothing that an honest region acknowledged is lost: what a node has taken out of its log and what its own
 *           key had signed, it writes again, event by event, with the same actor, data, type, operations and
 *           idempotency key (fork_import.c). Of the branch itself the region that the decision names does so, if it had
 *           applied it. Others' events are theirs to import; they are kept beside the log and not read again.
 *
 * Why events are written again, and not the branch's batches applied under a second id: counters, leaderboards and
 * bounded counters count in cells of their writer, whose totals go on over the point. Under another id the branch's
 * first increment would bring the sum of all before the point with it, and so would each mark of a reset by a region
 * that built on it: other regions' signed batches would need their numbers changed, which only the state at the point
 * can tell. Written again, an increment is an increment. And rights of bounded counters stay right (G6): both branches
 * may have spent the same rights, so an import spends those of the region that imports. What it cannot pay for is not
 * written: it is shown with the reason, kept, and tried again. */
#ifndef GS_NODE_CORE_FORK_H
#define GS_NODE_CORE_FORK_H

#include "gossip/batch.h"
#include "gossip/trust.h"
#include "node/model/commands/forks.h"
#include "node/model/internal_types.h"

/* Notes: a proof, a decision, what is to be imported; each followed by the origin and, the last, a number. What others
 * are to import begins with GS_NOTE_LEFT, and is for people. */
#define GS_NOTE_FORK "fork-"
#define GS_NOTE_DECIDED "decided-"
#define GS_NOTE_IMPORT "import-"
#define GS_NOTE_FOUND "import-found-"               /* … because a disk was found (closing.h) */
#define GS_NOTE_SUSPENDED "import-found-suspended-" /* … because this region was suspended (lost_writes.h) */
#define GS_NOTE_CUT "-cut"                          /* the end of the name of a decision that is kept before a cut */
#define GS_NOTE_LEFT "left-"
/* The notes of lost_copies.h. The first is followed by an id. */
#define GS_NOTE_LOST_COPY "lost-copy-"
#define GS_NOTE_LOST_DISMISSALS "lost-dismissals"

enum {
    GS_DECISIONS_MAX = 256,
    GS_DECIDED_MAX = 4,
    GS_LIST_ID_SIZE = 16,
    GS_IMPORT_BYTES_MAX = 256 * 1024 * 1024,
    GS_IMPORT_REFUSED_MAX = 1000
};

/* What the register holds: [seq, hash, keep, importer], as an array of a number and texts (hashes in hexadecimal). */
struct gs_fork_verdict {
    uint64_t seq;                          /* the point; 0: the origin's first batches differ already */
    gs_hash point;                         /* zeros if seq is 0 */
    gs_hash keep;                          /* of the first batch of the branch that keeps the id */
    char importer[GS_REGION_NAME_MAX + 1]; /* the region that writes the other branches' events again; "": dropped */
};

/* Reads a register's value; false: it is none. */
bool gs_fork_verdict_read(struct gs_slice value, struct gs_fork_verdict *ret_verdict);
void gs_fork_verdict_write(const struct gs_fork_verdict *verdict, struct gs_buffer *out);

/* How far this node is with a decision. */
enum gs_decision_state {
    GS_DECISION_OPEN,     /* not looked at yet: which branch is ours? */
    GS_DECISION_FOLLOWED, /* the origin is taken along the branch that is kept */
    GS_DECISION_CUT,      /* ours is another one: the store is asked to take it out, and this core ends */
    GS_DECISION_UNFIT     /* our history parts from the kept one elsewhere: nothing is taken */
};

/* One operator's. */
struct gs_decided {
    struct gs_fork_verdict verdict;
    gs_hlc clock; /* of the event */
    gs_origin by;
    struct gs_buffer record; /* the batch that holds it, without what travels beside it; empty: known from the state */
};

/* All that is decided about an origin. */
struct gs_decision {
    gs_origin origin;
    struct gs_decided decided[GS_DECIDED_MAX]; /* in no order */
    uint32_t count;
    uint64_t seq; /* the point: the earliest of theirs */
    bool keeps;   /* a branch is kept, that of decided[0]; else they disagree */
    enum gs_decision_state state;
};

/* One read of a batch of our own log by (origin, seq) at a time, for whoever wants to know. */
enum gs_fork_reader {
    GS_FORK_READS_NOT,
    GS_FORK_READS_FOR_PEER,
    GS_FORK_READS_FOR_SEARCH,
    GS_FORK_READS_FOR_BRANCH, /* which one is here */
    GS_FORK_READS_FOR_DEPENDENCY,
    GS_FORK_READS_FOR_DECISION
};

struct gs_fork_read {
    enum gs_fork_reader reader;
    gs_origin origin;
    uint64_t seq;
    uint64_t peer; /* FOR_PEER */
    uint64_t until_mono_ms;
};

/* The search for the point of one fork, with one peer at a time: all up to `low` is common, the batch that holds `high`
 * differs or is past what one of the two has. */
struct gs_fork_search {
    bool active;
    gs_origin origin;
    uint64_t peer;
    uint64_t low, high;
    uint64_t asked;          /* seq */
    struct gs_buffer theirs; /* a record, until ours is read */
    uint64_t until_mono_ms;
    uint32_t turn; /* which peer is next */
};

/* What a merge does with an event (merge.h). Notes store these numbers. */
enum gs_fate {
    GS_FATE_OMITTED = 0,
    GS_FATE_MERGED = 1,
    GS_FATE_REPEATED = 2 /* the log has another event of the same request */
};

/* An event that waits to be written again, or could not be. */
struct gs_import_item {
    gs_origin origin; /* of the record */
    gs_incarnation incarnation;
    uint64_t seq;
    uint32_t note;     /* index */
    uint32_t record;   /* in the note */
    uint32_t event;    /* in the record */
    uint32_t position; /* among all events of the note */
    uint32_t aggregate_count;
    const uint64_t *aggregates; /* the gs_import_hash of each change, in the import's arena */
    bool is_rollback;
    bool has_key;
    uint8_t key[16]; /* of the event's request */
    int error;       /* 0, or why it was refused */
    char *detail;    /* owned; of a refusal. NULL after a suspension. */
    enum gs_fate fate;
    int key_use; /* the result of the merge's lookup: 1 if its key is used, 0, or GS_EIO */
    bool done;
};

struct gs_import_note {
    char name[81];
    uint8_t id[GS_LIST_ID_SIZE]; /* with `is_suspension`: the same in the note and its copies */
    bool is_copy;                /* GS_NOTE_LOST_COPY; it implies `is_suspension` and `is_listed` */
    struct gs_buffer *records;   /* owned, each a record */
    uint32_t record_count, record_capacity;
    uint32_t event_count;
    uint32_t deps_end;      /* the records from this one on have no dependencies */
    bool is_unsaved;        /* the stored note still lists items that gs_import_settle has removed */
    bool found;             /* GS_NOTE_FOUND */
    bool is_suspension;     /* GS_NOTE_SUSPENDED */
    bool is_listed;         /* with `is_suspension`: its remaining events have all been rejected, which is final */
    struct gs_buffer fates; /* a byte for each event, once batches of a merge rely on them */
    bool finished;          /* every item is done, and the note is forgotten */
};

#endif
