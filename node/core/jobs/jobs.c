#include "node/core/jobs/jobs.h"
#include "node/base/assertion.h"
#include "node/base/rng.h"
#include "node/core/closing/closing.h"
#include "node/core/compare/verify.h"
#include "node/core/core.h"
#include "node/core/exchange/update.h"
#include "node/core/jobs/private.h"
#include "node/core/log/lag.h"
#include "node/core/replica.h"
#include "node/core/show/report.h"
#include "node/core/snapshot/behind.h"
#include "node/core/snapshot/bootstrap.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TICK_MS = 250 /* the tick interval while a job is running */ };

static void close_peers(struct gs_job *job) {
    for (uint32_t i = 0; i < job->peer_count; i++) {
        gs_vector_close(&job->peers[i].want_here);
        gs_vector_close(&job->peers[i].want_there);
        gs_verify_close(&job->peers[i].found);
        gs_verify_close(&job->peers[i].recheck);
        gs_behind_close(&job->peers[i].behind);
    }
    free(job->peers);
    job->peers = NULL;
    job->peer_count = 0;
}

void gs_job_free(struct gs_job *job) {
    if (job == NULL) {
        return;
    }
    close_peers(job);
    gs_buffer_close(&job->json);
    free(job);
}

void gs_jobs_close(struct gs_core *core) {
    for (uint32_t i = 0; i < core->jobs->count; i++) {
        gs_job_free(core->jobs->jobs[i]);
    }
    core->jobs->count = 0;
}

static bool is_active(const struct gs_job *job) {
    return job->status == GS_SYNC_QUEUED || job->status == GS_SYNC_RUNNING;
}

static void write_text(const struct gs_core *core, const struct gs_job *job, struct gs_buffer *out) {
    gs_buffer_printf(out, "%llu\n", (unsigned long long)job->started_ms);
    gs_job_write(core, job, out);
}

static void write_note(struct gs_core *core, const struct gs_job *job, bool forget) {
    char name[GS_NOTE_NAME_MAX + 1];
    struct gs_buffer text = {0};
    snprintf(name, sizeof name, GS_JOB_NOTE_PREFIX "%s", job->id);
    if (!forget) {
        write_text(core, job, &text);
    }
    gs_update_note(&core->later, name, &text);
}

void gs_jobs_remember(struct gs_core *core, const struct gs_job *job) {
    write_note(core, job, false);
}

/* Makes room: the oldest job that is over is forgotten. False: all of them are under way. */
static bool make_room(struct gs_core *core) {
    struct gs_jobs *jobs = core->jobs;
    uint32_t at = 0;
    if (jobs->count < GS_JOBS_KEPT) {
        return true;
    }
    while (at < jobs->count && is_active(jobs->jobs[at])) {
        at++;
    }
    if (at == jobs->count) {
        return false;
    }
    write_note(core, jobs->jobs[at], true);
    gs_job_free(jobs->jobs[at]);
    memmove(jobs->jobs + at, jobs->jobs + at + 1, (jobs->count - at - 1) * sizeof(struct gs_job *));
    jobs->count--;
    return true;
}

/* Keeps them by their start. Takes the job, if there is room. */
static bool keep(struct gs_core *core, struct gs_job *job) {
    struct gs_jobs *jobs = core->jobs;
    if (!make_room(core)) {
        return false;
    }
    uint32_t at = jobs->count++;
    while (at > 0 && jobs->jobs[at - 1]->started_ms > job->started_ms) {
        jobs->jobs[at] = jobs->jobs[at - 1];
        at--;
    }
    jobs->jobs[at] = job;
    jobs->active += is_active(job) ? 1 : 0;
    return true;
}

void gs_jobs_note(struct gs_core *core, const char *name, struct gs_slice bytes) {
    struct gs_job *job = NULL;
    if (strncmp(name, GS_JOB_NOTE_PREFIX, sizeof GS_JOB_NOTE_PREFIX - 1) != 0) {
        return;
    }
    gs_job_restore(bytes, &job);
    if (job != NULL && !keep(core, job)) {
        gs_job_free(job);
    }
}

void gs_core_hand_on_jobs(const struct gs_core *core, struct gs_core *to) {
    gs_jobs_close(to); /* what the disk remembered of them is older */
    to->jobs->active = 0;
    for (uint32_t i = 0; i < core->jobs->count; i++) {
        struct gs_buffer text = {0};
        write_text(core, core->jobs->jobs[i], &text);
        gs_jobs_note(to, GS_JOB_NOTE_PREFIX, gs_slice_make(text.bytes, text.length));
        gs_buffer_close(&text);
    }
}

static bool has_peer(const struct gs_job *job, const char *region) {
    for (uint32_t i = 0; i < job->peer_count; i++) {
        if (strcmp(job->peers[i].region, region) == 0) {
            return true;
        }
    }
    return false;
}

static struct gs_peer_state *linked(struct gs_core *core, const char *region) {
    for (uint32_t i = 0; i < core->peers.count; i++) {
        if (strcmp(core->peers.list[i].region, region) == 0) {
            return &core->peers.list[i];
        }
    }
    return NULL;
}

static bool is_wanted(const struct gs_sync_request *request, const char *region) {
    for (uint32_t i = 0; i < request->region_count; i++) {
        if (gs_slice_compare(request->regions[i], gs_slice_make(region, strlen(region))) == 0) {
            return true;
        }
    }
    return request->region_count == 0;
}

/* One peer for each other region of the trust file that is wanted. */
static void add_peers(struct gs_core *core, const struct gs_sync_request *request, struct gs_job *job) {
    const struct gs_trust *trust = core->config.trust;
    job->peers = calloc(trust->count + 1, sizeof *job->peers);
    for (uint32_t i = 0; i < trust->count; i++) {
        const struct gs_trust_entry *entry = &trust->entries[i];
        bool ours = strcmp(entry->region, core->origins.self->region) == 0;
        bool absent = job->scheduled && linked(core, entry->region) == NULL;
        /* Who is retired never comes back: without a name it is not meant. */
        bool gone = request->region_count == 0 &&
                    (gs_closing_is_retired(core, &entry->key) || gs_closing_is_succeeded(core, &entry->key));
        if (!entry->revoked && !ours && !absent && !gone && !has_peer(job, entry->region) &&
            is_wanted(request, entry->region)) {
            memcpy(job->peers[job->peer_count++].region, entry->region, sizeof entry->region);
        }
    }
}

static struct gs_job *new_job(struct gs_core *core, const struct gs_sync_request *request, bool scheduled) {
    struct gs_job *job = calloc(1, sizeof *job);
    uint64_t number;
    gs_rng_bytes(&core->rng, &number, sizeof number);
    snprintf(job->id, sizeof job->id, "%016llx", (unsigned long long)number);
    job->mode = request->mode;
    job->dry_run = request->dry_run;
    job->rate = request->rate;
    job->scheduled = scheduled;
    job->started_ms = core->now_ms;
    job->began_mono_ms = core->mono_ms;
    for (uint32_t i = 0; i < request->type_count && i < GS_JOB_TYPES_MAX; i++) {
        memcpy(job->types[job->type_count++], request->types[i].bytes, request->types[i].length);
    }
    add_peers(core, request, job);
    return job;
}

/* The same work is already under way. */
static struct gs_job *find_same(struct gs_core *core, const struct gs_job *job) {
    for (uint32_t i = 0; i < core->jobs->count; i++) {
        struct gs_job *other = core->jobs->jobs[i];
        bool same = is_active(other) && other->scheduled == job->scheduled && other->mode == job->mode &&
                    !other->dry_run && !job->dry_run && other->peer_count == job->peer_count &&
                    other->type_count == job->type_count && memcmp(other->types, job->types, sizeof job->types) == 0;
        for (uint32_t j = 0; same && j < job->peer_count; j++) {
            same = has_peer(other, job->peers[j].region);
        }
        if (same) {
            return other;
        }
    }
    return NULL;
}

enum { EVENT_BYTES_GUESS = 300, ROOTS_BYTES_GUESS = 700 };

/* What a delta takes. The log; but who has nothing takes a snapshot of much (bootstrap.h), and what a log no longer has
 * it cannot give. */
static void plan_delta(struct gs_core *core, struct gs_sync_peer *peer, const struct gs_peer_state *link,
                       uint64_t event_bytes) {
    uint64_t least = core->config.bootstrap_events > 0 ? core->config.bootstrap_events : GS_BOOTSTRAP_EVENTS;
    uint64_t snapshot_bytes = core->stats.aggregate_bytes / 2; /* giving.c: memory takes about twice what it sends */
    peer->plan_receive = peer->lacking_here;
    peer->plan_send = peer->lacking_there;
    peer->plan_bytes = (peer->plan_receive + peer->plan_send) * event_bytes;
    peer->plan_method = peer->plan_receive + peer->plan_send > 0 ? "log" : "none";
    if (gs_bootstrap_is_active(core)) {
        peer->plan_method = "snapshot";
        peer->plan_bytes = gs_bootstrap_report(core).total_bytes;
    } else if (link->told.count == 0 && peer->plan_send >= least && snapshot_bytes < peer->plan_bytes) {
        peer->plan_method = "snapshot";
        peer->plan_bytes = snapshot_bytes;
    } else if (link->has_lost && peer->plan_receive > 0) {
        peer->status = GS_SYNC_FAILED;
        snprintf(peer->error, sizeof peer->error, "%s", GS_JOB_GONE);
    }
}

/* dryRun: what it would take, as far as vectors tell. */
static void plan(struct gs_core *core, struct gs_job *job) {
    for (uint32_t i = 0; i < job->peer_count; i++) {
        struct gs_sync_peer *peer = &job->peers[i];
        const struct gs_peer_state *link = linked(core, peer->region);
        uint64_t own = gs_vector_seq(&core->log.stored, &core->origins.self->origin);
        uint64_t event_bytes =
            gs_lag_own_bytes(core) > 0 && own > 0 ? gs_lag_own_bytes(core) / own + 1 : EVENT_BYTES_GUESS;
        peer->status = link != NULL && link->heard ? GS_SYNC_COMPLETED : GS_SYNC_FAILED;
        peer->stage = GS_SYNC_OVER;
        peer->plan_method = "none";
        if (peer->status == GS_SYNC_FAILED) {
            snprintf(peer->error, sizeof peer->error, "the region is not connected");
            continue;
        }
        peer->percent = 100;
        peer->lacking_here = gs_vector_lacking(&core->log.stored, &link->told);
        peer->lacking_there = gs_vector_lacking(&link->told, &core->log.stored);
        if (job->mode == GS_SYNC_DELTA) {
            plan_delta(core, peer, link, event_bytes);
        } else {
            peer->plan_method = "tree";
        }
        peer->plan_bytes += ROOTS_BYTES_GUESS;
    }
}

static void settle(struct gs_core *core, struct gs_job *job) {
    job->status = GS_SYNC_COMPLETED;
    if (job->log_damaged > 0) {
        job->status = GS_SYNC_FAILED;
        snprintf(job->error, sizeof job->error,
                 "%u records of this region's log are damaged, and no peer has supplied a replacement",
                 job->log_damaged);
    }
    for (uint32_t i = 0; i < job->peer_count && job->status != GS_SYNC_FAILED; i++) {
        const struct gs_sync_peer *peer = &job->peers[i];
        if (peer->status == GS_SYNC_FAILED) {
            const int room = (int)(sizeof job->error - sizeof ": " - strlen(peer->region));
            job->status = GS_SYNC_FAILED;
            snprintf(job->error, sizeof job->error, "%s: %.*s", peer->region, room, peer->error);
        }
    }
    job->finished_ms = core->now_ms;
}

/* A job is over: only its text is kept. */
static void close_job(struct gs_core *core, struct gs_job *job) {
    bool quiet = job->scheduled && job->status == GS_SYNC_COMPLETED;
    for (uint32_t i = 0; i < job->peer_count; i++) {
        quiet = quiet && job->peers[i].converged && job->peers[i].found.differing == 0;
    }
    job->quiet = quiet;
    gs_job_write(core, job, &job->json);
    if (!quiet) {
        write_note(core, job, false);
    }
    close_peers(job);
}

static void finish_job(struct gs_core *core, struct gs_job *job) {
    core->jobs->active--;
    settle(core, job);
    close_job(core, job);
}

static int start_job(struct gs_core *core, const struct gs_sync_request *request, bool scheduled,
                     struct gs_job **ret_job, uint32_t *ret_bad_region) {
    struct gs_job *job = new_job(core, request, scheduled);
    for (uint32_t i = 0; i < request->region_count; i++) {
        char region[GS_REGION_NAME_MAX + 1] = "";
        size_t length = request->regions[i].length;
        memcpy(region, request->regions[i].bytes, length <= GS_REGION_NAME_MAX ? length : 0);
        if (!has_peer(job, region)) {
            if (ret_bad_region != NULL) {
                *ret_bad_region = i;
            }
            gs_job_free(job);
            return GS_EINVAL;
        }
    }
    struct gs_job *same = find_same(core, job);
    if (same != NULL || !keep(core, job)) {
        gs_job_free(job);
        *ret_job = same;
        return same != NULL ? 0 : GS_EOVERLOADED;
    }
    *ret_job = job;
    if (job->dry_run) {
        plan(core, job);
        finish_job(core, job);
        return 0;
    }
    if (!scheduled) {
        write_note(core, job, false);
    }
    return 0;
}

/* One that an earlier process began goes on. */
void gs_jobs_begin_bootstrap(struct gs_core *core, const char *region) {
    const struct gs_slice name = gs_slice_make(region, strlen(region));
    struct gs_sync_request request = {.mode = GS_SYNC_BOOTSTRAP, .regions = &name, .region_count = 1};
    struct gs_job *job = NULL;
    for (uint32_t i = 0; i < core->jobs->count; i++) {
        if (core->jobs->jobs[i]->mode == GS_SYNC_BOOTSTRAP && is_active(core->jobs->jobs[i])) {
            return;
        }
    }
    (void)start_job(core, &request, false, &job, NULL); /* the bootstrap also works without a job, but unseen */
}

/* A job of its own, since it may take long, and the region is of use meanwhile. */
static void begin_history(struct gs_core *core) {
    char region[GS_REGION_NAME_MAX + 1];
    struct gs_job *job = NULL;
    if (core->jobs->history_of[0] == '\0') {
        return;
    }
    memcpy(region, core->jobs->history_of, sizeof region);
    core->jobs->history_of[0] = '\0';
    const struct gs_slice name = gs_slice_make(region, strlen(region));
    struct gs_sync_request request = {.mode = GS_SYNC_HISTORY, .regions = &name, .region_count = 1};
    start_job(core, &request, false, &job, NULL);
}

void gs_jobs_records(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_snapshot *answer) {
    for (uint32_t i = 0; i < core->jobs->count; i++) {
        const struct gs_job *job = core->jobs->jobs[i];
        for (uint32_t j = 0; is_active(job) && j < job->peer_count; j++) {
            if (job->peers[j].stage == GS_SYNC_BEHIND && job->peers[j].link == peer->id) {
                gs_behind_records(core, &job->peers[j].behind, answer);
            }
        }
    }
}

static struct gs_job *find_job(struct gs_core *core, struct gs_slice id) {
    for (uint32_t i = 0; i < core->jobs->count; i++) {
        struct gs_job *job = core->jobs->jobs[i];
        if (gs_slice_compare(id, gs_slice_make(job->id, strlen(job->id))) == 0) {
            return job;
        }
    }
    return NULL;
}

static void cancel(struct gs_core *core, struct gs_job *job, struct gs_update *update) {
    if (!is_active(job)) {
        return;
    }
    for (uint32_t i = 0; i < job->peer_count; i++) {
        struct gs_sync_peer *peer = &job->peers[i];
        if (peer->status == GS_SYNC_QUEUED || peer->status == GS_SYNC_RUNNING) {
            gs_verify_cancel(core, &peer->found, update);
            gs_verify_cancel(core, &peer->recheck, update);
            peer->status = GS_SYNC_CANCELLED;
            peer->ended_mono_ms = core->mono_ms;
            peer->stage = GS_SYNC_OVER;
        }
    }
    core->jobs->active--;
    settle(core, job);
    job->status = GS_SYNC_CANCELLED;
    close_job(core, job);
}

/* Copies the documents of `count` jobs into the result, the last job first. */
static void report_jobs(const struct gs_core *core, struct gs_job *const *jobs, uint32_t count,
                        struct gs_command *command) {
    struct gs_report report = {.core = core, .arena = &command->arena};
    struct gs_sync_result *result = &command->result.sync;
    struct gs_buffer document = {0};
    result->documents = gs_report_array(&report, count, sizeof *result->documents);
    result->count = count;
    for (uint32_t i = 0; i < count; i++) {
        document.length = 0;
        gs_job_write(core, jobs[count - 1 - i], &document);
        result->documents[i] = gs_report_slice(&report, gs_slice_make(document.bytes, document.length));
    }
    gs_buffer_close(&document);
}

void gs_jobs_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_SYNC);
    const struct gs_sync_request *request = &command->request.sync;
    struct gs_sync_result *result = &command->result.sync;
    struct gs_job *job = NULL;
    int error = 0;
    if (request->ask == GS_SYNC_LIST) {
        report_jobs(core, core->jobs->jobs, core->jobs->count, command);
        gs_update_answer(update, command);
        return;
    }
    if (request->ask == GS_SYNC_START) {
        error = start_job(core, request, false, &job, &result->bad_region);
    } else {
        job = find_job(core, request->id);
        if (job == NULL) {
            error = GS_ENOTFOUND;
        } else if (request->ask == GS_SYNC_CANCEL) {
            cancel(core, job, update);
        }
    }
    if (error == 0) {
        memcpy(result->id, job->id, sizeof result->id);
        result->over = !is_active(job);
        report_jobs(core, &job, 1, command);
    }
    command->error = error;
    gs_update_answer(update, command);
}

/* True while the job waits for what is known of its region's log. */
static bool is_scanning(const struct gs_core *core, struct gs_job *job, struct gs_update *update) {
    if (job->mode != GS_SYNC_FULL || !core->config.heals_log) {
        return false;
    }
    if (job->scan == GS_SCAN_NONE) {
        job->scan = GS_SCAN_RUNNING;
        job->scan_mono_ms = core->mono_ms;
        update->damaged = true;
    }
    if (job->scan == GS_SCAN_RUNNING && core->mono_ms - job->scan_mono_ms >= GS_JOB_SCAN_MS) {
        job->scan = GS_SCAN_REFUSED;
    }
    return job->scan == GS_SCAN_RUNNING;
}

void gs_jobs_scanned(struct gs_core *core, uint32_t healed, uint32_t left, bool refused) {
    for (uint32_t i = 0; i < core->jobs->count; i++) {
        struct gs_job *job = core->jobs->jobs[i];
        if (job->scan == GS_SCAN_RUNNING) {
            job->scan = refused ? GS_SCAN_REFUSED : GS_SCAN_DONE;
            job->log_healed = refused ? 0 : healed;
            job->log_damaged = refused ? 0 : left;
        }
    }
}

static int run_job(struct gs_core *core, struct gs_job *job, struct gs_update *update) {
    bool busy = is_scanning(core, job, update);
    job->status = GS_SYNC_RUNNING;
    job->began_mono_ms = job->began_mono_ms == 0 ? core->mono_ms : job->began_mono_ms;
    for (uint32_t i = 0; job->resumes > GS_JOB_RESUMES_MAX && i < job->peer_count; i++) {
        job->peers[i].status = GS_SYNC_FAILED;
        job->peers[i].stage = GS_SYNC_OVER;
        snprintf(job->peers[i].error, sizeof job->peers[i].error,
                 "interrupted: the node was restarted %u times during the sync", job->resumes);
    }
    for (uint32_t i = 0; i < job->peer_count; i++) {
        int error = gs_job_peer_step(core, job, &job->peers[i], update);
        if (error != 0) {
            return error;
        }
        busy = busy || job->peers[i].status == GS_SYNC_RUNNING;
    }
    if (!busy) {
        finish_job(core, job);
    }
    return 0;
}

/* Asks all regions that are linked, now and then, unasked. */
static int schedule(struct gs_core *core) {
    struct gs_sync_request request = {.mode = GS_SYNC_VERIFY};
    struct gs_job *job = NULL;
    uint64_t interval = core->config.verify_interval_ms;
    if (interval == 0 || core->peers.count == 0 || core->mono_ms < core->jobs->next_verify_mono_ms) {
        return 0;
    }
    bool first = core->jobs->next_verify_mono_ms == 0;
    core->jobs->next_verify_mono_ms =
        core->mono_ms + interval - interval / 4 + gs_rng_below(&core->rng, interval / 2 + 1);
    for (uint32_t i = 0; i < core->jobs->count; i++) {
        if (core->jobs->jobs[i]->scheduled && is_active(core->jobs->jobs[i])) {
            return 0;
        }
    }
    /* While a snapshot is loaded, every aggregate of a peer would have to be rebuilt for the comparison. */
    int error = first || gs_bootstrap_is_active(core) ? 0 : start_job(core, &request, true, &job, NULL);
    return error == GS_EOVERLOADED ? 0 : error;
}

/* Of unasked jobs that found nothing, the last one is enough. */
static void forget_quiet(struct gs_core *core) {
    struct gs_jobs *jobs = core->jobs;
    uint32_t kept = 0;
    bool newer = false;
    for (uint32_t i = jobs->count; i > 0; i--) {
        struct gs_job *job = jobs->jobs[i - 1];
        bool quiet = job->scheduled && job->quiet;
        if (quiet && newer) {
            gs_job_free(job);
            jobs->jobs[i - 1] = NULL;
        }
        newer = newer || quiet;
    }
    for (uint32_t i = 0; i < jobs->count; i++) {
        if (jobs->jobs[i] != NULL) {
            jobs->jobs[kept++] = jobs->jobs[i];
        }
    }
    jobs->count = kept;
}

int gs_jobs_step(struct gs_core *core, struct gs_update *update) {
    uint32_t running = 0;
    int error = schedule(core);
    core->jobs->rate = 0;
    if (core->jobs->active == 0) {
        return error;
    }
    for (uint32_t i = 0; error == 0 && i < core->jobs->count && running < GS_JOBS_RUNNING; i++) {
        if (is_active(core->jobs->jobs[i])) {
            uint64_t rate = core->jobs->jobs[i]->rate;
            core->jobs->rate = rate > 0 && (core->jobs->rate == 0 || rate < core->jobs->rate) ? rate : core->jobs->rate;
            error = run_job(core, core->jobs->jobs[i], update);
            running++;
        }
    }
    forget_quiet(core);
    if (error == 0) {
        begin_history(core);
    }
    return error;
}

uint64_t gs_jobs_deadline(const struct gs_core *core) {
    return core->jobs->active > 0 ? core->mono_ms + TICK_MS : UINT64_MAX;
}
