#include "node/core/write/personal.h"

#include "node/core/replica.h"
#include "node/core/rules/rules.h"

#include <string.h>

enum gs_seal gs_personal_seal(const struct gs_core *core, const struct gs_write_change *change) {
    const bool seals = gs_rules_have_personal_types(core) && change->kind != GS_WRITE_ERASE &&
                       gs_rules_are_personal(core, change->aggregate_type);
    return seals ? GS_SEAL_OPEN : GS_SEAL_NONE;
}

struct gs_idempotency gs_personal_add_salt(const struct gs_idempotency *plain) {
    struct gs_idempotency salted = *plain;
    salted.has_salt = false;
    gs_hash16("gs-request-v2", plain->salt, sizeof plain->salt, plain->request, sizeof plain->request, salted.request);
    return salted;
}

struct gs_idempotency gs_personal_idempotency(const struct gs_core *core, const struct gs_write *write) {
    for (uint32_t i = 0; write->idempotency.has_salt && i < write->change_count; i++) {
        if (gs_personal_seal(core, &write->changes[i]) != GS_SEAL_NONE) {
            return gs_personal_add_salt(&write->idempotency);
        }
    }
    return write->idempotency;
}

bool gs_personal_same_request(const struct gs_idempotency *idempotency, const uint8_t recorded[16]) {
    if (memcmp(recorded, idempotency->request, sizeof idempotency->request) == 0) {
        return true;
    }
    const struct gs_idempotency salted = gs_personal_add_salt(idempotency);
    return idempotency->has_salt && memcmp(recorded, salted.request, sizeof salted.request) == 0;
}
