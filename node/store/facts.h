/* What gs_store_engine.check reads from a store, beyond what a history reader offers. */
#ifndef GS_NODE_STORE_FACTS_H
#define GS_NODE_STORE_FACTS_H

#include "node/model/split.h"
#include "node/model/store_witness.h"

#include <globalstate/error.h>

/* Zero-initialize the struct. */
struct gs_store_facts {
    bool exists, has_shard;
    struct gs_shard shard;
    struct gs_store_witness witness;
    struct gs_problem backup; /* why this machine cannot back up the store, unless the code is 0 */
};

#endif
