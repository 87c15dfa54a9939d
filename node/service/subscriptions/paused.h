/* A subscription's `regions` setting can exclude the events that some regions write. This module records, for each
 * excluded origin, where delivery resumes if its region is added later.
 *
 * The read position (reach.h) skips the excluded events without delivering them. The list is stored as [[origin, seq,
 * stopped ms], …]. This module does no I/O. */
#ifndef GS_NODE_SUBSCRIPTIONS_PAUSED_H
#define GS_NODE_SUBSCRIPTIONS_PAUSED_H

#include <globalstate/codec.h>
#include <globalstate/dot.h>

struct gs_paused_origin {
    gs_origin origin;
    uint64_t seq;        /* delivery resumes after this event */
    uint64_t stopped_ms; /* when this region stopped delivering the origin's events; 0 if it never delivered them */
};

/* The positions at which a subscription would resume the origins that it excludes. Zero-initialize the list, and free
 * it with gs_paused_close. */
struct gs_paused {
    struct gs_paused_origin *origins;
    uint32_t count, capacity;
};

void gs_paused_close(struct gs_paused *paused);

/* Returns the position at which the delivery of the origin's events would resume. For an origin without an entry, that
 * is before its first event. */
struct gs_paused_origin gs_paused_get(const struct gs_paused *paused, const gs_origin *origin);
/* Adds or replaces the origin's entry. */
void gs_paused_set(struct gs_paused *paused, const struct gs_paused_origin *entry);

/* Appends the list to `out` in its stored format, which gs_paused_read parses. */
void gs_paused_write(const struct gs_paused *paused, struct gs_buffer *out);
/* Parses a list that gs_paused_write has written, and adds its entries to `paused`. `value` may be empty. Returns 0 or
 * GS_ECORRUPT. */
int gs_paused_read(struct gs_slice value, struct gs_paused *paused);

#endif
