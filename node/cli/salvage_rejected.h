/* `globalstate salvage --rejected`: makes a stopped node write the events again that its peers reject. */
#ifndef GS_NODE_CLI_SALVAGE_REJECTED_H
#define GS_NODE_CLI_SALVAGE_REJECTED_H

#include "gossip/trust.h"
#include "node/store/store.h"

/* Parses ORIGIN:SEQ. Returns false if the text is malformed. */
bool gs_rejected_parse(const char *text, struct gs_head *ret_first);
/* Borrows the store that was opened from `url`, which may only be closed afterward. Without `yes`, nothing is changed.
 * Returns the exit status. */
int gs_salvage_rejected(struct gs_store *store, const char *url, const char *data_dir, const struct gs_trust *trust,
                        const struct gs_head *first, bool yes);

#endif
