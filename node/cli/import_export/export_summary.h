/* Counts what an export has written, and what its files cannot carry. */
#ifndef GS_NODE_CLI_IMPORT_EXPORT_EXPORT_SUMMARY_H
#define GS_NODE_CLI_IMPORT_EXPORT_EXPORT_SUMMARY_H

#include "node/cli/request.h"

struct gs_export_summary {
    uint64_t aggregates, unlogged; /* all that were written, and those of volatile types */
    uint64_t events, timers, seasons, hyperloglogs, rights, conflicts, bans, erased;
    uint32_t types_with_homes;
};

/* The encoded members of an item of a list at a moment, and of its element of `hidden`. An absent one is empty. */
struct gs_export_item {
    struct gs_slice id, state, expiry, home, vector, version, rights, conflicts;
    struct gs_slice names, types, timers, seasons, hyperloglogs;
};

void gs_export_summary_see(struct gs_export_summary *summary, const struct gs_export_item *item);
/* Asks for the bans, and prints the summary on standard error. */
void gs_export_summary_print(struct gs_export_summary *summary, struct gs_cli_client *client);

#endif
