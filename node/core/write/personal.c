#include "node/core/write/personal.h"

#include "node/core/replica.h"
#include "node/core/rules/rules.h"
#include "node/model/erasure.h"

#include <string.h>

enum gs_seal gs_personal_seal(const struct gs_core *core, const struct gs_write_change *change) {
    if (change->kind == GS_WRITE_ERASE || gs_erasure_is_forbidden(change->aggregate_type)) {
        return GS_SEAL_NONE;
    }
    const struct gs_rules *rules = gs_rules_find(core, change->aggregate_type);
    return rules != NULL && rules->is_unsealed ? GS_SEAL_NONE : GS_SEAL_OPEN;
}

struct gs_idempotency gs_personal_add_salt(const struct gs_idempotency *plain) {
    struct gs_idempotency salted = *plain;
    salted.has_salt = false;
    if (plain->has_salt) {
        gs_hash16("gs-request-v2", plain->salt, sizeof plain->salt, plain->request, sizeof plain->request,
                  salted.request);
    }
    return salted;
}

bool gs_personal_same_request(const struct gs_idempotency *idempotency, const uint8_t recorded[16]) {
    const struct gs_idempotency salted = gs_personal_add_salt(idempotency);
    return memcmp(recorded, salted.request, sizeof salted.request) == 0 ||
           memcmp(recorded, idempotency->request, sizeof idempotency->request) == 0;
}
