/* The files of the dashboard, which the build has put into the program.
 *
 * A page and what it loads, as plain text and packed with gzip. All are constant and live as long as the program. */
#ifndef GS_NODE_DASHBOARD_H
#define GS_NODE_DASHBOARD_H

#include <globalstate/memory.h>

#include <stddef.h>

struct gs_dashboard_file {
    const char *name; /* in page/ */
    const char *type; /* media type */
    const char *etag; /* of the text, quotes included */
    struct gs_slice text;
    struct gs_slice packed; /* gzip */
};

/* NULL: there is no such file. */
const struct gs_dashboard_file *gs_dashboard_file(struct gs_slice name);

#endif
