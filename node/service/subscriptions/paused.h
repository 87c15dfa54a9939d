/* The positions of a subscription in the events of the writing regions that its `regions` setting excludes.
 *
 * The read position (reach.h) passes those events without delivering them. This list records where delivery resumes if
 * the region is added later. It is stored as [[origin, seq, stopped ms], …]. This module does no I/O. */
#ifndef GS_NODE_SUBSCRIPTIONS_PAUSED_H
#define GS_NODE_SUBSCRIPTIONS_PAUSED_H

#include <globalstate/codec.h>
#include <globalstate/dot.h>

struct gs_paused_origin {
    gs_origin origin;
    uint64_t seq;        /* delivery resumes after this event */
    uint64_t stopped_ms; /* when this region stopped delivering the origin's events; 0 if it never delivered them */
};

/* Zero-initialize; gs_paused_close frees. */
struct gs_paused {
    struct gs_paused_origin *origins;
    uint32_t count, capacity;
};

void gs_paused_close(struct gs_paused *paused);

/* An origin without an entry is paused before its first event. */
struct gs_paused_origin gs_paused_get(const struct gs_paused *paused, const gs_origin *origin);
/* Adds or replaces the origin's entry. Returns 0 or GS_ENOMEM. */
int gs_paused_set(struct gs_paused *paused, const struct gs_paused_origin *entry);

/* Appends a canonical value. */
void gs_paused_write(const struct gs_paused *paused, struct gs_buffer *out);
/* Adds the entries of `value`, which may be empty. Returns 0, GS_ECORRUPT or GS_ENOMEM. */
int gs_paused_read(struct gs_slice value, struct gs_paused *paused);

#endif
