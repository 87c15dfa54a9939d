/* Reads the detached data of a record that was verified before it was stored. */
#ifndef GS_GOSSIP_PEEK_H
#define GS_GOSSIP_PEEK_H

#include "gossip/batch.h"

/* Sets only `detached` of the decoded events, like gs_record_attach but without verifying it, which costs a hash of
 * each part. Returns 0 or GS_EFORMAT. */
int gs_record_peek_detached(const struct gs_record *record, struct gs_event *events, uint32_t count);
/* Like gs_record_attach, but only for `events[number]`. The other events must not be read. */
int gs_record_attach_event(const struct gs_record *record, struct gs_event *events, uint32_t count, uint32_t number);

/* Returns the bytes that a change takes in the log, with its share of the event's data, type and actor. The event's
 * sealed changes and its data must be attached. */
static inline uint64_t gs_change_log_bytes(const struct gs_event *event, uint32_t index) {
    const struct gs_event_change *change = &event->changes[index];
    const size_t shared = event->detached.length + event->event_type.length + event->actor.length;
    return change->bytes + change->aggregate_type.length + change->aggregate_id.length + shared / event->change_count;
}

#endif
