/* GS_COMMAND_STATUS: reports this node's view of the cluster. A text that is NULL is unknown or absent. */
#ifndef GS_NODE_MODEL_COMMANDS_STATUS_H
#define GS_NODE_MODEL_COMMANDS_STATUS_H

#include "node/model/commands/drain.h"
#include "node/model/commands/suspend.h"
#include "node/model/names.h"

/* The failure detector's assessment of another region. */
enum gs_peer_life { GS_PEER_ALIVE, GS_PEER_SUSPECT, GS_PEER_DEAD, GS_PEER_LEFT };
enum gs_peer_reach {
    GS_REACH_DIRECT,   /* the link works in both directions */
    GS_REACH_ONE_WAY,  /* the peer's messages arrive, but it does not respond, so it may receive nothing */
    GS_REACH_INDIRECT, /* nothing arrives directly, but other regions relay the peer's responses */
    GS_REACH_NONE
};

struct gs_peer_report {
    const char *region, *address;
    enum gs_peer_life life;
    enum gs_peer_reach reach;
    const char *via; /* the region that relays the peer's responses */
    bool is_linked;
    bool was_heard;
    bool is_retired;
    bool is_suspended;
    uint64_t round_trip_ms; /* the round-trip time to the peer; valid if `is_linked` is set */
    uint64_t silent_ms;     /* the time since the last contact; valid if `was_heard` is set */
    const char **addresses; /* the addresses that the peer advertises */
    uint32_t address_count;
    const char *version, *notice, *location;
    uint64_t lag_events, lag_bytes, lag_ms;
    struct gs_named_vector vector;
};

/* How far a region has acknowledged the log. */
struct gs_acknowledged {
    const char *region;
    bool was_heard;
    uint64_t lacks; /* the number of events stored here that the region has not acknowledged */
    struct gs_named_vector vector;
};

struct gs_status_origin {
    gs_origin origin;
    struct gs_origin_label label;
    bool is_closed; /* the origin has ended and every region has all its events, so version vectors omit it */
};

struct gs_status_counter {
    const char *name; /* a static string */
    uint64_t value;
};

struct gs_status_result {
    const char *region, *location;
    gs_origin origin;
    bool is_started, is_retired;
    bool members_agreed; /* all members have declared the same member set (node/core/peers/keepers.h) */
    bool is_draining;
    struct gs_drain_reports drains;
    bool is_fenced;
    uint64_t suspend_after_ms; /* the period that this region has declared, or 0 if none is in effect */
    struct gs_suspension_report suspension;
    struct gs_named_vector vector, stable;
    uint64_t log_base; /* the position up to which the log is truncated */
    struct gs_status_origin *origins;
    const struct gs_status_counter *counters;
    struct gs_acknowledged *acknowledged;
    struct gs_peer_report *peers;
    uint32_t origin_count, counter_count, acknowledged_count, peer_count;
};

#endif
