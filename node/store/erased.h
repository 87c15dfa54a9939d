/* The erased aggregates (node/core/state/erasure.h) and subjects (node/model/actor.h), for threads that cannot ask the
 * core. Readers of the log use them to hide values that are still on disk. The loop thread writes the set, and any
 * thread may read it. */
#ifndef GS_NODE_STORE_ERASED_H
#define GS_NODE_STORE_ERASED_H

#include "node/model/actor.h"

#include <globalstate/hlc.h>

#include <stdbool.h>

/* The set of erased aggregates and subjects. It is read through function pointers, so that the deterministic code in
 * node/history does not link against locking functions. */
struct gs_erased {
    bool (*has)(struct gs_erased *erased, struct gs_slice type, struct gs_slice id);
    bool (*hides_actor)(struct gs_erased *erased, struct gs_slice actor, gs_hlc clock);
    bool (*hides_data)(struct gs_erased *erased, struct gs_slice detached, gs_hlc clock);
    uint64_t (*generation)(struct gs_erased *erased);
};

/* Creates an empty set of erased aggregates and subjects. */
struct gs_erased *gs_erased_new(void);
/* Frees the set. `erased` may be NULL. */
void gs_erased_free(struct gs_erased *erased);

/* Copies aggregate names of the form "type/id" into the erased set. With `replaces`, they atomically replace its
 * current names. */
void gs_erased_add(struct gs_erased *erased, const struct gs_slice *names, uint32_t count, bool replaces);

/* Marks a subject as erased: responses hide it as the actor of events up to the time `cutoff`. The id is copied. The
 * call never lowers a cutoff. */
void gs_erased_add_subject(struct gs_erased *erased, struct gs_slice id, gs_hlc cutoff);
/* The second call withdraws the erasures that were not added again since the first. They stay in effect until then. */
void gs_erased_doubt_subjects(struct gs_erased *erased);
void gs_erased_settle_subjects(struct gs_erased *erased);
/* Returns the time up to which the subject is hidden as the actor of events, or 0 if it was never erased. */
gs_hlc gs_erased_cutoff(struct gs_erased *erased, struct gs_actor_id id);

/* True if the aggregate is erased. In all inline functions of this header, a NULL `erased` is the empty set. */
static inline bool gs_erased_has(struct gs_erased *erased, struct gs_slice type, struct gs_slice id) {
    return erased != NULL && erased->has(erased, type, id);
}

/* True if responses must hide the actor of something that happened at `clock`. */
static inline bool gs_erased_hides_actor(struct gs_erased *erased, struct gs_slice actor, gs_hlc clock) {
    return erased != NULL && erased->hides_actor(erased, actor, clock);
}

/* True if responses must hide an event's detached data, because its `metadata.player` was erased after `clock`. */
static inline bool gs_erased_hides_data(struct gs_erased *erased, struct gs_slice detached, gs_hlc clock) {
    return erased != NULL && detached.length > 0 && erased->hides_data(erased, detached, clock);
}

/* The actor that responses show: `actor` itself, or GS_ERASED_ACTOR. */
static inline struct gs_slice gs_erased_show_actor(struct gs_erased *erased, struct gs_slice actor, gs_hlc clock) {
    return gs_erased_hides_actor(erased, actor, clock) ? gs_slice_make(GS_ERASED_ACTOR, sizeof GS_ERASED_ACTOR - 1)
                                                       : actor;
}

/* Returns a counter that grows whenever the erased set changes, or 0 if the set has always been empty. */
static inline uint64_t gs_erased_generation(struct gs_erased *erased) {
    return erased != NULL ? erased->generation(erased) : 0;
}

#endif
