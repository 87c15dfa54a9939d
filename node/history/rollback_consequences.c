#include "node/history/rollback_consequences.h"

#include "node/core/timers/timers.h"
#include "node/history/past_schema.h"
#include "node/history/rollback_replay.h"
#include "node/model/actor.h"
#include "node/model/revocable.h"

#include <globalstate/heap.h>
#include <globalstate/json.h>
#include <globalstate/once.h>
#include <globalstate/timers.h>

#include <inttypes.h>
#include <stdlib.h>

enum { MEBIBYTES_MAX = 1024 /* of the replays that are open at one time */ };

/* The place of an event in the order of timestamps. */
struct moment {
    gs_hlc clock;
    struct gs_rollback_event id;
};

struct queued {
    struct moment next;
    struct gs_replay *replay; /* owned */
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
    struct gs_event_cursor cursor;
    struct gs_past_schemas schemas;
    struct moment *named; /* sorted */
    uint32_t named_count, next_named;
    struct queue queue;                               /* the open replays, except those of the current event */
    struct gs_replay *group[GS_EVENT_AGGREGATES_MAX]; /* owned: those of the current event */
    uint32_t group_count;
    uint64_t events_read;
    size_t bytes;
    struct player *players;
    uint32_t player_count, player_capacity;
};

static int compare_moments(const void *a, const void *b) {
    const struct moment *left = a;
    const struct moment *right = b;
    if (left->clock != right->clock) {
        return left->clock < right->clock ? -1 : 1;
    }
    const int order = gs_origin_compare(&left->id.origin, &right->id.origin);
    return order != 0 ? order : (left->id.seq > right->id.seq) - (left->id.seq < right->id.seq);
}

static struct moment moment_of(const struct gs_delta *delta) {
    return (struct moment){delta->clock, {delta->origin, delta->seq}};
}

static bool precedes(const struct queue *queue, const struct queued *left, const struct queued *right) {
    (void)queue;
    return compare_moments(&left->next, &right->next) < 0;
}

static void store(struct queue *queue, uint32_t index, struct queued item) {
    queue->items[index] = item;
}

GS_HEAP_DEFINE(struct queue, struct queued, items, precedes, store)

static bool keep_text(struct gs_arena *arena, struct gs_slice *text) {
    text->bytes = gs_arena_copy(arena, text->bytes, text->length);
    return text->bytes != NULL;
}

static bool keep_key(struct gs_arena *arena, struct gs_read_key *key) {
    return keep_text(arena, &key->aggregate_type) && keep_text(arena, &key->aggregate_id);
}

/* --- the named events --- */

/* An event that retention has removed cannot be canceled, so it has no consequences. */
static int order_named(struct search *search) {
    const struct gs_consequences_goal *goal = search->goal;
    search->named = gs_arena_alloc(&search->arena, (goal->event_count + (size_t)1) * sizeof *search->named);
    int error = search->named != NULL ? 0 : GS_ENOMEM;
    for (const struct gs_rollback_event *id = goal->events; error == 0 && id < goal->events + goal->event_count; id++) {
        error = gs_event_cursor_find(&search->cursor, &id->origin, id->seq);
        if (error == 0) {
            search->named[search->named_count++] = (struct moment){search->cursor.event->clock, *id};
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
    const struct moment key = moment_of(delta);
    return bsearch(&key, search->named, search->named_count, sizeof key, compare_moments) != NULL;
}

/* --- players --- */

/* `text` counts if it is a player id, or an aggregate id with such a tag. */
static int add_player(struct search *search, struct gs_slice text, bool is_author) {
    struct player player = {.is_author = is_author};
    if (text.length < sizeof player.id.text || !gs_is_player_id(gs_slice_make(text.bytes, sizeof player.id.text))) {
        return 0;
    }
    memcpy(player.id.text, text.bytes, sizeof player.id.text);
    const int error =
        gs_array_grow(NULL, &search->players, search->player_count, &search->player_capacity, 16, sizeof player);
    if (error == 0) {
        search->players[search->player_count++] = player;
    }
    return error;
}

static int add_players(struct search *search, const struct gs_event *event, bool is_named_event) {
    struct gs_actor_id author;
    if (!gs_actor_find_player(event->detached, &author)) {
        author = gs_actor_id(event->actor);
    }
    int error = add_player(search, gs_actor_id_text(&author), is_named_event);
    for (uint32_t i = 0; error == 0 && i < search->group_count; i++) {
        error =
            gs_replay_peek(search->group[i])->is_canceled ? 0 : add_player(search, search->group[i]->window.id, false);
    }
    return error;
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

static bool is_of(const struct gs_replay *replay, const struct gs_read_key *key) {
    return gs_slice_compare(replay->window.id, key->aggregate_id) == 0 &&
           gs_slice_compare(replay->window.type, key->aggregate_type) == 0;
}

static int open_replay(struct search *search, const struct gs_read_key *key, const struct gs_rollback_event *id,
                       const char **obstacle) {
    struct gs_replay *replay = NULL;
    int error = gs_replay_open(&search->schemas, key, id, (struct gs_named_test){is_named, search}, &replay);
    if (replay == NULL) {
        return GS_ENOMEM;
    }
    search->events_read += replay->window.count;
    if (error == 0) {
        search->bytes += replay->bytes;
        search->group[search->group_count++] = replay;
    } else {
        *search->problem = replay->problem;
        gs_replay_free(replay);
    }
    if (error == GS_EERASED || error == GS_EGONE || error == GS_ETOOBIG || error == GS_ENOTFOUND) {
        *obstacle = error == GS_EERASED ? "erased" : error == GS_EGONE ? "gone" : "too_large";
        *search->problem = (struct gs_problem){0};
        error = 0;
    }
    if (error == 0 && search->events_read > search->goal->events_max) {
        return gs_problem_set(search->problem, GS_ETOOBIG, "/events",
                              "the affected aggregates have more than %" PRIu64 " later events",
                              search->goal->events_max);
    }
    return error == 0 && search->bytes >> 20 >= MEBIBYTES_MAX
               ? gs_problem_set(search->problem, GS_ETOOBIG, "/events",
                                "the affected aggregates need more than %d MiB of memory", MEBIBYTES_MAX)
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
            error = open_replay(search, &key, id, obstacle);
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

/* The search reads the data of erased subjects, which its result must not show. Returns false when out of memory. */
static bool keep_player(struct search *search, struct gs_slice *player) {
    const struct gs_event *event = search->cursor.event;
    struct gs_erased *erased = search->past.reader->erased;
    struct gs_actor_id id;
    if (!gs_actor_find_player(event->detached, &id) || gs_erased_hides_actor(erased, event->actor, event->clock) ||
        gs_erased_hides_data(erased, event->detached, event->clock)) {
        return true;
    }
    *player = gs_actor_id_text(&id);
    return keep_text(&search->found->arena, player);
}

static int add_dependent(struct search *search, const struct gs_replay *lacking, struct gs_dependent dependent) {
    struct gs_consequences *found = search->found;
    const struct gs_event *event = search->cursor.event;
    dependent.clock = event->clock;
    dependent.event_type = event->event_type;
    dependent.actor = gs_event_cursor_actor(&search->cursor);
    dependent.aggregates = gs_arena_alloc(&found->arena, event->change_count * sizeof *dependent.aggregates);
    bool is_whole = dependent.aggregates != NULL && keep_text(&found->arena, &dependent.event_type) &&
                    keep_text(&found->arena, &dependent.actor) && keep_player(search, &dependent.player) &&
                    gs_array_grow(NULL, &found->dependents, found->dependent_count, &found->dependent_capacity, 16,
                                  sizeof dependent) == 0;
    for (uint32_t i = 0; is_whole && i < event->change_count; i++) {
        struct gs_read_key key = {event->changes[i].aggregate_type, event->changes[i].aggregate_id};
        if (gs_aggregate_type_is_revocable(key.aggregate_type)) {
            is_whole = keep_key(&found->arena, &key);
            dependent.lacking = is_whole && is_of(lacking, &key) ? dependent.aggregate_count : dependent.lacking;
            dependent.aggregates[dependent.aggregate_count++] = key;
        }
    }
    if (is_whole) {
        found->dependents[found->dependent_count++] = dependent;
    }
    return is_whole ? 0 : GS_ENOMEM;
}

static bool is_in_effect(const struct search *search) {
    bool any = false;
    for (uint32_t i = 0; i < search->group_count && !any; i++) {
        any = !gs_replay_peek(search->group[i])->is_canceled;
    }
    return any;
}

/* Sets `*ret_lacking` to the first aggregate of the group in which the event lacks something. */
static int find_lack(struct search *search, struct gs_lack *ret_lack, const struct gs_replay **ret_lacking) {
    bool overwrites = false;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < search->group_count && *ret_lacking == NULL; i++) {
        struct gs_replay *replay = search->group[i];
        const struct gs_schema *schema = NULL;
        error = gs_past_schemas_find(&search->schemas, replay->window.type, &gs_replay_peek(replay)->delta, &schema);
        error = error != 0 ? error : gs_replay_find_lack(replay, schema, &search->found->arena, ret_lack);
        overwrites |= ret_lack->overwrites && !gs_replay_peek(replay)->is_canceled;
        *ret_lacking = error == 0 && ret_lack->kind != GS_LACK_NONE ? replay : NULL;
    }
    search->found->overwrites += overwrites && *ret_lacking == NULL;
    return error;
}

static int add_place(struct gs_consequences *found, const struct gs_replay *replay, const struct gs_uncertainty *at,
                     struct gs_slice event_type) {
    struct gs_uncertain_place place = {{replay->window.type, replay->window.id}, *at, event_type};
    if (!keep_key(&found->arena, &place.aggregate) || gs_path_copy(&at->path, &found->arena, &place.at.path) != 0 ||
        (event_type.length > 0 && !keep_text(&found->arena, &place.event_type)) ||
        gs_array_grow(NULL, &found->places, found->place_count, &found->place_capacity, 16, sizeof place) != 0) {
        return GS_ENOMEM;
    }
    found->places[found->place_count++] = place;
    return 0;
}

/* Lists the current event, which is followed, as uncertain if it lacks nothing except in deleting whole aggregates. */
static int review_deletion(struct search *search) {
    const struct gs_uncertainty deletion = {.reason = "deleted_aggregate"};
    const uint32_t count = search->found->place_count;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < search->group_count; i++) {
        struct gs_replay *replay = search->group[i];
        const struct gs_window_event *event = gs_replay_peek(replay);
        const struct gs_schema *schema = NULL;
        struct gs_lack lack = {0};
        error = gs_past_schemas_find(&search->schemas, replay->window.type, &event->delta, &schema);
        error = error != 0 ? error : gs_replay_find_lack(replay, schema, &search->arena, &lack);
        if (error == 0 && lack.is_only_deletion) {
            error = add_place(search->found, replay, &deletion, event->shown.event_type);
        } else if (lack.kind != GS_LACK_NONE) {
            search->found->place_count = count;
            break;
        }
    }
    return error;
}

static bool may_depend(struct gs_slice event_type) {
    return gs_event_type_is_revocable(event_type) || gs_slice_is(event_type, GS_TIMER_SKIPPED_EVENT_TYPE);
}

/* Decides the role of the current event. `*ret_stays` is set if it stays in effect wherever it is now. */
static int decide(struct search *search, const struct moment *now, enum gs_role *role, bool *ret_stays) {
    struct gs_dependent dependent = {.id = now->id};
    const struct gs_replay *lacking = NULL;
    int error = 0;
    if (*role == GS_ROLE_NONE && may_depend(gs_replay_peek(search->group[0])->shown.event_type)) {
        error = find_lack(search, &dependent.lack, &lacking);
        *role = lacking != NULL ? GS_ROLE_DEPENDENT : GS_ROLE_NONE;
    }
    if (error != 0 || *role == GS_ROLE_NONE ||
        (error = gs_event_cursor_find(&search->cursor, &now->id.origin, now->id.seq)) != 0) {
        return error;
    }
    dependent.kept_because = lacking != NULL ? find_protection(search->goal, search->cursor.event) : NULL;
    if (dependent.kept_because == NULL || !is_in_effect(search)) {
        error = complete_group(search, &now->id, &dependent.kept_because);
    }
    *ret_stays = dependent.kept_because != NULL;
    if (error == 0 && !*ret_stays && search->goal->follows && dependent.lack.is_only_deletion) {
        error = review_deletion(search);
    }
    if (error == 0 && !*ret_stays && (lacking == NULL || (search->goal->follows && is_in_effect(search)))) {
        error = add_players(search, search->cursor.event, lacking == NULL);
    }
    return error == 0 && lacking != NULL && is_in_effect(search) ? add_dependent(search, lacking, dependent) : error;
}

/* --- the end of an aggregate --- */

struct ending {
    struct search *search;
    const struct gs_replay *replay;
    struct gs_read_key key;
    const struct gs_aggregate *result;
};

static int add_if_pending(void *context, const struct gs_timer *timer) {
    const struct ending *ending = context;
    struct gs_consequences *found = ending->search->found;
    if (gs_replay_find_role(ending->replay, gs_aggregate_timer_clock(ending->result, timer->key)) == GS_ROLE_NONE) {
        return 0;
    }
    struct gs_pending_timer pending = {ending->key, timer->key, timer->action, timer->at_ms};
    if (!keep_key(&found->arena, &pending.aggregate) || !keep_text(&found->arena, &pending.key) ||
        !keep_text(&found->arena, &pending.action) ||
        gs_array_grow(NULL, &found->timers, found->timer_count, &found->timer_capacity, 4, sizeof pending) != 0) {
        return GS_ENOMEM;
    }
    found->timers[found->timer_count++] = pending;
    return 0;
}

static int add_twin_place(void *context, const struct gs_uncertainty *place) {
    const struct ending *ending = context;
    return add_place(ending->search->found, ending->replay, place, (struct gs_slice){0});
}

static int conclude(struct search *search, struct gs_replay *replay) {
    struct gs_consequences *found = search->found;
    struct ending ending = {search, replay, {replay->window.type, replay->window.id}, NULL};
    struct gs_violations violations = {.arena = &found->arena};
    const struct gs_schema *schema = NULL;
    int error = gs_past_schemas_find(&search->schemas, replay->window.type, NULL, &schema);
    error = error != 0 ? error
                       : gs_replay_finish(replay, schema, search->goal->follows, search->goal->keeps_timers,
                                          &ending.result, &violations);
    error = error != 0 ? error : gs_aggregate_visit_timers(ending.result, add_if_pending, &ending);
    error = error != 0 ? error : gs_replay_visit_places(replay, add_twin_place, &ending);
    for (uint32_t i = 0; error == 0 && i < violations.count; i++) {
        struct gs_broken_rule broken = {ending.key, violations.items[i]};
        error = keep_key(&found->arena, &broken.aggregate)
                    ? gs_array_grow(NULL, &found->broken_rules, found->broken_rule_count, &found->broken_rule_capacity,
                                    4, sizeof broken)
                    : GS_ENOMEM;
        if (error == 0) {
            found->broken_rules[found->broken_rule_count++] = broken;
        }
    }
    return error;
}

/* --- the order of timestamps --- */

/* Passes the current event in the last replay of the group, which then returns to the queue or ends. */
static int advance_last(struct search *search, enum gs_role role, bool stays) {
    struct gs_replay *replay = search->group[search->group_count - 1];
    struct queue *queue = &search->queue;
    if (stays && !gs_replay_peek(replay)->is_canceled) {
        role = role == GS_ROLE_DEPENDENT ? GS_ROLE_KEPT : GS_ROLE_NONE;
    }
    int error = gs_replay_pass(replay, role);
    const struct gs_window_event *next = gs_replay_peek(replay);
    if (error == 0) {
        error = next == NULL
                    ? conclude(search, replay)
                    : gs_array_grow(NULL, &queue->items, queue->count, &queue->capacity, 16, sizeof *queue->items);
    }
    if (error != 0) {
        return error;
    }
    search->group_count--;
    if (next != NULL) {
        heap_sift_up(queue, queue->count++, (struct queued){moment_of(&next->delta), replay});
    } else {
        search->bytes -= replay->bytes;
        gs_replay_free(replay);
    }
    return 0;
}

static int take_step(struct search *search) {
    struct queue *queue = &search->queue;
    const bool is_named_next =
        search->next_named < search->named_count &&
        (queue->count == 0 || compare_moments(&search->named[search->next_named], &queue->items->next) <= 0);
    const struct moment now = is_named_next ? search->named[search->next_named] : queue->items->next;
    enum gs_role role = is_named_next ? GS_ROLE_NAMED : GS_ROLE_NONE;
    bool stays = false;
    while (search->next_named < search->named_count && compare_moments(&search->named[search->next_named], &now) == 0) {
        search->next_named++;
    }
    while (queue->count > 0 && search->group_count < GS_EVENT_AGGREGATES_MAX &&
           compare_moments(&queue->items->next, &now) == 0) {
        search->group[search->group_count++] = queue->items->replay;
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
        gs_replay_free(search->group[--search->group_count]);
    }
    for (uint32_t i = 0; i < search->queue.count; i++) {
        gs_replay_free(search->queue.items[i].replay);
    }
    gs_memory_free(NULL, search->queue.items, search->queue.capacity * sizeof *search->queue.items);
    gs_memory_free(NULL, search->players, search->player_capacity * sizeof *search->players);
    gs_event_cursor_close(&search->cursor);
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
    search.schemas.past = &search.past;
    int error = order_named(&search);
    while (error == 0 && (search.queue.count > 0 || search.next_named < search.named_count)) {
        error = take_step(&search);
    }
    found->other_players = count_other_players(search.players, search.player_count);
    close_search(&search);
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
