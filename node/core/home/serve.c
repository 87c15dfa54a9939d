/* Transfers homes to the regions that have requested them, oldest request first, and returns borrowed homes. */
#include "node/core/drain/drain.h"
#include "node/core/home/asked.h"
#include "node/core/home/home.h"
#include "node/core/home/laggards.h"
#include "node/core/home/loans.h"
#include "node/core/home/private.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/waits/waits.h"
#include "node/core/write/writers.h"

enum {
    SWEEP_MS = 256, /* expired requests are removed at multiples of this */
    BUSY_MS = 5,    /* the delay before a failed transfer is retried */
    TRIES_A_MS = 16 /* it grows by 1 ms for this many requested homes, so that retries leave time for commits */
};

static struct gs_slice type_of(const struct gs_home_wanted *wanted) {
    return gs_slice_make(wanted->key, wanted->type_length);
}

static struct gs_slice id_of(const struct gs_home_wanted *wanted) {
    return gs_slice_make(wanted->key + wanted->type_length + 1, wanted->entry.key.length - wanted->type_length - 1);
}

/* A home is not transferred to an unreachable region, where it would be unavailable. */
static bool is_open(const struct gs_core *core, const struct gs_home_ask *ask) {
    const struct gs_origin_state *asker = gs_registry_find(core, &ask->asker);
    return core->mono_ms < ask->until_mono_ms && asker != NULL && gs_relay_peer(core, &asker->key) != NULL &&
           gs_drain_of_region(core, asker->region) == NULL;
}

/* A request that was delayed on a failing link may arrive after its sender has had the home and transferred it. A
 * relayed request may instead overtake that transfer, and then seems to come from the holder. */
static bool is_outdated(const struct gs_core *core, const struct gs_home_wanted *wanted, const struct gs_home_ask *ask,
                        const struct gs_origin_state *holder) {
    const struct gs_cell *record = holder != NULL ? gs_home_record(core, type_of(wanted), id_of(wanted)) : NULL;
    if (record == NULL || record->aggregate == NULL) {
        return false;
    }
    return gs_context_seq(gs_aggregate_context(record->aggregate), &ask->asker) > ask->after_seq ||
           (gs_origin_equal(&holder->origin, &ask->asker) &&
            gs_vector_seq(&core->origins.applied, &ask->asker) >= ask->after_seq);
}

/* Drops the expired and outdated requests. Returns the oldest remaining one, or NULL. */
static const struct gs_home_ask *find_first(const struct gs_core *core, struct gs_home_wanted *wanted,
                                            const struct gs_origin_state *holder) {
    const struct gs_home_ask *first = NULL;
    for (struct gs_home_ask **link = &wanted->asks; *link != NULL;) {
        const struct gs_home_ask *ask = *link;
        if (!is_open(core, ask) || is_outdated(core, wanted, ask, holder)) {
            gs_home_drop_ask(link);
            continue;
        }
        if (first == NULL || ask->since_ms < first->since_ms ||
            (ask->since_ms == first->since_ms && gs_origin_compare(&ask->asker, &first->asker) < 0)) {
            first = ask;
        }
        link = &(*link)->next;
    }
    return first;
}

static void schedule_retry(struct gs_homes_asked *asked, struct gs_home_wanted *wanted, uint64_t mono_ms) {
    wanted->look_mono_ms = mono_ms;
    asked->look_mono_ms = mono_ms < asked->look_mono_ms ? mono_ms : asked->look_mono_ms;
}

/* Finds the holder, and creates an unheld home if this node is its designated owner. Returns 0, GS_EBUSY or GS_EINVAL
 * (retry later), or a failure of the core. */
static int find_holder(struct gs_core *core, const struct gs_home_wanted *wanted,
                       const struct gs_origin_state **ret_holder) {
    int error = gs_home_load(core, type_of(wanted), id_of(wanted));
    error = error != 0 ? error : gs_home_holder(core, type_of(wanted), id_of(wanted), ret_holder);
    if (error == 0 && *ret_holder == NULL && gs_keeper_is_self(core, type_of(wanted), id_of(wanted))) {
        error = gs_home_begin(core, type_of(wanted), id_of(wanted));
        *ret_holder = core->origins.self;
    }
    return error;
}

static bool is_reserved(const struct gs_core *core, const struct gs_home_wanted *wanted,
                        const struct gs_home_ask *from) {
    return gs_homes_comes_first(core, wanted->name, &from->asker, from->since_ms);
}

static bool is_lent(const struct gs_home_wanted *wanted) {
    return wanted->lender[0] != '\0';
}

/* Transfers a home that this node holds to the region that has requested it, or else to its lender. */
static int transfer(struct gs_core *core, const struct gs_home_wanted *wanted, const struct gs_home_ask *ask) {
    const struct gs_slice type = type_of(wanted);
    const int error = is_lent(wanted) ? gs_home_return(core, type, id_of(wanted))
                      : ask->borrows  ? gs_home_lend(core, type, id_of(wanted), &ask->asker)
                                      : gs_home_give(core, type, id_of(wanted), &ask->asker);
    if (error == 0) {
        gs_waits_wake(core); /* local writes that need this home must now request it */
    }
    return error;
}

/* Transfers a home that has an open request or is on loan, if possible. Returns the same errors as find_holder. */
static int serve(struct gs_core *core, struct gs_home_wanted *wanted, struct gs_update *update) {
    static const struct gs_home_ask loan = {.since_ms = UINT64_MAX}; /* every local write precedes the return */
    const struct gs_origin_state *holder = NULL;
    int error = find_holder(core, wanted, &holder);
    const struct gs_home_ask *first = error == 0 ? find_first(core, wanted, holder) : NULL;
    if (error != 0 || holder != core->origins.self) { /* the requests stay, because the home may come here next */
        wanted->is_claimed = wanted->is_claimed && error != 0;
        return error;
    }
    if (wanted->is_claimed) {
        error = wanted->named[0] != '\0' ? gs_home_send(core, type_of(wanted), id_of(wanted), wanted->named)
                                         : gs_home_claim(core, type_of(wanted), id_of(wanted));
        wanted->is_claimed = error != 0;
        if (error == 0 && wanted->named[0] != '\0') {
            gs_waits_wake(core); /* as in transfer */
        }
        if (error == 0) {
            gs_home_make_due(&core->homes->asked, wanted); /* for the requests of other regions */
        }
        return error;
    }
    if (wanted->linger_mono_ms > core->mono_ms) {
        schedule_retry(&core->homes->asked, wanted, wanted->linger_mono_ms);
        return 0;
    }
    if (is_lent(wanted) && !is_reserved(core, wanted, &loan)) {
        return transfer(core, wanted, &loan);
    }
    wanted->kept_from = is_lent(wanted) ? &loan : NULL;
    if (first == NULL) {
        return 0;
    }
    uint64_t free_mono_ms = gs_home_stays_until(core, wanted->name);
    if (free_mono_ms > core->mono_ms) {
        schedule_retry(&core->homes->asked, wanted, free_mono_ms);
        return 0;
    }
    if (is_reserved(core, wanted, first)) {
        wanted->kept_from = first;
        return 0;
    }
    error = is_lent(wanted) ? 0 : gs_laggard_admit(core, type_of(wanted), id_of(wanted), first, update);
    if (error == GS_EOVERLOADED) { /* the request ends, and the next one has its turn */
        gs_home_changed(core, type_of(wanted), id_of(wanted), &first->asker);
        return 0;
    }
    return error != 0 ? error : transfer(core, wanted, first);
}

/* Queues the homes whose retry time has come, and those that no local write blocks any more. */
static void find_due(struct gs_core *core) {
    struct gs_homes_asked *asked = &core->homes->asked;
    asked->look_mono_ms = UINT64_MAX;
    for (uint32_t i = 0; i < asked->count; i++) {
        struct gs_home_wanted *wanted = asked->all[i];
        if (wanted->look_mono_ms <= core->mono_ms ||
            (asked->line_moved && wanted->kept_from != NULL && !is_reserved(core, wanted, wanted->kept_from))) {
            gs_home_make_due(asked, wanted);
        } else {
            schedule_retry(asked, wanted, wanted->look_mono_ms);
        }
    }
    asked->line_moved = false;
}

int gs_homes_serve(struct gs_core *core, struct gs_update *update) {
    struct gs_homes_asked *asked = &core->homes->asked;
    if (asked->count == 0 || !gs_writer_may(core, GS_WRITER_HOMES)) {
        return 0;
    }
    if (asked->line_moved || core->mono_ms >= asked->look_mono_ms) {
        find_due(core);
    }
    while (asked->first_due != NULL) {
        struct gs_home_wanted *wanted = asked->first_due;
        asked->first_due = wanted->next_due;
        wanted->is_due = false;
        wanted->kept_from = NULL;
        if (find_first(core, wanted, NULL) == NULL && !is_lent(wanted) && !wanted->is_claimed) {
            gs_home_drop_wanted(asked, wanted);
            continue;
        }
        schedule_retry(asked, wanted, ((core->mono_ms + GS_HOME_ASK_MS) / SWEEP_MS + 1) * SWEEP_MS);
        int error = serve(core, wanted, update);
        if (error != 0) {
            schedule_retry(asked, wanted, core->mono_ms + BUSY_MS + asked->count / TRIES_A_MS);
        }
        if (error != 0 && error != GS_EBUSY && error != GS_EINVAL) {
            return error;
        }
    }
    return 0;
}
