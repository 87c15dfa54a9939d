/* Stores a folder in a node as one revision (node/model/revision.h), and reads revisions back. The functions print
 * nothing. They return true on success, and otherwise describe the failure in the client's `error`. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_REVISION_H
#define GS_NODE_CLI_BACKEND_SCHEMA_REVISION_H

#include "node/cli/backend/schema_client.h"
#include "node/model/revision.h"

/* All pointers are borrowed. Files and tables that have an `error` count as absent. */
struct gs_deployment {
    const struct gs_schema_folder *folder;
    const struct gs_schema_folder *stored;  /* what is in force */
    const struct gs_schema_folder *removed; /* a part of `stored`; only kinds and names matter */
    bool is_exclusive;                      /* `removed` has all other actions and tables */
    bool records_baseline; /* if the history is empty, `stored` enters it first, so that a rollback can restore it */
    struct gs_slice returns_to; /* for a rollback, the item of the history that `folder` was read from */
    char tag[GS_HTTP_TAG_SIZE]; /* of the definitions that `stored` was read from, which must still be in force; or
                                   empty */
};

/* Reads the body of GET /revisions into `history`. It stays empty if the node, or the token, cannot use revisions. */
bool gs_revision_read_history(struct gs_schema_client *client, struct gs_buffer *history);
/* Returns the newest item of a history whose `member` is the string `text`, or an empty slice. */
struct gs_slice gs_revision_find(struct gs_slice history, const char *member, struct gs_slice text);
/* Returns the item of the deployment in force, or an empty slice. */
struct gs_slice gs_revision_current(struct gs_slice history);

/* Adds the types, actions and tables that are in force to `stored`, without the tables' images. Sets
 * `*ret_lacks_actions` if the token may not read actions. */
bool gs_revision_read_stored(struct gs_schema_client *client, struct gs_schema_folder *stored, bool *ret_lacks_actions);
/* Adds what was in force after a deployment, which is an item of the history. */
bool gs_revision_read_past(struct gs_schema_client *client, struct gs_slice item, struct gs_schema_folder *folder);
/* Reads the images of the folder's tables. */
bool gs_revision_read_images(struct gs_schema_client *client, struct gs_schema_folder *folder);

#define GS_REVISION_NEEDS "a token without aggregate patterns, and under 1.5 MiB of schemas"
/* Clears `has_revisions` of `stored` if the folder's schemas do not fit into one atomic write. */
void gs_revision_check_size(const struct gs_schema_folder *folder, struct gs_schema_folder *stored);
/* For a deployment without a revision: fails if the folder has tables. */
bool gs_revision_check_tables(struct gs_schema_client *client, const struct gs_schema_folder *folder);

/* Switches to the folder, unless that would change nothing, and yields the revision's id. Without `has_revisions`, it
 * stores the changed files one by one, and yields an empty id. */
bool gs_revision_deploy(struct gs_schema_client *client, const struct gs_deployment *deployment,
                        char ret_id[GS_REVISION_ID_SIZE]);

/* True if `stored` lacks the file or table, or has another version of it. */
bool gs_revision_file_differs(const struct gs_schema_folder *stored, const struct gs_schema_file *file);
bool gs_revision_table_differs(const struct gs_schema_folder *stored, const struct gs_schema_table *table);

#endif
