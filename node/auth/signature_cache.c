#include "node/auth/signature_cache.h"

#include <sodium.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

/* A digest may be in any of the entries of one bucket. */
enum { WAYS = 4, BUCKETS = GS_SIGNATURE_CACHE_ENTRIES / WAYS };

/* Concurrent writers may leave the halves of two digests in one entry. Such an entry matches no token, because a client
 * cannot compute digests without the secret. */
struct entry {
    _Atomic uint64_t words[2];
};

struct gs_signature_cache {
    uint8_t secret[GS_SIGNATURE_CACHE_SECRET_SIZE];
    _Atomic uint64_t added;
    struct entry buckets[BUCKETS][WAYS];
};

struct gs_signature_cache *gs_signature_cache_new(const uint8_t secret[GS_SIGNATURE_CACHE_SECRET_SIZE]) {
    struct gs_signature_cache *cache = calloc(1, sizeof *cache);
    memcpy(cache->secret, secret, sizeof cache->secret);
    return cache;
}

void gs_signature_cache_free(struct gs_signature_cache *cache) {
    free(cache);
}

struct gs_signature_digest gs_signature_cache_digest(const struct gs_signature_cache *cache, const struct gs_jwk *key,
                                                     struct gs_slice token) {
    struct gs_signature_digest digest;
    crypto_generichash_state state;
    crypto_generichash_init(&state, cache->secret, sizeof cache->secret, sizeof digest.words);
    crypto_generichash_update(&state, key->fingerprint, sizeof key->fingerprint);
    crypto_generichash_update(&state, token.bytes, token.length);
    crypto_generichash_final(&state, (uint8_t *)digest.words, sizeof digest.words);
    return digest;
}

static uint64_t load(const _Atomic uint64_t *word) {
    return atomic_load_explicit(word, memory_order_relaxed);
}

bool gs_signature_cache_has(const struct gs_signature_cache *cache, struct gs_signature_digest digest) {
    const struct entry *bucket = cache->buckets[digest.words[0] % BUCKETS];
    for (size_t way = 0; way < WAYS; way++) {
        if (load(&bucket[way].words[0]) == digest.words[0] && load(&bucket[way].words[1]) == digest.words[1]) {
            return true;
        }
    }
    return false;
}

/* In a full bucket the replaced entry varies, so that two tokens do not keep replacing each other. */
void gs_signature_cache_add(struct gs_signature_cache *cache, struct gs_signature_digest digest) {
    struct entry *bucket = cache->buckets[digest.words[0] % BUCKETS];
    size_t chosen = atomic_fetch_add_explicit(&cache->added, 1, memory_order_relaxed) % WAYS;
    for (size_t way = 0; way < WAYS; way++) {
        chosen = load(&bucket[way].words[0]) == 0 ? way : chosen;
    }
    atomic_store_explicit(&bucket[chosen].words[0], digest.words[0], memory_order_relaxed);
    atomic_store_explicit(&bucket[chosen].words[1], digest.words[1], memory_order_relaxed);
}

uint64_t gs_signature_cache_added(const struct gs_signature_cache *cache) {
    return load(&cache->added);
}
