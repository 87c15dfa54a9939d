/* GET /me: the identity of the request's token. */
#include "node/service/handlers.h"

#include <globalstate/json_document.h>

int gs_handle_get_me(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_principal *principal = request->principal;
    struct gs_buffer *out = &response->body;
    (void)fault;
    gs_json_object(out, NULL);
    gs_json_slice(out, "subject", principal->subject);
    if (principal->player) {
        gs_json_slice(out, "playerId", gs_player_id(&principal->player_names));
    }
    gs_json_end_object(out);
    response->status = 200;
    return 0;
}
