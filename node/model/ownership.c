#include "node/model/ownership.h"

#include "node/model/erasure.h"
#include "node/model/internal_types.h"
#include "node/model/violations.h"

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

/* Returns the id that determines the shard of a change, or an empty slice if the change belongs to every shard. */
static struct gs_slice placing_id(const struct gs_event_change *change) {
    if (!gs_type_is_internal(change->aggregate_type)) {
        return change->aggregate_id;
    }
    for (uint32_t i = 0; i < change->delta.count; i++) {
        const struct gs_slice value = change->delta.changes[i].value;
        struct gs_violation_subject subject;
        struct gs_erasure_record erasure;
        if (gs_slice_is(change->aggregate_type, GS_VIOLATION_TYPE) && gs_violation_subject(value, &subject)) {
            return subject.id;
        }
        if (gs_slice_is(change->aggregate_type, GS_ERASURE_TYPE) && value.length > 0 &&
            gs_erasure_read(value, &erasure) == 0) {
            return erasure.id;
        }
    }
    return (struct gs_slice){0};
}

static bool is_placed_elsewhere(struct gs_shard own, struct gs_slice id) {
    return id.length > 0 && gs_shard_of(id, own.count) != own.index;
}

bool gs_change_belongs_elsewhere(struct gs_shard own, const struct gs_event_change *change) {
    return own.count > 1 && is_placed_elsewhere(own, placing_id(change));
}

/* Returns the id that decides which shard delivers the event, or an empty slice. */
static struct gs_slice deciding_id(const struct gs_event *event) {
    struct gs_slice id = {0};
    for (uint32_t i = 0; i < event->change_count; i++) {
        const struct gs_slice type = event->changes[i].aggregate_type;
        if (!gs_name_is_reserved(type)) {
            return event->changes[i].aggregate_id;
        }
        id = id.length > 0 ? id : placing_id(&event->changes[i]);
    }
    return id;
}

bool gs_event_is_owned(struct gs_shard own, const struct gs_event *event) {
    return own.count <= 1 || !is_placed_elsewhere(own, deciding_id(event));
}
