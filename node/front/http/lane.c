#include "node/front/http/lane.h"

#include <string.h>
#include <strings.h>

/* True if `prefix` is the path or its first segments. */
static bool is_below(const char *path, const char *prefix) {
    const size_t length = strlen(prefix);
    return strncmp(path, prefix, length) == 0 && (path[length] == '\0' || path[length] == '/');
}

static bool is_frequent(const char *path) {
    return is_below(path, "/state") || is_below(path, "/events") || is_below(path, "/public") ||
           strcmp(strrchr(path, '/'), "/done") == 0;
}

/* The routes beside the frequent ones whose handlers stream or use a cancellable wait. A path with an escape could
 * name any route. */
static bool can_wait(const struct gs_http_head *head) {
    const char *last = strrchr(head->path, '/');
    if (strcmp(last, "/take") == 0 || strcmp(last, "/erase") == 0 || is_below(head->path, "/rules") ||
        (is_below(head->path, "/sync") && head->query != NULL) || strchr(head->path, '%') != NULL ||
        strcmp(head->path, "/cluster/drain") == 0) {
        return true;
    }
    for (uint32_t i = 0; i < head->header_count; i++) {
        if (strcasecmp(head->headers[i].name, "Causal-Token") == 0) {
            return true;
        }
    }
    return false;
}

enum gs_http_lane gs_http_lane_of(const struct gs_http_head *head) {
    if (is_frequent(head->path)) {
        return GS_HTTP_LANE_LOOP;
    }
    if (is_below(head->path, "/health") || strcmp(head->path, "/metrics") == 0) {
        return GS_HTTP_LANE_MONITORING;
    }
    return can_wait(head) ? GS_HTTP_LANE_LOOP : GS_HTTP_LANE_CIVETWEB;
}
