/* The erased aggregates (node/core/state/erasure.h) and subjects (node/model/actor.h), for threads that cannot ask the
 * core. Readers of the log use them to hide values that are still on disk. The loop thread writes the set, and any
 * thread may read it. */
#ifndef GS_NODE_STORE_ERASED_H
#define GS_NODE_STORE_ERASED_H

#include "node/model/actor.h"

#include <globalstate/hlc.h>

#include <stdbool.h>

/* The readers call through pointers, because the deterministic part of node/history must not link a lock. */
struct gs_erased {
    bool (*has)(struct gs_erased *erased, struct gs_slice type, struct gs_slice id);
    bool (*hides_actor)(struct gs_erased *erased, struct gs_slice actor, gs_hlc clock);
    uint64_t (*generation)(struct gs_erased *erased);
};

/* NULL when out of memory. */
struct gs_erased *gs_erased_new(void);
/* NULL is allowed. */
void gs_erased_free(struct gs_erased *erased);

/* Copies names of the form "type/id" into the set. With `replaces`, they replace the present names in one step. 0 or
 * GS_ENOMEM, after which some of them are missing. */
int gs_erased_add(struct gs_erased *erased, const struct gs_slice *names, uint32_t count, bool replaces);

/* Raises the cutoff of the subject with this id, which is copied. Subjects are never removed. 0 or GS_ENOMEM. */
int gs_erased_add_subject(struct gs_erased *erased, struct gs_slice id, gs_hlc cutoff);
/* 0 if the subject was never erased. */
gs_hlc gs_erased_cutoff(struct gs_erased *erased, struct gs_actor_id id);

/* In the following functions, `erased` may be NULL, which is the empty set. */
static inline bool gs_erased_has(struct gs_erased *erased, struct gs_slice type, struct gs_slice id) {
    return erased != NULL && erased->has(erased, type, id);
}

/* True if responses must hide the actor of something that happened at `clock`. */
static inline bool gs_erased_hides_actor(struct gs_erased *erased, struct gs_slice actor, gs_hlc clock) {
    return erased != NULL && erased->hides_actor(erased, actor, clock);
}

/* The actor that responses show: `actor` itself, or GS_ERASED_ACTOR. */
static inline struct gs_slice gs_erased_show_actor(struct gs_erased *erased, struct gs_slice actor, gs_hlc clock) {
    return gs_erased_hides_actor(erased, actor, clock) ? gs_slice_make(GS_ERASED_ACTOR, sizeof GS_ERASED_ACTOR - 1)
                                                       : actor;
}

/* A number that grows whenever the set changes. 0: the set has never had a name. */
static inline uint64_t gs_erased_generation(struct gs_erased *erased) {
    return erased != NULL ? erased->generation(erased) : 0;
}

#endif
