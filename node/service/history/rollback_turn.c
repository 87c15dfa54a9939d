#include "node/service/history/rollback_turn.h"

#include "gossip/identity.h"
#include "node/base/clock.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

#include <globalstate/json.h>

#include <sodium.h>
#include <string.h>
#include <time.h>

enum {
    STORED_MS = 1000,   /* regions that are slower than this are not waited for */
    SETTLE_MS = 100,    /* what another region has said before it heard of us is here by then */
    PATIENCE_MS = 5000, /* with a region that has said so and does nothing: it may have died */
    LOOK_MS = 10
};

bool gs_turn_is_needed(const struct gs_rollback_plan *plan) {
    for (uint32_t i = 0; i < plan->op_count; i++) {
        const struct gs_op *op = &plan->ops[i];
        if (op->kind == GS_OP_INSERT || op->kind == GS_OP_DELETE || op->kind == GS_OP_INCREMENT ||
            (op->kind == GS_OP_CREATE && op->initial > op->bound)) {
            return true;
        }
    }
    return false;
}

/* Sets or unsets what our region says. */
static int say(struct gs_request *request, const struct gs_turn *turn, bool ours, uint32_t regions,
               struct gs_fault *fault) {
    const struct gs_slice name = gs_text_slice(request->service->region);
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    if (command == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    struct gs_buffer now = {0};
    gs_write_uint(&now, gs_wall_ms());
    const struct gs_op op = {.kind = ours ? GS_OP_SET : GS_OP_UNSET,
                             .path = {.depth = 1, .names = &name},
                             .value = gs_slice_make(now.bytes, now.length)};
    const struct gs_write_change change = {.aggregate_type = gs_text_slice(GS_TURN_TYPE),
                                           .aggregate_id = gs_text_slice(turn->id),
                                           .kind = GS_WRITE_OPS,
                                           .ops = &op,
                                           .op_count = 1};
    const struct gs_write write = {.event_type = gs_text_slice("gs.rollback.turn"),
                                   .actor = request->principal->subject,
                                   .internal = true,
                                   .change_count = 1,
                                   .changes = &change};
    int error = now.failed != 0 ? gs_fault_set(fault, GS_ENOMEM) : 0;
    if (error == 0) {
        command->request.write.writes = &write;
        command->request.write.count = 1;
        command->request.write.stored_in = regions;
        command->wait_ms = regions > 1 ? STORED_MS : 0;
        command->waits_max = request->service->waits_max;
        gs_gateway_call(request->service->gateway, command);
        error = command->error == GS_ENOTSTORED ? 0 : gs_command_fault(command, fault);
        error = error == 0 ? gs_write_result_fault(request, &command->result.write.items[0], fault) : error;
    }
    gs_command_free(command);
    gs_buffer_close(&now);
    return error;
}

/* True if a region that goes before us has said so, and not long ago. */
static bool others_first(const struct gs_request *request, const struct gs_turn *turn) {
    int error = 0;
    bool first = false;
    struct gs_buffer document = {0};
    struct gs_problem ignored;
    struct gs_view *view =
        gs_gateway_view(request->service->gateway, gs_text_slice(GS_TURN_TYPE), gs_text_slice(turn->id), &error);
    if (view != NULL && gs_json_parse((const char *)view->json.bytes, view->json.length, GS_VALUE_DEPTH_MAX, &document,
                                      &ignored) == 0) {
        struct gs_slice state = gs_map_get(gs_slice_make(document.bytes, document.length), "state");
        struct gs_reader reader;
        gs_reader_init(&reader, state.bytes, state.length);
        for (uint32_t left = gs_read_map(&reader, UINT32_MAX); left > 0 && reader.error == 0; left--) {
            struct gs_slice region = gs_read_str(&reader, SIZE_MAX);
            uint64_t since_ms = gs_read_uint(&reader);
            first = first || (gs_slice_compare(region, gs_text_slice(request->service->region)) < 0 &&
                              since_ms + PATIENCE_MS > gs_wall_ms());
        }
    }
    gs_buffer_close(&document);
    gs_view_release(view);
    return first;
}

int gs_turn_take(struct gs_request *request, struct gs_slice type, struct gs_slice id, struct gs_turn *turn,
                 struct gs_fault *fault) {
    const struct timespec pause = {.tv_nsec = LOOK_MS * 1000000L};
    struct gs_node_status status;
    uint8_t hash[16];
    gs_gateway_status(request->service->gateway, &status);
    turn->taken = true;
    gs_hash16("gs-turn-v1", type.bytes, type.length, id.bytes, id.length, hash);
    sodium_bin2hex(turn->id, sizeof turn->id, hash, sizeof hash);
    int error = status.peers_alive > 0 ? say(request, turn, true, status.peers_alive + 1, fault) : 0;
    uint64_t begun_ms = gs_mono_ms();
    uint64_t passed_ms = 0;
    while (error == 0 && status.peers_alive > 0 && passed_ms < PATIENCE_MS &&
           (passed_ms < SETTLE_MS || others_first(request, turn))) {
        (void)nanosleep(&pause, NULL);
        passed_ms = gs_mono_ms() - begun_ms;
    }
    return error;
}

void gs_turn_end(struct gs_request *request, struct gs_turn *turn) {
    struct gs_fault ignored = {0};
    if (turn->taken) {
        (void)say(request, turn, false, 1, &ignored); /* or others wait for as long as they have patience */
    }
}
