/* Encodes a deployment as the parts of a revision (node/model/revision.h). This module does no I/O. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_MANIFEST_H
#define GS_NODE_CLI_BACKEND_SCHEMA_MANIFEST_H

#include "node/base/table.h"
#include "node/cli/backend/schema_revision.h"

struct gs_manifest_part {
    struct gs_table_entry entry; /* key: `name` */
    char name[GS_PART_NAME_SIZE];
    struct gs_slice bytes; /* NULL if the node has the part, because it is in force or in its current manifest */
    struct gs_manifest_part *next;
};

/* Zero-initialize the struct. */
struct gs_manifest {
    char revision[GS_REVISION_ID_SIZE];
    struct gs_manifest_part *own;   /* the manifest itself */
    struct gs_manifest_part *parts; /* all of them, as a list */
    struct gs_table by_name;
    struct gs_arena arena;
};

/* Borrows from the deployment's folders. The caller closes the manifest. */
void gs_manifest_build(const struct gs_deployment *deployment, struct gs_manifest *manifest);
void gs_manifest_close(struct gs_manifest *manifest);

#endif
