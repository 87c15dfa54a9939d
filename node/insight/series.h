/* What an insight is made of; private to this folder. */
#ifndef GS_NODE_INSIGHT_SERIES_H
#define GS_NODE_INSIGHT_SERIES_H

#include "node/insight/insight.h"
#include "node/insight/rates.h"

/* Counts of one thing: [0] what other regions wrote, [1] what this one did. */
struct gs_series {
    struct gs_windows windows[2];
    struct gs_rates rates[2];
    uint64_t first_ms, last_ms; /* of what came; first_ms UINT64_MAX: nothing did */
};

struct gs_type_series {
    uint64_t hash;
    char name[GS_ID_BYTES_MAX + 1]; /* "": those that found no room */
    struct gs_series series;
};

struct gs_insight {
    struct gs_memory memory;
    uint8_t secret[GS_SECRET_SIZE];
    uint64_t since_ms;
    uint64_t now_ms;
    struct gs_series events;
    struct gs_type_series *types[GS_INSIGHT_TYPES_MAX + 1]; /* owned; the last: the rest */
    uint32_t type_count;                                    /* without the rest */
    struct gs_oddities *oddities;
};

#endif
