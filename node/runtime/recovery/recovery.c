#include "node/runtime/recovery/recovery.h"

#include "node/base/clock.h"
#include "node/core/cold/redo.h"
#include "node/core/cold/scan.h"
#include "node/core/log/base.h"
#include "node/core/log/checkpoint.h"
#include "node/core/log/keeping.h"
#include "node/core/recover.h"
#include "node/core/snapshot/giving.h"
#include "node/core/snapshot/left_behind.h"
#include "node/core/state/expiry.h"
#include "node/model/split.h"
#include "node/runtime/health/notify.h"
#include "node/runtime/recovery/census.h"
#include "node/runtime/recovery/gains_reader.h"
#include "node/runtime/recovery/kept_reader.h"
#include "node/runtime/recovery/spill.h"
#include "node/runtime/recovery/store_look.h"
#include "node/runtime/snapshot/stage.h"

#include <stdio.h>
#include <string.h>

enum { BEAT_STEPS = 8, BEAT_MS = 1000, INDEX_SLICE_EVENTS = 4096 };
enum { FIRST_SEEN = 1 }; /* a visitor ends the walk after its first item */
enum { MUST_SPILL = 2 }; /* a visitor pauses the replay */

struct recovery {
    const struct gs_core_config *config;
    const struct gs_recovery_notes *notes;
    struct gs_core *core;
    uint64_t low;
    uint64_t at; /* the record that is being replayed */
    struct gs_recovery_report *report;
    uint64_t steps, beat_ms;
    struct gs_spill spill;
    struct gs_problem *problem; /* for a note that the core rejects */
};

/* The loop waits for a recovery, which may take longer than the service manager has patience with a node that hangs. */
static void beat(void *context) {
    struct recovery *recovery = context;
    if (++recovery->steps % BEAT_STEPS == 0 && gs_mono_ms() - recovery->beat_ms >= BEAT_MS) {
        recovery->beat_ms = gs_mono_ms();
        gs_notify("WATCHDOG=1");
    }
}

/* Time is of no matter before START, but for what is too old to be remembered. */
static int step(struct recovery *recovery, struct gs_core_event event) {
    struct gs_update update = {0};
    event.now_ms = recovery->config->now_ms;
    int error = gs_core_step(recovery->core, &event, &update);
    if (error == 0 && update.requests.length > 0) {
        struct gs_slice entries = gs_slice_make(update.requests.bytes, update.requests.length);
        const struct gs_recovery_notes *notes = recovery->notes;
        int kept = notes != NULL && notes->remember != NULL ? notes->remember(notes->context, entries) : 0;
        error = gs_core_step(
            recovery->core,
            &(struct gs_core_event){.type = GS_CORE_REMEMBERED, .now_ms = event.now_ms, .remembered = kept}, &update);
    }
    gs_update_clear(&update);
    beat(recovery);
    return error;
}

/* The error must not be GS_ECORRUPT, which would start a repair of the log. */
static int on_note(void *context, const char *name, struct gs_slice bytes) {
    struct recovery *recovery = context;
    const int error =
        step(recovery, (struct gs_core_event){.type = GS_CORE_NOTE, .note = {.name = name, .bytes = bytes}});
    if (error == GS_ECLUSTER) { /* an empty log does not show its cluster */
        return gs_problem_set(recovery->problem, error, NULL,
                              "the note %s belongs to another cluster; correct GS_CLUSTER or GS_SHARD", name);
    }
    return error == 0
               ? 0
               : gs_problem_set(recovery->problem, GS_EINVAL, NULL,
                                "the note %s is damaged%s; see docs/operations/runbook.md, \"Metadata is damaged\"",
                                name, error == GS_EUNTRUSTED ? ", or its key is not trusted" : "");
}

static int on_record(void *context, uint64_t position, struct gs_slice record) {
    struct recovery *recovery = context;
    recovery->at = position;
    return step(recovery, (struct gs_core_event){.type = GS_CORE_RECOVER, .record = record});
}

static int on_checkpoint(void *context, uint64_t low, uint64_t position, struct gs_slice core) {
    struct recovery *recovery = context;
    recovery->low = low;
    return step(recovery, (struct gs_core_event){.type = GS_CORE_RESTORE,
                                                 .restore = {.low = low, .position = position, .bytes = core}});
}

static int on_entries(void *context, enum gs_keep_journal journal, uint64_t first, uint64_t last,
                      struct gs_slice entries) {
    return step(
        context,
        (struct gs_core_event){
            .type = GS_CORE_RESTORE,
            .restore = {.is_journal = true, .journal = journal, .first = first, .last = last, .bytes = entries}});
}

static int on_states(void *context, const struct gs_keep_state *states, uint32_t count) {
    return step(context,
                (struct gs_core_event){.type = GS_CORE_RESTORE, .restore = {.states = states, .state_count = count}});
}

/* A new core that knows the notes. */
static int begin(struct recovery *recovery, const struct gs_recovery_notes *notes, struct gs_problem *problem) {
    recovery->low = 0;
    recovery->notes = notes;
    recovery->problem = problem;
    int error = gs_core_new(recovery->config, &recovery->core);
    if (error != 0) {
        return gs_problem_set(problem, error, NULL, "%s", gs_error_message(error));
    }
    return notes != NULL ? notes->visit(notes->context, on_note, recovery, problem) : 0;
}

static int restore_base(struct recovery *recovery, const struct gs_vector *heads, uint64_t position, gs_hlc clock) {
    return step(recovery,
                (struct gs_core_event){.type = GS_CORE_RESTORE,
                                       .restore = {.base = heads, .position = position, .base_clock = clock}});
}

/* What was kept: 0, GS_ENOTFOUND, or why it is of no use. */
static int restore(struct recovery *recovery, struct gs_store *store, struct gs_problem *damage) {
    const struct gs_base *base = &store->log_base;
    /* A damaged state must be found while the log can still rebuild it. */
    const bool must_verify = base->position > 0 || gs_base_matters(recovery->core);
    const bool may_defer = recovery->notes != NULL && recovery->notes->has_verifier;
    const struct gs_kept_taker taker = {.context = recovery,
                                        .checkpoint = on_checkpoint,
                                        .entries = on_entries,
                                        .states = on_states,
                                        .marks_suffice =
                                            recovery->config->fetch != NULL && (!must_verify || may_defer)};
    int error = 0;
    if (base->position > 0) {
        error = restore_base(recovery, &base->heads, base->position, base->clock);
    }
    if (error != 0) {
        return error;
    }
    error = store->methods->visit_kept != NULL ? gs_kept_read(store, &taker, damage) : GS_ENOTFOUND;
    if (error == 0 && must_verify && taker.marks_suffice) {
        gs_scan_begin(recovery->core);
    }
    const char *mismatch = error == 0 ? gs_checkpoint_mismatch(recovery->core) : NULL;
    return mismatch != NULL ? gs_problem_set(damage, GS_ECORRUPT, NULL, "%s", mismatch) : error;
}

static int replay(struct recovery *recovery, struct gs_store *store) {
    recovery->at = 0;
    return recovery->low == 0 ? store->methods->replay(store, on_record, recovery)
                              : store->methods->replay_after(store, recovery->low, on_record, recovery);
}

static int on_rebuilt_record(void *context, uint64_t position, struct gs_slice record) {
    const struct recovery *recovery = context;
    const int error = on_record(context, position, record);
    return error == 0 && gs_spill_is_due(&recovery->spill, recovery->core) ? MUST_SPILL : error;
}

/* Replays the whole log into a core that has restored no checkpoint. */
static int rebuild(struct recovery *recovery, struct gs_store *store) {
    if (recovery->config->fetch == NULL || store->methods->keep == NULL) {
        return replay(recovery, store);
    }
    recovery->at = 0;
    recovery->spill = gs_spill_make();
    int result = store->methods->replay(store, on_rebuilt_record, recovery);
    while (result == MUST_SPILL) {
        result = gs_spill_run(&recovery->spill, recovery->core, store, beat, recovery);
        result = result != 0 ? result : store->methods->replay_after(store, recovery->at, on_rebuilt_record, recovery);
    }
    return result;
}

static int name_damage(const struct recovery *recovery, int error, struct gs_problem *problem) {
    const char *cause = error == GS_EUNTRUSTED ? GS_STORE_UNTRUSTED : gs_error_message(error);
    if (error == GS_ECORRUPT) {
        return gs_problem_set(problem, error, NULL, "the log is damaged at or after record %llu: %s",
                              (unsigned long long)(recovery->at > 0 ? recovery->at : recovery->low + 1), cause);
    }
    return gs_problem_set(problem, error, NULL, "%s", cause);
}

/* Where records are gone, the kept states are the only copy here. */
static int name_loss(const struct gs_store *store, const struct gs_problem *damage, struct gs_problem *problem) {
    return gs_problem_set(problem, GS_ECORRUPT, NULL,
                          "%s, and the log begins after record %llu, so only a snapshot from another region or a "
                          "backup can repair the store",
                          damage->detail[0] != '\0' ? damage->detail : "the checkpointed states do not match the log",
                          (unsigned long long)store->log_base.position);
}

/* Whether an error says that what was kept is of no use, rather than that nothing can be read. */
static bool is_damage(int error) {
    return error == GS_ECORRUPT || error == GS_EVERSION || error == GS_EFORMAT || error == GS_ETOOBIG ||
           error == GS_EGONE;
}

static int on_checkpointed_record(void *context, uint64_t position, struct gs_slice record) {
    const struct recovery *recovery = context;
    return position <= gs_keep_restored_position(recovery->core) ? on_record(context, position, record) : 0;
}

static int take_scope(void *context, uint64_t low, uint64_t position, struct gs_slice core) {
    struct gs_manifest_check check;
    (void)low;
    (void)position;
    (void)gs_manifest_check_begin(&check, core);
    *(struct gs_shard *)context = check.scope;
    return FIRST_SEEN;
}

/* Reads the scope of the checkpoint, without any of its rows. */
static int read_scope(struct gs_store *store, struct gs_shard *ret_scope, struct gs_problem *damage) {
    const struct gs_kept_visitor visitor = {.context = ret_scope, .checkpoint = take_scope};
    struct gs_history_reader *reader = NULL;
    int error = store->methods->open_history(store, &reader);
    if (error != 0) {
        return error;
    }
    error = reader->methods->begin(reader);
    if (error == 0 && reader->methods->visit_kept != NULL) {
        error = reader->methods->visit_kept(reader, &(struct gs_log_span){.last = UINT64_MAX}, &visitor, damage);
    }
    reader->methods->end(reader);
    reader->methods->close(reader);
    return error == FIRST_SEEN ? 0 : error;
}

/* A truncated log relies on the checkpoint's attestation. One from before a split includes foreign aggregates, so a
 * temporary core with that scope verifies it. This runs first, so that the two cores do not need memory at once. */
static int verify_inherited(const struct gs_core_config *own, const struct gs_recovery_notes *notes,
                            struct gs_store *store, struct gs_problem *damage) {
    struct gs_core_config config = *own;
    int error = own->is_successor && store->log_base.position > 0 ? read_scope(store, &config.shard, damage) : 0;
    if (error != 0 || !gs_shard_descends(own->shard, config.shard)) {
        return error;
    }
    config.is_successor = config.shard.count > 0;
    struct gs_recovery_report report = {0};
    struct recovery recovery = {.config = &config, .report = &report};
    const struct gs_recovery_notes only_verifier = {.has_verifier = notes != NULL && notes->has_verifier};
    error = begin(&recovery, NULL, damage);
    recovery.notes = &only_verifier;
    error = error != 0 ? error : restore(&recovery, store, damage);
    error = error != 0 ? error : store->methods->replay_after(store, recovery.low, on_checkpointed_record, &recovery);
    error = error != 0 ? error : gs_checkpoint_verify(recovery.core);
    gs_core_free(recovery.core);
    return error;
}

static int verify(struct recovery *recovery, struct gs_store *store) {
    const int error = gs_checkpoint_verify(recovery->core);
    /* The census needs a complete log. With a truncated one, the attestation has been verified. */
    if (error != 0 || !recovery->report->used_kept || store->log_base.position > 0 ||
        gs_checkpoint_is_verifiable(recovery->core)) {
        return error;
    }
    const struct gs_shard scope = recovery->config->is_successor ? recovery->config->shard : (struct gs_shard){0};
    return gs_census_check(store, scope, gs_checkpoint_census(recovery->core), beat, recovery);
}

static int recover_once(struct gs_store *store, const struct gs_core_config *config,
                        const struct gs_recovery_notes *notes, struct gs_core **ret_core,
                        struct gs_recovery_report *ret_report, struct gs_problem *problem) {
    struct recovery recovery = {.config = config, .report = ret_report};
    struct gs_problem damage = {0};
    *ret_report = (struct gs_recovery_report){0};
    int error = begin(&recovery, notes, problem);
    if (error == 0) {
        int kept = verify_inherited(config, notes, store, &damage);
        kept = kept != 0 ? kept : restore(&recovery, store, &damage);
        ret_report->used_kept = kept == 0;
        if (kept == 0 && notes != NULL && notes->may_postpone) {
            gs_redo_allow(recovery.core);
        }
        error = kept == GS_ENOTFOUND ? rebuild(&recovery, store) : kept == 0 ? replay(&recovery, store) : kept;
        error = error == 0 ? verify(&recovery, store) : error;
        if (error != 0 && is_damage(error) && store->log_base.position > 0) {
            ret_report->lacks_states = true;
            error = name_loss(store, &damage, problem);
        } else if (error != 0 && is_damage(error) && kept != GS_ENOTFOUND) {
            snprintf(ret_report->damage, sizeof ret_report->damage, "%s",
                     damage.detail[0] != '\0' ? damage.detail : "the checkpointed states do not match the log");
            ret_report->used_kept = false;
            gs_core_free(recovery.core);
            error = begin(&recovery, notes, problem);
            error = error == 0 ? rebuild(&recovery, store) : error;
            error = error == 0 && !recovery.spill.has_begun ? store->methods->forget_kept(store) : error;
        }
        if (error == GS_ECORRUPT && !ret_report->lacks_states) {
            ret_report->invalid = gs_core_invalid_batch(recovery.core);
        }
    }
    if (error == 0) {
        gs_gains_read(store, recovery.core, beat, &recovery);
    }
    if (error != 0) {
        gs_core_free(recovery.core);
        return problem->code != 0 ? error : name_damage(&recovery, error, problem);
    }
    ret_report->lacks_keys = gs_checkpoint_lacks_keys(recovery.core);
    *ret_core = recovery.core;
    return 0;
}

static int index_whole_log(struct gs_store *store) {
    struct recovery recovery = {0};
    bool more = true;
    int error = 0;
    while (error == 0 && more) {
        error = store->methods->project(store, INDEX_SLICE_EVENTS, &more);
        beat(&recovery);
    }
    return error;
}

/* A damaged checkpointed state is rebuilt through the history index. That fails with GS_ESTORE while the index is
 * behind, and no other thread updates the index until the recovery has succeeded. */
int gs_recover_core(struct gs_store *store, const struct gs_core_config *config, const struct gs_recovery_notes *notes,
                    struct gs_core **ret_core, struct gs_recovery_report *ret_report, struct gs_problem *problem) {
    int error = recover_once(store, config, notes, ret_core, ret_report, problem);
    if (error != GS_ESTORE) {
        return error;
    }
    const int index_error = index_whole_log(store);
    if (index_error != 0 && index_error != GS_ECORRUPT) {
        return error;
    }
    *problem = (struct gs_problem){0};
    error = recover_once(store, config, notes, ret_core, ret_report, problem);
    if (error == GS_ESTORE && index_error == GS_ECORRUPT) {
        *problem = (struct gs_problem){0};
        return gs_problem_set(problem, GS_ECORRUPT, NULL,
                              "the log is damaged after record %llu, so a damaged checkpoint cannot be rebuilt from it",
                              (unsigned long long)store->projected);
    }
    return error;
}

int gs_recover_installed(const struct gs_core_config *config, const struct gs_recovery_notes *notes,
                         const struct gs_core_install *install, struct gs_staged *staged, struct gs_core **ret_core,
                         struct gs_problem *problem) {
    struct gs_recovery_report report = {0};
    struct recovery recovery = {.config = config, .report = &report};
    struct gs_besides besides;
    int error = begin(&recovery, notes, problem);
    error = error != 0 ? error : restore_base(&recovery, &install->heads, GS_STAGE_POSITION, install->clock);
    error =
        error != 0 ? error : gs_besides_read(gs_slice_make(install->besides.bytes, install->besides.length), &besides);
    error = error != 0 ? error : on_note(&recovery, GS_NOTE_REMAINS, besides.remains); /* it is not stored yet */
    error = error != 0 ? error : on_checkpoint(&recovery, GS_STAGE_POSITION, GS_STAGE_POSITION, besides.checkpoint);
    for (int i = 0; error == 0 && i < GS_KEEP_JOURNALS; i++) {
        if (besides.journals[i].last >= besides.journals[i].first) {
            error = on_entries(&recovery, (enum gs_keep_journal)i, besides.journals[i].first, besides.journals[i].last,
                               besides.journals[i].entries);
        }
    }
    if (error == 0) {
        error = step(&recovery, (struct gs_core_event){.type = GS_CORE_RESTORE,
                                                       .restore = {.staged = staged, .position = GS_STAGE_POSITION}});
    }
    if (error != 0) {
        gs_core_free(recovery.core);
        return problem->code != 0 ? error : name_damage(&recovery, error, problem);
    }
    *ret_core = recovery.core;
    return 0;
}

int gs_recover_empty(const struct gs_core_config *config, const struct gs_recovery_notes *notes,
                     struct gs_core **ret_core, struct gs_problem *problem) {
    struct recovery recovery = {.config = config};
    int error = begin(&recovery, notes, problem);
    error = error != 0 ? error : on_note(&recovery, GS_NOTE_STALE, gs_slice_make("\1", 1));
    if (error != 0) {
        gs_core_free(recovery.core);
        return error;
    }
    *ret_core = recovery.core;
    return 0;
}
