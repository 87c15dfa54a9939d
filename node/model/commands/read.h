/* GS_COMMAND_READ: returns the views of one or several aggregates, all at the same point in the log. */
#ifndef GS_NODE_MODEL_COMMANDS_READ_H
#define GS_NODE_MODEL_COMMANDS_READ_H

#include "gossip/vector.h"
#include "node/model/view.h"

#include <globalstate/entries.h>

struct gs_document;

struct gs_read_key {
    struct gs_slice aggregate_type;
    struct gs_slice aggregate_id;
};

/* `newest`, `entries`, `earlier` and `players` need exactly one key. */
struct gs_read_request {
    const struct gs_read_key *keys;
    uint32_t count;
    struct gs_view_fields fields;
    bool newest; /* wait for all events that the aggregate's home has written so far, or fail with GS_EHOME */
    /* If not NULL, return these entries of the collection at `entries_path`, and a view without a document. The read
     * can then fail with GS_ETYPE. */
    const struct gs_entries_wanted *entries;
    struct gs_path entries_path;
    /* Not NULL: the view has this earlier state, and no ETag. The core supplies the region, the home and the schema. */
    const struct gs_document *earlier;
    /* Not NULL: the view has only `readers`, which include those of these players who may read the aggregate. */
    const struct gs_player_names *players;
    uint32_t player_count;
};

struct gs_read_result {
    struct gs_buffer entries; /* with the request's `entries`: their JSON; owned by the command */
    struct gs_view **views;   /* one reference for each key; an aggregate that was never written has a view, too */
    uint8_t level;            /* the slowest source of any state: 1 memory, 2 Redis, 3 the store */
};

/* The core's private record of a read that waits for the aggregate's home (node/core/home/newest.c). */
struct gs_read_progress {
    uint64_t since_mono_ms, until_mono_ms, ask_mono_ms;
    uint64_t number; /* identifies the query */
    gs_origin asked;
    struct gs_head said; /* the last event of the region that responded */
    bool is_home;        /* that region was the home */
    bool is_over;        /* the newest state has arrived */
};

#endif
