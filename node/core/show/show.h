/* The read-only commands, which report this region's data and status. */
#ifndef GS_NODE_CORE_SHOW_SHOW_H
#define GS_NODE_CORE_SHOW_SHOW_H

#include "gossip/trust.h"
#include "node/model/command.h"

struct gs_core;
struct gs_origin_state;
struct gs_report;
struct gs_update;

int gs_read_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
void gs_list_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Returns the maximum number of items on one page of a list command's response. */
uint32_t gs_list_limit(const struct gs_command *command);
/* Counts the aggregates of the request's type whose ids have its prefix and follow its cursor `after`. */
void gs_list_count(const struct gs_core *core, const struct gs_list_request *request, struct gs_arena *arena,
                   uint64_t *ret_count);
/* Responds to a list command with a page of the aggregates in `keys`, whose states must be in memory. The response
 * waits until the group commit number `group` and the aggregates' last changes are on disk. `next` is the next page's
 * cursor, in the command's arena, or NULL. */
void gs_list_found(struct gs_core *core, struct gs_command *command, const struct gs_read_key *keys, uint32_t count,
                   const char *next, uint64_t group, struct gs_update *update);
void gs_status_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Returns the status of the region that a trust file entry names, as GET /peers shows it. */
struct gs_peer_report gs_status_report_peer(struct gs_report *report, const struct gs_trust_entry *trusted);
/* Returns the names of all known origins, in the report's arena. Leaves the result's `final_ms` at 0. */
struct gs_origins_result gs_origins_report(struct gs_report *report);
void gs_origins_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* True if this node knows an origin (writer id) for every trusted region that is not retired. Otherwise events of any
 * age may still arrive from the unknown origin. */
bool gs_origins_are_known(const struct gs_core *core);
/* True if no more events of the origin are expected. This holds if the origin is closed to new events, is no longer
 * trusted, or is an earlier incarnation of which all regions have the same events. */
bool gs_origins_is_complete(const struct gs_core *core, const struct gs_origin_state *origin);
/* Runs GS_COMMAND_STABILITY, which lists the regions that have not acknowledged all events of one aggregate. */
void gs_stability_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);

#endif
