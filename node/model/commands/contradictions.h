/* GS_COMMAND_CONTRADICTIONS: validates a page of existing aggregates against a proposed schema. */
#ifndef GS_NODE_MODEL_COMMANDS_CONTRADICTIONS_H
#define GS_NODE_MODEL_COMMANDS_CONTRADICTIONS_H

#include "node/model/violations.h"

struct gs_contradictions_request {
    struct gs_slice type;
    struct gs_slice after;          /* the scan begins after this id */
    struct gs_slice document;       /* the proposed schema, canonical and already validated */
    struct gs_slice restored_links; /* for a rollback, the `links` that the schema had, or empty */
    uint32_t limit;                 /* the maximum number of aggregates to scan */
    uint32_t show;                  /* the limit of aggregates to return with their violations */
    /* Accept a schema under which stored values lose their field names (GS_ERENAME), or which an unreachable region
     * would need (GS_ENOTLINKED). */
    bool force;
    bool deletes; /* the schema is being deleted, which never causes GS_ERENAME */
    bool is_last; /* no page follows, so the aggregates after this page are not scanned */
};

struct gs_contradiction {
    struct gs_slice id;
    struct gs_violations violations;
};

struct gs_contradictions_result {
    struct gs_contradiction *items; /* the aggregates that violate the schema, up to the request's limit `show` */
    uint32_t count, capacity;
    uint32_t scanned;
    uint32_t found;        /* the number of scanned aggregates that violate the schema */
    uint64_t version;      /* the version of the aggregate that stores the type's current schema */
    struct gs_slice links; /* the map of renamed fields to store with the schema (node/core/rules/renames.h) */
    uint32_t stored_in;    /* with the last page: the regions that must store the schema before the response, or 0 */
    struct gs_slice last;  /* the last id that was scanned; empty: the scan is complete */
};

#endif
