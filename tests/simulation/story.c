/* What happens in a world, a line each, for whoever looks into a seed that failed. It changes nothing of the run. */
#include "node/core/storage.h"
#include "tests/simulation/world.h"

#include <stdarg.h>
#include <stdio.h>

void sim_tell(const struct sim_world *world, uint32_t node, const char *format, ...) {
    if (!world->plan.tells) {
        return;
    }
    va_list arguments;
    va_start(arguments, format);
    printf("%7llu ms  node %u ", (unsigned long long)world->now_ms, node);
    vprintf(format, arguments);
    printf("\n");
    va_end(arguments);
}

void sim_tell_start(const struct sim_world *world, const struct sim_node *node) {
    if (node->core != NULL && node->core->origins.self != NULL) {
        const gs_origin *self = &node->core->origins.self->origin;
        sim_tell(world, node->index, "starts as %02x%02x at %llu%s", self->bytes[0], self->bytes[1],
                 (unsigned long long)gs_vector_seq(&node->core->origins.applied, self),
                 node->core->start->is_witnessed ? ", as its machine has noted" : "");
    }
}

void sim_tell_stored(const struct sim_world *world, const struct sim_node *node, const struct gs_batch_head *head) {
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    if (world->plan.tells && gs_batch_decode(head, &arena, &events) == 0) {
        for (uint32_t i = 0; i < head->count; i++) {
            const struct gs_event *event = &events[i];
            struct gs_slice id = event->change_count > 0 ? event->changes[0].aggregate_id : gs_slice_make("", 0);
            sim_tell(world, node->index, "stores %02x%02x:%llu/%02x %.*s %.*s", head->origin.bytes[0],
                     head->origin.bytes[1], (unsigned long long)event->seq, head->hash.bytes[0],
                     (int)event->event_type.length, (const char *)event->event_type.bytes, (int)id.length,
                     (const char *)id.bytes);
        }
    }
    gs_arena_close(&arena);
}

void sim_tell_message(const struct sim_world *world, const struct sim_node *node, uint32_t from,
                      struct gs_slice bytes) {
    struct gs_message message;
    if (!world->plan.tells || gs_message_decode(bytes.bytes, bytes.length, &message) != 0) {
        return;
    }
    if (message.kind == GS_MESSAGE_HOME) {
        sim_tell(world, node->index, "is asked by node %u for the home of %.*s, turn %llu", from,
                 (int)message.ask.home.id.length, (const char *)message.ask.home.id.bytes,
                 (unsigned long long)message.ask.home.since_ms);
    } else if (message.kind == GS_MESSAGE_HOLDINGS) {
        sim_tell(world, node->index, "hears what node %u holds of it%s", from,
                 message.rival_alive ? ", and of a rival" : "");
    }
    gs_message_close(&message);
}
