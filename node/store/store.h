/* Stores: where a region's log lives. One interface, one conformance suite (tests/conformance), several engines.
 *
 * The log is the truth: an append of records, in the order in which this node applied them (causal order); positions
 * are 1, 2, 3 … Methods block and are called from one thread at a time; `node/store/thread/store_thread.h` gives the
 * engine a thread of its own. An error after which nobody can find out whether something is on disk is GS_EIO, and the
 * engine refuses every later append (fsync errors are never retried over). */
#ifndef GS_NODE_STORE_STORE_H
#define GS_NODE_STORE_STORE_H

#include "gossip/batch.h"
#include "gossip/vector.h"
#include "node/base/shard.h"
#include "node/model/keep.h"
#include "node/model/store_witness.h"
#include "node/model/truncation.h"
#include "node/store/history.h"
#include "node/store/index/pieces.h"
#include "node/store/log/base.h"
#include "node/store/removal.h"

#include <stdatomic.h>

struct gs_commit_feed;
struct gs_note_methods;
struct gs_rewind;
struct gs_store;

/* Receives one stored record; bytes are borrowed. Non-zero stops the walk and is returned by it. */
typedef int (*gs_store_record_fn)(void *context, uint64_t position, struct gs_slice record);

/* What was kept (node/model/keep.h), in the order in which a core restores it: the checkpoint, then journals'
 * entries in order, then the newest state of each aggregate. Everything is borrowed. Non-zero stops the walk and is
 * returned. */
struct gs_kept_visitor {
    void *context;
    int (*checkpoint)(void *context, uint64_t low, uint64_t position, struct gs_slice core);
    int (*entries)(void *context, enum gs_keep_journal journal, uint64_t first, uint64_t last, struct gs_slice entries);
    int (*state)(void *context, const struct gs_keep_state *state);
    /* Whether `state` needs the bytes of this one; else, if its marks are known, they may be missing. NULL: always. */
    bool (*wants_bytes)(void *context, struct gs_slice type, struct gs_slice id);
    /* `entries` also receives the rewind point, after the journals. A damaged one counts as absent. */
    bool wants_rewind_point;
};

/* Hands over the next part of what is installed; `ret_keep` is borrowed until the next call, NULL at the end. Parts
 * without a checkpoint have an empty `core`; the last checkpoint counts. Non-zero ends the installation. */
typedef int (*gs_store_part_fn)(void *context, const struct gs_keep **ret_keep);
/* A row of the log as it lies on the disk, good or not. */
struct gs_stored_row {
    uint64_t position;
    bool intact;      /* its checksum matches */
    gs_origin origin; /* as its columns say */
    uint64_t first_seq, last_seq;
    struct gs_slice record; /* borrowed */
};
typedef int (*gs_store_row_fn)(void *context, const struct gs_stored_row *row);

struct gs_store_methods {
    const char *name; /* "sqlite", "postgres", "memory" */

    /* `project` may be called by a thread of its own, at the same time as the other methods. */
    bool projects_apart;

    /* Appends `count` encoded records (one after another in `records`) atomically and durably: when it returns 0, they
     * survive a power cut.
     *
     * GS_ESTORE: the store is away or full. The same append may be tried again until it succeeds, and counts once:
     * where the answer to a commit was lost, the engine looks what is there. Other records may be appended only after
     * it. Final, nothing can be appended any more: GS_EIO (unknown what is on disk), GS_EBUSY (another node has taken
     * the store over), GS_EWENTBACK (the store holds less than it acknowledged), GS_ECORRUPT. A caller's mistakes,
     * after which nothing was written: GS_ECHAIN (a record does not continue its origin), GS_EINVAL (there are not
     * `count` ≥ 1 records), GS_EFORMAT, GS_EVERSION, GS_ETOOBIG (a record, or past GS_VECTOR_MAX origins). */
    int (*append)(struct gs_store *store, struct gs_slice records, uint32_t count);
    /* NULL if the engine writes nothing to a disk. See note_place.h. */
    const struct gs_note_methods *notes;

    /* Walks all records that are there, in log order: up to the base some may be gone, after it none is. 0, the
     * visitor's result, GS_EIO, GS_ECORRUPT (a row's checksum does not match), or GS_ESTORE (the store is away), as all
     * methods that read. */
    int (*replay)(struct gs_store *store, gs_store_record_fn visit, void *context);

    /* The same for the records after position `after`. */
    int (*replay_after)(struct gs_store *store, uint64_t after, gs_store_record_fn visit, void *context);

    /* Appends to `ret_records` the records that `have` lacks, in log order, until `bytes_max` is reached (at least one
     * if there is any); `ret_count` of them; `ret_more` if there are others. GS_EGONE: `have` is behind the base. */
    int (*read_lacking)(struct gs_store *store, const struct gs_vector *have, size_t bytes_max,
                        struct gs_buffer *ret_records, uint32_t *ret_count, bool *ret_more);

    /* The record that holds event `seq` of `origin`, appended to `ret_record`. GS_ENOTFOUND. */
    int (*read_event)(struct gs_store *store, const gs_origin *origin, uint64_t seq, struct gs_buffer *ret_record);

    /* Indexes the log further for readers of the past (history.h), about `events_max` events of it; `ret_more` if there
     * is more to do. What it writes is not synced: it is rebuilt from the log if it is lost. GS_ESTORE (nothing was
     * done; may be tried again), GS_ECORRUPT (a record; the index ends before it), GS_EIO (fail-stop). */
    int (*project)(struct gs_store *store, uint32_t events_max, bool *ret_more);

    /* Optional. Discards the index, so that `project` rebuilds it from the log. No reader of the past is open. With a
     * base, this may read the whole log. GS_ESTORE (nothing was done), GS_ECORRUPT, GS_EIO. */
    int (*forget_index)(struct gs_store *store);

    /* A reader of the past; any number of them, and each may be used by another thread than the store's. They must be
     * closed before the store is, unless the engine is on disk. GS_EIO, GS_ECORRUPT. */
    int (*open_history)(struct gs_store *store, struct gs_history_reader **ret_reader);

    /* NULL, and `visit_kept`, `forget_kept` and `replay_after` with it: the engine keeps nothing, and every start
     * replays the whole log. Else: keeps states beside the log, all of it or nothing; not synced, it may be lost in
     * favour of an earlier keep. GS_ESTORE (nothing was written: no room, or `position` is past the log), GS_EIO
     * (fail-stop). */
    int (*keep)(struct gs_store *store, const struct gs_keep *keep);
    /* NULL (both): the engine keeps states whole. For gs_pieces_keep: writes some pieces of a state that is about to be
     * kept, unless they are there; takes out a few that no kept state has, `ret_more` if there may be others. As
     * `keep`. */
    int (*add_pieces)(struct gs_store *store, const struct gs_keep_state *state, const struct gs_pieces *pieces);
    int (*sweep_pieces)(struct gs_store *store, bool *ret_more);
    /* GS_ENOTFOUND (nothing was ever kept), GS_ECORRUPT (something does not match its hash: `problem` names it), the
     * visitor's result, GS_EIO. */
    int (*visit_kept)(struct gs_store *store, const struct gs_kept_visitor *visitor, struct gs_problem *problem);
    /* Forgets all that was kept: it was damaged, and the log has it all. GS_ESTORE, GS_EIO. */
    int (*forget_kept)(struct gs_store *store);
    /* Optional. The census (node/model/manifest.h) of a complete log up to `*ret_position`, from the history index and
     * without reading the log. It is wrong if the index is damaged, and may be wrong after a crash. `project` must not
     * be running. Aggregates that are foreign to `scope` are not counted. GS_ESTORE, GS_EIO, GS_ECORRUPT. */
    int (*read_census)(struct gs_store *store, struct gs_shard scope, uint64_t *ret_position, uint64_t *ret_sum);

    /* Makes an empty store one whose log begins at `base`, with what is kept as of there or later: all of it, durable,
     * or nothing. Replay is then that of what the parts' checkpoint says. GS_EINVAL (the store is not empty, the base
     * is at 0, or no part has a checkpoint that fits the base), the result of `next`, GS_ESTORE, GS_EIO. */
    int (*install)(struct gs_store *store, const struct gs_base *base, gs_store_part_fn next, void *context);

    /* Takes all records after position `after` out of the log and appends `kept` (`count` encoded records, one after
     * another; may be none) in their place, durably, all or nothing. The index over the log and all that was kept are
     * forgotten: they are made anew. No reader of the past is open. GS_EINVAL (the log ends before, or it begins at a
     * base), GS_ECHAIN (`kept` does not continue what is left), GS_ESTORE, GS_EIO, GS_ECORRUPT; after an error the
     * store may only be closed. */
    int (*cut)(struct gs_store *store, uint64_t after, struct gs_slice kept, uint32_t count);

    /* Like `cut`, but the index and the checkpoint are only taken back as far as `rewind` says (index/rewind.h), and
     * the log may begin at a base. The whole log must be indexed. GS_EINVAL if `after` lies before the base or beyond
     * the log, and otherwise the errors of `cut`. */
    int (*rewind)(struct gs_store *store, const struct gs_rewind *rewind);

    /* Deletes the log, its base and all that is derived from them, durably, all or nothing. The notes remain. No reader
     * of the past is open; afterwards the store may only be closed. GS_ESTORE, GS_EIO. NULL if the engine cannot. */
    int (*clear)(struct gs_store *store);

    /* One step of removing what the log no longer needs (node/model/truncation.h, node/store/log/truncate.h): records,
     * what the index has of them, kept states that only they made worth keeping; and the base moves. All of it is
     * durable, together with whatever was kept before, or nothing is done. `ret_truncated->heads` is owned by the
     * caller. GS_ECORRUPT (a record, or no kept state has what is to go: `trouble` says what; nothing was done),
     * GS_ESTORE, GS_EBUSY, GS_EIO. */
    int (*truncate)(struct gs_store *store, const struct gs_truncation *truncation, struct gs_truncated *ret_truncated);

    /* Puts `record` in the place of the one at `position`, whose batch it holds unchanged:
     * some of the data beside it is erased, and is gone from the disk when this returns 0. GS_EINVAL (another batch),
     * GS_ENOTFOUND, GS_ESTORE, GS_EIO. */
    int (*rewrite)(struct gs_store *store, uint64_t position, struct gs_slice record);
    /* When it returns 0, what `rewrite` has taken out is gone from everything that the engine keeps itself. GS_EBUSY (a
     * reader still stands before it: to be tried again), GS_ESTORE, GS_EIO. */
    int (*scrub)(struct gs_store *store);
    /* NULL if the engine writes nothing to a disk. Then its readers have no `removed_version`. */
    const struct gs_removal_methods *removal;
    /* NULL if the engine writes nothing to a disk. See state_sweep.h. */
    const struct gs_state_sweep_methods *state_sweep;

    /* NULL (both): the engine cannot. Visits up to `rows_max` rows after position `after`, those that are there,
     * whatever they hold; `ret_last` is the position of the last one visited (`after`: there are no more). The
     * visitor's result, GS_EIO, GS_ECORRUPT (the database itself cannot be read), GS_ESTORE. */
    int (*inspect)(struct gs_store *store, uint64_t after, uint32_t rows_max, gs_store_row_fn visit, void *context,
                   uint64_t *ret_last);
    /* Puts each record in the place of the row at its position, atomically and durably: they were damaged, and the
     * caller has verified these (node/store/log/damage.h). GS_ECORRUPT: afterwards two rows would hold one event,
     * nothing was written; GS_ESTORE, GS_EIO, GS_EFORMAT. */
    int (*heal)(struct gs_store *store, const uint64_t *positions, const struct gs_slice *records, uint32_t count);

    /* NULL: there is nothing to watch. Looks whether what was stored is still where the next start will look for it;
     * called while idle. GS_ESTORE: a commit would fail now. Any other error is final: the next append returns it. */
    int (*watch)(struct gs_store *store);

    /* NULL (both) if the engine has no shared tables (shared.h). `*ret_is_shared` tells whether the region has
     * standbys. GS_EUNSUPPORTED: it has none, and the role may not identify the server, so no witness can be set.
     * GS_ESTORE, GS_EIO, and the final errors of `append`. */
    int (*read_witness)(struct gs_store *store, bool *ret_is_shared, struct gs_store_witness *ret_witness);
    /* Makes the store maintain a witness for `origin`, whose log the caller has found complete. `directory` is as in
     * gs_store_witness. The store writes the witness before the next append or probe, and again after each reconnection
     * that finds all acknowledged commits. It does not block, and any thread may call it. */
    void (*set_witness)(struct gs_store *store, const gs_origin *origin, uint64_t directory);

    /* NULL (both) if the engine writes nothing to a disk. The shard that the store belongs to, which is zeroed for a
     * deployment without shards. GS_ENOTFOUND if none is recorded. GS_ESTORE, GS_EIO, GS_ECORRUPT. */
    int (*read_shard)(struct gs_store *store, struct gs_shard *ret_shard);
    /* Records the shard durably, unless one is recorded already. GS_ESTORE, GS_EIO. */
    int (*write_shard)(struct gs_store *store, struct gs_shard shard);
    /* NULL if the engine writes nothing to a disk. See split.h. */
    const struct gs_split_methods *split;

    void (*close)(struct gs_store *store); /* frees `store` */
};

/* Engines embed this as their first member. */
struct gs_store {
    const struct gs_store_methods *methods;
    char trouble[GS_PROBLEM_DETAIL_MAX]; /* why a method failed last, one line for a log; may be empty */
    struct gs_base log_base; /* where the log begins; of the store's thread, readers of the past ask theirs */
    /* Positions of the last record stored and of the last one projected, for a gauge: any thread may look. At an open
     * they are not known before the first append or slice. */
    _Atomic uint64_t stored;
    _Atomic uint64_t projected;
    /* Somebody has met a record that is damaged; whoever deals with that resets it. Any thread may look. */
    _Atomic bool met_damage;
    /* The newest record of some origin is damaged: nothing is appended, and the origin is missing in what
     * `read_lacking` says, until the log is healed. */
    bool damaged;
    struct gs_commit_feed *feed; /* borrowed, or NULL; set it before other threads use the store */
};

/* Opens what `url` names: "sqlite:PATH" (made if absent), "postgres://…" (or postgresql://; any URL that libpq takes,
 * the schema global_state is made if absent) or "memory:". A store belongs to one process: GS_EBUSY names the holder.
 * `problem->detail` says what is wrong in one line. GS_EINVAL (also a server that would lose what it acknowledges),
 * GS_EBUSY, GS_EIO, GS_ESTORE (not to be reached), GS_ECORRUPT, GS_EVERSION (made by a newer program). */
int gs_store_open(const char *url, struct gs_store **ret_store, struct gs_problem *problem);

/* A reader of the past of a store that another process may have open and write to (node/store/history.h). Nothing is
 * made, locked or brought up to date. Errors as gs_store_open; PostgreSQL is connected to at the first `begin`. */
int gs_store_look(const char *url, struct gs_history_reader **ret_reader, struct gs_problem *problem);

/* `url` as it may be shown: without user, password and options. */
enum { GS_STORE_URL_SHOWN_MAX = 160 };
void gs_store_url_shown(const char *url, char ret_text[GS_STORE_URL_SHOWN_MAX]);

#endif
