/* Fetches information about a type before an import: its schema, and the field names and id format of some existing
 * aggregates. */
#ifndef GS_NODE_CLI_IMPORT_EXPORT_IMPORT_KNOWN_H
#define GS_NODE_CLI_IMPORT_EXPORT_IMPORT_KNOWN_H

#include "node/cli/request.h"
#include "node/cli/shards.h"
#include "node/sheet/ids.h"

#include <globalstate/schema.h>

enum { GS_IMPORT_ASK_S = 10 }; /* the timeout, in seconds, of each request that prepares an import */

struct gs_import_known {
    struct gs_arena arena;
    struct gs_buffer document; /* the schema's document */
    struct gs_schema schema;
    bool has_schema;
    bool has_homes;
    bool may_have_aggregates;
    struct gs_buffer cluster; /* the response of GET /cluster, or empty */
    struct gs_schema names;   /* the field names found in existing aggregates, without types */
};

/* Fetches the type's schema and samples its existing aggregates, whose id format is recorded in `ids`. Zero-initialize
 * `known`, and close it even after an error. Returns GS_EIO if no node responds, or GS_EINVAL if the node rejects a
 * request or the selected shards have different schemas for the type. */
int gs_import_known_read(struct gs_import_known *known, const struct gs_shards *shards, const char *type,
                         struct gs_sheet_ids *ids, struct gs_problem *problem);
/* Fetches the names of the regions, if the token may read them. */
void gs_import_known_read_regions(struct gs_import_known *known, const struct gs_shards *shards);
/* Returns false if the cluster is known to have no such region. */
bool gs_import_known_has_region(const struct gs_import_known *known, struct gs_slice name);
void gs_import_known_close(struct gs_import_known *known);

/* Returns 0 if the client's last response is JSON with status 200, or has status 404. Otherwise it returns GS_EINVAL,
 * or the request's error if there was no response. */
int gs_import_check(const struct gs_cli_client *client, struct gs_problem *problem);

#endif
