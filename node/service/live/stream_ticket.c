/* A ticket stands for the request's token when a browser opens a WebSocket, to which it cannot add a header. */
#include "node/service/access/caller.h"
#include "node/service/handlers.h"

#include "node/base/clock.h"

#include <globalstate/json_document.h>

int gs_handle_post_stream_ticket(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    char ticket[GS_TICKET_SIZE];
    const struct gs_slice player = request->principal->player ? request->principal->subject : (struct gs_slice){0};
    int error = gs_tickets_write(request->service->tickets, gs_request_token(request), player, ticket, &fault->problem);
    if (error != 0) {
        return error;
    }
    struct gs_buffer *out = &response->body;
    gs_json_object(out, NULL);
    gs_json_text(out, "ticket", ticket);
    gs_json_time(out, "expiresAt", gs_wall_ms() + GS_TICKET_MS);
    gs_json_end_object(out);
    response->status = 201;
    return 0;
}
