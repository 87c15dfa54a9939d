/* Implements `globalstate salvage --rejected`. It withdraws the batches that peers reject from a stopped node's log, so
 * that the node writes their events again after its next startup. */
#ifndef GS_NODE_CLI_SALVAGE_REJECTED_H
#define GS_NODE_CLI_SALVAGE_REJECTED_H

#include "gossip/trust.h"
#include "node/store/store.h"

/* Parses ORIGIN:SEQ. Returns false if the text is malformed. */
bool gs_rejected_parse(const char *text, struct gs_head *ret_first);
/* Withdraws the batches that peers reject, starting at `first`, from a stopped node's log, so that the node writes
 * their events again. Without `yes`, nothing is changed. `store` must have been opened from `url`; afterward, the
 * caller may do nothing with it but close it. Returns the exit status. */
int gs_salvage_rejected(struct gs_store *store, const char *data_dir, const struct gs_trust *trust,
                        const struct gs_head *first, bool yes);

#endif
