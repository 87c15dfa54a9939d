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
int gs_list_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* How many items a page of the command may have. */
uint32_t gs_list_limit(const struct gs_command *command);
/* Counts the aggregates that match the request's type, prefix and `after`. 0 or GS_ENOMEM. */
int gs_list_count(const struct gs_core *core, const struct gs_list_request *request, struct gs_arena *arena,
                  uint64_t *ret_count);
/* Responds with the page of `keys` once `group` is stored. Their states must be in memory. The cursor `next` is in the
 * command's arena, or NULL. */
int gs_list_found(struct gs_core *core, struct gs_command *command, const struct gs_read_key *keys, uint32_t count,
                  const char *next, uint64_t group, struct gs_update *update);
int gs_status_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Returns the status of the key's region, as GET /peers shows it. */
struct gs_peer_report gs_status_report_peer(struct gs_report *report, const struct gs_trust_entry *trusted);
/* The names of all origins; `final_ms` is 0. */
struct gs_origins_result gs_origins_report(struct gs_report *report);
int gs_origins_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* True if every trusted key has an origin or is retired. A region without a known origin may have events of any age. */
bool gs_origins_are_known(const struct gs_core *core);
/* True if no more events of the origin are expected: it is closed or untrusted, or it is an earlier incarnation of
 * which every region has the same events. */
bool gs_origins_is_complete(const struct gs_core *core, const struct gs_origin_state *origin);
/* Runs GS_COMMAND_STABILITY, which lists the regions that have not acknowledged all events of one aggregate. */
int gs_stability_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);

#endif
