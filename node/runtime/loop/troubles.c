#include "node/runtime/loop/troubles.h"

#include "node/base/clock.h"
#include "node/base/system/job_health.h"
#include "node/base/system/log.h"
#include "node/base/system/queue_delay.h"
#include "node/core/show/trouble_text.h"
#include "node/runtime/gateway/gateway_overload.h"
#include "node/runtime/loop/node_impl.h"
#include "node/store/audit/file.h"
#include "node/store/engine.h"
#include "node/store/finder/finder.h"
#include "node/store/removal_clock.h"
#include "node/store/reread.h"
#include "node/store/sizes.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { SEED_MS = 3000, JOIN_MS = 5000, REDIS_MS = 1000 };

/* A single stall counts as a delay for two seconds afterward, so the patience is longer. */
enum { OVERLOAD_DELAY_MS = 100, OVERLOAD_BACKGROUND_MS = 1000, OVERLOAD_PATIENCE_MS = 4000 };

/* Disk space is low if it is below both a fraction of the disk and an absolute size. */

/* What is damaged. */
enum { DAMAGED_RECORDS, DAMAGED_DATABASE, DAMAGED_HISTORY };

struct looking {
    struct gs_node *node;
    struct gs_trouble now[GS_TROUBLES_MAX];
    uint32_t count;
};

/* A condition's detail text may change while the condition lasts. */
static bool is_same(const struct gs_trouble *a, const struct gs_trouble *b) {
    return strcmp(a->code, b->code) == 0 && strcmp(a->region, b->region) == 0 &&
           (a->region[0] != '\0' || a->number == b->number);
}

/* Returns a slot for the next condition. If the list is full, the last entry is replaced. */
static struct gs_trouble *add(struct looking *looking, const char *code, const char *region) {
    looking->count += looking->count < GS_TROUBLES_MAX ? 1 : 0;
    struct gs_trouble *trouble = &looking->now[looking->count - 1];
    *trouble = (struct gs_trouble){0};
    gs_trouble_format(trouble->code, sizeof trouble->code, "%s", code);
    gs_trouble_format(trouble->region, sizeof trouble->region, "%s", region);
    return trouble;
}

static bool has_code(const struct gs_trouble *troubles, uint32_t count, const char *code) {
    bool there = false;
    for (uint32_t i = 0; i < count; i++) {
        there = there || strcmp(troubles[i].code, code) == 0;
    }
    return there;
}

static void add_switches(struct looking *looking) {
    if (looking->node->config.are_timers_off) {
        struct gs_trouble *trouble = add(looking, "timers_off", "");
        DETAIL(trouble,
               "this node runs no timers; those that are due wait, and delay the deletion of expired aggregates");
        REMEDY(trouble, "restart the node without GS_TIMERS=off");
    }
    if (looking->node->config.is_detection_off) {
        struct gs_trouble *trouble = add(looking, "detection_off", "");
        DETAIL(trouble, "this node neither detects nor compensates violations across regions, and repairs no "
                        "concurrent rollbacks or expiries; retention waits");
        REMEDY(trouble, "restart the node without GS_DETECTION=off");
    }
}

/* A return replaces the core, which is no failure of the store unless an attempt fails. */
static bool continues_return(struct looking *looking) {
    const struct gs_node *node = looking->node;
    const bool continues = node->core == NULL && node->failure.begun_mono_ms == 0 &&
                           ((gs_recovery_has(node->recovery, GS_MARK_CUT) && node->cut.is_suspension) ||
                            has_code(node->troubles.seen, node->troubles.count, "returning"));
    if (continues) {
        struct gs_trouble *trouble = add(looking, "returning", "");
        trouble->unready = true;
        DETAIL(trouble, "this region is returning from a suspension, and is reloading its store");
        REMEDY(trouble, "wait, and keep all regions running");
    }
    return continues;
}

static void add_store(struct looking *looking, const struct gs_node_status *status) {
    if (gs_recovery_has(looking->node->recovery, GS_MARK_NEEDS_SNAPSHOT)) {
        struct gs_trouble *trouble = add(looking, "state_lost", "");
        trouble->unready = true;
        DETAIL(trouble,
               "the states cannot be recovered from the checkpoint and the truncated log: reads and writes fail");
        REMEDY(trouble, "the node loads a snapshot once the connected regions have all of its events; if that does not "
                        "happen, see docs/operations/runbook.md, \"A checkpoint is damaged\"");
    } else if (!status->store_ok && !continues_return(looking)) {
        struct gs_trouble *trouble = add(looking, "store_away", "");
        trouble->unready = true;
        DETAIL(trouble, "the store is not writable: reads continue, and writes are rejected");
        REMEDY(trouble, "wait if the region is returning or loading a snapshot; otherwise find the cause in the log: "
                        "restore access to the database, free disk space, or end the "
                        "session that blocks a migration; the node then recovers automatically");
    }
    static const char anew[] =
        "stop this node and run globalstate verify to list the damage. To rebuild the region, move its database aside "
        "and start the node: it fetches the data that other regions have. Any other data is only in your backups";
    if (status->log_unreadable) {
        struct gs_trouble *trouble = add(looking, "damaged", "");
        trouble->number = DAMAGED_DATABASE;
        DETAIL(trouble, "the structure of this region's database is damaged: part of the log cannot be read");
        REMEDY(trouble, "%s", anew);
    } else if (status->log_damaged > 0) {
        struct gs_trouble *trouble = add(looking, "damaged", "");
        trouble->number = DAMAGED_RECORDS;
        DETAIL(trouble, "%" PRIu64 " records on this region's disk are damaged", status->log_damaged);
        REMEDY(trouble, "run globalstate sync --mode full --watch to fetch them from other regions; if no region has "
                        "them, use globalstate salvage");
    }
    if (status->history_damaged) {
        struct gs_trouble *trouble = add(looking, "damaged", "");
        trouble->number = DAMAGED_HISTORY;
        DETAIL(trouble, "the log is intact, but data derived from it in this region's database is damaged: part of the "
                        "event history cannot be read");
        const struct gs_store_engine *engine = gs_store_engine_of(looking->node->config.database_url, NULL);
        const char *hint = engine != NULL && engine->rebuild_hint != NULL ? engine->rebuild_hint : anew;
        REMEDY(trouble, "%s",
               looking->node->suspicion.findings.is_in_index ? "wait until the node has rebuilt the history index"
                                                             : hint);
    }
}

static void add_files(struct looking *looking, const struct gs_node_status *status) {
    const struct gs_finder *finder = looking->node->subject_remover.pass.finder;
    const bool is_rebuilding[] = {status->loop_mono_ms < looking->node->reindexing_until_mono_ms,
                                  finder != NULL && gs_finder_is_rebuilding(finder)};
    for (uint32_t i = 0; i < 2; i++) {
        if (is_rebuilding[i]) {
            struct gs_trouble *trouble = add(looking, "rebuilding", "");
            trouble->number = i;
            DETAIL(trouble, "the node is rebuilding its %s index, which was unusable: reads that need it can fail",
                   i == 0 ? "history" : "search");
            REMEDY(trouble, "wait; if this recurs, test the hardware");
        }
    }
    if (gs_audit_file_has_damaged_copy()) {
        struct gs_trouble *trouble = add(looking, "audit_damaged", "");
        DETAIL(trouble, "the audit log was damaged, and a new one has begun: GET /audit lacks the earlier entries");
        REMEDY(trouble, "move the files audit.db.damaged-* out of the data directory, or delete them; they have the "
                        "earlier entries, with personal data");
    }
    if (gs_sizes_found_old_log()) {
        struct gs_trouble *trouble = add(looking, "old_log", "");
        trouble->harmless = trouble->is_notice = true;
        DETAIL(trouble, "an earlier release has set a copy of the log aside, which takes space and slows each erasure");
        REMEDY(trouble, "%s; see docs/operations/runbook.md, \"An old log remains\"",
               gs_store_file(looking->node->config.database_url) != NULL
                   ? "delete the files *.aside-* beside the SQLite database"
                   : "run DROP TABLE for global_state.delta_log_aside_* and global_state.log_base_aside_*");
    }
    if (gs_reread_is_failing()) {
        struct gs_trouble *trouble = add(looking, "disk_failing", "");
        DETAIL(trouble, "this region's disk has repeatedly failed to read a part of a database");
        REMEDY(trouble, "check the kernel's log and the disk; if the errors continue, replace the disk");
    }
}

static void add_keys(struct looking *looking) {
    const struct gs_node *node = looking->node;
    const uint32_t count =
        node->core != NULL ? gs_old_requests_count_unreadable(node->keys.repair.requests, gs_removal_clock_ms()) : 0;
    if (count > 0) {
        struct gs_trouble *trouble = add(looking, "keys_unreadable", "");
        DETAIL(trouble, "%u files of old idempotency keys cannot be read: writes whose key may be among them are %s",
               (unsigned)count, node->config.accepts_lost_keys ? "applied again" : "rejected");
        REMEDY(trouble, "restore the folder notes.requests from a backup, or restart the node, which rebuilds the keys "
                        "if its log is "
                        "complete; or else wait until they expire, or start it once with GS_ACCEPT_LOST_KEYS=on");
    }
}

static void add_redis(struct looking *looking, const struct gs_redis_stats *redis) {
    if (!redis->connected && redis->reason[0] != '\0') {
        struct gs_trouble *trouble = add(looking, "redis_unavailable", "");
        trouble->patience_ms = REDIS_MS;
        DETAIL(trouble, "%s", redis->reason);
        REMEDY(trouble, "check the Redis server and REDIS_URL; reads use the store in the meantime");
    }
    if (redis->refusal[0] != '\0') {
        struct gs_trouble *trouble = add(looking, "redis_refuses_writes", "");
        DETAIL(trouble, "%s", redis->refusal);
        REMEDY(
            trouble,
            "point REDIS_URL at the primary, with a user that may run SET; no new states are cached in the meantime");
    }
}

/* While the store is unavailable, its own condition explains the failures, and the jobs start afresh afterward. These
 * conditions come last, and never replace another one in a full list. */
static void add_jobs(struct looking *looking, const struct gs_node_status *status) {
    char reason[GS_JOB_REASON_MAX];
    if (!status->store_ok) {
        gs_job_health_reset();
    }
    for (enum gs_job_id job = 0; job < GS_JOB_IDS && looking->count < GS_TROUBLES_MAX; job++) {
        if (gs_job_health_is_failing(job, reason)) {
            struct gs_trouble *trouble = add(looking, "job_failing", "");
            trouble->number = job;
            DETAIL(trouble, "the background job %s keeps failing: %s", gs_job_health_name(job), reason);
            REMEDY(
                trouble,
                "correct the cause of this error, and the node retries automatically; see docs/operations/runbook.md, "
                "\"A background job keeps failing\"");
        }
    }
}

/* An overload leaves the status `ok`, because moving this node's clients elsewhere could spread it. */
static void add_overload(struct looking *looking, const struct gs_node_status *status) {
    const uint64_t now_ms = gs_mono_ms();
    const bool rejects = gs_gateway_sample_queues(looking->node->gateway, now_ms);
    uint64_t *due_ms = &looking->node->troubles.due_mono_ms; /* the messages of peers are as late as this timer */
    gs_queue_delay_note(GS_QUEUE_REPLICATION, *due_ms, now_ms);
    *due_ms = now_ms + uv_timer_get_repeat(&looking->node->status);
    enum gs_queue worst = GS_QUEUE_CORE;
    uint64_t delay_ms = 0;
    for (enum gs_queue queue = 0; queue < GS_QUEUE_COUNT; queue++) {
        const uint64_t ms = gs_queue_delay_ms(queue, now_ms);
        if (ms > delay_ms && ms > (queue < GS_REQUEST_QUEUE_COUNT ? OVERLOAD_DELAY_MS : OVERLOAD_BACKGROUND_MS)) {
            worst = queue;
            delay_ms = ms;
        }
    }
    if ((rejects || delay_ms > 0) && status->store_ok && looking->count < GS_TROUBLES_MAX) {
        struct gs_trouble *trouble = add(looking, "overloaded", "");
        trouble->harmless = trouble->is_notice = true;
        trouble->patience_ms = OVERLOAD_PATIENCE_MS;
        DETAIL(trouble, "requests arrive faster than this node serves them, and queue for up to %" PRIu64 " ms (%s)",
               gs_queue_delay_ms(worst, now_ms), gs_queue_name(worst));
        REMEDY(trouble,
               "reduce the load or add capacity; see docs/operations/runbook.md, \"Requests are slow or fail\"");
    }
}

/* Warns before the disk is full. The condition ends at 1.5 times the threshold, so that it does not flap. */
static void add_disk(struct looking *looking, const struct gs_node_status *status) {
    const uint64_t least = gs_disk_room_least(status->disk_size);
    const bool was_low = has_code(looking->node->troubles.seen, looking->node->troubles.count, "disk_low");
    if (status->disk_free < least + (was_low ? least / 2 : 0)) {
        struct gs_trouble *trouble = add(looking, "disk_low", "");
        DETAIL(trouble, "%" PRIu64 " MB are free on this region's disk; writes are rejected when the disk is full",
               status->disk_free / 1000000);
        REMEDY(trouble, "free disk space or enlarge the disk; set GS_RETENTION to limit the growth of the log");
    }
}

void gs_troubles_close(struct gs_troubles *troubles) {
    gs_vector_close(&troubles->aim);
}

/* Clients should not be routed to a region that has none of its peers' data yet. */
static void add_joining(struct looking *looking, const struct gs_node_status *status) {
    struct gs_node *node = looking->node;
    struct gs_troubles *troubles = &node->troubles;
    if (node->core != NULL && !troubles->joined) {
        bool alone = status->peer_count == 0; /* the region has no peers */
        /* The log had events at the first poll, or this region has written some since. */
        bool begun = status->core.peers == 0 && troubles->aim.count == 0 && gs_core_stored(node->core)->count > 0;
        troubles->joined = alone || begun || gs_core_has_joined(node->core, &troubles->aim);
    }
    if (node->core != NULL && !node->troubles.joined) {
        struct gs_trouble *trouble = add(looking, "not_joined", "");
        trouble->unready = true;
        trouble->patience_ms = JOIN_MS;
        DETAIL(trouble, "this region is empty and has not joined the cluster yet");
        REMEDY(trouble, "the region becomes ready when it has caught up with its peers; if no peer connects, check "
                        "GS_SEEDS, the trust files and the network");
    }
}

static const char *region_of(const struct looking *looking, const struct gs_seed_view *seed) {
    const struct gs_trust_entry *entry =
        seed->key_known ? gs_trust_find_key(looking->node->config.core.trust, &seed->key) : NULL;
    return entry != NULL ? entry->region : "";
}

static void add_rejected(struct looking *looking, const struct gs_seed_view *seed, uint32_t number, bool alone) {
    const char *region = region_of(looking, seed);
    struct gs_trouble *trouble = add(looking, "refused", region);
    trouble->number = number;
    trouble->patience_ms = SEED_MS;
    trouble->unready = alone;
    DETAIL(trouble, "%s at %s closes every connection immediately: it does not trust this region's key",
           region[0] != '\0' ? region : "a region", seed->address);
    REMEDY(trouble, "if this region's key was revoked, stop this node, because its writes are lost; otherwise add "
                    "the key to that region's trust file and send its node SIGHUP. After a key rotation, every region "
                    "needs the new trust file");
}

/* A problem with a configured peer address is a configuration error, and is reported in one line. */
static void add_seed(struct looking *looking, const struct gs_seed_view *seed, uint32_t number) {
    static const struct {
        const char *code, *detail, *remedy;
    } texts[] = {
        [GS_SEED_UNRESOLVED] = {"seed_unresolved", "the name of the seed %s cannot be resolved",
                                "correct GS_SEEDS or this machine's DNS configuration"},
        [GS_SEED_HTTP] = {"seed_http", "the seed %s is an HTTP port",
                          "set GS_SEEDS to the other region's GOSSIP_ADDR (port 8089 by default)"},
        [GS_SEED_ITSELF] = {"seed_itself", "the seed %s is this region's own address",
                            "this is harmless; you can remove the address from GS_SEEDS"},
        [GS_SEED_STRANGER] = {"untrusted", "the region at %s has a key that this region's trust file does not list",
                              "add its key to the trust file (globalstate trust add) and send this node SIGHUP"},
        [GS_SEED_REVOKED] = {"untrusted", "a node whose key is revoked is still running at %s",
                             "retire its region if you have not (globalstate retire), stop that node, and remove the "
                             "address from GS_SEEDS"},
        [GS_SEED_FOREIGN] =
            {"seed_foreign", "the server at the seed %s is not a region of this cluster",
             "if the seed is a proxy or tunnel, the region behind it may be down; otherwise compare "
             "GS_CLUSTER, GS_SHARD and any split on both sides. After a point-in-time recovery, join the "
             "cluster's timeline with globalstate restore --at"},
    };
    if (seed->trouble >= sizeof texts / sizeof texts[0] || texts[seed->trouble].code == NULL) {
        return;
    }
    struct gs_trouble *trouble = add(looking, texts[seed->trouble].code, "");
    trouble->number = number;
    trouble->patience_ms = SEED_MS;
    trouble->harmless = seed->trouble == GS_SEED_ITSELF;
    gs_trouble_format(trouble->remedy, sizeof trouble->remedy, "%s", texts[seed->trouble].remedy);
    const char *place = strstr(texts[seed->trouble].detail, "%s");
    gs_trouble_format(trouble->detail, sizeof trouble->detail, "%.*s%s%s", (int)(place - texts[seed->trouble].detail),
                      texts[seed->trouble].detail, seed->address, place + 2);
}

static void add_seeds(struct looking *looking, const struct gs_node_status *status) {
    struct gs_seed_view seed;
    for (uint32_t i = 0; gs_transport_seed(looking->node->transport, i, &seed); i++) {
        if (seed.trouble == GS_SEED_REFUSES) {
            add_rejected(looking, &seed, i, status->core.peers == 0);
        } else if (!seed.learned) {
            add_seed(looking, &seed, i);
        }
    }
}

/* A link to the region shows that its mistake was corrected, or concerns another of its processes. */
static void add_mismatches(struct looking *looking, const struct gs_node_status *status) {
    for (size_t i = 0; i < GS_RELATIVES_MAX; i++) {
        struct gs_mismatch *mismatch = &looking->node->relatives.mismatches[i];
        for (uint32_t j = 0; mismatch->until_mono_ms != 0 && j < status->peer_count; j++) {
            if (status->peers[j].linked && strcmp(status->peers[j].region, mismatch->condition.region) == 0) {
                mismatch->until_mono_ms = 0;
            }
        }
        if (status->loop_mono_ms < mismatch->until_mono_ms) {
            *add(looking, mismatch->condition.code, mismatch->condition.region) = mismatch->condition;
        }
    }
}

/* Logs one line for each condition that begins or ends. */
static void log_changes(const struct gs_troubles *before, const bool *reported, const struct gs_trouble *now,
                        uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        bool new = reported[i];
        for (uint32_t j = 0; new &&j < before->count; j++) {
            new = !(before->reported[j] && is_same(&before->seen[j], &now[i]));
        }
        if (new) {
            gs_log(now[i].harmless ? GS_LOG_INFO : GS_LOG_WARNING, now[i].code, "%s; %s", now[i].detail, now[i].remedy);
        }
    }
    for (uint32_t j = 0; j < before->count; j++) {
        bool over = before->reported[j];
        for (uint32_t i = 0; over && i < count; i++) {
            over = !is_same(&before->seen[j], &now[i]);
        }
        if (over) {
            gs_log(GS_LOG_INFO, "over", "%s%s%s: resolved", before->seen[j].code,
                   before->seen[j].region[0] != '\0' ? " " : "", before->seen[j].region);
        }
    }
}

static void log_incarnation(struct gs_node *node, const struct gs_node_status *status) {
    if (status->core.incarnations == 0) {
        return;
    }
    const gs_origin origin = gs_core_origin(node->core);
    if (!gs_origin_equal(&origin, &node->troubles.origin)) {
        bool empty = gs_core_stored(node->core)->count == 0;
        gs_log(GS_LOG_INFO, "new_life", "%s",
               empty ? "this region starts with an empty disk, as a new incarnation"
                     : "this region continues as a new incarnation: its disk was out of date or came from another "
                       "machine, its key was rotated, the cluster was split, or not every region could be reached");
    }
    node->troubles.origin = origin;
}

void gs_troubles_look(struct gs_node *node, struct gs_node_status *status) {
    struct gs_troubles *troubles = &node->troubles;
    struct looking looking = {.node = node};
    uint64_t now_ms = gs_wall_ms();
    bool reported[GS_TROUBLES_MAX] = {false};
    if (node->core != NULL) {
        looking.count = gs_core_troubles(node->core, looking.now, GS_TROUBLES_MAX);
        log_incarnation(node, status);
    }
    add_store(&looking, status);
    add_disk(&looking, status);
    add_files(&looking, status);
    add_keys(&looking);
    if (!has_code(looking.now, looking.count, "retired")) { /* no peer is meant to link with a retired region */
        add_joining(&looking, status);
        add_mismatches(&looking, status);
        add_seeds(&looking, status);
    }
    add_redis(&looking, &status->redis);
    add_jobs(&looking, status);
    add_switches(&looking);
    add_overload(&looking, status);
    if (node->reporter.list_notices != NULL) {
        looking.count += node->reporter.list_notices(node->reporter.context, looking.now + looking.count,
                                                     GS_TROUBLES_MAX - looking.count);
    }
    status->trouble_count = 0;
    for (uint32_t i = 0; i < looking.count; i++) {
        struct gs_trouble *trouble = &looking.now[i];
        trouble->since_ms = now_ms;
        for (uint32_t j = 0; j < troubles->count; j++) {
            if (is_same(&troubles->seen[j], trouble)) {
                trouble->since_ms = troubles->seen[j].since_ms;
            }
        }
        reported[i] = now_ms - trouble->since_ms >= trouble->patience_ms;
        if ((reported[i] || trouble->unready) &&
            (!trouble->harmless || trouble->is_notice || trouble->region[0] != '\0')) {
            status->troubles[status->trouble_count++] = *trouble;
        }
    }
    log_changes(troubles, reported, looking.now, looking.count);
    memcpy(troubles->seen, looking.now, sizeof troubles->seen);
    memcpy(troubles->reported, reported, sizeof troubles->reported);
    troubles->count = looking.count;
}
