#include "node/core/rules/size_limit.h"

#include "node/core/replica.h"
#include "node/core/rules/own_entries.h"
#include "node/core/rules/private.h"
#include "node/core/state/cells.h"

#include <globalstate/growth.h>
#include <globalstate/packer.h>
#include <globalstate/tombstones.h>

#include <stdlib.h>

enum {
    JSON_PER_BYTE = 6,         /* the most that a byte in memory can become: \u0001 */
    MEMORY_FACTOR = 8,         /* the memory limit is this multiple of the size limit, plus MEMORY_SLACK */
    MEMORY_SLACK = 256 * 1024, /* in bytes */
    CACHED_MIN = 64 * 1024,    /* bytes in memory; a smaller state is measured whenever its size matters */
    VALUE_BYTES = 80,          /* in memory for each field or element, beside its name and value */
    STRICT_BELOW = 1 << 20,    /* a budget below the default also limits own entries */
    ID_BYTES_MAX = 80,         /* a longer element of a remove-wins set gets less room for its tombstone */
    DRIFT_BYTES = 32 * 1024,   /* how far the memory may change before the tombstones are counted again */
    SLOTS = 4096,
    FRESH_MS = 1000 /* how long a measurement can reject writes, unless the state's memory shrinks */
};

struct counted_tombstones {
    struct gs_tombstones tombstones;
    uint64_t mono_ms;
    size_t memory; /* of the whole aggregate at that time; 0 if they were never counted */
};

struct gs_measured_size {
    uint64_t hash; /* the hash of the aggregate's name */
    uint64_t mono_ms;
    size_t bytes, memory; /* at that time; `bytes` is 0 if there is no measurement */
    size_t added;         /* an upper bound of the bytes that players have added in this region since then */
    struct counted_tombstones counted;
};

struct sizing {
    const struct gs_aggregate *aggregate;
    const struct gs_delta *delta;
    struct gs_growth growth;
    struct gs_measured_size *size;
    size_t memory;
    size_t tombstone_bytes; /* the part of `memory` that tombstones take; 0 while no limit can be reached */
    uint64_t limit, mono_ms;
};

/* NULL if the size is not cached. */
static struct gs_measured_size *find_slot(struct gs_core *core, const struct gs_write_change *change) {
    const struct gs_cell *cell = gs_cell_find(core, change->aggregate_type, change->aggregate_id);
    if (core->rules->sizes == NULL) {
        core->rules->sizes = calloc(SLOTS, sizeof *core->rules->sizes);
    }
    if (cell == NULL) {
        return NULL;
    }
    struct gs_measured_size *slot = &core->rules->sizes[cell->entry.hash % SLOTS];
    if (slot->hash != cell->entry.hash) {
        *slot = (struct gs_measured_size){.hash = cell->entry.hash};
    }
    return slot;
}

/* The writes of servers and of other regions show only as more memory. */
static size_t estimate_size(const struct sizing *sizing) {
    const struct gs_measured_size *size = sizing->size;
    const size_t grown = sizing->memory > size->memory ? sizing->memory - size->memory : 0;
    const size_t cached = size->bytes + size->added + (JSON_PER_BYTE * grown);
    return cached < JSON_PER_BYTE * sizing->memory ? cached : JSON_PER_BYTE * sizing->memory;
}

static bool may_be_full(const struct sizing *sizing) {
    return estimate_size(sizing) + sizing->growth.added > sizing->limit ||
           sizing->memory > MEMORY_FACTOR * sizing->limit;
}

static void measure(const struct sizing *sizing) {
    struct gs_measured_size measured = {.hash = sizing->size->hash,
                                        .mono_ms = sizing->mono_ms,
                                        .memory = sizing->memory,
                                        .counted = sizing->size->counted};
    gs_growth_measure_state(sizing->aggregate, &measured.bytes);
    *sizing->size = measured;
}

static uint64_t memory_limit(uint64_t json_bytes) {
    return (MEMORY_FACTOR * json_bytes) + MEMORY_SLACK;
}

/* For each kind. A small state may have as long a past as one with the default limit. */
static uint64_t tombstone_limit(uint64_t json_bytes) {
    return memory_limit(json_bytes > STRICT_BELOW ? json_bytes : STRICT_BELOW);
}

static bool exceeds_memory(const struct sizing *sizing, size_t json_bytes) {
    return sizing->memory > memory_limit(json_bytes) + sizing->tombstone_bytes;
}

static const size_t *count_tombstones(struct sizing *sizing) {
    struct counted_tombstones *counted = &sizing->size->counted;
    if (sizing->mono_ms - counted->mono_ms >= FRESH_MS || sizing->memory > counted->memory + DRIFT_BYTES ||
        sizing->memory + DRIFT_BYTES < counted->memory) {
        *counted = (struct counted_tombstones){.tombstones = gs_aggregate_tombstones(sizing->aggregate),
                                               .mono_ms = sizing->mono_ms,
                                               .memory = sizing->memory};
    }
    for (int kind = 0; kind < GS_TOMBSTONE_KINDS; kind++) {
        sizing->tombstone_bytes += counted->tombstones.bytes[kind];
    }
    return counted->tombstones.bytes;
}

/* Returns the kind of tombstones that the delta can add to and that is full, for a person, or NULL. */
static const char *find_full_tombstones(const struct sizing *sizing, const size_t *bytes, uint64_t *ret_limit) {
    *ret_limit = tombstone_limit(sizing->limit);
    for (uint32_t i = 0; i < sizing->delta->count; i++) {
        const struct gs_change *change = &sizing->delta->changes[i];
        if (change->kind == GS_OP_INSERT && bytes[GS_TOMBSTONE_POSITIONS] > *ret_limit) {
            return "the positions of deleted list elements";
        }
        if (change->once != NULL && bytes[GS_TOMBSTONE_NAMES] > *ret_limit) {
            return "\"once\" names";
        }
        const uint64_t limit = change->value.length > ID_BYTES_MAX ? memory_limit(sizing->limit) : *ret_limit;
        if ((change->kind == GS_OP_ADD_RW || change->kind == GS_OP_REMOVE_RW) && sizing->growth.is_permanent &&
            bytes[GS_TOMBSTONE_MEMBERS] > limit) {
            *ret_limit = limit;
            return "the removed elements of remove-wins sets";
        }
    }
    return sizing->growth.values > 0 && bytes[GS_TOMBSTONE_FIELDS] > *ret_limit ? "removed fields" : NULL;
}

static bool uses_names(const struct gs_delta *delta) {
    bool uses = false;
    for (uint32_t i = 0; i < delta->count && !uses; i++) {
        uses = delta->changes[i].once != NULL;
    }
    return uses;
}

/* Own entries raise the memory limit by what they show. */
static bool has_memory_for_own_entries(const struct sizing *sizing) {
    const struct gs_measured_size *size = sizing->size;
    if (!exceeds_memory(sizing, sizing->limit) || !exceeds_memory(sizing, size->bytes)) {
        return true;
    }
    const bool was_just_full = size->memory > memory_limit(size->bytes) + sizing->tombstone_bytes &&
                               sizing->mono_ms - size->mono_ms < FRESH_MS;
    if (was_just_full) {
        return false;
    }
    measure(sizing);
    return !exceeds_memory(sizing, size->bytes);
}

/* 0 if the state has room for `bytes` more; GS_ETOOBIG. */
static int check_room(const struct sizing *sizing, size_t bytes) {
    struct gs_measured_size *size = sizing->size;
    if (estimate_size(sizing) + bytes <= sizing->limit) {
        return 0;
    }
    if (size->bytes + bytes > sizing->limit && sizing->memory >= size->memory &&
        sizing->mono_ms - size->mono_ms < FRESH_MS) {
        return GS_ETOOBIG;
    }
    measure(sizing);
    return size->bytes + bytes <= sizing->limit ? 0 : GS_ETOOBIG;
}

/* Each step costs more than the one before, and is taken only if that one has left the result open. */
static int check(struct sizing *sizing) {
    struct gs_growth *growth = &sizing->growth;
    const bool fills_memory = exceeds_memory(sizing, sizing->limit);
    if (fills_memory && (!growth->removes || growth->is_permanent)) {
        return GS_ETOOBIG;
    }
    if (!fills_memory && sizing->size->bytes + growth->added <= sizing->limit) {
        const int error = check_room(sizing, growth->added);
        if (error != GS_ETOOBIG) {
            return error;
        }
    }
    if (growth->removes || sizing->memory < CACHED_MIN) {
        int64_t bytes = 0;
        gs_growth_measure(sizing->aggregate, sizing->delta, &bytes);
        growth->added = bytes > 0 ? (size_t)bytes : 0;
        if (bytes <= 0) {
            return 0;
        }
    }
    return fills_memory ? GS_ETOOBIG : check_room(sizing, growth->added);
}

static const struct gs_access no_rules; /* an action may write a type that has no schema */

static const char *name_setting(const struct gs_access *access) {
    return access->has_max_bytes ? "access.maxBytes, which overrides GS_PLAYER_AGGREGATE_BYTES"
                                 : "GS_PLAYER_AGGREGATE_BYTES, or access.maxBytes in the schema";
}

static int reject(const struct gs_access *access, uint64_t limit, struct gs_write_result *result) {
    result->exceeds_budget = true;
    return gs_problem_set(&result->problem, GS_ETOOBIG, NULL,
                          "the write exceeds the budget of %llu bytes to which players can grow an aggregate (%s)",
                          (unsigned long long)limit, name_setting(access));
}

int gs_size_limit_admit(struct gs_core *core, const struct gs_write *write, const struct gs_write_change *change,
                        const struct gs_aggregate *aggregate, const struct gs_delta *delta,
                        struct gs_write_result *result) {
    const struct gs_rules *rules = gs_rules_find(core, change->aggregate_type);
    const struct gs_access *access = rules != NULL ? &rules->access : &no_rules;
    struct gs_measured_size uncached = {0};
    struct sizing sizing = {.aggregate = aggregate,
                            .delta = delta,
                            .memory = gs_aggregate_unpacked_bytes(aggregate),
                            .limit = access->has_max_bytes ? access->max_bytes
                                                           : write->limits->of[GS_BUDGET_AGGREGATE_BYTES],
                            .mono_ms = core->mono_ms};
    gs_growth_estimate(aggregate, delta, &sizing.growth);
    result->added_bytes += (uint32_t)(sizing.growth.added + (VALUE_BYTES * sizing.growth.values));
    if (sizing.limit == 0 || (sizing.growth.added == 0 && !uses_names(delta))) {
        return 0;
    }
    sizing.size = sizing.memory >= CACHED_MIN ? find_slot(core, change) : NULL;
    sizing.size = sizing.size != NULL ? sizing.size : &uncached;
    uint64_t limit = 0;
    const char *full =
        exceeds_memory(&sizing, sizing.limit) ? find_full_tombstones(&sizing, count_tombstones(&sizing), &limit) : NULL;
    if (full != NULL) {
        result->exceeds_budget = true;
        return gs_problem_set(&result->problem, GS_ETOOBIG, NULL,
                              "the write adds to %s, which exceed their budget of %llu bytes of memory (%s)", full,
                              (unsigned long long)limit, name_setting(access));
    }
    if (sizing.growth.added == 0) {
        return 0;
    }
    const bool is_exempt = rules != NULL && !access->has_max_bytes && sizing.limit >= STRICT_BELOW &&
                           may_be_full(&sizing) && gs_own_entries_cover(rules, write->actor, aggregate, delta) &&
                           has_memory_for_own_entries(&sizing);
    int error = is_exempt ? 0 : check(&sizing);
    if (error != GS_ETOOBIG) {
        sizing.size->added += sizing.growth.added;
        return error;
    }
    return reject(access, sizing.limit, result);
}

int gs_size_limit_check(struct gs_core *core, const struct gs_budget_limits *limits, struct gs_slice type,
                        const struct gs_aggregate *aggregate, uint32_t factor, struct gs_write_result *result) {
    const struct gs_rules *rules = gs_rules_find(core, type);
    const struct gs_access *access = rules != NULL ? &rules->access : &no_rules;
    const uint64_t limit = access->has_max_bytes ? access->max_bytes : limits->of[GS_BUDGET_AGGREGATE_BYTES];
    const struct gs_tombstones tombstones = gs_aggregate_tombstones(aggregate);
    struct sizing sizing = {.memory = gs_aggregate_unpacked_bytes(aggregate)};
    size_t bytes = 0;
    if (limit > 0) {
        gs_growth_measure_state(aggregate, &bytes);
    }
    bool is_within = bytes <= factor * limit;
    for (int kind = 0; kind < GS_TOMBSTONE_KINDS; kind++) {
        sizing.tombstone_bytes += tombstones.bytes[kind];
        is_within = is_within && tombstones.bytes[kind] <= factor * tombstone_limit(limit);
    }
    is_within = limit == 0 || (is_within && !exceeds_memory(&sizing, factor * limit));
    return is_within ? 0 : reject(access, limit, result);
}

int gs_size_limit_excuse(struct gs_core *core, const struct gs_write *write, const struct gs_write_change *change,
                         const struct gs_aggregate *aggregate, struct gs_write_result *result) {
    if (write->ret_overgrown == NULL || (*write->ret_overgrown != NULL && *write->ret_overgrown != change)) {
        return GS_ETOOBIG;
    }
    const int error = gs_size_limit_check(core, write->limits, change->aggregate_type, aggregate, 2, result);
    if (error == 0) {
        *write->ret_overgrown = change;
        result->exceeds_budget = false;
        result->problem = (struct gs_problem){0};
    }
    return error;
}
