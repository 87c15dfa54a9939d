/* GS_COMMAND_TIMERS: returns a page of timers, in the order of their names "type/id/key". */
#ifndef GS_NODE_MODEL_COMMANDS_TIMERS_H
#define GS_NODE_MODEL_COMMANDS_TIMERS_H

#include <globalstate/memory.h>

#include <stdint.h>

struct gs_timer;

struct gs_timers_request {
    struct gs_slice type;   /* a valid name, or empty for all types */
    struct gs_slice id;     /* a valid name, or empty for all aggregates of the type */
    struct gs_slice player; /* a player id, or empty for the timers of all callers */
    struct gs_slice after;  /* the `next` of the previous page, or empty */
    uint32_t limit;         /* at least 1 */
};

struct gs_timer_item {
    struct gs_slice type, id;
    const struct gs_timer *timer;
    struct gs_slice home; /* the owner region, or empty if there is none */
    uint32_t failures;    /* the failed attempts of this node */
    int error;            /* why the last attempt failed, or 0 */
    struct gs_slice detail;
};

struct gs_timers_result {
    struct gs_timer_item *items;
    uint32_t count;
    uint64_t total;       /* all timers of the replica */
    struct gs_slice next; /* empty on the last page */
};

#endif
