/* The OpenAPI documents, as assembled at build time from node/service/openapi/. */
#ifndef GS_NODE_SERVICE_OPENAPI_H
#define GS_NODE_SERVICE_OPENAPI_H

#include <stddef.h>

struct gs_openapi {
    const unsigned char *text;
    size_t size;
    const char *etag; /* quotes included */
};

extern const struct gs_openapi gs_openapi_full;
extern const struct gs_openapi gs_openapi_game_servers;

#endif
