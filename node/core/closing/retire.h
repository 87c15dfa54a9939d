/* Retires a region permanently at an operator's request. */
#ifndef GS_NODE_CORE_CLOSING_RETIRE_H
#define GS_NODE_CORE_CLOSING_RETIRE_H

#include "node/model/command.h"

struct gs_core;
struct gs_update;

int gs_retire_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);

#endif
