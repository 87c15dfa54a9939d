/* The state of the modules in lost/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_LOST_PRIVATE_H
#define GS_NODE_CORE_LOST_PRIVATE_H

#include "node/core/forks/fork.h"

struct gs_lost_dismissal {
    uint8_t id[GS_LIST_ID_SIZE];
    gs_origin origin;
    uint64_t seq;
};

/* The state of the module lost_copies.h. */
struct gs_lost_copies {
    struct gs_lost_dismissal *dismissals; /* owned */
    uint32_t count, capacity;
    uint64_t offer_mono_ms;
    uint64_t fetch_mono_ms; /* until then, no other note is requested */
    uint8_t wanted[GS_LIST_ID_SIZE];
    struct gs_buffer marks;    /* the stored marks, until all notes are loaded */
    struct gs_buffer received; /* the beginning of the note `wanted` */
    gs_hash hash;              /* of that whole note */
};

#endif
