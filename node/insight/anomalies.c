#include "node/insight/anomalies.h"

#include "gossip/actor.h"
#include "node/insight/baseline.h"
#include "node/insight/paid.h"

#include <globalstate/expiry.h>
#include <globalstate/once.h>
#include <globalstate/timers.h>

#include <math.h>
#include <string.h>

#define HOUR_MS UINT64_C(3600000)
#define DAY_MS (24 * HOUR_MS)
#define WEEK_MS (7 * DAY_MS)

enum {
    WAYS = 8 /* candidate slots per key */,
    BASELINE_SETS = GS_ANOMALY_BASELINES / WAYS,
    SUM_SETS = GS_ANOMALY_SUMS / WAYS
};

enum {
    PAID_LEEWAY = 8, /* The threshold multiplier for trades, such as a week's savings or a rare item's price. */
    WHOLE = 1000,    /* The weight in a daily sum of an event with the greatest usual size. */
    FILLED_MAX = 8   /* The limit on examined sets and lists per event. */
};

enum { CLAIMS = 32768 }; /* slots for recent grants */

/* Baselines are charged to accounts. Players are hashed to all but the first, which is that of all servers. */
enum { SERVERS = 0, ACCOUNTS = 4096 };

/* What is measured of a field, beside enum gs_measure_kind. */
enum { IN_A_DAY = 16, MOVED = 32 };

/* A baseline, keyed by the hash of its measure. */
struct known {
    uint64_t key; /* 0: none */
    uint64_t first_ms, last_ms;
    uint16_t account; /* of the player who added it, until a server uses it */
    struct gs_baseline baseline;
};

/* One subject's sum for the current period. It fits in a cache line. */
struct sum {
    uint64_t known;    /* The baseline's key, or 0 for an empty slot. */
    uint64_t subject;  /* The hash of the actor or aggregate. */
    uint64_t until_ms; /* The end of the period. */
    uint64_t begun_ms;
    double value, amount;    /* The sum for comparison, and the sum for reporting. */
    float last, last_amount; /* The sums of the previous period. */
    float most;              /* The peak of the compared value. */
};

/* The items' keys are duplicated in one array, so that a lookup touches little memory. */
struct known_set {
    uint64_t keys[WAYS];
    struct known items[WAYS];
};

struct sum_set {
    uint64_t keys[WAYS];
    struct sum items[WAYS];
};

struct gs_anomalies {
    struct gs_memory *memory;
    uint8_t secret[GS_SECRET_SIZE];
    struct known_set *known[BASELINE_SETS]; /* owned; NULL: not used yet */
    struct sum_set *sums[SUM_SETS];
    struct gs_anomaly *items;  /* owned; a ring */
    uint64_t count;            /* The total number of anomalies. */
    uint64_t *claims;          /* owned; NULL before the first grant */
    uint8_t charged[ACCOUNTS]; /* baselines; always 0 for SERVERS */
};

/* The state for evaluating one event, including its largest deviation. */
struct evaluation {
    struct gs_anomalies *anomalies;
    const struct gs_event *event;
    const struct gs_event_change *change;
    const struct gs_path *path; /* NULL: it is about speed */
    struct gs_paid paid;
    struct gs_subject subject;
    uint16_t account;
    uint64_t at_ms;
    uint64_t event_type; /* hashes */
    uint64_t type, aggregate;
    struct {
        double times; /* 0: nothing is odd */
        double seen, expected;
        uint64_t since_ms, key;
        enum gs_anomaly_measure measure;
        const struct gs_event_change *change;
        const struct gs_path *path;
    } worst;
};

struct gs_anomalies *gs_anomalies_new(struct gs_memory *memory, const uint8_t secret[GS_SECRET_SIZE]) {
    struct gs_anomalies *anomalies = gs_memory_zalloc(memory, sizeof *anomalies);
    struct gs_anomaly *items = gs_memory_zalloc(memory, GS_ANOMALY_RETAINED * sizeof *items);
    if (anomalies == NULL || items == NULL) {
        gs_memory_free(memory, anomalies, sizeof *anomalies);
        gs_memory_free(memory, items, GS_ANOMALY_RETAINED * sizeof *items);
        return NULL;
    }
    anomalies->memory = memory;
    anomalies->items = items;
    memcpy(anomalies->secret, secret, sizeof anomalies->secret);
    return anomalies;
}

void gs_anomalies_free(struct gs_anomalies *anomalies) {
    if (anomalies == NULL) {
        return;
    }
    for (int i = 0; i < BASELINE_SETS; i++) {
        gs_memory_free(anomalies->memory, anomalies->known[i], sizeof *anomalies->known[i]);
    }
    for (int i = 0; i < SUM_SETS; i++) {
        gs_memory_free(anomalies->memory, anomalies->sums[i], sizeof *anomalies->sums[i]);
    }
    gs_memory_free(anomalies->memory, anomalies->claims, CLAIMS * sizeof *anomalies->claims);
    gs_memory_free(anomalies->memory, anomalies->items, GS_ANOMALY_RETAINED * sizeof *anomalies->items);
    gs_memory_free(anomalies->memory, anomalies, sizeof *anomalies);
}

/* The place of the key, or WAYS. */
static int place_of(const uint64_t keys[WAYS], uint64_t key) {
    int at = 0;
    while (at < WAYS && keys[at] != key) {
        at++;
    }
    return at;
}

static void charge(struct gs_anomalies *anomalies, struct known *known, uint16_t account) {
    if (known->account != SERVERS) {
        anomalies->charged[known->account]--;
    }
    if (account != SERVERS) {
        anomalies->charged[account]++;
    }
    known->account = account;
}

static bool may_replace(const struct evaluation *evaluation, const struct known *known) {
    const bool is_established = gs_baseline_is_known(&known->baseline);
    if (evaluation->account != SERVERS) {
        return known->last_ms + (is_established ? WEEK_MS : HOUR_MS) < evaluation->at_ms;
    }
    return known->last_ms + HOUR_MS < evaluation->at_ms || (known->account != SERVERS && !is_established);
}

/* Makes room where there is none: of the replaceable baselines, the one with the fewest values goes. */
static struct known *find_known(const struct evaluation *evaluation, uint64_t key) {
    struct gs_anomalies *anomalies = evaluation->anomalies;
    const uint64_t at_ms = evaluation->at_ms;
    struct known_set **place = &anomalies->known[(key >> 32) % BASELINE_SETS];
    if (*place == NULL) {
        *place = gs_memory_zalloc(anomalies->memory, sizeof **place);
    }
    struct known_set *set = *place;
    if (set == NULL) {
        return NULL;
    }
    int at = place_of(set->keys, key);
    if (at < WAYS) {
        struct known *known = &set->items[at];
        known->first_ms = at_ms < known->first_ms ? at_ms : known->first_ms;
        known->last_ms = at_ms > known->last_ms ? at_ms : known->last_ms;
        if (evaluation->account == SERVERS) {
            charge(anomalies, known, SERVERS);
        }
        return known;
    }
    if (anomalies->charged[evaluation->account] >= GS_ANOMALY_PLAYER_BASELINES) {
        return NULL;
    }
    at = place_of(set->keys, 0); /* no baseline has fewer values than an empty place */
    for (int i = 0; i < WAYS; i++) {
        if (may_replace(evaluation, &set->items[i]) &&
            (at == WAYS || set->items[i].baseline.count < set->items[at].baseline.count)) {
            at = i;
        }
    }
    if (at == WAYS) {
        return NULL;
    }
    set->keys[at] = key;
    charge(anomalies, &set->items[at], evaluation->account);
    set->items[at] = (struct known){.key = key, .first_ms = at_ms, .last_ms = at_ms, .account = evaluation->account};
    return &set->items[at];
}

/* Returns NULL if the key has no baseline. */
static struct known *peek_known(const struct gs_anomalies *anomalies, uint64_t key) {
    struct known_set *set = anomalies->known[(key >> 32) % BASELINE_SETS];
    int at = set != NULL ? place_of(set->keys, key) : WAYS;
    return at < WAYS ? &set->items[at] : NULL;
}

/* The subject's sum, or a place for it: an empty one, or that of the sum whose time is over first. */
static struct sum *find_sum(struct gs_anomalies *anomalies, uint64_t key, uint64_t **ret_key) {
    struct sum_set **place = &anomalies->sums[(key >> 32) % SUM_SETS];
    if (*place == NULL) {
        *place = gs_memory_zalloc(anomalies->memory, sizeof **place);
    }
    struct sum_set *set = *place;
    if (set == NULL) {
        return NULL;
    }
    int at = place_of(set->keys, key);
    if (at == WAYS) {
        at = 0;
        for (int i = 1; i < WAYS; i++) {
            at = set->items[i].until_ms < set->items[at].until_ms ? i : at;
        }
    }
    *ret_key = &set->keys[at];
    return &set->items[at];
}

static uint64_t subject_of(const struct evaluation *evaluation, const struct known *known) {
    return known->baseline.by_actor ? evaluation->subject.actor : evaluation->subject.aggregate;
}

/* `value` is what was compared, `seen` what it is in the field's own numbers. */
static void report(struct evaluation *evaluation, const struct known *known, enum gs_anomaly_measure measure,
                   double value, double seen, uint64_t since_ms) {
    double times = value / known->baseline.expected;
    if (times > evaluation->worst.times) {
        evaluation->worst.times = times;
        evaluation->worst.seen = seen;
        evaluation->worst.expected = measure == GS_ANOMALY_SUM ? ceil(seen / times) : known->baseline.expected;
        evaluation->worst.since_ms = since_ms;
        evaluation->worst.key = gs_hash_mix(known->key, subject_of(evaluation, known));
        evaluation->worst.measure = measure;
        evaluation->worst.change = evaluation->change;
        evaluation->worst.path = evaluation->path;
    }
}

/* Returns the subject's sum, which restarts with each period. Completed periods form the baseline for later ones. */
static struct sum *take_sum(struct evaluation *evaluation, const struct known *known, uint64_t stretch_ms) {
    uint64_t subject = subject_of(evaluation, known);
    uint64_t key = gs_hash_mix(known->key, subject);
    uint64_t until_ms = (evaluation->at_ms / stretch_ms + 1) * stretch_ms;
    uint64_t *place = NULL;
    struct sum *sum = find_sum(evaluation->anomalies, key, &place);
    bool is_own = sum != NULL && *place == key;
    if (sum == NULL || (is_own && sum->until_ms >= until_ms)) {
        return sum != NULL && sum->until_ms == until_ms ? sum : NULL;
    }
    struct known *before = sum->known != 0 ? peek_known(evaluation->anomalies, sum->known) : NULL;
    if (before != NULL) {
        const struct gs_subject who = {.actor = sum->subject, .aggregate = sum->subject};
        if (!gs_baseline_is_anomaly(&before->baseline, sum->most, 1)) {
            gs_baseline_learn(&before->baseline, &who, sum->most);
        }
    }
    bool goes_on = is_own && sum->until_ms + stretch_ms == until_ms;
    *sum = (struct sum){.known = known->key,
                        .subject = subject,
                        .until_ms = until_ms,
                        .begun_ms = goes_on ? sum->begun_ms : evaluation->at_ms,
                        .last = goes_on ? (float)sum->value : 0,
                        .last_amount = goes_on ? (float)sum->amount : 0};
    *place = key;
    return sum;
}

/* Approximates a sliding window: the previous period counts in proportion to its overlap with the window. */
static void add_up(struct evaluation *evaluation, uint64_t key, uint64_t stretch_ms, enum gs_anomaly_measure measure,
                   double value, double amount) {
    struct known *known = find_known(evaluation, key);
    if (known == NULL) {
        return;
    }
    gs_baseline_add_subject(&known->baseline, &evaluation->subject);
    struct sum *sum = take_sum(evaluation, known, stretch_ms);
    if (sum == NULL) {
        return;
    }
    sum->value += value;
    sum->amount += amount;
    double part = 1 - (double)(evaluation->at_ms % stretch_ms) / (double)stretch_ms;
    double whole = sum->value + floor(sum->last * part);
    sum->most = whole > sum->most ? (float)whole : sum->most;
    if (gs_baseline_is_anomaly(&known->baseline, whole, 1)) {
        uint64_t since_ms = evaluation->at_ms - (evaluation->at_ms < stretch_ms ? evaluation->at_ms : stretch_ms);
        report(evaluation, known, measure, whole, sum->amount + floor(sum->last_amount * part),
               sum->begun_ms > since_ms ? sum->begun_ms : since_ms);
        gs_baseline_learn_anomaly(&known->baseline, &evaluation->subject, whole, evaluation->at_ms);
    }
}

/* Returns a change's weight in the daily sum. It is capped at the usual maximum, because sizes are evaluated
 * separately. It is relative to that maximum, so doubling all rewards leaves sums unchanged. */
static double part_of(const struct known *own, double size) {
    if (!gs_baseline_is_known(&own->baseline)) {
        return 0;
    }
    return size < own->baseline.expected ? WHOLE * size / own->baseline.expected : WHOLE;
}

static bool evaluate(struct evaluation *evaluation, const struct known *known, double size, double leeway) {
    bool is_odd = known != NULL && gs_baseline_is_anomaly(&known->baseline, size, leeway);
    if (is_odd) {
        report(evaluation, known, GS_ANOMALY_SIZE, size, size, evaluation->at_ms);
    }
    return is_odd;
}

static void learn(const struct evaluation *evaluation, struct known *known, double size, bool is_odd) {
    gs_baseline_add_subject(&known->baseline, &evaluation->subject);
    if (is_odd) {
        gs_baseline_learn_anomaly(&known->baseline, &evaluation->subject, size, evaluation->at_ms);
    } else {
        gs_baseline_learn(&known->baseline, &evaluation->subject, size);
    }
}

/* Compares a transfer with the other transfers of this event type and field. */
static double evaluate_transfer(struct evaluation *evaluation, uint64_t thing, double size) {
    struct known *own = find_known(evaluation, gs_hash_mix(thing + MOVED, evaluation->event_type));
    if (own == NULL) {
        return 0;
    }
    learn(evaluation, own, size, evaluate(evaluation, own, size, PAID_LEEWAY));
    return part_of(own, size);
}

/* Compares a change with the baseline of its event type and field. Until that is usable, it falls back to the baselines
 * of transfers and of all event types. Losses skip the latter, because they create no wealth. */
static double evaluate_created(struct evaluation *evaluation, uint64_t thing, double size, double leeway,
                               bool is_loss) {
    struct known *own = find_known(evaluation, gs_hash_mix(thing, evaluation->event_type));
    struct known *all = is_loss ? NULL : find_known(evaluation, thing);
    bool is_odd = false;
    if (own != NULL && gs_baseline_is_known(&own->baseline)) {
        is_odd = evaluate(evaluation, own, size, leeway);
    } else {
        is_odd =
            evaluate(evaluation, peek_known(evaluation->anomalies, gs_hash_mix(thing + MOVED, evaluation->event_type)),
                     size, leeway);
        if (all != NULL && evaluation->at_ms >= all->first_ms + DAY_MS) {
            is_odd = evaluate(evaluation, all, size, leeway) || is_odd;
        }
    }
    if (own == NULL) { /* a player who cannot add a baseline is still compared with the others */
        return 0;
    }
    learn(evaluation, own, size, is_odd);
    if (all != NULL) {
        learn(evaluation, all, size, is_odd);
    }
    return part_of(own, size);
}

static uint64_t hash_path(const struct evaluation *evaluation, const struct gs_path *path) {
    uint64_t hash = evaluation->type;
    for (uint32_t i = 0; i < path->depth; i++) {
        hash = gs_hash_mix(hash, gs_name_hash(evaluation->anomalies->secret, path->names[i]));
    }
    return hash;
}

static bool is_same_path(const struct gs_path *a, const struct gs_path *b) {
    bool same = a->depth == b->depth;
    for (uint32_t i = 0; same && i < a->depth; i++) {
        same = gs_slice_compare(a->names[i], b->names[i]) == 0;
    }
    return same;
}

/* True if another region has recently made the same grant, which counts once. Records the grant. */
static bool is_duplicate(struct evaluation *evaluation, uint64_t field, const struct gs_change *change) {
    struct gs_anomalies *anomalies = evaluation->anomalies;
    uint64_t claim = gs_change_claim(change);
    if (claim != 0 && anomalies->claims == NULL) {
        anomalies->claims = gs_memory_zalloc(anomalies->memory, CLAIMS * sizeof *anomalies->claims);
    }
    if (claim == 0 || anomalies->claims == NULL) {
        return false;
    }
    claim = gs_hash_mix(gs_hash_mix(evaluation->aggregate, field), claim);
    bool is_known = anomalies->claims[claim % CLAIMS] == claim;
    anomalies->claims[claim % CLAIMS] = claim;
    return is_known;
}

static void evaluate_change(struct evaluation *evaluation, uint64_t field, const struct gs_change *change, bool gives) {
    uint32_t aggregate = (uint32_t)(evaluation->change - evaluation->event->changes);
    double size = 0;
    enum gs_measure_kind kind = gs_measure(change, &size);
    uint64_t thing = gs_hash_mix(field, kind);
    if (kind != GS_MEASURE_GAIN && kind != GS_MEASURE_LOSS) {
        (void)(kind != GS_MEASURE_NONE ? evaluate_created(evaluation, thing, size, 1, false) : 0);
        return;
    }
    bool is_loss = kind == GS_MEASURE_LOSS;
    double part = gs_paid_has_moved(&evaluation->paid, aggregate, kind, size)
                      ? evaluate_transfer(evaluation, thing, size)
                      : evaluate_created(evaluation, thing, size, gives && !is_loss ? PAID_LEEWAY : 1, is_loss);
    if (part > 0 && !is_duplicate(evaluation, field, change)) {
        add_up(evaluation, gs_hash_mix(field, kind + IN_A_DAY), DAY_MS, GS_ANOMALY_SUM, part, size);
    }
}

/* Sets and lists that an event fills, wherever among its changes that is. */
struct filled {
    uint64_t field; /* 0: none */
    const struct gs_path *path;
    uint32_t elements;
};

static void fill(struct filled filled[FILLED_MAX], uint64_t field, const struct gs_change *change) {
    uint32_t elements = gs_measure_elements(change);
    int at = 0;
    while (elements > 0 && at < FILLED_MAX && filled[at].field != 0 && filled[at].field != field) {
        at++;
    }
    if (elements > 0 && at < FILLED_MAX) {
        filled[at] = (struct filled){field, &change->path, filled[at].elements + elements};
    }
}

static void evaluate_fields(struct evaluation *evaluation) {
    const struct gs_delta *delta = &evaluation->change->delta;
    uint32_t count = delta->count < GS_ANOMALY_CHANGES_MAX ? delta->count : GS_ANOMALY_CHANGES_MAX;
    struct filled filled[FILLED_MAX] = {0};
    bool gives = gs_paid_gives(delta);
    uint64_t field = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (gs_path_is_timer(&change->path) || gs_change_announces_expiry(change)) {
            continue;
        }
        bool goes_on = field != 0 && is_same_path(evaluation->path, &change->path);
        evaluation->path = &change->path;
        field = goes_on ? field : hash_path(evaluation, &change->path);
        evaluate_change(evaluation, field, change, gives);
        fill(filled, field, change);
    }
    for (int i = 0; i < FILLED_MAX && filled[i].field != 0; i++) {
        evaluation->path = filled[i].path;
        (void)evaluate_created(evaluation, gs_hash_mix(filled[i].field, GS_MEASURE_COUNT), filled[i].elements, 1,
                               false);
    }
    evaluation->path = NULL;
}

/* Truncates a long name at a character boundary. */
static void copy_name(char *to, size_t size, struct gs_slice name) {
    size_t length = name.length < size ? name.length : size - 1;
    while (length > 0 && length < name.length && (name.bytes[length] & 0xC0) == 0x80) {
        length--;
    }
    if (length > 0) {
        memcpy(to, name.bytes, length);
    }
    to[length] = '\0';
}

/* The mildest of the actor's anomalies of the last day, or NULL if it has fewer than GS_ANOMALY_PLAYER_RETAINED. */
static struct gs_anomaly *mildest_at_limit(const struct evaluation *evaluation) {
    struct gs_anomaly *mildest = NULL;
    int count = 0;
    for (int i = 0; i < GS_ANOMALY_RETAINED; i++) {
        struct gs_anomaly *item = &evaluation->anomalies->items[i];
        if (item->last_ms + DAY_MS >= evaluation->at_ms && gs_slice_is(evaluation->event->actor, item->actor)) {
            mildest =
                mildest == NULL || item->seen / item->expected < mildest->seen / mildest->expected ? item : mildest;
            count++;
        }
    }
    return count >= GS_ANOMALY_PLAYER_RETAINED ? mildest : NULL;
}

/* Returns the anomaly of this subject and measure from the last hour (or day, for a daily sum), or replaces the oldest.
 * A player at its limit replaces its own mildest anomaly instead; the result is NULL if the new one is milder still. */
static struct gs_anomaly *find_item(const struct evaluation *evaluation) {
    struct gs_anomalies *anomalies = evaluation->anomalies;
    const uint64_t key = evaluation->worst.key;
    const uint64_t at_ms = evaluation->at_ms;
    for (int i = 0; i < GS_ANOMALY_RETAINED; i++) {
        struct gs_anomaly *item = &anomalies->items[i];
        uint64_t apart_ms = item->measure == GS_ANOMALY_SUM ? DAY_MS : HOUR_MS;
        if (item->key == key && item->last_ms + apart_ms >= at_ms && at_ms + apart_ms >= item->since_ms) {
            return item;
        }
    }
    struct gs_anomaly *item = evaluation->account != SERVERS ? mildest_at_limit(evaluation) : NULL;
    if (item != NULL && item->seen / item->expected >= evaluation->worst.times) {
        return NULL;
    }
    item = item != NULL ? item : &anomalies->items[anomalies->count++ % GS_ANOMALY_RETAINED];
    *item = (struct gs_anomaly){.since_ms = UINT64_MAX};
    return item;
}

static void keep(const struct evaluation *evaluation, bool is_ours) {
    const struct gs_event_change *change = evaluation->worst.change;
    struct gs_anomaly *item = find_item(evaluation);
    if (item == NULL) {
        return;
    }
    item->since_ms = evaluation->worst.since_ms < item->since_ms ? evaluation->worst.since_ms : item->since_ms;
    item->last_ms = evaluation->at_ms > item->last_ms ? evaluation->at_ms : item->last_ms;
    item->is_ours = item->is_ours || is_ours;
    if (item->key != 0 && item->seen / item->expected >= evaluation->worst.times) {
        return;
    }
    item->key = evaluation->worst.key;
    item->measure = evaluation->worst.measure;
    item->seen = evaluation->worst.seen;
    item->expected = evaluation->worst.expected;
    copy_name(item->type, sizeof item->type, change->aggregate_type);
    copy_name(item->id, sizeof item->id, change->aggregate_id);
    copy_name(item->event_type, sizeof item->event_type, evaluation->event->event_type);
    copy_name(item->actor, sizeof item->actor, evaluation->event->actor);
    item->path[0] = '\0';
    if (evaluation->worst.path != NULL) {
        struct gs_buffer path = {0};
        gs_path_write(evaluation->worst.path, &path);
        copy_name(item->path, sizeof item->path, gs_slice_make(path.bytes, path.length));
        gs_buffer_close(&path);
    }
}

static bool is_first_of_type(const struct gs_event_names *names, uint32_t index) {
    uint32_t at = 0;
    while (names->types[at] != names->types[index] || names->is_foreign[at]) {
        at++;
    }
    return at == index;
}

bool gs_anomalies_evaluate(struct gs_anomalies *anomalies, const struct gs_event *event,
                           const struct gs_event_names *names, bool is_ours) {
    struct evaluation evaluation = {
        .anomalies = anomalies, .event = event, .at_ms = gs_hlc_ms(event->clock), .event_type = names->event_type};
    evaluation.account = gs_actor_is_player(event->actor) ? (uint16_t)(1 + names->actor % (ACCOUNTS - 1)) : SERVERS;
    gs_paid_read(&evaluation.paid, event);
    for (uint32_t i = 0; i < event->change_count; i++) {
        if (names->is_foreign[i]) { /* it still counts as the other side of a transfer */
            continue;
        }
        evaluation.change = &event->changes[i];
        evaluation.aggregate = names->aggregates[i];
        evaluation.subject = (struct gs_subject){
            .actor = names->actor, .aggregate = evaluation.account == SERVERS ? evaluation.aggregate : names->actor};
        evaluation.type = names->types[i];
        evaluate_fields(&evaluation);
        if (is_first_of_type(names, i)) {
            add_up(&evaluation, gs_hash_mix(evaluation.type, GS_ANOMALY_SPEED), GS_ANOMALY_SPEED_MS, GS_ANOMALY_SPEED,
                   1, 1);
        }
    }
    if (evaluation.worst.change != NULL) {
        keep(&evaluation, is_ours);
    }
    return evaluation.worst.change != NULL;
}

uint64_t gs_anomalies_count(const struct gs_anomalies *anomalies) {
    return anomalies->count;
}

const struct gs_anomaly *gs_anomalies_at(const struct gs_anomalies *anomalies, uint32_t index) {
    uint64_t kept = anomalies->count < GS_ANOMALY_RETAINED ? anomalies->count : GS_ANOMALY_RETAINED;
    return index < kept ? &anomalies->items[(anomalies->count - 1 - index) % GS_ANOMALY_RETAINED] : NULL;
}
