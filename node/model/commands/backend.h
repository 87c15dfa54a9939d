/* GS_COMMAND_BACKEND: reads the definitions in force, or plans the writes that change them (node/model/revision.h). It
 * changes nothing itself. */
#ifndef GS_NODE_MODEL_COMMANDS_BACKEND_H
#define GS_NODE_MODEL_COMMANDS_BACKEND_H

#include "node/model/commands/write.h"

enum gs_backend_query {
    GS_BACKEND_ACTION,  /* the definition of the action `name`; GS_ENOTFOUND */
    GS_BACKEND_PART,    /* the bytes of the part `name`; GS_ENOTFOUND */
    GS_BACKEND_HISTORY, /* the map {current: KEY, history, tables} (node/core/actions/backend.h) */
    GS_BACKEND_PLAN     /* the writes of a deployment; GS_ENOTFOUND, GS_EINVAL, GS_ETOOBIG */
};

/* What a deployment does to a type's schema. */
struct gs_schema_plan {
    struct gs_slice type;
    struct gs_slice document;       /* empty: the schema is removed */
    struct gs_slice restored_links; /* as in gs_contradictions_request */
    struct gs_slice links;          /* as in gs_contradictions_result */
    uint64_t version;               /* the same */
    uint32_t stored_in;             /* the same */
};

struct gs_backend_request {
    enum gs_backend_query query;
    /* For a plan, the name of the manifest. If it is empty, the plan only removes actions, and is no deployment. */
    struct gs_slice name;
    struct gs_slice returns_to; /* the key of the deployment that a rollback restores, or empty */
    bool is_exclusive;          /* actions and tables that a concurrent deployment adds do not stay */
    struct gs_slice removed_actions, removed_tables; /* canonical arrays of names, or empty */
    const struct gs_schema_plan *schemas;
    uint32_t schema_count;
    struct gs_slice author;
};

struct gs_backend_result {
    struct gs_slice value;
    /* Of a plan. The writes borrow from the request, and must be submitted as one atomic command. It fails with
     * GS_EVERSIONCONFLICT if the plan is outdated. */
    struct gs_write *writes;
    uint32_t write_count, write_capacity;
};

#endif
