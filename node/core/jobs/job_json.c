/* A sync job as the API shows it. */
#include "node/core/jobs/jobs.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/show/report.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/model/render/render.h"

#include <globalstate/json_document.h>

#include <string.h>

const char *const gs_sync_mode_names[GS_SYNC_MODES] = {"delta", "verify", "full", "bootstrap", "history"};
const char *const gs_sync_status_names[5] = {"queued", "running", "completed", "failed", "cancelled"};

/* Empty: null. */
static void write_text(const char *name, const char *text, struct gs_buffer *out) {
    gs_json_text(out, name, text[0] != '\0' ? text : NULL);
}

static void write_time(const char *name, uint64_t ms, struct gs_buffer *out) {
    if (ms > 0) {
        gs_json_time(out, name, ms);
    } else {
        gs_json_null(out, name);
    }
}

static void write_digest(const char *name, bool known, const gs_hash *hash, struct gs_buffer *out) {
    if (known) {
        gs_json_hex(out, name, hash->bytes, GS_HASH_SIZE);
    } else {
        gs_json_null(out, name);
    }
}

/* Milliseconds that are left if it goes on as it went, or UINT64_MAX. */
static uint64_t eta(const struct gs_core *core, const struct gs_sync_peer *peer) {
    if (peer->status != GS_SYNC_RUNNING || peer->percent < 5 || peer->percent >= 100) {
        return peer->status == GS_SYNC_RUNNING || peer->status == GS_SYNC_QUEUED ? UINT64_MAX : 0;
    }
    return (core->mono_ms - peer->began_mono_ms) * (100 - peer->percent) / peer->percent;
}

static void write_eta(const char *name, uint64_t ms, struct gs_buffer *out) {
    if (ms == UINT64_MAX) {
        gs_json_null(out, name);
    } else {
        gs_json_decimal(out, name, (double)ms / 1000, 3);
    }
}

static const char *stage_of(const struct gs_core *core, const struct gs_sync_peer *peer) {
    static const char *const phases[] = {
        [GS_VERIFY_ROOTS] = "comparing roots",       [GS_VERIFY_DESCEND] = "descending",
        [GS_VERIFY_EXAMINE] = "examining",           [GS_VERIFY_MEND_OURS] = "repairing here",
        [GS_VERIFY_MEND_THEIRS] = "repairing there", [GS_VERIFY_DONE] = "comparing roots",
        [GS_VERIFY_FAILED] = "comparing roots"};
    switch (peer->stage) {
    case GS_SYNC_SNAPSHOT:
        return gs_bootstrap_stage(core);
    case GS_SYNC_LINKING:
        return "linking";
    case GS_SYNC_EXCHANGE:
        return "exchanging events";
    case GS_SYNC_COMPARE:
        return phases[peer->found.phase];
    case GS_SYNC_BEHIND:
        return "verifying the log behind the snapshot";
    case GS_SYNC_RECHECK:
        return "checking again";
    case GS_SYNC_CATCH_UP:
        return "waiting for events";
    case GS_SYNC_OVER:
        break;
    }
    return "done";
}

static void write_difference(const struct gs_difference *difference, struct gs_buffer *out) {
    const char *slash = strchr(difference->name, '/');
    size_t type_length = (size_t)(slash - difference->name);
    const char *fault = (difference->fault & GS_FAULT_LOG) != 0                   ? "log"
                        : difference->fault == (GS_FAULT_LOCAL | GS_FAULT_REMOTE) ? "both"
                        : difference->fault == GS_FAULT_LOCAL                     ? "local"
                                                                                  : "remote";
    gs_json_object(out, NULL);
    gs_json_slice(out, "aggregateType", gs_slice_make(difference->name, type_length));
    gs_json_text(out, "aggregateId", slash + 1);
    gs_json_text(out, "fault", fault);
    gs_json_bool(out, "repaired", difference->repaired);
    gs_json_raw(out, "fields", gs_slice_make(difference->fields.bytes, difference->fields.length));
    gs_json_end_object(out);
}

static void write_vector(const struct gs_core *core, const struct gs_vector *vector, struct gs_buffer *out) {
    struct gs_arena arena = {0};
    struct gs_report report = {.core = core, .arena = &arena};
    gs_render_vector("vector", gs_report_vector(&report, vector), out);
    gs_arena_close(&arena);
}

static void write_findings(const struct gs_core *core, const struct gs_sync_peer *peer, struct gs_buffer *out) {
    const struct gs_verify *last = peer->recheck.has_roots ? &peer->recheck : &peer->found;
    gs_json_uint(out, "rangesCompared", peer->found.ranges + peer->recheck.ranges);
    gs_json_uint(out, "aggregatesDiffering", peer->found.differing);
    gs_json_uint(out, "aggregatesRepaired", peer->found.repaired);
    write_digest("localDigest", last->has_roots, &last->ours, out);
    write_digest("remoteDigest", last->has_roots, &last->theirs, out);
    write_vector(core, &last->cut, out);
    gs_json_raw(out, "statement",
                last->has_roots ? gs_slice_make(last->statement.bytes, last->statement.length) : (struct gs_slice){0});
    gs_json_array(out, "differences");
    for (uint32_t i = 0; i < peer->found.difference_count; i++) {
        write_difference(&peer->found.differences[i], out);
    }
    gs_json_end_array(out);
}

static void write_traffic(const struct gs_core *core, const struct gs_sync_peer *peer, struct gs_buffer *out) {
    uint64_t sent = peer->traffic.bytes_out - peer->base.bytes_out;
    uint64_t received = peer->traffic.bytes_in - peer->base.bytes_in;
    bool known = peer->traffic.bytes_in + peer->traffic.bytes_out > 0;
    uint64_t end = peer->ended_mono_ms > 0 ? peer->ended_mono_ms : core->mono_ms;
    uint64_t ms = peer->began_mono_ms > 0 && end > peer->began_mono_ms ? end - peer->began_mono_ms : 1;
    gs_json_uint(out, "eventsSent", known ? peer->traffic.events_out - peer->base.events_out : 0);
    gs_json_uint(out, "eventsReceived",
                 known ? peer->traffic.events_in - peer->base.events_in + peer->behind.shown : 0);
    gs_json_uint(out, "bytesSent", known ? sent : 0);
    gs_json_uint(out, "bytesReceived", known ? received : 0);
    gs_json_uint(out, "bytesPerSecond", known ? (sent + received) * 1000 / ms : 0);
}

static void write_peer(const struct gs_core *core, const struct gs_job *job, const struct gs_sync_peer *peer,
                       struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_text(out, "region", peer->region);
    gs_json_text(out, "status", gs_sync_status_names[peer->status]);
    gs_json_text(out, "stage", stage_of(core, peer));
    gs_json_uint(out, "percent", peer->percent);
    write_eta("etaSeconds", eta(core, peer), out);
    write_findings(core, peer, out);
    write_traffic(core, peer, out);
    gs_json_object(out, "lacking");
    gs_json_uint(out, "here", peer->lacking_here);
    gs_json_uint(out, "there", peer->lacking_there);
    gs_json_end_object(out);
    gs_json_bool(out, "converged", peer->converged);
    write_text("error", peer->error, out);
    if (job->dry_run) {
        gs_json_object(out, "plan");
        gs_json_text(out, "method", peer->plan_method != NULL ? peer->plan_method : "none");
        gs_json_uint(out, "eventsToReceive", peer->plan_receive);
        gs_json_uint(out, "eventsToSend", peer->plan_send);
        gs_json_uint(out, "bytes", peer->plan_bytes);
        gs_json_end_object(out);
    }
    gs_json_end_object(out);
}

static void write_scope(const struct gs_job *job, struct gs_buffer *out) {
    gs_json_array(out, "regions");
    for (uint32_t i = 0; i < job->peer_count; i++) {
        gs_json_text(out, NULL, job->peers[i].region);
    }
    gs_json_end_array(out);
    gs_json_array(out, "aggregateTypes");
    for (uint32_t i = 0; i < job->type_count; i++) {
        gs_json_text(out, NULL, job->types[i]);
    }
    gs_json_end_array(out);
}

static void write_log(const struct gs_job *job, struct gs_buffer *out) {
    if (job->scan != GS_SCAN_DONE) {
        gs_json_null(out, "log");
        return;
    }
    gs_json_object(out, "log");
    gs_json_uint(out, "healed", job->log_healed);
    gs_json_uint(out, "damaged", job->log_damaged);
    gs_json_end_object(out);
}

void gs_job_write(const struct gs_core *core, const struct gs_job *job, struct gs_buffer *out) {
    uint64_t percent = 0;
    uint64_t left = 0;
    bool converged = !job->dry_run;
    if (job->json.length > 0) {
        gs_json_raw(out, NULL, gs_slice_make(job->json.bytes, job->json.length));
        return;
    }
    for (uint32_t i = 0; i < job->peer_count; i++) {
        uint64_t ms = eta(core, &job->peers[i]);
        percent += job->peers[i].percent;
        left = ms > left ? ms : left;
        converged = converged && job->peers[i].converged;
    }
    percent = job->peer_count > 0 ? percent / job->peer_count : 0;
    percent = job->status == GS_SYNC_COMPLETED ? 100 : percent > 99 ? 99 : percent;
    gs_json_object(out, NULL);
    gs_json_text(out, "syncId", job->id);
    gs_json_text(out, "mode", gs_sync_mode_names[job->mode]);
    gs_json_text(out, "status", gs_sync_status_names[job->status]);
    write_time("startedAt", job->started_ms, out);
    write_time("finishedAt", job->finished_ms, out);
    gs_json_bool(out, "dryRun", job->dry_run);
    gs_json_bool(out, "scheduled", job->scheduled);
    gs_json_uint(out, "resumed", job->resumes);
    gs_json_uint(out, "rateBytesPerSecond", job->rate);
    write_scope(job, out);
    gs_json_object(out, "progress");
    gs_json_uint(out, "percent", percent);
    write_eta("etaSeconds", left, out);
    gs_json_end_object(out);
    gs_json_bool(out, "converged", converged);
    write_log(job, out);
    write_text("error", job->error, out);
    gs_json_array(out, "peers");
    for (uint32_t i = 0; i < job->peer_count; i++) {
        write_peer(core, job, &job->peers[i], out);
    }
    gs_json_end_array(out);
    gs_json_end_object(out);
}
