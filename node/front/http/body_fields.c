#include "node/front/http/body_fields.h"

#include "node/service/request/text.h"
#include "node/service/route.h"

int gs_http_body_fields_check(const struct gs_request *request, bool is_declared, struct gs_fault *fault) {
    if (!is_declared && request->route->may_lack_it) {
        return 0;
    }
    if (!is_declared && request->method != GS_METHOD_DELETE) {
        return gs_fault_set(fault, GS_ELENGTH);
    }
    struct gs_slice encoding = {0};
    int error = gs_request_header(request, "Content-Encoding", &encoding, fault);
    if (error == 0 && encoding.length > 0 && !gs_slice_is_nocase(encoding, "identity")) {
        error = gs_problem_set(&fault->problem, GS_EMEDIA, "Content-Encoding",
                               "content encodings are not supported: send the body uncompressed");
    }
    return error;
}
