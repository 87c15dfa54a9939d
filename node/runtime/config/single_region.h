/* The name and the files of a *single region*: one that was started with a database and a token secret, and without
 * any setting of a cluster. It keeps them when other regions join. */
#ifndef GS_NODE_RUNTIME_CONFIG_SINGLE_REGION_H
#define GS_NODE_RUNTIME_CONFIG_SINGLE_REGION_H

#include <limits.h>
#include <stdbool.h>

#define GS_SINGLE_REGION "main"
/* These paths follow that of the data directory. */
#define GS_SINGLE_REGION_KEY "/" GS_SINGLE_REGION ".key"
#define GS_SINGLE_REGION_TRUST "/" GS_SINGLE_REGION ".trust"

/* Returns true if `data_dir` has both files. Sets the path of the trust file in any case. */
bool gs_single_region_find(const char *data_dir, char ret_trust_file[PATH_MAX]);

#endif
