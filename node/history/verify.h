/* Verifying a store, all of it: every record's checksum, form, chain, deps, signature and detached data; the index over
 * the log; every kept state against the log's own deltas. Where old records are gone (node/store/log/base.h), chains go
 * on from the heads at the base, and aggregates from the oldest kept state after what is gone. A month of events that
 * was dropped from the index is told, and is no finding. Reads only, and goes on after damage, so that one run names
 * all of it.
 *
 * The rebuilt states take at most a quarter of the process's memory budget (node/store/cache_budget.h). Those that do
 * not fit wait in a temporary file (verify_memory.h), so the log is read once, and the findings do not depend on the
 * budget. Each aggregate also has an entry of about 280 bytes, in which sums of hashes stand for its index entries and
 * its vector clock. A finding in the index or in a state's marks names the remedy (verify_repair.h).
 *
 * A run can rely on a prefix that an earlier run has verified. It still checks the checksums, the chains and the index
 * of those records, and the hashes of their checkpointed states. It omits their signatures, and begins each replay with
 * the newest state of the prefix. If the chains show that the log has other events there, the run starts over and is
 * complete. */
#ifndef GS_NODE_HISTORY_VERIFY_H
#define GS_NODE_HISTORY_VERIFY_H

#include "gossip/trust.h"
#include "node/base/shard.h"
#include "node/store/engine.h"
#include "node/store/history.h"
#include "node/store/last_backup.h"

#include <globalstate/error.h>

enum { GS_VERIFY_NAMED_MAX = 1000 /* findings that are named; all are counted */ };

/* Events that the index had and people have dropped, all of a month; the log has them. */
struct gs_verify_month {
    char name[8]; /* 2026-01 */
    uint64_t events;
};

/* Zero-initialise; gs_verify_report_close frees. */
struct gs_verify_report {
    uint64_t records;
    uint64_t events;
    uint64_t origins;
    uint64_t aggregates;
    uint64_t states;  /* kept states compared */
    uint64_t indexed; /* records that the index covers */
    uint64_t base;    /* the record after which the log is whole; before it some may be gone. 0: all of it is */
    uint64_t gone;    /* records that are */
    struct gs_verify_month *dropped; /* owned; in the order of their first events here */
    uint32_t dropped_count, dropped_capacity;
    uint64_t findings;          /* things that are wrong */
    bool lacks_key;             /* the trust file lacks the key of some records, which is a finding but no damage */
    bool has_damaged_records;   /* some are missing, or do not match their checksums */
    bool has_damaged_states;    /* some checkpointed states do not match their hashes */
    struct gs_buffer named;     /* one line each: "record 17: …" */
    struct gs_problem obstacle; /* set if the run failed because of its temporary file */
    struct gs_verified_prefix verified; /* for a later run; valid only if there are no findings */
    uint64_t verified_earlier;          /* the end of the prefix on which this run has relied, or 0 */
};
void gs_verify_report_close(struct gs_verify_report *report);

#define GS_VERIFY_REMEDY "; to repair this, stop the node and run globalstate verify --store URL --repair"
#define GS_VERIFY_LACKS_KEY \
    "the trust file is missing the key of a region whose batches are in the log; correct it, and repeat the command"

struct gs_verify {
    const struct gs_store_engine *engine; /* of the reader */
    struct gs_history_reader *reader;     /* between begin and end */
    const struct gs_trust *trust;         /* NULL: signatures are not checked */
    uint64_t checkpoint_low; /* checkpointed states must include all events up to this position; 0: not checked */
    struct gs_shard scope;   /* of the checkpoint; for aggregates outside it, only the log and the index are checked */
    uint64_t settled;        /* the node will checkpoint no further state at this position or an earlier one */
    struct gs_verified_prefix earlier; /* zero for a complete verification */
    const char *temporary_directory;   /* NULL: the system's */
    /* Called after each record. */
    void (*progress)(void *context, uint64_t done);
    void *context;
};

/* 0 when all was looked at, whatever was found; GS_EIO when it could not be. */
int gs_verify_run(const struct gs_verify *verify, struct gs_verify_report *ret_report);

#endif
