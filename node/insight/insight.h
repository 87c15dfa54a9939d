/* What changes, how fast, and what is odd: figures of the last minute, hour and day, from the events that this node
 * applies.
 *
 * Every node applies every region's events, each once, so a node can answer for the cluster; what its own region wrote
 * is counted apart. Events count by their own clocks: all nodes that have the same events give the same counts.
 *
 * Bounded: GS_INSIGHT_TYPES_MAX types of aggregates are counted each for itself, and the rest together, since clients
 * can invent types; one that nobody has changed for a day makes room. All of it takes GS_INSIGHT_BYTES_MAX at most.
 * What there is no memory for is missing from the answer, and in its error.
 *
 * What the nodes write for themselves (types that begin with "gs.") is not counted. Pure; one thread at a time. */
#ifndef GS_NODE_INSIGHT_INSIGHT_H
#define GS_NODE_INSIGHT_INSIGHT_H

#include "gossip/batch.h"
#include "node/insight/oddities.h"
#include "node/insight/windows.h"

enum {
    GS_INSIGHT_TYPES_MAX = 32,
    GS_INSIGHT_BYTES_MAX = 128 * 1024 * 1024,
    GS_INSIGHT_HOTTEST = 10,   /* that an answer names */
    GS_INSIGHT_ODDITIES = 100, /* likewise */
    GS_INSIGHT_LISTED = 100    /* event types, regions and rules, likewise */
};

/* A name is listed among the hottest if its count is at least this many margins of error. Smaller counts may be noise.
 */
enum { GS_INSIGHT_HOT_MARGINS = 2 };

struct gs_insight;

/* `secret`: for hashes of names, which clients choose. NULL when out of memory. */
struct gs_insight *gs_insight_new(const uint8_t secret[GS_SECRET_SIZE]);
void gs_insight_free(struct gs_insight *insight);

/* Where events come from. */
struct gs_insight_source {
    const char *region; /* that wrote them */
    bool is_ours;
    bool is_old;     /* they are read from the log, and tell nothing of delays */
    uint64_t now_ms; /* else they were stored now */
};

/* Decoded events of one batch. */
void gs_insight_see(struct gs_insight *insight, const struct gs_event *events, uint32_t count,
                    const struct gs_insight_source *source);
/* A meeting in the conflict ledger, and what decided it. */
void gs_insight_conflict(struct gs_insight *insight, uint64_t at_ms, struct gs_slice rule);
/* Reads that a cache answered, and that it did not: of this process, and of Redis. */
struct gs_insight_reads {
    uint64_t hits, misses, far_hits, far_misses;
};
void gs_insight_reads(struct gs_insight *insight, uint64_t at_ms, const struct gs_insight_reads *reads);

/* How many oddities there ever were (oddities.h). */
uint64_t gs_insight_oddities(const struct gs_insight *insight);

/* Everything since then has been seen; 0: everything there is. */
void gs_insight_set_since(struct gs_insight *insight, uint64_t since_ms);

/* What is asked for. */
struct gs_insight_question {
    enum gs_window window;
    bool cluster;                                              /* all regions, else this one */
    struct gs_slice type;                                      /* of aggregates; empty: all that are covered */
    bool (*covers)(const void *context, struct gs_slice type); /* may the asker know of every aggregate of the type? */
    const void *context;
    /* NULL, or true for an aggregate that the response must not name because it is erased. */
    bool (*is_erased)(void *erased, struct gs_slice type, struct gs_slice id);
    /* NULL, or the name to show for what the actor has done since that time. */
    struct gs_slice (*show_actor)(void *erased, struct gs_slice actor, uint64_t since_ms);
    void *erased;
    uint64_t now_ms;
    bool has_total;
    uint64_t total; /* aggregates that there are */
};

/* Appends the answer to GET /analytics/state, and to GET /analytics/events. Their members are described with the routes
 * (node/service/admin/analytics.yaml). GS_ENOMEM. */
int gs_insight_write_state(struct gs_insight *insight, const struct gs_insight_question *question,
                           struct gs_buffer *out);
int gs_insight_write_events(struct gs_insight *insight, const struct gs_insight_question *question,
                            struct gs_buffer *out);

/* Now taken. */
size_t gs_insight_bytes(const struct gs_insight *insight);

#endif
