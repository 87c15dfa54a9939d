/* What each type of event is. The *system event types* begin with "gs.", and have a row in the table of event_types.c.
 * Clients name all other types. Code that treats several types alike tests a property instead of listing them. */
#ifndef GS_NODE_MODEL_EVENT_TYPES_H
#define GS_NODE_MODEL_EVENT_TYPES_H

#include <globalstate/memory.h>

#include <stdbool.h>

/* The events of an expiry (node/core/state/expiry.h). Up to release 0.8, gs.expired could also be the announcement,
 * which gs.expiry.deleted or gs.expiry.replaced then completed. */
#define GS_EXPIRED_EVENT_TYPE "gs.expired"                   /* the deletion, which applications receive */
#define GS_EXPIRY_ANNOUNCED_EVENT_TYPE "gs.expiry.announced" /* the announcement that precedes it */
#define GS_EXPIRY_DELETED_EVENT_TYPE "gs.expiry.deleted"     /* an earlier part of a large deletion */
#define GS_EXPIRY_REPLACED_EVENT_TYPE "gs.expiry.replaced"   /* only in old logs: a deletion that reused the id early */
#define GS_MERGE_PENDING_EVENT_TYPE "gs.member.merging"

enum gs_event_property {
    /* A client or an operator asks for such an event. Without this property, it is a node's bookkeeping. */
    GS_EVENTS_REQUESTED = 1 << 0,
    /* It changes the data of a game's aggregates, so it counts as a write that is concurrent with an expiry. */
    GS_EVENTS_WRITE_DATA = 1 << 1,
    GS_EVENTS_REVOCABLE = 1 << 2, /* A rollback over several aggregates covers it. */
    GS_EVENTS_PLAY = 1 << 3,      /* It is part of the game, so all rules of a schema apply to it. */
    /* The return from a suspension never merges it, so a fenced region rejects it. */
    GS_EVENTS_NEED_LEASE = 1 << 4,
    GS_EVENTS_EXPIRE = 1 << 5, /* It announces an expiry, or deletes an expired aggregate. */
    GS_EVENTS_SILENT = 1 << 6  /* It deletes an aggregate whose expiry another event reports. */
};

/* A system event type of a later version has no property. */
bool gs_event_type_has(struct gs_slice event_type, enum gs_event_property property);

#endif
