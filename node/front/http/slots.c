#include "node/front/http/slots.h"

void gs_slots_open(struct gs_slots *slots, uint32_t count) {
    *slots = (struct gs_slots){.free = count, .end = &slots->first};
    pthread_mutex_init(&slots->lock, NULL);
}

void gs_slots_close(struct gs_slots *slots) {
    pthread_mutex_destroy(&slots->lock);
}

bool gs_slots_acquire(struct gs_slots *slots, struct gs_message *granted) {
    pthread_mutex_lock(&slots->lock);
    const bool acquired = slots->free > 0;
    if (acquired) {
        slots->free--;
    } else {
        granted->next = NULL;
        *slots->end = granted;
        slots->end = &granted->next;
        slots->queued++;
    }
    pthread_mutex_unlock(&slots->lock);
    return acquired;
}

void gs_slots_release(struct gs_slots *slots) {
    pthread_mutex_lock(&slots->lock);
    struct gs_message *granted = slots->first;
    if (granted == NULL) {
        slots->free++;
    } else {
        slots->first = granted->next;
        slots->end = granted->next != NULL ? slots->end : &slots->first;
        slots->queued--;
    }
    pthread_mutex_unlock(&slots->lock);
    if (granted != NULL) {
        gs_message_post(granted);
    }
}

uint32_t gs_slots_queued(struct gs_slots *slots) {
    pthread_mutex_lock(&slots->lock);
    const uint32_t queued = slots->queued;
    pthread_mutex_unlock(&slots->lock);
    return queued;
}
