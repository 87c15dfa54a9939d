#include "node/service/access/account.h"

#include "node/base/assertion.h"
#include "node/base/clock.h"
#include "node/base/table.h"
#include "node/service/request/metrics.h"

#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#define SECOND_US UINT64_C(1000000)
#define HOUR_US (3600 * SECOND_US)
#define DAY_US (24 * HOUR_US)
#define DEBT_MAX_US (60 * SECOND_US)

enum {
    GROWTH = GS_BUDGET_CPU_MS + 1, /* the bucket after those of the budgets */
    BUCKETS,
    GROWTH_MIN = 8 * 1024 * 1024, /* bytes per hour, however small the daily budget is */
    SWEPT = 4,                    /* accounts that are examined whenever one is opened */
    ACCOUNTS_MAX = 262144,        /* above this number, unused accounts are dropped with their debts */
    SHORT_WORK_US = 200,          /* during longer work, the thread may have waited */
    READING_AGE_US = 5000,        /* bounds the earlier work that an estimate can include */
    POOL_GUARANTEED = 2,          /* waiting HTTP requests that a player gets as long as the pool has room */
    POOL_PARTS = 6                /* while half of the pool is free, a player gets one such part */
};

static const struct {
    const char *label, *setting, *unit;
    uint64_t burst_us; /* the time in which an empty bucket fills */
} budgets[GS_BUDGETS] = {
    [GS_BUDGET_WRITE_BYTES] = {"write_bytes", "GS_PLAYER_WRITE_BYTES", "bytes written per day", DAY_US},
    [GS_BUDGET_BYTES] = {"bytes", "GS_PLAYER_BYTES", "bytes sent per second", 2 * SECOND_US},
    [GS_BUDGET_CPU_MS] = {"cpu_ms", "GS_PLAYER_CPU_MS", "ms of processor time per second", 4 * SECOND_US},
    [GS_BUDGET_UNSENT_BYTES] = {"unsent_bytes", "GS_PLAYER_UNSENT_BYTES", "unsent bytes", 0},
    [GS_BUDGET_QUERIES] = {"queries", "GS_PLAYER_QUERIES", "live queries, streams and waits", 0},
    [GS_BUDGET_AGGREGATE_BYTES] = {"aggregate_bytes", "GS_PLAYER_AGGREGATE_BYTES", "bytes per aggregate", 0}};

struct gs_account {
    struct gs_table_entry entry; /* key: the player id */
    struct gs_meter meter;
    struct gs_accounts *all;
    STAILQ_ENTRY(gs_account) link;
    _Atomic uint64_t full_us[BUCKETS]; /* when each bucket is full again (the generic cell rate algorithm) */
    atomic_size_t unsent;
    _Atomic int64_t rendered; /* bytes of views that are not yet responses, because they wait for a commit */
    atomic_uint references, queries, pooled;
    atomic_int connections, writes;
    uint8_t subject[];
};

struct gs_accounts {
    struct gs_budget_limits limits;
    atomic_uint pooled, queries;
    atomic_size_t unsent;
    _Atomic uint64_t rejections[GS_BUDGETS], deferrals, busy_us, sent;

    pthread_mutex_t lock;
    struct gs_table table;
    STAILQ_HEAD(, gs_account) order; /* the order in which accounts are swept */
};

void gs_account_note_rejection(struct gs_account *account, enum gs_budget budget) {
    atomic_fetch_add(&account->all->rejections[budget], 1);
}

static int reject(struct gs_account *account, enum gs_budget budget, int code, const char *what,
                  struct gs_problem *problem) {
    gs_account_note_rejection(account, budget);
    return gs_problem_set(problem, code, NULL, "%s exceeds the player's budget of %llu %s (%s)", what,
                          (unsigned long long)account->all->limits.of[budget], budgets[budget].unit,
                          budgets[budget].setting);
}

static int reject_for(struct gs_account *account, enum gs_budget budget, uint64_t wait_us, struct gs_fault *fault) {
    fault->retry_s = (uint32_t)((wait_us + SECOND_US - 1) / SECOND_US);
    return reject(account, budget, GS_ERATE, "the request", &fault->problem);
}

/* The time until the bucket is full. */
static uint64_t used_us(const struct gs_account *account, unsigned bucket, uint64_t now_us) {
    const uint64_t full_us = atomic_load(&account->full_us[bucket]);
    return full_us > now_us ? full_us - now_us : 0;
}

/* Afterward, the bucket is full again in at most `most_us`. */
static void drain(struct gs_account *account, unsigned bucket, uint64_t cost_us, uint64_t most_us) {
    const uint64_t now_us = gs_elapsed_us();
    uint64_t before = atomic_load(&account->full_us[bucket]);
    uint64_t after = 0;
    do {
        after = (before > now_us ? before : now_us) + cost_us;
        after = after < now_us + most_us ? after : now_us + most_us;
    } while (!atomic_compare_exchange_weak(&account->full_us[bucket], &before, after));
}

/* `scaled`: the time in which a limit of 1 would refill the amount. */
static void charge(struct gs_account *account, enum gs_budget budget, uint64_t scaled) {
    const uint64_t limit = account->all->limits.of[budget];
    if (limit != 0) {
        drain(account, budget, scaled / limit, budgets[budget].burst_us + DEBT_MAX_US);
    }
}

void gs_account_charge_time(struct gs_account *account, uint64_t busy_us) {
    atomic_fetch_add(&account->all->busy_us, busy_us);
    charge(account, GS_BUDGET_CPU_MS, busy_us * 1000);
}

/* The thread's last reading of its processor clock. */
static _Thread_local struct {
    uint64_t mono_us, busy_us;
    bool is_exact;
} reading;

uint64_t gs_account_begin_work(const struct gs_account *account) {
    const uint64_t now_us = gs_mono_us();
    reading.is_exact = used_us(account, GS_BUDGET_CPU_MS, gs_elapsed_us()) > budgets[GS_BUDGET_CPU_MS].burst_us / 8;
    /* Under a small budget, an estimate may be too high by only a third of a second's allowance. */
    const uint64_t allowed_us = account->all->limits.of[GS_BUDGET_CPU_MS] * 1000 / 3;
    const uint64_t age_us = now_us - reading.mono_us;
    if (reading.is_exact || age_us > READING_AGE_US || (allowed_us != 0 && age_us > allowed_us)) {
        reading.mono_us = now_us;
        reading.busy_us = gs_busy_us();
    }
    return now_us;
}

void gs_account_end_work(struct gs_account *account, uint64_t begun_us) {
    const uint64_t now_us = gs_mono_us();
    uint64_t spent_us = now_us - begun_us;
    if (reading.is_exact || spent_us > SHORT_WORK_US) {
        const uint64_t busy_us = gs_busy_us() - reading.busy_us;
        spent_us = busy_us < spent_us ? busy_us : spent_us;
        reading.mono_us = now_us;
        reading.busy_us += busy_us;
    }
    gs_account_charge_time(account, spent_us);
}

void gs_account_charge_sent(struct gs_account *account, uint64_t bytes) {
    atomic_fetch_add(&account->all->sent, bytes);
    charge(account, GS_BUDGET_BYTES, bytes * SECOND_US);
}

static bool exceeds(const struct gs_account *account, enum gs_budget budget, uint64_t amount) {
    const uint64_t limit = account->all->limits.of[budget];
    return limit != 0 && amount > limit;
}

int gs_account_admit(struct gs_account *account, struct gs_fault *fault) {
    const uint64_t now_us = gs_elapsed_us();
    for (enum gs_budget budget = GS_BUDGET_BYTES; budget <= GS_BUDGET_CPU_MS; budget++) {
        const uint64_t used = used_us(account, budget, now_us);
        if (used > budgets[budget].burst_us) {
            return reject_for(account, budget, used - budgets[budget].burst_us, fault);
        }
    }
    return exceeds(account, GS_BUDGET_UNSENT_BYTES, atomic_load(&account->unsent))
               ? reject_for(account, GS_BUDGET_UNSENT_BYTES, SECOND_US, fault)
               : 0;
}

bool gs_account_defers_changes(struct gs_account *account) {
    const uint64_t now_us = gs_elapsed_us();
    bool defers = exceeds(account, GS_BUDGET_UNSENT_BYTES, atomic_load(&account->unsent));
    for (enum gs_budget budget = GS_BUDGET_BYTES; budget <= GS_BUDGET_CPU_MS; budget++) {
        defers = defers || used_us(account, budget, now_us) > budgets[budget].burst_us / 2;
    }
    if (defers) {
        atomic_fetch_add(&account->all->deferrals, 1);
    }
    return defers;
}

static uint64_t write_cost_us(const struct gs_account *account, uint64_t bytes) {
    const uint64_t limit = account->all->limits.of[GS_BUDGET_WRITE_BYTES];
    GS_ASSERT(bytes < UINT64_MAX / DAY_US);
    return limit != 0 ? bytes * DAY_US / limit : 0;
}

static uint64_t hourly_growth(const struct gs_account *account) {
    const uint64_t bytes = account->all->limits.of[GS_BUDGET_WRITE_BYTES] / (DAY_US / HOUR_US);
    return bytes > GROWTH_MIN ? bytes : GROWTH_MIN;
}

void gs_account_charge_growth(struct gs_account *account, uint64_t bytes) {
    if (account->all->limits.of[GS_BUDGET_WRITE_BYTES] != 0) {
        drain(account, GROWTH, bytes * HOUR_US / hourly_growth(account), DAY_US);
    }
}

static int reject_growth(struct gs_account *account, uint64_t wait_us, struct gs_fault *fault) {
    fault->retry_s = (uint32_t)(wait_us / SECOND_US) + 1;
    gs_account_note_rejection(account, GS_BUDGET_WRITE_BYTES);
    return gs_problem_set(&fault->problem, GS_ERATE, NULL,
                          "the player's writes have added more than %llu bytes of memory per hour, which is a part of "
                          "its budget of bytes written per day (GS_PLAYER_WRITE_BYTES)",
                          (unsigned long long)hourly_growth(account));
}

uint64_t gs_account_debt_us(const struct gs_account *account) {
    static const unsigned buckets[] = {GS_BUDGET_CPU_MS, GS_BUDGET_WRITE_BYTES, GROWTH};
    const uint64_t now_us = gs_elapsed_us();
    uint64_t debt_us = 0;
    for (size_t i = 0; i < sizeof buckets / sizeof buckets[0]; i++) {
        const uint64_t used = used_us(account, buckets[i], now_us);
        const uint64_t burst_us = buckets[i] == GROWTH ? HOUR_US : budgets[buckets[i]].burst_us;
        debt_us = used > burst_us + debt_us ? used - burst_us : debt_us;
    }
    return debt_us < DEBT_MAX_US ? debt_us : DEBT_MAX_US;
}

int gs_account_reserve_write(struct gs_account *account, uint64_t bytes, struct gs_fault *fault) {
    if (exceeds(account, GS_BUDGET_WRITE_BYTES, bytes)) {
        return reject(account, GS_BUDGET_WRITE_BYTES, GS_ETOOBIG, "the request", &fault->problem);
    }
    const uint64_t now_us = gs_elapsed_us();
    const uint64_t grown_us = used_us(account, GROWTH, now_us);
    if (grown_us > HOUR_US) {
        return reject_growth(account, grown_us - HOUR_US, fault);
    }
    uint64_t before = atomic_load(&account->full_us[GS_BUDGET_WRITE_BYTES]);
    uint64_t after = 0;
    do {
        after = (before > now_us ? before : now_us) + write_cost_us(account, bytes);
        if (after - now_us > DAY_US) {
            return reject_for(account, GS_BUDGET_WRITE_BYTES, after - now_us - DAY_US, fault);
        }
    } while (!atomic_compare_exchange_weak(&account->full_us[GS_BUDGET_WRITE_BYTES], &before, after));
    return 0;
}

void gs_account_charge_write(struct gs_account *account, uint64_t bytes) {
    atomic_fetch_add(&account->full_us[GS_BUDGET_WRITE_BYTES], write_cost_us(account, bytes));
}

void gs_account_refund_write(struct gs_account *account, uint64_t bytes) {
    atomic_fetch_sub(&account->full_us[GS_BUDGET_WRITE_BYTES], write_cost_us(account, bytes));
}

int gs_account_admit_size(struct gs_account *account, uint64_t bytes, struct gs_problem *problem) {
    return exceeds(account, GS_BUDGET_UNSENT_BYTES, bytes)
               ? reject(account, GS_BUDGET_UNSENT_BYTES, GS_ETOOBIG, "the response alone", problem)
               : 0;
}

int gs_account_admit_response(struct gs_account *account, uint64_t bytes, struct gs_problem *problem) {
    int error = gs_account_admit_size(account, bytes, problem);
    return error == 0 && exceeds(account, GS_BUDGET_UNSENT_BYTES, bytes + atomic_load(&account->unsent))
               ? reject(account, GS_BUDGET_UNSENT_BYTES, GS_ERATE, "with earlier ones, the response", problem)
               : error;
}

/* A negative change wraps around. */
static void add_unsent(struct gs_account *account, size_t change) {
    atomic_fetch_add(&account->unsent, change);
    atomic_fetch_add(&account->all->unsent, change);
}

void gs_unsent_change(struct gs_unsent *unsent, struct gs_account *account, size_t bytes) {
    account = bytes > 0 ? account : NULL;
    if (unsent->account != NULL && unsent->account != account) {
        add_unsent(unsent->account, 0 - unsent->bytes);
        gs_account_release(unsent->account);
        *unsent = (struct gs_unsent){0};
    }
    if (account != NULL) {
        atomic_fetch_add(&account->references, unsent->account == NULL ? 1 : 0);
        add_unsent(account, bytes - unsent->bytes);
        *unsent = (struct gs_unsent){.account = account, .bytes = bytes};
    }
}

int gs_account_begin_query(struct gs_account *account, uint32_t pool, struct gs_problem *problem) {
    const uint32_t queries = atomic_fetch_add(&account->queries, 1) + 1;
    const uint32_t own = pool > 0 ? atomic_fetch_add(&account->pooled, 1) + 1 : 0;
    const uint32_t of_all = pool > 0 ? atomic_fetch_add(&account->all->pooled, 1) + 1 : 0;
    int error = 0;
    atomic_fetch_add(&account->all->queries, 1);
    if (exceeds(account, GS_BUDGET_QUERIES, queries)) {
        error = reject(account, GS_BUDGET_QUERIES, GS_ERATE, "the request", problem);
    } else if (account->all->limits.of[GS_BUDGET_QUERIES] != 0 && own > POOL_GUARANTEED &&
               (own > pool / POOL_PARTS || of_all > pool / 2)) {
        gs_account_note_rejection(account, GS_BUDGET_QUERIES);
        error = gs_problem_set(problem, GS_ERATE, NULL,
                               "the player has %u streams and waits over HTTP; the rest of its budget of live queries "
                               "(GS_PLAYER_QUERIES) is available over a WebSocket",
                               (unsigned)own - 1);
    }
    if (error != 0) {
        gs_account_end_query(account, pool);
    }
    return error;
}

void gs_account_end_query(struct gs_account *account, uint32_t pool) {
    atomic_fetch_sub(&account->queries, 1);
    atomic_fetch_sub(&account->all->queries, 1);
    if (pool > 0) {
        atomic_fetch_sub(&account->pooled, 1);
        atomic_fetch_sub(&account->all->pooled, 1);
    }
}

int gs_account_count_connections(struct gs_account *account, int change) {
    return atomic_fetch_add(&account->connections, change) + change;
}

int gs_account_count_writes(struct gs_account *account, int change) {
    return atomic_fetch_add(&account->writes, change) + change;
}

static struct gs_account *account_of(struct gs_meter *meter) {
    return (struct gs_account *)(void *)((char *)meter - offsetof(struct gs_account, meter));
}

static int admit_command(struct gs_meter *meter, struct gs_problem *problem) {
    struct gs_account *account = account_of(meter);
    if (exceeds(account, GS_BUDGET_UNSENT_BYTES, (uint64_t)atomic_load(&account->rendered))) {
        return reject(account, GS_BUDGET_UNSENT_BYTES, GS_ERATE, "with earlier ones, the response", problem);
    }
    return used_us(account, GS_BUDGET_CPU_MS, gs_elapsed_us()) > budgets[GS_BUDGET_CPU_MS].burst_us
               ? reject(account, GS_BUDGET_CPU_MS, GS_ERATE, "the request", problem)
               : 0;
}

static int admit_result(struct gs_meter *meter, uint64_t bytes, struct gs_problem *problem) {
    return gs_account_admit_size(account_of(meter), bytes, problem);
}

static void charge_command(struct gs_meter *meter, uint64_t busy_us) {
    gs_account_charge_time(account_of(meter), busy_us);
}

static void hold_views(struct gs_meter *meter, int64_t bytes) {
    atomic_fetch_add(&account_of(meter)->rendered, bytes);
}

struct gs_meter *gs_account_meter(struct gs_account *account) {
    return &account->meter;
}

const struct gs_budget_limits *gs_account_limits(const struct gs_account *account) {
    return &account->all->limits;
}

static bool is_needed(const struct gs_account *account, uint64_t now_us) {
    bool needed = atomic_load(&account->references) > 0;
    for (unsigned i = 0; i < BUCKETS && account->all->table.count < ACCOUNTS_MAX; i++) {
        needed = needed || used_us(account, i, now_us) > 0;
    }
    return needed;
}

/* With the lock held, under which alone an account without references gets one. */
static void sweep(struct gs_accounts *accounts) {
    const uint64_t now_us = gs_elapsed_us();
    for (int i = 0; i < SWEPT && !STAILQ_EMPTY(&accounts->order); i++) {
        struct gs_account *account = STAILQ_FIRST(&accounts->order);
        STAILQ_REMOVE_HEAD(&accounts->order, link);
        if (is_needed(account, now_us)) {
            STAILQ_INSERT_TAIL(&accounts->order, account, link);
        } else {
            gs_table_remove(&accounts->table, &account->entry);
            free(account);
        }
    }
}

static struct gs_account *add_account(struct gs_accounts *accounts, struct gs_slice subject) {
    static const struct gs_meter_methods methods = {admit_command, admit_result, charge_command, hold_views};
    struct gs_account *account = calloc(1, sizeof *account + subject.length);
    memcpy(account->subject, subject.bytes, subject.length);
    account->entry.key = gs_slice_make(account->subject, subject.length);
    account->meter.methods = &methods;
    account->all = accounts;
    gs_table_insert(&accounts->table, &account->entry);
    STAILQ_INSERT_TAIL(&accounts->order, account, link);
    return account;
}

struct gs_account *gs_account_open(struct gs_accounts *accounts, struct gs_slice subject) {
    pthread_mutex_lock(&accounts->lock);
    sweep(accounts);
    struct gs_account *account = (struct gs_account *)gs_table_find(&accounts->table, subject);
    account = account != NULL ? account : add_account(accounts, subject);
    atomic_fetch_add(&account->references, 1);
    pthread_mutex_unlock(&accounts->lock);
    return account;
}

void gs_account_release(struct gs_account *account) {
    atomic_fetch_sub(&account->references, 1);
}

struct gs_accounts *gs_accounts_new(const struct gs_budget_limits *limits) {
    struct gs_accounts *accounts = calloc(1, sizeof *accounts);
    accounts->limits = *limits;
    pthread_mutex_init(&accounts->lock, NULL);
    randombytes_buf(accounts->table.secret, sizeof accounts->table.secret);
    STAILQ_INIT(&accounts->order);
    return accounts;
}

void gs_accounts_free(struct gs_accounts *accounts) {
    if (accounts == NULL) {
        return;
    }
    for (struct gs_account *account = STAILQ_FIRST(&accounts->order), *next; account != NULL; account = next) {
        GS_ASSERT(atomic_load(&account->references) == 0);
        next = STAILQ_NEXT(account, link);
        free(account);
    }
    gs_table_close(&accounts->table);
    pthread_mutex_destroy(&accounts->lock);
    free(accounts);
}

void gs_accounts_write_metrics(struct gs_accounts *accounts, struct gs_buffer *out) {
    pthread_mutex_lock(&accounts->lock);
    const size_t count = accounts->table.count;
    pthread_mutex_unlock(&accounts->lock);
    gs_metric_write(out, "gs_player_accounts", "gauge", "Players whose budgets are tracked in memory.", count);
    gs_metric_write_head(out, "gs_player_budget_exceeded_total", "counter",
                         "Requests and live queries of players that exceeded a budget.");
    for (int i = 0; i < GS_BUDGETS; i++) {
        gs_buffer_printf(out, "gs_player_budget_exceeded_total{budget=\"%s\"} %llu\n", budgets[i].label,
                         (unsigned long long)atomic_load(&accounts->rejections[i]));
    }
    gs_metric_write(out, "gs_player_deferrals_total", "counter",
                    "Times that live changes for a player were delayed by a budget.",
                    atomic_load(&accounts->deferrals));
    gs_metric_write_head(out, "gs_player_cpu_seconds_total", "counter", "Processor time charged to players.");
    gs_buffer_printf(out, "gs_player_cpu_seconds_total %.6f\n", (double)atomic_load(&accounts->busy_us) / 1e6);
    gs_metric_write(out, "gs_player_sent_bytes_total", "counter", "Bytes of responses and live messages for players.",
                    atomic_load(&accounts->sent));
    gs_metric_write(out, "gs_player_unsent_bytes", "gauge", "Bytes that wait for players to read them.",
                    atomic_load(&accounts->unsent));
    gs_metric_write(out, "gs_player_queries", "gauge", "Live queries, streams and waits of players.",
                    atomic_load(&accounts->queries));
}
