#include "node/core/origins/registry.h"
#include "node/base/assertion.h"
#include "node/core/core.h"
#include "node/core/exchange/update.h"
#include "node/core/origins/witness.h"
#include "node/core/receive/causal.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/model/render/document.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Index of the first origin that is not less. */
static uint32_t lower_bound(const struct gs_core *core, const gs_origin *origin) {
    uint32_t low = 0;
    uint32_t high = core->origins.count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (gs_origin_compare(&core->origins.list[middle]->origin, origin) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

struct gs_origin_state *gs_registry_find(const struct gs_core *core, const gs_origin *origin) {
    uint32_t at = lower_bound(core, origin);
    bool found = at < core->origins.count && gs_origin_equal(&core->origins.list[at]->origin, origin);
    return found ? core->origins.list[at] : NULL;
}

/* The newest incarnation of a key goes by the region's plain name; adding one may take the name from another. */
static void settle_latest(struct gs_core *core, struct gs_origin_state *added) {
    added->is_latest = true;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        struct gs_origin_state *other = core->origins.list[i];
        if (other == added || !other->is_latest || strcmp(other->region, added->region) != 0) {
            continue;
        }
        if (memcmp(other->incarnation.bytes, added->incarnation.bytes, GS_INCARNATION_SIZE) < 0) {
            other->is_latest = false;
            gs_cells_invalidate_views(core);
        } else {
            added->is_latest = false;
        }
    }
}

/* Names are keys of JSON objects. If two incarnations of a region would get the same suffix, the later one's is longer.
 */
static void settle_suffix(struct gs_core *core, struct gs_origin_state *added) {
    for (uint32_t i = 0; i < core->origins.count; i++) {
        struct gs_origin_state *other = core->origins.list[i];
        if (other != added && memcmp(other->origin.bytes, added->origin.bytes, 2) == 0 &&
            strcmp(other->region, added->region) == 0) {
            const bool is_later = memcmp(added->incarnation.bytes, other->incarnation.bytes, GS_INCARNATION_SIZE) > 0;
            (is_later ? added : other)->has_long_suffix = true;
            gs_cells_invalidate_views(core);
        }
    }
}

bool gs_registry_is_present(const struct gs_core *core, const struct gs_origin_state *state) {
    bool present = gs_vector_seq(&core->origins.applied, &state->origin) > 0;
    for (uint32_t i = 0; present && !state->is_latest && i < core->origins.count; i++) {
        const struct gs_origin_state *other = core->origins.list[i];
        present = strcmp(other->region, state->region) != 0 ||
                  memcmp(other->incarnation.bytes, state->incarnation.bytes, GS_INCARNATION_SIZE) <= 0 ||
                  (other != core->origins.self && gs_vector_seq(&core->origins.applied, &other->origin) == 0);
    }
    return present;
}

struct gs_origin_state *gs_registry_add(struct gs_core *core, const gs_origin *origin,
                                        const gs_incarnation *incarnation, const struct gs_trust_entry *trusted) {
    if (core->origins.count >= GS_VECTOR_MAX) {
        return NULL;
    }
    gs_array_reserve((void **)&core->origins.list, &core->origins.capacity, core->origins.count,
                     sizeof *core->origins.list);
    struct gs_origin_state *state = calloc(1, sizeof *state);
    state->origin = *origin;
    state->incarnation = *incarnation;
    state->key = trusted->key;
    memcpy(state->region, trusted->region, sizeof state->region);
    uint32_t at = lower_bound(core, origin);
    memmove(core->origins.list + at + 1, core->origins.list + at,
            (core->origins.count - at) * sizeof *core->origins.list);
    core->origins.list[at] = state;
    core->origins.count++;
    settle_latest(core, state);
    settle_suffix(core, state);
    return state;
}

int gs_registry_resolve(struct gs_core *core, const struct gs_batch_head *head, struct gs_origin_state **ret_state) {
    return gs_registry_resolve_vouched(core, head, false, ret_state);
}

int gs_registry_resolve_vouched(struct gs_core *core, const struct gs_batch_head *head, bool is_vouched,
                                struct gs_origin_state **ret_state) {
    struct gs_origin_state *state = gs_registry_find(core, &head->origin);
    const struct gs_trust_entry *trusted =
        state != NULL ? gs_trust_find_key(core->config.trust, &state->key)
                      : gs_trust_find_origin(core->config.trust, &head->origin, &head->incarnation);
    /* What a key wrote before it was revoked stays in the log that is being recovered; of what is new, only what lies
     * before a cut-off, or what a peer vouches for, is taken. */
    if (trusted == NULL ||
        (!core->mode.recovering && !is_vouched && !gs_trust_takes(trusted, &head->origin, gs_batch_last_seq(head)))) {
        return GS_EUNTRUSTED;
    }
    if (state == NULL) {
        /* An incarnation that nobody has signed for gets no place here, nor the region's plain name. */
        if (gs_batch_verify(head, &trusted->key) != 0) {
            return GS_ESIGNATURE;
        }
        state = gs_registry_add(core, &head->origin, &head->incarnation, trusted);
        if (state == NULL) {
            return GS_ENOMEM;
        }
    }
    *ret_state = state;
    return 0;
}

bool gs_registry_is_too_old(const struct gs_origin_state *state, uint64_t seq) {
    return state->end_count > ENDS_KEPT && seq < state->ends[state->end_count % ENDS_KEPT].seq;
}

int gs_registry_check_end(const struct gs_origin_state *state, uint64_t seq, const gs_hash *hash) {
    if (gs_registry_is_too_old(state, seq)) {
        return 0;
    }
    uint64_t kept = state->end_count < ENDS_KEPT ? state->end_count : ENDS_KEPT;
    for (uint64_t i = 0; i < kept; i++) {
        const struct gs_end *end = &state->ends[(state->end_count - 1 - i) % ENDS_KEPT];
        if (end->seq == seq) {
            return memcmp(end->hash.bytes, hash->bytes, GS_HASH_SIZE) == 0 ? 0 : GS_EFORK;
        }
        if (end->seq < seq) {
            return GS_EFORK; /* no batch of ours ends there */
        }
    }
    return GS_EFORK;
}

enum { SUFFIX_SIZE = sizeof "~1a2b3c" };

/* `state` is NULL for an unknown origin. */
static const char *format_suffix(const struct gs_origin_state *state, const gs_origin *origin,
                                 char ret_suffix[SUFFIX_SIZE]) {
    ret_suffix[0] = '~';
    sodium_bin2hex(ret_suffix + 1, SUFFIX_SIZE - 1, origin->bytes, state != NULL && state->has_long_suffix ? 3 : 2);
    return ret_suffix;
}

void gs_registry_write_name(const struct gs_core *core, const gs_origin *origin, struct gs_buffer *out) {
    const struct gs_origin_state *state = gs_registry_find(core, origin);
    if (state == NULL) {
        gs_buffer_text(out, "unknown");
    } else {
        gs_buffer_text(out, state->region);
    }
    if (state == NULL || !state->is_latest) {
        char suffix[SUFFIX_SIZE];
        gs_buffer_text(out, format_suffix(state, origin, suffix));
    }
}

void gs_core_write_name(const struct gs_core *core, const gs_origin *origin, char *ret_name, size_t size) {
    const struct gs_origin_state *state = gs_registry_find(core, origin);
    const char *region = state != NULL ? state->region : "unknown";
    if (state != NULL && state->is_latest) {
        snprintf(ret_name, size, "%s", region);
    } else {
        char suffix[SUFFIX_SIZE];
        snprintf(ret_name, size, "%s%s", region, format_suffix(state, origin, suffix));
    }
}

static void write_name(const void *context, const gs_origin *origin, struct gs_buffer *out) {
    gs_registry_write_name(context, origin, out);
}

struct gs_namer gs_registry_namer(const struct gs_core *core) {
    return (struct gs_namer){.write = write_name, .context = core};
}

void gs_registry_close(struct gs_core *core) {
    gs_arena_close(&core->origins.merges_arena);
    for (uint32_t i = 0; i < core->origins.count; i++) {
        gs_causal_clear(core, core->origins.list[i]);
        gs_vector_close(&core->origins.list[i]->witnessed);
        gs_witness_close(&core->origins.list[i]->witness);
        gs_buffer_close(&core->origins.list[i]->evidence);
        gs_buffer_close(&core->origins.list[i]->proof);
        free(core->origins.list[i]);
    }
    gs_vector_close(&core->origins.applied);
    free(core->origins.list);
    core->origins.list = NULL;
    core->origins.count = 0;
}

/* What the batch's origin had applied of `origin` when it sealed the batch: a function of its own log, the same at
 * every node. Comparing with what *we* have applied instead would let nodes disagree. */
uint64_t gs_events_witnessed(const struct gs_origin_state *origin, const struct gs_batch_head *head,
                             const gs_origin *of) {
    uint64_t seq = gs_vector_seq(&origin->witnessed, of);
    uint32_t low = 0;
    uint32_t high = head->dep_count;
    while (low < high) { /* deps are sorted, and there may be as many of them as claims */
        uint32_t middle = low + (high - low) / 2;
        struct gs_head dep;
        gs_batch_dep(head, middle, &dep);
        int order = gs_origin_compare(&dep.origin, of);
        if (order == 0) {
            return dep.seq > seq ? dep.seq : seq;
        }
        low = order < 0 ? middle + 1 : low;
        high = order > 0 ? middle : high;
    }
    return seq;
}

void gs_registry_begin_incarnation(struct gs_core *core, struct gs_origin_state *self) {
    GS_ASSERT(memcmp(&self->key, &core->config.keys.public_key, sizeof self->key) == 0);
    core->origins.self = self;
}

int gs_registry_restore_head(struct gs_core *core, const struct gs_head *head) {
    GS_ASSERT(core->mode.recovering);
    return gs_vector_set(&core->origins.applied, head);
}
