#include "node/model/internal_types.h"

#include "node/base/secret_types.h"
#include "node/model/actor.h"
#include "node/model/ban.h"
#include "node/model/commands/write.h"
#include "node/model/erasure.h"

#include <string.h>

bool gs_type_is_internal(struct gs_slice type) {
    static const char *const types[] = {GS_QUARANTINE_TYPE,   GS_ORIGIN_TYPE, GS_MEMBER_TYPE,  GS_REQUEST_TYPE,
                                        GS_TURN_TYPE,         GS_BAN_TYPE,    GS_SCHEMA_TYPE,  GS_VIOLATION_TYPE,
                                        GS_SUBSCRIPTION_TYPE, GS_HOMES_TYPE,  GS_ERASURE_TYPE, GS_ERASED_SUBJECT_TYPE,
                                        GS_ACTION_TYPE,       GS_FORK_TYPE,   GS_DRAW_TYPE};
    if (!gs_name_is_reserved(type)) {
        return false;
    }
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        if (gs_slice_is(type, types[i])) {
            return true;
        }
    }
    return false;
}
