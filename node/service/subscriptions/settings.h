/* What a subscription is for, as its PUT says and as it is stored. */
#ifndef GS_NODE_SUBSCRIPTIONS_SETTINGS_H
#define GS_NODE_SUBSCRIPTIONS_SETTINGS_H

#include "gossip/batch.h"
#include "node/auth/auth.h"

enum {
    GS_QUEUE_NAMES_MAX = 64, /* of types, and of event types */
    GS_QUEUE_RETRIES_DEFAULT = 5,
    GS_QUEUE_RETRIES_MAX = 100,
    GS_QUEUE_ACK_S_DEFAULT = 30,
    GS_QUEUE_ACK_S_MAX = 86400
};

/* Slices borrow from the value that was read; arrays are the arena's. */
struct gs_queue_settings {
    struct gs_slice *types; /* none: all but the nodes' own, which begin with "gs." */
    uint32_t type_count;
    struct gs_slice *event_types; /* none: all */
    uint32_t event_type_count;
    struct gs_slice *regions; /* the writing regions; if there are none and `own_region` is false, all */
    uint32_t region_count;
    bool own_region;
    struct gs_slice from; /* "now", "start" or a cursor; empty: nothing was said */
    uint32_t retries;
    uint32_t ack_s;
    bool limited; /* to what whoever made it may read */
    struct gs_slice *patterns;
    uint32_t pattern_count;
};

/* Reads a canonical map. `stored`: with the patterns, which no client may set. GS_EINVAL and GS_ETOOBIG, with the
 * field; GS_ENOMEM. */
int gs_queue_settings_read(struct gs_slice value, bool stored, struct gs_arena *arena,
                           struct gs_queue_settings *ret_settings, struct gs_problem *problem);
/* Appends what gs_queue_settings_read reads as stored. */
void gs_queue_settings_write(const struct gs_queue_settings *settings, struct gs_buffer *out);
/* The same as JSON members, without the patterns. */
void gs_queue_settings_show(const struct gs_queue_settings *settings, struct gs_buffer *out);

/* Takes over the patterns of who makes it. */
void gs_queue_settings_limit(struct gs_queue_settings *settings, const struct gs_principal *principal);
/* May this one read everything that the subscription is about? */
bool gs_queue_settings_open_to(const struct gs_queue_settings *settings, const struct gs_principal *principal);

bool gs_queue_settings_has_regions(const struct gs_queue_settings *settings);
/* True if a subscription with these settings in the region `here` delivers the events that `writer` wrote. */
bool gs_queue_settings_deliver(const struct gs_queue_settings *settings, struct gs_slice here, const char *writer);

/* Does the event concern the subscription? */
bool gs_queue_settings_want(const struct gs_queue_settings *settings, const struct gs_event *event);

#endif
