/* The events that a fork decision or a suspension has removed from the log. fork_import.c loads, saves and imports
 * them, merge/ merges them, and lost/ lists them. Only the source files of those three folders include this header. */
#ifndef GS_NODE_CORE_FORKS_REMOVED_EVENTS_H
#define GS_NODE_CORE_FORKS_REMOVED_EVENTS_H

#include "node/core/forks/fork.h"

struct gs_import {
    bool must_strip;    /* erased data must be removed (gs_import_strip) as soon as no write is running */
    bool has_rollbacks; /* an item is or was a rollback */
    struct gs_import_note *notes;
    uint32_t note_count, note_capacity;
    struct gs_import_item *items; /* the events, in the order of the log from which they were removed */
    uint32_t item_count, item_capacity;
    size_t bytes;
    struct gs_command *command; /* the write in progress; owned here unless the core is running it */
    uint32_t count;             /* the number of items being written; `batch` has their indexes */
    uint32_t *batch;
    uint64_t retry_mono_ms; /* when rejected events are retried */
    uint64_t done;          /* the number of events that have been imported */
    uint32_t refused;
    uint32_t copied_count; /* the number of events in copies (lost/lost_copies.h) that are not dismissed */
    size_t copied_bytes;   /* copies have their own limit, so that they never keep this region's events from loading */
    uint32_t untried;      /* the number of items that are neither imported nor rejected */
    uint32_t tried_prefix; /* all items before this index have been imported or rejected */
    struct gs_arena arena;
};

/* True if the node will never write the item's event again by itself. */
static inline bool gs_import_is_only_listed(const struct gs_import_item *item) {
    return item->error == GS_EHOME || item->error == GS_EUNSUPPORTED || item->error == GS_ERETIRED;
}

#endif
