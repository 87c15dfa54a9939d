#include "node/model/event_types.h"

#include "gossip/batch.h"
#include "node/base/secret_types.h"
#include "node/model/commands/write.h"
#include "node/model/erasure.h"
#include "node/model/import.h"
#include "node/model/internal_types.h"

enum {
    CLIENT = GS_EVENTS_REQUESTED | GS_EVENTS_WRITE_DATA | GS_EVENTS_REVOCABLE | GS_EVENTS_PLAY,
    DEFINITION = GS_EVENTS_REQUESTED | GS_EVENTS_NEED_LEASE,
    DECISION = GS_EVENTS_REQUESTED,
    BOOKKEEPING = 0
};

static const struct {
    const char *name;
    unsigned properties;
} types[] = {
    {GS_ACK_EVENT_TYPE, BOOKKEEPING},
    {GS_IMPORT_EVENT_TYPE, CLIENT & ~GS_EVENTS_PLAY},
    /* A return does not merge a rollback either, but programs rely on rollbacks in a region that is only fenced. */
    {GS_ROLLBACK_EVENT_TYPE, GS_EVENTS_REQUESTED | GS_EVENTS_WRITE_DATA},

    {GS_ACTION_TYPE, DEFINITION},
    {GS_SCHEMA_TYPE, DEFINITION},
    {"gs.revision", DEFINITION},
    {"gs.revision.part", DEFINITION},
    {GS_SUBSCRIPTION_TYPE, DEFINITION}, /* or a worker's progress (gs_write.keeps_definition) */

    {GS_ERASE_EVENT_TYPE, DECISION},
    {"gs.ban", DECISION},
    {"gs.erase_player", DECISION},
    {"gs.erase_subject", DECISION},
    {"gs.fork.decided", DECISION},
    {"gs.release", DECISION},
    {"gs.retire", DECISION},
    {"gs.timer.deleted", DECISION},
    {"gs.unban", DECISION},

    {GS_EXPIRED_EVENT_TYPE, GS_EVENTS_EXPIRE},
    {GS_EXPIRY_ANNOUNCED_EVENT_TYPE, GS_EVENTS_EXPIRE},
    {GS_EXPIRY_DELETED_EVENT_TYPE, GS_EVENTS_EXPIRE | GS_EVENTS_SILENT},
    {GS_EXPIRY_REPLACED_EVENT_TYPE, GS_EVENTS_EXPIRE | GS_EVENTS_SILENT},

    {GS_DRAW_TYPE, BOOKKEEPING},
    {GS_MERGE_PENDING_EVENT_TYPE, BOOKKEEPING},
    {GS_SPENT_EVENT_TYPE, BOOKKEEPING},
    {GS_VIOLATION_TYPE, BOOKKEEPING},
    {"gs.answered", BOOKKEEPING},
    {"gs.drain.begun", BOOKKEEPING},
    {"gs.drain.ended", BOOKKEEPING},
    {"gs.drain.recalled", BOOKKEEPING},
    {"gs.home.begun", BOOKKEEPING},
    {"gs.home.ended", BOOKKEEPING},
    {"gs.home.moved", BOOKKEEPING},
    {"gs.homes.step", BOOKKEEPING},
    {"gs.member.lease", BOOKKEEPING},
    {"gs.member.reads", BOOKKEEPING},
    {"gs.member.sees", BOOKKEEPING},
    {"gs.origin.closed", BOOKKEEPING},
    {"gs.origin.closing", BOOKKEEPING},
    {"gs.origin.merging", BOOKKEEPING},
    {"gs.revision.swept", BOOKKEEPING},
    {"gs.rights.takeover", BOOKKEEPING},
    {"gs.rights.transfer", BOOKKEEPING},
    {"gs.rollback.turn", BOOKKEEPING},
    {"gs.suspension.ended", BOOKKEEPING},
    {"gs.suspension.held", BOOKKEEPING},
    {"gs.suspension.proposed", BOOKKEEPING},
    {"gs.suspension.voted", BOOKKEEPING},
    {"gs.timer.skipped", BOOKKEEPING},
    {"gs.version.skipped", BOOKKEEPING},
};

bool gs_event_type_has(struct gs_slice event_type, enum gs_event_property property) {
    if (!gs_name_is_reserved(event_type)) {
        return (CLIENT & (unsigned)property) != 0;
    }
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        if (gs_slice_is(event_type, types[i].name)) {
            return (types[i].properties & (unsigned)property) != 0;
        }
    }
    return false;
}
