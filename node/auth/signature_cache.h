/* Records which tokens a provider's key has verified, so that a token costs one public-key operation however many
 * connections carry it.
 *
 * An entry is a keyed hash of the whole token and the key's fingerprint. It states only that the signature matches, so
 * it never becomes wrong: the caller still finds the key in the current set, and validates the claims. The cache has a
 * fixed size of 2 MiB, and a new entry may replace an old one. Any thread may use it, without a lock. */
#ifndef GS_NODE_AUTH_SIGNATURE_CACHE_H
#define GS_NODE_AUTH_SIGNATURE_CACHE_H

#include "node/auth/jwks.h"

enum { GS_SIGNATURE_CACHE_ENTRIES = 1 << 17, GS_SIGNATURE_CACHE_SECRET_SIZE = 32 };

struct gs_signature_digest {
    uint64_t words[2];
};

/* Creates an empty cache. `secret` is the key of its hash function, and must be random. */
struct gs_signature_cache *gs_signature_cache_new(const uint8_t secret[GS_SIGNATURE_CACHE_SECRET_SIZE]);
/* Frees the cache, which may be NULL. */
void gs_signature_cache_free(struct gs_signature_cache *cache);

struct gs_signature_digest gs_signature_cache_digest(const struct gs_signature_cache *cache, const struct gs_jwk *key,
                                                     struct gs_slice token);
bool gs_signature_cache_has(const struct gs_signature_cache *cache, struct gs_signature_digest digest);
void gs_signature_cache_add(struct gs_signature_cache *cache, struct gs_signature_digest digest);
/* Returns how often gs_signature_cache_add has been called. */
uint64_t gs_signature_cache_added(const struct gs_signature_cache *cache);

#endif
