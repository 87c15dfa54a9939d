/* Describes a region's setup for its peers and the doctor, as a JSON object with these members:
 *
 *     url        GS_PUBLIC_URL, or null
 *     store      the name of the storage engine
 *     settings   the settings that should be the same in all regions, each as text in a normal form
 *     types      for each setting that names aggregate types, the list of those types
 *
 * It contains no secret. */
#ifndef GS_NODE_RUNTIME_CONFIG_SETUP_REPORT_H
#define GS_NODE_RUNTIME_CONFIG_SETUP_REPORT_H

#include "node/runtime/config/config.h"

/* Returns the text, which lives in the arena of `config`. */
const char *gs_setup_report(struct gs_serve_config *config);

#endif
