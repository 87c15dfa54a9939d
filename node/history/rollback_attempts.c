#include "node/history/rollback_attempts.h"

#include "node/history/rollback_planning.h"
#include "node/model/op_properties.h"

#include <globalstate/leaderboard.h>
#include <globalstate/traits.h>
#include <globalstate/whole.h>
#include <sodium.h>

static bool names_element(enum gs_op_kind kind) {
    return gs_op_has(kind, GS_OPS_NAMES_ELEMENT);
}

bool gs_op_overlaps(const struct gs_op *op, const struct gs_change *change) {
    for (uint32_t i = 0; i < op->path.depth && i < change->path.depth; i++) {
        if (gs_slice_compare(op->path.names[i], change->path.names[i]) != 0) {
            return false;
        }
    }
    if (names_element(op->kind) && names_element(change->kind)) {
        return gs_slice_compare(op->value, change->value) == 0;
    }
    return !gs_op_names_member((int)op->kind) || !gs_op_names_member((int)change->kind) ||
           gs_slice_compare(op->member, change->member) == 0;
}

struct gs_op gs_change_removal(const struct gs_change *change) {
    if (names_element(change->kind)) {
        return (struct gs_op){.kind = GS_OP_REMOVE, .path = change->path, .value = change->value};
    }
    if (gs_op_names_member((int)change->kind)) {
        return (struct gs_op){.kind = GS_OP_REMOVE_MEMBER, .path = change->path, .member = change->member};
    }
    return (struct gs_op){.kind = GS_OP_UNSET, .path = change->path};
}

static int copy_slice(struct gs_arena *arena, struct gs_slice from, struct gs_slice *ret_copy) {
    *ret_copy = gs_slice_make(from.length > 0 ? gs_arena_copy(arena, from.bytes, from.length) : NULL, from.length);
    return from.length > 0 && ret_copy->bytes == NULL ? GS_ENOMEM : 0;
}

/* The index is a digital search tree of hashes, so its depth is at most 64 whatever the names are. A key stands for
 * the places of one kind at or below a path, with one name or with any. */
struct gs_place_key {
    struct gs_place_key *children[2];
    uint64_t hash;
    uint32_t item; /* the first such place */
};

enum place_kind { PLACE_FIELD, PLACE_ELEMENT, PLACE_MEMBER, PLACE_KINDS };
enum { ANY_NAME = 0 };

static uint64_t hash_name(uint64_t seed, struct gs_slice name) {
    const uint64_t key[crypto_shorthash_KEYBYTES / sizeof seed] = {seed};
    uint64_t hash = 0;
    crypto_shorthash((uint8_t *)&hash, name.bytes, name.length, (const uint8_t *)key);
    return hash;
}

static unsigned classify(const struct gs_change *change, uint64_t *ret_name) {
    if (names_element(change->kind)) {
        *ret_name = hash_name(0, change->value);
        return PLACE_ELEMENT;
    }
    const bool is_member = gs_op_names_member((int)change->kind);
    *ret_name = is_member ? hash_name(0, change->member) : ANY_NAME;
    return is_member ? PLACE_MEMBER : PLACE_FIELD;
}

static uint64_t hash_key(uint64_t path, bool is_below, unsigned kind, uint64_t name) {
    const uint64_t parts[] = {is_below, kind, name};
    return hash_name(path, gs_slice_make(parts, sizeof parts));
}

static struct gs_place_key **find_key(struct gs_place_key **link, uint64_t hash) {
    for (uint64_t bits = hash; *link != NULL && (*link)->hash != hash; bits >>= 1) {
        link = &(*link)->children[bits & 1];
    }
    return link;
}

static int add_key(struct gs_places *places, struct gs_arena *arena, uint64_t hash) {
    struct gs_place_key **link = find_key(&places->index, hash);
    if (*link == NULL) {
        const struct gs_place_key key = {.hash = hash, .item = places->count - 1};
        *link = gs_arena_copy(arena, &key, sizeof key);
    }
    return *link != NULL ? 0 : GS_ENOMEM;
}

static int index_last(struct gs_places *places, struct gs_arena *arena, const struct gs_change *change) {
    uint64_t name = 0;
    uint64_t path = 0;
    const unsigned kind = classify(change, &name);
    int error = 0;
    for (uint32_t depth = 0; error == 0 && depth <= change->path.depth; depth++) {
        const bool is_below = depth < change->path.depth;
        error = add_key(places, arena, hash_key(path, is_below, kind, ANY_NAME));
        error = error != 0 ? error : add_key(places, arena, hash_key(path, is_below, kind, name));
        path = is_below ? hash_name(path, change->path.names[depth]) : path;
    }
    return error;
}

/* The key of a place that overlaps the change unless hashes collide, or NULL if no place does. */
static const struct gs_place_key *find_candidate(struct gs_place_key *index, const struct gs_change *change) {
    uint64_t name = 0;
    uint64_t path = 0;
    const unsigned own = classify(change, &name);
    for (uint32_t depth = 0; depth <= change->path.depth + 1; depth++) {
        const bool is_below = depth > change->path.depth;
        for (unsigned kind = 0; kind < PLACE_KINDS; kind++) {
            const uint64_t hash = hash_key(path, is_below, kind, kind == own ? name : ANY_NAME);
            const struct gs_place_key *key = *find_key(&index, hash);
            if (key != NULL) {
                return key;
            }
        }
        path = depth < change->path.depth ? hash_name(path, change->path.names[depth]) : path;
    }
    return NULL;
}

int gs_places_add(struct gs_places *places, struct gs_arena *arena, const struct gs_change *change) {
    struct gs_op place = {.kind = change->kind};
    int error = gs_arena_grow(arena, &places->items, places->count, &places->capacity, 8, sizeof place);
    error = error != 0 ? error : gs_path_copy(&change->path, arena, &place.path);
    error = error != 0 ? error : copy_slice(arena, change->member, &place.member);
    if (error == 0 && names_element(change->kind)) {
        error = copy_slice(arena, change->value, &place.value);
    }
    if (error == 0) {
        places->items[places->count++] = place;
        error = index_last(places, arena, change);
    }
    return error;
}

bool gs_places_overlap(const struct gs_places *places, const struct gs_change *change) {
    const struct gs_place_key *key = find_candidate(places->index, change);
    if (key == NULL || gs_op_overlaps(&places->items[key->item], change)) {
        return key != NULL;
    }
    for (uint32_t i = 0; i < places->count; i++) {
        if (gs_op_overlaps(&places->items[i], change)) {
            return true;
        }
    }
    return false;
}

bool gs_places_overlap_delta(const struct gs_places *places, const struct gs_delta *delta) {
    bool any = false;
    for (uint32_t i = 0; i < delta->count + delta->attempt_count && !any; i++) {
        any = gs_places_overlap(places, i < delta->count ? &delta->changes[i] : &delta->attempts[i - delta->count]);
    }
    return any;
}

static bool adds_entries(enum gs_op_kind kind) {
    return gs_op_has(kind, GS_OPS_GROWS_LOG);
}

static bool may_resize_log(enum gs_op_kind kind) {
    return gs_op_has(kind, GS_OPS_GROWS_LOG | GS_OPS_SHRINKS_LOG);
}

/* An increment without a name is a rollback's reversal of other increments. */
static bool removes_amounts(const struct gs_change *change) {
    return change->kind == GS_OP_UNSET || (change->kind == GS_OP_INCREMENT_ONCE && change->member.length == 0);
}

static bool writes_value(const struct gs_change *change) {
    return gs_op_has(change->kind, GS_OPS_MAY_BLOCK) ||
           gs_type_has(gs_change_type(change), GS_TRAIT_BOOLEAN | GS_TRAIT_ANY_VALUE | GS_TRAIT_MULTI_VALUE);
}

int gs_attempts_note_undone(struct gs_attempts *attempts, struct gs_replay *replay, const struct gs_delta *delta) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (writes_value(change) && gs_places_overlap(&attempts->unset, change)) {
            error = gs_places_add(&attempts->values, replay->arena, change);
        }
    }
    return error;
}

static bool changes_rights(const struct gs_delta *delta) {
    bool any = false;
    for (uint32_t i = 0; i < delta->count && !any; i++) {
        any = gs_op_has(delta->changes[i].kind, GS_OPS_CHANGES_SHARE | GS_OPS_FILLS_POOL);
    }
    return any;
}

int gs_attempts_cancel(struct gs_attempts *attempts, struct gs_replay *replay, const struct gs_delta *delta) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < delta->count + delta->attempt_count; i++) {
        const struct gs_change *change = i < delta->count ? &delta->changes[i] : &delta->attempts[i - delta->count];
        if (i < delta->count && (gs_op_may_be_attempt((int)change->kind) || gs_op_names_member((int)change->kind))) {
            error = gs_places_add(&attempts->blocked, replay->arena, change);
        }
        if (error == 0 && i < delta->count && may_resize_log(change->kind)) {
            error = gs_places_add(&attempts->logs, replay->arena, change);
        }
        if (error == 0 && i < delta->count) {
            error = gs_places_add(&attempts->written, replay->arena, change);
        }
        if (error == 0 && i < delta->count && removes_amounts(change)) {
            error = gs_places_add(&attempts->unset, replay->arena, change);
        }
        if (error == 0 && writes_value(change)) {
            error = gs_places_add(&attempts->values, replay->arena, change);
        }
        if (error == 0 && gs_op_keeps_best((int)change->kind)) {
            error = gs_places_add(&attempts->best, replay->arena, change);
        }
    }
    if (error != 0 || (attempts->actual == NULL && attempts->blocked.count == 0 && !changes_rights(delta))) {
        return error;
    }
    attempts->actual = attempts->actual != NULL ? attempts->actual : gs_aggregate_clone(replay->state, NULL);
    return attempts->actual != NULL ? gs_aggregate_apply(attempts->actual, delta) : GS_ENOMEM;
}

static struct gs_op op_of(const struct gs_change *change) {
    return (struct gs_op){
        .kind = change->kind, .path = change->path, .value = change->value, .member = change->member, .again = change};
}

/* The number of changes that repeating `change` makes, or the error with which the state rejects it. */
static int count_effects(struct gs_replay *replay, const struct gs_aggregate *state, const struct gs_change *change) {
    const struct gs_stamp stamp = gs_replay_stamp(replay, 1);
    const struct gs_op op = op_of(change);
    struct gs_arena arena = {0};
    struct gs_delta delta = {0};
    int error = gs_aggregate_prepare(state, &op, 1, &stamp, "", &arena, &delta, NULL);
    gs_arena_close(&arena);
    return error != 0 ? error : (int)delta.count;
}

/* 1 if repeating `change` has an effect only without the canceled events; otherwise 0 or GS_ENOMEM. */
static int was_blocked(const struct gs_attempts *attempts, struct gs_replay *replay, const struct gs_change *change) {
    int with = count_effects(replay, attempts->actual, change);
    int without = with == 0 ? count_effects(replay, replay->state, change) : 0;
    return with == GS_ENOMEM || without == GS_ENOMEM ? GS_ENOMEM : without > 0;
}

static int repeat(struct gs_replay *replay, const struct gs_change *change, gs_hlc clock) {
    struct gs_problem problem = {0};
    const struct gs_op op = op_of(change);
    return gs_planning_apply_op(replay, &op, clock, &problem) == GS_ENOMEM ? GS_ENOMEM : 0;
}

static int retry(const struct gs_attempts *attempts, struct gs_replay *replay, const struct gs_change *change,
                 gs_hlc clock, bool *revived) {
    int result = gs_places_overlap(&attempts->blocked, change) ? was_blocked(attempts, replay, change) : 0;
    *revived = *revived || result > 0;
    return result > 0 ? repeat(replay, change, clock) : result;
}

/* Attempts run after their event's changes, so a score includes the increments that followed it in the event. */
static int retry_attempt(const struct gs_attempts *attempts, struct gs_replay *replay, const struct gs_delta *delta,
                         struct gs_change attempt, bool *revived) {
    int64_t score = 0;
    if (!gs_op_keeps_best((int)attempt.kind) || !gs_op_names_member((int)attempt.kind) ||
        !gs_places_overlap(&attempts->blocked, &attempt) || !gs_whole_read(attempt.value, &score)) {
        return retry(attempts, replay, &attempt, delta->clock, revived);
    }
    const struct gs_op op = op_of(&attempt);
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *later = &delta->changes[i];
        if (later->kind == GS_OP_SCORE_BY && later->index >= attempt.index && gs_op_overlaps(&op, later) &&
            __builtin_add_overflow(score, later->by, &score)) {
            score = later->by > 0 ? INT64_MAX : INT64_MIN;
        }
    }
    struct gs_buffer value = {0};
    gs_write_int(&value, score);
    attempt.value = gs_slice_make(value.bytes, value.length);
    int error = value.failed != 0 ? value.failed : retry(attempts, replay, &attempt, delta->clock, revived);
    gs_buffer_close(&value);
    return error;
}

/* True if the event also sets or removes the score that `best` offers to improve. */
static bool is_overwritten(const struct gs_delta *delta, const struct gs_change *best) {
    const struct gs_op op = op_of(best);
    for (uint32_t i = 0; i < delta->count; i++) {
        if (gs_op_has(delta->changes[i].kind, GS_OPS_DISCARDS_SCORE) && gs_op_overlaps(&op, &delta->changes[i])) {
            return true;
        }
    }
    return false;
}

/* A `max` or `min` may be no improvement on the score that the member has without the canceled events, so that score is
 * offered again afterward. Appends the number of each such change, the score and its time. */
static int list_offers(const struct gs_attempts *attempts, struct gs_replay *replay, const struct gs_delta *delta,
                       struct gs_buffer *offers, bool *revived) {
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        uint32_t rank = 0;
        int64_t score = 0;
        if (!gs_op_keeps_best((int)change->kind) || !gs_places_overlap(&attempts->blocked, change)) {
            continue;
        }
        int result = was_blocked(attempts, replay, change);
        if (result < 0) {
            return result;
        }
        *revived = *revived || result > 0;
        if (gs_op_names_member((int)change->kind) && !is_overwritten(delta, change) &&
            gs_leaderboard_rank(replay->state, &change->path, change->member, &rank, &score) == 0) {
            gs_write_uint(offers, i);
            gs_write_int(offers, score);
            gs_write_uint(offers, gs_leaderboard_reached(replay->state, &change->path, change->member));
        }
    }
    return offers->failed;
}

/* Where canceled events changed a log, its oldest entries may differ from those that an append superseded, so the
 * append trims it anew. Other logs must stay as they are: a trim also drops concurrent entries that are hidden only for
 * now. */
static int apply_trimming(const struct gs_attempts *attempts, struct gs_replay *replay, const struct gs_delta *delta) {
    struct gs_arena arena = {0};
    struct gs_change *changes = NULL;
    struct gs_delta replayed = *delta;
    for (uint32_t i = 0; i < delta->count; i++) {
        if (!adds_entries(delta->changes[i].kind) || !gs_places_overlap(&attempts->logs, &delta->changes[i])) {
            continue;
        }
        changes = changes != NULL ? changes : gs_arena_copy(&arena, delta->changes, delta->count * sizeof *changes);
        if (changes == NULL) {
            gs_arena_close(&arena);
            return GS_ENOMEM;
        }
        changes[i].dot_count = 0;
        changes[i].trims = true;
        replayed.changes = changes;
    }
    int error = gs_aggregate_apply(replay->state, &replayed);
    gs_arena_close(&arena);
    return error;
}

static int supersede(const struct gs_attempts *attempts, struct gs_replay *replay, const struct gs_change *change,
                     const struct gs_seen *seen) {
    return gs_places_overlap(&attempts->written, change)
               ? gs_replay_supersede(replay, change, seen, gs_places_overlap(&attempts->unset, change))
               : 0;
}

/* Even for an assumed writer, a removal includes the restored best values, which stay beside later, better ones. */
static int supersede_for_changes(const struct gs_attempts *attempts, struct gs_replay *replay,
                                 const struct gs_delta *delta, const struct gs_seen *seen) {
    int result = 0;
    for (uint32_t i = 0; result >= 0 && i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (!seen->is_assumed || change->kind == GS_OP_REMOVE_MEMBER ||
            (change->kind == GS_OP_UNSET && gs_places_overlap(&attempts->best, change))) {
            result = supersede(attempts, replay, change, seen);
        }
    }
    return result < 0 ? result : 0;
}

/* Bounded counters have no dots, so they are removed only if the state with all events has nothing there. */
static int retry_removal(const struct gs_attempts *attempts, struct gs_replay *replay, const struct gs_change *attempt,
                         const struct gs_seen *seen, bool *revived) {
    int result = supersede(attempts, replay, attempt, seen);
    *revived = *revived || result > 0;
    if (result >= 0 && attempt->kind == GS_OP_UNSET && gs_places_overlap(&attempts->blocked, attempt)) {
        result = was_blocked(attempts, replay, attempt);
        result = result > 0 ? gs_replay_drop_counters(replay, &attempt->path) : result;
    }
    return result == GS_ENOMEM ? result : 0;
}

static int apply_with_offers(const struct gs_attempts *attempts, struct gs_replay *replay, const struct gs_delta *delta,
                             const struct gs_seen *seen, bool *revived) {
    struct gs_buffer offers = {0};
    struct gs_reader reader;
    int error = list_offers(attempts, replay, delta, &offers, revived);
    error = error != 0 ? error : supersede_for_changes(attempts, replay, delta, seen);
    for (uint32_t i = 0; error == 0 && i < delta->attempt_count; i++) {
        if (gs_op_only_removes(delta->attempts[i].kind)) {
            error = retry_removal(attempts, replay, &delta->attempts[i], seen, revived);
        }
    }
    error = error != 0 ? error : apply_trimming(attempts, replay, delta);
    gs_reader_init(&reader, offers.bytes, offers.length);
    while (error == 0 && reader.at != reader.end) {
        struct gs_change earlier = delta->changes[gs_read_uint(&reader)];
        earlier.value = gs_read_value(&reader);
        earlier.reached = gs_read_uint(&reader);
        error = repeat(replay, &earlier, delta->clock);
    }
    gs_buffer_close(&offers);
    return error;
}

int gs_attempts_apply(struct gs_attempts *attempts, struct gs_replay *replay, const struct gs_delta *delta,
                      const struct gs_seen *seen, bool *ret_revived) {
    *ret_revived = false;
    int error = seen != NULL ? apply_with_offers(attempts, replay, delta, seen, ret_revived)
                             : gs_aggregate_apply(replay->state, delta);
    if (error != 0 || attempts->actual == NULL) {
        return error;
    }
    error = gs_aggregate_apply(attempts->actual, delta);
    for (uint32_t i = 0; error == 0 && seen != NULL && i < delta->attempt_count; i++) {
        if (!gs_op_only_removes(delta->attempts[i].kind)) {
            error = retry_attempt(attempts, replay, delta, delta->attempts[i], ret_revived);
        }
    }
    return error;
}

void gs_attempts_close(struct gs_attempts *attempts) {
    gs_aggregate_free(attempts->actual);
    *attempts = (struct gs_attempts){0};
}
