/* The list of regions for `globalstate setup`. Each line is REGION HOST[:PORT] DATABASE_URL, optionally followed by the
 * region's https URL and its public key. `#` begins a comment line. */
#ifndef GS_NODE_CLI_DEPLOYMENT_REGION_LIST_H
#define GS_NODE_CLI_DEPLOYMENT_REGION_LIST_H

#include "gossip/transport_uv.h"
#include "node/runtime/config/config.h"

struct gs_listed_region {
    const char *name, *database_url;            /* they point into the list's text */
    char address[GS_TRANSPORT_ADDRESS_MAX + 1]; /* HOST:PORT, for replication */
    char url[GS_TRANSPORT_ADDRESS_MAX + 16];
    bool has_key;
    gs_public_key key;
};

/* Zero-initialize it, and close `text` in any case. */
struct gs_region_list {
    struct gs_buffer text;
    uint32_t count;
    struct gs_listed_region regions[GS_SEEDS_MAX + 1];
};

/* Returns 0, or an error whose problem names the line, but quotes no database URL. */
int gs_region_list_read(const char *path, struct gs_region_list *list, struct gs_problem *problem);
/* Returns ":PORT" of the region's URL. */
const char *gs_listed_proxy_port(const struct gs_listed_region *region);

#endif
