/* GET /me: the identity and the permissions of the request's token. */
#include "node/service/access/caller.h"
#include "node/service/access/readiness.h"
#include "node/service/handlers.h"

#include <globalstate/json_document.h>

static void write_permissions(const struct gs_principal *principal, struct gs_buffer *out) {
    gs_json_array(out, "scopes");
    for (uint32_t scope = 1; scope <= GS_SCOPE_ADMIN; scope <<= 1) {
        if (gs_principal_has(principal, scope)) {
            gs_json_text(out, NULL, gs_scope_name(scope));
        }
    }
    gs_json_end_array(out);
    if (principal->limited) {
        gs_json_array(out, "aggregates");
        for (uint32_t i = 0; i < principal->pattern_count; i++) {
            gs_json_slice(out, NULL, principal->patterns[i]);
        }
        gs_json_end_array(out);
    }
}

static int respond(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_principal *principal = request->principal;
    struct gs_buffer *out = &response->body;
    const int error = gs_request_check_ban(request, fault); /* the catch-up may have brought a ban */
    if (error != 0) {
        return error;
    }
    gs_json_object(out, NULL);
    gs_json_slice(out, "subject", principal->subject);
    if (principal->player) {
        gs_json_slice(out, "playerId", gs_player_id(&principal->player_names));
    } else {
        write_permissions(principal, out);
    }
    gs_json_end_object(out);
    response->status = 200;
    return 0;
}

/* An operator must be able to sign in to a region that is catching up. A player's verification needs current bans. */
int gs_handle_get_me(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return request->principal->player ? gs_readiness_await(request, respond) : respond(request, response, fault);
}
