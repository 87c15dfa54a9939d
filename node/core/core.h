/* The replica core: one region's state, log head, clock and gossip, as a step function.
 *
 *     gs_core_step(core, event, update)
 *
 * Events bring time, commands, messages and storage completions in; the update says what to store, send, answer and
 * publish, and when to call again. The core makes no system call and draws no entropy (a seeded generator is part of
 * it). A step can call six optional callbacks of the shell. Two may block on the disk: `fetch` reads an evicted state,
 * and `key_files` reads old idempotency keys. `busy_us` reads processor time, and the payer (node/model/payer.h) limits
 * the timers of players. The observers of calls and of external indexes only receive reports. Between steps, the shell
 * also calls functions from the headers of the core's folders (node/runtime/README.md). The same code runs under libuv
 * in `globalstate serve` and under virtual time in tests/simulation. One thread owns a core.
 *
 * Order of life: gs_core_new → NOTE (every stored note), RESTORE (what was kept, if anything) and RECOVER (every stored
 * record, in log order, or those after what was kept) → START → anything.
 *
 * Promises (G1–G4, G9 of docs/guides/consistency.md, each checked by the simulator)
 * 1. An answer to a write leaves only after STORED for the commit that holds it; so do the batch's messages to peers
 * and the view that shows it.
 * 2. Commits are numbered 1, 2, … and stored in that order. A commit's records are in an order in which they can be
 * applied: causal.
 * 3. A remote batch is applied only when its signature verifies, its chain continues, its deps are applied, and its
 * claims are within them.
 * 4. If a commit fails, every command in it and after it is answered with an error, and `update->reload` asks the shell
 * to make a new core from the store: recovery is the only road back, and it is the one every start takes.
 * 5. While the store is away reads go on, with what is stored; a write that may be carried out later is answered with
 * GS_EUNCERTAIN, one that is not with GS_ESTORE.
 * 6. Queues are bounded: commands (GS_CORE_COMMANDS_MAX), those that wait for other regions (GS_WAITS_MAX) or for
 * their confirmations (bytes), causal queue (bytes), idempotency index (entries).
 * 7. Each step ends with a look at what must hold in memory (check.h): a core in which it does not hands out nothing
 * more but answers that say so, and halts. */
#ifndef GS_NODE_CORE_CORE_H
#define GS_NODE_CORE_CORE_H

#include "gossip/batch.h"
#include "gossip/member.h"
#include "gossip/message.h"
#include "gossip/trust.h"
#include "gossip/vector.h"
#include "node/core/forks/cut.h"
#include "node/core/identity/numbered.h"
#include "node/core/peers/forms.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/model/command.h"
#include "node/model/keep.h"
#include "node/model/store_witness.h"
#include "node/model/truncation.h"
#include "node/model/view.h"

#include <globalstate/aggregate.h>

struct gs_core;
struct gs_invariant;
struct gs_script_calls;

enum {
    GS_CORE_COMMANDS_MAX = 65536,                       /* waiting for a place in a commit */
    GS_CORE_CAUSAL_BYTES_MAX = 64 * 1024 * 1024,        /* remote batches waiting for what they depend on … */
    GS_CORE_CAUSAL_ORIGIN_BYTES_MAX = 16 * 1024 * 1024, /* … of one origin */
    GS_CORE_HELD_MAX = 1024,                            /* batches in quarantine */
    GS_CORE_HELD_BYTES_MAX = 64 * 1024 * 1024,
    GS_CORE_PULL_BYTES = 256 * 1024, /* records in one part of an answer to a pull, the last one may go past it */
    GS_CORE_PEERS_MAX = 64,
    GS_CORE_LOST_WAIT_MS = 10000, /* see gs_core_config.lost */
    GS_CORE_NAME_MAX = 257,       /* bytes of "type/id" */
    GS_NOTE_NAME_MAX = 80
};

/* Notes of this beginning are sync jobs (jobs.h); others are of what the core holds. */
#define GS_JOB_NOTE_PREFIX "sync-"

/* A state that was kept (keep.h) and is wanted back. The names are borrowed until the next step. */
struct gs_core_load {
    struct gs_slice type, id;
    uint64_t version;
    uint64_t position;
    gs_hlc updated;
    uint8_t hash[GS_KEEP_HASH_SIZE]; /* of the kept state (gs_keep_state_hash); zeros: not known */
    bool is_transient;               /* the core will probably free the state at once, so packing it is wasted */
};

/* Reads it, and blocks for as long as that takes. `ret_state` is empty, and the caller's; `ret_is_rebuilt`: it is not
 * what was kept, but was made again from the log. 0, GS_ESTORE, GS_EIO, GS_ECORRUPT. */
typedef int (*gs_core_fetch_fn)(void *context, const struct gs_core_load *load, struct gs_buffer *ret_state,
                                bool *ret_is_rebuilt);

struct gs_key_files;

struct gs_core_config {
    gs_cluster cluster;
    struct gs_key_pair keys;
    const struct gs_trust *trust; /* borrowed; must hold our own key; may be replaced with gs_core_set_trust */
    uint64_t max_skew_ms;         /* batches stamped further ahead of our clock are held back; 60,000 by default */
    uint64_t sync_interval_ms;    /* how often to compare vectors with a random peer; 500 by default */
    uint64_t ack_interval_ms;     /* a node that only receives writes an acknowledgement this often; 5,000 by default */
    uint64_t start_wait_ms;  /* how long a start with an own log waits for the answer of every other trusted key, before
                                it goes on as a new incarnation; 0: nobody is asked, the caller vouches for the disk */
    uint64_t close_after_ms; /* an earlier life of our key is closed once nothing has come of it for so long */
    uint64_t suspend_after_ms; /* the period of this region's lease (closing/lease.h); 0: it needs none */
    uint64_t fence_after_ms;   /* the silence after which it is isolated (closing/isolation.h); 0: never */
    /* A start stops waiting for the events of its peers after this long without progress; 0: it does not wait. */
    uint64_t catch_up_timeout_ms;
    bool awaits_peer;            /* a start that cannot prove its log complete catches up until a peer has connected */
    uint64_t verify_interval_ms; /* how often to compare digests with all peers unasked; 0: never */
    uint64_t idempotency_ms;     /* how long keys are remembered; 24 h by default */
    uint32_t idempotency_max;    /* the newest, that are remembered in memory */
    uint32_t idempotency_run;    /* older ones leave it so many at a time (update.requests); 0: they are forgotten */
    uint32_t idempotency_spare;  /* so many more may wait for the shell; see state/idempotency.h */
    struct gs_keep_policy keep;  /* zeros: the defaults of keep.h */
    const struct gs_key_files *key_files; /* borrowed; see state/idempotency.h. May be NULL */
    const struct gs_retention *retention; /* borrowed; how long events are to be remembered. NULL: for ever */
    uint64_t bootstrap_events; /* lacking so many, an empty node asks for a snapshot; 0: GS_BOOTSTRAP_EVENTS */
    bool sets_log_aside;       /* the shell does what update.set_aside says (left_behind.c) */
    bool judges;               /* the shell runs node/verdicts: the log is not truncated past its position */
    bool heals_log;            /* the shell does what update.damaged says */
    uint64_t bootstrap_rate;   /* bytes a second that a snapshot may take; 0: no cap */
    const struct gs_script_calls *scripts; /* borrowed; what runs the checks of types. NULL: none is run */
    size_t index_bytes;                    /* that the indexes of types may take (node/core/index); 0: any */
    const char *version;  /* borrowed; of this program, as it declares itself to other regions; NULL: it does not */
    const char *location; /* borrowed; where it is, as it declares likewise: at most 64 bytes, no control characters.
                             NULL or "": it does not say */
    uint32_t reads;       /* the newest form that it reads: GS_FORM_NEWEST (forms.h) */
    bool attest_keeps;    /* checkpoints are attested: of a log that is whole, but is not to stay so */
    bool packs_eagerly;   /* for tests: gs_packer.is_eager */
    /* Where peers may dial us, as our member record says; GS_EINVAL at START if one is not valid. */
    uint32_t address_count;
    char addresses[GS_MEMBER_ADDRESSES_MAX][GS_MEMBER_ADDRESS_MAX + 1];
    /* Processor time of the calling thread in microseconds, for node/base/time_slice.h. May be NULL. */
    uint64_t (*busy_us)(void);
    gs_core_fetch_fn fetch; /* NULL: all states stay in memory. Else the shell answers update.loads, too */
    void *fetch_context;    /* borrowed */
    struct gs_shard shard;  /* the shard whose aggregates this node holds */
    bool is_successor;      /* a split created the shard, so its log has foreign events (node/model/ownership.h) */
    uint8_t seed[32];       /* of the core's generator */
    uint64_t now_ms;        /* wall clock now: a new incarnation is stamped with it */
    /* What an earlier run on this machine has noted; a start that goes on from there needs nobody's answer. */
    bool has_numbered;
    struct gs_numbered numbered;
    struct gs_last_write last_write;
    struct gs_store_witness witness; /* the same evidence from the database */
    bool has_standbys;               /* a standby continues what this process leaves unfinished */
    bool has_server;                 /* a process on another machine can take over the store (identity/instances.c) */
    uint64_t run;                    /* identifies the process, which may make several cores; at most INT64_MAX */
    /* A restart ends this region's drain: one that another process began before this time. 0: none is ended. */
    uint64_t recalls_drains_before_ms;
    gs_instance machine; /* a name of this machine; zeros: it has none. A disk that was last used on another one does
                            not go on with its life: there may be a copy of it, with what that machine has noted */
    /* The store has lost what it acknowledged: our own events up to `seq` of this origin, if `seq` is not 0. The core
     * begins a new incarnation, as numbering on would fork our own history, and takes writes once peers have given
     * those events back (a request that is sent again must find them), or after GS_CORE_LOST_WAIT_MS. */
    struct {
        gs_origin origin;
        uint64_t seq;
    } lost;
};

enum gs_core_event_type {
    GS_CORE_RESTORE, /* the base, if the log has one, then what was kept (keep.h): the checkpoint, then journals, then
                        states; before RECOVER */
    GS_CORE_RECOVER, /* a stored record, in log order, those after `low` of a checkpoint; before START */
    GS_CORE_NOTE,    /* a stored note; before START */
    GS_CORE_START,
    GS_CORE_COMMAND,    /* a client asks; the core takes the command until it is in `answers` */
    GS_CORE_PEER_UP,    /* a link to a peer is established */
    GS_CORE_PEER_DOWN,  /* … is gone */
    GS_CORE_MESSAGE,    /* a message from a peer */
    GS_CORE_STORED,     /* a commit is on disk, or failed */
    GS_CORE_LOG_READ,   /* the answer to update.log_reads */
    GS_CORE_STORE_AWAY, /* the commit in flight is late: who waits is told so, and writes are refused */
    GS_CORE_STORE_BACK, /* … and STORED comes after all */
    GS_CORE_STORE_LOST, /* the store has lost what it acknowledged; the core ends its commands and asks for a reload */
    GS_CORE_KEPT,       /* a keep is written, or failed: then the next one has it all */
    GS_CORE_REMEMBERED, /* the answer to update.requests */
    GS_CORE_REBUILT,    /* the answer to update.rebuilds */
    GS_CORE_SHUT,       /* nobody is to wait for other regions any more */
    GS_CORE_LEAVE,      /* the node is about to stop: peers are told, before their links go */
    GS_CORE_TRUNCATED,  /* a step of removing records is done, or failed */
    GS_CORE_HEALED,     /* the answer to update.damaged */
    GS_CORE_LOADED,     /* the answer to some of update.loads */
    GS_CORE_STAGED,     /* what update.stages have left of an earlier process; before START, of an empty store */
    GS_CORE_INSTALLED,  /* the answer to update.install */
    GS_CORE_TICK        /* time has passed */
};

/* A peer is named by the number of its link; a link that comes back has a new number. */
typedef uint64_t gs_peer;

/* In place of a peer: a log read that the core makes for itself. */
#define GS_CORE_OWN_READ ((gs_peer)0)
#define GS_CORE_FORK_READ ((gs_peer)UINT64_MAX)
/* With the number of a link: a read for a question about one origin's events (ranges.c). */
#define GS_CORE_RANGE_READ ((gs_peer)1 << 63)

/* An answer to a gs_core_load. Everything is borrowed, except as stated for `decoded`. */
struct gs_core_loaded {
    struct gs_slice type, id;
    int error;             /* as gs_core_fetch_fn */
    bool is_rebuilt;       /* … */
    uint8_t level;         /* of the cache that had it (gs_command.level) */
    struct gs_slice state; /* GS_ENCODE_FULL */
    /* Optional: `state`, decoded, and possibly packed by gs_aggregate_pack. The core takes it by setting `*decoded` to
     * NULL. */
    struct gs_aggregate **decoded;
};

struct gs_core_event {
    enum gs_core_event_type type;
    uint64_t now_ms;  /* wall clock, milliseconds since 1970; may jump */
    uint64_t mono_ms; /* monotonic clock, milliseconds; never goes back */
    union {
        struct gs_slice record; /* RECOVER; borrowed */
        struct {
            const struct gs_vector *base; /* the heads of the log's base, at `position`, if not NULL; … */
            struct gs_staged *staged; /* … else all states of a snapshot that was installed, kept at `position`, if not
                                         NULL: only read; the core has no other; … */
            const struct gs_keep_state *states; /* … else these states, if not NULL; else a journal's entries, … */
            uint32_t state_count;
            bool is_journal;
            enum gs_keep_journal journal;
            uint64_t first, last;
            uint64_t low, position; /* … else the checkpoint */
            gs_hlc base_clock;      /* with `base`: the latest timestamp of its events */
            struct gs_slice bytes;
        } restore;      /* RESTORE; borrowed */
        int kept;       /* KEPT: 0 or GS_E… */
        int remembered; /* REMEMBERED: 0 or GS_E… */
        struct {
            const char *name;
            struct gs_slice bytes;
        } note; /* NOTE; borrowed */
        struct {
            struct gs_command *command;
            /* The commands that wait behind it, in order; borrowed. The step also takes the first update.queued_taken
             * of them, so that they share one commit. The shell passes the others to a later step. */
            struct gs_command *const *queued;
            uint32_t queued_count;
        };
        struct {
            gs_peer peer;
            gs_public_key key;       /* PEER_UP */
            struct gs_slice address; /* PEER_UP; borrowed text, for people */
            struct gs_slice message; /* MESSAGE; borrowed */
            bool replaced;           /* PEER_DOWN: the same key has linked anew in its place */
        } peer;
        struct {
            uint64_t commit;
            int error; /* 0 or GS_E… */
        } stored;
        struct {
            gs_peer peer;
            int error;
            bool more; /* there are more records than these */
            uint32_t count;
            struct gs_slice records; /* encoded records, one after another; borrowed */
        } log_read;
        struct {
            int error;
            const struct gs_truncated *result; /* borrowed; of no meaning after an error */
        } truncated;
        struct {
            uint64_t number;
            int error;             /* 0, or GS_ECORRUPT, GS_EIO, GS_ESTORE …: the log could not be read */
            uint64_t version;      /* events in it; 0: the aggregate has none */
            gs_hlc updated;        /* the greatest clock among them */
            struct gs_slice state; /* GS_ENCODE_FULL; borrowed */
            const gs_hash *leaf;   /* in place of the state, if that is all that is wanted; borrowed */
        } rebuilt;
        struct {
            uint32_t records; /* that were damaged, and are what they were again */
            uint32_t left;    /* that still are */
            bool refused;     /* nobody has looked: there is no way to, or it has failed a moment ago */
        } healed;
        struct {
            uint32_t count;
            const struct gs_core_loaded *items; /* borrowed */
        } loaded;
        struct gs_slice staged; /* STAGED; borrowed */
        int installed;          /* INSTALLED: 0 or GS_E… */
    };
};

/* Append these records to the log, atomically and durably, then step with STORED. Commits are handed out one at a time,
 * in order. */
struct gs_commit {
    uint64_t number;
    uint32_t count;
    struct gs_buffer records; /* encoded records, one after another, in log order */
};

struct gs_core_send {
    gs_peer peer;
    enum gs_lane lane; /* messages of one lane must arrive in order */
    struct gs_buffer message;
};

/* Read the log for a peer: records it lacks, in log order, about GS_CORE_PULL_BYTES of them; then step with LOG_READ.
 */
struct gs_core_log_read {
    gs_peer peer;
    struct gs_vector have; /* what the peer has */
};

/* Make an aggregate of what the log says, and step with REBUILT. */
struct gs_core_rebuild {
    uint64_t number;
    char name[GS_CORE_NAME_MAX + 1]; /* "type/id" */
    bool from_log;                   /* of signed batches alone, each verified; else a kept state may save work */
    bool has_cut;
    struct gs_vector cut;       /* of the events within it only; else of all that are stored */
    bool is_leaf;               /* all that is wanted is its leaf in the digest tree, … */
    struct gs_digest_tree like; /* … of a tree like this, which is empty: gs_digest_leaf_of */
    bool precedes_erasure;      /* a snapshot needs the state even if the aggregate was erased after the cut */
    uint64_t kept_version;      /* unless 0, the result has this version, and a checkpointed state may stand for it */
};

/* Keep a note beside the log, in place of the one with the same name, or forget it. Notes are what a node remembers
 * that no other node has to know. Unless node/model/note_kinds.c places one in a file, it is stored with the update's
 * commit, or else after all earlier commits and before all later ones. */
struct gs_core_note {
    char name[GS_NOTE_NAME_MAX + 1]; /* [a-z0-9-] */
    struct gs_buffer bytes;          /* empty: forget it */
};

/* Where a member can be dialed, in place of what was said of it before; none: nowhere. */
struct gs_core_dial {
    gs_public_key key;
    uint32_t count;
    char addresses[GS_MEMBER_ADDRESSES_MAX][GS_MEMBER_ADDRESS_MAX + 1];
};

/* What changed in the set of views; see view.h. */
struct gs_core_publish {
    struct gs_view *view; /* a reference; NULL: forget the view of the aggregate named by key */
    struct gs_slice key;  /* "type/id", borrowed until the next step */
    bool is_volatile;     /* it has changed, and no record says so */
};

/* What a step asks for. Zero-initialise once; gs_core_step appends; the shell carries out `publishes` first, then the
 * rest, and empties it with gs_update_clear. Everything in it is owned by the update, but for `answers` (they go back
 * to whoever sent them). */
struct gs_update {
    uint32_t queued_taken; /* of the event's `queued` commands, also if the step fails */
    bool has_commit;
    struct gs_commit commit;
    struct gs_core_publish *publishes;
    uint32_t publish_count, publish_capacity;
    struct gs_command **answers; /* commands with their results filled in */
    uint32_t answer_count, answer_capacity;
    struct gs_command **waits; /* commands that wait for other regions from now on: no sign that this one is slow. One
                                  may be among `answers`, too */
    uint32_t wait_count, wait_capacity;
    struct gs_core_send *sends;
    uint32_t send_count, send_capacity;
    struct gs_core_log_read *log_reads;
    uint32_t log_read_count, log_read_capacity;
    struct gs_core_rebuild *rebuilds;
    uint32_t rebuild_count, rebuild_capacity;
    struct gs_core_load *loads; /* read these states, in any order; then step with LOADED, for one or many */
    uint32_t load_count, load_capacity;
    char (*repaired)[GS_CORE_NAME_MAX + 1]; /* "type/id" of aggregates that gave way to what the log makes of them */
    uint32_t repaired_count, repaired_capacity;
    /* "type/id" of aggregates that this core has newly erased, possibly before the event is stored. The update of START
     * has all of them. The names are borrowed until the next step. */
    struct gs_slice *erased;
    uint32_t erased_count, erased_capacity;
    /* The same for erased aggregates whose hold has ended (state/erasure.h). From then on, nothing needs
     * the contents of their events. An aggregate is named again if a concurrent write to it arrives. */
    struct gs_slice *erased_kept;
    uint32_t erased_kept_count, erased_kept_capacity;
    gs_peer *drops; /* links that misbehaved: close them */
    uint32_t drop_count, drop_capacity;
    struct gs_core_note *notes;
    uint32_t note_count, note_capacity;
    struct gs_core_dial *dials; /* keep dialing these while they are not linked */
    uint32_t dial_count, dial_capacity;
    struct gs_keep
        *keep; /* NULL, or what to keep beside the log once the commits so far are stored; then step with KEPT */
    struct gs_buffer requests; /* empty, or requests that the shell is to remember from now on, until they are as old as
                                  config.idempotency_ms: entries of state/idempotency.h. Then step with REMEMBERED */
    struct gs_truncation *truncation; /* NULL, or let the store remove what this allows, one step; then TRUNCATED */
    struct gs_buffer *stages;         /* keep these beside the store, in order, until an install */
    uint32_t stage_count, stage_capacity;
    struct gs_core_install *install; /* NULL, or what the store is to begin with, with all that is staged; then step
                                        with INSTALLED */
    bool damaged; /* the log could not be read, or is to be looked through: look for what is damaged, fetch it again,
                     then step with HEALED */
    struct gs_buffer reader_changes; /* node/model/readers.h; live queries must get them before any commit or answer */
    bool forget_views;     /* all published views, also those in `publishes`, may have outdated names or readers */
    uint64_t next_mono_ms; /* step with TICK at this time at the latest */
    bool has_cut; /* with `reload`: before recovery, take this out of the store (node/core/forks/cut.h), once the notes
                     of this update are durable: what was decided must not be forgotten when its event goes */
    struct gs_cut cut;
    struct gs_vector unreplicated; /* with a cut: the heads after which only this log has events (left_behind.h) */
    bool set_aside; /* with `reload`: before recovery, put the store's log aside and forget the note of our own life:
                     all that it has is elsewhere, and it cannot go on (left_behind.c) */
    bool reload;    /* the core is of no more use: close it and recover a new one from the store */
    bool halt;      /* another node runs with our key, and began earlier: this one must stop for good */
    const struct gs_invariant *broken; /* with `halt`, in place of the above: memory is wrong (node/core/check.h), and
                                          nothing of this step leaves */
};

void gs_update_clear(struct gs_update *update);

/* A new core, not yet started. GS_EUNTRUSTED if the trust set lacks our key. */
int gs_core_new(const struct gs_core_config *config, struct gs_core **ret_core);
void gs_core_free(struct gs_core *core);

/* 0, or GS_ENOMEM / GS_ECORRUPT (RECOVER: the record does not continue the log). After an error the core may only be
 * freed. */
int gs_core_step(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update);

/* The summaries of the states that update.install refers to, for the store and for RESTORE of another core. The
 * caller closes `ret_staged`. */
void gs_core_take_staged(struct gs_core *core, struct gs_staged *ret_staged);

/* Another core, not started yet, knows the sync jobs of this one, as a restart would. */
void gs_core_hand_on_jobs(const struct gs_core *core, struct gs_core *to);

/* How many bytes of states may be in memory; beyond `spare` (at most `room`) those that were only read leave. At first
 * there is no limit. */
void gs_core_set_room(struct gs_core *core, size_t room, size_t spare);

/* The trust file was read again; `trust` is borrowed in place of the old one. */
void gs_core_set_trust(struct gs_core *core, const struct gs_trust *trust);

/* Counters for /health, /metrics and tests; monotonic since gs_core_new unless said otherwise. */
/* The progress of the catch-up after a start (identity/catch_up.h). */
struct gs_catch_up_stats {
    bool is_active;
    uint32_t awaited_peers;    /* members that have not reported their events yet, and still have time to */
    uint64_t missing_events;   /* that the node must store before it is ready */
    uint64_t abandoned_events; /* that were missing when the transfer stalled and the node stopped waiting */
    bool has_got_nothing;      /* it ended with an empty log, although a peer has events */
};

/* Suspensions and this region's fence (node/core/closing/suspension.h and lease.h). */
struct gs_suspension_stats {
    enum gs_suspension_stage stage; /* of the open suspension, which the two names describe */
    char region[GS_REGION_NAME_MAX + 1], heir[GS_REGION_NAME_MAX + 1];
    uint32_t held; /* suspensions that have ever held */
    bool is_fenced;
    uint64_t refused; /* requests that the fence has rejected */
};

struct gs_core_stats {
    uint32_t waiting[GS_WAIT_REASON_COUNT]; /* the commands in the wait queue, by reason */

    bool started;             /* START was given and the wait for peers is over: writes are taken */
    bool store_went_back;     /* START found that the log has lost events of this node, and no operator removed them */
    uint64_t events_local;    /* accepted from clients */
    uint64_t checks_failed;   /* writes that were refused because the check of a type failed */
    uint64_t events_remote;   /* applied from peers */
    uint64_t batches_refused; /* signature, chain, cluster, form */
    uint64_t batches_duplicate; /* received although already there */
    uint64_t batches_held;      /* validly signed but not to be applied: skew, claims */
    uint64_t held;              /* now, in quarantine */
    bool clock_wrong;           /* now: no writes are taken (clocks.h) */
    int64_t clock_ahead_ms;     /* now, ours to the time that most regions have */
    uint64_t forks;             /* origins of which nothing is taken for a fork, now */
    uint64_t decisions;         /* about forks, that are known, now */
    uint64_t imported;          /* events of branches that were decided against, written again */
    uint64_t import_waiting;    /* now, events that are still to be */
    uint64_t import_refused;    /* now, those of them that could not be */
    uint64_t commits;
    uint64_t requests_known;        /* now, idempotency keys that are remembered */
    uint64_t conflicts_known;       /* now, in the ledger */
    uint64_t conflicts;             /* recorded in the ledger, those of recovery included */
    uint64_t aggregates;            /* now */
    uint64_t aggregate_bytes;       /* now, of those in memory */
    uint64_t cold;                  /* now, aggregates whose state is not in memory */
    uint64_t cold_left;             /* states that went out of it, … */
    uint64_t cold_loaded;           /* … and that came back; … */
    uint64_t cold_fetched;          /* … of these, so many while everything else waited */
    uint64_t cold_failed;           /* loads that brought nothing */
    uint64_t index_bytes;           /* now, of the indexes of types (node/core/index) */
    uint64_t volatiles;             /* now, volatile aggregates, deleted ones for a while included (volatile.h) */
    uint64_t volatile_bytes;        /* now */
    uint64_t volatiles_refused;     /* states of other regions that were not taken */
    uint64_t commit_ms, backlog_ms; /* what a new write is expected to wait for (node/core/log/congestion.h) */
    bool is_store_slow;
    bool is_draining;            /* now: this region is drained (node/core/drain/drain.h) */
    uint64_t drained_regions;    /* now, including this one */
    uint64_t homes_came;         /* homes of aggregates that other regions gave to this one, … */
    uint64_t homes_went;         /* … and that it gave to them */
    uint64_t homes_inherited;    /* … and that it took over from lives that were closed */
    uint64_t homes_waits;        /* writing requests that have waited for a home, … */
    uint64_t homes_waited_ms;    /* … for so long in all */
    uint64_t homes_refused;      /* writes and reads whose home could not be had */
    uint64_t timers;             /* now, in all aggregates */
    uint64_t timers_overdue;     /* now, those that are late by more than GS_TIMER_OVERDUE_MS */
    uint64_t timers_fired;       /* timers whose action wrote an event here */
    uint64_t timers_skipped;     /* timers that were removed here, because their action wrote nothing */
    uint64_t timers_failed;      /* failed attempts to fire a timer */
    uint64_t compacted;          /* times that bookkeeping of an aggregate went out of memory */
    uint64_t compacted_bytes;    /* that went */
    uint64_t unclean;            /* now, aggregates that changed and were not looked at since */
    uint64_t causal_bytes;       /* now, waiting for what they depend on */
    uint64_t incarnations;       /* how often this core took a new incarnation */
    uint64_t verify_runs;        /* comparisons of digests with a peer that came to an end */
    uint64_t verify_differing;   /* aggregates that were found to differ */
    uint64_t verify_repaired;    /* aggregates replaced by what the log makes of them */
    uint64_t pull_bytes;         /* sent in answers to pulls */
    uint64_t push_bytes;         /* sent unasked */
    uint64_t truncated;          /* records removed */
    uint64_t truncations_failed; /* steps of that */
    uint32_t behind_base;        /* now, linked peers whose log no longer has what we lack: a snapshot is needed */
    uint64_t snapshot_chunks;    /* taken over from others */
    uint64_t snapshots_refused;  /* whose sender was caught */
    uint32_t peers;              /* now, linked */
    uint32_t members;            /* now, other trusted keys that are known to run, or to have run */
    uint32_t members_alive, members_suspect, members_dead, members_left; /* of these */
    uint32_t distress;    /* now, 0 … 8: how far we doubt our own observations of others */
    uint64_t probes;      /* rounds of questions to others about a member that is silent here */
    uint64_t suspicions;  /* members that began to be suspected */
    uint64_t refutations; /* records of ours made because somebody asked, or held an older life's for the newest */
    uint32_t open_events; /* now, ours, applied and not yet in a batch: memory is ahead of `applied` by them */
    struct gs_catch_up_stats catch_up;
    struct gs_suspension_stats suspension;
};
void gs_core_get_stats(const struct gs_core *core, struct gs_core_stats *ret_stats);

/* What is applied / what is stored; borrowed until the next step. Our own origin and its last seq. */
const struct gs_vector *gs_core_applied(const struct gs_core *core);
const struct gs_vector *gs_core_stored(const struct gs_core *core);
gs_origin gs_core_origin(const struct gs_core *core);
/* True while this region is drained. */
bool gs_core_is_draining(const struct gs_core *core);
/* True from the start until this node has what its reachable peers had when they connected. */
bool gs_core_is_catching_up(const struct gs_core *core);
/* The number of peer addresses that could not be dialed since the start. Once it accounts for all unlinked members,
 * the catch-up does not wait for them. */
void gs_core_set_unreachable(struct gs_core *core, uint32_t addresses);
/* What every live member has applied, by the applied log alone; the caller closes `ret_vector`. */
int gs_core_stable(const struct gs_core *core, struct gs_vector *ret_vector);
/* True if the log has closed the origin: `ret_final` is the last seq of it that is ever taken. */
bool gs_core_closed(const struct gs_core *core, const gs_origin *origin, uint64_t *ret_final);
/* The key whose life an origin is; false if the origin is not known. */
bool gs_core_origin_key(const struct gs_core *core, const gs_origin *origin, gs_public_key *ret_key);
/* An origin's name as the API prints it, cut to fit. */
void gs_core_write_name(const struct gs_core *core, const gs_origin *origin, char *ret_name, size_t size);

/* Of a trusted key other than ours; one that was never met is dead. */
void gs_core_peer_life(const struct gs_core *core, const gs_public_key *key, enum gs_peer_life *ret_life,
                       enum gs_peer_reach *ret_reach);

/* How far another region is behind, as `/peers` says it. */
struct gs_peer_lag {
    char region[GS_REGION_NAME_MAX + 1];
    enum gs_peer_life life;
    bool linked;
    uint64_t round_trip_ms; /* of the link; 0 without one */
    uint64_t events;        /* that we have stored and it has not */
    uint64_t bytes;         /* of our own log that it lacks … */
    uint64_t age_ms;        /* … and how old the oldest of that is */
};
/* Of all trusted regions but ours, revoked and retired ones, at most `max`; returns how many. */
uint32_t gs_core_peer_lags(const struct gs_core *core, struct gs_peer_lag *ret_lags, uint32_t max);

/* Visits every aggregate, in no particular order; stops at the first non-zero result and returns it. For tests and
 * digests. */
typedef int (*gs_core_aggregate_fn)(void *context, struct gs_slice type, struct gs_slice id, uint64_t version,
                                    const struct gs_aggregate *aggregate);
int gs_core_visit(const struct gs_core *core, gs_core_aggregate_fn visit, void *context);

#endif
