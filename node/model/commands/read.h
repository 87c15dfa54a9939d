/* GS_COMMAND_READ: returns the views (rendered states) of one or several aggregates, all at the same point in the
 * log. */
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

/* Whether a node settles the uncertain writes for another region (node/core/closing/failover.h). */
enum gs_failover { GS_FAILOVER_NONE, GS_FAILOVER_PENDING /* another one does, or one will */, GS_FAILOVER_HEIR };

/* A request to read the aggregates in `keys`. The options `newest`, `entries`, `earlier` and `players` need exactly one
 * key. */
struct gs_read_request {
    const struct gs_read_key *keys;
    uint32_t count;
    struct gs_view_fields fields;
    bool newest; /* wait for all events that the aggregate's home has written so far, or fail with GS_EHOME */
    /* If not NULL, the read returns these entries of the collection at `entries_path` instead of the aggregate's
     * document. It can then fail with GS_ETYPE. */
    const struct gs_entries_wanted *entries;
    struct gs_path entries_path;
    /* If not NULL, the read renders this past state instead of the current one, without an ETag. The core supplies the
     * region, the home and the schema. */
    const struct gs_document *earlier;
    /* If not NULL, the read only tests which of these players may read the aggregate. The resulting view has only its
     * `readers` set, which includes the permitted players. */
    const struct gs_player_names *players;
    uint32_t player_count;
    struct gs_slice region; /* if not empty, the read has no keys, and only sets `failover` for this region */
};

struct gs_read_result {
    struct gs_buffer entries; /* the JSON of the requested collection entries, if any; owned by the command */
    /* a counted reference to the rendered state for each key, even if the aggregate was never written */
    struct gs_view **views;
    uint8_t level; /* the slowest source of any state: 1 memory, 2 Redis, 3 the store */
    enum gs_failover failover;
};

/* The core's private record of a read that waits for the aggregate's home (node/core/home/newest.c). */
struct gs_read_progress {
    uint64_t since_mono_ms, until_mono_ms, ask_mono_ms;
    uint64_t number; /* identifies the query that was sent to the aggregate's home */
    gs_origin asked;
    struct gs_head said; /* the last event of the region that responded */
    bool is_home;        /* the region that responded was the aggregate's home */
    bool is_over;        /* the newest state has arrived */
};

#endif
