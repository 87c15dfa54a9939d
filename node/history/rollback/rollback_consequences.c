#include "node/history/rollback/rollback_consequences.h"

#include "node/core/timers/timers.h"
#include "node/history/locate.h"
#include "node/history/past_schema.h"
#include "node/history/rollback/rollback_strand.h"
#include "node/model/actor.h"
#include "node/model/revocable.h"

#include <globalstate/heap.h>
#include <globalstate/json.h>
#include <globalstate/once.h>
#include <globalstate/timers.h>

#include <inttypes.h>
#include <stdlib.h>

enum {
    REREAD_EVENTS_MAX = 1024, /* a strand that has read more, such as a market, is too costly to replay repeatedly */
    FINDING_BYTES = 300,      /* about what an item of the result takes in the arrays */
    RESPONSE_ITEM_BYTES = 100 /* the least that it takes in a response */
};

struct queued {
    struct gs_moment next;
    struct gs_strand *strand; /* owned */
};

struct queue {
    struct queued *items;
    uint32_t count, capacity;
};

struct player {
    struct gs_actor_id id;
    bool is_author; /* of a named event */
};

struct search {
    struct gs_past past;
    const struct gs_consequences_goal *goal;
    struct gs_consequences *found;
    struct gs_problem *problem;
    struct gs_arena arena;
    struct gs_event_cursor cursor, ahead; /* at the current event, and at a later one */
    uint64_t position;                    /* the end of the log when the search began; it ignores later records */
    struct gs_past_schemas schemas;
    struct gs_moment *named; /* sorted */
    uint32_t named_count, next_named;
    struct queue queue;                               /* the strands, except those of the current event */
    struct gs_strand *group[GS_EVENT_AGGREGATES_MAX]; /* owned: those of the current event */
    uint32_t group_count;
    uint64_t events_read;
    struct gs_memory memory; /* counts the strands and the arena of the result */
    size_t bytes;            /* of the replays */
    size_t foreseen;         /* the items of all endings */
    struct player *players;
    uint32_t player_count, player_capacity;
};

static int compare_moments(const void *a, const void *b) {
    const struct gs_moment *left = a;
    const struct gs_moment *right = b;
    if (left->clock != right->clock) {
        return left->clock < right->clock ? -1 : 1;
    }
    const int order = gs_origin_compare(&left->id.origin, &right->id.origin);
    return order != 0 ? order : (left->id.seq > right->id.seq) - (left->id.seq < right->id.seq);
}

static bool precedes(const struct queue *queue, const struct queued *left, const struct queued *right) {
    (void)queue;
    return compare_moments(&left->next, &right->next) < 0;
}

static void store(struct queue *queue, uint32_t index, struct queued item) {
    queue->items[index] = item;
}

GS_HEAP_DEFINE(struct queue, struct queued, items, precedes, store)

static void keep_text(struct gs_arena *arena, struct gs_slice *text) {
    text->bytes = gs_arena_copy(arena, text->bytes, text->length);
}

static void keep_key(struct gs_arena *arena, struct gs_read_key *key) {
    keep_text(arena, &key->aggregate_type);
    keep_text(arena, &key->aggregate_id);
}

/* --- the named events --- */

/* An event that retention has removed cannot be canceled, so it has no consequences. */
static int order_named(struct search *search) {
    const struct gs_consequences_goal *goal = search->goal;
    search->named = gs_arena_alloc(&search->arena, (goal->event_count + (size_t)1) * sizeof *search->named);
    int error = 0;
    for (const struct gs_rollback_event *id = goal->events; error == 0 && id < goal->events + goal->event_count; id++) {
        error = gs_event_cursor_find(&search->cursor, &id->origin, id->seq);
        if (error == 0) {
            search->named[search->named_count++] = (struct gs_moment){search->cursor.event->clock, *id};
        } else if (error == GS_ENOTFOUND) {
            error = gs_rollback_explain_missing(&search->past, id, search->problem);
            error = error == GS_EGONE ? 0 : error;
        }
    }
    if (error == 0) {
        qsort(search->named, search->named_count, sizeof *search->named, compare_moments);
    }
    return error;
}

static bool is_named(const void *context, const struct gs_delta *delta) {
    const struct search *search = context;
    const struct gs_moment key = gs_moment_of(delta);
    return bsearch(&key, search->named, search->named_count, sizeof key, compare_moments) != NULL;
}

/* --- players --- */

/* `text` counts if it is a player id, or an aggregate id with such a tag. */
static void add_player(struct search *search, struct gs_slice text, bool is_author) {
    struct player player = {.is_author = is_author};
    if (text.length < sizeof player.id.text || !gs_is_player_id(gs_slice_make(text.bytes, sizeof player.id.text))) {
        return;
    }
    memcpy(player.id.text, text.bytes, sizeof player.id.text);
    gs_array_grow(NULL, &search->players, search->player_count, &search->player_capacity, 16, sizeof player);
    search->players[search->player_count++] = player;
}

static void add_players(struct search *search, const struct gs_event *event, bool is_named_event) {
    struct gs_actor_id author;
    if (!gs_actor_find_player(event->detached, &author)) {
        author = gs_actor_id(event->actor);
    }
    add_player(search, gs_actor_id_text(&author), is_named_event);
    for (uint32_t i = 0; i < search->group_count; i++) {
        if (!gs_strand_peek(search->group[i])->is_canceled) {
            add_player(search, search->group[i]->key.aggregate_id, false);
        }
    }
}

/* A player's entry as an author comes first. */
static int compare_players(const void *a, const void *b) {
    const struct player *left = a;
    const struct player *right = b;
    const int order = memcmp(left->id.text, right->id.text, sizeof left->id.text);
    return order != 0 ? order : right->is_author - left->is_author;
}

static uint32_t count_other_players(struct player *players, uint32_t count) {
    uint32_t others = 0;
    if (count > 1) {
        qsort(players, count, sizeof *players, compare_players);
    }
    for (uint32_t i = 0; i < count; i++) {
        others +=
            !players[i].is_author && (i == 0 || memcmp(&players[i - 1].id, &players[i].id, sizeof players->id) != 0);
    }
    return others;
}

/* --- one event --- */

static bool is_of(const struct gs_strand *strand, const struct gs_read_key *key) {
    return gs_slice_compare(strand->key.aggregate_id, key->aggregate_id) == 0 &&
           gs_slice_compare(strand->key.aggregate_type, key->aggregate_type) == 0;
}

static int proceed(const struct search *search, size_t wanted) {
    const struct gs_consequences_resources *resources = &search->goal->resources;
    const struct gs_consequences *found = search->found;
    const size_t held =
        search->memory.used + search->bytes + FINDING_BYTES * (found->dependent_count + search->foreseen);
    const size_t items =
        (size_t)found->dependent_count + found->place_count + found->broken_rule_count + found->timer_count;
    return resources->proceed(resources->context, held, wanted + RESPONSE_ITEM_BYTES * items);
}

/* Sets either `*ret_replay`, or `*obstacle` if the aggregate cannot be replayed. */
static int load_replay(struct search *search, const struct gs_read_key *key, const struct gs_rollback_event *id,
                       struct gs_replay **ret_replay, const char **obstacle) {
    struct gs_history_reader *reader = search->past.reader;
    struct gs_replay *replay = NULL;
    uint64_t last = 0;
    int error = reader->methods->version(reader, key->aggregate_type, key->aggregate_id, &last);
    error = error != 0 ? error
                       : gs_locate_before(reader, key->aggregate_type, key->aggregate_id, search->position + 1, 0, last,
                                          &last);
    error = error != 0 ? error : gs_replay_load(&search->schemas, key, id, last, &replay);
    if (error == 0) {
        *ret_replay = replay;
    } else if (replay != NULL) {
        search->events_read += replay->window.count;
        *search->problem = replay->problem;
        gs_replay_free(replay);
    }
    if (error == GS_EERASED || error == GS_EGONE || error == GS_ETOOBIG || error == GS_ENOTFOUND) {
        *obstacle = error == GS_EERASED ? "erased" : error == GS_EGONE ? "gone" : "too_large";
        *search->problem = (struct gs_problem){0};
        error = 0;
    }
    return error;
}

static int report_removal(const struct search *search) {
    return gs_problem_set(search->problem, GS_ETOOBIG, "/events",
                          "an erasure or retention removed events during the search; try again");
}

/* Takes `replay`, which is NULL if the aggregate can no longer be replayed. */
static int resume(struct search *search, struct gs_strand *strand, struct gs_replay *replay) {
    int error = replay != NULL ? proceed(search, replay->twin_bytes) : GS_EGONE;
    if (error == 0) {
        error = gs_strand_resume(strand, replay, (struct gs_named_test){is_named, search});
        search->bytes += replay->bytes;
    } else {
        gs_replay_free(replay);
    }
    return error == GS_EGONE ? report_removal(search) : error;
}

static int suspend(struct search *search, struct gs_strand *strand);

static bool is_crowded(const struct search *search) {
    return search->bytes > search->goal->resources.replay_bytes;
}

static int open_strand(struct search *search, const struct gs_read_key *key, const struct gs_rollback_event *id,
                       const char **obstacle) {
    struct gs_replay *replay = NULL;
    int error = load_replay(search, key, id, &replay, obstacle);
    search->events_read += replay != NULL ? replay->window.count : 0;
    if (error == 0 && search->events_read > search->goal->events_max) {
        error =
            gs_problem_set(search->problem, GS_ETOOBIG, "/events",
                           "the affected aggregates have more than %" PRIu64 " later events", search->goal->events_max);
    }
    if (error != 0 || replay == NULL) {
        gs_replay_free(replay);
        return error;
    }
    struct gs_strand *strand = gs_strand_new(replay, id, &search->memory);
    search->group[search->group_count++] = strand;
    error = resume(search, strand, replay);
    return error == 0 && (strand->events_read <= REREAD_EVENTS_MAX || is_crowded(search)) ? suspend(search, strand)
                                                                                          : error;
}

/* Adds the other aggregates of the cursor's event to the group. Sets `*obstacle` if it cannot be canceled on one. */
static int complete_group(struct search *search, const struct gs_rollback_event *id, const char **obstacle) {
    const struct gs_event *event = search->cursor.event;
    const uint32_t known = search->group_count;
    int error = 0;
    for (const struct gs_event_change *on = event->changes; error == 0 && on < event->changes + event->change_count;
         on++) {
        const struct gs_read_key key = {on->aggregate_type, on->aggregate_id};
        bool is_needed = gs_aggregate_type_is_revocable(key.aggregate_type);
        for (uint32_t i = 0; is_needed && i < known; i++) {
            is_needed = !is_of(search->group[i], &key);
        }
        if (is_needed && !gs_event_cursor_owns(&search->cursor, on)) {
            *obstacle = "cross_shard";
        } else if (is_needed && search->group_count < GS_EVENT_AGGREGATES_MAX) {
            error = open_strand(search, &key, id, obstacle);
        }
    }
    return error;
}

/* The schema names these grants "initial", "initial/2" and so on. */
static bool is_initial_grant(const struct gs_change *change) {
    const uint8_t *slash = change->member.length > 0 ? memchr(change->member.bytes, '/', change->member.length) : NULL;
    const size_t length = slash != NULL ? (size_t)(slash - change->member.bytes) : change->member.length;
    return change->kind == GS_OP_GRANT_ONCE && gs_slice_is(gs_slice_make(change->member.bytes, length), "initial");
}

static bool uses_once_name(const struct gs_event *event) {
    bool any = false;
    for (uint32_t i = 0; i < event->change_count && !any; i++) {
        const struct gs_delta *delta = &event->changes[i].delta;
        for (uint32_t j = 0; j < delta->count && !any; j++) {
            any = gs_change_claim(&delta->changes[j]) != 0 && !is_initial_grant(&delta->changes[j]);
        }
    }
    return any;
}

/* Returns why a dependent event is never canceled, or NULL. */
static const char *find_protection(const struct gs_consequences_goal *goal, const struct gs_event *event) {
    const struct gs_actor_id actor = gs_actor_id(event->actor);
    for (uint32_t i = 0; i < goal->kept_type_count; i++) {
        if (gs_slice_compare(goal->kept_types[i], event->event_type) == 0) {
            return "keep";
        }
    }
    if (gs_is_player_id(gs_actor_id_text(&actor)) || gs_slice_is(event->actor, GS_TIMER_ACTOR)) {
        return NULL;
    }
    const bool is_migration = gs_slice_is(gs_map_get(gs_map_get(event->detached, "metadata"), "migration"), "\xc3");
    return is_migration ? "migration" : uses_once_name(event) ? "once" : NULL;
}

static void keep_player(struct search *search, struct gs_slice *player) {
    struct gs_actor_id id;
    if (gs_actor_find_player(gs_event_cursor_detached(&search->cursor), &id)) {
        *player = gs_actor_id_text(&id);
        keep_text(&search->found->arena, player);
    }
}

static void add_dependent(struct search *search, struct gs_strand *lacking, struct gs_dependent dependent) {
    struct gs_consequences *found = search->found;
    const struct gs_event *event = search->cursor.event;
    const struct gs_lack *lack = gs_strand_peek(lacking)->lack;
    dependent.lack = *lack;
    dependent.clock = event->clock;
    dependent.event_type = event->event_type;
    dependent.actor = gs_event_cursor_actor(&search->cursor);
    dependent.aggregates = gs_arena_alloc(&found->arena, event->change_count * sizeof *dependent.aggregates);
    keep_text(&found->arena, &dependent.event_type);
    keep_text(&found->arena, &dependent.actor);
    keep_player(search, &dependent.player);
    gs_path_copy(&lack->path, &found->arena, &dependent.lack.path);
    gs_array_grow(NULL, &found->dependents, found->dependent_count, &found->dependent_capacity, 16, sizeof dependent);
    for (uint32_t i = 0; i < event->change_count; i++) {
        struct gs_read_key key = {event->changes[i].aggregate_type, event->changes[i].aggregate_id};
        if (gs_aggregate_type_is_revocable(key.aggregate_type)) {
            keep_key(&found->arena, &key);
            dependent.lacking = is_of(lacking, &key) ? dependent.aggregate_count : dependent.lacking;
            dependent.aggregates[dependent.aggregate_count++] = key;
        }
    }
    found->dependents[found->dependent_count++] = dependent;
}

static bool is_in_effect(const struct search *search) {
    bool any = false;
    for (uint32_t i = 0; i < search->group_count && !any; i++) {
        any = !gs_strand_peek(search->group[i])->is_canceled;
    }
    return any;
}

/* Sets `*ret_lacking` to the first aggregate of the group in which the event lacks something. */
static int find_lack(struct search *search, struct gs_strand **ret_lacking) {
    bool overwrites = false;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < search->group_count && *ret_lacking == NULL; i++) {
        struct gs_strand *strand = search->group[i];
        error = gs_strand_examine(strand, &search->schemas);
        overwrites |= gs_strand_peek(strand)->overwrites;
        *ret_lacking = error == 0 && gs_strand_peek(strand)->lack != NULL ? strand : NULL;
    }
    search->found->overwrites += overwrites && *ret_lacking == NULL;
    return error;
}

static void add_place(struct gs_consequences *found, struct gs_read_key key, const struct gs_uncertainty *at,
                      struct gs_slice event_type) {
    struct gs_uncertain_place place = {key, *at, event_type};
    keep_key(&found->arena, &place.aggregate);
    gs_path_copy(&at->path, &found->arena, &place.at.path);
    if (event_type.length > 0) {
        keep_text(&found->arena, &place.event_type);
    }
    gs_array_grow(NULL, &found->places, found->place_count, &found->place_capacity, 4, sizeof place);
    found->places[found->place_count++] = place;
}

/* Lists the current event, which is followed, as uncertain if it lacks nothing except in deleting whole aggregates. */
static int review_deletion(struct search *search) {
    const struct gs_uncertainty deletion = {.reason = "deleted_aggregate"};
    const uint32_t count = search->found->place_count;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < search->group_count; i++) {
        error = gs_strand_examine(search->group[i], &search->schemas);
        const struct gs_lack *lack = gs_strand_peek(search->group[i])->lack;
        if (error == 0 && lack != NULL && lack->is_only_deletion) {
            add_place(search->found, search->group[i]->key, &deletion, search->cursor.event->event_type);
        } else if (lack != NULL) {
            search->found->place_count = count;
            break;
        }
    }
    return error;
}

/* Decides the role of the current event. `*ret_stays` is set if it stays in effect wherever it is now. */
static int decide(struct search *search, const struct gs_moment *now, enum gs_role *role, bool *ret_stays) {
    struct gs_dependent dependent = {.id = now->id};
    struct gs_strand *lacking = NULL;
    int error = 0;
    if (*role == GS_ROLE_NONE) {
        error = find_lack(search, &lacking);
        *role = lacking != NULL ? GS_ROLE_DEPENDENT : GS_ROLE_NONE;
    }
    if (error != 0 || *role == GS_ROLE_NONE ||
        (error = gs_event_cursor_find(&search->cursor, &now->id.origin, now->id.seq)) != 0) {
        return error == GS_ENOTFOUND ? report_removal(search) : error;
    }
    dependent.kept_because = lacking != NULL ? find_protection(search->goal, search->cursor.event) : NULL;
    if (dependent.kept_because == NULL || !is_in_effect(search)) {
        error = complete_group(search, &now->id, &dependent.kept_because);
    }
    *ret_stays = dependent.kept_because != NULL;
    if (error == 0 && !*ret_stays && search->goal->follows && lacking != NULL &&
        gs_strand_peek(lacking)->lack->is_only_deletion) {
        error = review_deletion(search);
    }
    if (error == 0 && !*ret_stays && (lacking == NULL || (search->goal->follows && is_in_effect(search)))) {
        add_players(search, search->cursor.event, lacking == NULL);
    }
    if (error == 0 && lacking != NULL && is_in_effect(search)) {
        add_dependent(search, lacking, dependent);
    }
    return error;
}

/* --- the end of an aggregate --- */

struct ending {
    struct gs_consequences *found;
    const struct gs_replay *replay;
    struct gs_read_key key;
    const struct gs_aggregate *result;
};

static int add_if_short(const struct ending *ending, uint64_t now_ms) {
    struct gs_consequences *found = ending->found;
    const struct gs_window *window = &ending->replay->window;
    struct gs_shortfall shortfall = {.aggregate = ending->key};
    bool changes = false;
    for (uint32_t i = 0; i < window->count && !changes; i++) {
        changes = window->events[i].is_named && !window->events[i].is_canceled;
    }
    const int error = changes && !gs_rollback_has_expired(window->now, now_ms)
                          ? gs_rollback_check_counters(ending->result, &shortfall.obstacle)
                          : 0;
    if (error != GS_EBOUND) {
        return error;
    }
    keep_key(&found->arena, &shortfall.aggregate);
    found->shortfalls = gs_arena_copy(&found->arena, &shortfall, sizeof shortfall);
    return 0;
}

static int add_if_pending(void *context, const struct gs_timer *timer) {
    const struct ending *ending = context;
    struct gs_consequences *found = ending->found;
    if (gs_replay_find_role(ending->replay, gs_aggregate_timer_clock(ending->result, timer->key)) == GS_ROLE_NONE) {
        return 0;
    }
    struct gs_pending_timer pending = {ending->key, timer->key, timer->action, timer->at_ms};
    keep_key(&found->arena, &pending.aggregate);
    keep_text(&found->arena, &pending.key);
    keep_text(&found->arena, &pending.action);
    gs_array_grow(NULL, &found->timers, found->timer_count, &found->timer_capacity, 4, sizeof pending);
    found->timers[found->timer_count++] = pending;
    return 0;
}

static int add_twin_place(void *context, const struct gs_uncertainty *place) {
    const struct ending *ending = context;
    add_place(ending->found, ending->key, place, (struct gs_slice){0});
    return 0;
}

static int conclude(struct search *search, struct gs_replay *replay, struct gs_consequences *found) {
    struct ending ending = {found, replay, {replay->window.type, replay->window.id}, NULL};
    struct gs_violations violations = {.arena = &replay->arena}; /* validation allocates for every field */
    const struct gs_schema *schema = NULL;
    int error = gs_past_schemas_find(&search->schemas, replay->window.type, NULL, &schema);
    error = error != 0 ? error
                       : gs_replay_finish(replay, schema, search->goal->follows, search->goal->keeps_timers,
                                          &ending.result, &violations);
    error = error != 0 ? error : gs_aggregate_visit_timers(ending.result, add_if_pending, &ending);
    error = error != 0 || !search->goal->follows ? error : add_if_short(&ending, search->goal->now_ms);
    error = error != 0 ? error : gs_replay_visit_places(replay, add_twin_place, &ending);
    for (uint32_t i = 0; error == 0 && i < violations.count; i++) {
        struct gs_broken_rule broken = {ending.key, violations.items[i]};
        broken.violation.detail =
            gs_arena_copy(&found->arena, broken.violation.detail, strlen(broken.violation.detail) + 1);
        keep_key(&found->arena, &broken.aggregate);
        gs_path_copy(&violations.items[i].path, &found->arena, &broken.violation.path);
        gs_array_grow(NULL, &found->broken_rules, found->broken_rule_count, &found->broken_rule_capacity, 4,
                      sizeof broken);
        found->broken_rules[found->broken_rule_count++] = broken;
    }
    return error;
}

/* Appends `added` items to an array of the result. */
static void append(void *array, uint32_t *count, uint32_t *capacity, const void *items, uint32_t added, size_t size) {
    for (uint32_t done = 0; done < added; done++) {
        uint8_t *all;
        gs_array_grow(NULL, array, *count, capacity, 4, size);
        memcpy((void *)&all, array, sizeof all);
        memcpy(all + (*count)++ * size, (const uint8_t *)items + done * size, size);
    }
}

static void add_ending(struct gs_consequences *found, const struct gs_consequences *ending) {
    if (ending->shortfalls != NULL) { /* An aggregate has at most one. */
        ending->shortfalls->next = found->shortfalls;
        found->shortfalls = ending->shortfalls;
    }
    append(&found->timers, &found->timer_count, &found->timer_capacity, ending->timers, ending->timer_count,
           sizeof *found->timers);
    append(&found->places, &found->place_count, &found->place_capacity, ending->places, ending->place_count,
           sizeof *found->places);
    append(&found->broken_rules, &found->broken_rule_count, &found->broken_rule_capacity, ending->broken_rules,
           ending->broken_rule_count, sizeof *found->broken_rules);
}

/* --- running ahead --- */

/* Passes the next event with the role that it has unless another aggregate decides otherwise. */
static int pass_as_expected(struct search *search, struct gs_strand *strand) {
    const struct gs_strand_step *step = gs_strand_peek(strand);
    if (is_named(search, &gs_replay_peek(strand->replay)->delta)) {
        return gs_strand_pass(strand, GS_ROLE_NAMED);
    }
    const int error = gs_strand_examine(strand, &search->schemas);
    enum gs_role role = strand->next == 0 || step->lack != NULL ? GS_ROLE_DEPENDENT : GS_ROLE_NONE;
    if (step->lack != NULL && !step->is_canceled &&
        gs_event_cursor_find(&search->ahead, &step->moment.id.origin, step->moment.id.seq) == 0 &&
        find_protection(search->goal, search->ahead.event) != NULL) {
        role = GS_ROLE_KEPT;
    }
    return error != 0 ? error : gs_strand_pass(strand, role);
}

/* Records the strand's remaining steps and its ending, and frees its replay. */
static int suspend(struct search *search, struct gs_strand *strand) {
    const uint32_t next = strand->next;
    int error = 0;
    while (error == 0 && strand->next < strand->count) {
        error = pass_as_expected(search, strand);
    }
    strand->ending.arena = search->found->arena;
    error = error != 0 ? error : conclude(search, strand->replay, &strand->ending);
    search->found->arena = strand->ending.arena;
    strand->ending.arena = (struct gs_arena){0};
    search->foreseen +=
        (size_t)strand->ending.place_count + strand->ending.broken_rule_count + strand->ending.timer_count;
    search->bytes -= strand->replay->bytes;
    gs_replay_free(strand->replay);
    strand->replay = NULL;
    strand->next = next;
    return error;
}

/* --- the order of timestamps --- */

static int pass(struct search *search, struct gs_strand *strand, enum gs_role role) {
    int error = 0;
    if (strand->replay == NULL && gs_strand_peek(strand)->role != role) {
        struct gs_replay *replay = NULL;
        error = load_replay(search, &strand->key, &strand->steps->moment.id, &replay, &(const char *){NULL});
        error = error != 0 ? error : resume(search, strand, replay);
    }
    error = error != 0 ? error : gs_strand_pass(strand, role);
    const bool yields =
        strand->next == strand->count || (is_crowded(search) && strand->events_read <= REREAD_EVENTS_MAX);
    return error == 0 && strand->replay != NULL && yields ? suspend(search, strand) : error;
}

/* Passes the current event in the last strand of the group, which then returns to the queue or ends. */
static int advance_last(struct search *search, enum gs_role role, bool stays) {
    struct gs_strand *strand = search->group[search->group_count - 1];
    struct queue *queue = &search->queue;
    if (stays && !gs_strand_peek(strand)->is_canceled) {
        role = role == GS_ROLE_DEPENDENT ? GS_ROLE_KEPT : GS_ROLE_NONE;
    }
    const int error = pass(search, strand, role);
    if (error != 0) {
        return error;
    }
    search->group_count--;
    if (strand->next == strand->count) {
        add_ending(search->found, &strand->ending);
        gs_strand_free(strand);
    } else {
        gs_array_grow(NULL, &queue->items, queue->count, &queue->capacity, 16, sizeof *queue->items);
        heap_sift_up(queue, queue->count++, (struct queued){gs_strand_peek(strand)->moment, strand});
    }
    return 0;
}

static int take_step(struct search *search) {
    struct queue *queue = &search->queue;
    const bool is_named_next =
        search->next_named < search->named_count &&
        (queue->count == 0 || compare_moments(&search->named[search->next_named], &queue->items->next) <= 0);
    const struct gs_moment now = is_named_next ? search->named[search->next_named] : queue->items->next;
    enum gs_role role = is_named_next ? GS_ROLE_NAMED : GS_ROLE_NONE;
    bool stays = false;
    while (search->next_named < search->named_count && compare_moments(&search->named[search->next_named], &now) == 0) {
        search->next_named++;
    }
    while (queue->count > 0 && search->group_count < GS_EVENT_AGGREGATES_MAX &&
           compare_moments(&queue->items->next, &now) == 0) {
        search->group[search->group_count++] = queue->items->strand;
        if (--queue->count > 0) {
            heap_sift_down(queue, queue->count, 0, queue->items[queue->count]);
        }
    }
    int error = decide(search, &now, &role, &stays);
    while (error == 0 && search->group_count > 0) {
        error = advance_last(search, role, stays);
    }
    return error;
}

static void close_search(struct search *search) {
    while (search->group_count > 0) {
        gs_strand_free(search->group[--search->group_count]);
    }
    for (uint32_t i = 0; i < search->queue.count; i++) {
        gs_strand_free(search->queue.items[i].strand);
    }
    gs_memory_free(NULL, search->queue.items, search->queue.capacity * sizeof *search->queue.items);
    gs_memory_free(NULL, search->players, search->player_capacity * sizeof *search->players);
    gs_event_cursor_close(&search->cursor);
    gs_event_cursor_close(&search->ahead);
    gs_past_schemas_close(&search->schemas);
    gs_arena_close(&search->arena);
}

int gs_consequences_find(const struct gs_past *past, const struct gs_consequences_goal *goal,
                         struct gs_consequences *found, struct gs_problem *problem) {
    struct gs_past_records records = {0};
    struct gs_causality causality = {0};
    struct search search = {.past = *past, .goal = goal, .found = found, .problem = problem};
    search.past.keeps_actors = true; /* an erased player is still no server */
    search.past.records = &records;
    search.past.causality = &causality;
    search.cursor = (struct gs_event_cursor){.past = &search.past, .problem = problem}; /* replays use the cache */
    found->arena.memory = &search.memory;
    search.schemas.past = &search.past;
    search.ahead = (struct gs_event_cursor){.past = &search.past};
    int error = past->reader->methods->extent(past->reader, &(uint64_t){0}, &search.position);
    error = error != 0 ? error : order_named(&search);
    while (error == 0 && (search.queue.count > 0 || search.next_named < search.named_count)) {
        error = proceed(&search, 0);
        error = error != 0 ? error : take_step(&search);
    }
    found->other_players = count_other_players(search.players, search.player_count);
    close_search(&search);
    found->arena.memory = NULL;
    gs_causality_close(&causality);
    gs_past_records_close(&records);
    return error;
}

void gs_consequences_close(struct gs_consequences *found) {
    gs_memory_free(NULL, found->dependents, found->dependent_capacity * sizeof *found->dependents);
    gs_memory_free(NULL, found->broken_rules, found->broken_rule_capacity * sizeof *found->broken_rules);
    gs_memory_free(NULL, found->timers, found->timer_capacity * sizeof *found->timers);
    gs_memory_free(NULL, found->places, found->place_capacity * sizeof *found->places);
    gs_arena_close(&found->arena);
    *found = (struct gs_consequences){0};
}
