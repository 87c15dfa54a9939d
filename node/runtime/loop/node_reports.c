/* Carries the service's reports over the links (node/model/peer_reporter.h). */
#include "node/runtime/loop/node_impl.h"

#include <string.h>

/* A report that does not fit into the link's queue is dropped, because it is requested again. */
static void send_report(struct gs_node *node, uint64_t link_id, struct gs_buffer *body) {
    struct gs_buffer message = {0};
    if (body->length > 0) {
        gs_message_write_report(gs_slice_make(body->bytes, body->length), &message);
    }
    if (message.length > 0) {
        (void)gs_transport_send(node->transport, link_id, GS_LANE_FRESH, message.bytes, message.length);
    }
    gs_buffer_close(&message);
    gs_buffer_close(body);
}

void gs_node_ask_reports(struct gs_node *node, const struct gs_node_status *status) {
    for (uint32_t i = 0; node->reporter.ask != NULL && i < node->link_count; i++) {
        for (uint32_t j = 0; j < status->peer_count; j++) { /* these include only the peers that the core admits */
            if (status->peers[j].linked && strcmp(status->peers[j].region, node->link_regions[i]) == 0) {
                struct gs_buffer body = {0};
                node->reporter.ask(node->reporter.context, node->links[i], node->link_regions[i], &body);
                send_report(node, node->links[i], &body);
            }
        }
    }
}

void gs_node_hear_report(struct gs_node *node, uint64_t link_id, struct gs_slice bytes) {
    struct gs_message message = {0};
    const bool is_valid = gs_message_decode(bytes.bytes, bytes.length, &message) == 0;
    for (uint32_t i = 0; is_valid && node->reporter.hear != NULL && i < node->link_count; i++) {
        if (node->links[i] == link_id) {
            struct gs_buffer body = {0};
            node->reporter.hear(node->reporter.context, node->link_regions[i], message.report, &body);
            send_report(node, link_id, &body);
        }
    }
    gs_message_close(&message);
}

void gs_node_set_reporter(struct gs_node *node, struct gs_peer_reporter reporter) {
    node->reporter = reporter;
}
