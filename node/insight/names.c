#include "node/insight/names.h"

#include <sodium.h>
#include <string.h>

_Static_assert(GS_SECRET_SIZE == crypto_shorthash_KEYBYTES, "the secret is SipHash's key");

uint64_t gs_name_hash(const uint8_t secret[GS_SECRET_SIZE], struct gs_slice name) {
    uint8_t out[crypto_shorthash_BYTES];
    uint64_t hash;
    crypto_shorthash(out, name.bytes, name.length, secret);
    memcpy(&hash, out, sizeof hash);
    return hash;
}

uint64_t gs_hash_mix(uint64_t a, uint64_t b) {
    uint64_t z = (a ^ (a >> 32)) * UINT64_C(0x9E3779B97F4A7C15) + b;
    z = (z ^ (z >> 30)) * UINT64_C(0xBF58476D1CE4E5B9);
    z = (z ^ (z >> 27)) * UINT64_C(0x94D049BB133111EB);
    z ^= z >> 31;
    return z != 0 ? z : 1;
}

void gs_event_names_hash(const uint8_t secret[GS_SECRET_SIZE], const struct gs_event *event,
                         struct gs_event_names *ret_names) {
    ret_names->event_type = gs_name_hash(secret, event->event_type);
    ret_names->actor = gs_name_hash(secret, event->actor);
    for (uint32_t i = 0; i < event->change_count; i++) {
        const struct gs_event_change *change = &event->changes[i];
        bool again = i > 0 && gs_slice_compare(change->aggregate_type, event->changes[i - 1].aggregate_type) == 0;
        ret_names->types[i] = again ? ret_names->types[i - 1] : gs_name_hash(secret, change->aggregate_type);
        ret_names->aggregates[i] = gs_hash_mix(ret_names->types[i], gs_name_hash(secret, change->aggregate_id));
        ret_names->is_foreign[i] = false;
    }
}
