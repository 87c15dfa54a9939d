#include "node/insight/oddities.h"

#include "gossip/actor.h"
#include "node/insight/paid.h"
#include "node/insight/usual.h"

#include <globalstate/once.h>

#include <math.h>
#include <string.h>

#define HOUR_MS UINT64_C(3600000)
#define DAY_MS (24 * HOUR_MS)
#define WEEK_MS (7 * DAY_MS)

enum { WAYS = 8 /* places that a key may have */, USUAL_SETS = GS_ODD_USUALS / WAYS, SUM_SETS = GS_ODD_SUMS / WAYS };

enum {
    PAID_LEEWAY = 8, /* what is paid for is odd so many times later: savings of a week, or the price of a rare thing */
    WHOLE = 1000,    /* in a day's sum, what an event of the greatest usual size counts */
    FILLED_MAX = 8   /* sets and lists that one event puts elements into and that are looked at */
};

enum { CLAIMS = 32768 }; /* slots for recent grants */

/* Baselines are charged to accounts. Players are hashed to all but the first, which is that of all servers. */
enum { SERVERS = 0, ACCOUNTS = 4096 };

/* What is measured of a field, beside enum gs_measure_kind. */
enum { IN_A_DAY = 16, MOVED = 32 };

/* What is usual for one thing, by the hash of what it is. */
struct known {
    uint64_t key; /* 0: none */
    uint64_t first_ms, last_ms;
    uint16_t account; /* of the player who added it, until a server uses it */
    struct gs_usual usual;
};

/* What one subject has added up in the present stretch of time: a cache line. */
struct sum {
    uint64_t known;    /* the key of what is usual; 0: there is none here */
    uint64_t subject;  /* whichever of the two hashes it goes by */
    uint64_t until_ms; /* the end of the stretch */
    uint64_t begun_ms;
    double value, amount;    /* as it is compared, and as it is told */
    float last, last_amount; /* in the stretch before */
    float most;              /* that the value came to */
};

/* Keys stand together, so that looking for one touches little memory. Those of items are the same. */
struct known_set {
    uint64_t keys[WAYS];
    struct known items[WAYS];
};

struct sum_set {
    uint64_t keys[WAYS];
    struct sum items[WAYS];
};

struct gs_oddities {
    struct gs_memory *memory;
    uint8_t secret[GS_SECRET_SIZE];
    struct known_set *known[USUAL_SETS]; /* owned; NULL: not used yet */
    struct sum_set *sums[SUM_SETS];
    struct gs_oddity *items;   /* owned; a ring */
    uint64_t count;            /* ever */
    uint64_t *claims;          /* owned; NULL before the first grant */
    uint8_t charged[ACCOUNTS]; /* baselines; always 0 for SERVERS */
};

/* What is known of an event while it is looked at, and the oddest of it. */
struct look {
    struct gs_oddities *oddities;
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
        enum gs_odd_measure measure;
        const struct gs_event_change *change;
        const struct gs_path *path;
    } worst;
};

struct gs_oddities *gs_oddities_new(struct gs_memory *memory, const uint8_t secret[GS_SECRET_SIZE]) {
    struct gs_oddities *oddities = gs_memory_zalloc(memory, sizeof *oddities);
    struct gs_oddity *items = gs_memory_zalloc(memory, GS_ODD_KEPT * sizeof *items);
    if (oddities == NULL || items == NULL) {
        gs_memory_free(memory, oddities, sizeof *oddities);
        gs_memory_free(memory, items, GS_ODD_KEPT * sizeof *items);
        return NULL;
    }
    oddities->memory = memory;
    oddities->items = items;
    memcpy(oddities->secret, secret, sizeof oddities->secret);
    return oddities;
}

void gs_oddities_free(struct gs_oddities *oddities) {
    if (oddities == NULL) {
        return;
    }
    for (int i = 0; i < USUAL_SETS; i++) {
        gs_memory_free(oddities->memory, oddities->known[i], sizeof *oddities->known[i]);
    }
    for (int i = 0; i < SUM_SETS; i++) {
        gs_memory_free(oddities->memory, oddities->sums[i], sizeof *oddities->sums[i]);
    }
    gs_memory_free(oddities->memory, oddities->claims, CLAIMS * sizeof *oddities->claims);
    gs_memory_free(oddities->memory, oddities->items, GS_ODD_KEPT * sizeof *oddities->items);
    gs_memory_free(oddities->memory, oddities, sizeof *oddities);
}

/* The place of the key, or WAYS. */
static int place_of(const uint64_t keys[WAYS], uint64_t key) {
    int at = 0;
    while (at < WAYS && keys[at] != key) {
        at++;
    }
    return at;
}

static void charge(struct gs_oddities *oddities, struct known *known, uint16_t account) {
    if (known->account != SERVERS) {
        oddities->charged[known->account]--;
    }
    if (account != SERVERS) {
        oddities->charged[account]++;
    }
    known->account = account;
}

static bool may_replace(const struct look *look, const struct known *known) {
    const bool is_established = gs_usual_is_known(&known->usual);
    if (look->account != SERVERS) {
        return known->last_ms + (is_established ? WEEK_MS : HOUR_MS) < look->at_ms;
    }
    return known->last_ms + HOUR_MS < look->at_ms || (known->account != SERVERS && !is_established);
}

/* Makes room where there is none: of the replaceable baselines, the one with the fewest values goes. */
static struct known *find_known(const struct look *look, uint64_t key) {
    struct gs_oddities *oddities = look->oddities;
    const uint64_t at_ms = look->at_ms;
    struct known_set **place = &oddities->known[(key >> 32) % USUAL_SETS];
    if (*place == NULL) {
        *place = gs_memory_zalloc(oddities->memory, sizeof **place);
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
        if (look->account == SERVERS) {
            charge(oddities, known, SERVERS);
        }
        return known;
    }
    if (oddities->charged[look->account] >= GS_ODD_PLAYER_USUALS) {
        return NULL;
    }
    at = place_of(set->keys, 0); /* no baseline has fewer values than an empty place */
    for (int i = 0; i < WAYS; i++) {
        if (may_replace(look, &set->items[i]) &&
            (at == WAYS || set->items[i].usual.count < set->items[at].usual.count)) {
            at = i;
        }
    }
    if (at == WAYS) {
        return NULL;
    }
    set->keys[at] = key;
    charge(oddities, &set->items[at], look->account);
    set->items[at] = (struct known){.key = key, .first_ms = at_ms, .last_ms = at_ms, .account = look->account};
    return &set->items[at];
}

/* NULL: nothing is known of it. */
static struct known *peek_known(const struct gs_oddities *oddities, uint64_t key) {
    struct known_set *set = oddities->known[(key >> 32) % USUAL_SETS];
    int at = set != NULL ? place_of(set->keys, key) : WAYS;
    return at < WAYS ? &set->items[at] : NULL;
}

/* The subject's sum, or a place for it: an empty one, or that of the sum whose time is over first. */
static struct sum *find_sum(struct gs_oddities *oddities, uint64_t key, uint64_t **ret_key) {
    struct sum_set **place = &oddities->sums[(key >> 32) % SUM_SETS];
    if (*place == NULL) {
        *place = gs_memory_zalloc(oddities->memory, sizeof **place);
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

static uint64_t subject_of(const struct look *look, const struct known *known) {
    return known->usual.by_actor ? look->subject.actor : look->subject.aggregate;
}

/* `value` is what was compared, `seen` what it is in the field's own numbers. */
static void report(struct look *look, const struct known *known, enum gs_odd_measure measure, double value, double seen,
                   uint64_t since_ms) {
    double times = value / known->usual.expected;
    if (times > look->worst.times) {
        look->worst.times = times;
        look->worst.seen = seen;
        look->worst.expected = measure == GS_ODD_SUM ? ceil(seen / times) : known->usual.expected;
        look->worst.since_ms = since_ms;
        look->worst.key = gs_hash_mix(known->key, subject_of(look, known));
        look->worst.measure = measure;
        look->worst.change = look->change;
        look->worst.path = look->path;
    }
}

/* The subject's sum, begun anew if time has gone on. What a stretch came to is what later ones are held against. */
static struct sum *take_sum(struct look *look, const struct known *known, uint64_t stretch_ms) {
    uint64_t subject = subject_of(look, known);
    uint64_t key = gs_hash_mix(known->key, subject);
    uint64_t until_ms = (look->at_ms / stretch_ms + 1) * stretch_ms;
    uint64_t *place = NULL;
    struct sum *sum = find_sum(look->oddities, key, &place);
    bool is_own = sum != NULL && *place == key;
    if (sum == NULL || (is_own && sum->until_ms >= until_ms)) {
        return sum != NULL && sum->until_ms == until_ms ? sum : NULL;
    }
    struct known *before = sum->known != 0 ? peek_known(look->oddities, sum->known) : NULL;
    if (before != NULL) {
        const struct gs_subject who = {.actor = sum->subject, .aggregate = sum->subject};
        if (!gs_usual_is_odd(&before->usual, sum->most, 1)) {
            gs_usual_learn(&before->usual, &who, sum->most);
        }
    }
    bool goes_on = is_own && sum->until_ms + stretch_ms == until_ms;
    *sum = (struct sum){.known = known->key,
                        .subject = subject,
                        .until_ms = until_ms,
                        .begun_ms = goes_on ? sum->begun_ms : look->at_ms,
                        .last = goes_on ? (float)sum->value : 0,
                        .last_amount = goes_on ? (float)sum->amount : 0};
    *place = key;
    return sum;
}

/* What comes at the end of one stretch and at the beginning of the next belongs together: of the last one as much
 * counts as lies within a stretch's length from now. */
static void add_up(struct look *look, uint64_t key, uint64_t stretch_ms, enum gs_odd_measure measure, double value,
                   double amount) {
    struct known *known = find_known(look, key);
    if (known == NULL) {
        return;
    }
    gs_usual_meet(&known->usual, &look->subject);
    struct sum *sum = take_sum(look, known, stretch_ms);
    if (sum == NULL) {
        return;
    }
    sum->value += value;
    sum->amount += amount;
    double part = 1 - (double)(look->at_ms % stretch_ms) / (double)stretch_ms;
    double whole = sum->value + floor(sum->last * part);
    sum->most = whole > sum->most ? (float)whole : sum->most;
    if (gs_usual_is_odd(&known->usual, whole, 1)) {
        uint64_t since_ms = look->at_ms - (look->at_ms < stretch_ms ? look->at_ms : stretch_ms);
        report(look, known, measure, whole, sum->amount + floor(sum->last_amount * part),
               sum->begun_ms > since_ms ? sum->begun_ms : since_ms);
        gs_usual_learn_odd(&known->usual, &look->subject, whole, look->at_ms);
    }
}

/* How much it counts in the day's sum: no more than the greatest that is usual, for sizes are judged by themselves, and
 * in parts of that, so that a sum stays what it is when the game doubles all rewards for a week. */
static double part_of(const struct known *own, double size) {
    if (!gs_usual_is_known(&own->usual)) {
        return 0;
    }
    return size < own->usual.expected ? WHOLE * size / own->usual.expected : WHOLE;
}

static bool judge(struct look *look, const struct known *known, double size, double leeway) {
    bool is_odd = known != NULL && gs_usual_is_odd(&known->usual, size, leeway);
    if (is_odd) {
        report(look, known, GS_ODD_SIZE, size, size, look->at_ms);
    }
    return is_odd;
}

static void learn(const struct look *look, struct known *known, double size, bool is_odd) {
    gs_usual_meet(&known->usual, &look->subject);
    if (is_odd) {
        gs_usual_learn_odd(&known->usual, &look->subject, size, look->at_ms);
    } else {
        gs_usual_learn(&known->usual, &look->subject, size);
    }
}

/* Against what else events of this type move there. */
static double judge_moved(struct look *look, uint64_t thing, double size) {
    struct known *own = find_known(look, gs_hash_mix(thing + MOVED, look->event_type));
    if (own == NULL) {
        return 0;
    }
    learn(look, own, size, judge(look, own, size, PAID_LEEWAY));
    return part_of(own, size);
}

/* Against what else events of this type do to the field. As long as that is not known, against what they move there,
 * and against what all types do; but a loss makes nobody rich. */
static double judge_made(struct look *look, uint64_t thing, double size, double leeway, bool is_loss) {
    struct known *own = find_known(look, gs_hash_mix(thing, look->event_type));
    struct known *all = is_loss ? NULL : find_known(look, thing);
    bool is_odd = false;
    if (own != NULL && gs_usual_is_known(&own->usual)) {
        is_odd = judge(look, own, size, leeway);
    } else {
        is_odd = judge(look, peek_known(look->oddities, gs_hash_mix(thing + MOVED, look->event_type)), size, leeway);
        if (all != NULL && look->at_ms >= all->first_ms + DAY_MS) {
            is_odd = judge(look, all, size, leeway) || is_odd;
        }
    }
    if (own == NULL) { /* a player who cannot add a baseline is still compared with the others */
        return 0;
    }
    learn(look, own, size, is_odd);
    if (all != NULL) {
        learn(look, all, size, is_odd);
    }
    return part_of(own, size);
}

static uint64_t hash_path(const struct look *look, const struct gs_path *path) {
    uint64_t hash = look->type;
    for (uint32_t i = 0; i < path->depth; i++) {
        hash = gs_hash_mix(hash, gs_name_hash(look->oddities->secret, path->names[i]));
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
static bool is_duplicate(struct look *look, uint64_t field, const struct gs_change *change) {
    struct gs_oddities *oddities = look->oddities;
    uint64_t claim = gs_change_claim(change);
    if (claim != 0 && oddities->claims == NULL) {
        oddities->claims = gs_memory_zalloc(oddities->memory, CLAIMS * sizeof *oddities->claims);
    }
    if (claim == 0 || oddities->claims == NULL) {
        return false;
    }
    claim = gs_hash_mix(gs_hash_mix(look->aggregate, field), claim);
    bool is_known = oddities->claims[claim % CLAIMS] == claim;
    oddities->claims[claim % CLAIMS] = claim;
    return is_known;
}

static void look_at_change(struct look *look, uint64_t field, const struct gs_change *change, bool gives) {
    uint32_t aggregate = (uint32_t)(look->change - look->event->changes);
    double size = 0;
    enum gs_measure_kind kind = gs_measure(change, &size);
    uint64_t thing = gs_hash_mix(field, kind);
    if (kind != GS_MEASURE_GAIN && kind != GS_MEASURE_LOSS) {
        (void)(kind != GS_MEASURE_NONE ? judge_made(look, thing, size, 1, false) : 0);
        return;
    }
    bool is_loss = kind == GS_MEASURE_LOSS;
    double part = gs_paid_has_moved(&look->paid, aggregate, kind, size)
                      ? judge_moved(look, thing, size)
                      : judge_made(look, thing, size, gives && !is_loss ? PAID_LEEWAY : 1, is_loss);
    if (part > 0 && !is_duplicate(look, field, change)) {
        add_up(look, gs_hash_mix(field, kind + IN_A_DAY), DAY_MS, GS_ODD_SUM, part, size);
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

static void look_at_fields(struct look *look) {
    const struct gs_delta *delta = &look->change->delta;
    uint32_t count = delta->count < GS_ODD_CHANGES_MAX ? delta->count : GS_ODD_CHANGES_MAX;
    struct filled filled[FILLED_MAX] = {0};
    bool gives = gs_paid_gives(delta);
    uint64_t field = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct gs_change *change = &delta->changes[i];
        bool goes_on = i > 0 && is_same_path(look->path, &change->path);
        look->path = &change->path;
        field = goes_on ? field : hash_path(look, &change->path);
        look_at_change(look, field, change, gives);
        fill(filled, field, change);
    }
    for (int i = 0; i < FILLED_MAX && filled[i].field != 0; i++) {
        look->path = filled[i].path;
        (void)judge_made(look, gs_hash_mix(filled[i].field, GS_MEASURE_COUNT), filled[i].elements, 1, false);
    }
    look->path = NULL;
}

/* Cut where it is too long, between two characters. */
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

/* The mildest of the actor's anomalies of the last day, or NULL if it has fewer than GS_ODD_PLAYER_KEPT. */
static struct gs_oddity *mildest_at_limit(const struct look *look) {
    struct gs_oddity *mildest = NULL;
    int count = 0;
    for (int i = 0; i < GS_ODD_KEPT; i++) {
        struct gs_oddity *item = &look->oddities->items[i];
        if (item->last_ms + DAY_MS >= look->at_ms && gs_slice_is(look->event->actor, item->actor)) {
            mildest =
                mildest == NULL || item->seen / item->expected < mildest->seen / mildest->expected ? item : mildest;
            count++;
        }
    }
    return count >= GS_ODD_PLAYER_KEPT ? mildest : NULL;
}

/* The one of this subject and thing within the last hour, or day if it is a day's sum; or a new one in the place of the
 * oldest. A player at its limit replaces its own mildest anomaly instead; NULL if the new one is milder still. */
static struct gs_oddity *find_item(const struct look *look) {
    struct gs_oddities *oddities = look->oddities;
    const uint64_t key = look->worst.key;
    const uint64_t at_ms = look->at_ms;
    for (int i = 0; i < GS_ODD_KEPT; i++) {
        struct gs_oddity *item = &oddities->items[i];
        uint64_t apart_ms = item->measure == GS_ODD_SUM ? DAY_MS : HOUR_MS;
        if (item->key == key && item->last_ms + apart_ms >= at_ms && at_ms + apart_ms >= item->since_ms) {
            return item;
        }
    }
    struct gs_oddity *item = look->account != SERVERS ? mildest_at_limit(look) : NULL;
    if (item != NULL && item->seen / item->expected >= look->worst.times) {
        return NULL;
    }
    item = item != NULL ? item : &oddities->items[oddities->count++ % GS_ODD_KEPT];
    *item = (struct gs_oddity){.since_ms = UINT64_MAX};
    return item;
}

static void keep(const struct look *look, bool is_ours) {
    const struct gs_event_change *change = look->worst.change;
    struct gs_oddity *item = find_item(look);
    if (item == NULL) {
        return;
    }
    item->since_ms = look->worst.since_ms < item->since_ms ? look->worst.since_ms : item->since_ms;
    item->last_ms = look->at_ms > item->last_ms ? look->at_ms : item->last_ms;
    item->is_ours = item->is_ours || is_ours;
    if (item->key != 0 && item->seen / item->expected >= look->worst.times) {
        return;
    }
    item->key = look->worst.key;
    item->measure = look->worst.measure;
    item->seen = look->worst.seen;
    item->expected = look->worst.expected;
    copy_name(item->type, sizeof item->type, change->aggregate_type);
    copy_name(item->id, sizeof item->id, change->aggregate_id);
    copy_name(item->event_type, sizeof item->event_type, look->event->event_type);
    copy_name(item->actor, sizeof item->actor, look->event->actor);
    item->path[0] = '\0';
    if (look->worst.path != NULL) {
        struct gs_buffer path = {0};
        gs_path_write(look->worst.path, &path);
        copy_name(item->path, sizeof item->path, gs_slice_make(path.bytes, path.length));
        gs_buffer_close(&path);
    }
}

static bool is_first_of_type(const struct gs_event_names *names, uint32_t index) {
    uint32_t at = 0;
    while (names->types[at] != names->types[index]) {
        at++;
    }
    return at == index;
}

bool gs_oddities_see(struct gs_oddities *oddities, const struct gs_event *event, const struct gs_event_names *names,
                     bool is_ours) {
    struct look look = {
        .oddities = oddities, .event = event, .at_ms = gs_hlc_ms(event->clock), .event_type = names->event_type};
    look.account = gs_actor_is_player(event->actor) ? (uint16_t)(1 + names->actor % (ACCOUNTS - 1)) : SERVERS;
    gs_paid_read(&look.paid, event);
    for (uint32_t i = 0; i < event->change_count; i++) {
        look.change = &event->changes[i];
        look.aggregate = names->aggregates[i];
        look.subject = (struct gs_subject){.actor = names->actor,
                                           .aggregate = look.account == SERVERS ? look.aggregate : names->actor};
        look.type = names->types[i];
        look_at_fields(&look);
        if (is_first_of_type(names, i)) {
            add_up(&look, gs_hash_mix(look.type, GS_ODD_SPEED), GS_ODD_SPEED_MS, GS_ODD_SPEED, 1, 1);
        }
    }
    if (look.worst.change != NULL) {
        keep(&look, is_ours);
    }
    return look.worst.change != NULL;
}

uint64_t gs_oddities_count(const struct gs_oddities *oddities) {
    return oddities->count;
}

const struct gs_oddity *gs_oddities_at(const struct gs_oddities *oddities, uint32_t index) {
    uint64_t kept = oddities->count < GS_ODD_KEPT ? oddities->count : GS_ODD_KEPT;
    return index < kept ? &oddities->items[(oddities->count - 1 - index) % GS_ODD_KEPT] : NULL;
}
