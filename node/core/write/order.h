/* Keeps the order of writes that a client has pipelined (struct gs_write_order in node/model/commands/write.h). */
#ifndef GS_NODE_CORE_WRITE_ORDER_H
#define GS_NODE_CORE_WRITE_ORDER_H

#include "node/model/command.h"

/* True if a pipelined write must be rejected because the client's previous write has not been applied. The command's
 * error is then set to GS_EOVERLOADED. */
static inline bool gs_write_order_rejects(struct gs_command *command) {
    struct gs_write_order *order = &command->request.write.order;
    order->is_early = order->applied != NULL && *order->applied < order->after;
    command->error = order->is_early ? GS_EOVERLOADED : command->error;
    return order->is_early;
}

/* Call after the first attempt to execute a pipelined command. If all of its writes were applied, allows the client's
 * next command to run. Other outcomes do not count: a waiting command may write later, the service may repeat a
 * rejected one, and it rereads the state for an idempotent retry. */
static inline void gs_write_order_note(const struct gs_command *command) {
    const struct gs_write_order *order = &command->request.write.order;
    const struct gs_write_result *items = command->result.write.items;
    bool applied = order->applied != NULL && command->error == 0 && items != NULL;
    for (uint32_t i = 0; applied && i < command->request.write.count; i++) {
        applied = items[i].error == 0 && !items[i].replayed &&
                  (items[i].seq != 0 || items[i].unchanged || items[i].is_volatile);
    }
    if (applied) {
        *order->applied = order->number;
    }
}

#endif
