/* One peer of a sync job, from the wait for its link to its verdict. */
#include "node/core/compare/verify.h"
#include "node/core/jobs/jobs.h"
#include "node/core/jobs/private.h"
#include "node/core/log/base.h"
#include "node/core/peers/peer.h"
#include "node/core/peers/sync.h"
#include "node/core/replica.h"
#include "node/core/snapshot/behind.h"
#include "node/core/snapshot/bootstrap.h"

#include <stdio.h>
#include <string.h>

enum {
    BACKLOG_EVENTS = GS_COMPARE_BEYOND_MAX / 8, /* a larger gap is closed before a comparison */
    BURST_BYTES = 6 << 20,                      /* exceeds what arrives before a rate limit takes effect */
    STALLED_MS = 15000,                         /* without progress, after which a verification compares anyway */
    EXCHANGE_PERCENT = 95                       /* the share of a backlog in the progress */
};

static bool verifies(const struct gs_job *job) {
    return job->mode == GS_SYNC_VERIFY || job->mode == GS_SYNC_FULL;
}

/* Counts the events that only one of the two regions has now. */
static uint64_t count_gap(const struct gs_core *core, const struct gs_peer_state *link) {
    return gs_vector_lacking(&core->log.stored, &link->told) + gs_vector_lacking(&link->told, &core->log.stored);
}

static int end_peer(struct gs_core *core, struct gs_sync_peer *peer, enum gs_sync_status status) {
    peer->status = status;
    peer->stage = GS_SYNC_OVER;
    peer->ended_mono_ms = core->mono_ms;
    return 0;
}

static int fail_peer(struct gs_core *core, struct gs_sync_peer *peer, const char *reason) {
    snprintf(peer->error, sizeof peer->error, "%s", reason);
    return end_peer(core, peer, GS_SYNC_FAILED);
}

static int begin_compare(struct gs_core *core, const struct gs_job *job, struct gs_sync_peer *peer,
                         const struct gs_peer_state *link, struct gs_update *update) {
    bool again = peer->stage == GS_SYNC_COMPARE;
    struct gs_verify *verify = again ? &peer->recheck : &peer->found;
    const bool exchanged = job->mode == GS_SYNC_DELTA || job->mode == GS_SYNC_BOOTSTRAP;
    verify->drill = !exchanged && (!again || job->type_count > 0); /* the roots also cover other types */
    verify->mend = !exchanged;
    verify->types = job->types;
    verify->type_count = job->type_count;
    peer->stage = again ? GS_SYNC_RECHECK : GS_SYNC_COMPARE;
    int error = gs_verify_begin(core, verify, link->id, &link->key, !exchanged, update);
    return error == GS_EOVERLOADED ? fail_peer(core, peer, "too many comparisons are running in this region") : error;
}

/* Of the regions that are linked, the one that follows by name, or the first one. */
static struct gs_peer_state *next_region(struct gs_core *core, const char *region) {
    struct gs_peer_state *next = NULL;
    struct gs_peer_state *first = NULL;
    for (uint32_t i = 0; i < core->peers.count; i++) {
        struct gs_peer_state *peer = &core->peers.list[i];
        bool later = strcmp(peer->region, region) > 0;
        next = peer->heard && later && (next == NULL || strcmp(peer->region, next->region) < 0) ? peer : next;
        first = peer->heard && (first == NULL || strcmp(peer->region, first->region) < 0) ? peer : first;
    }
    return next != NULL ? next : first;
}

/* Whose log is looked at: the region that gave the snapshot, or after a while without it any that is linked. NULL: it
 * is waited for; what is shown later is shown as well. */
static struct gs_peer_state *log_of_another(struct gs_core *core, const struct gs_sync_peer *peer) {
    uint64_t since_ms = peer->moved_mono_ms > peer->began_mono_ms ? peer->moved_mono_ms : peer->began_mono_ms;
    return core->mono_ms - since_ms < GS_JOB_LINK_WAIT_MS ? NULL : next_region(core, peer->region);
}

static int begin(struct gs_core *core, const struct gs_job *job, struct gs_sync_peer *peer, struct gs_update *update) {
    struct gs_peer_state *link = NULL;
    for (uint32_t i = 0; i < core->peers.count; i++) {
        bool fits = strcmp(core->peers.list[i].region, peer->region) == 0 && core->peers.list[i].heard;
        link = fits ? &core->peers.list[i] : link;
    }
    if (link == NULL && job->mode == GS_SYNC_HISTORY) {
        link = log_of_another(core, peer);
        if (link == NULL) {
            return 0;
        }
        memcpy(peer->region, link->region, sizeof peer->region);
    } else if (link == NULL) {
        return core->mono_ms - peer->began_mono_ms < GS_JOB_LINK_WAIT_MS
                   ? 0
                   : fail_peer(core, peer, "the region is not connected");
    }
    peer->link = link->id;
    peer->base = link->traffic;
    peer->error[0] = '\0';
    if (job->mode == GS_SYNC_HISTORY) {
        peer->stage = GS_SYNC_BEHIND;
        memcpy(peer->first_region, peer->region, sizeof peer->first_region);
        gs_behind_begin(core, &peer->behind);
        return 0;
    }
    gs_vector_copy(&peer->want_here, &link->told);
    gs_vector_copy(&peer->want_there, &core->log.stored);
    if (job->mode != GS_SYNC_BOOTSTRAP) {
        peer->began_mono_ms = core->mono_ms; /* the wait for the link must not affect the estimates */
    }
    const uint64_t gap_max = job->scheduled ? GS_COMPARE_BEYOND_MAX / 2 : BACKLOG_EVENTS;
    if (verifies(job) && count_gap(core, link) <= gap_max) {
        return begin_compare(core, job, peer, link, update);
    }
    peer->stage = GS_SYNC_EXCHANGE;
    peer->moved_mono_ms = core->mono_ms;
    peer->missing_first = peer->missing_last = UINT64_MAX;
    return gs_sync_pull(core, link, true, update);
}

/* How many events of those that were there when this began one of the two sides lacks. */
static uint64_t count_missing(const struct gs_core *core, struct gs_sync_peer *peer, const struct gs_peer_state *link) {
    peer->lacking_here = gs_vector_lacking(&core->log.stored, &peer->want_here);
    peer->lacking_there = gs_vector_lacking(&link->told, &peer->want_there);
    uint64_t missing = peer->lacking_here + peer->lacking_there;
    if (missing != peer->missing_last) {
        peer->missing_last = missing;
        peer->moved_mono_ms = core->mono_ms;
    }
    return missing;
}

/* What a peer says it has it may not give: it is on its way on another link, or nobody takes it any more. So an answer
 * that has moved nothing is no reason to ask again at once, as often as the link can carry it. */
static int ask_on(struct gs_core *core, struct gs_sync_peer *peer, struct gs_peer_state *link,
                  struct gs_update *update) {
    bool moved = peer->missing_last != peer->missing_asked;
    if (!moved && core->mono_ms - peer->asked_mono_ms < GS_JOB_AGAIN_MS) {
        return 0;
    }
    if (!link->pulling) {
        peer->missing_asked = peer->missing_last;
        peer->asked_mono_ms = core->mono_ms;
    }
    return gs_sync_pull(core, link, true, update);
}

/* After a long exchange, the regions can be too far apart again for a comparison. Each repetition must halve the gap.
 */
static bool needs_another_exchange(const struct gs_core *core, const struct gs_sync_peer *peer,
                                   const struct gs_peer_state *link) {
    const uint64_t gap = count_gap(core, link);
    return gap > BACKLOG_EVENTS && gap < peer->missing_first / 2;
}

/* Returns the time without progress, less the pause that a rate limit can impose after a burst. */
static uint64_t idle_time_ms(const struct gs_core *core, const struct gs_sync_peer *peer) {
    const uint64_t rate = peer->lacking_here > 0 ? gs_jobs_rate_limit(core) : 0;
    const uint64_t due_ms = peer->moved_mono_ms + (rate > 0 ? BURST_BYTES * UINT64_C(1000) / rate : 0);
    return core->mono_ms > due_ms ? core->mono_ms - due_ms : 0;
}

static int exchange(struct gs_core *core, const struct gs_job *job, struct gs_sync_peer *peer,
                    struct gs_peer_state *link, struct gs_update *update) {
    uint64_t missing = count_missing(core, peer, link);
    uint64_t here = peer->lacking_here;
    if (peer->missing_first == UINT64_MAX) {
        peer->missing_first = missing;
    }
    if (missing == 0 && needs_another_exchange(core, peer, link)) {
        peer->missing_first = peer->missing_last = UINT64_MAX;
        gs_vector_copy(&peer->want_here, &link->told);
        gs_vector_copy(&peer->want_there, &core->log.stored);
        return 0;
    }
    const uint64_t idle_ms = idle_time_ms(core, peer);
    const bool is_gone = link->has_lost && here > 0 && core->mono_ms - peer->moved_mono_ms >= GS_JOB_GONE_MS;
    /* Replication may be stuck on a damaged state, which only the comparison repairs. */
    if (missing == 0 || (verifies(job) && (is_gone || idle_ms >= STALLED_MS))) {
        return begin_compare(core, job, peer, link, update);
    }
    if (is_gone) {
        return fail_peer(core, peer, GS_JOB_GONE); /* nobody else has brought it meanwhile, either */
    }
    if (idle_ms >= GS_JOB_EXCHANGE_MS) {
        char reason[GS_VERIFY_REASON_SIZE];
        snprintf(reason, sizeof reason, "no progress for one minute, and %llu events are missing",
                 (unsigned long long)missing);
        return fail_peer(core, peer, reason);
    }
    return here > 0 ? ask_on(core, peer, link, update) : 0;
}

/* What counts is the job's types: others may differ, and so may aggregates that only one side has erased yet. */
static bool has_converged(const struct gs_job *job, const struct gs_verify *verify) {
    return verify->equal || ((job->type_count > 0 || verify->erased > 0) && verify->drill && verify->differing == 0);
}

/* Ordinary gossip brings them; a comparison asks for nothing. */
static int catch_up(struct gs_core *core, struct gs_sync_peer *peer, const struct gs_peer_state *link) {
    if (count_missing(core, peer, link) > 0 && core->mono_ms - peer->moved_mono_ms < GS_JOB_CATCH_UP_MS) {
        return 0;
    }
    peer->converged = peer->missing_last == 0;
    return end_peer(core, peer, GS_SYNC_COMPLETED);
}

static int compare(struct gs_core *core, const struct gs_job *job, struct gs_sync_peer *peer,
                   const struct gs_peer_state *link, struct gs_update *update) {
    const struct gs_verify *verify = peer->stage == GS_SYNC_RECHECK ? &peer->recheck : &peer->found;
    if (verify->phase == GS_VERIFY_FAILED) {
        if (verify->want_count + verify->missing_count > GS_VERIFY_DIFFERING_MAX) {
            gs_divergence_set(&core->jobs->divergence, peer->region, true);
        }
        return fail_peer(core, peer, verify->reason);
    }
    if (verify->phase != GS_VERIFY_DONE) {
        return 0;
    }
    peer->converged = has_converged(job, verify);
    if (job->mode == GS_SYNC_BOOTSTRAP && peer->converged && gs_base_position(core) > 0) {
        memcpy(core->jobs->history_of, peer->region, sizeof core->jobs->history_of);
    }
    if (peer->stage == GS_SYNC_COMPARE && !peer->converged && verify->mend) {
        return begin_compare(core, job, peer, link, update);
    }
    if (peer->converged ? verify->equal || job->type_count == 0 : peer->found.differing > 0) {
        gs_divergence_set(&core->jobs->divergence, peer->region, !peer->converged);
    }
    if (peer->converged && !job->scheduled && count_missing(core, peer, link) > 0) {
        peer->converged = false;
        peer->stage = GS_SYNC_CATCH_UP;
        peer->moved_mono_ms = core->mono_ms;
        return 0;
    }
    return end_peer(core, peer, GS_SYNC_COMPLETED);
}

/* Somebody else's log may begin earlier. False: all have been asked. */
static bool ask_another(struct gs_core *core, struct gs_sync_peer *peer) {
    const struct gs_peer_state *next = next_region(core, peer->region);
    if (next == NULL || strcmp(next->region, peer->first_region) == 0 || strcmp(next->region, peer->region) == 0) {
        return false;
    }
    memcpy(peer->region, next->region, sizeof peer->region);
    peer->link = next->id;
    peer->base = next->traffic;
    gs_behind_resume(&peer->behind);
    return true;
}

static int look_behind(struct gs_core *core, struct gs_sync_peer *peer, struct gs_update *update) {
    struct gs_behind *behind = &peer->behind;
    char reason[GS_VERIFY_REASON_SIZE];
    gs_behind_step(core, behind, peer->link, update);
    unsigned long long left = behind->total - behind->shown;
    switch (behind->state) {
    case GS_BEHIND_RUNNING:
        break;
    case GS_BEHIND_SHOWN:
        peer->converged = true;
        return end_peer(core, peer, GS_SYNC_COMPLETED);
    case GS_BEHIND_GONE:
        if (ask_another(core, peer) || core->mono_ms - peer->began_mono_ms < GS_JOB_LINK_WAIT_MS) {
            break; /* a region that has just begun is not linked with all of them yet */
        }
        snprintf(reason, sizeof reason,
                 "the logs of all connected regions are truncated: %llu of %llu events before the snapshot cannot be "
                 "verified",
                 left, (unsigned long long)behind->total);
        return fail_peer(core, peer, reason);
    case GS_BEHIND_WRONG:
        snprintf(reason, sizeof reason, "the peer's batches do not lead to the log position of the snapshot");
        return fail_peer(core, peer, reason);
    case GS_BEHIND_SILENT:
        return ask_another(core, peer) ? 0 : fail_peer(core, peer, "the peer does not respond");
    }
    return 0;
}

static uint32_t percent_of(const struct gs_core *core, const struct gs_job *job, const struct gs_sync_peer *peer) {
    uint32_t found = gs_verify_percent(&peer->found);
    uint64_t first = peer->missing_first;
    uint32_t before = job->mode == GS_SYNC_BOOTSTRAP && gs_base_position(core) > 0 ? 80 : 0;
    const uint32_t exchange_percent = first > BACKLOG_EVENTS ? EXCHANGE_PERCENT : 70;
    switch (peer->stage) {
    case GS_SYNC_SNAPSHOT:
        return gs_bootstrap_percent(core);
    case GS_SYNC_LINKING:
        return before;
    case GS_SYNC_EXCHANGE:
        if (before > 0) {
            return before;
        }
        return first == 0 || first == UINT64_MAX || peer->missing_last > first
                   ? 0
                   : (uint32_t)(exchange_percent * (first - peer->missing_last) / first);
    case GS_SYNC_COMPARE:
        if (before == 0 && first > BACKLOG_EVENTS && peer->missing_last == 0) {
            return EXCHANGE_PERCENT + (99 - EXCHANGE_PERCENT) * found / 100;
        }
        return before > 0                                                     ? 90 + 9 * found / 100
               : job->mode == GS_SYNC_DELTA || job->mode == GS_SYNC_BOOTSTRAP ? 70 + 29 * found / 100
                                                                              : 80 * found / 100;
    case GS_SYNC_BEHIND:
        return peer->behind.total > 0 ? (uint32_t)(99 * peer->behind.shown / peer->behind.total) : 0;
    case GS_SYNC_RECHECK:
        return 80 + 19 * gs_verify_percent(&peer->recheck) / 100;
    case GS_SYNC_CATCH_UP: /* after an exchange that had stalled, a backlog can remain */
        return first > 0 && peer->missing_last <= first ? (uint32_t)(99 * (first - peer->missing_last) / first) : 99;
    case GS_SYNC_OVER:
        break;
    }
    return peer->status == GS_SYNC_COMPLETED ? 100 : peer->percent;
}

/* The bootstrap's own work; the sender may change. After it, begin() takes over. */
static void snapshot(struct gs_core *core, const struct gs_job *job, struct gs_sync_peer *peer) {
    if (!gs_bootstrap_is_active(core)) {
        peer->began_mono_ms = peer->stage == GS_SYNC_SNAPSHOT ? core->mono_ms : peer->began_mono_ms;
        peer->stage = GS_SYNC_LINKING;
        return;
    }
    peer->stage = GS_SYNC_SNAPSHOT;
    const struct gs_bootstrap_report report = gs_bootstrap_report(core);
    bool changed = report.region != NULL && strcmp(peer->region, report.region) != 0;
    if (changed) {
        memcpy(peer->region, report.region, sizeof peer->region);
    }
    peer->traffic.bytes_in = peer->base.bytes_in + report.received_bytes;
    snprintf(peer->error, sizeof peer->error, "%s", report.last_error);
    if (changed) {
        gs_jobs_remember(core, job);
    }
}

static int step(struct gs_core *core, const struct gs_job *job, struct gs_sync_peer *peer, struct gs_update *update) {
    if (peer->status == GS_SYNC_QUEUED) {
        peer->status = GS_SYNC_RUNNING;
        peer->began_mono_ms = core->mono_ms;
    }
    if (job->mode == GS_SYNC_BOOTSTRAP && peer->stage <= GS_SYNC_SNAPSHOT) {
        snapshot(core, job, peer);
        if (gs_bootstrap_is_active(core)) {
            return 0;
        }
    }
    if (peer->stage == GS_SYNC_LINKING) {
        return begin(core, job, peer, update);
    }
    struct gs_peer_state *link = gs_peer_find(core, peer->link);
    if (link == NULL && job->mode == GS_SYNC_HISTORY) {
        peer->stage = GS_SYNC_LINKING; /* from the beginning, with it or another */
        peer->moved_mono_ms = core->mono_ms;
        return 0;
    }
    if (link == NULL) {
        return fail_peer(core, peer, "the link to the region was lost");
    }
    peer->traffic = link->traffic;
    if (peer->stage == GS_SYNC_BEHIND) {
        return look_behind(core, peer, update);
    }
    return peer->stage == GS_SYNC_EXCHANGE   ? exchange(core, job, peer, link, update)
           : peer->stage == GS_SYNC_CATCH_UP ? catch_up(core, peer, link)
                                             : compare(core, job, peer, link, update);
}

int gs_job_peer_step(struct gs_core *core, struct gs_job *job, struct gs_sync_peer *peer, struct gs_update *update) {
    if (peer->status != GS_SYNC_QUEUED && peer->status != GS_SYNC_RUNNING) {
        return 0;
    }
    int error = step(core, job, peer, update);
    uint32_t percent = percent_of(core, job, peer);
    if (percent > peer->percent) {
        peer->percent = percent;
    }
    return error;
}
