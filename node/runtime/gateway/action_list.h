/* A copy of the actions' declarations and statistics, so that GET /actions and GET /metrics never wait for the core.
 * The loop updates it after each step, before the step's responses are sent. Any thread may read it. */
#ifndef GS_NODE_RUNTIME_GATEWAY_ACTION_LIST_H
#define GS_NODE_RUNTIME_GATEWAY_ACTION_LIST_H

#include "node/model/action.h"

struct gs_action_list;
struct gs_core;
struct gs_gateway;

/* gs_action_list_free accepts NULL. */
struct gs_action_list *gs_action_list_new(void);
void gs_action_list_free(struct gs_action_list *list);
/* Returns the gateway's list, borrowed. */
struct gs_action_list *gs_gateway_actions(struct gs_gateway *gateway);

/* Copies the changes of the core's last step. `starts` marks a core's first step, which replaces the whole list. */
void gs_action_list_follow(struct gs_action_list *list, struct gs_core *core, bool starts);

uint32_t gs_action_list_count(struct gs_action_list *list);
bool gs_action_list_has(struct gs_action_list *list, struct gs_slice name);
/* Copies all actions into `arena`, sorted by name. */
void gs_action_list_copy(struct gs_action_list *list, struct gs_arena *arena, struct gs_action_summary **ret_items,
                         uint32_t *ret_count);

#endif
