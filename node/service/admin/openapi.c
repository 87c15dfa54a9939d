/* GET /openapi.json: what the API says of itself. */
#include "node/service/admin/openapi.h"

#include "node/service/handlers.h"
#include "node/service/state/writing.h"

int gs_handle_get_open_api(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)fault;
    response->status = gs_request_if_none_match(request, gs_openapi_etag) ? 304 : 200;
    gs_response_header(response, "ETag", gs_openapi_etag);
    if (response->status == 200) {
        gs_buffer_append(&response->body, gs_openapi_text, gs_openapi_size);
    }
    return 0;
}
