/* Leases events to workers, and processes their acknowledgments. */
#include "node/service/subscriptions/registry.h"

#include "node/base/assertion.h"
#include "node/base/clock.h"
#include "node/runtime/gateway/news.h"
#include "node/service/subscriptions/expiries.h"
#include "node/service/subscriptions/foreign.h"
#include "node/service/subscriptions/losses.h"

#include <globalstate/json_document.h>

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    CHOOSE_MS = 100,       /* after this time, a scan for rare events delivers what it has found */
    UNSTORED_MAX = 100000, /* the most nonmatching records that a restart would have to scan again */
    HELD_CHECK_MS_MAX = 500,
    IMMINENT_MS = 1000,
    HELD = 1 /* a result of the functions that choose events */
};

/* Returns HELD if the event must wait for other regions. All later events wait too, which keeps their order. */
static int admit(struct gs_queue *queue, const gs_origin *origin, uint64_t seq) {
    bool is_held = false;
    const int error = gs_queue_check_held(queue, origin, seq, &is_held);
    return is_held ? HELD : error;
}

static int choose_under_way(struct gs_queue *queue, struct gs_choice *choice) {
    int error = 0;
    for (uint32_t i = 0; i < queue->work.count && error == 0 && !choice->full;) {
        struct gs_work_item *item = &queue->work.items[i];
        bool is_dropped = false;
        error = admit(queue, &item->origin, item->seq);
        if (error == 0 && item->announces_expiry && gs_choice_takes(choice, item)) {
            error = gs_queue_drop_void(queue, item, &is_dropped);
        }
        if (error == 0 && !is_dropped) {
            gs_choice_offer(choice, &queue->work, i++);
        }
    }
    return error;
}

/* Selects new events from the log. After GS_EBUSY, call it again to continue the search. */
static int choose_new(struct gs_queue *queue, struct gs_choice *choice) {
    const uint64_t end_ms = gs_mono_ms() + CHOOSE_MS;
    int error = 0;
    while (error == 0 && !choice->full && queue->work.count < GS_WORK_ITEMS_MAX &&
           (choice->count == 0 || gs_mono_ms() <= end_ms)) {
        error = gs_queue_next(queue);
        const uint32_t event = (uint32_t)queue->reach.event;
        if (error == 0) {
            error = admit(queue, &queue->cursor.record->head.origin, queue->cursor.event->seq);
        }
        if (error == 0) {
            gs_queue_meet(queue);
        }
        bool is_dropped = false;
        error = error == 0 ? gs_queue_screen(queue, choice, &is_dropped) : error;
        if (error == 0 && is_dropped) {
            error = gs_mono_ms() > end_ms ? GS_EBUSY : 0;
        } else if (error == 0) {
            gs_choice_offer_added(choice, &queue->work, queue->reach.position, event);
        }
    }
    return error == GS_ENOTFOUND ? 0 : error;
}

/* Indexed events usually fill the response. The call waits for the newest events only if it could take more. */
static int choose(struct gs_queue *queue, struct gs_choice *choice) {
    int error = queue->past.reader == NULL ? gs_queue_begin_read_now(queue) : 0;
    queue->expiries.is_current = queue->indexed >= queue->last;
    error = error == 0 ? choose_under_way(queue, choice) : error;
    error = error == 0 ? choose_new(queue, choice) : error;
    if (error == 0 && !choice->full && queue->indexed < queue->last) {
        error = gs_queue_begin_read(queue);
        error = error == 0 ? choose_new(queue, choice) : error;
    }
    return error;
}

/* Events that do not fit in the response remain waiting. */
static int write_events(struct gs_queue_call *call, struct gs_queue *queue, struct gs_choice *choice) {
    int error = 0;
    uint32_t written = 0;
    while (error == 0 && written < choice->count && call->out->length <= GS_QUEUE_TAKE_BYTES_MAX) {
        const struct gs_work_item *item = &queue->work.items[choice->chosen[written++]];
        error = gs_queue_seek(queue, item->position, item->event);
        error = error != 0 ? error : gs_queue_write_event(queue, call->who, call->out);
    }
    choice->count = written;
    return error;
}

static int lease(struct gs_queue_call *call, struct gs_queue *queue, struct gs_choice *choice, uint64_t now_ms,
                 char id[GS_LEASE_ID_SIZE]) {
    uint8_t random[(GS_LEASE_ID_SIZE - 1) / 2];
    randombytes_buf(random, sizeof random);
    sodium_bin2hex(id, GS_LEASE_ID_SIZE, random, sizeof random);
    gs_work_lease(&queue->work, choice, id, now_ms + queue->settings.ack_s * UINT64_C(1000));
    return gs_queue_store(queue, GS_QUEUE_PLACE, call->who->subject, call->problem);
}

struct taken {
    char lease[GS_LEASE_ID_SIZE];
    uint64_t until_ms;
    uint32_t ack_s;
};

/* Returns true if no event can have arrived since the last empty result, or if it is too early for a waiting worker to
 * scan again. */
static bool is_quiet(const struct gs_queue *queue, struct gs_queue_take *take, uint64_t now_ms) {
    uint64_t next_ms = queue->quiet.due_ms;
    if (queue->quiet.news != take->news || (queue->quiet.is_held && !take->is_repeated)) {
        uint64_t again_ms = take->is_repeated ? queue->quiet.until_ms : 0;
        next_ms = next_ms < again_ms ? next_ms : again_ms;
    }
    take->next_ms = next_ms;
    return queue->quiet.was && now_ms < next_ms;
}

static void note_quiet(struct gs_queue *queue, const struct gs_queue_take *take, uint64_t now_ms) {
    queue->quiet.was = take->count == 0 && !take->left;
    queue->quiet.news = take->news;
    queue->quiet.due_ms = take->next_ms;
    queue->quiet.until_ms = now_ms + GS_QUEUE_GATHER_MS;
}

/* A confirmation causes no change notification, so a waiting worker polls for it. The interval grows with the wait, so
 * that it adds about a quarter to a round trip at most, and costs little during a partition. */
static uint64_t next_check_ms(const struct gs_queue *queue, uint64_t now_ms) {
    const uint64_t since_ms = queue->quiet.held_since_ms;
    const uint64_t pause_ms = GS_QUEUE_GATHER_MS + (now_ms > since_ms ? (now_ms - since_ms) / 4 : 0);
    return now_ms + (pause_ms < HELD_CHECK_MS_MAX ? pause_ms : HELD_CHECK_MS_MAX);
}

/* Returns true if the state must be stored although no event is delivered. */
static bool has_moved(const struct gs_queue *queue, bool expired) {
    return expired || queue->expiries.has_dropped || queue->reach.position > queue->stored_position + UNSTORED_MAX;
}

static int take_from(struct gs_queue_call *call, struct gs_queue *queue, struct gs_choice *choice,
                     struct gs_queue_take *take, struct taken *taken) {
    const struct gs_work_rules rules = {.retries = queue->settings.retries};
    if (queue->reach.gap > 0 || is_quiet(queue, take, choice->now_ms)) {
        return 0;
    }
    bool expired = gs_work_expire(&queue->work, &rules, choice->now_ms);
    choice->retries = rules.retries;
    queue->expiries.has_dropped = false;
    int error = choose(queue, choice);
    if (queue->reach.gap > 0 && (error >= 0 || error == GS_EBUSY)) {
        return 0;
    }
    bool more = error == GS_EBUSY;
    queue->quiet.is_held = error == HELD;
    error = more || queue->quiet.is_held ? 0 : error;
    taken->ack_s = queue->settings.ack_s;
    taken->until_ms = choice->now_ms + queue->settings.ack_s * UINT64_C(1000);
    if (error == 0 && choice->count > 0) {
        error = write_events(call, queue, choice);
        take->left = error == 0 && take->has_left != NULL && take->has_left(take->context);
    }
    if (error == 0 && choice->count > 0 && !take->left) {
        error = lease(call, queue, choice, choice->now_ms, taken->lease);
        take->count = choice->count;
    } else if (error == 0 && has_moved(queue, expired)) {
        error = gs_queue_store(queue, GS_QUEUE_PLACE, call->who->subject, call->problem);
    }
    take->next_ms = more ? choice->now_ms : gs_work_next_ms(&queue->work, choice->now_ms);
    if (queue->quiet.is_held && next_check_ms(queue, choice->now_ms) < take->next_ms) {
        take->next_ms = next_check_ms(queue, choice->now_ms);
    }
    note_quiet(queue, take, choice->now_ms);
    return error;
}

static int take_now(struct gs_queue_call *call, struct gs_queue_take *take, struct taken *taken) {
    struct gs_choice choice = {
        .now_ms = gs_wall_ms(), .limit = take->limit, .chosen = malloc(take->limit * sizeof *choice.chosen)};
    struct gs_queue *queue = NULL;
    int error = gs_queue_call_enter(call, &queue);
    size_t length = call->out->length;
    if (error == 0 && (error = take_from(call, queue, &choice, take, taken)) != 0) {
        gs_queue_unload(queue);      /* undelivered events will be read again */
        if (error == GS_ENOTFOUND) { /* retention has removed an event in progress, so the state is reloaded */
            call->out->length = length;
            take->count = 0;
            take->next_ms = 0;
            error = 0;
        }
    }
    if (error == 0 && (error = gs_losses_refuse(queue, call->problem)) != 0) {
        queue->refused_ms = choice.now_ms;
    }
    take->is_imminent = queue->quiet.is_held && gs_wall_ms() - queue->quiet.held_since_ms < IMMINENT_MS;
    gs_queues_leave(call->queues, queue);
    gs_choice_close(&choice);
    free(choice.chosen);
    return error;
}

int gs_queues_take(struct gs_queue_call *call, struct gs_queue_take *take) {
    GS_ASSERT(take->limit > 0 && take->count == 0 && !take->left);
    struct taken taken = {0};
    call->out->length = 0;
    gs_json_object(call->out, NULL);
    gs_json_array(call->out, "events");
    take->news = gs_news_count(gs_gateway_news(call->queues->gateway));
    const uint64_t waited_ms = gs_mono_ms() - take->arrived_ms;
    int error = take_now(call, take, &taken);
    take->is_repeated = true;
    gs_json_end_array(call->out);
    if (take->count > 0) {
        gs_json_text(call->out, "lease", taken.lease);
        gs_json_time(call->out, "until", taken.until_ms);
        gs_json_uint(call->out, "ackSeconds", taken.ack_s);
        gs_json_uint(call->out, "waitedMs", waited_ms);
    } else {
        gs_json_null(call->out, "lease");
    }
    gs_json_end_object(call->out);
    return error;
}

/* Calls gs_work_done. A lease from before a split exists in every successor, so each of them ignores the named events
 * that another one delivers. */
static int end_lease(struct gs_queue *queue, const char *id, const struct gs_event_name *names, uint32_t count,
                     uint32_t *ret_wrong, bool *ret_again) {
    const struct gs_work_rules rules = {.retries = queue->settings.retries,
                                        .lease_ms = queue->settings.ack_s * UINT64_C(1000)};
    struct gs_event_name *own = calloc(count + 1, sizeof *own);
    uint32_t *indexes = calloc(count + 1, sizeof *indexes); /* in `names` */
    uint32_t own_count = 0;
    uint32_t wrong = 0;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        bool is_foreign = false;
        struct gs_event_name name = names[i];
        if (gs_work_find(&queue->work, &name.origin, name.seq) == NULL) {
            error = queue->past.reader == NULL ? gs_queue_begin_read(queue) : 0;
            gs_past_resolve_id(&queue->past, &name.origin, &name.seq);
            error = error != 0 ? error : gs_queue_is_foreign(queue, name, &is_foreign);
        }
        if (!is_foreign) {
            indexes[own_count] = i;
            own[own_count++] = name;
        }
    }
    if (error == 0) {
        error = gs_work_done(&queue->work, &rules, id, own, own_count, gs_wall_ms(), &wrong, ret_again);
        *ret_wrong = indexes[wrong];
    }
    free(indexes);
    free(own);
    return error;
}

static const char *const list_fields[GS_OUTCOME_COUNT] = {"/failed", "/released", "/running"};

static int finish(struct gs_queue_call *call, struct gs_queue *queue, const char *id, const struct gs_event_name *names,
                  uint32_t count) {
    uint32_t wrong = 0;
    bool again = false;
    int error = end_lease(queue, id, names, count, &wrong, &again);
    if (error == GS_EGONE) {
        return gs_problem_set(
            call->problem, error, "/lease",
            "the lease is unknown: it has expired after `ackSeconds`, or it ended before the node was restarted");
    }
    if (error == GS_EINVAL) {
        char field[GS_PROBLEM_FIELD_MAX];
        GS_ASSERT(names != NULL && wrong < count);
        uint32_t first = 0;
        while (names[first].outcome != names[wrong].outcome) {
            first++;
        }
        snprintf(field, sizeof field, "%s/%u", list_fields[names[wrong].outcome], (unsigned)(wrong - first));
        return gs_problem_set(call->problem, error, field, "is not an event of this lease");
    }
    return error != 0 || again ? error : gs_queue_store(queue, GS_QUEUE_PLACE, call->who->subject, call->problem);
}

int gs_queues_done(struct gs_queue_call *call, struct gs_slice lease, const struct gs_slice lists[3]) {
    struct gs_arena arena = {0};
    struct gs_event_name *names = NULL;
    struct gs_queue *queue = NULL;
    char id[GS_LEASE_ID_SIZE] = "";
    uint32_t count = 0, capacity = 0;
    int error = 0;
    for (enum gs_work_outcome outcome = 0; error == 0 && outcome < GS_OUTCOME_COUNT; outcome++) {
        struct gs_event_name *list = NULL;
        uint32_t length = 0;
        error = gs_event_names_read(lists[outcome], list_fields[outcome], &arena, &list, &length, call->problem);
        for (uint32_t i = 0; error == 0 && i < length; i++) {
            list[i].outcome = outcome;
            gs_array_grow(NULL, &names, count, &capacity, 16, sizeof *names);
            names[count++] = list[i];
        }
    }
    if (error == 0 && lease.length == GS_LEASE_ID_SIZE - 1) {
        memcpy(id, lease.bytes, lease.length);
    }
    error = error == 0 ? gs_queue_call_enter(call, &queue) : error;
    error = error == 0 ? gs_losses_refuse(queue, call->problem) : error;
    error = error == 0 ? finish(call, queue, id, names, count) : error;
    if (queue != NULL) {
        gs_queues_leave(call->queues, queue);
    }
    free(names);
    gs_arena_close(&arena);
    return error;
}
