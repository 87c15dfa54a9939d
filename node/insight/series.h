/* The internal state of the analytics. It is private to this folder. */
#ifndef GS_NODE_INSIGHT_SERIES_H
#define GS_NODE_INSIGHT_SERIES_H

#include "node/insight/insight.h"
#include "node/insight/rates.h"

/* One time series. Index 0 counts the writes of other regions, and index 1 those of this region. */
struct gs_series {
    struct gs_windows windows[2];
    struct gs_rates rates[2];
    uint64_t first_ms, last_ms; /* The time range of the samples. `first_ms` is UINT64_MAX if there are none. */
};

struct gs_type_series {
    uint64_t hash;
    /* The aggregate type, or "" for the series that combines all types beyond GS_INSIGHT_TYPES_MAX. */
    char name[GS_ID_BYTES_MAX + 1];
    struct gs_series series;
};

struct gs_insight {
    struct gs_memory memory;
    uint8_t secret[GS_SECRET_SIZE];
    uint64_t since_ms;
    uint64_t now_ms;
    struct gs_series events;
    /* One owned series for each aggregate type. The last one combines all types beyond GS_INSIGHT_TYPES_MAX. */
    struct gs_type_series *types[GS_INSIGHT_TYPES_MAX + 1];
    uint32_t type_count; /* The number of aggregate types that have a series of their own. */
    struct gs_anomalies *anomalies;
};

#endif
