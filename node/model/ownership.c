#include "node/model/ownership.h"

#include "node/model/internal_types.h"

#include <string.h>

bool gs_is_foreign(struct gs_shard own, struct gs_slice type, struct gs_slice id) {
    return own.count > 1 && gs_shard_of(id, own.count) != own.index && !gs_type_is_internal(type);
}

bool gs_event_has_foreign(struct gs_shard own, const struct gs_event *event) {
    for (uint32_t i = 0; own.count > 1 && i < event->change_count; i++) {
        if (gs_is_foreign(own, event->changes[i].aggregate_type, event->changes[i].aggregate_id)) {
            return true;
        }
    }
    return false;
}

/* Returns the change whose aggregate decides which shard delivers the event, or NULL. */
static const struct gs_event_change *deciding_change(const struct gs_event *event) {
    const struct gs_event_change *placed = NULL;
    for (uint32_t i = 0; i < event->change_count; i++) {
        const struct gs_slice type = event->changes[i].aggregate_type;
        if (type.length < 3 || memcmp(type.bytes, "gs.", 3) != 0) {
            return &event->changes[i];
        }
        if (placed == NULL && !gs_type_is_internal(type)) {
            placed = &event->changes[i];
        }
    }
    return placed;
}

bool gs_event_is_owned(struct gs_shard own, const struct gs_event *event) {
    const struct gs_event_change *change = own.count > 1 ? deciding_change(event) : NULL;
    return change == NULL || gs_shard_of(change->aggregate_id, own.count) == own.index;
}
