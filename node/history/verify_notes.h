/* Verifies the checksums of a store's notes (node/store/note_place.h). This only reads, so a node may be writing to the
 * store, which may be of any release. */
#ifndef GS_NODE_HISTORY_VERIFY_NOTES_H
#define GS_NODE_HISTORY_VERIFY_NOTES_H

#include "node/history/verify.h"

/* Adds a finding for each damaged note of the store at `url`. Returns the store's error if it cannot be read. */
int gs_verify_notes(const char *url, struct gs_verify_report *report);

#endif
