#include "tests/simulation/items.h"

#include <stdlib.h>
#include <string.h>

/* How many events each item has on some disks. */
struct census {
    uint16_t events[SIM_CALLS_MAX][SIM_ITEMS_MAX];
};

static bool read_name(const struct gs_event *event, uint32_t *ret_call, uint32_t *ret_item) {
    char type[GS_ID_BYTES_MAX + 1] = "";
    char *end = NULL;
    memcpy(type, event->event_type.bytes, event->event_type.length);
    if (strncmp(type, "op.", 3) != 0) {
        return false;
    }
    *ret_call = (uint32_t)strtoul(type + 3, &end, 10) % SIM_CALLS_MAX;
    *ret_item = (uint32_t)strtoul(end + 1, NULL, 10) % SIM_ITEMS_MAX;
    return true;
}

static void count_event(void *context, const gs_origin *origin, const struct gs_event *event) {
    struct census *census = context;
    uint32_t call = 0;
    uint32_t item = 0;
    (void)origin;
    if (read_name(event, &call, &item)) {
        census->events[call][item]++;
    }
}

void sim_items_stored(struct sim_world *world, const struct sim_node *node, const struct gs_event *event) {
    uint32_t call = 0;
    uint32_t item = 0;
    if (read_name(event, &call, &item) && world->calls[call].node == node->index) {
        world->calls[call].items[item].stored = true;
    }
}

/* A batch that is stored in part also stores its rejections, and a repeated request may be answered from them. */
static void allow_repeats(struct sim_call *call, const struct census *at_node) {
    bool is_missing = false;
    for (uint32_t i = 0; i < call->writes; i++) {
        is_missing = is_missing || (call->items[i].stored && at_node->events[call->number][i] == 0);
    }
    for (uint32_t i = 0; i < call->writes; i++) {
        struct sim_item *item = &call->items[i];
        item->lacks_rejection = item->lacks_rejection || (is_missing && !item->stored);
        if (item->stored && at_node->events[call->number][i] == 0) {
            item->stored = false;
            item->repeats++;
        }
    }
}

void sim_items_moved(struct sim_world *world, struct sim_call *call, const struct sim_node *node) {
    struct census at_node = {0};
    sim_disk_visit(world, &node->disk, count_event, &at_node);
    allow_repeats(call, &at_node);
}

static void exempt_missing(struct sim_world *world, const char *reason) {
    struct census anywhere = {0};
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        if (!sim_is_out(world, i)) {
            sim_disk_visit(world, &world->nodes[i].disk, count_event, &anywhere);
        }
    }
    for (uint32_t i = 0; i < world->call_count; i++) {
        for (uint32_t j = 0; j < world->calls[i].writes; j++) {
            struct sim_item *item = &world->calls[i].items[j];
            if (item->accepted && item->lost == NULL && anywhere.events[i][j] == 0) {
                item->lost = reason;
            }
        }
    }
}

void sim_items_log_shrank(struct sim_world *world, const struct sim_node *node) {
    struct census at_node = {0};
    sim_disk_visit(world, &node->disk, count_event, &at_node);
    for (uint32_t i = 0; i < world->call_count; i++) {
        if (!world->calls[i].acked && world->calls[i].node == node->index) {
            allow_repeats(&world->calls[i], &at_node);
        }
    }
}

void sim_items_disk_lost(struct sim_world *world, const struct sim_node *node) {
    sim_items_log_shrank(world, node);
    exempt_missing(world, "the last disk that held it was lost");
}

void sim_items_retired(struct sim_world *world) {
    exempt_missing(world, "only the retired region held it");
}

void sim_items_disk_found(struct sim_world *world, const struct sim_node *node) {
    struct census at_node = {0};
    sim_disk_visit(world, &node->disk, count_event, &at_node);
    for (uint32_t i = 0; i < world->call_count; i++) {
        for (uint32_t j = 0; j < world->calls[i].writes; j++) {
            if (world->calls[i].node == node->index && at_node.events[i][j] > 0) {
                world->calls[i].items[j].lost = NULL;
            }
        }
    }
}

static void check_item(struct sim_world *world, const struct sim_call *call, uint32_t index) {
    const struct sim_item *item = &call->items[index];
    uint32_t expected = item->accepted ? 1 : 0;
    if (item->accepted && sim_judges(world, SIM_CHECK_KEPT, item->lost) && item->in_log == 0) {
        sim_fail(world, "kept: node %u accepted item %u of call %u, and it is not in the log", call->node, index,
                 call->number);
    }
    const char *exemption = item->repeats > 0 ? "repeated at a node that lacked its first event" : NULL;
    if (!item->accepted && item->lacks_rejection) {
        exemption = "repeated at a node that lacked its stored rejection";
        expected = 1;
    }
    (void)sim_judges(world, SIM_CHECK_ONCE, exemption);
    if (item->in_log > expected + item->repeats) {
        sim_fail(world, "once: node %u %s item %u of call %u, and it is in the log %u times", call->node,
                 item->accepted ? "accepted" : "refused", index, call->number, item->in_log);
    }
}

void sim_check_items(struct sim_world *world, const struct sim_node *node) {
    struct census log = {0};
    sim_disk_visit(world, &node->disk, count_event, &log);
    for (uint32_t i = 0; i < world->call_count; i++) {
        for (uint32_t j = 0; j < world->calls[i].writes; j++) {
            world->calls[i].items[j].in_log = log.events[i][j];
            check_item(world, &world->calls[i], j);
        }
    }
}
