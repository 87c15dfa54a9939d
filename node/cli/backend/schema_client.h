/* Reads, stores and deletes the schemas and actions of a node. The functions print nothing. They return true on
 * success, and otherwise describe the failure in `error`. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_CLIENT_H
#define GS_NODE_CLI_BACKEND_SCHEMA_CLIENT_H

#include "node/cli/backend/schema_folder.h"
#include "node/cli/http_client.h"

/* The caller sets the first four members, and zeroes the others. */
struct gs_schema_client {
    struct gs_http_client *http; /* owned */
    const char *url, *directory; /* borrowed, for messages; `directory` is NULL if there are no files */
    bool is_forced;              /* accept rename_conflict, not_linked and broken timers */

    struct gs_http_answer answer;
    struct gs_buffer response; /* the last one, as a canonical value */
    char error[PATH_MAX + 1024];
};

void gs_schema_client_close(struct gs_schema_client *client);

/* Sets `error`, and returns false. */
bool gs_schema_client_fail(struct gs_schema_client *client, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Sends any request, and sets `response`. `body` is JSON, or empty. */
bool gs_schema_client_send(struct gs_schema_client *client, const char *method, const char *target,
                           struct gs_slice body);

/* Adds all types, or all actions, to `stored`. A node that does not support actions has none. */
bool gs_schema_client_list(struct gs_schema_client *client, enum gs_file_kind kind, struct gs_schema_folder *stored);
/* If the node rejects the definition, `error` names the file and line. */
bool gs_schema_client_put(struct gs_schema_client *client, const struct gs_schema_file *file, bool is_dry_run);
/* Also succeeds if the definition does not exist. */
bool gs_schema_client_delete(struct gs_schema_client *client, const struct gs_schema_file *file);

#endif
