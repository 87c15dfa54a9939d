#include "node/service/state/state_base.h"

#include "node/history/rebuild.h"
#include "node/history/renumbered.h"
#include "node/service/access/causal.h"
#include "node/service/history/look.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

#include <globalstate/expiry.h>

#include <stdio.h>

enum { NAME_LENGTH = GS_ETAG_SIZE - 2 }; /* of an ETag, with the first quote */

static bool read_version(struct gs_slice text, uint64_t *ret_version) {
    uint64_t version = 0;
    bool valid = text.length > 0 && text.length <= 19;
    for (size_t i = 0; i < text.length && valid; i++) {
        valid = text.bytes[i] >= '0' && text.bytes[i] <= '9';
        version = version * 10 + (uint64_t)(text.bytes[i] - '0');
    }
    *ret_version = version;
    return valid;
}

/* "NAME.TOKEN", or "NAME" alone. A weak tag names the same state. */
static bool read_tag(struct gs_slice text, struct gs_state_base *base) {
    if (text.length > 2 && text.bytes[0] == 'W' && text.bytes[1] == '/') {
        text = gs_slice_make(text.bytes + 2, text.length - 2);
    }
    if (text.length <= NAME_LENGTH || text.bytes[0] != '"' || text.bytes[text.length - 1] != '"') {
        return false;
    }
    gs_etag_name(text, base->etag);
    bool has_token = text.bytes[NAME_LENGTH] == '.';
    base->is_tag = true;
    base->token =
        has_token ? gs_slice_make(text.bytes + NAME_LENGTH + 1, text.length - NAME_LENGTH - 2) : (struct gs_slice){0};
    return has_token || text.length == NAME_LENGTH + 1;
}

int gs_state_base_read(struct gs_request *request, struct gs_state_base *ret_base, struct gs_precondition *precondition,
                       struct gs_fault *fault) {
    struct gs_slice text = {0};
    struct gs_state_base base = {.present = true};
    int error = gs_request_header(request, "Base-Version", &text, fault);
    if (error != 0 || text.bytes == NULL) {
        return error;
    }
    if (!read_version(gs_digits_trim_fraction(text), &base.version) && !read_tag(text, &base)) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "Base-Version",
                              "must be the ETag of a state, or its version in this region");
    }
    precondition->has_version = precondition->has_version || !base.is_tag;
    precondition->version = base.is_tag ? precondition->version : base.version;
    precondition->has_base = base.is_tag;
    memcpy(precondition->base, base.etag, sizeof base.etag);
    *ret_base = base;
    return 0;
}

static int rebuild(struct gs_request *request, struct gs_slice type, struct gs_slice id,
                   const struct gs_past_point *point, struct gs_past_state *ret_state, struct gs_fault *fault) {
    struct gs_look look = {0};
    int error = gs_look_open(request, &look, fault);
    if (error == 0 && point->kind == GS_POINT_VERSION) {
        error = gs_past_is_renumbered(&look.past, type, id, point->version);
        error = error <= 0 ? error
                           : gs_problem_set(&fault->problem, GS_EGONE, "Base-Version",
                                            "this version may have named another state before the region's suspension: "
                                            "read the aggregate again");
    }
    if (error == 0) {
        error = gs_past_rebuild_base(&look.past, type, id, point, ret_state, &fault->problem);
    }
    if (error == GS_EGONE) {
        error = gs_look_gone(&look, type, id, fault);
    }
    gs_look_close(&look);
    return error == 0 || error == GS_ENOTFOUND || fault->problem.code != 0 ? error : gs_fault_set(fault, error);
}

static bool is_named(const struct gs_past_state *state, struct gs_slice type, struct gs_slice id, const char *name) {
    char key[2 * GS_ID_BYTES_MAX + 2];
    char etag[GS_ETAG_SIZE];
    int length = snprintf(key, sizeof key, "%.*s/%.*s", (int)type.length, (const char *)type.bytes, (int)id.length,
                          (const char *)id.bytes);
    gs_document_etag(gs_slice_make(key, (size_t)length), gs_aggregate_context(state->aggregate), etag);
    return strcmp(etag, name) == 0;
}

/* The client has seen none of the fields that an announced expiry hides. */
static void empty_if_hidden(struct gs_past_state *state) {
    if (gs_aggregate_exists(state->aggregate) && !gs_aggregate_is_visible(state->aggregate)) {
        gs_aggregate_free(state->aggregate);
        state->aggregate = gs_aggregate_new(NULL);
    }
}

struct base_lookup {
    struct gs_slice type, id;
    const struct gs_state_base *base;
    const struct gs_causal_token *token;
    struct gs_past_state *state;
};

/* The events that the tag's reader had seen are a consistent prefix of the log, in whatever order they arrived. */
static int rebuild_tag(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct base_lookup *lookup = request->state;
    struct gs_vector cut = {0};
    int error = 0;
    (void)response;
    for (uint32_t i = 0; error == 0 && i < lookup->token->count; i++) {
        struct gs_head head = {.origin = lookup->token->heads[i].origin, .seq = lookup->token->heads[i].seq};
        error = gs_vector_set(&cut, &head) != 0 ? gs_fault_set(fault, GS_ENOMEM) : 0;
    }
    if (error == 0) {
        const struct gs_past_point point = {.kind = GS_POINT_CUT, .cut = &cut, .ms = UINT64_MAX};
        error = rebuild(request, lookup->type, lookup->id, &point, lookup->state, fault);
    }
    gs_vector_close(&cut);
    if (error == 0 && !is_named(lookup->state, lookup->type, lookup->id, lookup->base->etag)) {
        error = gs_problem_set(&fault->problem, GS_EINVAL, "Base-Version", "is not an ETag of this aggregate");
    }
    if (error == 0) {
        empty_if_hidden(lookup->state);
    }
    return error;
}

static int rebuild_version(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct base_lookup *lookup = request->state;
    const struct gs_past_point point = {.kind = GS_POINT_VERSION, .version = lookup->base->version};
    (void)response;
    const int error = rebuild(request, lookup->type, lookup->id, &point, lookup->state, fault);
    if (error == 0) {
        empty_if_hidden(lookup->state);
    }
    return error;
}

static int read_tag_from_log(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_causal_token *token = ((const struct base_lookup *)request->state)->token;
    (void)response;
    if (token->count == 1 && token->heads[0].seq == 0) {
        return gs_fault_set(fault, GS_ENOTFOUND); /* the tag has aliases and no context: gs_document_tag */
    }
    struct gs_causal_token copy = *token;
    if (gs_causal_gate_translate(gs_gateway_causal_gate(request->service->gateway), &copy) != GS_TRANSLATION_NONE) {
        return gs_problem_set(&fault->problem, GS_EGONE, "Base-Version",
                              "names a state from before a region's suspension: read the aggregate again");
    }
    return gs_await_look(request, rebuild_tag);
}

int gs_await_state_base(struct gs_request *request, struct gs_slice type, struct gs_slice id,
                        const struct gs_state_base *base, struct gs_past_state *ret_state, gs_step_fn next) {
    if (base->is_tag && base->token.length == 0) {
        return gs_fault_set(&request->fault, GS_ENOTFOUND);
    }
    if (!base->is_tag && base->version == 0) { /* the empty state, whatever is retained of the past */
        *ret_state = (struct gs_past_state){.aggregate = gs_aggregate_new(NULL)};
        return gs_step_then(request, next);
    }
    gs_step_push(request, next);
    struct base_lookup *lookup = gs_step_state(request, sizeof *lookup, NULL);
    *lookup = (struct base_lookup){.type = type, .id = id, .base = base, .state = ret_state};
    return base->is_tag ? gs_await_causal_text(request, "Base-Version", base->token, &lookup->token, read_tag_from_log)
                        : gs_await_look(request, rebuild_version);
}
