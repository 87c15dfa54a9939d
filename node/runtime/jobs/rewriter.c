#include "node/runtime/jobs/rewriter.h"

#include "node/history/erase.h"
#include "node/store/log/rewrite.h"

static void answer(struct gs_gateway *gateway, struct gs_command *command, int error) {
    command->error = error;
    gs_gateway_answer(gateway, command);
}

void gs_rewriter_take(struct gs_rewriter *rewriter, struct gs_gateway *gateway, struct gs_store_thread *store,
                      struct gs_command *command) {
    GS_ASSERT_KIND(command, GS_COMMAND_REWRITE);
    int error = store == NULL ? GS_ESTORE : rewriter->command != NULL ? GS_EOVERLOADED : 0;
    if (error == 0) {
        struct gs_rewrite_request *request = &command->request.rewrite;
        gs_buffer_append(&request->records, request->subject.bytes, request->subject.length);
        error = gs_store_thread_rewrite(store, ++rewriter->tag,
                                        request->subject.length > 0 ? gs_erase_actor_finish : gs_store_rewrite_all,
                                        &request->records);
    }
    if (error != 0) {
        answer(gateway, command, error);
    } else {
        rewriter->command = command;
    }
}

void gs_rewriter_done(struct gs_rewriter *rewriter, struct gs_gateway *gateway, uint64_t tag, int error) {
    if (rewriter->command != NULL && rewriter->tag == tag) {
        struct gs_command *command = rewriter->command;
        rewriter->command = NULL;
        answer(gateway, command, error);
    }
}

void gs_rewriter_give_up(struct gs_rewriter *rewriter, struct gs_gateway *gateway, int error) {
    gs_rewriter_done(rewriter, gateway, rewriter->tag, error);
}
