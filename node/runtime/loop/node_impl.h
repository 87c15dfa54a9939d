/* What the files of the node share: the shell around a core on one loop. Private to this folder. */
#ifndef GS_NODE_SERVE_NODE_IMPL_H
#define GS_NODE_SERVE_NODE_IMPL_H

#include "gossip/transport_uv.h"
#include "node/base/system/wake.h"
#include "node/core/closing/failure.h"
#include "node/runtime/gateway/controls.h"
#include "node/runtime/gateway/gateway_loop.h"
#include "node/runtime/health/backup_watch.h"
#include "node/runtime/health/disk_room.h"
#include "node/runtime/health/memory_budget.h"
#include "node/runtime/health/memory_trim.h"
#include "node/runtime/health/relatives.h"
#include "node/runtime/idempotency/request_keeper.h"
#include "node/runtime/idempotency/request_prefetch.h"
#include "node/runtime/idempotency/request_repair.h"
#include "node/runtime/jobs/book_keeper.h"
#include "node/runtime/jobs/insight_keeper.h"
#include "node/runtime/jobs/pruner.h"
#include "node/runtime/jobs/purger.h"
#include "node/runtime/jobs/remover.h"
#include "node/runtime/jobs/sql_states.h"
#include "node/runtime/jobs/subject_remover.h"
#include "node/runtime/jobs/verdicts.h"
#include "node/runtime/loading/loader.h"
#include "node/runtime/loading/warm_list.h"
#include "node/runtime/loop/node.h"
#include "node/runtime/loop/troubles.h"
#include "node/runtime/recovery/last_run.h"
#include "node/runtime/recovery/last_write.h"
#include "node/runtime/recovery/machine.h"
#include "node/runtime/recovery/suspicion.h"
#include "node/runtime/repair/evacuator.h"
#include "node/runtime/repair/graft.h"
#include "node/runtime/repair/healer.h"
#include "node/runtime/repair/rebuilder.h"
#include "node/runtime/repair/sweeper.h"
#include "node/runtime/repair/verifier.h"
#include "node/runtime/snapshot/stager.h"
#include "node/store/thread/store_thread.h"

struct gs_node {
    struct gs_node_config config;
    struct gs_recovery recovery;
    struct gs_core *core;
    struct gs_payer payer;
    struct gs_call_observer observer;
    struct gs_controls controls;
    uv_timer_t turn; /* runs while the controls have requests */
    struct gs_node_advance {
        uint64_t target_ms; /* 0 unless the clock is advancing */
        uint64_t commit;    /* for gs_skip_is_stored */
        uint64_t moved_ms;  /* the monotonic time at which the clock last moved */
        uint32_t stops;
    } advance;
    struct gs_gateway *gateway;
    struct gs_transport *transport;
    struct gs_store_thread *store;
    struct gs_background_pool jobs; /* stops and frees the jobs below that run on the thread pool */
    struct gs_note_place notes;     /* its store is valid only during a recovery */
    struct gs_note_list notes_before_cut;
    bool has_early_notes;            /* the log is empty, so a snapshot may replace the core without a recovery */
    struct gs_note_list early_notes; /* all notes, for the core that would then follow */
    struct gs_disk_room *disk;
    struct gs_backup_watch *backups;
    struct gs_book_keeper *books; /* NULL: the engine has no reporting tables */
    struct gs_request_keeper *requests;
    struct gs_rebuilder *rebuilder;
    struct gs_loader *loader;
    struct gs_memory_budget memory;
    struct gs_memory_trim trim;
    bool is_nearly_full; /* states and views used most of their memory at the last status update */
    struct gs_sql_states *sql_states;
    struct gs_purger *purger; /* NULL: nobody is told */
    struct gs_remover *remover;
    struct gs_subject_remover subject_remover;
    gs_hlc subject_cutoff; /* the time of the latest erasure of a subject, or 0 */
    struct gs_healer *healer;
    struct gs_verifier *verifier;
    struct gs_sweeper sweeper;
    struct gs_pruner pruner;
    char damage[GS_PROBLEM_DETAIL_MAX]; /* why the last recovery has failed, for GS_DO_GIVE_UP */
    struct gs_evacuator *evacuator;     /* owned, or NULL */
    struct gs_graft *graft;             /* owned, or NULL */
    uint64_t reindexing_until_mono_ms;  /* the index counts as being rebuilt until then */
    struct gs_stager *stager;
    struct {
        struct gs_shared *files; /* owned; for the files of old idempotency keys; NULL with an embedded store */
        struct gs_request_prefetch *prefetch;
        struct gs_store *store; /* borrowed while there is a core, for `set_witness`; NULL: it keeps no witness */
        bool is_witness_set;    /* that store maintains a witness for `witnessed` */
        gs_origin witnessed;
        bool has_numbered; /* `numbered` is the evidence for the next core of this process */
        struct gs_numbered numbered;
    } shared;
    struct {
        struct gs_request_repair repair;
        bool has_list;      /* the store may have the note GS_NOTE_KEY_FILES */
        bool is_rebuilding; /* the recovery replays the whole log, and has stored all of its keys so far */
    } keys;
    struct gs_last_write_file *last_write;       /* owned; NULL if the store keeps nothing */
    struct gs_last_run *last_run;                /* owned; NULL: there is none */
    bool witness_sought;                         /* … and was looked for */
    const char *unwitnessed;                     /* why there is none, until that is logged */
    uint64_t snapshot_chunks, snapshots_refused; /* by earlier cores */
    struct gs_core *successor;                   /* owned; the core that begins with a snapshot, or NULL */
    struct gs_vector stored_before;              /* by the previous core, until the next one starts; owned */
    uint32_t named_origins;                      /* of this core's log, whose names the analytics have */
    struct gs_troubles troubles;
    struct gs_relatives relatives;
    uint64_t log_healed; /* records */
    struct gs_suspicion suspicion;
    struct {
        bool is_tentative; /* nothing was written since the split, so the store can still become another shard */
        bool must_finish;  /* gs_split_finish is still to be called */
    } split;
    char store_name[16];
    uint64_t store_went_back;          /* how often the store had lost acknowledged records */
    struct gs_wake wake;               /* by threads that have commands */
    uv_timer_t timer;                  /* the core's next deadline */
    uv_timer_t gather;                 /* runs while writes collect in the gateway's queue */
    bool gather_timed_out;             /* since the last commit */
    uv_timer_t status;                 /* refreshes what /health shows */
    bool is_draining;                  /* after the previous step */
    uv_timer_t retry;                  /* the next attempt to recover */
    uint64_t retry_ms;                 /* after which it comes */
    uv_timer_t grace;                  /* for a store that is away */
    uint64_t verify_runs, verified_ms; /* as last seen; 0: never */
    struct gs_failure failure;         /* passes from one core to the next */
    struct gs_cut cut;                 /* for GS_MARK_CUT */
    struct gs_vector unreplicated;     /* owned; likewise */
    struct {
        uint64_t commit; /* its number; 0: none is measured */
        uint64_t begun_ms;
        size_t bytes;
    } measured; /* what the store needs for one, for gs_gateway_committed */
    struct {
        uv_async_t changed;   /* by the thread of the lease; `data` is NULL without GS_STANDBY */
        uint64_t takeover_ms; /* when the process obtained the lease */
        uint64_t opened_ms;   /* when it first recovered from the store; 0: not yet */
        bool is_linked;       /* the transport is not paused */
    } standby;
    uint64_t links[GS_CORE_PEERS_MAX]; /* that are up */
    char link_regions[GS_CORE_PEERS_MAX][GS_REGION_NAME_MAX + 1];
    struct gs_peer_reporter reporter;
    uint32_t link_count;
    uint32_t closing; /* parts other than the transport that are not closed yet */
    void (*closed)(void *context);
    void *closed_context;
};

/* node.c */
/* Ends the node for good; `reason` is for its owner. */
void gs_node_fail(struct gs_node *node, const char *reason);
/* Steps the core, if there is one, and carries out its update. Returns the update's `queued_taken`. */
uint32_t gs_node_step(struct gs_node *node, struct gs_core_event *event);

/* node_commands.c */
/* Submits the commands that are queued in the gateway; the callback of `wake`. */
void gs_node_on_wake(uv_poll_t *poll, int status, int events);
/* Lets the next writes collect in the gateway (gather.h). Call it before the commands of a commit are answered. */
void gs_node_gather_writes(struct gs_node *node);

/* node_controls.c */
/* Begins to carry out the requests in `controls`, if there are any. */
void gs_node_poll_controls(struct gs_node *node);

/* node_free.c */
/* Reports that one of the parts counted in `closing` has closed. The last report may free the node. */
void gs_node_part_closed(void *context);
/* The same for the transport, which is not counted, so that a successor does not wait for an unreachable peer. */
void gs_node_transport_closed(void *context);

/* node_links.c */
int gs_node_start_transport(struct gs_node *node, struct gs_problem *problem);
void gs_node_ask_reports(struct gs_node *node, const struct gs_node_status *status);
void gs_node_hear_report(struct gs_node *node, uint64_t link_id, struct gs_slice bytes);
void gs_node_drop_links(struct gs_node *node);

/* node_store.c */
struct gs_store_callbacks gs_node_store_callbacks(struct gs_node *node);

/* node_recover.c */
/* Recovers a core from `opened`, which it takes, and starts the store thread. If `opened` is NULL, it opens the store
 * first. The core stays NULL if the log must be repaired. */
int gs_node_start_store(struct gs_node *node, struct gs_store *opened, struct gs_problem *problem);

/* node_actions.c */
/* Carries out an action of the recovery machine, except those that need data which only the event has. */
void gs_node_act(struct gs_node *node, enum gs_recovery_action action);
/* Reports that the core has requested a reload, and carries out the result. */
void gs_node_end_core(struct gs_node *node);

/* node_generation.c */
/* Call it before the core is freed. */
void gs_node_end_generation(struct gs_node *node);
/* Call it when a new core's start has been published. */
void gs_node_begin_generation(struct gs_node *node);

/* node_keys.c */
/* Starts the job that verifies and repairs the files of old idempotency keys. */
void gs_node_watch_keys(struct gs_node *node, struct gs_old_requests *requests);
/* For gs_recovery_notes. Writes a file, and uploads it if the store has copies. */
int gs_node_remember(void *context, struct gs_slice entries);
/* Passes the list of the files to the store thread. Call it before a core learns that a file is stored. */
int gs_node_list_keys(struct gs_node *node);
/* Before a core is recovered: repairs the listed files as far as possible, and sets `keys.is_rebuilding`. */
int gs_node_check_keys(struct gs_node *node, struct gs_store *store, struct gs_problem *problem);
/* Afterward: deletes the files whose keys were rebuilt, or the unreadable ones if the operator accepts their loss. */
int gs_node_settle_keys(struct gs_node *node, struct gs_problem *problem);

/* node_notes.c */
/* Passes the update's commit, if it has one, and its notes to the store thread. Errors as gs_store_thread_commit. */
int gs_node_commit(struct gs_node *node, struct gs_update *update);
/* The next three functions belong to a recovery. This one commits the notes on which a pending cut relies. */
int gs_node_store_notes_before_cut(struct gs_node *node, struct gs_problem *problem);
/* Migrates and verifies the notes (node/store/note_migration.h), and logs what was found. */
int gs_node_settle_notes(struct gs_node *node, struct gs_problem *problem);
/* For gs_recovery_notes. */
int gs_node_visit_notes(void *context, gs_notes_fn visit, void *visit_context, struct gs_problem *problem);
/* The same for the core that follows a snapshot, while the store belongs to its thread. */
int gs_node_visit_early_notes(void *context, gs_notes_fn visit, void *visit_context, struct gs_problem *problem);

/* node_identity.c */
/* For a store that was just opened: checks that the node may serve it, and adopts its lineage. */
int gs_node_bind_store(struct gs_node *node, struct gs_store *store, struct gs_problem *problem);
/* Once the notes are readable: gives the links their cluster id, and opens the witness on tmpfs. */
int gs_node_claim_identity(struct gs_node *node, struct gs_problem *problem);
/* With `split.must_finish`, before an update is carried out: makes the shard final once the core begins to write. */
void gs_node_finish_split(struct gs_node *node, const struct gs_update *update);
/* Explains why the node stops for another one that has its key. */
void gs_node_describe_rival(const struct gs_node *node, struct gs_problem *ret_problem);

/* node_shared.c */
/* Does not connect. */
void gs_node_open_shared(struct gs_node *node, struct gs_old_requests *requests);
void gs_node_close_shared(struct gs_node *node);
/* For a store that was just opened: moves the notes and old idempotency keys to where GS_STANDBY requires them, and
 * reads the witness. */
int gs_node_settle_shared(struct gs_node *node, struct gs_store *store, struct gs_store_witness *ret_witness,
                          struct gs_problem *problem);
/* With GS_STANDBY, uploads the idempotency files that the database lacks. Blocks. `problem` may be NULL. */
int gs_node_push_requests(struct gs_node *node, struct gs_problem *problem);

/* node_evidence.c */
/* Fills in the evidence from which a new core decides whether it continues the incarnation. */
void gs_node_read_evidence(const struct gs_node *node, const struct gs_store_witness *witness,
                           struct gs_core_config *config);
/* Records that evidence after a step, before anything of the step is stored or sent. `is_stored`: the step has started
 * the core or completed a commit. `has_commit`: it has begun one. */
void gs_node_record_evidence(struct gs_node *node, bool is_stored, bool has_commit);
/* For a recovered core: returns GS_EINVAL if the witness shows that another region uses this very database. */
int gs_node_check_owner(const struct gs_node *node, const struct gs_core *core, const struct gs_store_witness *witness,
                        struct gs_problem *problem);
/* Logs and counts that the store has lost acknowledged records. */
void gs_node_report_loss(struct gs_node *node);
/* Does so if the core that has just started has found such a loss. */
void gs_node_report_start(struct gs_node *node);

/* node_snapshot.c */
/* What an update says of a snapshot: what is to be kept of it, and its installation. */
void gs_node_carry_out_snapshot(struct gs_node *node, struct gs_update *update);
/* For the stager: the store begins with a snapshot, or not. */
void gs_node_on_installed(void *context, int error);

/* node_insight.c */
/* What it counts events with, as the gateway's. */
void gs_node_open_insight(struct gs_node *node);
/* The core has begun, or has heard what became of a commit. */
void gs_node_tell_insight(struct gs_node *node, const struct gs_core_event *event);

/* node_heal.c */
struct gs_healer *gs_node_new_healer(struct gs_node *node);
/* Looks for damage in the log and heals it, if the engine can. */
void gs_node_heal(struct gs_node *node);
/* What may have met damage, or waits for it to be healed, is looked after now and then. */
void gs_node_look_after_log(struct gs_node *node);

/* node_cache.c */
enum { GS_NODE_REDIS_EXPIRY_S = 7 * 24 * 3600 };
/* Divides the first cache level anew; called several times a second. */
void gs_node_share_room(struct gs_node *node, const struct gs_core_stats *core, uint64_t resident_bytes);
void gs_node_on_loaded(void *context, const struct gs_core_loaded *items, uint32_t count);
int gs_node_open_redis(struct gs_node *node, struct gs_problem *problem);

/* node_standby.c */
/* With GS_STANDBY, replaces the first gs_node_start_store: pauses the transport and waits for the lease. GS_EIO. */
int gs_node_stand_by(struct gs_node *node, struct gs_problem *problem);
/* Stops following the lease. If there is one, this counts a part in `closing`, and `closed` is called for it. */
void gs_node_leave_lease(struct gs_node *node, uv_close_cb closed);
/* gs_node_start_store, during which the lease is renewed although the loop is blocked. */
int gs_node_recover_with_lease(struct gs_node *node, struct gs_store *opened, struct gs_problem *problem);
/* Fails the node, and returns true, if `error` occurred during a takeover and would also end an ordinary start,
 * or if a standby can avoid a blocked migration. Reports other lasting failures of a takeover to the lease. */
bool gs_node_gives_up_takeover(struct gs_node *node, int error, const struct gs_problem *problem);
/* Whether the node may exchange messages with peers now. Pauses or resumes the transport accordingly. */
bool gs_node_may_link(struct gs_node *node);
/* Before a command is answered: fails a durable write that needed no commit, unless the lease is valid. */
void gs_node_fence_answer(const struct gs_node *node, struct gs_command *command);
/* Adjusts a status before it is published. False for a standby, which has no health conditions. */
bool gs_node_add_lease_status(struct gs_node *node, struct gs_node_status *status);
/* After a status was published: reports that the loop is running, and completes a takeover. */
void gs_node_follow_status(struct gs_node *node, const struct gs_node_status *status);

/* node_status.c: what /health and /metrics show; a timer of the node. */
void gs_node_on_status(uv_timer_t *timer);

#endif
