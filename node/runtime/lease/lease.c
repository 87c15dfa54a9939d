#include "node/runtime/lease/lease.h"

#include "node/base/assertion.h"
#include "node/base/clock.h"
#include "node/base/system/background.h"
#include "node/base/system/log.h"
#include "node/base/system/output.h"
#include "node/model/shard_cluster.h"
#include "node/runtime/lease/policy.h"
#include "node/runtime/recovery/shard_settings.h"
#include "node/store/engine.h"

#include <sodium.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    POLL_MS = 100,
    RETRY_MS = 250,        /* after a failure */
    BEAT_MISSED_MS = 2000, /* the event loop counts as hung after this long without a beat */
    READ_STALE_MS = 3000,  /* the database counts as unavailable after this long without a successful read */
    REHEARSE_MS = 3000,
    EXIT_MARGIN_MS = 1000
};

struct gs_lease {
    struct gs_lease_store *store;
    struct gs_shard_settings settings;
    struct gs_signal role_signal;
    struct gs_background job;
    _Atomic enum gs_role role; /* written with the lock held */
    _Atomic uint64_t valid_until_ms;
    _Atomic uint64_t responsive_until_ms;
    _Atomic bool is_profile_confirmed;
    _Atomic(char *) new_profile; /* owned, until the thread takes it */

    pthread_mutex_t lock; /* guards the members up to `context` */
    struct gs_lease_status status;
    struct gs_fitness fitness; /* only the thread writes it */
    struct gs_trouble blocked; /* from gs_lease_report_blocked; zero before that */
    uint64_t unfit_since_ms;   /* wall clock */
    uint64_t read_ms;
    bool is_leaving;
    void (*changed)(void *context);
    void *context;

    /* Only the lease's thread uses the following members. */
    struct gs_lease_policy policy;
    bool has_connected, is_failing;
    const char *obstacle; /* the obstacle that was logged last */
    char *profile;        /* owned */
    bool is_candidate;
    uint64_t exit_ms; /* when a replaced process ends itself, or 0 */
    struct {
        uint64_t due_ms;
        int result;
        char cause[GS_PROBLEM_DETAIL_MAX];
    } rehearsal;
};

static void set_role(struct gs_lease *lease, enum gs_role role) {
    if (lease->role != GS_ROLE_ACTIVE && lease->role != role) {
        lease->role = role;
        gs_signal_raise(&lease->role_signal);
    }
}

/* With the lock held. */
static void publish(struct gs_lease *lease) {
    lease->valid_until_ms = gs_lease_valid_until_ms(&lease->policy);
    set_role(lease, lease->policy.is_invited && !lease->blocked.unready ? GS_ROLE_SUCCESSOR : GS_ROLE_STANDBY);
    if (lease->changed != NULL) {
        lease->changed(lease->context);
    }
}

static void publish_row(struct gs_lease *lease, const struct gs_lease_row *row, bool is_leaving) {
    struct gs_lease_status *status = &lease->status;
    pthread_mutex_lock(&lease->lock);
    lease->read_ms = gs_mono_ms();
    status->is_connected = true;
    status->is_eligible = !row->is_too_new && lease->policy.phase != GS_LEASE_REPLACED;
    status->epoch = row->epoch;
    status->backup_ms = row->backup_ms;
    status->standbys = row->standbys;
    status->takeovers = lease->policy.phase != GS_LEASE_WAITING && lease->policy.has_predecessor ? 1 : 0;
    status->has_stood_by = (lease->policy.saw_activity && lease->policy.has_predecessor) || lease->policy.is_invited;
    memcpy(status->holder, row->holder_name, sizeof status->holder);
    if (is_leaving) {
        status->offer = row->successor != 0   ? GS_OFFER_MADE
                        : row->candidate != 0 ? GS_OFFER_PENDING
                                              : GS_OFFER_NO_STANDBY;
    }
    if (lease->policy.phase == GS_LEASE_REPLACED) {
        snprintf(status->failure, sizeof status->failure, "%s has taken over this region, so this process is stopping",
                 row->holder != lease->policy.id && row->holder != 0 ? row->holder_name : "another process");
    }
    publish(lease);
    pthread_mutex_unlock(&lease->lock);
}

/* A wrong setting ends a process that is starting. Later, the same error may be a server that is being repaired. */
static void publish_failure(struct gs_lease *lease, int error) {
    bool is_fatal = error == GS_EINVAL && !lease->has_connected;
    gs_lease_disconnected(&lease->policy);
    if (!is_fatal && !lease->is_failing) {
        gs_log(GS_LOG_ERROR, "lease_unavailable", "cannot read or change the lease: %s; retrying",
               lease->store->trouble);
    }
    lease->is_failing = true;
    lease->rehearsal.due_ms = 0;
    pthread_mutex_lock(&lease->lock);
    lease->status.is_connected = false;
    if (lease->is_leaving && lease->status.standbys == 0) {
        lease->status.offer = GS_OFFER_NO_STANDBY;
    }
    if (is_fatal) {
        memcpy(lease->status.failure, lease->store->trouble, sizeof lease->status.failure);
    }
    publish(lease);
    pthread_mutex_unlock(&lease->lock);
}

/* Ends a process that must not serve this store, before it can become the successor of the active process. */
static bool reject_other_shard(struct gs_lease *lease, const struct gs_lease_row *row) {
    struct gs_problem problem;
    if (!row->has_shard || (gs_shard_settings_check(&row->split, &lease->settings, &problem) == 0 &&
                            gs_shard_check_store(row->shard, lease->settings.shard, &problem) == 0)) {
        return false;
    }
    pthread_mutex_lock(&lease->lock);
    memcpy(lease->status.failure, problem.detail, sizeof lease->status.failure);
    publish(lease);
    pthread_mutex_unlock(&lease->lock);
    return true;
}

static void log_obstacle(struct gs_lease *lease, const struct gs_lease_row *row) {
    static const char too_new[] = "a newer program has migrated the schema; upgrade this process";
    static const char outsider[] = "a command or a process without GS_STANDBY has the database open";
    const char *obstacle = row->is_too_new ? too_new : row->has_outsider ? outsider : NULL;
    if (obstacle != NULL && obstacle != lease->obstacle && lease->policy.phase == GS_LEASE_WAITING) {
        gs_log(GS_LOG_WARNING, "standby_blocked", "this standby does not take over: %s", obstacle);
    }
    lease->obstacle = obstacle;
}

static void publish_fitness(struct gs_lease *lease, const struct gs_fitness *fitness) {
    if (strcmp(fitness->reason, lease->fitness.reason) == 0) {
        return;
    }
    pthread_mutex_lock(&lease->lock);
    if (lease->fitness.level == GS_LEASE_FIT) {
        lease->unfit_since_ms = gs_wall_ms();
    }
    lease->fitness = *fitness;
    pthread_mutex_unlock(&lease->lock);
    if (fitness->level == GS_LEASE_FIT) {
        gs_log(GS_LOG_INFO, "over", "standby_unfit: resolved");
    } else {
        gs_log(GS_LOG_WARNING, "standby_unfit", "%s; %s", fitness->reason, fitness->remedy);
    }
}

/* Updates the fitness of a standby. `row` is read again after each step that may have outdated it. */
static int assess(struct gs_lease *lease, struct gs_lease_row *row) {
    struct gs_lease_store *store = lease->store;
    if (gs_mono_ms() >= lease->rehearsal.due_ms) {
        lease->rehearsal.result = store->methods->rehearse(store);
        lease->rehearsal.due_ms = gs_mono_ms() + REHEARSE_MS;
        memcpy(lease->rehearsal.cause, store->trouble, sizeof lease->rehearsal.cause);
        int error = store->methods->read(store, row);
        if (error != 0) {
            return error;
        }
    }
    const struct gs_fitness fitness =
        gs_fitness_assess(lease->profile, row, lease->rehearsal.result, lease->rehearsal.cause);
    const bool is_fit = fitness.level == GS_LEASE_FIT;
    const bool has_changed = is_fit != lease->is_candidate;
    int error = has_changed ? store->methods->set_candidate(store, is_fit) : 0;
    if (error != 0) {
        return error;
    }
    lease->is_candidate = is_fit;
    publish_fitness(lease, &fitness);
    return has_changed ? store->methods->read(store, row) : 0;
}

static void take_new_profile(struct gs_lease *lease) {
    char *profile = atomic_exchange(&lease->new_profile, NULL);
    if (profile != NULL) {
        free(lease->profile);
        lease->profile = profile;
    }
}

static int record_profile(struct gs_lease *lease, const struct gs_lease_row *row) {
    const bool is_confirmed = lease->is_profile_confirmed; /* first, because the recovery changes the profile */
    take_new_profile(lease);
    const bool is_due =
        is_confirmed && lease->policy.phase == GS_LEASE_HOLDING && strcmp(lease->profile, row->profile) != 0;
    return is_due ? lease->store->methods->record_profile(lease->store, lease->profile) : 0;
}

static int perform(struct gs_lease *lease, enum gs_lease_action action, const struct gs_lease_row *row) {
    const struct gs_lease_store_methods *methods = lease->store->methods;
    /* Step 3 of README.md: a process that has lost the lease never claims it again, and only the holder evicts. */
    GS_ASSERT(action == GS_LEASE_REST ||
              lease->policy.phase == (action == GS_LEASE_CLAIM ? GS_LEASE_WAITING : GS_LEASE_HOLDING));
    /* Step 2: a renewal makes the lease valid, so the predecessor's sessions must have been evicted. */
    GS_ASSERT(action != GS_LEASE_RENEW || lease->policy.has_evicted);
    switch (action) {
    case GS_LEASE_CLAIM:
        return methods->claim(lease->store, row);
    case GS_LEASE_RENEW:
        return methods->renew(lease->store);
    case GS_LEASE_EVICT:
        return methods->evict(lease->store);
    case GS_LEASE_OFFER:
        return methods->offer(lease->store, row->candidate);
    default:
        return 0;
    }
}

static void publish_success(struct gs_lease *lease, enum gs_lease_action action, uint64_t sent_ms) {
    gs_lease_succeeded(&lease->policy, action, sent_ms);
    pthread_mutex_lock(&lease->lock);
    publish(lease);
    pthread_mutex_unlock(&lease->lock);
}

/* Reads the lease and carries out one action. Returns the time until the next poll. */
static uint64_t poll_lease(struct gs_lease *lease, struct gs_lease_process *process) {
    struct gs_lease_row row;
    enum gs_lease_action action = GS_LEASE_REST;
    process->is_responsive = gs_mono_ms() < lease->responsive_until_ms;
    if (!process->is_responsive && lease->policy.phase == GS_LEASE_WAITING) {
        return POLL_MS; /* a standby that does not poll is not chosen as a successor */
    }
    int error = lease->store->methods->read(lease->store, &row);
    if (error == 0 && reject_other_shard(lease, &row)) {
        return 0;
    }
    if (error == 0 && lease->policy.phase == GS_LEASE_WAITING && row.holder != lease->policy.id) {
        take_new_profile(lease);
        error = assess(lease, &row);
    }
    if (error == 0) {
        const bool was_invited = lease->policy.is_invited;
        lease->has_connected = true;
        process->fitness = lease->fitness.level;
        action = gs_lease_decide(&lease->policy, &row, process, gs_mono_ms());
        if (lease->policy.is_invited && !was_invited) {
            lease->rehearsal.due_ms = 0; /* the holder can still choose another successor */
        }
        publish_row(lease, &row, process->is_leaving);
        log_obstacle(lease, &row);
    }
    uint64_t sent_ms = gs_mono_ms();
    error = error != 0 ? error : perform(lease, action, &row);
    if (error == 0 && action != GS_LEASE_REST) {
        publish_success(lease, action, sent_ms);
    }
    error = error != 0 ? error : record_profile(lease, &row);
    if (error != 0 && error != GS_EBUSY) {
        publish_failure(lease, error);
        return RETRY_MS;
    }
    if (lease->is_failing) {
        gs_log(GS_LOG_INFO, "lease_available", "the lease is accessible again");
        lease->is_failing = false;
    }
    return action == GS_LEASE_REST || (action == GS_LEASE_RENEW && error == 0) ? POLL_MS : 0;
}

/* A hung event loop cannot stop the process, which would then serve old state indefinitely. */
static void await_exit(struct gs_lease *lease) {
    const uint64_t now_ms = gs_mono_ms();
    lease->exit_ms = lease->exit_ms != 0 ? lease->exit_ms : now_ms + lease->policy.lease_ms + EXIT_MARGIN_MS;
    if (now_ms >= lease->exit_ms) {
        gs_log(GS_LOG_ERROR, "failed", "%s; the orderly shutdown did not finish in time", lease->status.failure);
        gs_output_flush();
        _exit(1);
    }
    gs_background_request(&lease->job, lease->exit_ms - now_ms);
}

static void step(void *context) {
    struct gs_lease *lease = context;
    pthread_mutex_lock(&lease->lock);
    struct gs_lease_process process = {.is_active = lease->role == GS_ROLE_ACTIVE, .is_leaving = lease->is_leaving};
    const bool has_failed = lease->status.failure[0] != '\0';
    pthread_mutex_unlock(&lease->lock);
    if (!has_failed) {
        gs_background_request(&lease->job, poll_lease(lease, &process));
    } else if (lease->policy.phase == GS_LEASE_REPLACED) {
        await_exit(lease);
    } else {
        gs_background_stop(&lease->job);
    }
}

/* Also while waiting: the last claim may have succeeded. Without a release, the lease expires. */
static void release(void *context) {
    struct gs_lease *lease = context;
    if (lease->has_connected && (!lease->is_failing || gs_lease_is_valid(lease))) {
        (void)lease->store->methods->release(lease->store);
    }
}

static const struct gs_background_kind kind = {.step = step, .ended = release};

int gs_lease_new(const char *database_url, uint32_t lease_ms, const struct gs_shard_settings *settings,
                 struct gs_lease **ret_lease, struct gs_problem *problem) {
    const struct gs_store_engine *engine = gs_store_engine_of(database_url, NULL);
    if (engine == NULL || engine->open_lease == NULL) {
        return gs_problem_set(problem, GS_EINVAL, "GS_STANDBY", "a standby needs PostgreSQL");
    }
    uint64_t id = 0;
    randombytes_buf(&id, sizeof id);
    id = id % GS_LEASE_ID_MAX + 1;
    struct gs_lease *lease = calloc(1, sizeof *lease);
    engine->open_lease(database_url, id, lease_ms, &lease->store);
    lease->policy = (struct gs_lease_policy){.id = id, .lease_ms = lease_ms};
    lease->settings = *settings;
    gs_signal_init(&lease->role_signal);
    pthread_mutex_init(&lease->lock, NULL);
    *ret_lease = lease;
    return 0;
}

void gs_lease_set_profile(struct gs_lease *lease, const struct gs_profile *profile) {
    char *text = gs_profile_format(profile);
    free(atomic_exchange(&lease->new_profile, text));
}

int gs_lease_start(struct gs_lease *lease, struct gs_problem *problem) {
    gs_lease_beat(lease);
    return gs_background_start(&lease->job, &kind, lease, 0)
               ? 0
               : gs_problem_set(problem, GS_ENOMEM, NULL, "cannot start the thread of the lease");
}

void gs_lease_close(struct gs_lease *lease) {
    if (lease == NULL) {
        return;
    }
    lease->store->methods->interrupt(lease->store);
    gs_background_close(&lease->job);
    lease->store->methods->close(lease->store);
    gs_signal_destroy(&lease->role_signal);
    pthread_mutex_destroy(&lease->lock);
    free(lease->new_profile);
    free(lease->profile);
    free(lease);
}

void gs_lease_watch(struct gs_lease *lease, void (*changed)(void *context), void *context) {
    pthread_mutex_lock(&lease->lock);
    lease->changed = changed;
    lease->context = context;
    pthread_mutex_unlock(&lease->lock);
}

void gs_lease_get_status(struct gs_lease *lease, struct gs_lease_status *ret_status) {
    pthread_mutex_lock(&lease->lock);
    *ret_status = lease->status;
    ret_status->role = lease->role;
    ret_status->is_eligible =
        lease->status.is_eligible && lease->fitness.level == GS_LEASE_FIT && !lease->blocked.unready;
    ret_status->is_connected = lease->status.is_connected && gs_mono_ms() - lease->read_ms < READ_STALE_MS;
    ret_status->is_valid = gs_lease_is_valid(lease);
    pthread_mutex_unlock(&lease->lock);
    ret_status->is_eligible = ret_status->is_eligible && ret_status->is_connected;
    ret_status->is_recovering = lease->responsive_until_ms == GS_LEASE_RECOVERY;
}

bool gs_lease_get_trouble(struct gs_lease *lease, struct gs_trouble *ret_trouble) {
    pthread_mutex_lock(&lease->lock);
    const bool is_unfit =
        lease->role != GS_ROLE_ACTIVE && (lease->fitness.level != GS_LEASE_FIT || lease->blocked.unready);
    if (is_unfit && lease->blocked.unready) {
        *ret_trouble = lease->blocked;
    } else if (is_unfit) {
        *ret_trouble = (struct gs_trouble){.code = "standby_unfit", .unready = true, .since_ms = lease->unfit_since_ms};
        memcpy(ret_trouble->detail, lease->fitness.reason, sizeof ret_trouble->detail);
        (void)snprintf(ret_trouble->remedy, sizeof ret_trouble->remedy, "%s", lease->fitness.remedy);
    }
    pthread_mutex_unlock(&lease->lock);
    return is_unfit;
}

enum gs_role gs_lease_role(const struct gs_lease *lease) {
    return lease->role;
}

bool gs_lease_is_valid(const struct gs_lease *lease) {
    return gs_mono_ms() < lease->valid_until_ms;
}

struct gs_signal *gs_lease_role_signal(struct gs_lease *lease) {
    return &lease->role_signal;
}

void gs_lease_beat(struct gs_lease *lease) {
    gs_lease_exempt(lease, BEAT_MISSED_MS);
}

void gs_lease_exempt(struct gs_lease *lease, uint64_t ms) {
    lease->responsive_until_ms = ms == GS_LEASE_RECOVERY ? ms : gs_mono_ms() + ms;
}

void gs_lease_report_blocked(struct gs_lease *lease, const char *cause) {
    pthread_mutex_lock(&lease->lock);
    if (!lease->blocked.unready) {
        lease->blocked = (struct gs_trouble){
            .code = "standby_unfit",
            .unready = true,
            .since_ms = gs_wall_ms(),
            .remedy = "remove the cause; this process holds the lease and keeps trying to open the store"};
    }
    (void)snprintf(lease->blocked.detail, sizeof lease->blocked.detail, "%s", cause);
    set_role(lease, GS_ROLE_STANDBY);
    pthread_mutex_unlock(&lease->lock);
}

void gs_lease_confirm_profile(struct gs_lease *lease) {
    lease->is_profile_confirmed = true;
}

void gs_lease_activate(struct gs_lease *lease) {
    pthread_mutex_lock(&lease->lock);
    set_role(lease, GS_ROLE_ACTIVE);
    pthread_mutex_unlock(&lease->lock);
}

void gs_lease_offer(struct gs_lease *lease) {
    pthread_mutex_lock(&lease->lock);
    lease->is_leaving = true;
    pthread_mutex_unlock(&lease->lock);
    gs_background_hurry(&lease->job);
}

void gs_lease_drain(struct gs_lease *lease) {
    pthread_mutex_lock(&lease->lock);
    lease->status.is_draining = true;
    pthread_mutex_unlock(&lease->lock);
}
