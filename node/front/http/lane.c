#include "node/front/http/lane.h"

#include "node/service/route_lanes.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static bool is_escape_of(const char *at, char character) {
    return at[0] == '%' && isxdigit((unsigned char)at[1]) && isxdigit((unsigned char)at[2]) &&
           strtol((const char[]){at[1], at[2], '\0'}, NULL, 16) == character;
}

/* Returns the rest of the percent-encoded `path` after the whole segments that match `pattern`, or NULL. */
static const char *match(const char *pattern, const char *path) {
    for (; *pattern != '\0'; pattern++) {
        if (*pattern == '{') {
            pattern++;
            path += strcspn(path, "/");
        } else if (*path == *pattern) {
            path++;
        } else if (*pattern != '/' && is_escape_of(path, *pattern)) {
            path += strlen("%00");
        } else {
            return NULL;
        }
    }
    return *path == '/' || *path == '\0' ? path : NULL;
}

static enum gs_route_lane find_in_group(const struct gs_lane_group *group, const char *method, const char *rest) {
    method = strcmp(method, "HEAD") == 0 ? "GET" : method;
    for (const struct gs_lane_route *route = group->routes; route->method != NULL; route++) {
        const char *end = match(route->rest, rest);
        if (end != NULL && *end == '\0' && strcmp(route->method, method) == 0) {
            return route->lane;
        }
    }
    return GS_ROUTE_LANE_LOOP;
}

static enum gs_route_lane find_lane(const struct gs_http_head *head) {
    const char *path = head->path + 1;
    for (const struct gs_lane_group *group = gs_lane_groups; group->segment != NULL; group++) {
        const char *rest = *path == *group->segment || *path == '%' ? match(group->segment, path) : NULL;
        if (rest != NULL) {
            return find_in_group(group, head->method, rest);
        }
    }
    return GS_ROUTE_LANE_LOOP;
}

/* With this header, every route can wait for another region. */
static bool has_causal_token(const struct gs_http_head *head) {
    for (uint32_t i = 0; i < head->header_count; i++) {
        if (strcasecmp(head->headers[i].name, "Causal-Token") == 0) {
            return true;
        }
    }
    return false;
}

enum gs_http_lane gs_http_lane_of(const struct gs_http_head *head) {
    const enum gs_route_lane lane = find_lane(head);
    if (lane == GS_ROUTE_LANE_MONITORING) {
        return GS_HTTP_LANE_MONITORING;
    }
    const bool suits_worker =
        lane == GS_ROUTE_LANE_WORKER || (lane == GS_ROUTE_LANE_WORKER_WITHOUT_QUERY && head->query == NULL);
    return suits_worker && !has_causal_token(head) ? GS_HTTP_LANE_CIVETWEB : GS_HTTP_LANE_LOOP;
}
