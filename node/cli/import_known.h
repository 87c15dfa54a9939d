/* What a node knows of a type before an import: its schema, and from some of its aggregates the names of their fields
 * and what their ids look like. */
#ifndef GS_NODE_CLI_IMPORT_KNOWN_H
#define GS_NODE_CLI_IMPORT_KNOWN_H

#include "node/cli/http_client.h"
#include "node/cli/shards.h"
#include "node/sheet/ids.h"

#include <globalstate/schema.h>

enum { GS_IMPORT_ASK_S = 10 }; /* the timeout of a request before the import */

struct gs_import_known {
    struct gs_arena arena;
    struct gs_buffer document; /* the schema's */
    struct gs_schema schema;
    bool has_schema;
    bool is_volatile;       /* nobody remembers its writes, which may have no Idempotency-Key */
    struct gs_schema names; /* fields of which nothing is said but that they are there */
};

/* Zero-initialise `known`, and close it in any case. GS_EIO: no node answers; GS_EINVAL: it refuses, or the
 * selected shards have different schemas for the type; GS_ENOMEM. */
int gs_import_known_read(struct gs_import_known *known, const struct gs_shards *shards, const char *type,
                         struct gs_sheet_ids *ids, struct gs_problem *problem);
void gs_import_known_close(struct gs_import_known *known);

/* Sends a GET, and appends the answer of a 200 as a value. A 404 is no error; other statuses are GS_EINVAL. */
int gs_import_ask(struct gs_http_client *client, const char *url, const char *path, struct gs_buffer *ret_value,
                  long *ret_status, struct gs_problem *problem);

#endif
