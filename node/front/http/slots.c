#include "node/front/http/slots.h"

#include "node/base/clock.h"
#include "node/service/overload.h"

void gs_slots_open(struct gs_slots *slots, uint32_t count, struct gs_service *service) {
    *slots = (struct gs_slots){.service = service, .free = count, .end = &slots->first};
    pthread_mutex_init(&slots->lock, NULL);
}

void gs_slots_close(struct gs_slots *slots) {
    pthread_mutex_destroy(&slots->lock);
}

static void report_queue(const struct gs_slots *slots) {
    gs_service_set_front_queue(slots->service, slots->first != NULL ? slots->first->since_ms : 0);
}

bool gs_slots_acquire(struct gs_slots *slots, struct gs_slot_wait *wait, struct gs_message *granted) {
    pthread_mutex_lock(&slots->lock);
    const bool acquired = slots->free > 0;
    if (acquired) {
        slots->free--;
    } else {
        *wait = (struct gs_slot_wait){.granted = granted, .since_ms = gs_mono_ms()};
        *slots->end = wait;
        slots->end = &wait->next;
        slots->queued++;
        report_queue(slots);
    }
    pthread_mutex_unlock(&slots->lock);
    return acquired;
}

void gs_slots_release(struct gs_slots *slots) {
    pthread_mutex_lock(&slots->lock);
    const struct gs_slot_wait *wait = slots->first;
    if (wait == NULL) {
        slots->free++;
    } else {
        slots->first = wait->next;
        slots->end = wait->next != NULL ? slots->end : &slots->first;
        slots->queued--;
        report_queue(slots);
    }
    pthread_mutex_unlock(&slots->lock);
    if (wait != NULL) {
        gs_message_post(wait->granted);
    }
}

uint32_t gs_slots_queued(struct gs_slots *slots) {
    pthread_mutex_lock(&slots->lock);
    const uint32_t queued = slots->queued;
    pthread_mutex_unlock(&slots->lock);
    return queued;
}
