/* An intrusive, circular, doubly linked list. The same type serves as the list and as the link in each member. */
#ifndef GS_NODE_FRONT_HTTP_RING_H
#define GS_NODE_FRONT_HTTP_RING_H

#include <stdbool.h>
#include <stddef.h>

struct gs_ring {
    struct gs_ring *next, *previous;
    void *owner; /* the member that contains this link; NULL for the list itself */
};

static inline void gs_ring_init(struct gs_ring *ring, void *owner) {
    *ring = (struct gs_ring){.next = ring, .previous = ring, .owner = owner};
}

/* Returns true for a list that has members, and for a link that is in a list. */
static inline bool gs_ring_is_linked(const struct gs_ring *ring) {
    return ring->next != ring;
}

/* Returns the list's first (oldest) member, or NULL if the list is empty. */
static inline void *gs_ring_first(const struct gs_ring *list) {
    return list->next->owner;
}

/* Removes the link from its list. Does nothing if it is in no list. */
static inline void gs_ring_remove(struct gs_ring *link) {
    link->previous->next = link->next;
    link->next->previous = link->previous;
    link->next = link->previous = link;
}

/* Adds `link`, which must be in no list, to the end of `list`. */
static inline void gs_ring_append(struct gs_ring *list, struct gs_ring *link) {
    link->previous = list->previous;
    link->next = list;
    list->previous->next = link;
    list->previous = link;
}

#endif
