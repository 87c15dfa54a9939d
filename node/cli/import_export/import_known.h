/* Fetches information about a type before an import: its schema, and the field names and id format of some existing
 * aggregates. */
#ifndef GS_NODE_CLI_IMPORT_EXPORT_IMPORT_KNOWN_H
#define GS_NODE_CLI_IMPORT_EXPORT_IMPORT_KNOWN_H

#include "node/cli/http_client.h"
#include "node/cli/shards.h"
#include "node/sheet/ids.h"

#include <globalstate/schema.h>

enum { GS_IMPORT_ASK_S = 10 }; /* the timeout, in seconds, of each request that prepares an import */

struct gs_import_known {
    struct gs_arena arena;
    struct gs_buffer document; /* the schema's document */
    struct gs_schema schema;
    bool has_schema;
    bool is_volatile;       /* the type is volatile, so its writes must have no Idempotency-Key */
    struct gs_schema names; /* the field names found in existing aggregates, without types */
};

/* Fetches the type's schema and samples its existing aggregates, whose id format is recorded in `ids`. Zero-initialize
 * `known`, and close it even after an error. Returns GS_EIO if no node responds, GS_EINVAL if the node rejects a
 * request or the selected shards have different schemas for the type, or GS_ENOMEM. */
int gs_import_known_read(struct gs_import_known *known, const struct gs_shards *shards, const char *type,
                         struct gs_sheet_ids *ids, struct gs_problem *problem);
void gs_import_known_close(struct gs_import_known *known);

/* Sends a GET, and appends the body of a 200 response to `ret_value` as canonical MessagePack. A 404 is not an error;
 * other statuses return GS_EINVAL. */
int gs_import_ask(struct gs_http_client *client, const char *url, const char *path, struct gs_buffer *ret_value,
                  long *ret_status, struct gs_problem *problem);

#endif
