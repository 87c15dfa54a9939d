/* The settings of a subscription, as a PUT supplies them and as they are stored. */
#ifndef GS_NODE_SUBSCRIPTIONS_SETTINGS_H
#define GS_NODE_SUBSCRIPTIONS_SETTINGS_H

#include "gossip/batch.h"
#include "node/auth/auth.h"

enum {
    GS_QUEUE_NAMES_MAX = 64, /* the limit for `types`, and for `event_types` */
    GS_QUEUE_RETRIES_DEFAULT = 5,
    GS_QUEUE_RETRIES_MAX = 100,
    GS_QUEUE_ACK_S_DEFAULT = 30,
    GS_QUEUE_ACK_S_MAX = 86400,
    GS_QUEUE_STORED_IN_DEFAULT = 2,
    GS_QUEUE_STORED_IN_MAX = 999
};

/* The parsed settings of a subscription. The slices point into the input of gs_queue_settings_read, and the arrays are
 * allocated in its arena. */
struct gs_queue_settings {
    struct gs_slice *types; /* an empty list selects all types except the system types ("gs.") */
    uint32_t type_count;
    struct gs_slice *event_types; /* an empty list selects all event types */
    uint32_t event_type_count;
    /* the regions whose writes are delivered; an empty list selects all regions, unless `own_region` is true */
    struct gs_slice *regions;
    uint32_t region_count;
    bool own_region;
    struct gs_slice from; /* "now", "start" or a cursor; empty if the setting was omitted */
    uint32_t retries;
    uint32_t ack_s;
    uint32_t stored_in; /* an event is delivered once so many regions have stored it */
    bool limited;       /* the subscription is limited to the `patterns` of the token that created it */
    struct gs_slice *patterns;
    uint32_t pattern_count;
};

/* Parses a subscription's settings from a map in the canonical encoding. If `stored` is true, the map may also have the
 * aggregate patterns of the creator's token, which clients cannot set. Returns 0 or GS_EINVAL or GS_ETOOBIG with the
 * field in `problem`. */
int gs_queue_settings_read(struct gs_slice value, bool stored, struct gs_arena *arena,
                           struct gs_queue_settings *ret_settings, struct gs_problem *problem);
/* Appends the settings in their stored format. */
void gs_queue_settings_write(const struct gs_queue_settings *settings, struct gs_buffer *out);
/* Appends the settings to `out` as JSON members, without the aggregate patterns of the creator's token. */
void gs_queue_settings_show(const struct gs_queue_settings *settings, struct gs_buffer *out);

/* Limits the subscription to the aggregate patterns of the principal that creates it. */
void gs_queue_settings_limit(struct gs_queue_settings *settings, const struct gs_principal *principal);
/* Returns true if the principal may read every aggregate that the subscription covers. */
bool gs_queue_settings_open_to(const struct gs_queue_settings *settings, const struct gs_principal *principal);

/* Returns true if both have the same `types`, `event_types` and `patterns`, in any order. */
bool gs_queue_settings_filter_alike(const struct gs_queue_settings *a, const struct gs_queue_settings *b);
bool gs_queue_settings_has_regions(const struct gs_queue_settings *settings);
/* Returns true if a subscription with these settings in the region `here` delivers the events that `writer` wrote. */
bool gs_queue_settings_deliver(const struct gs_queue_settings *settings, struct gs_slice here, const char *writer);

/* Returns true if the event matches the subscription's filters. */
bool gs_queue_settings_want(const struct gs_queue_settings *settings, const struct gs_event *event);

#endif
