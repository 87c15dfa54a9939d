/* GET /openapi.json and GET /openapi/game-servers.json: the descriptions of the API. */
#include "node/service/admin/openapi.h"

#include "node/service/handlers.h"
#include "node/service/state/writing.h"

static int respond(const struct gs_openapi *document, struct gs_request *request, struct gs_response *response) {
    response->status = gs_request_if_none_match(request, document->etag) ? 304 : 200;
    gs_response_header(response, "ETag", document->etag);
    if (response->status == 200) {
        gs_buffer_append(&response->body, document->text, document->size);
    }
    return 0;
}

int gs_handle_get_open_api(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)fault;
    return respond(&gs_openapi_full, request, response);
}

int gs_handle_get_server_open_api(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)fault;
    return respond(&gs_openapi_game_servers, request, response);
}
