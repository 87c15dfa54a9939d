/* If an aggregate cannot be rebuilt because the log is damaged, delays the rebuild until the log is repaired from
 * peers. */
#ifndef GS_NODE_CORE_JOBS_DAMAGE_WAIT_H
#define GS_NODE_CORE_JOBS_DAMAGE_WAIT_H

#include <stdbool.h>
#include <stdint.h>

struct gs_core;
struct gs_core_event;
struct gs_update;

bool gs_is_damage(int error);
void gs_damage_healed(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update);
int gs_damage_tick(struct gs_core *core, struct gs_update *update);

/* True if a repair of the log has failed recently. */
bool gs_damage_repair_has_failed(const struct gs_core *core);

#endif
