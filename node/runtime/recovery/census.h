/* Verifies states that came from a checkpoint without a manifest, such as one of release 0.3: each aggregate must have
 * as many events as the log has for it. */
#ifndef GS_NODE_RUNTIME_RECOVERY_CENSUS_H
#define GS_NODE_RUNTIME_RECOVERY_CENSUS_H

#include "node/store/store.h"

/* Compares `sum` with the census (node/model/manifest.h) of a complete log. The records that the history index covers
 * are read only if the index disagrees. `beat` is called for each record. Returns GS_ECORRUPT if the census differs or
 * a record is damaged; GS_ESTORE, GS_EIO, GS_ENOMEM. */
int gs_census_check(struct gs_store *store, uint64_t sum, void (*beat)(void *context), void *context);

#endif
