#include "node/service/state/new_ids.h"
#include "node/service/request/text.h"

#include <globalstate/json_document.h>

#include <sodium.h>
#include <string.h>

void gs_new_ids_add(const struct gs_request *request, struct gs_command *command, struct gs_slice prefix,
                    struct gs_write_change *change) {
    if (command->request.write.new_id == NULL) {
        struct gs_new_id new_id = {.shard = request->service->shard};
        randombytes_buf(new_id.random, sizeof new_id.random);
        command->request.write.new_id = gs_arena_copy(&command->arena, &new_id, sizeof new_id);
    }
    char *id = gs_arena_alloc(&command->arena, prefix.length + GS_NEW_ID_DIGITS);
    if (prefix.length > 0) {
        memcpy(id, prefix.bytes, prefix.length);
    }
    memset(id + prefix.length, '0', GS_NEW_ID_DIGITS);
    change->aggregate_id = gs_slice_make(id, prefix.length + GS_NEW_ID_DIGITS);
    change->has_new_id = true;
}

void gs_new_ids_report(struct gs_request *request, const struct gs_command *command, struct gs_fault *fault) {
    struct gs_buffer json = {0};
    gs_json_array(&json, NULL);
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        const struct gs_write *write = &command->request.write.writes[i];
        for (uint32_t j = 0; j < write->change_count && command->result.write.items[i].error == 0; j++) {
            if (write->changes[j].has_new_id) {
                gs_json_object(&json, NULL);
                gs_json_slice(&json, "aggregateType", write->changes[j].aggregate_type);
                gs_json_slice(&json, "aggregateId", write->changes[j].aggregate_id);
                gs_json_end_object(&json);
            }
        }
    }
    gs_json_end_array(&json);
    fault->created = gs_text_move(&request->arena, &json);
}
