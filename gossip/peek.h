/* Reads the detached data of a record that was verified before it was stored. */
#ifndef GS_GOSSIP_PEEK_H
#define GS_GOSSIP_PEEK_H

#include "gossip/batch.h"

/* Sets only `detached` of the decoded events, like gs_record_attach but without verifying it, which costs a hash of
 * each part. Returns 0 or GS_EFORMAT. */
int gs_record_peek_detached(const struct gs_record *record, struct gs_event *events, uint32_t count);

#endif
