/* The aggregate types in which nodes replicate their own records. Clients cannot write them, but may write any other
 * type, even one that begins with "gs.". */
#ifndef GS_NODE_MODEL_INTERNAL_TYPES_H
#define GS_NODE_MODEL_INTERNAL_TYPES_H

#include <globalstate/memory.h>

#include <stdbool.h>
#include <string.h>

/* The types that record the closing of origins and the declarations of members (node/core/closing/closing.h). */
#define GS_ORIGIN_TYPE "gs.origin"
#define GS_MEMBER_TYPE "gs.member"
/* The aggregates that hold decisions: gs.fork/ORIGIN in hexadecimal, register `decision`. Only internal writes. */
#define GS_FORK_TYPE "gs.fork"
/* The type of the aggregates that record operators' decisions about quarantined batches. Only `internal` writes may
 * change them. */
#define GS_QUARANTINE_TYPE "gs.quarantine"
/* A request that was rejected or had nothing to do still gets an event if its key must be recorded. That event changes
 * nothing. It names an aggregate of this type, whose id is the response: the error's name or "ok". */
#define GS_REQUEST_TYPE "gs.request"
/* The type that stores schemas. Its register "schema" holds an array whose only element is the document. */
#define GS_SCHEMA_TYPE "gs.schema"
/* The type that records violations found after regions have merged their events (node/verdicts). Its register
 * "violation" holds an array whose only element is the record. */
#define GS_VIOLATION_TYPE "gs.violation"
/* The type prefix of home records. The internal aggregate gs.home.TYPE/ID records the home of TYPE/ID: it is the origin
 * that holds the single right of the bounded counter /home. */
#define GS_HOME_PREFIX "gs.home."
/* The internal aggregate gs.homes/TYPE records each member's progress in switching the type to homes. It maps the
 * member's key to [round, step], as in struct gs_home_step_taken. */
#define GS_HOMES_TYPE "gs.homes"

/* True if the name of an event type, an aggregate type or a field begins with "gs.", like all that nodes define. */
static inline bool gs_name_is_reserved(struct gs_slice name) {
    return name.length >= 3 && memcmp(name.bytes, "gs.", 3) == 0;
}

/* True for the types above, and for those of bans, erasures, actions, subscriptions and rollback turns. It is false for
 * home records (GS_HOME_PREFIX), which have the id of another aggregate. */
bool gs_type_is_internal(struct gs_slice type);

#endif
