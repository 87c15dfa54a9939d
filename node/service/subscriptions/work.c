#include "node/service/subscriptions/work.h"

#include <stdlib.h>
#include <string.h>

void gs_work_item_close(struct gs_work_item *item) {
    free(item->keys);
    item->keys = NULL;
}

void gs_work_clear(struct gs_work *work) {
    for (uint32_t i = 0; i < work->count; i++) {
        gs_work_item_close(&work->items[i]);
    }
    work->count = work->lease_count = 0;
}

void gs_work_close(struct gs_work *work) {
    gs_work_clear(work);
    free(work->items);
    free(work->leases);
    free(work->parked);
    *work = (struct gs_work){0};
}

static bool is_after(const struct gs_work_item *a, const struct gs_work_item *b) {
    return a->position > b->position || (a->position == b->position && a->event > b->event);
}

void gs_work_add(struct gs_work *work, const struct gs_work_item *item) {
    gs_array_grow(NULL, &work->items, work->count, &work->capacity, 16, sizeof *work->items);
    uint32_t at = work->count;
    while (at > 0 && is_after(&work->items[at - 1], item)) {
        at--;
    }
    memmove(work->items + at + 1, work->items + at, (work->count - at) * sizeof *work->items);
    work->items[at] = *item;
    work->count++;
}

static bool is_event(const gs_origin *a, uint64_t a_seq, const gs_origin *b, uint64_t b_seq) {
    return a_seq == b_seq && gs_origin_equal(a, b);
}

struct gs_work_item *gs_work_find(const struct gs_work *work, const gs_origin *origin, uint64_t seq) {
    for (uint32_t i = 0; i < work->count; i++) {
        if (is_event(&work->items[i].origin, work->items[i].seq, origin, seq)) {
            return &work->items[i];
        }
    }
    return NULL;
}

void gs_work_remove(struct gs_work *work, struct gs_work_item *item) {
    gs_work_item_close(item);
    work->count--;
    memmove(item, item + 1, (size_t)(work->items + work->count - item) * sizeof *item);
}

static struct gs_worker_lease *find_lease(const struct gs_work *work, const char *id) {
    for (uint32_t i = 0; i < work->lease_count; i++) {
        if (strcmp(work->leases[i].id, id) == 0) {
            return &work->leases[i];
        }
    }
    return NULL;
}

static void drop_lease(struct gs_work *work, struct gs_worker_lease *lease) {
    uint32_t at = (uint32_t)(lease - work->leases);
    work->lease_count--;
    memmove(lease, lease + 1, (work->lease_count - at) * sizeof *lease);
}

void gs_work_add_parked(struct gs_work *work, const struct gs_parked *parked) {
    gs_array_grow(NULL, &work->parked, work->parked_count, &work->parked_capacity, 8, sizeof *parked);
    work->parked[work->parked_count++] = *parked;
    work->parked_changed = true;
}

static bool park(struct gs_work *work, const struct gs_work_item *item, uint64_t now_ms) {
    const struct gs_parked parked = {
        .origin = item->origin, .seq = item->seq, .attempts = item->attempts, .parked_ms = now_ms};
    if (work->parked_count >= GS_PARKED_MAX) {
        return false;
    }
    gs_work_add_parked(work, &parked);
    return true;
}

void gs_work_drop_after(struct gs_work *work, const gs_origin *origin, uint64_t seq) {
    uint32_t kept = 0;
    for (uint32_t i = 0; i < work->count; i++) {
        if (work->items[i].seq > seq && gs_origin_equal(&work->items[i].origin, origin)) {
            gs_work_item_close(&work->items[i]);
        } else {
            work->items[kept++] = work->items[i];
        }
    }
    work->count = kept;
    for (uint32_t i = work->parked_count; i-- > 0;) {
        if (work->parked[i].seq > seq && gs_origin_equal(&work->parked[i].origin, origin)) {
            (void)gs_work_unpark(work, origin, work->parked[i].seq);
        }
    }
}

static uint64_t pause_of(uint32_t attempts) {
    uint64_t pause = attempts > 16 ? GS_RETRY_PAUSE_MS_MAX : (uint64_t)GS_RETRY_PAUSE_MS << (attempts - 1);
    return pause < GS_RETRY_PAUSE_MS_MAX ? pause : GS_RETRY_PAUSE_MS_MAX;
}

/* Records a failed attempt. Returns false if the event is now parked. */
static bool record_failure(struct gs_work *work, const struct gs_work_rules *rules, struct gs_work_item *item,
                           bool answered, uint64_t now_ms) {
    item->lease = 0;
    item->attempts++;
    item->unanswered = item->unanswered || !answered;
    item->due_ms = answered ? now_ms + pause_of(item->attempts) : now_ms;
    if (item->attempts <= rules->retries) {
        return true;
    }
    if (park(work, item, now_ms)) {
        return false;
    }
    item->due_ms = now_ms + GS_RETRY_PAUSE_MS_MAX;
    return true;
}

bool gs_work_expire(struct gs_work *work, const struct gs_work_rules *rules, uint64_t now_ms) {
    bool changed = false;
    for (uint32_t i = work->lease_count; i > 0; i--) {
        struct gs_worker_lease *lease = &work->leases[i - 1];
        uint32_t kept = 0;
        if (lease->until_ms > now_ms) {
            continue;
        }
        for (uint32_t k = 0; k < work->count; k++) {
            struct gs_work_item *item = &work->items[k];
            if (item->lease != lease->number || record_failure(work, rules, item, false, now_ms)) {
                work->items[kept++] = *item;
            } else {
                gs_work_item_close(item);
            }
        }
        work->count = kept;
        drop_lease(work, lease);
        changed = true;
    }
    return changed;
}

/* Returns the key's slot, or the free slot for it. */
static uint32_t blocked_slot(const struct gs_choice *choice, uint64_t key) {
    uint32_t at = (uint32_t)(key ^ key >> 32) & (choice->blocked_capacity - 1);
    while (choice->blocked[at] != 0 && choice->blocked[at] != key) {
        at = (at + 1) & (choice->blocked_capacity - 1);
    }
    return at;
}

static void hold(struct gs_choice *choice, uint64_t key) {
    if (choice->blocked_count * 2 >= choice->blocked_capacity) {
        struct gs_choice wider = *choice;
        wider.blocked_capacity = choice->blocked_capacity == 0 ? 64 : choice->blocked_capacity * 2;
        wider.blocked = calloc(wider.blocked_capacity, sizeof *wider.blocked);
        for (uint32_t i = 0; i < choice->blocked_capacity; i++) {
            if (choice->blocked[i] != 0) {
                wider.blocked[blocked_slot(&wider, choice->blocked[i])] = choice->blocked[i];
            }
        }
        free(choice->blocked);
        choice->blocked = wider.blocked;
        choice->blocked_capacity = wider.blocked_capacity;
    }
    uint32_t at = blocked_slot(choice, key);
    choice->blocked_count += choice->blocked[at] == 0 ? 1 : 0;
    choice->blocked[at] = key;
}

static bool is_blocked(const struct gs_choice *choice, const struct gs_work_item *item) {
    for (uint32_t i = 0; i < item->key_count && choice->blocked_capacity > 0; i++) {
        if (choice->blocked[blocked_slot(choice, item->keys[i])] != 0) {
            return true;
        }
    }
    return false;
}

static bool goes_alone(const struct gs_choice *choice, const struct gs_work_item *item) {
    return item->unanswered && item->attempts >= choice->retries;
}

bool gs_choice_takes(const struct gs_choice *choice, const struct gs_work_item *item) {
    return !choice->full && item->lease == 0 && item->due_ms <= choice->now_ms && !is_blocked(choice, item) &&
           (!goes_alone(choice, item) || choice->count == 0);
}

void gs_choice_offer(struct gs_choice *choice, const struct gs_work *work, uint32_t index) {
    const struct gs_work_item *item = &work->items[index];
    const bool takes = gs_choice_takes(choice, item);
    if (takes) {
        choice->chosen[choice->count++] = index;
        choice->full = goes_alone(choice, item) || choice->count >= choice->limit;
    }
    for (uint32_t i = 0; i < item->key_count && (!takes || item->attempts > 0); i++) {
        hold(choice, item->keys[i]);
    }
}

void gs_choice_offer_added(struct gs_choice *choice, const struct gs_work *work, uint64_t position, uint32_t event) {
    const struct gs_work_item added = {.position = position, .event = event};
    uint32_t index = work->count - 1;
    while (index > 0 && is_after(&work->items[index], &added)) {
        index--;
    }
    for (uint32_t i = 0; index + 1 < work->count && i < choice->count; i++) {
        choice->chosen[i] += choice->chosen[i] >= index ? 1 : 0;
    }
    gs_choice_offer(choice, work, index);
}

void gs_choice_close(struct gs_choice *choice) {
    free(choice->blocked);
    choice->blocked = NULL;
    choice->blocked_count = choice->blocked_capacity = 0;
}

void gs_work_lease(struct gs_work *work, const struct gs_choice *choice, const char id[GS_LEASE_ID_SIZE],
                   uint64_t until_ms) {
    gs_array_grow(NULL, &work->leases, work->lease_count, &work->lease_capacity, 8, sizeof *work->leases);
    struct gs_worker_lease *lease = &work->leases[work->lease_count++];
    *lease = (struct gs_worker_lease){.number = ++work->lease_last, .until_ms = until_ms};
    memcpy(lease->id, id, GS_LEASE_ID_SIZE);
    for (uint32_t i = 0; i < choice->count; i++) {
        work->items[choice->chosen[i]].lease = lease->number;
    }
}

static bool is_ended(const struct gs_work *work, const char *id) {
    for (uint32_t i = 0; i < GS_LEASES_ENDED_KNOWN; i++) {
        if (id[0] != '\0' && strcmp(work->ended[i], id) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns GS_OUTCOME_COUNT if the event is not named. */
static enum gs_work_outcome outcome_of(const struct gs_work_item *item, const struct gs_event_name *names,
                                       uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        if (is_event(&item->origin, item->seq, &names[i].origin, names[i].seq)) {
            return names[i].outcome;
        }
    }
    return GS_OUTCOME_COUNT;
}

int gs_work_done(struct gs_work *work, const struct gs_work_rules *rules, const char *id,
                 const struct gs_event_name *names, uint32_t count, uint64_t now_ms, uint32_t *ret_wrong,
                 bool *ret_again) {
    struct gs_worker_lease *lease = find_lease(work, id);
    *ret_again = lease == NULL && is_ended(work, id);
    if (lease == NULL) {
        return *ret_again ? 0 : GS_EGONE;
    }
    bool renews = false, shrinks = false;
    for (uint32_t i = 0; i < work->count; i++) {
        if (work->items[i].lease == lease->number) {
            const bool is_running = outcome_of(&work->items[i], names, count) == GS_OUTCOME_RUNNING;
            renews = renews || is_running;
            shrinks = shrinks || !is_running;
        }
    }
    /* A repeated renewal names events that its first attempt has removed from the lease. */
    for (uint32_t i = 0; i < count && (shrinks || !renews); i++) {
        const struct gs_work_item *item = gs_work_find(work, &names[i].origin, names[i].seq);
        if (item == NULL || item->lease != lease->number) {
            *ret_wrong = i;
            return GS_EINVAL;
        }
    }
    uint32_t kept = 0;
    for (uint32_t i = 0; i < work->count; i++) {
        struct gs_work_item *item = &work->items[i];
        const enum gs_work_outcome outcome =
            item->lease == lease->number ? outcome_of(item, names, count) : GS_OUTCOME_RUNNING;
        item->lease = outcome == GS_OUTCOME_RELEASED ? 0 : item->lease;
        if (outcome == GS_OUTCOME_FAILED ? record_failure(work, rules, item, true, now_ms)
                                         : outcome != GS_OUTCOME_COUNT) {
            work->items[kept++] = *item;
        } else {
            gs_work_item_close(item);
        }
    }
    work->count = kept;
    if (renews) {
        lease->until_ms = now_ms + rules->lease_ms;
        return 0;
    }
    memcpy(work->ended[work->ended_next++ % GS_LEASES_ENDED_KNOWN], lease->id, GS_LEASE_ID_SIZE);
    drop_lease(work, lease);
    return 0;
}

bool gs_work_unpark(struct gs_work *work, const gs_origin *origin, uint64_t seq) {
    for (uint32_t i = 0; i < work->parked_count; i++) {
        if (is_event(&work->parked[i].origin, work->parked[i].seq, origin, seq)) {
            work->parked_count--;
            work->parked_changed = true;
            memmove(work->parked + i, work->parked + i + 1, (work->parked_count - i) * sizeof *work->parked);
            return true;
        }
    }
    return false;
}

uint64_t gs_work_next_ms(const struct gs_work *work, uint64_t now_ms) {
    uint64_t next = UINT64_MAX;
    for (uint32_t i = 0; i < work->lease_count; i++) {
        next = work->leases[i].until_ms < next ? work->leases[i].until_ms : next;
    }
    for (uint32_t i = 0; i < work->count; i++) {
        const struct gs_work_item *item = &work->items[i];
        next = item->lease == 0 && item->due_ms > now_ms && item->due_ms < next ? item->due_ms : next;
    }
    return next;
}

uint32_t gs_work_leased(const struct gs_work *work) {
    uint32_t leased = 0;
    for (uint32_t i = 0; i < work->count; i++) {
        leased += work->items[i].lease != 0 ? 1 : 0;
    }
    return leased;
}
