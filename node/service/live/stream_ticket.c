/* A ticket stands for the request's token when a browser opens a WebSocket, to which it cannot add a header. */
#include "node/service/access/caller.h"
#include "node/service/handlers.h"

#include "node/base/clock.h"

#include <globalstate/json_document.h>

int gs_handle_post_stream_ticket(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    char ticket[GS_TICKET_SIZE];
    int error = gs_tickets_write(request->service->tickets, gs_request_token(request), ticket);
    if (error == GS_EOVERLOADED) {
        return gs_problem_set(&fault->problem, error, NULL, "too many unused tickets: the limit is %d", GS_TICKETS_MAX);
    }
    if (error != 0) {
        return gs_fault_set(fault, error);
    }
    struct gs_buffer *out = &response->body;
    gs_json_object(out, NULL);
    gs_json_text(out, "ticket", ticket);
    gs_json_time(out, "expiresAt", gs_wall_ms() + GS_TICKET_MS);
    gs_json_end_object(out);
    response->status = 201;
    return 0;
}
