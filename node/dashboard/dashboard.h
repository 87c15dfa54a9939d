/* The dashboard's page and its assets, which the build embeds in the program.
 *
 * Each file is available as plain text and compressed with gzip. All data is constant and static. */
#ifndef GS_NODE_DASHBOARD_H
#define GS_NODE_DASHBOARD_H

#include <globalstate/memory.h>

#include <stddef.h>

struct gs_dashboard_file {
    const char *name; /* the file's name in page/ */
    const char *type; /* media type */
    const char *etag; /* the ETag of `text`, including its quotes */
    struct gs_slice text;
    struct gs_slice packed; /* `text`, compressed with gzip */
};

/* Returns the embedded dashboard file with this name, or NULL if there is none. */
const struct gs_dashboard_file *gs_dashboard_file(struct gs_slice name);

#endif
