/* From a store to a core: what was kept, and the log after it. It may take minutes, and tells the service manager each
 * second that it gets on (notify.h). */
#ifndef GS_NODE_SERVE_RECOVERY_H
#define GS_NODE_SERVE_RECOVERY_H

#include "node/core/core.h"
#include "node/store/notes.h"
#include "node/store/store.h"

struct gs_recovery_report {
    bool used_kept;         /* the start did not begin at the first record */
    char damage[240];       /* what of the kept states was damaged and is forgotten; empty: nothing */
    bool lacks_states;      /* the recovery failed, and the log is truncated, so it cannot rebuild the states */
    bool lacks_keys;        /* it succeeded without some idempotency keys, for the same reason */
    struct gs_head invalid; /* after a failed replay of the whole log: gs_core_invalid_batch */
};

/* Where a core's notes are, and where the requests go that are too many for its memory (update.requests). */
struct gs_recovery_notes {
    int (*visit)(void *context, gs_notes_fn visit, void *visit_context, struct gs_problem *problem);
    int (*remember)(void *context, struct gs_slice entries); /* 0 or GS_E…; NULL: they are forgotten */
    void *context;
    bool has_verifier; /* the states may stay unread even if the log is truncated (node/core/cold/scan.h) */
    bool may_postpone; /* they may stay unread even if they have changed (node/core/cold/redo.h) */
};

/* Makes a core from what `store` holds; it is not started yet. What was kept and does not match its hash, or its log,
 * is named in the report, forgotten, and rebuilt from the log. A record of the log that is damaged ends the recovery:
 * the problem names it. It may update the history index, so the store's thread must not be running. `notes` may be
 * NULL. GS_ECORRUPT, GS_EUNTRUSTED, GS_ESTORE, GS_EIO, GS_ENOMEM (no thread). */
int gs_recover_core(struct gs_store *store, const struct gs_core_config *config, const struct gs_recovery_notes *notes,
                    struct gs_core **ret_core, struct gs_recovery_report *ret_report, struct gs_problem *problem);

/* The same for a store into which a snapshot is being installed (stage.h), from the summaries in `staged`, which is
 * only read. The store is not used. After an error, the caller recovers from the store instead. */
int gs_recover_installed(const struct gs_core_config *config, const struct gs_recovery_notes *notes,
                         const struct gs_core_install *install, struct gs_staged *staged, struct gs_core **ret_core,
                         struct gs_problem *problem);

/* Makes a core that ignores the log, and accepts no writes while it fetches a snapshot. */
int gs_recover_empty(const struct gs_core_config *config, const struct gs_recovery_notes *notes,
                     struct gs_core **ret_core, struct gs_problem *problem);

#endif
