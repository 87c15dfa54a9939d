/* Serves the dashboard's page and assets. They need no token, but the data that they show does if the node requires
 * tokens. */
#include "node/dashboard/dashboard.h"
#include "node/service/handlers.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

/* The policy allows only the dashboard's own scripts and styles and requests to its own origin, whatever the displayed
 * state contains. */
static const char policy[] = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; base-uri "
                             "'none'; form-action 'none'; frame-ancestors 'none'; connect-src 'self'";

static bool takes_gzip(const struct gs_request *request) {
    struct gs_slice list = {0};
    struct gs_slice part;
    struct gs_fault ignored = {0};
    (void)gs_request_header(request, "Accept-Encoding", &list, &ignored);
    while (gs_slice_next(&list, ',', &part)) {
        if (part.length > 0 && gs_slice_is_nocase(part, "gzip")) {
            return true;
        }
    }
    return false;
}

static int respond(struct gs_request *request, struct gs_slice name, struct gs_response *response,
                   struct gs_fault *fault) {
    const struct gs_dashboard_file *file = gs_dashboard_file(name);
    if (file == NULL) {
        return gs_problem_set(&fault->problem, GS_ENOTFOUND, NULL, "the dashboard has no such file");
    }
    response->policy = policy;
    response->shared = "no-cache"; /* browsers must revalidate, because an upgrade changes the page */
    response->content_type = file->type;
    response->status = gs_request_if_none_match(request, file->etag) ? 304 : 200;
    gs_response_header(response, "ETag", file->etag);
    gs_response_header(response, "Vary", "Accept-Encoding");
    if (response->status == 200) {
        bool packed = takes_gzip(request);
        struct gs_slice body = packed ? file->packed : file->text;
        if (packed) {
            gs_response_header(response, "Content-Encoding", "gzip");
        }
        gs_buffer_append(&response->body, body.bytes, body.length);
    }
    return 0;
}

int gs_handle_get_dashboard(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return respond(request, gs_text_slice("index.html"), response, fault);
}

int gs_handle_get_dashboard_file(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return respond(request, request->target.segments[1], response, fault);
}
