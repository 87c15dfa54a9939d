#include "node/core/timers/queue.h"

#include "node/core/exchange/update.h"

#include <globalstate/heap.h>

static bool precedes(const struct gs_timer_queue *queue, const struct gs_timer_slot *left,
                     const struct gs_timer_slot *right) {
    (void)queue;
    return left->due_ms != right->due_ms ? left->due_ms < right->due_ms : left->since_ms < right->since_ms;
}

static void store(struct gs_timer_queue *queue, uint32_t index, struct gs_timer_slot slot) {
    queue->slots[index] = slot;
    *slot.place = (struct gs_timer_place){.queue = queue, .index = index};
}

GS_HEAP_DEFINE(struct gs_timer_queue, struct gs_timer_slot, slots, precedes, store)

void gs_timer_queue_remove(struct gs_timer_place *place) {
    struct gs_timer_queue *queue = place->queue;
    if (queue != NULL && place->index < --queue->count) {
        heap_replace(queue, queue->count, place->index, queue->slots[queue->count]);
    }
    place->queue = NULL;
}

void gs_timer_queue_put(struct gs_timer_queue *queue, struct gs_timer_slot slot) {
    gs_array_reserve((void **)&queue->slots, &queue->capacity, queue->count, sizeof *queue->slots);
    gs_timer_queue_remove(slot.place);
    heap_sift_up(queue, queue->count++, slot);
}

uint64_t gs_timer_queue_due_ms(const struct gs_timer_queue *queue) {
    return queue->count > 0 ? queue->slots[0].due_ms : UINT64_MAX;
}

void gs_timer_queue_hasten(const struct gs_timer_place *place) {
    struct gs_timer_slot slot = place->queue->slots[place->index];
    slot.due_ms = 0;
    heap_sift_up(place->queue, place->index, slot);
}

void gs_timer_queue_expedite(struct gs_timer_queue *queue) {
    for (uint32_t i = queue->count; i-- > 0;) {
        queue->slots[i].due_ms = 0;
        heap_sift_down(queue, queue->count, i, queue->slots[i]);
    }
}

uint32_t gs_timer_queue_count_due(const struct gs_timer_queue *queue, uint64_t ms) {
    enum { DEPTH_MAX = 34 };
    uint64_t pending[DEPTH_MAX] = {0};
    uint32_t count = 0;
    for (uint32_t depth = 1; depth > 0;) {
        const uint64_t index = pending[--depth];
        if (index < queue->count && queue->slots[index].due_ms < ms) {
            count++;
            pending[depth++] = (2 * index) + 1;
            pending[depth++] = (2 * index) + 2;
        }
    }
    return count;
}
