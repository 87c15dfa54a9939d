/* What was read most is in memory again soon after a start: the names are noted now and then, and at the end; a start
 * reads them again, in the background, while it serves. */
#ifndef GS_NODE_SERVE_WARM_LIST_H
#define GS_NODE_SERVE_WARM_LIST_H

#include "node/runtime/gateway/gateway.h"

#include <uv.h>

struct gs_warm_list;

enum { GS_WARM_LIST_MAX = 20000 /* names */ };

/* `notes_directory` is borrowed (node/store/notes.h). NULL when out of memory. */
struct gs_warm_list *gs_warm_list_new(uv_loop_t *loop, struct gs_gateway *gateway, const char *notes_directory);
/* Notes them once more; then `closed` is called on the loop, and it is gone. NULL: at once. */
void gs_warm_list_close(struct gs_warm_list *list, void (*closed)(void *context), void *context);

#endif
