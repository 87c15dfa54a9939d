/* Frees a stopped node when its last part has closed. */
#include "node/runtime/loop/node_impl.h"

#include <stdlib.h>

static void finish(struct gs_node *node) {
    void (*closed)(void *) = node->closed;
    void *context = node->closed_context;
    gs_gateway_free(node->gateway);
    gs_wake_end(&node->wake);
    gs_healer_free(node->healer);
    gs_sweeper_close(&node->sweeper);
    gs_pruner_close(&node->pruner);
    gs_subject_remover_reset(&node->subject_remover);
    gs_evacuator_free(node->evacuator);
    gs_graft_free(node->graft);
    gs_stager_free(node->stager);
    gs_purger_free(node->purger);
    gs_sql_states_free(node->sql_states);
    gs_remover_free(node->remover);
    gs_note_list_close(&node->notes_before_cut);
    gs_note_list_close(&node->early_notes);
    gs_vector_close(&node->stored_before);
    gs_vector_close(&node->unreplicated);
    free(node);
    if (closed != NULL) {
        closed(context);
    }
}

void gs_node_part_closed(void *context) {
    struct gs_node *node = context;
    if (--node->closing > 0) {
        return;
    }
    gs_book_keeper_close(node->books);
    gs_node_close_shared(node);
    node->config.store_closed(node->config.context);
    if (node->transport == NULL) {
        finish(node);
    }
}

void gs_node_transport_closed(void *context) {
    struct gs_node *node = context;
    node->transport = NULL;
    if (node->closing == 0) {
        finish(node);
    }
}
